//! Scenarios: situations that take too many steps in the right order for random faults to reach them. The seed still
//! determines the other settings, the kind of store and all timing. All invariants apply, and a scenario adds what must
//! or must not happen in its situation.

pub mod absences;
pub mod checkpoints;
pub mod data;
pub mod elections;
pub mod identities;
pub mod old_data;
pub mod others;
pub mod requests;
pub mod restarts;
pub mod restores;
mod script;
pub mod sites;
pub mod standby;
pub mod stragglers;
pub mod takeovers;

use std::fmt;

pub use script::Script;
use serde_json::json;

use crate::plan::Plan;
use crate::world::World;

pub struct Scenario {
    /// The value of LABRUN_SIM_FOCUS.
    pub name: &'static str,
    /// The settings that the situation needs.
    settings: fn(&mut Plan),
    steps: fn(&mut Script, Cast),
}

/// The three members, by their roles when the scenario begins.
#[derive(Clone, Copy)]
struct Cast {
    leader: usize,
    /// The synchronous one, if there is one.
    standby: usize,
    other: usize,
}

pub fn all() -> impl Iterator<Item = &'static Scenario> {
    [
        absences::ALL,
        stragglers::ALL,
        restarts::ALL,
        restores::ALL,
        requests::ALL,
        others::ALL,
        data::ALL,
        elections::ALL,
        identities::ALL,
        standby::ALL,
        takeovers::ALL,
        old_data::ALL,
        checkpoints::ALL,
        sites::ALL,
    ]
    .into_iter()
    .flatten()
}

impl Scenario {
    /// Leaves out whatever would add faults or delays of its own.
    pub fn prepare(&self, plan: &mut Plan) {
        (plan.nodes, plan.slow_jobs, plan.failed_promotions, plan.pauses) = (3, 0, 0, false);
        plan.write_pause = plan.write_pause.max(200);
        plan.set("maximum_lag_on_failover", json!(1 << 30));
        plan.set("maximum_lag_on_syncnode", json!(-1));
        plan.set("synchronous_node_count", json!(1));
        (self.settings)(plan);
    }
}

impl fmt::Debug for Scenario {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.name)
    }
}

impl PartialEq for Scenario {
    fn eq(&self, other: &Scenario) -> bool {
        self.name == other.name
    }
}

impl Eq for Scenario {}

impl World {
    /// The scenario begins when the cluster is healthy.
    pub fn start_scenario(&mut self, scenario: &'static Scenario) {
        let mut opening = Script::new(self);
        opening.wait(10_000, 20_000).settle().act(move |world| {
            let mut script = Script::new(world);
            (scenario.steps)(&mut script, world.cast());
            world.script = Some(script);
        });
        self.script = Some(opening);
    }

    fn cast(&self) -> Cast {
        let leader = self.informed_leader().expect("the cluster is healthy");
        let (standby, other) = ((leader + 1) % 3, (leader + 2) % 3);
        match self.zookeeper.keys.sync().has_standby(&self.names[other]) {
            true => Cast { leader, standby: other, other: standby },
            false => Cast { leader, standby, other },
        }
    }

    pub fn has_lease(&self, node: usize) -> bool {
        self.zookeeper.keys.leader_name() == Some(&self.names[node])
    }

    /// It has the lease and does a leader's work.
    fn has_taken_over(&self, node: usize) -> bool {
        let follows_remote = || self.remote().is_some() && self.nodes[node].data.upstream == self.remote();
        self.has_lease(node) && (self.nodes[node].is_writable() || follows_remote())
    }

    fn is_replaced(&self, leader: usize) -> bool {
        (0..self.members()).any(|node| node != leader && self.has_taken_over(node))
    }

    /// The agent and its guard end, and nobody starts them again.
    fn remove_agent(&mut self, node: usize) {
        self.log_node(node, || "the agent is removed".into());
        self.forget_rivals();
        self.nodes[node].guards.clear();
        self.kill_agent(node, u64::MAX);
    }
}
