//! A machine with a data directory, a PostgreSQL and an agent.

use labrun_agent_core::cluster::DynamicConfig;
use labrun_agent_core::decide::failsafe::FailsafePromise;

use crate::agent::Agent;
use crate::clock::Clock;
use crate::data::Data;
use crate::guarding::Guard;
use crate::hangs::Hang;
use crate::jobs::Running;
use crate::server::Server;
use crate::wal::Wal;

pub struct Node {
    pub clock: Clock,
    pub data: Data,
    /// Old data directories that a new copy replaces. They are removed when the copy streams.
    pub aside: Vec<Data>,
    pub server: Option<Server>,
    /// How often PostgreSQL was started.
    pub epochs: u64,
    /// The run of PostgreSQL that no agent has started.
    pub epoch_by_hand: Option<u64>,
    pub agent: Option<Agent>,
    pub guards: Vec<Guard>,
    /// The dynamic configuration that the agent has stored last (`patroni.dynamic.json`).
    pub dynamic: Option<DynamicConfig>,
    /// When its last writes arrived in the store.
    pub writes: Vec<u64>,
    /// The purposes of its writes that arrived while the store rejected all.
    pub rejected: Vec<&'static str>,
    /// The node is in pause mode, according to its current or last agent.
    pub in_pause_mode: bool,
    /// How often the agent was started.
    pub incarnation: u64,
    /// The running job of the agent.
    pub job: Option<Running>,
    pub jobs: u64,
    /// The leaders that this node has promised to follow in failsafe mode, and when.
    pub promised_to: std::collections::BTreeMap<usize, u64>,
    /// The same promise as the agent has stored it (agent: `agent::promise`).
    pub stored_promise: Option<FailsafePromise>,
    /// When that file is on the disk. A power loss before that removes it.
    pub promise_flushed_at: u64,
    /// The sessions that its agents have recorded. They are never flushed.
    pub sessions: Vec<i64>,
    /// The address in the same record.
    pub listed_at: Option<String>,
    pub has_rebooted: bool,
    /// How often it has got a new address.
    pub moves: u16,
    /// The other node whose name, and whose `connect_address`, its file has.
    pub named_as: Option<usize>,
    pub addressed_as: Option<usize>,
    /// The record beside its data has its former name. Without a record, only the keys can reveal a twin.
    pub is_renamed: bool,
    /// The versions of the sync key and of the configuration in the last binding request to a standby.
    pub bound_by: (i64, i64),
    /// When the agent stopped PostgreSQL because a standby could have taken over, although it did not.
    pub stopped_in_vain: Option<u64>,
    /// When the agent last read another version of the sync key, on the node's clock.
    pub read_new_sync_key: u64,
    /// When its agent last read another version of the config key.
    pub read_new_config: u64,
    /// When the watchdog would reset the machine, on the node's clock.
    pub watchdog_due: Option<u64>,
    pub agent_frozen: bool,
    pub server_frozen: bool,
    pub hang: Option<Hang>,
    pub timers: crate::obstacle_invariants::Timers,
    /// The lasting effects of `interventions`.
    pub is_locked_out: bool,
    pub is_rewind_broken: bool,
    /// The recovery of a primary does not end before this time.
    pub recovers_until: u64,
    /// The whole machine is suspended.
    pub paused: bool,
    /// The whole machine is off.
    pub off: bool,
    /// Until this time a primary without a lease is tolerated, because the machine was suspended or pause mode has
    /// ended.
    pub unguarded_until: u64,
}

impl Node {
    pub fn new(wal: &Wal, clock: Clock) -> Node {
        Node {
            clock,
            data: Data::empty(wal),
            aside: Vec::new(),
            server: None,
            epochs: 0,
            epoch_by_hand: None,
            agent: None,
            guards: Vec::new(),
            dynamic: None,
            writes: Vec::new(),
            rejected: Vec::new(),
            in_pause_mode: false,
            incarnation: 0,
            job: None,
            jobs: 0,
            promised_to: Default::default(),
            stored_promise: None,
            promise_flushed_at: 0,
            sessions: Vec::new(),
            listed_at: None,
            has_rebooted: false,
            moves: 0,
            named_as: None,
            addressed_as: None,
            is_renamed: false,
            bound_by: (0, 0),
            stopped_in_vain: None,
            read_new_sync_key: 0,
            read_new_config: 0,
            watchdog_due: None,
            agent_frozen: false,
            server_frozen: false,
            hang: None,
            timers: Default::default(),
            is_locked_out: false,
            is_rewind_broken: false,
            recovers_until: 0,
            paused: false,
            off: false,
            unguarded_until: 0,
        }
    }

    /// The agent's files that were not flushed are lost.
    pub fn lose_power(&mut self, now: u64) {
        (self.off, self.has_rebooted, self.listed_at) = (true, true, None);
        self.sessions.clear();
        self.stored_promise.take_if(|_| now < self.promise_flushed_at);
    }

    /// A PostgreSQL without a lease should have been stopped by now.
    pub fn is_guarded(&self, now: u64) -> bool {
        !self.paused && now >= self.unguarded_until
    }

    /// This node accepts writes now.
    pub fn is_writable(&self) -> bool {
        !self.server_frozen && !self.paused && self.server.as_ref().is_some_and(Server::is_primary)
    }
}
