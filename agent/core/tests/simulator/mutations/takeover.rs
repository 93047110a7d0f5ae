//! Mutations of the rules for early takeovers.

use labrun_agent_core::clock::Moment;
use labrun_agent_core::decide::takeover::{self, Call, Readiness};
use labrun_agent_core::decide::{Action, Chore, View};

use super::Mutation;

impl Mutation {
    pub(super) fn change_takeover_view(self, seen: &mut View) {
        let sync = seen.dcs.cluster.as_mut().and_then(|cluster| cluster.sync.as_mut());
        let has_leader = seen.facts.leaderless_since.is_none();
        let (succession, promise) = (&mut seen.facts.succession, seen.facts.takeover_promise.as_mut());
        let group = succession.limit.as_mut().map_or(&mut [][..], |limit| &mut limit.group);
        let answers = seen.peers.iter_mut().flat_map(|peers| peers.answers.values_mut().flatten());
        let earlier = |at: Moment| Moment(at.0.saturating_sub(1000));
        match (self, promise, sync) {
            (Mutation::OutstaysItsSuccessor, ..) => succession.limit = None,
            (Mutation::NeverRests, ..) => succession.rests_until = None,
            (Mutation::ReliesOnOneStandby | Mutation::NeedsAllStandbys, ..) => {
                let times = group.iter().map(|standby| standby.since);
                let since = if self == Mutation::ReliesOnOneStandby { times.max() } else { times.min() };
                group.iter_mut().for_each(|standby| standby.since = since.unwrap_or_default());
            }
            (Mutation::WaitsForALostStandby, ..) => succession.standbys.values_mut().for_each(|it| it.missed = 0),
            (Mutation::TakesOverTooSoon, Some(promise), _) => promise.at = earlier(promise.at),
            (Mutation::UsesAClockThatJumps, Some(promise), _) if promise.at.0 % 60_000 > 58_000 => {
                promise.at = Moment(promise.at.0 - 58_000);
            }
            (Mutation::TakesOverRegardless, Some(promise), Some(sync)) => promise.request.sync = sync.version,
            (Mutation::TrustsAReusedVersion | Mutation::RevivesAnOldPromise, Some(promise), _) => {
                promise.request.origin = None
            }
            (Mutation::TakesOverAlone, Some(promise), _) => promise.request.others.clear(),
            (Mutation::CountsAShortSilence, ..) => {
                answers.filter_map(|peer| peer.silence.as_mut()).for_each(|it| it.since = earlier(it.since));
            }
            (Mutation::TakesOverWithoutVotes, Some(_), Some(sync)) if has_leader && !seen.pg.is_primary() => {
                sync.value.quorum = 0;
                answers.for_each(|peer| peer.position = None);
            }
            (Mutation::TakesOverBehindAnother, ..) if has_leader => answers.for_each(|peer| peer.position = None),
            (Mutation::VotesWhileStreaming, Some(promise), _) => {
                answers
                    .filter_map(|peer| peer.silence.as_mut())
                    .for_each(|it| it.detached = Some(promise.request.sync));
            }
            (Mutation::TakesOverDespiteItsLag, ..) if has_leader => seen.settings.maximum_lag_on_failover = u64::MAX,
            _ => {}
        }
    }

    pub(super) fn change_takeover_actions(self, actions: &mut Vec<Action>) {
        if self == Mutation::VotesWhileStreaming {
            actions.retain(|action| *action != Chore::Follow(None).into());
        }
    }

    pub(super) fn learn_answer(
        self,
        view: &mut View,
        call: &Call,
        asked: Moment,
        answer: Option<Readiness>,
        now: Moment,
    ) {
        // The time only decides whether the limit has ended.
        let now = if self == Mutation::ExtendsAnEndedLimit { Moment(0) } else { now };
        takeover::learn_answer(view, call, asked, answer, now);
    }
}
