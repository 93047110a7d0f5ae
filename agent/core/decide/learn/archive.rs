//! Follows where the node's WAL comes from, and what its promotion needs from the archive.

use crate::cluster::MemberRole;
use crate::decide::verdicts::{archive, failover};
use crate::decide::view::{ArchiveFacts, ArchiveNeed, JobKind, Server, View, WalSource};

/// After a new snapshot, or a new answer of PostgreSQL.
pub fn update(view: &mut View) {
    let Some(cluster) = &view.dcs.cluster else { return };
    let server = view.pg.server.as_ref();
    let is_chosen = view.leads() && !view.pg.is_primary() && failover::is_forced(cluster, &view.me.name);

    // A leader that is not promoted yet may be a backup itself.
    let roles = [MemberRole::Primary, MemberRole::StandbyLeader].map(MemberRole::as_str);
    let has_working_leader = cluster.leader_member().is_some_and(|leader| roles.contains(&leader.data.role.as_str()));

    let facts = &mut view.facts.archive;
    facts.is_chosen_by_operator |= is_chosen;
    if server.is_some_and(|server| !server.in_recovery) {
        facts.wal_source = WalSource::ThisNode;
        facts.is_waiting = false;
    } else if has_working_leader && server.is_some_and(Server::is_streaming) {
        facts.wal_source = WalSource::Leader;
        facts.is_waiting = false;
    }

    // The leader of a standby cluster keeps its lease until an operator has it promoted, who knows that it may lag.
    if view.settings.standby_cluster.is_some() {
        facts.need = Some(ArchiveNeed::Optional);
    }
}

pub fn lease_requested(view: &mut View) {
    let Some(cluster) = &view.dcs.cluster else { return };
    let need = view.pg.server.as_ref().map(|server| archive::need(view, cluster, server));
    let is_primary = view.pg.is_primary();

    let facts = &mut view.facts.archive;
    facts.need = need.filter(|_| !is_primary);
    facts.is_chosen_by_operator = !is_primary && failover::is_forced(cluster, &view.me.name);
    // The winner publishes its own position, and its data no longer counts as old. The next race would see no reason to wait.
    if let Some(ArchiveNeed::Required(_)) = facts.need {
        facts.wal_source = WalSource::Archive;
    }
}

pub fn job_succeeded(view: &mut View, job: JobKind) {
    let wal_source = match job {
        JobKind::Promote | JobKind::StartPrimary | JobKind::Bootstrap => WalSource::ThisNode,
        JobKind::Clone | JobKind::Rewind | JobKind::SetAside | JobKind::Discard => WalSource::Unknown,
        JobKind::StartStandby | JobKind::Stop | JobKind::CrashRecover | JobKind::CopySlots | JobKind::Restart => return,
    };
    view.facts.archive = ArchiveFacts { wal_source, ..ArchiveFacts::default() };
}
