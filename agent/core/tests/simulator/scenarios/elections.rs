//! A node is interrupted at the worst moment of a leader race.

use labrun_agent_core::decide::Write;
use serde_json::json;

use super::{Cast, Scenario};
use crate::faults::{Fault, Repair};
use crate::obstacles::Obstacle;
use crate::world::World;

pub const ALL: &[Scenario] = &[VOTER_REPLAYS, SESSION_WITHOUT_KEY];

/// The only standby that has the last commits restarts, and has not read them again when it is asked for its vote.
pub const VOTER_REPLAYS: Scenario = Scenario {
    name: "VoterReplays",
    settings: |plan| {
        plan.make_synchronous();
        plan.set("synchronous_mode", json!("quorum"));
        plan.dynamic.remove("takeover_after");
    },
    steps: |script, Cast { leader, standby, other }| {
        let ttl = script.ttl;
        let hold = move |world: &mut World| world.obstruct_for(standby, Obstacle::SlowReplay, 2 * ttl);
        script.wait_until(30_000, |world| world.zookeeper.keys.sync().quorum == 1).act(hold).wait(1000, 2000);
        script.inject(Fault::CutBoth(leader, other)).wait(1000, 3000);
        script.inject(Fault::KillNode(leader)).inject(Fault::KillNode(standby)).repair(Repair::Power(standby));
        script.wait_until(2 * ttl, move |world| world.server(standby).is_some()).act(hold).wait(2 * ttl, 3 * ttl);
    },
};

/// A leader in failsafe mode gets a new session, which outlasts the promises. Its request for the key never arrives.
pub const SESSION_WITHOUT_KEY: Scenario = Scenario {
    name: "SessionWithoutKey",
    settings: |plan| {
        plan.set("failsafe_mode", json!(true));
        plan.dynamic.remove("takeover_after");
    },
    steps: |script, Cast { leader, standby, .. }| {
        let (ttl, cut) = (script.ttl, Fault::CutBoth(leader, standby));
        script.wait(2000, 3000).act(move |world| world.inject(Fault::CutBoth(leader, world.network.zookeeper())));
        script.wait_until(3 * ttl, move |world| !world.has_lease(leader)).wait(0, 10_000);
        script.inject(cut).wait(0, 8000).repair(Repair::Network).inject(cut);
        let is_sent = |world: &World| world.is_in_transit(|write| matches!(write, Write::AcquireLeader { .. }));
        script.wait_until(ttl, is_sent).inject(Fault::Isolate(leader)).wait(ttl, 2 * ttl);
    },
};
