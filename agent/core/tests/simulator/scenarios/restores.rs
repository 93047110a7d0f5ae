//! The store loses keys while the agents run, and often does not work for a while afterwards.

use serde_json::json;

use super::{Cast, Scenario, Script};
use crate::faults::{Fault, Repair};
use crate::interventions::Intervention;
use crate::plan::Plan;
use crate::store_faults::StoreFault;
use crate::world::World;

pub const ALL: &[Scenario] = &[
    UNDELETABLE_LEADER_KEY,
    UNWRITABLE_SYNC_KEY,
    OUTAGE_AFTER_RESTORE,
    SWITCHOVER_AFTER_A_LOSS,
    NEW_NODE_AFTER_REJECTED_WRITES,
    RESTORED_MEMBER_KEY,
    RESTORED_MEMBER_KEY_UNSEEN,
];

/// The backup names a former leader that lacks commits, and its first attempts to delete the key fail.
pub const UNDELETABLE_LEADER_KEY: Scenario = Scenario {
    name: "UndeletableLeaderKey",
    settings: one_synchronous_standby,
    steps: |script, Cast { leader, standby, .. }| {
        script.inject(Fault::Store(StoreFault::Backup)).intervene(leader, Intervention::LockOut);
        script.switch_over(standby).wait(15_000, 25_000).lose_keys(StoreFault::Restored, standby);
        script.reject_writes_until_held_back(leader, "delete the leader key");
        script.forbid(5000, move |world| world.nodes[leader].is_writable(), "a restored leader key makes a primary");
    },
};

/// The backup names a synchronous standby that lacks commits, and the leader's first attempts to correct that fail.
pub const UNWRITABLE_SYNC_KEY: Scenario = Scenario {
    name: "UnwritableSyncKey",
    settings: one_synchronous_standby,
    steps: |script, cast| {
        restore_an_outdated_sync_key(script, cast);
        script.reject_writes_until_held_back(cast.leader, "write the sync key").wait(5000, 10_000);
    },
};

/// Only that standby sees the backup. Then the store is unavailable for so long that a leader key which survives this
/// time would otherwise count as confirmed.
pub const OUTAGE_AFTER_RESTORE: Scenario = Scenario {
    name: "OutageAfterRestore",
    settings: one_synchronous_standby,
    steps: |script, cast| {
        let ttl = script.ttl;
        restore_an_outdated_sync_key(script, cast);
        script.inject(Fault::IsolatePair(cast.leader, cast.other)).wait(2000, 3000);
        script.inject(Fault::FreezeZooKeeper).wait(2 * ttl, 3 * ttl);
        script.inject(Fault::RestartZooKeeper).repair(Repair::ZooKeeper);
        script.forbid(2 * ttl, move |world| world.has_lease(cast.standby), "a restored sync key lets a standby lead");
    },
};

/// The doubts end when the leader maintains the keys again.
pub const SWITCHOVER_AFTER_A_LOSS: Scenario = Scenario {
    name: "SwitchoverAfterALoss",
    settings: Plan::make_asynchronous,
    steps: |script, Cast { leader, standby, .. }| {
        let fault = script.random.pick(&[StoreFault::Emptied, StoreFault::Restored]);
        script.inject(Fault::Store(StoreFault::Backup)).wait(12_000, 20_000).lose_keys(fault, leader);
        script.wait(15_000, 20_000).switch_over(standby);
    },
};

/// A new machine finds an empty store that works, while the members still pause after their rejected writes.
pub const NEW_NODE_AFTER_REJECTED_WRITES: Scenario = Scenario {
    name: "NewNodeAfterRejectedWrites",
    settings: Plan::make_asynchronous,
    steps: |script, Cast { leader, other, .. }| {
        script.act(move |world| {
            world.remove_agent(other);
            world.kill_server(other, false);
            world.empty(other);
            world.nodes[other].dynamic = None;
        });
        script.lose_keys(StoreFault::Emptied, leader).inject(Fault::Store(StoreFault::RejectsWrites));
        script.wait(8000, 18_000).repair(Repair::Writes).act(move |world| world.start_agent(other)).wait(5000, 10_000);
    },
};

/// The backup calls the leader a replica. It goes on in failsafe mode, and cannot correct its member key.
pub const RESTORED_MEMBER_KEY: Scenario = Scenario {
    name: "RestoredMemberKey",
    settings: failsafe_mode,
    steps: |script, Cast { leader, standby, .. }| {
        script.inject(Fault::Store(StoreFault::Backup)).switch_over(standby).wait(15_000, 25_000);
        script.lose_keys(StoreFault::Restored, standby);
        lead_by_promises(script, standby, leader);
    },
};

/// The same, but one standby's agent is stopped during the restore, so that it takes the keys for current ones.
pub const RESTORED_MEMBER_KEY_UNSEEN: Scenario = Scenario {
    name: "RestoredMemberKeyUnseen",
    settings: |plan| {
        failsafe_mode(plan);
        plan.make_asynchronous();
    },
    steps: |script, Cast { leader, standby, other }| {
        script.inject(Fault::Store(StoreFault::Backup)).switch_over(standby).wait(15_000, 25_000);
        script.act(move |world| world.kill_agent(other, 1000)).lose_keys(StoreFault::Restored, standby);
        lead_by_promises(script, standby, leader);
    },
};

fn failsafe_mode(plan: &mut Plan) {
    plan.set("failsafe_mode", json!(true));
    plan.dynamic.remove("takeover_after");
}

/// The primary gets the members' promises, and keeps its session alive in a store that rejects writes. When its forgotten
/// lease is about to end, it is cut off, and only the promises keep the others from leading.
fn lead_by_promises(script: &mut Script, primary: usize, former_leader: usize) {
    let ttl = script.ttl;
    script.act(move |world| world.inject(Fault::CutBoth(primary, world.network.zookeeper())));
    script.wait_until(3000, move |world| !world.has_lease(former_leader));
    script.inject(Fault::Store(StoreFault::RejectsWrites)).wait(ttl / 2, ttl / 2 + 1000);
    script.repair(Repair::Network).wait(ttl / 3, ttl / 2);
    script.inject(Fault::FreezeAgent(primary)).repair(Repair::Writes);

    let has_two_primaries = |world: &World| world.nodes.iter().filter(|node| node.is_writable()).count() > 1;
    script.forbid(2 * ttl, has_two_primaries, "two nodes accept writes");
}

fn one_synchronous_standby(plan: &mut Plan) {
    plan.make_synchronous();
    plan.set("synchronous_mode", json!(true));
}

fn restore_an_outdated_sync_key(script: &mut Script, Cast { leader, standby, other }: Cast) {
    script.inject(Fault::Store(StoreFault::Backup)).intervene(standby, Intervention::LockOut);
    let is_replaced = move |world: &World| world.zookeeper.keys.sync().has_standby(&world.names[other]);
    script.expect(30_000, is_replaced, "a synchronous standby that does not stream is not replaced");
    script.wait(12_000, 20_000).lose_keys(StoreFault::Restored, leader);
}
