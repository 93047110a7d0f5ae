//! The faults. A fault that lasts is repaired after a while, and all of them at the end.

use labrun_agent_core::clock::Moment;
use labrun_agent_core::cluster::{DynamicConfig, Versioned};
use serde_json::{Value, json};

use labrun_agent_core::config::CrossSite;

use crate::data::Content;
use crate::event::{Event, Target};
use crate::focus::Focus;
use crate::interventions::Intervention;
use crate::store_faults::StoreFault;
use crate::world::World;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Fault {
    KillPostmaster(usize),
    /// SIGKILL. The supervisor restarts the agent.
    KillAgent(usize),
    /// SIGTERM. The supervisor restarts the agent after a while.
    StopAgent(usize),
    /// SIGSTOP.
    FreezeAgent(usize),
    HangPostgres(usize),
    Obstacle(usize, crate::obstacles::Obstacle),
    Intervention(usize, Intervention),
    /// The machine is suspended, like a virtual machine.
    PauseNode(usize),
    /// The data directory is lost, and PostgreSQL is killed.
    Wipe(usize),
    /// The power fails.
    KillNode(usize),
    /// Messages from the first station do not arrive at the second.
    Cut(usize, usize),
    CutBoth(usize, usize),
    Isolate(usize),
    /// Two nodes reach only each other.
    IsolatePair(usize, usize),
    Slow(usize, usize, u64),
    /// The power of this node's whole site fails.
    KillSite(usize),
    /// The nodes of its site reach only each other.
    IsolateSite(usize),
    FreezeZooKeeper,
    RestartZooKeeper,
    Store(StoreFault),
    Upheaval(crate::upheavals::Upheaval),
    /// A user requests a switchover, to this node or to any.
    Switchover(Option<usize>),
    /// A user changes the dynamic configuration.
    SyncNodes(u64),
    Strict(bool),
    Quorum(bool),
    CrossSite(CrossSite),
    Pause(bool),
}

/// The end of a fault that lasts.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Repair {
    Agent(usize),
    Postgres(usize),
    Node(usize),
    Power(usize),
    Interventions(usize),
    Network,
    Archive,
    ZooKeeper,
    /// The store accepts writes again.
    Writes,
}

impl World {
    pub fn on_world(&mut self, event: Event) {
        match event {
            Event::Fault(fault) => {
                if !self.faults_ended && self.trial.is_none() {
                    if self.allows(fault) {
                        self.inject(fault);
                    }
                    self.next_fault();
                }
            }
            Event::Follows(fault) if !self.faults_ended => self.inject(fault),
            Event::Follows(_) => {}
            Event::Boot(node) => self.repair(Repair::Power(node)),
            Event::Repair(_) if self.trial.is_some() => {}
            Event::Repair(repair) => self.repair(repair),
            Event::FirstFault => self.next_fault(),
            Event::FaultsEnd if self.plan.has_upheavals && !self.plan.is_standby_cluster => self.begin_trial(),
            Event::FaultsEnd => self.end_faults(),
            Event::Write => self.write_as_clients(),
            Event::StartAgent { node } => self.start_agent(node),
            other => unreachable!("{other:?} does not happen to the world"),
        }
    }

    /// Schedules the next fault.
    pub fn next_fault(&mut self) {
        let pause = self.random.between(1, 2 * self.plan.fault_pause);
        let fault = self.draw();
        self.after(pause, Target::World, Event::Fault(fault));
    }

    fn draw(&mut self) -> Fault {
        if self.plan.has_upheavals && self.random.one_in(4) {
            return Fault::Upheaval(self.draw_upheaval());
        }
        let nodes = self.members() as u64;
        let zookeeper = self.network.zookeeper();
        let leader = self.zookeeper.keys.leader_name().and_then(|name| self.names.iter().position(|n| n == name));
        // Most faults matter most on the leader.
        let node = match leader {
            Some(leader) if self.random.percent(60) => leader,
            _ => self.random.below(nodes) as usize,
        };
        let other = (node + 1 + self.random.below(nodes - 1) as usize) % nodes as usize;
        if let Some(fault) = self.draw_in_focus(node, other) {
            return fault;
        }
        match self.random.below(if self.plan.pauses { 28 } else { 25 }) {
            0..=2 => Fault::KillPostmaster(node),
            3 | 4 => Fault::KillAgent(node),
            5 | 6 => Fault::StopAgent(node),
            7 => Fault::FreezeAgent(node),
            8 => Fault::HangPostgres(node),
            9 => Fault::PauseNode(node),
            10 | 11 => Fault::KillNode(node),
            12 => Fault::CutBoth(node, zookeeper),
            13 => Fault::Cut(node, zookeeper),
            14 => Fault::Cut(zookeeper, node),
            15 => Fault::CutBoth(node, other),
            16 => Fault::Cut(node, other),
            17 => Fault::Isolate(node),
            18 => Fault::Slow(node, zookeeper, self.random.between(100, 3000)),
            19 => Fault::Slow(node, other, self.random.between(100, 3000)),
            20 => Fault::FreezeZooKeeper,
            21 => Fault::RestartZooKeeper,
            22 => Fault::Switchover(self.random.one_in(2).then_some(other)),
            23 => Fault::Wipe(node),
            _ => self.draw_change(),
        }
    }

    /// A change of the dynamic configuration.
    fn draw_change(&mut self) -> Fault {
        match self.random.below(if self.plan.pauses { 8 } else { 4 }) {
            0 | 1 => Fault::SyncNodes(self.random.between(1, 2)),
            2 if self.plan.has_steady_sites => Fault::Switchover(None),
            2 => Fault::Strict(self.random.one_in(2)),
            3 => Fault::Quorum(self.random.one_in(2)),
            _ => Fault::Pause(self.random.percent(70)),
        }
    }

    pub fn inject(&mut self, fault: Fault) {
        self.log("fault", || format!("{fault:?}"));
        self.changed = true;
        self.forget_rivals();
        // If the focus is on the next leader, the fault lasts longer than a lease.
        let lasts = match self.plan.focus {
            Focus::Failsafe | Focus::Promotions | Focus::Obstacles => self.random.between(10_000, 40_000),
            Focus::Timelines | Focus::Excluded => self.random.between(30_000, 60_000),
            Focus::Store | Focus::Losses => self.random.between(1000, 50_000),
            Focus::Sites => self.random.between(200, 40_000),
            Focus::Takeovers => self.random.between(200, 8000),
            Focus::Votes | Focus::Anything | Focus::Interventions | Focus::StandbyCluster => {
                self.random.delay(200, 15_000).min(60_000)
            }
            Focus::Scenario(_) => UNTIL_REPAIRED,
        };
        let repair = |world: &mut World, repair| world.after(lasts, Target::World, Event::Repair(repair));
        match fault {
            Fault::KillPostmaster(node) => self.kill_server(node, false),
            Fault::KillAgent(node) => self.kill_agent(node, lasts.min(5000)),
            Fault::StopAgent(node) => self.stop_agent(node),
            Fault::FreezeAgent(node) => {
                self.nodes[node].agent_frozen = true;
                repair(self, Repair::Agent(node));
            }
            Fault::HangPostgres(node) => {
                self.hang(node);
                repair(self, Repair::Postgres(node));
            }
            Fault::Obstacle(node, obstacle) => self.obstruct(node, obstacle),
            Fault::Intervention(node, intervention) => {
                self.intervene(node, intervention);
                repair(self, Repair::Interventions(node));
            }
            Fault::PauseNode(node) => {
                self.nodes[node].paused = true;
                repair(self, Repair::Node(node));
            }
            Fault::KillNode(node) => {
                self.nodes[node].guards.clear();
                self.kill_agent(node, u64::MAX);
                self.kill_server(node, true);
                self.nodes[node].lose_power(self.now);
                repair(self, Repair::Power(node));
            }
            Fault::Upheaval(upheaval) => self.upheave(upheaval, lasts),
            Fault::Wipe(node) => self.wipe(node),
            Fault::Cut(from, to) => {
                self.network.cut(from, to);
                repair(self, Repair::Network);
            }
            Fault::CutBoth(one, other) => {
                self.network.cut(one, other);
                self.network.cut(other, one);
                repair(self, Repair::Network);
            }
            Fault::Isolate(node) => {
                self.network.isolate(&[node]);
                repair(self, Repair::Network);
            }
            Fault::IsolatePair(one, other) => {
                self.network.isolate(&[one, other]);
                repair(self, Repair::Network);
            }
            Fault::Slow(one, other, most) => {
                self.network.slow_down(one, other, most);
                self.network.slow_down(other, one, most);
                repair(self, Repair::Network);
            }
            Fault::FreezeZooKeeper => {
                self.zookeeper_frozen = true;
                repair(self, Repair::ZooKeeper);
            }
            Fault::RestartZooKeeper => {
                self.zookeeper.restart(self.now);
                self.drop_links();
            }
            Fault::Store(fault) => self.inject_in_store(fault, lasts),
            Fault::KillSite(node) => self.kill_site(node),
            Fault::IsolateSite(node) => {
                self.isolate_site(node);
                repair(self, Repair::Network);
            }
            Fault::CrossSite(value) => self.edit_config("synchronous_cross_site", json!(value.as_str())),
            Fault::Switchover(candidate) => self.request_switchover(candidate),
            Fault::SyncNodes(count) => self.edit_config("synchronous_node_count", json!(count)),
            Fault::Strict(strict) => self.edit_config("synchronous_mode_strict", json!(strict)),
            Fault::Pause(pause) => self.edit_config("pause", json!(pause)),
            Fault::Quorum(_) if !self.plan.synchronous => {}
            Fault::Quorum(quorum) => {
                let mode = if quorum { json!("quorum") } else { json!(true) };
                self.edit_config("synchronous_mode", mode);
            }
        }
    }

    /// Destroys a data directory, but only if another node that may lead has all acknowledged commits: no agent can
    /// compensate for the loss of the only copy.
    fn wipe(&mut self, node: usize) {
        let data = &self.nodes[node].data;
        let newest = if self.ledger.durable { self.ledger.newest() } else { data.tip };
        let keys = &self.zookeeper.keys;
        let optime = keys.status.as_ref().map(|status| status.value.optime).unwrap_or_default();
        let sync = keys.sync.as_ref().map(|sync| &sync.value).filter(|sync| sync.is_active());
        let checks = self.plan.dynamic.get("check_timeline").is_some_and(|checks| checks == true);
        let ended = keys.history.as_ref().and_then(|history| history.value.last_timeline()).unwrap_or(0);
        // Only one data directory may be lost at a time. A node without data has no vote, and can copy nothing while
        // there is no leader.
        let others = || (0..self.members()).filter(|other| *other != node);
        let all =
            others().map(|other| &self.nodes[other].data).all(|it| it.content == Content::Complete && !it.is_restored);
        let spare = others().any(|other| {
            let (name, copy) = (&self.names[other], &self.nodes[other].data);
            let whole = copy.content == Content::Complete && !copy.rewinding && copy.can_become_consistent(&self.wal);
            let newest_timeline = self.wal.timeline(copy.tip) == self.wal.timeline(data.tip);
            // With `check_timeline`, a standby that has not seen the last timeline waits for the former leader. That is
            // intended. Only the timeline in its control file is certain to survive.
            let seen = copy.control(&self.wal).is_some_and(|c| c.timeline.max(c.min_recovery_timeline) > ended);
            let newest_timeline = newest_timeline && (!checks || seen);
            // In failsafe mode, nodes that the failsafe key does not name may not lead. The leader is about to remove
            // those without a member key.
            let stays = keys.members.contains_key(name);
            let may_lead = keys.failsafe.as_ref().is_none_or(|members| stays && members.value.contains_key(name));
            let near = self.wal.end(copy.tip) >= optime && newest_timeline && copy.holds(&self.wal, newest);
            whole && near && may_lead && sync.is_none_or(|sync| sync.names(name))
        });
        // The node must also have no requests that may still arrive after the loss: a node that has acquired the lease
        // removes all other names from the sync key.
        let leads = sync.is_some_and(|sync| sync.is_leader(&self.names[node]))
            && self.server(node).is_none_or(|server| server.is_primary());
        let takes_over = keys.leader_name() == Some(&self.names[node]) && sync.is_some() && !leads;
        // A suspended agent would continue with what it knew before.
        let suspended = self.nodes[node].agent_frozen || self.nodes[node].server_frozen;
        // An early takeover replaces the sync key at once, and may be sent before the agent learns of the loss.
        let has_promised = self.nodes[node].agent.as_ref().is_some_and(|it| it.view().facts.takeover_promise.is_some());
        let may_take_over_early = has_promised && !self.nodes.iter().any(|it| it.is_writable());
        let acts =
            takes_over || may_take_over_early || suspended || self.nodes[node].job.is_some() || self.has_sent(node);
        if !all || !spare || data.content != Content::Complete || acts {
            return;
        }
        if self.random.one_in(2) {
            self.kill_agent(node, 1000);
        }
        self.kill_server(node, true);
        self.empty(node);
    }

    pub fn repair(&mut self, repair: Repair) {
        self.log("repair", || format!("{repair:?}"));
        self.changed = true;
        match repair {
            Repair::Agent(node) => {
                self.nodes[node].agent_frozen = false;
                self.restart_hang_timer(node);
            }
            Repair::Postgres(node) => self.end_hang(node),
            Repair::Node(node) => {
                if std::mem::take(&mut self.nodes[node].paused) {
                    self.allow_grace(node);
                }
                self.restart_hang_timer(node);
            }
            Repair::Power(node) => {
                if self.nodes[node].off {
                    self.nodes[node].off = false;
                    // The agent does not know how long the machine was off, so the promise applies for its full
                    // duration again.
                    let now = Moment(self.clock(node));
                    self.nodes[node].stored_promise.iter_mut().for_each(|promise| promise.at = now);
                    self.start_agent(node);
                }
            }
            Repair::Interventions(node) => self.end_interventions(node),
            Repair::Archive => self.is_archive_lost = false,
            Repair::Network => self.network.heal(),
            Repair::ZooKeeper => self.zookeeper_frozen = false,
            Repair::Writes => self.zookeeper.rejects_writes = false,
        }
        self.release_deferred();
    }

    /// The data belongs to the cluster that the initialize key names, or to a complete one. It does not belong to a
    /// cluster that is still being bootstrapped.
    pub fn belongs_to_cluster(&self, node: usize) -> bool {
        let data = &self.nodes[node].data;
        let initialize = self.zookeeper.keys.initialize.as_ref();
        let known = initialize.and_then(|initialize| initialize.system_identifier());
        !self.is_outsider(node) && (data.content == Content::Complete || known == Some(data.system_identifier))
    }

    /// The node has the data of a second cluster, which a scenario has let it create.
    pub fn is_outsider(&self, node: usize) -> bool {
        let data = &self.nodes[node].data;
        self.original_cluster.is_some_and(|original| data.is_usable() && data.system_identifier != original)
    }

    /// Clients write to each node that accepts writes. They cannot log in to a cluster that is still being
    /// bootstrapped.
    fn write_as_clients(&mut self) {
        let pause = self.random.between(1, 2 * self.plan.write_pause);
        self.after(pause, Target::World, Event::Write);
        self.watch_sync_lag();
        self.watch_obstacles();
        self.watch_progress();
        for node in 0..self.nodes.len() {
            if self.nodes[node].is_writable() && self.belongs_to_cluster(node) && !self.is_unattended(node) {
                if self.nodes[node].data.is_restored {
                    self.check_new_primary(node);
                }
                let size = if self.random.one_in(50) { 1 << 21 } else { self.random.between(4, 40) * 8 };
                self.insert(node, size);
            }
        }
    }

    /// After the machine was suspended, the guard needs a moment to stop PostgreSQL.
    fn allow_grace(&mut self, node: usize) {
        self.nodes[node].unguarded_until = self.now + GUARD_GRACE;
    }

    /// After pause mode, the agents need some time to correct what they have tolerated.
    pub fn pause_ended(&mut self, node: usize) {
        self.nodes[node].unguarded_until = self.now + PAUSE_GRACE;
        self.restart_hang_timer(node);
    }

    /// A promotion that began in pause mode may finish after it, and after the agent that started it has ended. The
    /// next agent took PostgreSQL for a standby, and finds a primary at its next observation.
    pub fn allow_late_notice(&mut self, node: usize) {
        self.nodes[node].unguarded_until = self.now + NOTICE_GRACE;
    }

    pub fn end_faults(&mut self) {
        self.log("world", || "end of all faults".into());
        (self.faults_ended, self.is_archive_lost) = (true, false);
        if self.plan.pauses {
            self.edit_config("pause", json!(false));
        }
        self.network.heal();
        (self.zookeeper_frozen, self.zookeeper.rejects_writes) = (false, false);
        for node in 0..self.nodes.len() {
            if self.nodes[node].paused {
                self.allow_grace(node);
            }
            self.end_hang(node);
            self.end_interventions(node);
            let at = &mut self.nodes[node];
            (at.agent_frozen, at.paused) = (false, false);
            if self.nodes[node].off {
                self.repair(Repair::Power(node));
            }
        }
        self.release_deferred();
    }

    /// Changes keys as a user would.
    pub fn edit(&mut self, change: impl FnOnce(&mut labrun_agent_core::cluster::Cluster)) {
        let watchers = self.zookeeper.edit(change);
        self.notify_watchers(watchers);
    }

    pub fn edit_config(&mut self, key: &str, value: Value) {
        self.edit(|keys| {
            if let Some(config) = &mut keys.config {
                let mut patch = serde_json::Map::new();
                patch.insert(key.to_owned(), value);
                let mut changed = DynamicConfig(config.value.0.clone());
                changed.patch(&patch);
                *config = Versioned { value: changed, version: config.version + 1 };
            }
        });
    }
}

/// Longer than any scenario.
const UNTIL_REPAIRED: u64 = 100_000_000;
/// How long a guard takes after the machine was suspended.
const GUARD_GRACE: u64 = 5;
/// How long an agent takes to notice that PostgreSQL is a primary and not a standby.
const NOTICE_GRACE: u64 = 2000;
/// How long a primary without a lease takes to acquire one or to stop after pause mode.
const PAUSE_GRACE: u64 = 10_000;
