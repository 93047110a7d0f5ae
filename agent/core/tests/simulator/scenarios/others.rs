//! Somebody else than the agent changes, stops or connects to PostgreSQL, or it fails by itself.

use labrun_agent_core::decide::JobKind;
use serde_json::json;

use super::{Cast, Scenario};
use crate::faults::Fault;
use crate::interventions::Intervention;
use crate::plan::Plan;
use crate::world::World;

pub const ALL: &[Scenario] = &[
    ALTERED_PRIMARY,
    ALTERED_CANDIDATE,
    BACKUP_TOOL,
    SMART_SHUTDOWN,
    SHUTDOWN_IN_A_PROMOTION,
    SLOW_RECOVERY,
    HANG_BEFORE_A_STOP,
];

/// After ALTER SYSTEM, commits no longer wait for the standbys in the sync key.
pub const ALTERED_PRIMARY: Scenario = Scenario {
    name: "AlteredPrimary",
    settings: Plan::make_synchronous,
    steps: |script, Cast { leader, .. }| {
        // No agent can protect the commits before it has noticed the change.
        script.act(|world| world.ledger.durable = false).intervene(leader, Intervention::AlterSystem(""));
        let is_alone = |world: &World| world.zookeeper.keys.sync().standbys.is_empty();
        script.expect(5000, is_alone, "the sync key names a standby that commits do not wait for");
        script.act(|world| world.ledger.durable = true).wait(2000, 10_000).inject(Fault::KillNode(leader));
        script.wait(1000, 60_000);
    },
};

/// The agent cannot give the setting its own value before the promotion.
pub const ALTERED_CANDIDATE: Scenario = Scenario {
    name: "AlteredCandidate",
    settings: |_| {},
    steps: |script, Cast { standby, .. }| {
        script.intervene(standby, Intervention::AlterSystem("elsewhere")).wait(0, 15_000).switch_over(standby);
        script.wait(0, 15_000);
    },
};

/// In strict mode, all standbys fail while a program that is no member receives WAL.
pub const BACKUP_TOOL: Scenario = Scenario {
    name: "BackupTool",
    settings: |plan| {
        plan.make_synchronous();
        plan.set("synchronous_mode_strict", json!(true));
    },
    steps: |script, Cast { leader, standby, other }| {
        script.intervene(leader, Intervention::ConnectBackupTool);
        script.inject(Fault::KillNode(standby)).inject(Fault::KillNode(other));
        let has_only_copy = move |world: &World| {
            [standby, other].iter().all(|node| !world.nodes[*node].data.holds(&world.wal, world.ledger.newest()))
        };
        script.forbid(2 * script.ttl, has_only_copy, "in strict mode, a commit is acknowledged that no standby has");
    },
};

pub const SMART_SHUTDOWN: Scenario = Scenario {
    name: "SmartShutdown",
    settings: |_| {},
    steps: |script, Cast { leader, .. }| {
        script.intervene(leader, Intervention::SmartShutdown);
        script.expect(20_000, has_primary, "a shutdown that others have requested leaves no primary");
    },
};

/// The shutdown begins after the agent has decided to promote PostgreSQL, which then ignores that request.
pub const SHUTDOWN_IN_A_PROMOTION: Scenario = Scenario {
    name: "ShutdownInAPromotion",
    settings: |_| {},
    steps: |script, Cast { standby, .. }| {
        let promotes = move |world: &World| {
            let job = world.nodes[standby].agent.as_ref().and_then(|agent| agent.view().job);
            job.is_some_and(|job| job.kind == JobKind::Promote)
        };
        script.inject(Fault::Switchover(Some(standby))).wait_until(30_000, promotes);
        script.intervene(standby, Intervention::SmartShutdown);
        script.expect(5 * script.ttl, has_primary, "a shutdown during a promotion leaves no primary");
    },
};

/// The recovery after the crash of a backend takes much longer than `primary_start_timeout`, and so would a new start.
pub const SLOW_RECOVERY: Scenario = Scenario {
    name: "SlowRecovery",
    settings: |plan| plan.set("primary_start_timeout", json!(10)),
    steps: |script, Cast { leader, .. }| {
        script.intervene(leader, Intervention::CrashBackend { recovery: 60_000 });
        script.expect(20_000, has_primary, "a slow recovery leaves no primary");
    },
};

/// A standby hangs, and then its agent is asked to stop.
pub const HANG_BEFORE_A_STOP: Scenario = Scenario {
    name: "HangBeforeAStop",
    settings: |_| {},
    steps: |script, Cast { other, .. }| {
        script.inject(Fault::HangPostgres(other)).wait(0, 5000).inject(Fault::StopAgent(other));
        let has_ended = move |world: &World| world.server(other).is_none();
        script.expect(script.ttl + 40_000, has_ended, "the stop of a PostgreSQL that hangs does not end");
    },
};

fn has_primary(world: &World) -> bool {
    (0..world.members()).any(|node| world.has_taken_over(node))
}
