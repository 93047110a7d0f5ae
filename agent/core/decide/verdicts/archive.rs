//! Whether a node may do without its WAL archive. A wait stops all writes, so it needs a reason to expect a loss.

use crate::cluster::Cluster;
use crate::decide::verdicts::commits::{self, Gap};
use crate::decide::view::{ArchiveNeed, ExpectedLoss, JobKind, Process, Role, Server, View, WalSource};

/// What a promotion would need according to the present keys.
pub fn need(view: &View, cluster: &Cluster, server: &Server) -> ArchiveNeed {
    let commits = commits::judge(view, cluster, server);
    if commits.proof.is_some() {
        return ArchiveNeed::Unneeded;
    }

    match commits.gaps.iter().rev().find_map(|gap| expected_loss(view, gap)) {
        Some(loss) => ArchiveNeed::Required(loss),
        None => ArchiveNeed::Optional,
    }
}

fn expected_loss(view: &View, gap: &Gap) -> Option<ExpectedLoss> {
    match gap {
        Gap::Restored | Gap::OldData(_) => Some(ExpectedLoss::UnfinishedRestore),
        Gap::UnknownLag => Some(ExpectedLoss::UnknownLag),
        Gap::Lag(bytes) if *bytes > view.settings.maximum_lag_on_failover => Some(ExpectedLoss::BeyondMaximumLag),
        // With these, a node leads only if the settings, the votes or an operator accept them.
        Gap::Lag(_) | Gap::OutsideSyncKey | Gap::NameOfAnother | Gap::Timeline { .. } => None,
    }
}

/// What the promotion that begins now needs. A node that has kept its lease, or taken it over from its former agent, was in
/// no race.
pub fn need_for_promotion(view: &View) -> ArchiveNeed {
    match (view.facts.archive.need, &view.dcs.cluster, &view.pg.server) {
        (Some(at_election), _, _) => at_election,
        (None, Some(cluster), Some(server)) => need(view, cluster, server),
        (None, _, _) => ArchiveNeed::Required(ExpectedLoss::UnknownLag),
    }
}

/// The candidate of a manual failover.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Choice {
    ThisNode,
    Another(String),
}

/// Whom an operator has chosen since the current promotion began. That ends its wait for the archive.
pub fn choice_during_promotion(view: &View) -> Option<Choice> {
    let job = view.job.filter(|job| job.kind == JobKind::Promote)?;
    let request = view.dcs.cluster.as_ref()?.failover()?;
    if request.leader.is_some() || view.facts.failover_changed < job.since {
        return None;
    }

    let candidate = request.candidate.clone()?;
    Some(if candidate == view.me.name { Choice::ThisNode } else { Choice::Another(candidate) })
}

/// Whether the cluster has no primary, and this node waits for its archive before it can become one.
pub fn is_waiting(view: &View) -> bool {
    let (Some(cluster), Some(server)) = (&view.dcs.cluster, &view.pg.server) else { return false };
    if !server.in_recovery {
        return false;
    }
    if view.facts.archive.is_waiting {
        return true;
    }

    // A standby that is too far behind does not compete until it has restored enough.
    let may_catch_up = cluster.leader.is_none() && server.archive_recovery && view.may_lead();
    may_catch_up && commits::lag(view, cluster, server) > view.settings.maximum_lag_on_failover
}

/// Whether a call of the archive that hangs may be ended, so that a standby that is starting can take part in the race.
/// PostgreSQL then uses its own WAL, which a backup may lack. Its promotion asks the archive again.
pub fn may_start_without_archive(view: &View) -> bool {
    let is_starting = view.pg.process == Process::Up && view.pg.role == Role::Replica && view.pg.server.is_none();
    let is_needed_as_leader = view.dcs.cluster.as_ref().is_some_and(|cluster| cluster.leader.is_none() || view.leads());
    is_starting && is_needed_as_leader && view.facts.archive.wal_source != WalSource::Archive && !view.settings.pause
}

#[cfg(test)]
mod tests;
