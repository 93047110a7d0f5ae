//! Switchovers and failovers that users request in unusual states.

use labrun_agent_core::decide::{Preparation, Write};
use serde_json::json;

use super::{Cast, Scenario, Script};
use crate::faults::{Fault, Repair};
use crate::interventions::Intervention;
use crate::obstacles::Obstacle;
use crate::world::World;

pub const ALL: &[Scenario] = &[
    FORCED_FAILOVER,
    SLOW_SCHEDULED_SWITCHOVER,
    SCHEDULED_IN_A_PAUSE,
    LEASE_LOST_IN_A_PAUSE,
    PAUSE_DURING_A_RACE,
    SWITCHOVER_AFTER_FAILSAFE,
    SWITCHOVER_UNDER_LOAD,
    OUTDATED_CANDIDATE,
    CRASH_DURING_A_SWITCHOVER,
];

/// A manual failover to a standby that is not the synchronous one.
pub const FORCED_FAILOVER: Scenario = Scenario {
    name: "ForcedFailover",
    settings: crate::plan::Plan::make_synchronous,
    steps: |script, Cast { leader, other, .. }| {
        script.act(move |world| world.request_failover(other));
        script.expect(30_000, move |world| world.is_replaced(leader), "a manual failover does not happen");
        script.expect(0, move |world| world.has_lease(other), "another node than the requested one takes over");
    },
};

/// The shutdown takes longer than a scheduled request is valid.
pub const SLOW_SCHEDULED_SWITCHOVER: Scenario = Scenario {
    name: "SlowScheduledSwitchover",
    settings: |_| {},
    steps: |script, Cast { leader, standby, .. }| {
        let duration = script.random.between(20_000, 30_000);
        script.act(move |world| world.obstruct_for(leader, Obstacle::StuckSession, duration));
        script.act(move |world| world.schedule_switchover(standby, 2));
        let has_ended =
            move |world: &World| world.has_taken_over(standby) || is_rightly_called_off(world, leader, standby);
        script.expect(60_000, has_ended, "a scheduled switchover is abandoned");
    },
};

/// The agent has ended the shutdown by force just as the last record was on its way, so the candidate lacks it.
fn is_rightly_called_off(world: &World, leader: usize, candidate: usize) -> bool {
    let Some(agent) = &world.nodes[leader].agent else { return false };
    let is_called_off = matches!(agent.view().facts.preparation, Preparation::Refused(_));
    let lacks_wal = !world.nodes[candidate].data.holds(&world.wal, world.nodes[leader].data.tip);
    is_called_off && lacks_wal && world.server(leader).is_none()
}

/// The time of a switchover comes during a pause, while the lease is free.
pub const SCHEDULED_IN_A_PAUSE: Scenario = Scenario {
    name: "ScheduledInAPause",
    settings: |plan| plan.pauses = true,
    steps: |script, Cast { leader, standby, .. }| {
        let seconds = script.random.between(3, 15);
        pause(script).act(move |world| world.schedule_switchover(standby, seconds));
        script.wait(0, 2000).inject(Fault::KillPostmaster(leader));
        script.forbid(30_000, move |world| world.has_lease(standby), "a scheduled switchover happens during a pause");
    },
};

/// A user pauses the cluster while a standby's request for the lease is on its way.
pub const PAUSE_DURING_A_RACE: Scenario = Scenario {
    name: "PauseDuringARace",
    settings: |plan| {
        plan.pauses = true;
        plan.dynamic.remove("takeover_after");
    },
    steps: |script, Cast { leader, standby, other }| {
        let is_sent = |world: &World| world.is_in_transit(|write| matches!(write, Write::AcquireLeader { .. }));
        let limit = 3 * script.ttl;
        script.inject(Fault::KillNode(leader)).expect(limit, is_sent, "no standby requests the lease");
        script.act(move |world| {
            for node in [standby, other] {
                world.inject(Fault::Cut(node, world.network.zookeeper()));
            }
        });
        script.inject(Fault::Pause(true)).wait(100, 300).repair(Repair::Network);
        let is_taken = move |world: &World| world.has_lease(standby) || world.has_lease(other);
        script.forbid(2000, is_taken, "a standby acquires the lease in pause mode without a request");
    },
};

/// The primary's lease expires during a pause, while a switchover is scheduled.
pub const LEASE_LOST_IN_A_PAUSE: Scenario = Scenario {
    name: "LeaseLostInAPause",
    settings: |plan| plan.pauses = true,
    steps: |script, Cast { leader, standby, .. }| {
        pause(script).act(move |world| world.schedule_switchover(standby, 3600));
        script.act(move |world| world.inject(Fault::CutBoth(leader, world.network.zookeeper())));
        script.wait_until(60_000, move |world| !world.has_lease(leader)).repair(Repair::Network);
        script.expect(30_000, move |world| world.has_lease(leader), "a paused primary leaves the lease free");
    },
};

/// The members' promises of failsafe mode have not ended yet.
pub const SWITCHOVER_AFTER_FAILSAFE: Scenario = Scenario {
    name: "SwitchoverAfterFailsafe",
    settings: |plan| {
        plan.set("failsafe_mode", json!(true));
        plan.dynamic.remove("takeover_after");
    },
    steps: |script, Cast { leader, standby, .. }| {
        script.wait(2000, 3000).act(move |world| world.inject(Fault::CutBoth(leader, world.network.zookeeper())));
        script.wait_until(30_000, move |world| !world.nodes[standby].promised_to.is_empty());
        script.repair(Repair::Network).settle().inject(Fault::Switchover(Some(standby)));
        let leads = move |world: &World| world.has_taken_over(standby);
        script.expect(12_000, leads, "a switchover waits for the promises of failsafe mode");
    },
};

/// The candidate streams, but has not received a large transaction yet.
pub const SWITCHOVER_UNDER_LOAD: Scenario = Scenario {
    name: "SwitchoverUnderLoad",
    settings: |plan| plan.set("maximum_lag_on_failover", json!(1 << 20)),
    steps: |script, Cast { leader, standby, .. }| {
        // The leader publishes its position again only after the switchover.
        let has_just_published = move |world: &World| {
            let written = world.nodes[leader].agent.as_ref().map(|agent| agent.view().facts.status_written.0);
            written.is_some_and(|written| (500..3000).contains(&(world.clock(leader) - written)))
        };
        script.wait_until(30_000, has_just_published).act(move |world| {
            let arrival = world.now + 5000;
            world.with_server(leader, |server| server.senders.iter_mut().for_each(|it| it.busy_until = arrival));
            world.insert(leader, 1 << 23);
        });
        // By then its agent has observed the new position.
        script.wait(2200, 2400).switch_over(standby);
    },
};

/// With `check_timeline`, a candidate on an earlier timeline would not take over.
pub const OUTDATED_CANDIDATE: Scenario = Scenario {
    name: "OutdatedCandidate",
    settings: |plan| {
        plan.make_asynchronous();
        plan.set("check_timeline", json!(true));
    },
    steps: |script, Cast { standby, other, .. }| {
        script.intervene(other, Intervention::LockOut).switch_over(standby).wait(5000, 10_000);
        script.inject(Fault::Switchover(Some(other)));
        let stops = move |world: &World| !world.nodes[standby].is_writable();
        script.forbid(15_000, stops, "the leader stops for a candidate that may not lead");
    },
};

/// The shutdown does not reach its checkpoint, and the last commits have not arrived at the candidate.
pub const CRASH_DURING_A_SWITCHOVER: Scenario = Scenario {
    name: "CrashDuringASwitchover",
    settings: crate::plan::Plan::make_asynchronous,
    steps: |script, Cast { leader, standby, .. }| {
        script.act(move |world| {
            let arrival = world.now + 60_000;
            world.with_server(leader, |server| server.senders.iter_mut().for_each(|it| it.busy_until = arrival));
            world.obstruct_for(leader, Obstacle::StuckSession, 60_000);
            world.insert(leader, 64);
        });
        script.wait(50, 500).inject(Fault::Switchover(Some(standby)));
        let stops = move |world: &World| !world.nodes[leader].is_writable();
        script.expect(10_000, stops, "the switchover does not begin").wait(0, 2000);
        script.inject(Fault::KillPostmaster(leader));
        script.forbid(20_000, move |world| world.has_lease(standby), "a switchover loses a commit");
        script.expect(60_000, move |world| world.nodes[leader].is_writable(), "the leader does not return");
    },
};

/// Waits until all agents know about it.
pub(super) fn pause(script: &mut Script) -> &mut Script {
    script.inject(Fault::Pause(true)).wait(2000, 3000)
}
