//! The store is created again while a node is cut off from it. What that node remembers is older than the new keys,
//! although their versions are lower.

use serde_json::json;

use super::{Cast, Scenario, Script};
use crate::faults::{Fault, Repair};
use crate::plan::Plan;
use crate::store_faults::StoreFault;
use crate::world::World;

pub const ALL: &[Scenario] = &[MISSED_NEW_STORE, MISSED_BY_BOTH, MISSED_NEW_SYNC_KEY, RETURN_TO_A_FULL_STORE];

/// The store's station in the network.
const STORE: usize = 3;

/// The leader fills the new store, and then goes on in failsafe mode. Only the stored key keeps the other node out.
pub const MISSED_NEW_STORE: Scenario = Scenario {
    name: "MissedNewStore",
    settings: failsafe_mode,
    steps: |script, cast| {
        // Versions that the new keys do not reach soon.
        script.act(|world| world.edit(|keys| keys.failsafe.iter_mut().for_each(|key| key.version += 10)));
        script.wait(60_000, 90_000);
        // The node returns while its old session could still exist, or later.
        let away = script.random.pick(&[0, script.ttl]);
        script.inject(Fault::CutBoth(cast.other, STORE)).wait(0, away).lose_keys(StoreFault::Emptied, cast.leader);
        script.expect(30_000, move |world| is_left_out(world, cast), "the leader writes no failsafe key").wait(0, 3000);
        change_sides(script, cast);
    },
};

/// The leader has removed the node from the failsafe key, and never sees the new store, which is empty.
pub const MISSED_BY_BOTH: Scenario = Scenario {
    name: "MissedByBoth",
    settings: failsafe_mode,
    steps: |script, cast| {
        script.inject(Fault::CutBoth(cast.other, STORE));
        script.expect(90_000, move |world| is_left_out(world, cast), "the failsafe key keeps a member that is gone");
        script.wait(1000, 3000).inject(Fault::IsolatePair(cast.leader, cast.standby));
        script.wait(0, script.ttl).lose_keys(StoreFault::Emptied, cast.leader);
        change_sides(script, cast);
    },
};

/// The node remembers a sync key that names it, but commits have long waited for another standby.
pub const MISSED_NEW_SYNC_KEY: Scenario = Scenario {
    name: "MissedNewSyncKey",
    settings: |plan| {
        plan.make_synchronous();
        plan.set("synchronous_mode", json!(true));
    },
    steps: |script, Cast { leader, standby, other }| {
        script.inject(Fault::Isolate(standby));
        let is_replaced = move |world: &World| world.zookeeper.keys.sync().has_standby(&world.names[other]);
        script.expect(120_000, is_replaced, "a synchronous standby that is cut off is not replaced");
        script.wait(script.ttl, 2 * script.ttl).inject(Fault::KillNode(leader)).inject(Fault::KillNode(other));
        script.lose_keys(StoreFault::Emptied, leader).repair(Repair::Network);
        script.forbid(3 * script.ttl, move |world| world.has_lease(standby), "a node leads by what it remembers");
    },
};

/// The leader's key has expired in failsafe mode, and the store rejects a new one. Only the members' last promises are left.
pub const RETURN_TO_A_FULL_STORE: Scenario = Scenario {
    name: "ReturnToAFullStore",
    settings: failsafe_mode,
    steps: |script, Cast { leader, .. }| {
        script.wait(2000, 3000).inject(Fault::CutBoth(leader, STORE));
        script.wait_until(2 * script.ttl, |world| world.zookeeper.keys.leader.is_none());
        script.inject(Fault::Store(StoreFault::RejectsWrites)).wait(0, 10_000).repair(Repair::Network);
        script.wait(script.ttl, 2 * script.ttl).repair(Repair::Writes);
    },
};

fn failsafe_mode(plan: &mut Plan) {
    plan.set("failsafe_mode", json!(true));
    // With a takeover group, the leader would stop when it loses the store and that node.
    plan.dynamic.remove("takeover_after");
}

fn is_left_out(world: &World, cast: Cast) -> bool {
    let named =
        |node: usize| world.zookeeper.keys.failsafe.iter().any(|key| key.value.contains_key(&world.names[node]));
    named(cast.leader) && !named(cast.other)
}

/// Only the node that was away reaches the store now.
fn change_sides(script: &mut Script, cast: Cast) {
    script.repair(Repair::Network).inject(Fault::IsolatePair(cast.leader, cast.standby));
    script.forbid(4 * script.ttl, move |world| world.has_lease(cast.other), "a node leads by what it remembers");
}
