//! The leader gets an older disk, and somebody else starts its PostgreSQL, or the archive has the rest.

use serde_json::json;

use super::{Cast, Scenario, Script};
use crate::event::Event;
use crate::faults::{Fault, Repair};
use crate::plan::Plan;
use crate::store_faults::StoreFault;
use crate::world::World;
use labrun_agent_core::decide::StopMode;

pub const ALL: &[Scenario] = &[
    OLD_PRIMARY_RUNS,
    OLD_PRIMARY_CRASHES,
    OLD_STANDBY_RUNS,
    OLD_DATA_LOOKS_NEW,
    ONLY_THE_ARCHIVE_HAS_IT,
    REVIVED_LEADER_KEY,
];

/// PostgreSQL runs as a primary before the agent starts.
pub const OLD_PRIMARY_RUNS: Scenario = Scenario {
    name: "OldPrimaryRuns",
    settings: synchronous,
    steps: |script, cast| {
        restore_the_leader(script, cast);
        script.act(move |world| world.start_by_hand(cast.leader));
        a_standby_takes_over(script, cast);
    },
};

/// PostgreSQL has run as a primary and is killed, so that the agent finds what looks like a snapshot.
pub const OLD_PRIMARY_CRASHES: Scenario = Scenario {
    name: "OldPrimaryCrashes",
    settings: synchronous,
    steps: |script, cast| {
        let leader = cast.leader;
        restore_the_leader(script, cast);
        run_as_a_primary(script, leader);
        script.act(move |world| world.kill_server(leader, true));
        a_standby_takes_over(script, cast);
    },
};

/// PostgreSQL runs as a standby before the agent starts.
pub const OLD_STANDBY_RUNS: Scenario = Scenario {
    name: "OldStandbyRuns",
    settings: synchronous,
    steps: |script, cast| {
        restore_the_leader(script, cast);
        script.act(move |world| {
            world.nodes[cast.leader].data.standby_signal = true;
            world.start_by_hand(cast.leader);
        });
        a_standby_takes_over(script, cast);
    },
};

/// PostgreSQL was started and stopped, so its WAL ends after the commits that it lacks.
pub const OLD_DATA_LOOKS_NEW: Scenario = Scenario {
    name: "OldDataLooksNew",
    settings: synchronous,
    steps: |script, cast| {
        let leader = cast.leader;
        restore_the_leader(script, cast);
        run_as_a_primary(script, leader);
        script.act(move |world| world.on_server(leader, Event::Stop(StopMode::Fast { checkpoint: false })));
        script.wait_until(90_000, move |world| world.server(leader).is_none());
        a_standby_takes_over(script, cast);
    },
};

/// All machines are lost, and the status key is removed. The archive fails while a backup needs it.
pub const ONLY_THE_ARCHIVE_HAS_IT: Scenario = Scenario {
    name: "OnlyTheArchiveHasIt",
    settings: synchronous,
    steps: |script, Cast { leader, .. }| {
        until_restorable(script, leader);
        script.act(move |world| {
            world.archived = Some(world.nodes[leader].data.tip);
            world.is_archive_lost = true;
            (0..world.members()).for_each(|node| world.inject(Fault::KillNode(node)));
            world.give_older_disk(leader);
            world.nodes[leader].data.standby_signal = true;
        });
        script.wait(2 * script.ttl, 3 * script.ttl).act(|world| world.edit(|keys| keys.status = None));
        script.repair(Repair::Power(leader)).wait(10_000, 15_000).repair(Repair::Archive);
        script.expect(90_000, move |world| world.has_taken_over(leader), "a complete restore does not lead");
    },
};

/// The store is restored while no agent runs. Its leader key names a node that has become a standby since, and lacks commits.
pub const REVIVED_LEADER_KEY: Scenario = Scenario {
    name: "RevivedLeaderKey",
    settings: |plan| {
        synchronous(plan);
        plan.set("synchronous_mode", json!(true));
    },
    steps: |script, Cast { leader, standby, other }| {
        script.inject(Fault::Store(StoreFault::Backup)).switch_over(standby).settle();
        let ttl = script.ttl;
        script.inject(Fault::KillNode(leader)).wait(3 * ttl, 4 * ttl);
        script.inject(Fault::KillNode(standby)).inject(Fault::KillNode(other)).lose_keys(StoreFault::Restored, standby);
        script.repair(Repair::Power(leader)).wait(1, 3000).repair(Repair::Power(standby)).repair(Repair::Power(other));
        script.expect(180_000, move |world| world.is_replaced(leader), "the node with all commits does not lead");
    },
};

fn synchronous(plan: &mut Plan) {
    plan.make_synchronous();
    plan.set("failsafe_mode", json!(false));
}

fn until_restorable(script: &mut Script, leader: usize) {
    script.wait(20_000, 30_000).expect(120_000, move |world| world.can_restore(leader), "the standbys do not catch up");
}

/// Either the leader is reverted while its keys are still there, or all machines lose their power for longer than `ttl`.
fn restore_the_leader(script: &mut Script, Cast { leader, .. }: Cast) {
    let hits_all = script.random.one_in(2);
    until_restorable(script, leader);
    script.act(move |world| {
        let hit = (0..world.members()).filter(|node| hits_all || *node == leader);
        hit.for_each(|node| world.inject(Fault::KillNode(node)));

        let data = &mut world.nodes[leader].data;
        data.revert_to(data.checkpoint);
    });
    if hits_all {
        script.wait(2 * script.ttl, 3 * script.ttl);
    }
}

/// The verdict must outlast the stop of PostgreSQL, and sometimes the agent.
fn a_standby_takes_over(script: &mut Script, Cast { leader, standby, other }: Cast) {
    script.wait(1, 2000).act(move |world| world.start_agent(leader)).wait(1, 5000);
    if script.random.one_in(2) {
        script.act(move |world| world.kill_agent(leader, 500));
    }
    script.wait(5000, 10_000).repair(Repair::Power(standby)).repair(Repair::Power(other));
    script.expect(120_000, move |world| world.is_replaced(leader), "no standby replaces a leader with old data");
}

impl World {
    /// The machine boots, and something other than the agent starts PostgreSQL.
    fn start_by_hand(&mut self, node: usize) {
        self.nodes[node].off = false;
        self.start_server(node);
        self.nodes[node].epoch_by_hand = Some(self.nodes[node].epochs);
    }
}

fn run_as_a_primary(script: &mut Script, node: usize) {
    script.act(move |world| world.start_by_hand(node));
    script.wait_until(30_000, move |world| world.nodes[node].is_writable());
}
