//! The events, and their targets.

use labrun_agent_core::cluster::{History, Lsn};
use labrun_agent_core::decide::failsafe::Call;
use labrun_agent_core::decide::{Chore, Job, Peer, Server as ServerView, StopMode, Upstream, takeover};

use crate::faults::{Fault, Repair};
use crate::wal::WalPoint;

/// The target of an event. A suspended target gets it later; one that has ended never does. Numbers distinguish each
/// start of a process from the next one.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Target {
    World,
    ZooKeeper,
    /// A node's agent, and which start of it.
    Agent(usize, u64),
    /// A node's PostgreSQL, and which start of it.
    Server(usize, u64),
    /// A job of a node's agent.
    Job(usize, u64),
    /// A guard process, and which start of the agent it belongs to.
    Guard(usize, u64),
}

#[derive(Debug, Clone)]
pub enum Event {
    // Events of the world.
    Fault(Fault),
    /// A later step of a fault.
    Follows(Fault),
    Repair(Repair),
    /// A machine comes back by itself, also while faults are not repaired.
    Boot(usize),
    FirstFault,
    FaultsEnd,
    /// Clients write to each node that accepts writes.
    Write,
    /// A supervisor starts an agent.
    StartAgent {
        node: usize,
    },

    // Events of ZooKeeper and of the connections to it.
    Arrival {
        link: usize,
    },
    Expiry,
    Answer {
        link: usize,
    },

    // Events of PostgreSQL.
    /// WAL was flushed to disk.
    Flushed(WalPoint),
    /// WAL has arrived from the upstream.
    Received {
        from: usize,
        epoch: u64,
        point: WalPoint,
    },
    /// A standby reports what it has flushed.
    Confirmed {
        from: usize,
        epoch: u64,
        flushed: Lsn,
    },
    Replayed(WalPoint),
    /// The WAL receiver tries to connect.
    Connect,
    /// Check whether the other ends of all connections still respond.
    Keepalive,
    Recovered,
    Promoted,
    Checkpointed,
    /// SIGINT or SIGQUIT has been received.
    Stop(StopMode),
    /// The shutdown checkpoint is finished.
    ShutDown,
    /// The shutdown no longer waits for the standbys.
    StopWaiting,
    /// A changed synchronous_standby_names reaches the sessions (`NamesShown`) and the WAL senders (`NamesObeyed`).
    NamesShown,
    NamesObeyed,
    /// The checkpointer reloads, unless it is busy.
    CheckpointerWakes,

    // Events of a guard.
    GuardAlarm(u64),

    // Events of an agent.
    Wake(u64),
    LinkTimer,
    LinkReset {
        links: usize,
    },
    /// A postmaster was started.
    Started {
        epoch: u64,
    },
    /// A postmaster has ended.
    Exited {
        epoch: u64,
    },
    /// The agent's SQL statement has arrived in PostgreSQL.
    Query {
        asked: u64,
    },
    /// PostgreSQL's answer to the statement of the time `asked`. `None` if it refuses the connection.
    Observed {
        asked: u64,
        epoch: u64,
        server: Option<Box<ServerView>>,
    },
    /// The time limit of the observation is over.
    Silent {
        asked: u64,
    },
    /// The observation has no answer yet, but PostgreSQL writes WAL.
    SignOfLife,
    WalRead(Vec<labrun_agent_core::cluster::Lsn>),
    Inspected {
        finds_last_commit: bool,
        finds_wal_end: bool,
    },
    JobStep {
        number: u64,
    },
    JobEnded {
        id: u64,
        job: Job,
        result: Result<(), String>,
    },
    /// A chore's statement has arrived in PostgreSQL.
    ChoreStep {
        chore: Chore,
        epoch: u64,
    },
    ChoreEnded {
        chore: Chore,
        epoch: u64,
    },
    /// A peer requests `GET <api_url>`.
    PeerAsked {
        by: usize,
        incarnation: u64,
        round: u64,
    },
    /// A peer's request needs a new observation of PostgreSQL.
    ObservationRequested,
    /// The observation for a peer's request takes too long.
    ObservationTimeout {
        by: usize,
        round: u64,
    },
    /// A peer's answer. `None` if its port is closed.
    PeerAnswered {
        round: u64,
        from: usize,
        peer: Option<Box<Peer>>,
    },
    /// The time limit for the peers' answers is over.
    PeersTimeout {
        round: u64,
    },
    /// A leader requests `POST /failsafe`.
    FailsafeAsked {
        by: usize,
        incarnation: u64,
        number: u64,
        call: Box<Call>,
    },
    FailsafeAnswered {
        number: u64,
        from: usize,
        answer: Result<Option<Lsn>, String>,
    },
    /// A member has not answered in time. It is asked again, or counts as a refusal.
    FailsafeTimeout {
        number: u64,
        from: usize,
        tried: u32,
    },
    /// A leader requests `POST /takeover`.
    StandbyAsked {
        by: usize,
        incarnation: u64,
        call: Box<takeover::Call>,
        asked: u64,
    },
    /// The standby's answer, or the end of the time limit.
    StandbyAnswered {
        call: Box<takeover::Call>,
        asked: u64,
        answer: Option<takeover::Readiness>,
    },
    /// The leader's timeline and history, and whether it contains this node's timeline. `None` without an answer.
    LeaderTimeline {
        upstream: Upstream,
        created: i64,
        answer: Option<TimelineAnswer>,
    },
    /// Who answers at this address under this node's name.
    DuplicateChecked(String, labrun_agent_core::decide::Responder),
    /// No parameter needs a restart.
    Pending,
    /// SIGTERM.
    Terminate,
    /// The time limit of a request to ZooKeeper is over.
    RequestTimeout {
        id: u64,
    },
}

/// What a leader says about its timeline, and how its WAL compares with that of the node that asks.
#[derive(Debug, Clone)]
pub struct TimelineAnswer {
    pub timeline: u32,
    pub history: History,
    pub shared: bool,
    pub has_other_record: bool,
}
