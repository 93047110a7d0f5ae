//! Mutations that change the view that `decide` gets.

use std::time::Duration;

use labrun_agent_core::clock::Moment;
use labrun_agent_core::cluster::{Lsn, Sync};
use labrun_agent_core::decide::{self, DataDir, JobKind, Peers, View};

use super::{Mutation, is_primary};

impl Mutation {
    /// The view that `decide` gets instead.
    pub fn change_view(self, view: &View) -> View {
        let mut seen = view.clone();
        self.change_memory(&mut seen);
        self.change_request(&mut seen);
        self.change_postgres_view(&mut seen);
        self.change_standby_view(&mut seen);
        self.change_site_view(&mut seen);
        self.change_takeover_view(&mut seen);
        let (me, session, leads) = (view.me.name.clone(), view.dcs.session, view.leads());
        let primary = is_primary(view);
        let Some(cluster) = &mut seen.dcs.cluster else { return seen };
        match self {
            Mutation::NeverDemotes => seen.dcs.session_until = seen.dcs.session_until + Duration::from_secs(3600),
            Mutation::DemotesLate => seen.dcs.session_until = seen.dcs.session_until + Duration::from_secs(3),
            Mutation::IgnoresTheSyncKey if !primary && (leads || cluster.leader.is_none()) => {
                if let Some(sync) = &mut cluster.sync {
                    sync.value = Sync::new(&me, []);
                }
            }
            Mutation::TrustsAFormerLease => {
                if let (Some(leader), Some(session)) = (&mut cluster.leader, session)
                    && leader.name == me
                {
                    leader.session = session;
                }
            }
            Mutation::CountsStandbysThatLag => {
                let senders = seen.pg.server.iter_mut().flat_map(|server| &mut server.wal_senders);
                senders.for_each(|sender| sender.flushed = Lsn(u64::MAX));
            }
            Mutation::StartsHalfRewoundData => {
                if let DataDir::Rewinding { system_identifier } = seen.pg.data {
                    seen.pg.data = DataDir::Present { system_identifier };
                }
            }
            Mutation::TrustsTimelineNumbers => {
                seen.facts.leader_timeline.iter_mut().for_each(|timeline| timeline.shared = true);
            }
            Mutation::WaitsForAHang => (seen.pg.silent_since, seen.pg.wal_stuck_since) = (None, None),
            Mutation::LeadsInAPause if !primary && cluster.leader.is_none() => seen.settings.pause = false,
            Mutation::NeedsOneVoteLess if !primary && cluster.leader.is_none() => {
                if let Some(sync) = &mut cluster.sync {
                    sync.value.quorum = sync.value.quorum.saturating_sub(1);
                }
            }
            Mutation::AsksNobody => {
                let names: Vec<_> = cluster.members.keys().cloned().collect();
                let nobody = names.into_iter().map(|name| (name, None)).collect();
                seen.peers = Some(Peers { asked: seen.created_at, answers: nobody });
            }
            Mutation::LeadsWithOldData if cluster.leader.is_none() && cluster.sync().is_leader(&me) => {
                cluster.status.iter_mut().for_each(|status| status.value.optime = Lsn(0));
                seen.facts.data = decide::DataVerdict::Trusted;
            }
            Mutation::DoubtsItsNameAfterARestart if cluster.leader.is_none() && cluster.sync().is_active() => {
                let answers = seen.peers.iter_mut().flat_map(|peers| &mut peers.answers);
                answers.filter(|(name, _)| !cluster.sync().names(name)).for_each(|(_, answer)| *answer = None);
            }
            Mutation::DropsStandbysInAHang if !decide::hangs(view, view.created_at) => seen.pg.silent_since = None,
            Mutation::IgnoresTheLag => seen.settings.maximum_lag_on_failover = u64::MAX,
            Mutation::ForgetsAPromotion if view.job.is_some_and(|job| job.kind == JobKind::Stop) => {
                seen.facts.may_be_promoting = false;
            }
            Mutation::TakesItsNameForProof
            | Mutation::TakesALiveMemberKey
            | Mutation::JoinsBesideAFailsafeLeader
            | Mutation::TakesItsKeyBack => seen.facts.identity = Default::default(),
            Mutation::OutwaitsAFailsafeLeader => seen.facts.identity.has_unanswered_claim = false,
            Mutation::RacesInAnothersName => seen.facts.identity.claimed_position = None,
            Mutation::ForgetsItsFormerName => seen.facts.identity.is_renamed = false,
            Mutation::BreaksItsWord => seen.facts.failsafe_promise = None,
            Mutation::VotesAcrossTimelines => {
                let answers = seen.peers.iter_mut().flat_map(|peers| peers.answers.values_mut()).flatten();
                answers.for_each(|peer| peer.timeline = None);
            }
            Mutation::WaitsForTheExcluded if !primary && cluster.leader.is_none() => {
                let answered = || seen.peers.iter().flat_map(|peers| peers.answers.keys());
                for key in cluster.failsafe.iter_mut().filter(|key| key.value.contains_key(&me)) {
                    key.value.extend(answered().map(|name| (name.clone(), String::new())));
                }
            }
            Mutation::ReleasesBeforeTheWalIsSent => seen
                .pg
                .shutdown
                .iter_mut()
                .for_each(|it| it.awaited = Some(labrun_agent_core::decide::Awaited::Archiver)),
            Mutation::IgnoresSignsOfLife => seen.pg.worked_at = Moment(0),
            Mutation::WaitsForWhoLags => seen.settings.maximum_lag_on_syncnode = None,
            _ => {}
        }
        seen
    }
}
