//! Early takeovers on three machines, each of which also has a server of the store.

use labrun_agent_core::decide::Write;
use serde_json::json;

use super::{Cast, Scenario, Script};
use crate::faults::{Fault, Repair};
use crate::plan::Plan;
use crate::store_faults::StoreFault;
use crate::world::World;

pub const ALL: &[Scenario] = &[
    STANDBY_MACHINE_LOST,
    LEADER_MACHINE_LOST,
    STANDBY_BEHIND,
    ALL_BEHIND,
    VOTER_BEHIND,
    UNFENCED_LEADER,
    SHORT_ISOLATION,
    CUT_ONE_BY_ONE,
    NOT_ENABLED,
    NEW_LEADER_KEY,
];

/// The longest election in etcd, with its default settings.
const ELECTION: u64 = 2000;

pub(super) fn await_group(script: &mut Script, leader: usize) -> &mut Script {
    // A standby forgets its promise if an older read of the keys arrives after it. Until the next request the lease decides.
    let is_ready = move |world: &World| {
        let mut standbys =
            (0..world.members()).filter(|node| *node != leader).flat_map(|node| &world.nodes[node].agent);
        world.has_whole_group(leader) && standbys.all(|agent| agent.view().facts.takeover_promise.is_some())
    };
    script.wait(0, 2000).expect(10_000, is_ready, "there is no takeover group")
}

/// The store needs an election after the loss of a standby's machine. The leader's connection to it may recover later
/// than that of the other standby, which then sees a sync key that the leader does not know to have written.
pub const STANDBY_MACHINE_LOST: Scenario = Scenario {
    name: "StandbyMachineLost",
    settings: Plan::take_over_early,
    steps: |script, Cast { leader, standby, other }| {
        let lost = script.random.pick(&[standby, standby, other]);
        let has_stopped = move |world: &World| !world.nodes[leader].is_writable();
        const STOPPED: &str = "the loss of a standby's machine stops the primary";
        // The model closes the connections of a node that is killed, which a power failure does not do.
        await_group(script, leader).inject(Fault::Isolate(lost));
        script.inject(Fault::FreezeZooKeeper).act(move |world| world.network.cut(world.network.zookeeper(), leader));
        let election = script.random.between(1000, ELECTION);
        script.forbid(election, has_stopped, STOPPED).repair(Repair::ZooKeeper).forbid(2000, has_stopped, STOPPED);
        script.repair(Repair::Network).inject(Fault::Isolate(lost)).forbid(1000, has_stopped, STOPPED);
        let commits = |world: &World| world.now < world.ledger.last + 10;
        script.expect(8000, commits, "commits wait for a standby whose machine is lost");
    },
};

/// The store needs an election after the loss of the leader's machine.
pub const LEADER_MACHINE_LOST: Scenario = Scenario {
    name: "LeaderMachineLost",
    settings: Plan::take_over_early,
    steps: |script, Cast { leader, .. }| {
        await_group(script, leader).inject(Fault::KillNode(leader)).inject(Fault::FreezeZooKeeper);
        script.wait(1000, ELECTION).repair(Repair::ZooKeeper);
        let is_taken = move |world: &World| !world.has_lease(leader);
        script.expect(1000, is_taken, "no standby takes over soon after the election");
    },
};

/// One standby misses the last commits of the leader.
fn one_falls_behind(script: &mut Script, Cast { leader, standby, other }: Cast) {
    await_group(script, leader).inject(Fault::Cut(leader, standby));
    script.act(move |world| world.insert(leader, 800)).wait(100, 300).inject(Fault::KillNode(leader));
    script.expect(3000, move |world| !world.has_lease(leader), "no standby takes over early");
    script.forbid(1, move |world| !world.has_lease(other), "a standby takes over although another has more WAL");
}

pub const STANDBY_BEHIND: Scenario = Scenario {
    name: "StandbyBehind",
    settings: |plan| {
        plan.make_asynchronous();
        plan.take_over_early();
    },
    steps: one_falls_behind,
};

/// The leader has published a position that is too far ahead of both standbys.
pub const ALL_BEHIND: Scenario = Scenario {
    name: "AllBehind",
    settings: |plan| {
        (STANDBY_BEHIND.settings)(plan);
        plan.set("maximum_lag_on_failover", json!(1 << 24));
    },
    steps: |script, Cast { leader, .. }| {
        await_group(script, leader).act(move |world| {
            world.insert(leader, 1 << 25);
            world.inject(Fault::Isolate(leader));
            let optime = world.wal.end(world.server(leader).expect("the leader runs").inserted);
            world.edit(|keys| keys.status.iter_mut().for_each(|status| status.value.optime = optime));
        });
        let is_taken = move |world: &World| world.is_replaced(leader);
        script.forbid(8000, is_taken, "a standby that lags too far behind takes over");
    },
};

pub const VOTER_BEHIND: Scenario = Scenario { name: "VoterBehind", settings: in_quorum_mode, steps: one_falls_behind };

fn in_quorum_mode(plan: &mut Plan) {
    plan.make_synchronous();
    plan.set("synchronous_mode", json!("quorum"));
    plan.take_over_early();
}

/// Nothing stops the leader's PostgreSQL, and the voter does not follow the new leader. Still no commit is lost.
pub const UNFENCED_LEADER: Scenario = Scenario {
    name: "UnfencedLeader",
    settings: in_quorum_mode,
    steps: |script, Cast { leader, standby, other }| {
        await_group(script, leader).act(move |world| {
            world.remove_agent(leader);
            world.nodes[leader].unguarded_until = u64::MAX;
        });
        script.expect(3000, move |world| !world.has_lease(leader), "no standby takes over early");
        script.act(move |world| world.inject(Fault::FreezeAgent(if world.has_lease(other) { standby } else { other })));
        script.wait(3000, 6000).inject(Fault::KillNode(leader));
    },
};

/// The leader stops because it reaches nobody. The standbys hear it again just before they would take over, and its
/// write of the sync key is slow.
pub const SHORT_ISOLATION: Scenario = Scenario {
    name: "ShortIsolation",
    settings: Plan::take_over_early,
    steps: |script, Cast { leader, standby, other }| {
        await_group(script, leader).inject(Fault::Cut(standby, leader)).inject(Fault::Cut(other, leader));
        script.inject(Fault::Store(StoreFault::RejectsWrites));
        script.expect(2000, move |world| !world.nodes[leader].is_writable(), "the leader does not stop");
        script.repair(Repair::Network).wait(2000, 5000).repair(Repair::Writes);
    },
};

/// The leader loses the store and one standby, and a little later the other one, which it relies on until then.
pub const CUT_ONE_BY_ONE: Scenario = Scenario {
    name: "CutOneByOne",
    settings: Plan::take_over_early,
    steps: |script, Cast { leader, standby, other }| {
        await_group(script, leader).act(move |world| world.inject(Fault::CutBoth(leader, world.network.zookeeper())));
        script.inject(Fault::CutBoth(leader, standby)).wait(300, 1200).inject(Fault::CutBoth(leader, other));
        script.expect(3000, move |world| !world.has_lease(leader), "no standby takes over early");
    },
};

/// An asynchronous cluster has `takeover_after` from the time when it had no effect in this mode.
pub const NOT_ENABLED: Scenario = Scenario {
    name: "TakeoverNotEnabled",
    settings: |plan| {
        (STANDBY_BEHIND.settings)(plan);
        plan.dynamic.remove("takeover_asynchronous");
    },
    steps: |script, Cast { leader, .. }| {
        script.wait(2000, 4000).inject(Fault::Isolate(leader));
        script.forbid(
            3000,
            move |world| !world.has_lease(leader),
            "a standby takes over without takeover_asynchronous",
        );
    },
};

/// While a takeover is on its way, the leader key is created again without a change of the sync key, as Patroni does it.
pub const NEW_LEADER_KEY: Scenario = Scenario {
    name: "NewLeaderKey",
    settings: STANDBY_BEHIND.settings,
    steps: |script, Cast { leader, standby, other }| {
        let is_sent = |world: &World| world.is_in_transit(|write| matches!(write, Write::TakeOver { .. }));
        await_group(script, leader).inject(Fault::KillNode(leader)).expect(
            3000,
            is_sent,
            "no standby takes over early",
        );
        script.act(move |world| {
            for node in [standby, other] {
                world.inject(Fault::Cut(node, world.network.zookeeper()));
            }
            world.edit(|keys| {
                keys.leader.iter_mut().for_each(|key| key.created = key.created.max(keys.sync_created) + 1)
            });
        });
        script.wait(100, 300).repair(Repair::Network);
        script.forbid(2000, move |world| !world.has_lease(leader), "a takeover replaces a newer leader key");
    },
};
