//! What must be true in spite of `obstacles`, as long as the agent runs and reaches the store.
//!
//! * **A shutdown does not keep the lease** for longer than a lease if only the archiver is left, or than three leases.
//! * **A clean shutdown loses nothing.** The lease is not released while PostgreSQL still sends WAL that nobody else has.
//!   In synchronous mode, an agent that must exit may give up on a stalled standby. No acknowledged commit is lost by that:
//!   as after a crash, only a node that has all of them can acquire the lease (invariants 2 and 3).
//! * **A switchover loses nothing**, also in asynchronous mode and if it is called off. A leader that can start again does
//!   not release the lease while only it has the last acknowledged commit.
//! * **Commits do not wait for a standby that is gone**, except in strict mode, even if no connection is free.
//! * **Refused logins are not repeated without a pause.**
//! * **A primary that works is not killed** because the agent's query waits.

use labrun_agent_core::controller::Effect;
use labrun_agent_core::decide::{Job, StopMode, Write};

use crate::obstacles::Obstacle;
use crate::server::Phase;
use crate::world::World;

/// The time that the agent gets to notice something and to act, in milliseconds.
const SLACK: u64 = 15_000;
/// At most this many logins may be refused within `WINDOW` milliseconds.
const REFUSED_LOGINS: u32 = 150;
const WINDOW: u64 = 10_000;

/// Since when each unwanted state of a node has lasted.
#[derive(Debug, Default)]
pub struct Timers {
    stopping: Option<u64>,
    archiving: Option<u64>,
    waiting: Option<u64>,
    /// The beginning of the window, and the refused logins in it.
    refused: (u64, u32),
}

/// Whether the state has lasted for longer than `limit`.
fn lasts(since: &mut Option<u64>, is_so: bool, now: u64, limit: u64) -> bool {
    *since = is_so.then(|| since.unwrap_or(now));
    since.is_some_and(|since| now > since + limit)
}

impl World {
    /// Called at each write of a client.
    pub fn watch_obstacles(&mut self) {
        for node in 0..self.nodes.len() {
            let (now, ttl, leads) = (self.now, self.ttl(), self.leads_unhindered(node));
            let stops = leads && self.server(node).is_some_and(|server| matches!(server.phase, Phase::Stopping { .. }));
            let (archives, waits) = (stops && self.only_archives(node), leads && self.waits_in_vain(node));
            let (timers, name) = (&mut self.nodes[node].timers, &self.names[node]);
            let what = if lasts(&mut timers.archiving, archives, now, ttl + SLACK) {
                format!("{name} keeps the lease although it only archives")
            } else if lasts(&mut timers.stopping, stops, now, 3 * ttl + SLACK) {
                format!("{name} keeps the lease although its shutdown does not end")
            } else if lasts(&mut timers.waiting, waits, now, SLACK / 2) {
                format!("commits on {name} wait for a standby that is gone")
            } else {
                continue;
            };
            return self.report_violation(what);
        }
    }

    fn leads_unhindered(&self, node: usize) -> bool {
        let (at, store) = (&self.nodes[node], self.network.zookeeper());
        let runs = at.agent.is_some() && !at.agent_frozen && !at.server_frozen && !at.paused && !at.in_pause_mode;
        let reaches =
            !self.zookeeper_frozen && self.network.is_usual(node, store) && self.network.is_usual(store, node);
        runs && reaches && self.zookeeper.keys.leader_name() == Some(&self.names[node])
    }

    /// Each commit needs a standby that is disconnected or has no member key, and the agent could change that.
    fn waits_in_vain(&self, node: usize) -> bool {
        let Some(server) = self.server(node).filter(|server| server.is_primary()) else { return false };
        let keys = &self.zookeeper.keys;
        let strict = keys.config.as_ref().and_then(|config| config.value.get("synchronous_mode_strict"));
        let (count, of) = server.required_standbys();
        let is_gone = |name: &String| !keys.members.contains_key(name) || !self.is_sending_to(node, name);
        let gone = count == of.len() && of.iter().any(is_gone);
        let can_act = self.nodes[node].job.is_none() && !self.is_out_of_reach(node);
        gone && can_act && self.has(node, Obstacle::NoNewConnection) && strict.is_none_or(|strict| strict == false)
    }

    pub fn count_refused_login(&mut self, node: usize) {
        let (since, count) = &mut self.nodes[node].timers.refused;
        (*since, *count) = if self.now > *since + WINDOW { (self.now, 1) } else { (*since, *count + 1) };
        if *count > REFUSED_LOGINS {
            self.report_violation(format!("{} repeats a refused login without a pause", self.names[node]));
        }
    }

    fn has_stopped_for_a_switchover(&self, node: usize) -> bool {
        let Some(view) = self.nodes[node].agent.as_ref().map(|agent| agent.view()) else { return false };
        let request = view.dcs.cluster.as_ref().and_then(|cluster| cluster.failover());
        let is_forced = view.stopping || request.is_some_and(|request| request.leader.is_none());
        let can_start = view.facts.failure.is_none() && !view.settings.pause && !self.nodes[node].data.is_damaged;
        view.facts.stop_mode == Some(StopMode::Fast { checkpoint: true }) && !is_forced && can_start
    }

    fn alone_has_the_last_commit(&self, node: usize) -> bool {
        let has_it = |node: usize| self.nodes[node].data.holds(&self.wal, self.ledger.newest());
        has_it(node) && (0..self.nodes.len()).filter(|other| *other != node).all(|other| !has_it(other))
    }

    /// Called before each effect of the agent.
    pub fn check_effect_on_server(&mut self, node: usize, effect: &Effect) {
        let name = &self.names[node];
        let Some(server) = self.server(node) else {
            let releases = matches!(effect, Effect::Write { writes, .. } if writes.contains(&Write::ReleaseLeader));
            if releases && self.has_stopped_for_a_switchover(node) && self.alone_has_the_last_commit(node) {
                self.report_violation(format!("{name} releases the lease, and a switchover loses a commit"));
            }
            return;
        };
        let what = match effect {
            Effect::Run { job: Job::Stop { mode: StopMode::Kill }, .. }
                if self.nodes[node].is_writable() && self.has(node, Obstacle::DelayedQuery) =>
            {
                format!("{name} kills a primary that works")
            }
            Effect::Write { writes, .. } if writes.contains(&Write::ReleaseLeader) => {
                let Some(record) = server.shutdown.filter(|_| self.has(node, Obstacle::HungArchiver)) else { return };
                let has_it = |other: usize| other != node && self.nodes[other].data.holds(&self.wal, record);
                let must_exit = self.nodes[node].agent.as_ref().is_some_and(|agent| agent.view().stopping);
                if (must_exit && self.ledger.durable) || server.senders.is_empty() || (0..self.nodes.len()).any(has_it)
                {
                    return;
                }
                format!("{name} releases the lease before its WAL is sent")
            }
            _ => return,
        };
        self.report_violation(what);
    }
}
