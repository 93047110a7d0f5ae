//! The focus of a schedule. Some rules only matter in rare situations, so that random faults would hardly ever show
//! that one is weakened. Schedules with a focus have settings and faults that lead to such a situation.

use std::fmt;

use serde_json::{Value, json};

use crate::faults::Fault;
use crate::plan::Plan;
use crate::scenarios::{self, Scenario};
use crate::server::Phase;
use crate::world::World;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Focus {
    /// Random settings and faults.
    Anything,
    /// Votes in quorum mode, with many faults at once.
    Votes,
    /// The promises that members give to the leader in failsafe mode.
    Failsafe,
    /// Slow promotions, with faults of the leader meanwhile.
    Promotions,
    /// In quorum mode, a standby that has missed a leader and comes back with more WAL than that leader had.
    Timelines,
    /// In failsafe mode, a former leader that is no longer in the failsafe key, but has more WAL than the others.
    Excluded,
    /// Early takeovers in all three modes, while the leader loses standbys, ZooKeeper or both.
    Takeovers,
    /// The store loses keys or rejects writes.
    Store,
    /// Shutdowns that do not end, no free connections, and queries that wait.
    Obstacles,
    /// The store is restored after the leader or its synchronous standby has changed, or it loses the sync key. Nodes
    /// that know better are often cut off.
    Losses,
    /// Random faults, while others change and stop PostgreSQL and data directories are damaged.
    Interventions,
    /// Random faults in a standby cluster.
    StandbyCluster,
    /// Sites fail or are cut off, with each value of `synchronous_cross_site`, with and without early takeover.
    Sites,
    /// A script instead of random faults.
    Scenario(&'static Scenario),
}

/// The value of LABRUN_SIM_FOCUS.
impl fmt::Display for Focus {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Focus::Scenario(scenario) => f.write_str(scenario.name),
            focus => write!(f, "{focus:?}"),
        }
    }
}

impl Focus {
    const RANDOM: [Focus; 13] = [
        Focus::Votes,
        Focus::Failsafe,
        Focus::Promotions,
        Focus::Timelines,
        Focus::Excluded,
        Focus::Takeovers,
        Focus::Anything,
        Focus::Store,
        Focus::Obstacles,
        Focus::Losses,
        Focus::Interventions,
        Focus::StandbyCluster,
        Focus::Sites,
    ];

    pub fn all() -> impl Iterator<Item = Focus> {
        Focus::RANDOM.into_iter().chain(scenarios::all().map(Focus::Scenario))
    }

    /// The number of its seeds in a run of this size. A scenario varies less than random faults.
    pub fn seeds(self, count: u64) -> u64 {
        if matches!(self, Focus::Scenario(_)) { count.div_ceil(30) } else { count }
    }

    /// Changes the settings so that the situation can occur.
    pub fn prepare(self, plan: &mut Plan, seed: u64) {
        let mut set = |key: &str, value: Value| plan.dynamic.insert(key.into(), value);
        match self {
            Focus::Anything => {}
            Focus::Sites => plan.spread_over_sites(seed),
            Focus::Scenario(scenario) => scenario.prepare(plan),
            // The agent cannot stop commits from waiting for a standby that ALTER SYSTEM names.
            Focus::Interventions => plan.set("maximum_lag_on_syncnode", json!(-1)),
            Focus::StandbyCluster => {
                (plan.nodes, plan.slow_jobs, plan.write_pause) = (plan.nodes.min(3), 0, plan.write_pause.max(200));
                plan.make_standby_cluster();
            }
            Focus::Obstacles => (plan.write_pause, plan.fault_pause, plan.faults_last) = (1000, 8000, 150_000),
            Focus::Votes => {
                set("synchronous_mode", json!("quorum"));
                (plan.synchronous, plan.nodes) = (true, 3);
                (plan.write_pause, plan.fault_pause) = (50, 2000);
            }
            Focus::Failsafe => {
                set("failsafe_mode", json!(true));
                (plan.nodes, plan.fault_pause) = (2, 8000);
            }
            Focus::Promotions => (plan.nodes, plan.slow_jobs, plan.fault_pause) = (2, 100, 2000),
            Focus::Timelines => {
                set("synchronous_mode", json!("quorum"));
                set("synchronous_node_count", json!(2));
                set("maximum_lag_on_failover", json!(1 << 30));
                (plan.synchronous, plan.nodes) = (true, 3);
                (plan.write_pause, plan.fault_pause, plan.faults_last) = (1000, 8000, 150_000);
            }
            Focus::Excluded => {
                set("failsafe_mode", json!(true));
                set("synchronous_mode", json!(false));
                set("check_timeline", json!(false));
                set("maximum_lag_on_failover", json!(1 << 30));
                (plan.synchronous, plan.nodes) = (false, 3);
                (plan.write_pause, plan.fault_pause, plan.faults_last) = (200, 8000, 150_000);
            }
            Focus::Store => {
                // A standby cannot be removed from a sync key that the store does not write.
                set("maximum_lag_on_syncnode", json!(-1));
                (plan.pauses, plan.slow_jobs, plan.failed_promotions) = (false, plan.slow_jobs.min(5), 0);
                (plan.write_pause, plan.fault_pause, plan.faults_last) = (plan.write_pause.max(200), 4000, 100_000);
            }
            Focus::Losses => {
                Focus::Store.prepare(plan, seed);
                (plan.nodes, plan.fault_pause) = (plan.nodes.min(3), 3000);
            }
            Focus::Takeovers => {
                set("maximum_lag_on_failover", json!(1 << 30));
                // Each mode occurs with both stores, also among the seeds that have the same last digit.
                let mode = [json!(true), json!("quorum"), json!(false)][(seed / 30 + seed % 10) as usize % 3].clone();
                plan.synchronous = mode != false;
                plan.set("synchronous_mode", mode);
                plan.take_over_early();
                // A leader that has stopped in vain rests for a minute, so longer schedules mostly test the lease.
                (plan.write_pause, plan.fault_pause, plan.faults_last) = (50, 2000, 20_000);
            }
        }
    }
}

impl World {
    /// Usually draws a fault that leads to the situation. `node` is more often the leader than not.
    pub fn draw_in_focus(&mut self, node: usize, other: usize) -> Option<Fault> {
        let focus = self.plan.focus;
        if focus == Focus::Store {
            return Some(self.draw_store_fault(node, other));
        }
        if focus == Focus::Losses {
            return Some(self.draw_loss(node, other));
        }
        if focus == Focus::Sites {
            return self.random.percent(45).then(|| self.draw_site_fault(node, other));
        }
        if focus == Focus::Interventions {
            return self.random.percent(40).then(|| self.draw_intervention(node, other));
        }
        if matches!(focus, Focus::Anything | Focus::Votes | Focus::StandbyCluster) || !self.random.percent(80) {
            return None;
        }
        let cut_off = Fault::CutBoth(node, self.network.zookeeper());
        let faults = match focus {
            Focus::Anything | Focus::Votes | Focus::Store | Focus::Losses => return None,
            Focus::Interventions | Focus::StandbyCluster | Focus::Sites | Focus::Scenario(_) => return None,
            // The leader loses ZooKeeper. Meanwhile it also loses a member, or a member's agent is restarted.
            Focus::Failsafe => {
                [cut_off, cut_off, Fault::CutBoth(node, other), Fault::KillAgent(other), Fault::KillAgent(other)]
            }
            Focus::Promotions if self.server(node).is_some_and(|server| server.phase == Phase::Promoting) => {
                [cut_off, cut_off, Fault::HangPostgres(node), Fault::HangPostgres(node), Fault::StopAgent(node)]
            }
            Focus::Promotions => return Some(Fault::Switchover(None)),
            // The leader loses a standby or ZooKeeper, and often both.
            Focus::Takeovers => {
                let zookeeper = self.network.zookeeper();
                let slow = Fault::Slow(node, other, self.random.between(100, 1500));
                let faults = [
                    cut_off,
                    Fault::Cut(node, zookeeper),
                    Fault::Cut(zookeeper, node),
                    Fault::CutBoth(node, other),
                    Fault::Cut(node, other),
                    Fault::Cut(other, node),
                    slow,
                    Fault::Slow(node, zookeeper, 1500),
                    Fault::FreezeZooKeeper,
                    Fault::Isolate(node),
                    Fault::IsolatePair(node, other),
                    Fault::KillAgent(other),
                    Fault::FreezeAgent(node),
                    Fault::FreezeAgent(other),
                    Fault::PauseNode(node),
                    Fault::KillAgent(node),
                    Fault::KillNode(node),
                    Fault::KillPostmaster(node),
                ];
                return Some(self.random.pick(&faults));
            }
            Focus::Obstacles => return Some(self.draw_obstacle(node, other)),
            Focus::Timelines => return Some(self.draw_missed_leader(node, other)),
            Focus::Excluded => return self.draw_excluded_leader(),
        };
        Some(self.random.pick(&faults))
    }

    /// One standby receives no more WAL. Then the agent of the other standby is suspended and the leader crashes, so
    /// that the first standby leads. Then this one crashes, too.
    fn draw_missed_leader(&self, node: usize, other: usize) -> Fault {
        let behind = (0..self.nodes.len()).find(|far| *far != node && !self.network.connects(node, *far));
        match behind {
            _ if self.nodes.iter().any(|node| node.agent_frozen) => Fault::KillNode(node),
            None => Fault::CutBoth(node, other),
            Some(behind) => {
                let ahead = (0..self.nodes.len()).find(|ahead| ![node, behind].contains(ahead));
                Fault::FreezeAgent(ahead.unwrap_or(other))
            }
        }
    }
    /// The leader loses its standbys, so that it has more WAL than they, and then its power. The next leader removes it
    /// from the failsafe key, and loses its own data before the former leader returns.
    fn draw_excluded_leader(&self) -> Option<Fault> {
        let leader = self.zookeeper.keys.leader_name()?;
        let leader = self.names.iter().position(|name| name == leader)?;
        let mut others = (0..self.nodes.len()).filter(|other| *other != leader);
        if self.nodes.iter().any(|node| node.off) {
            return Some(Fault::Wipe(leader));
        }
        let standby = others.find(|other| self.network.connects(leader, *other));
        Some(standby.map_or(Fault::KillNode(leader), |standby| Fault::CutBoth(leader, standby)))
    }
}
