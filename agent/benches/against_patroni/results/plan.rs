//! What a complete measurement consists of, and the constants of the method that the page states.

use std::fmt;
use std::time::Duration;

use clap::ValueEnum;
use serde::{Deserialize, Serialize};

/// The number of rounds of a complete measurement.
pub const ROUNDS: u32 = 5;
pub const TTL: Duration = Duration::from_secs(30);
pub const LOOP_WAIT: Duration = Duration::from_secs(10);
pub const RETRY_TIMEOUT: Duration = Duration::from_secs(10);
pub const TAKEOVER_AFTER: f64 = 1.5;
/// How long writes may stay away before a round counts as not recovered.
pub const GIVE_UP: Duration = TTL.saturating_mul(2);
/// The same for an obstacle, where no lease has to expire.
pub const GIVE_UP_ON_OBSTACLE: Duration = TTL;
/// How long each call of a slow archive takes.
pub const SLOW_ARCHIVE: Duration = Duration::from_secs(3);
pub const STORE_DOWN: Duration = Duration::from_secs(20);
/// How long the agent stays frozen in asynchronous mode.
pub const FROZEN: Duration = Duration::from_secs(45);
/// The pause between two writes of a client in a cluster that is measured alone, and in one beside others.
/// Faster clients would slow a restart down, because PostgreSQL starts a process for each login that it refuses.
pub const PACE_ALONE: Duration = Duration::from_millis(20);
pub const PACE_BESIDE: Duration = Duration::from_millis(200);

/// The measured agent.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, ValueEnum)]
pub enum Subject {
    Labrun,
    Patroni,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, ValueEnum)]
pub enum Store {
    #[value(name = "zookeeper")]
    ZooKeeper,
    Etcd,
}

/// A table of the page. Each has its own clusters, and can be measured and published without the others.
#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
pub enum Table {
    /// Three nodes: the leader's node is killed in each replication mode.
    Modes,
    /// Two nodes: all other faults, and the idle agents.
    Faults,
    /// Two nodes: switchovers that something holds up.
    Obstacles,
}

impl Table {
    pub const ALL: [Table; 3] = [Table::Modes, Table::Faults, Table::Obstacles];

    pub fn nodes(self) -> usize {
        match self {
            Table::Modes => 3,
            Table::Faults | Table::Obstacles => 2,
        }
    }

    /// All parts that exist for this agent, in the order in which they are measured.
    pub fn parts(self, subject: Subject) -> impl Iterator<Item = Part> {
        let faults = Fault::value_variants().iter().copied();
        let faults = faults.filter(move |fault| subject == Subject::Labrun || !fault.is_for_labrun());
        [Part::Start, Part::Idle].into_iter().chain(faults.map(Part::Fault)).filter(move |part| part.table() == self)
    }
}

/// The replication mode.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Mode {
    Synchronous,
    Quorum,
    Asynchronous,
}

/// A fault of the leader or of the store.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, ValueEnum)]
pub enum Fault {
    /// SIGTERM to the leader's agent.
    Stop,
    /// SIGKILL to the leader's postmaster.
    Crash,
    /// A switchover through the REST API.
    Switchover,
    /// SIGKILL to everything on the leader's node, with `takeover_after`.
    KillEarly,
    /// SIGSTOP to every PostgreSQL process of the leader, with `takeover_after`.
    HungPostgresEarly,
    /// SIGKILL to everything on the leader's node.
    Kill,
    /// SIGSTOP to the leader's agent only.
    FrozenAgent,
    /// SIGSTOP to every PostgreSQL process of the leader.
    HungPostgres,
    /// SIGSTOP to the store.
    StoreDown,
    /// All packets between the leader and the other servers are dropped.
    CutOff,
    /// SIGSTOP to the leader's agent in asynchronous mode.
    FrozenAgentAsync,
    /// SIGKILL to everything on the leader's node, with three nodes in synchronous mode.
    KillSync,
    /// The same in quorum mode.
    KillQuorum,
    /// The same in asynchronous mode.
    KillAsync,
    /// The leader is cut off, with three nodes in asynchronous mode.
    CutOffAsync,
    /// A switchover while the consumer of a logical slot confirms nothing.
    Consumer,
    /// A switchover while a transaction blocks the standby's replay.
    BlockedReplay,
    /// A switchover while `archive_command` and `restore_command` are slow.
    SlowArchive,
}

impl Fault {
    pub fn table(self) -> Table {
        match self {
            Fault::KillSync | Fault::KillQuorum | Fault::KillAsync | Fault::CutOffAsync => Table::Modes,
            Fault::Consumer | Fault::BlockedReplay | Fault::SlowArchive => Table::Obstacles,
            _ => Table::Faults,
        }
    }

    pub fn give_up(self) -> Duration {
        if self.table() == Table::Obstacles { GIVE_UP_ON_OBSTACLE } else { GIVE_UP }
    }

    pub fn mode(self) -> Mode {
        match self {
            Fault::FrozenAgentAsync | Fault::KillAsync | Fault::CutOffAsync => Mode::Asynchronous,
            Fault::KillQuorum => Mode::Quorum,
            _ => Mode::Synchronous,
        }
    }

    /// Whether the fault needs a setting that Patroni does not have.
    pub fn is_for_labrun(self) -> bool {
        matches!(self, Fault::KillEarly | Fault::HungPostgresEarly)
    }

    pub fn needs_root(self) -> bool {
        matches!(self, Fault::CutOff | Fault::CutOffAsync)
    }

    /// Whether a client writes through HAProxy without `route`. It returns after about 8 s, whatever the agent does.
    /// Waiting for it after every short outage would add minutes to the benchmark.
    pub fn is_measured_without_route(self) -> bool {
        matches!(self, Fault::Stop | Fault::Kill)
    }

    /// Whether its outage is so short that the load of other clusters would change it.
    ///
    /// The leader that is cut off is measured beside others with both agents, because the numbers of lost writes can
    /// only be compared if the clients have the same pace.
    pub fn is_measured_alone(self, subject: Subject) -> bool {
        match self {
            Fault::KillSync | Fault::KillQuorum | Fault::KillAsync => subject == Subject::Labrun,
            _ => matches!(self, Fault::Stop | Fault::Crash | Fault::Switchover) || self.is_for_labrun(),
        }
    }
}

/// What is measured, saved and repeated as a whole.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum Part {
    Start,
    Idle,
    #[serde(untagged)]
    Fault(Fault),
}

impl Part {
    pub fn table(self) -> Table {
        match self {
            Part::Start | Part::Idle => Table::Faults,
            Part::Fault(fault) => fault.table(),
        }
    }

    pub fn fault(self) -> Option<Fault> {
        match self {
            Part::Start | Part::Idle => None,
            Part::Fault(fault) => Some(fault),
        }
    }
}

/// One round with one agent on one store. It has a separate cluster for each table.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct Round {
    pub number: u32,
    pub store: Store,
    pub subject: Subject,
}

impl Round {
    pub fn all(rounds: u32) -> impl Iterator<Item = Round> {
        (1..=rounds).flat_map(|number| COLUMNS.map(|(store, subject)| Round { number, store, subject }))
    }

    /// How long after the start of the leader's loop the faults are injected. An agent that looks once in each loop
    /// notices a fault after anything up to `loop_wait`, so a fixed moment would always give the same arbitrary figure.
    pub fn moment(self) -> Duration {
        LOOP_WAIT * [5, 1, 9, 3, 7][(self.number as usize - 1) % 5] / 10
    }
}

/// What is compared.
pub const COLUMNS: [(Store, Subject); 4] = [
    (Store::ZooKeeper, Subject::Labrun),
    (Store::ZooKeeper, Subject::Patroni),
    (Store::Etcd, Subject::Labrun),
    (Store::Etcd, Subject::Patroni),
];

/// The name of a value on the command line.
pub fn name(value: &impl ValueEnum) -> String {
    value.to_possible_value().expect("no value is hidden").get_name().to_owned()
}

impl fmt::Display for Subject {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Subject::Labrun => "labrun-agent",
            Subject::Patroni => "Patroni",
        })
    }
}

impl fmt::Display for Store {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Store::ZooKeeper => "ZooKeeper",
            Store::Etcd => "etcd",
        })
    }
}

impl fmt::Display for Part {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Part::Start => f.write_str("start"),
            Part::Idle => f.write_str("idle"),
            Part::Fault(fault) => f.write_str(&name(fault)),
        }
    }
}

impl fmt::Display for Round {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} on {}, round {}", self.subject, self.store, self.number)
    }
}
