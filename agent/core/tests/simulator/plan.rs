//! What a seed determines before the start: the number of nodes, the settings, and how often faults occur.

use std::fmt;

use serde_json::{Map, Value, json};

use crate::focus::Focus;
use crate::mutations::Mutation;
use crate::random::Random;
use crate::run::Schedule;
use crate::world::World;

#[derive(Debug, Clone)]
pub struct Plan {
    pub nodes: usize,
    /// The last node is the remote primary, and has no agent.
    pub is_standby_cluster: bool,
    /// ZooKeeper's tickTime, in milliseconds.
    pub tick: u64,
    /// Leases of etcd instead of ZooKeeper's sessions.
    pub etcd: bool,
    pub dynamic: Map<String, Value>,
    /// Synchronous or quorum mode: acknowledged commits must survive.
    pub synchronous: bool,
    pub use_slots: bool,
    /// A leader can be the source of pg_rewind (agent: `LeaderTimeline::can_be_source`).
    pub can_be_source: bool,
    /// After this time, a clean stop of the leader becomes an immediate one.
    pub stop_timeout: Option<u64>,
    /// The percentage of jobs that take much longer than usual.
    pub slow_jobs: u64,
    /// The percentage of promotions that a failing `pre_promote` script prevents.
    pub failed_promotions: u64,
    /// Pause mode is sometimes switched on and off.
    pub pauses: bool,
    /// The nodes' clocks run at different rates.
    pub wrong_clocks: bool,
    /// The average time between two writes of clients, in milliseconds.
    pub write_pause: u64,
    /// The average time between two faults, in milliseconds.
    pub fault_pause: u64,
    /// How long faults occur, in milliseconds.
    pub faults_last: u64,
    pub has_upheavals: bool,
    /// `wal_receiver_timeout`, in milliseconds.
    pub receiver_timeout: u64,
    /// The site of each node; empty without sites.
    pub sites: Vec<&'static str>,
    /// Neither the sites nor `synchronous_cross_site` nor strict mode change, so each commit must follow them.
    pub has_steady_sites: bool,
    pub focus: Focus,
    pub mutation: Option<Mutation>,
}

impl Plan {
    pub fn draw(random: &mut Random, schedule: Schedule) -> Plan {
        let nodes = random.pick(&[2, 2, 3, 3, 3, 3, 4, 5]);
        let synchronous = !random.one_in(5);
        let quorum = synchronous && random.one_in(3);
        let sync_node_count = if nodes > 2 && random.one_in(3) { 2 } else { 1 };
        let use_slots = !random.one_in(4);
        let primary_stop_timeout = random.pick(&[0, 0, 5]);
        let dynamic = json!({
            "ttl": random.pick(&[20, 30, 30]),
            "loop_wait": 10,
            "retry_timeout": 5,
            "maximum_lag_on_failover": random.pick(&[1 << 20, 1 << 20, 1 << 12]),
            "check_timeline": random.one_in(3),
            "failsafe_mode": random.one_in(4),
            "maximum_lag_on_syncnode": random.pick(&[-1, -1, 1 << 20, 1 << 14]),
            "primary_start_timeout": random.pick(&[300, 300, 5, 0]),
            "primary_stop_timeout": primary_stop_timeout,
            "synchronous_mode": if quorum { json!("quorum") } else { json!(synchronous) },
            "synchronous_mode_strict": random.one_in(4),
            "synchronous_node_count": sync_node_count,
            "postgresql": {
                "use_slots": use_slots,
                "use_pg_rewind": !random.one_in(4),
                "remove_data_directory_on_rewind_failure": true,
                "remove_data_directory_on_diverged_timelines": true,
            },
        });
        let Value::Object(dynamic) = dynamic else { unreachable!("the literal above is an object") };
        let mut plan = Plan {
            nodes,
            is_standby_cluster: false,
            tick: random.pick(&[500, 2000, 2000]),
            // Not drawn, so that the rest of the schedule does not depend on it. The last digit determines the focus.
            etcd: schedule.seed / 10 % 3 == 2,
            dynamic,
            synchronous,
            use_slots,
            can_be_source: !random.one_in(8),
            stop_timeout: None,
            slow_jobs: random.pick(&[0, 5, 30]),
            failed_promotions: random.pick(&[0, 0, 0, 20]),
            pauses: random.one_in(4),
            wrong_clocks: random.one_in(2),
            write_pause: random.pick(&[50, 200, 1000]),
            fault_pause: random.pick(&[2000, 5000, 12_000]),
            faults_last: random.pick(&[20_000, 40_000, 80_000]),
            has_upheavals: schedule.has_upheavals,
            receiver_timeout: crate::replication::TIMEOUT,
            sites: Vec::new(),
            has_steady_sites: false,
            focus: schedule.focus,
            mutation: schedule.mutation,
        };
        if schedule.seed / 10 % 4 == 1 || (plan.focus == Focus::Losses && schedule.seed % 2 == 1) {
            plan.take_over_early();
        }
        plan.focus.prepare(&mut plan, schedule.seed);
        if plan.has_upheavals {
            plan.receiver_timeout = random.pick(&[4000, plan.receiver_timeout]);
            // The check of progress takes the rest of the time.
            plan.faults_last = random.between(1, plan.faults_last / 2);
        }
        plan.stop_timeout = (primary_stop_timeout > 0 && plan.synchronous).then_some(primary_stop_timeout * 1000);
        plan
    }

    /// Changes the dynamic configuration.
    pub fn set(&mut self, key: &str, value: Value) {
        self.dynamic.insert(key.into(), value);
    }

    /// In any mode.
    pub fn take_over_early(&mut self) {
        self.set("takeover_after", json!(1.5));
        self.set("takeover_asynchronous", json!(true));
    }

    /// Quorum mode stays.
    pub fn make_synchronous(&mut self) {
        if !std::mem::replace(&mut self.synchronous, true) {
            self.set("synchronous_mode", json!(true));
        }
    }

    pub fn make_asynchronous(&mut self) {
        self.synchronous = false;
        self.set("synchronous_mode", json!(false));
    }

    /// Adds a remote primary. Synchronous mode may be configured, but has no effect.
    pub fn make_standby_cluster(&mut self) {
        let remote = World::address(self.nodes);
        self.set("standby_cluster", json!({"host": remote.host, "port": remote.port.to_string()}));
        // A standby leader that has diverged is repaired only with pg_rewind.
        self.dynamic["postgresql"]["use_pg_rewind"] = json!(true);
        (self.nodes, self.is_standby_cluster, self.synchronous, self.can_be_source) =
            (self.nodes + 1, true, false, true);
    }

    /// Whether only a script causes faults.
    pub fn is_scripted(&self) -> bool {
        matches!(self.focus, Focus::Scenario(_))
    }

    /// The additional duration of a job in milliseconds, usually 0.
    pub fn slow_job(&self, random: &mut Random) -> u64 {
        if random.percent(self.slow_jobs) { random.between(2000, 25_000) } else { 0 }
    }
}

impl fmt::Display for Plan {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} nodes, ", self.nodes)?;
        if self.etcd {
            write!(f, "etcd")?
        } else {
            write!(f, "tick {} ms", self.tick)?
        }
        write!(f, ", {}", Value::Object(self.dynamic.clone()))?;
        write!(
            f,
            "; {} % slow jobs, {} % failed promotions{}",
            self.slow_jobs,
            self.failed_promotions,
            if self.pauses { ", pauses" } else { "" }
        )?;
        write!(f, ", a write every {} ms", self.write_pause)?;
        write!(f, ", a fault every {} ms for {} ms", self.fault_pause, self.faults_last)
    }
}
