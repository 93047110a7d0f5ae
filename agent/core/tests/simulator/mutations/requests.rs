//! Mutations of the rules for switchovers and failovers that users request.

use labrun_agent_core::cluster::{Lsn, MemberRole};
use labrun_agent_core::decide::{Action, View, Write};

use super::{Mutation, is_primary};

impl Mutation {
    pub(super) fn change_request(self, seen: &mut View) {
        let (primary, leads, now) = (is_primary(seen), seen.leads(), seen.created_at);
        let (me, settings, facts) = (&seen.me.name, &mut seen.settings, &seen.facts);
        let Some(cluster) = &mut seen.dcs.cluster else { return };
        let Some(request) = cluster.failover().cloned() else { return };
        let is_named = request.candidate.as_ref() == Some(me);
        let scheduled = request.scheduled_at.and_then(|at| at.parse::<jiff::Timestamp>().ok());
        let has_expired = scheduled.is_some_and(|at| seen.wall > at.as_second() + 15);
        let is_late = facts.leaderless_since.is_some_and(|since| now.since(since) >= settings.loop_wait);
        match self {
            Mutation::IgnoresALateFailover if is_late => cluster.failover = None,
            Mutation::AbandonsASlowSwitchover if has_expired && !primary => cluster.failover = None,
            Mutation::ChecksTheTimelineOfAChosenNode if is_named && settings.check_timeline => {
                let ended = cluster.history.as_ref().and_then(|history| history.value.last_timeline());
                cluster.failover.take_if(|_| seen.pg.server.as_ref().map(|server| server.timeline) <= ended);
            }
            Mutation::OverlooksAChosenNode if cluster.leader.is_none() && !is_named => {
                let sync = cluster.sync();
                cluster.members.retain(|name, _| sync.names(name) || name == me);
            }
            Mutation::IgnoresTheLagDuringARequest => settings.maximum_lag_on_failover = u64::MAX,
            Mutation::FollowsAScheduleInAPause if settings.pause && !primary => {
                cluster.failover.iter_mut().for_each(|key| key.value.scheduled_at = None);
            }
            Mutation::KeepsAPromiseToADemotedLeader if cluster.leader.is_none() && is_named => {
                let former = request.leader.and_then(|name| cluster.members.get_mut(&name));
                former.into_iter().for_each(|member| member.data.role = MemberRole::Primary.as_str().into());
            }
            Mutation::NeedsACandidateWithoutLag if leads && primary && seen.job.is_none() => {
                cluster.status.iter_mut().for_each(|status| status.value.optime = Lsn(u64::MAX));
            }
            Mutation::StopsForAnOutdatedCandidate if leads && cluster.failover().is_some() => {
                settings.check_timeline = false;
                // It would also be refused because it does not stream.
                for member in cluster.members.values_mut().filter(|member| member.data.replication_state.is_none()) {
                    member.data.tags.insert("replicatefrom".into(), "another".into());
                    member.data.replication_state = Some("streaming".into());
                }
            }
            _ => {}
        }
    }

    pub(super) fn change_handover(self, view: &View, actions: &mut Vec<Action>) {
        let is_requested = view.dcs.cluster.as_ref().is_some_and(|cluster| cluster.failover().is_some());
        if self == Mutation::LeavesTheLeaseForASchedule && view.settings.pause && is_requested {
            actions.retain(|action| !matches!(action, Action::Write(Write::AcquireLeader { .. })));
        }
    }
}
