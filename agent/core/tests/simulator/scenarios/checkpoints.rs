//! The checkpointer is too busy to reload while `synchronous_standby_names` gets its first standby.

use serde_json::json;

use super::{Cast, Scenario};
use crate::faults::Fault;
use crate::interventions::Intervention;
use crate::plan::Plan;
use crate::world::World;

pub const ALL: &[Scenario] = &[RETURN_IN_A_CHECKPOINT, CHECKPOINT_AFTER_A_PROMOTION, STRICT_PROMOTION];

/// The standbys return to a leader whose commits wait for nobody. The leader is lost at any moment of its checkpoint.
pub const RETURN_IN_A_CHECKPOINT: Scenario = Scenario {
    name: "ReturnInACheckpoint",
    settings: lenient,
    steps: |script, Cast { leader, standby, other }| {
        script.inject(Fault::StopAgent(standby)).inject(Fault::StopAgent(other));
        let waits_for_nobody =
            move |world: &World| world.server(leader).is_some_and(|server| !server.checkpointer.makes_commits_wait);
        script.wait_until(script.ttl, waits_for_nobody);

        let duration = script.random.between(10_000, 60_000);
        script.intervene(leader, Intervention::SlowCheckpoint { duration });
        script.wait(5000, 70_000).inject(Fault::KillNode(leader)).wait(1000, 40_000);
    },
};

/// The standbys enter the key as soon as the checkpoint has ended.
pub const CHECKPOINT_AFTER_A_PROMOTION: Scenario = Scenario {
    name: "CheckpointAfterAPromotion",
    settings: lenient,
    steps: |script, Cast { standby, .. }| {
        let duration = script.random.between(5000, 40_000);
        script.intervene(standby, Intervention::SlowCheckpoint { duration }).switch_over(standby);

        let has_standby = |world: &World| !world.zookeeper.keys.sync().standbys.is_empty();
        script.expect(duration + 15_000, has_standby, "no standby enters the sync key after the checkpoint");
    },
};

/// The candidate is in the middle of a restartpoint.
pub const STRICT_PROMOTION: Scenario = Scenario {
    name: "StrictPromotion",
    settings: |plan| {
        plan.make_synchronous();
        plan.set("synchronous_mode_strict", json!(true));
    },
    steps: |script, Cast { standby, .. }| {
        let duration = script.random.between(1000, 15_000);
        script.intervene(standby, Intervention::SlowCheckpoint { duration }).switch_over(standby);

        let is_alone =
            move |world: &World| world.server(standby).is_some_and(|server| !server.checkpointer.makes_commits_wait);
        script.forbid(duration, is_alone, "in strict mode, a new leader's commits do not wait");
    },
};

fn lenient(plan: &mut Plan) {
    plan.make_synchronous();
    plan.set("synchronous_mode_strict", json!(false));
}
