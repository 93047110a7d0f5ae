//! Mutations of the rules for a store that loses keys or rejects writes.

use labrun_agent_core::clock::Moment;
use labrun_agent_core::cluster::{Cluster, MemberRole};
use labrun_agent_core::decide::takeover::{Limit, Versions};
use labrun_agent_core::decide::{Action, DataDir, FailedWrites, View, Write, margin};

use super::{Mutation, is_primary};

impl Mutation {
    pub(super) fn change_memory(self, seen: &mut View) {
        let (primary, now) = (is_primary(seen), seen.created_at);
        let (facts, Some(cluster)) = (&mut seen.facts, &mut seen.dcs.cluster) else { return };
        let status = Write::Status { status: Default::default(), version: None };
        match self {
            Mutation::RetriesAtOnce => facts.failed_writes = FailedWrites::default(),
            Mutation::ServesWithoutAKey if primary && facts.failed_writes.is_lease_refused(now) => {
                seen.dcs.failsafe_until = now + seen.settings.ttl;
            }
            Mutation::OutstaysThePromises if cluster.leader.is_none() && now < seen.dcs.failsafe_until => {
                seen.dcs.failsafe_until = seen.dcs.failsafe_until + margin(seen.settings.ttl);
            }
            Mutation::TakesASessionForALease => seen.dcs.last_lease_until = seen.dcs.session_until,
            Mutation::IgnoresAForgottenLease if cluster.leader.is_none() => facts.loss.old_lease = None,
            Mutation::LeavesAnEmptyStore => facts.config.is_from_store = false,
            Mutation::TrustsARestoredLeaderKey if !primary && cluster.leader_name() == Some(&seen.me.name) => {
                facts.loss.old_lease = None;
            }
            Mutation::FollowsARestoredLeaderKey if cluster.leader_name().is_some_and(|name| name != seen.me.name) => {
                facts.loss.old_lease = None;
            }
            Mutation::BootstrapsBesideACluster if !matches!(seen.pg.data, DataDir::Present { .. }) => {
                facts.loss.old_lease = None;
                overlook_standbys(cluster, &seen.me.name);
            }
            Mutation::ReclaimsWithARestoredSyncKey => seen.pg.saved_sync_names = None,
            Mutation::ForgetsTheStatus => facts.loss.status = None,
            Mutation::ForgetsTheHistory => facts.loss.history = None,
            Mutation::ForgetsTheFailsafeKey => facts.loss.failsafe = None,
            Mutation::TrustsItsOldFailsafeKey => {
                if let (Some(key), Some(lost)) = (&mut cluster.failsafe, &facts.loss.failsafe) {
                    key.value.clone_from(&lost.known);
                }
            }
            Mutation::OverlooksItsAbsence | Mutation::TrustsItsOldSyncKey => {
                facts.loss.old_lease.iter_mut().for_each(|old| old.was_away = false);
            }
            Mutation::RacesBeforeTheKeysAreBack if facts.failed_writes.holds_back(&status, now) => {
                (facts.loss.status, facts.loss.history, facts.loss.failsafe) = (None, None, None);
            }
            Mutation::UsesAKeyThatItCannotDelete
                if facts.failed_writes.holds_back(&Write::DropLeader { created: 0 }, now) =>
            {
                facts.loss.old_lease = None;
            }
            Mutation::TrustsARestoredMemberKey => {
                facts.failsafe_promise.take_if(|promise| {
                    let member = cluster.members.get(&promise.leader.name);
                    member.is_some_and(|member| member.data.role == MemberRole::Replica.as_str())
                });
            }
            Mutation::TrustsTheRoleOfAnUnknownLeader => facts.leaders_seen.extend(cluster.members.keys().cloned()),
            Mutation::IgnoresAStranger if cluster.leader.is_none() => {
                seen.pg.server.iter_mut().for_each(|server| server.wal_receiver = None);
            }
            Mutation::AnnouncesBesideACluster if matches!(seen.pg.data, DataDir::Initialising { .. }) => {
                overlook_standbys(cluster, &seen.me.name);
            }
            _ => {}
        }
    }

    /// Compares a new snapshot with the last one, and then takes back a part of what the agent has concluded.
    pub(super) fn learn_loss(
        self,
        view: &mut View,
        cluster: &mut Cluster,
        now: Moment,
        highest_bound: &mut i64,
    ) -> Option<&'static str> {
        let (limit, attempted) = (view.facts.succession.limit.clone(), view.facts.takeover_begun);
        let (promise, failed_writes) = (view.facts.takeover_promise.clone(), view.facts.failed_writes.clone());
        let (stored, is_active) = (cluster.sync.clone(), cluster.sync().is_active());
        let (is_first, reachable, old_lease) =
            (view.dcs.cluster.is_none(), view.dcs.reachable, view.facts.loss.old_lease);
        view.dcs.reachable |= self == Mutation::TrustsKeysAfterAnOutage;
        let warning = view.learn_loss(cluster, now);
        view.dcs.reachable = reachable;
        let facts = &mut view.facts;
        match self {
            Mutation::TrustsARestoredSyncKey if is_active => (cluster.sync, facts.loss.sync) = (stored, None),
            Mutation::ForgetsALostSyncKey if !is_active => facts.loss.sync = None,
            Mutation::ElectsAtOnceAfterARestart if is_first => facts.loss.old_lease = None,
            Mutation::RacesAsUsualAfterARestart if is_first => facts.loss.sync = None,
            Mutation::DoubtsForEver => facts.loss.old_lease = facts.loss.old_lease.or(old_lease),
            Mutation::RevivesAnEndedLimit => facts.succession.limit = limit,
            Mutation::RevivesAnOldPromise => facts.takeover_promise = promise,
            Mutation::PausesDuringABootstrap => facts.failed_writes = failed_writes,
            Mutation::RemembersALostTakeover => facts.takeover_begun = attempted,
            Mutation::WaitsForALostRevision => {
                if let (Some(limit), Some(sync)) = (limit, stored) {
                    *highest_bound = limit.versions.sync.max(*highest_bound);
                    if sync.version < *highest_bound {
                        facts.succession.limit =
                            Some(Limit { versions: Versions { sync: sync.version, ..limit.versions }, ..limit });
                    }
                }
            }
            _ => {}
        }
        warning
    }

    /// Leaves a condition out of a transaction that arrives at the store.
    pub fn change_comparison(self, write: &mut Write, keys: &Cluster) {
        match (self, write, &keys.leader) {
            (Mutation::AcquiresAfterAPause, Write::AcquireLeader { config, .. }, _) => *config = None,
            (Mutation::ReplacesAnyLeaderKey, Write::TakeOver { leader, .. }, Some(key)) => *leader = key.created,
            _ => {}
        }
    }

    pub(super) fn change_repairs(self, view: &View, actions: &mut Vec<Action>) {
        let has_config = view.dcs.cluster.as_ref().is_some_and(|cluster| cluster.config.is_some());
        actions.retain_mut(|action| match (self, action) {
            (Mutation::WritesTheInitialConfig, Action::Write(Write::Config { json, .. })) => {
                json.clone_from(&view.me.initial_config);
                true
            }
            (Mutation::KeepsADamagedConfig, Action::Write(Write::Config { .. })) => !has_config,
            (Mutation::KeepsAStrayLeaderKey, Action::Write(Write::DropLeader { .. })) => false,
            _ => true,
        });
    }
}

/// Only while there is no leader, so that the node still makes its copy as usual.
fn overlook_standbys(cluster: &mut Cluster, me: &str) {
    if cluster.leader.is_none() {
        cluster.members.values_mut().filter(|member| member.name != me).for_each(|member| member.data.role.clear());
    }
}
