//! Mutations of the rules for a PostgreSQL that others change or stop, and for data that is damaged or has diverged.

use labrun_agent_core::cluster::Lsn;
use labrun_agent_core::decide::{Action, Checkpointer, Chore, DataDir, Job, JobKind, Role, StopMode, View, Write};

use super::{Mutation, server};

impl Mutation {
    pub(super) fn change_postgres_view(self, seen: &mut View) {
        let cluster = seen.dcs.cluster.as_ref();
        let stored = cluster.and_then(|cluster| cluster.initialize.as_ref()?.system_identifier());
        match (self, &mut seen.pg.data) {
            (Mutation::InsistsOnItsSyncNames, _) => seen.facts.sync_override = None,
            (Mutation::PromotesBeforeCommitsWait, _) if seen.pg.role == Role::Replica => {
                seen.facts.checkpointer = Checkpointer::HasNames(Lsn(0));
            }
            (Mutation::WaitsForASlowRecovery, _) => seen.pg.recovering_since = None,
            (Mutation::PromotesDuringAShutdown, _) if seen.job.is_some_and(|job| job.kind == JobKind::Promote) => {
                seen.pg.shutdown = None;
            }
            (Mutation::RepeatsAnAbortedStart, _) => {
                seen.facts.failure.take_if(|failure| failure.kind == JobKind::StartPrimary);
            }
            (Mutation::ExitsWithDamagedData, DataDir::Damaged { reason }) => {
                seen.pg.data = DataDir::Foreign { reason: std::mem::take(reason) };
            }
            (Mutation::JoinsAnotherCluster, DataDir::Present { system_identifier }) => {
                *system_identifier = stored.unwrap_or(*system_identifier);
            }
            (Mutation::ReplacesDataAfterAFailedRewind, _) => seen.settings.replace_if_rewind_fails = true,
            (Mutation::TrustsAnAdoptedStandby, _) => seen.facts.adopted = None,
            _ => {}
        }
    }

    pub(super) fn change_postgres_actions(self, view: &View, actions: &mut Vec<Action>) {
        let is_damaged = matches!(view.pg.data, DataDir::Damaged { .. });
        let waits_for_nobody = server(view).is_some_and(|server| !server.in_recovery && server.sync_names.is_empty());
        let is_stopped_by_others = view.job.is_none() && view.pg.shutdown.is_some();
        let has_standbys = view.dcs.cluster.as_ref().is_some_and(|cluster| !cluster.sync().standbys.is_empty());
        actions.retain_mut(|action| match (self, &mut *action) {
            (Mutation::TrustsItsSyncNames, Action::Write(Write::Sync { .. })) => !(waits_for_nobody && has_standbys),
            (Mutation::LetsAnyoneConfirm, Action::Chore(Chore::SyncNames(names))) if names.contains("placeholder") => {
                *names = "*".into();
                true
            }
            (Mutation::WaitsForASmartShutdown, Action::Run(Job::Stop { .. })) => !is_stopped_by_others,
            (Mutation::WaitsForAStopThatHangs, Action::Run(Job::Stop { mode: StopMode::Kill })) => view.job.is_none(),
            (Mutation::LeadsWithDamagedData, Action::Write(Write::ReleaseLeader)) => !is_damaged,
            (Mutation::RunsWithDamagedData, Action::Run(Job::Stop { .. })) if is_damaged => {
                *action = match (view.leads(), &view.dcs.cluster) {
                    (false, Some(cluster)) if view.held_by_earlier_session(cluster) => Write::reclaim(cluster),
                    _ => Write::ReleaseLeader,
                }
                .into();
                true
            }
            (Mutation::RewindsOnlyOnce, Action::Run(Job::Rewind { .. })) => !view.facts.rewind_failed,
            _ => true,
        });
    }
}
