//! How this node describes itself in its member key and its REST API.

use crate::cluster::{MemberData, MemberRole, PATRONI_VERSION, PgState};
use crate::config::SyncMode;
use crate::decide::verdicts::{archive, postgres};
use crate::decide::view::{DataDir, JobKind, Process, Role, Server, View};

/// The contents of the member key.
pub fn member(view: &View) -> MemberData {
    let server = view.pg.server.as_ref().filter(|_| view.pg.process == Process::Up);
    let busy = view.job.as_ref().is_some_and(|job| job.kind != JobKind::Promote);
    let leads = view.dcs.cluster.as_ref().and_then(|c| c.leader.as_ref()).is_some_and(|leader| view.is_mine(leader));
    let standby = view.settings.standby_cluster.is_some();
    // A new agent publishes its primary before it has read that the lease is its own.
    let unready =
        !standby && server.is_some_and(|server| if server.in_recovery { leads } else { !server.checkpointed });
    // Other roles tell the members that this node has a cluster's data, so that they create no new one.
    let has_no_data = view.pg.process == Process::Down && view.pg.data.is_new();
    // Its archiver may go on for long, and members that have promised to follow it in failsafe mode wait for this.
    let has_handed_over =
        !leads && postgres::is_shut_down(view) && view.job.is_some_and(|job| job.kind == JobKind::Stop);
    let awaits_promotion = leads && !view.settings.pause && server.is_some_and(|server| server.in_recovery);
    let role = match role(view) {
        _ if has_handed_over => MemberRole::Demoted,
        MemberRole::Replica if awaits_promotion => MemberRole::Promoted,
        role => role,
    };
    let mut data = MemberData {
        conn_url: view.me.conn_url.clone(),
        api_url: view.me.api_url.clone(),
        state: state(view).as_str().into(),
        role: if has_no_data { MemberRole::Uninitialized } else { role }.as_str().into(),
        version: PATRONI_VERSION.into(),
        site: view.me.site.clone(),
        proxy_url: view.me.proxy_url.clone(),
        checkpoint_after_promote: unready.then_some(false),
        tags: tags(view),
        pending_restart: !view.pg.pending_restart.is_empty(),
        pending_restart_reason: pending_restart_reason(view),
        scheduled_restart: view.requests.scheduled_restart.as_ref().map(|plan| plan.published.clone().into()),
        pause: view.settings.pause,
        waits_for_archive: archive::is_waiting(view),
        ..MemberData::default()
    };
    if let Some(server) = server.filter(|_| !busy) {
        positions(server, &mut data);
    }
    data
}

/// The node's tags. A node that is about to stop adds `nosync`.
pub fn tags(view: &View) -> indexmap::IndexMap<String, serde_json::Value> {
    let mut tags = view.me.tags.clone();
    if is_leaving(view) {
        tags.insert("nosync".into(), true.into());
        tags.insert("sync_priority".into(), 0.into());
    }
    tags
}

/// The parameters that need a restart; `None` if there are none.
pub fn pending_restart_reason(view: &View) -> Option<serde_json::Value> {
    let pending = &view.pg.pending_restart;
    (!pending.is_empty()).then(|| serde_json::json!(pending))
}

fn positions(server: &Server, data: &mut MemberData) {
    data.xlog_location = Some(server.position());
    if server.in_recovery {
        data.replay_lsn = Some(server.replayed);
        data.receive_lsn = Some(server.reported_received());
        data.replication_state = replication_state(server).map(Into::into);
    }
    data.timeline = Some(server.timeline).filter(|timeline| *timeline > 0);
}

/// How a standby receives its WAL.
pub fn replication_state(server: &Server) -> Option<&'static str> {
    if !server.in_recovery {
        None
    } else if server.is_streaming() {
        Some("streaming")
    } else if server.archive_recovery {
        Some("in archive recovery")
    } else {
        None
    }
}

/// The published state.
pub fn state(view: &View) -> PgState {
    state_during(view, view.job.as_ref().map(|job| job.kind))
}

pub fn state_during(view: &View, job: Option<JobKind>) -> PgState {
    match job {
        Some(JobKind::Bootstrap) => return bootstrapping(view),
        Some(JobKind::Clone | JobKind::Discard) => return PgState::CreatingReplica,
        Some(JobKind::Restart) => return PgState::Restarting,
        Some(JobKind::Stop) => return PgState::Stopping,
        Some(JobKind::StartPrimary | JobKind::StartStandby) => return PgState::Starting,
        _ => {}
    }
    let empty = matches!(view.pg.data, DataDir::Empty | DataDir::Unfinished);
    let failed = view.facts.failure.as_ref().map(|failure| failure.kind);
    // Whoever waits for the copy must see that it has failed.
    if empty && view.requests.reinitialize.is_some() && failed != Some(JobKind::Clone) {
        return PgState::CreatingReplica;
    }
    match (view.pg.process, &view.pg.server) {
        (Process::Up, _) if view.pg.shutdown.is_some() => PgState::Stopping,
        (Process::Up, Some(_)) => PgState::Running,
        (Process::Up, None) => PgState::Starting,
        // It is not going to be started, however it ended.
        (Process::Down, _) if view.settings.pause => PgState::Stopped,
        (Process::Down, _) if matches!(failed, Some(JobKind::StartPrimary | JobKind::StartStandby)) => {
            PgState::StartFailed
        }
        (Process::Down, _) if view.pg.crashed_while_starting => PgState::StartFailed,
        // That is the first step of its start.
        (Process::Down, _) if failed == Some(JobKind::CrashRecover) => PgState::StartFailed,
        (Process::Down, _) if failed == Some(JobKind::Bootstrap) => match view.me.custom_bootstrap {
            true => PgState::CustomBootstrapFailed,
            false => PgState::InitdbFailed,
        },
        (Process::Down, _) if view.pg.crashed => PgState::Crashed,
        (Process::Down, _) => PgState::Stopped,
    }
}

fn bootstrapping(view: &View) -> PgState {
    match (view.pg.process, view.me.custom_bootstrap) {
        (Process::Down, true) => PgState::RunningCustomBootstrap,
        (Process::Down, false) => PgState::InitializingNewCluster,
        (Process::Up, true) => PgState::StartingAfterCustomBootstrap,
        (Process::Up, false) => PgState::Starting,
    }
}

/// The published role.
pub fn role(view: &View) -> MemberRole {
    match view.pg.role {
        Role::Primary => MemberRole::Primary,
        Role::Replica if view.settings.standby_cluster.is_some() && view.leads() => MemberRole::StandbyLeader,
        Role::Replica => MemberRole::Replica,
        Role::Demoted => MemberRole::Demoted,
        Role::Uninitialized => MemberRole::Uninitialized,
    }
}

/// Whether this node has asked the leader to remove it from the synchronous standbys, with the tag `nosync` in its
/// member key. It does so before it stops, so that commits do not have to wait for it.
pub fn is_leaving(view: &View) -> bool {
    view.facts.leaving_since.is_some()
        && view.settings.sync_mode != SyncMode::Off
        && !view.settings.pause
        && view.pg.role == Role::Replica
        && view.pg.process == Process::Up
}
