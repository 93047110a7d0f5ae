//! Stops a PostgreSQL that accepts writes although its lease is ending, or that hangs. This waits for nothing else.

use crate::clock::Moment;
use crate::decide::actions::decision::{Decision, Job};
use crate::decide::verdicts::lease::Standing;
use crate::decide::verdicts::{health, lease, takeover};
use crate::decide::view::{JobKind, StopMode, View};

/// Stops a PostgreSQL that accepts writes, or is about to, without a lease, and one that hangs with a lease.
pub fn guard(view: &View, now: Moment) -> Option<Decision> {
    if view.settings.pause || !lease::writable(view) {
        return None;
    }
    if takeover::limit::has_ended(view, now) && running_stop(view).map_or(0, severity) < severity(StopMode::Immediate) {
        let why = "neither the standbys nor the DCS confirm that this node still leads: demoting immediately";
        return Some(Decision::act(why, Job::Stop { mode: StopMode::Immediate }));
    }
    let at_once = StopMode::Fast { checkpoint: false };
    let unavailable;
    let (mode, why) = match (lease::standing(view, now), health::hung(view, now)) {
        // Clients can write until its checkpoint is done, and no other node acquires the lease for one that is about to
        // stop.
        (Standing::Free, None) if running_stop(view).is_some() => {
            (at_once, "the lease was lost: stopping PostgreSQL without a prior checkpoint")
        }
        // Another node may be able to write the key.
        (Standing::Free, None)
            if view.facts.failed_writes.is_lease_refused(now) && lease::left_by_promises(view, now).is_zero() =>
        {
            (at_once, "the store does not let this primary acquire the lease: demoting")
        }
        (Standing::Held | Standing::Free, None) => return None,
        // It does not react to a shutdown request. Its processes must have ended before another node becomes the
        // leader, or they could acknowledge pending commits when they continue.
        (Standing::Held | Standing::Free, Some(hung)) => (StopMode::Kill, hung),
        (Standing::Ending, _) => {
            unavailable = format!("{} is unavailable and the lease is about to expire: demoting", view.dcs.name);
            (at_once, unavailable.as_str())
        }
        _ if hangs(view, now) => {
            (StopMode::Kill, "PostgreSQL does not stop, and the lease may have expired: killing it")
        }
        (Standing::Over, _) => (StopMode::Immediate, "the lease may have expired: demoting immediately"),
        (Standing::Others, _) if view.facts.identity.is_displaced() => {
            (StopMode::Immediate, "another node with this node's name has taken the leader key: demoting immediately")
        }
        (Standing::Others, _) => (StopMode::Immediate, "another node holds the lease: demoting immediately"),
    };
    (severity(mode) > running_stop(view).map_or(0, severity)).then(|| Decision::act(why, Job::Stop { mode }))
}

/// An immediate shutdown that takes longer than it should: the processes hang, and could accept writes when they
/// continue.
fn hangs(view: &View, now: Moment) -> bool {
    let patience = lease::margin(view) / 3;
    let immediate = running_stop(view).is_some_and(|mode| severity(mode) >= severity(StopMode::Immediate));
    immediate && view.job.as_ref().is_some_and(|job| now.since(job.since) >= patience)
}

fn running_stop(view: &View) -> Option<StopMode> {
    view.job.as_ref().filter(|job| job.kind == JobKind::Stop)?;
    Some(view.facts.stop_mode.unwrap_or(StopMode::Fast { checkpoint: false }))
}

/// A shutdown can only be replaced by a more severe one.
fn severity(mode: StopMode) -> u8 {
    match mode {
        StopMode::Fast { checkpoint: true } => 1,
        StopMode::Fast { checkpoint: false } => 2,
        StopMode::Immediate => 3,
        StopMode::Kill => 4,
    }
}

#[cfg(test)]
mod tests {
    use crate::decide::testing::*;
    use crate::decide::verdicts::permit::deadline;
    use crate::decide::*;
    use std::time::Duration;

    #[test]
    fn a_primary_is_stopped_before_its_lease_may_expire() {
        // The timeout is 30 s, so PostgreSQL is stopped 3 s before its end.
        let mut view = primary();
        view.dcs.reachable = false;
        view.dcs.session_until = Moment(100_000);
        assert_eq!(guard(&view, Moment(96_999)), None);
        let decision = guard(&view, Moment(97_000)).unwrap();
        assert_eq!(decision.actions, [Job::Stop { mode: StopMode::Fast { checkpoint: false } }.into()]);
        let decision = guard(&view, Moment(98_500)).unwrap();
        assert_eq!(decision.actions, [Job::Stop { mode: StopMode::Immediate }.into()]);
        // The main loop continues in time for each step.
        assert_eq!(deadline(&view, Moment(90_000)), Duration::from_secs(7));
        assert_eq!(deadline(&view, Moment(97_000)), Duration::from_millis(1500));
        assert_eq!(deadline(&view, Moment(98_500)), Duration::from_millis(1000));
    }

    #[test]
    fn a_primary_is_stopped_before_its_watchdog_resets_the_machine() {
        let mut view = primary();
        view.dcs.reachable = false;
        view.dcs.session_until = Moment(100_000);
        let since = Moment(70_000);
        view.watchdog.countdown = Some(Countdown { since, timeout: Duration::from_secs(25) });
        assert_eq!(deadline(&view, Moment(90_000)), Duration::from_secs(2));
        assert_eq!(guard(&view, Moment(91_999)), None);
        let decision = guard(&view, Moment(92_000)).unwrap();
        assert_eq!(decision.actions, [Job::Stop { mode: StopMode::Fast { checkpoint: false } }.into()]);
        let decision = guard(&view, Moment(93_500)).unwrap();
        assert_eq!(decision.actions, [Job::Stop { mode: StopMode::Immediate }.into()]);

        // A longer timeout does not extend the lease, and one that the next keepalive barely meets is no reason to stop.
        for seconds in [60, 11] {
            view.watchdog.countdown = Some(Countdown { since, timeout: Duration::from_secs(seconds) });
            assert_eq!(guard(&view, Moment(96_999)), None);
            assert!(guard(&view, Moment(97_000)).is_some());
        }
    }

    #[test]
    fn a_primary_stops_immediately_when_another_node_is_the_leader() {
        let mut view = primary();
        lead_by(&mut view, "pg2");
        let decision = decide(&view, NOW);
        assert_eq!(decision.actions[0], Job::Stop { mode: StopMode::Immediate }.into());
    }

    #[test]
    fn a_promotion_is_aborted_when_the_lease_is_lost() {
        let mut view = replica();
        lead_by(&mut view, "pg1");
        view.job = Some(JobView { kind: JobKind::Promote, since: NOW });
        assert_eq!(guard(&view, NOW), None);
        lead_by(&mut view, "pg2");
        assert!(guard(&view, NOW).is_some());
    }

    #[test]
    fn a_stop_that_takes_too_long_becomes_an_immediate_one_and_then_a_kill() {
        let mut view = primary();
        view.dcs.reachable = false;
        view.dcs.session_until = Moment(100_000);
        view.job = Some(JobView { kind: JobKind::Stop, since: Moment(97_000) });
        assert_eq!(guard(&view, Moment(98_000)), None);
        let decision = guard(&view, Moment(98_500)).unwrap();
        assert_eq!(decision.actions, [Job::Stop { mode: StopMode::Immediate }.into()]);
        view.facts.stop_mode = Some(StopMode::Immediate);
        view.job = Some(JobView { kind: JobKind::Stop, since: Moment(98_500) });
        assert_eq!(guard(&view, Moment(99_499)), None);
        let decision = guard(&view, Moment(99_500)).unwrap();
        assert_eq!(decision.actions, [Job::Stop { mode: StopMode::Kill }.into()]);
        view.facts.stop_mode = Some(StopMode::Kill);
        assert_eq!(guard(&view, Moment(99_900)), None);
    }

    #[test]
    fn a_requested_stop_does_not_take_longer_than_the_lease() {
        // The checkpoint takes a long time, and clients can still write.
        let mut view = primary();
        view.stopping = true;
        view.dcs.reachable = false;
        view.dcs.session_until = Moment(NOW.0 + 1000);
        view.job = Some(JobView { kind: JobKind::Stop, since: Moment(NOW.0 - 10_000) });
        assert_eq!(decide(&view, NOW).actions, [Job::Stop { mode: StopMode::Immediate }.into()]);
    }

    #[test]
    fn an_agent_ends_on_request_while_the_store_is_unavailable() {
        let mut view = primary();
        (view.stopping, view.dcs.reachable) = (true, false);
        assert!(matches!(first(&view), Action::Run(Job::Stop { .. })));
        (view.pg.process, view.pg.server) = (Process::Down, None);
        assert!(matches!(first(&view), Action::Exit { code: crate::exit::OK, .. }));
    }

    #[test]
    fn without_the_lease_a_stop_makes_no_prior_checkpoint() {
        let mut view = primary();
        view.job = Some(JobView { kind: JobKind::Stop, since: NOW });
        view.facts.stop_mode = Some(StopMode::Fast { checkpoint: true });
        assert_eq!(guard(&view, NOW), None);
        // The leader continued in failsafe mode while the DCS was unavailable, and its session expired.
        view.dcs.cluster.as_mut().unwrap().leader = None;
        let stop = StopMode::Fast { checkpoint: false };
        assert_eq!(guard(&view, NOW).unwrap().actions, [Job::Stop { mode: stop }.into()]);
        view.facts.stop_mode = Some(stop);
        assert_eq!(guard(&view, NOW), None);
    }

    #[test]
    fn the_guard_acts_after_the_agent_and_before_the_lease_expires() {
        let mut view = primary();
        view.dcs.session_until = Moment(100_000);
        let term = Term { quit: Moment(99_000), kill: Moment(99_500) };
        assert_eq!(permit(&view), Permit::Until(term));
        // With a short session timeout, the steps are short too.
        view.dcs.session_timeout = 4000;
        assert_eq!(permit(&view), Permit::Until(Term { quit: Moment(99_667), kill: Moment(99_834) }));
        // If another node is the leader, the time has passed.
        lead_by(&mut view, "pg2");
        assert!(matches!(permit(&view), Permit::Until(term) if term.kill < NOW));
    }

    #[test]
    fn the_guard_does_nothing_for_standbys_and_in_pause_mode() {
        assert_eq!(permit(&replica()), Permit::Aside);
        let mut view = primary();
        view.settings.pause = true;
        assert_eq!(permit(&view), Permit::Aside);
        let mut view = primary();
        (view.pg.process, view.pg.server) = (Process::Down, None);
        assert_eq!(permit(&view), Permit::Aside);
        // A promotion that an earlier run of the agent requested may still be in progress.
        let mut view = replica();
        lead_by(&mut view, "pg1");
        view.facts.may_be_promoting = true;
        assert!(matches!(permit(&view), Permit::Until(_)));
        // The guard is informed before a start or promotion begins.
        view.job = Some(JobView { kind: JobKind::StartPrimary, since: NOW });
        assert!(matches!(permit(&view), Permit::Until(_)));
        let mut view = replica();
        lead_by(&mut view, "pg1");
        view.job = Some(JobView { kind: JobKind::Promote, since: NOW });
        assert!(matches!(permit(&view), Permit::Until(_)));
    }

    #[test]
    fn the_previous_agents_guard_stays_while_its_promotion_may_be_in_progress() {
        let mut view = replica();
        assert!(knows_lease_end(&view), "pg2 leads");
        lead_by(&mut view, "pg1");
        assert!(!knows_lease_end(&view), "in recovery, but the key is ours");
        view.job = Some(JobView { kind: JobKind::Promote, since: NOW });
        assert!(knows_lease_end(&view), "our own guard knows the lease");
        let mut view = replica();
        let cluster = view.dcs.cluster.take();
        assert!(!knows_lease_end(&view), "the leader is not known yet");
        (view.pg.process, view.dcs.cluster) = (Process::Down, cluster);
        assert!(knows_lease_end(&view));
        let mut view = primary();
        assert!(knows_lease_end(&view));
        view.dcs.cluster.as_mut().unwrap().leader.as_mut().unwrap().session = 99;
        assert!(!knows_lease_end(&view), "the lease belongs to an earlier session");
    }

    #[test]
    fn the_members_promises_extend_the_lease_even_without_a_session() {
        let mut view = primary();
        (view.dcs.reachable, view.dcs.session_until) = (false, NOW);
        assert!(guard(&view, NOW).is_some());
        view.dcs.failsafe_until = NOW + Duration::from_secs(20);
        assert_eq!(guard(&view, NOW), None);
        assert_eq!(permit(&view), Permit::Until(Term { quit: Moment(NOW.0 + 19_000), kill: Moment(NOW.0 + 19_500) }));
        view.dcs.session = None;
        assert_eq!(guard(&view, NOW), None);
        assert!(guard(&view, NOW + Duration::from_secs(17)).is_some());
    }

    #[test]
    fn a_replica_and_a_primary_in_pause_mode_are_not_stopped() {
        let mut view = replica();
        view.dcs.reachable = false;
        view.dcs.session_until = Moment(0);
        assert_eq!(guard(&view, NOW), None);
        let mut view = primary();
        view.dcs.session_until = Moment(0);
        view.settings.pause = true;
        assert_eq!(guard(&view, NOW), None);
    }

    #[test]
    fn no_clean_stop_begins_while_a_new_session_takes_the_key_over() {
        let mut view = primary();
        view.dcs.former_sessions.extend(view.dcs.session.replace(7));
        view.dcs.former_until = Moment(NOW.0 + 1501);
        assert_eq!(guard(&view, NOW), None);
        let fast = StopMode::Fast { checkpoint: false };
        view.dcs.reachable = false;
        assert_eq!(guard(&view, NOW).unwrap().actions, [Job::Stop { mode: fast }.into()]);
        (view.dcs.reachable, view.dcs.former_until) = (true, Moment(NOW.0 + 1500));
        assert_eq!(guard(&view, NOW).unwrap().actions, [Job::Stop { mode: StopMode::Immediate }.into()]);
    }
}
