//! **A cluster that can work does.** If the store and a node with all acknowledged commits are healthy, commits are
//! acknowledged within 3 × `ttl` + 30 s, without an operator and while all other faults stay.
//!
//! A schedule with upheavals checks this after its last fault. Each [`Exception`] is in `docs/agent/guarantees.md`.

use labrun_agent_core::cluster::Sync;
use labrun_agent_core::decide::Write;

use crate::data::Content;
use crate::event::{Event, Target};
use crate::faults::{Fault, Repair};
use crate::obstacles::Obstacle;
use crate::world::World;

/// Commits count only after this time. Until then, they may be those of a leader that is about to stop.
pub const SETTLES: u64 = 35_000;
/// By then, an agent has noticed that PostgreSQL does not answer.
const HANG_IS_KNOWN: u64 = 5000;

#[derive(Debug)]
enum Exception {
    Pause,
    KeysExcludeIt,
    AnotherIsAhead,
    StrictMode,
    Archive,
    NoEvidence,
    StoreLostKeys,
    SlowLeaseHolder,
}

/// The time in which faults are not repaired.
pub struct Trial {
    since: u64,
    /// The sync key before a hung leader changed it. Such a change excuses nothing.
    key_before_hang: Option<Sync>,
    /// A node that has asked for the lease beyond the allowed lag, as a requested candidate may. Its own keys then hide that lag.
    lagging_candidate: Option<usize>,
}

impl World {
    pub fn begin_trial(&mut self) {
        self.log("world", || "the faults stay, and writes must resume".into());
        // The time of PostgreSQL's own work is not the agent's, and an operator's changes are no faults.
        (self.plan.slow_jobs, self.plan.failed_promotions) = (0, 0);
        (0..self.members()).for_each(|node| self.end_interventions(node));
        self.repair(Repair::ZooKeeper);
        self.repair(Repair::Writes);
        let last = self.draw_upheaval();
        self.trial = Some(Trial { since: self.now, key_before_hang: None, lagging_candidate: None });
        if self.allows(Fault::Upheaval(last)) {
            self.inject(Fault::Upheaval(last));
        }
    }

    /// Called for each write that is sent.
    pub fn watch_hung_leader(&mut self, node: usize, write: &Write) {
        let hangs = self.nodes[node].hang.as_ref().is_some_and(|hang| self.now > hang.since + HANG_IS_KNOWN);
        if let (Some(trial), Write::Sync { .. }, true) = (&mut self.trial, write, hangs)
            && trial.key_before_hang.is_none()
        {
            trial.key_before_hang = Some(self.zookeeper.keys.sync());
            // The worst moment to lose its machine.
            self.after(500, Target::World, Event::Follows(Fault::KillNode(node)));
        }
    }

    /// Called for each write that is sent.
    pub fn watch_lagging_candidate(&mut self, node: usize, write: &Write) {
        let is_requested =
            self.zookeeper.keys.failover().and_then(|key| key.candidate.as_ref()) == Some(&self.names[node]);
        if matches!(write, Write::AcquireLeader { .. })
            && is_requested
            && self.lags(node)
            && let Some(trial) = &mut self.trial
        {
            trial.lagging_candidate = Some(node);
        }
    }

    /// Called at each write of a client. All faults end with the trial.
    pub fn watch_progress(&mut self) {
        let Some(trial) = self.trial.as_ref().filter(|trial| self.now > trial.since + SETTLES) else { return };
        let candidates = (0..self.members()).filter(|node| self.is_healthy(*node) && self.has_all_commits(*node));
        let verdicts: Vec<_> = candidates.map(|node| (node, self.exception(node, trial))).collect();
        let able = verdicts.iter().find(|(_, exception)| exception.is_none());
        let has_resumed = self.ledger.last > trial.since + SETTLES;
        match able.filter(|_| !has_resumed) {
            Some((node, _)) if self.now > trial.since + 3 * self.ttl() + 30_000 => {
                let name = &self.names[*node];
                self.report_violation(format!("writes do not resume, although {name} is healthy and has all commits"));
            }
            Some(_) => {}
            None => {
                self.log("world", || format!("writes have resumed: {has_resumed}; exceptions: {verdicts:?}"));
                self.trial = None;
                self.end_faults();
            }
        }
    }

    /// [`Exception::NoEvidence`] outlasts the faults if the failsafe key has no other member. This is the manual's remedy.
    pub fn help_a_lone_node(&mut self) {
        let keys = &self.zookeeper.keys;
        let Some(key) = keys.failsafe.as_ref().filter(|key| key.value.len() == 1 && keys.leader.is_none()) else {
            return;
        };
        let has_moved = |node: usize| key.value.get(&self.names[node]).is_some_and(|url| self.has_left(node, url));
        if let Some(node) = (0..self.members()).find(|node| has_moved(*node) && self.nodes[*node].has_rebooted) {
            self.request_failover(node);
        }
    }

    /// A restored leader that the sites had left without a synchronous standby has no successor. This is the manual's remedy.
    pub fn replace_a_restored_leader(&mut self) {
        let keys = &self.zookeeper.keys;
        let sync = keys.sync();
        let Some(old) = (0..self.members()).find(|node| sync.is_leader(&self.names[*node])) else { return };
        let has_no_successor = self.plan.synchronous && self.allowed_standbys(old).is_empty();
        if !has_no_successor || keys.leader.is_some() || !self.nodes[old].data.is_restored {
            return;
        }
        if let Some(node) = (0..self.members()).find(|node| *node != old && self.has_all_commits(*node)) {
            self.request_failover(node);
        }
    }

    fn answers(&self, node: usize) -> bool {
        let at = &self.nodes[node];
        !(at.off || at.paused || at.agent_frozen || at.server_frozen || self.is_out_of_reach(node))
    }

    fn is_near(&self, one: usize, other: usize) -> bool {
        self.network.is_usual(one, other) && self.network.is_usual(other, one)
    }

    fn is_healthy(&self, node: usize) -> bool {
        let data = &self.nodes[node].data;
        let is_whole = data.content == Content::Complete && !data.rewinding && data.can_become_consistent(&self.wal);
        let only_archives =
            self.server(node).is_some_and(|it| it.shutdown.is_some()) && self.has(node, Obstacle::HungArchiver);
        is_whole && !only_archives && self.answers(node) && self.is_near(node, self.network.zookeeper())
    }

    fn has_all_commits(&self, node: usize) -> bool {
        self.nodes[node].data.holds(&self.wal, self.ledger.newest()) && !self.nodes[node].data.is_restored
    }

    /// The other healthy nodes that this one reaches.
    fn neighbours(&self, node: usize) -> impl Iterator<Item = usize> {
        (0..self.members()).filter(move |it| *it != node && self.is_healthy(*it) && self.is_near(node, *it))
    }

    fn exception(&self, node: usize, trial: &Trial) -> Option<Exception> {
        let is_on = |key: &str| self.configured(key).is_some_and(|value| value == true);
        let leader = (0..self.members()).find(|it| self.has_lease(*it));
        let end = |node: usize| self.wal.end(self.nodes[node].data.tip);
        let is_in_the_way = |it: usize| {
            let can_lead = self.is_healthy(it) && self.keys_allow(it, trial);
            self.answers(it) && self.network.connects(node, it) && end(it) > end(node) && !can_lead
        };
        let lacks_standby =
            leader.is_some_and(|leader| !self.neighbours(leader).any(|it| self.may_confirm(leader, it)));
        let has_no_record = self.nodes[node].moves > 0 && self.nodes[node].has_rebooted;
        let has_no_witness = !self.neighbours(node).any(|it| self.is_in_failsafe_key(it));
        let needs_archive = trial.lagging_candidate == Some(node)
            || leader.is_some_and(|it| self.nodes[it].data.standby_signal && self.nodes[it].data.is_restored);
        let exceptions = [
            (Exception::Pause, is_on("pause")),
            (Exception::KeysExcludeIt, !self.keys_allow(node, trial)),
            (Exception::AnotherIsAhead, leader.is_none() && (0..self.members()).any(is_in_the_way)),
            (Exception::StrictMode, self.plan.synchronous && is_on("synchronous_mode_strict") && lacks_standby),
            (Exception::Archive, self.is_archive_lost && needs_archive),
            (Exception::NoEvidence, is_on("failsafe_mode") && has_no_record && has_no_witness),
            (Exception::StoreLostKeys, self.damage.is_some()),
            (Exception::SlowLeaseHolder, leader.is_some_and(|it| self.reads_too_slowly(it))),
        ];
        exceptions.into_iter().find_map(|(exception, applies)| applies.then_some(exception))
    }

    /// Its messages reach the store and renew its lease, but its reads time out.
    fn reads_too_slowly(&self, node: usize) -> bool {
        let store = self.network.zookeeper();
        let has_timed_out = self.nodes[node].agent.as_ref().is_some_and(|it| !it.view().dcs.reachable);
        has_timed_out && self.network.connects(node, store) && !self.is_near(node, store)
    }

    fn is_in_failsafe_key(&self, node: usize) -> bool {
        self.zookeeper.keys.failsafe.as_ref().is_none_or(|key| key.value.contains_key(&self.names[node]))
    }

    fn keys_allow(&self, node: usize, trial: &Trial) -> bool {
        let (keys, name, tip) = (&self.zookeeper.keys, &self.names[node], self.nodes[node].data.tip);
        let sync = trial.key_before_hang.clone().filter(|it| it.leader == keys.sync().leader).unwrap_or(keys.sync());
        let votes = self.neighbours(node).filter(|it| {
            let data = &self.nodes[*it].data;
            sync.names(&self.names[*it]) && !data.is_restored && self.wal.contains(tip, data.tip)
        });
        let by_sync_key = !sync.is_active() || (sync.names(name) && votes.count() >= sync.quorum as usize);
        let ended = keys.history.as_ref().and_then(|history| history.value.last_timeline());
        let is_outdated = self.plan.dynamic["check_timeline"] == true && Some(self.wal.timeline(tip)) <= ended;
        self.is_in_failsafe_key(node) && (sync.is_leader(name) || (by_sync_key && !self.lags(node) && !is_outdated))
    }

    fn lags(&self, node: usize) -> bool {
        let lag = self.zookeeper.keys.optime().since(self.wal.end(self.nodes[node].data.tip));
        Some(lag) > self.plan.dynamic["maximum_lag_on_failover"].as_u64()
    }
}
