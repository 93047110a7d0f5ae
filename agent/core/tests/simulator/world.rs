//! The simulated world: all models, the virtual clock and the queue of events.

use std::cmp::Reverse;
use std::collections::BinaryHeap;

use crate::clock::Clock;
use crate::event::{Event, Target};
use crate::ledger::Ledger;
use crate::link::Link;
use crate::network::Network;
use crate::node::Node;
use crate::plan::Plan;
use crate::races::Lease;
use crate::random::Random;
use crate::run::Schedule;
use crate::scenarios::Script;
use crate::store_faults::Backup;
use crate::store_invariants::Damage;
use crate::trace::Trace;
use crate::wal::Wal;
use crate::zookeeper::ZooKeeper;

pub struct World {
    /// Milliseconds.
    pub now: u64,
    pub plan: Plan,
    pub random: Random,
    pub wal: Wal,
    pub ledger: Ledger,
    pub lease: Lease,
    pub network: Network,
    pub zookeeper: ZooKeeper,
    pub zookeeper_frozen: bool,
    pub is_archive_lost: bool,
    /// The end of the WAL in the archive, if a scenario relies on it.
    pub archived: Option<crate::wal::WalPoint>,
    /// No supervisor starts an agent that has ended before this time.
    pub down_until: u64,
    pub trial: Option<crate::progress::Trial>,
    pub backup: Option<Backup>,
    pub damage: Option<Damage>,
    /// The system identifier of the cluster that the invariants are about, if a scenario lets a node create another one.
    pub original_cluster: Option<u64>,
    /// The remaining steps of a scenario.
    pub script: Option<Script>,
    /// All connections between agents and ZooKeeper, including closed ones.
    pub links: Vec<Link>,
    pub nodes: Vec<Node>,
    pub names: Vec<String>,
    pub trace: Trace,
    /// The first violation of an invariant.
    pub violation: Option<String>,
    /// Something that the invariants depend on has changed in this step.
    pub changed: bool,
    /// No more faults occur.
    pub faults_ended: bool,
    queue: BinaryHeap<Reverse<Scheduled>>,
    sequence: u64,
    /// Events for targets that are suspended.
    deferred: Vec<(Target, Event)>,
}

struct Scheduled {
    at: u64,
    sequence: u64,
    target: Target,
    /// Events are large, and the heap moves its entries often.
    event: Box<Event>,
}

impl PartialEq for Scheduled {
    fn eq(&self, other: &Scheduled) -> bool {
        self.sequence == other.sequence
    }
}

impl Eq for Scheduled {}

impl PartialOrd for Scheduled {
    fn partial_cmp(&self, other: &Scheduled) -> Option<std::cmp::Ordering> {
        Some(self.cmp(other))
    }
}

impl Ord for Scheduled {
    fn cmp(&self, other: &Scheduled) -> std::cmp::Ordering {
        (self.at, self.sequence).cmp(&(other.at, other.sequence))
    }
}

impl World {
    pub fn new(schedule: Schedule, plan: Plan, mut random: Random, trace: bool) -> World {
        let names: Vec<String> = (1..=plan.nodes).map(|i| format!("pg{i}")).collect();
        let wal = Wal::new();
        let mut world = World {
            now: 1000,
            network: Network::new(plan.nodes),
            zookeeper: if plan.etcd { ZooKeeper::etcd() } else { ZooKeeper::new(plan.tick) },
            zookeeper_frozen: false,
            is_archive_lost: false,
            archived: None,
            down_until: 0,
            trial: None,
            backup: None,
            damage: None,
            original_cluster: None,
            script: None,
            links: Vec::new(),
            nodes: (0..plan.nodes).map(|_| Node::new(&wal, Clock::draw(&mut random, plan.wrong_clocks))).collect(),
            ledger: Ledger::new(&wal, plan.synchronous),
            lease: Lease::default(),
            wal,
            names,
            random,
            plan,
            trace: Trace::new(trace),
            violation: None,
            changed: false,
            faults_ended: false,
            queue: BinaryHeap::new(),
            sequence: 0,
            deferred: Vec::new(),
        };
        let plan = world.plan.to_string();
        world.log("world", || format!("{schedule}: {plan}"));
        world
    }

    /// Schedules `event` for `target`, `delay` milliseconds from now.
    pub fn after(&mut self, delay: u64, target: Target, event: Event) {
        self.sequence += 1;
        self.queue.push(Reverse(Scheduled {
            at: self.now + delay,
            sequence: self.sequence,
            target,
            event: Box::new(event),
        }));
    }

    /// Processes the next event. `None` if there is none.
    pub fn step(&mut self) -> Option<()> {
        let Scheduled { at, target, event, .. } = self.queue.pop()?.0;
        self.now = at;
        if self.is_frozen(target) {
            self.deferred.push((target, *event));
        } else if self.exists(target) {
            self.dispatch(target, *event);
        }
        Some(())
    }

    /// Delivers the events that have waited for a target which continues now, in their order. Guards come first: they
    /// have a higher priority, and their alarm is overdue.
    pub fn release_deferred(&mut self) {
        let mut delay = 0;
        let mut deferred = std::mem::take(&mut self.deferred);
        deferred.sort_by_key(|(target, _)| !matches!(target, Target::Guard(..)));
        for (target, event) in deferred {
            if self.is_frozen(target) {
                self.deferred.push((target, event));
            } else {
                delay += if matches!(target, Target::Guard(..)) { 0 } else { self.random.below(3) };
                self.after(delay, target, event);
            }
        }
    }

    fn is_frozen(&self, target: Target) -> bool {
        match target {
            Target::World => false,
            Target::ZooKeeper => self.zookeeper_frozen,
            Target::Agent(node, _) => self.nodes[node].agent_frozen || self.nodes[node].paused,
            Target::Server(node, _) => self.nodes[node].server_frozen || self.nodes[node].paused,
            Target::Job(node, _) | Target::Guard(node, _) => self.nodes[node].paused,
        }
    }

    fn exists(&self, target: Target) -> bool {
        match target {
            Target::World | Target::ZooKeeper => true,
            Target::Agent(node, incarnation) => {
                self.nodes[node].agent.is_some() && self.nodes[node].incarnation == incarnation
            }
            Target::Server(node, epoch) => self.nodes[node].server.as_ref().is_some_and(|s| s.epoch == epoch),
            Target::Guard(node, incarnation) => {
                self.nodes[node].guards.iter().any(|guard| guard.incarnation == incarnation)
            }
            Target::Job(node, number) => self.nodes[node].job.as_ref().is_some_and(|job| job.number == number),
        }
    }

    fn dispatch(&mut self, target: Target, event: Event) {
        match target {
            Target::World => self.on_world(event),
            Target::ZooKeeper => self.on_zookeeper(event),
            Target::Agent(node, _) => self.on_agent(node, event),
            Target::Server(node, _) => self.on_server(node, event),
            Target::Job(node, _) => self.on_job(node, event),
            Target::Guard(node, incarnation) => self.on_guard(node, incarnation, event),
        }
    }

    pub fn log(&mut self, who: &str, what: impl FnOnce() -> String) {
        self.trace.log(self.now, who, what);
    }

    /// Logs the state of everything at the end of a trace.
    pub fn log_state(&mut self) {
        let keys = format!("{:?}", self.zookeeper.keys);
        self.log("zk", || keys);
        for node in 0..self.nodes.len() {
            let at = &self.nodes[node];
            let text = format!("{}\n{:?}\n{:?}", self.agent_state(node), at.data, at.server);
            self.log_node(node, || text);
        }
    }

    /// Adds a line about a node to the trace.
    pub fn log_node(&mut self, node: usize, what: impl FnOnce() -> String) {
        self.trace.log(self.now, &self.names[node], what);
    }

    /// Records the violation of an invariant. Only the first one counts.
    pub fn report_violation(&mut self, what: String) {
        self.log("world", || format!("VIOLATION: {what}"));
        self.violation.get_or_insert(what);
    }

    pub fn server_target(&self, node: usize) -> Option<Target> {
        self.nodes[node].server.as_ref().map(|server| Target::Server(node, server.epoch))
    }

    pub fn agent_target(&self, node: usize) -> Target {
        Target::Agent(node, self.nodes[node].incarnation)
    }
}
