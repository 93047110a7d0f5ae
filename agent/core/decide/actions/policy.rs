//! The order in which the rules apply. The first one that has something to do decides.

use std::time::Duration;

use crate::clock::Moment;
use crate::decide::actions::decision::{Action, Decision, Job, Write};
use crate::decide::actions::{
    bootstrap, early_takeover, failsafe_mode, follow, guard, handover, lead, pause, publish, race, recover, repair,
    restart, retry, shutdown, stand_back, sync, unhealthy,
};
use crate::decide::verdicts::{failover, lost_keys, postgres, takeover};
use crate::decide::view::{JobKind, Process, StopMode, View, describe};
use crate::exit;

/// What to do now. Actions are executed in order, and after each of them a new decision is made.
pub fn decide(view: &View, now: Moment) -> Decision {
    let mut decision = lead::keep_while_promoting(view, policy(view, now));
    publish::add(view, now, &mut decision);
    retry::hold_back(view, now, &mut decision);
    let due = [restart::due_within(view), failover::due_within(view), takeover::promise::due_within(view, now)];
    for due in due.into_iter().chain([shutdown::due_within(view)]).flatten() {
        decision.recheck = decision.recheck.min(due);
    }
    decision
}

fn policy(view: &View, now: Moment) -> Decision {
    if let Some(decision) = guard::guard(view, now) {
        return decision;
    }
    if let Some(decision) = stand_back::stand_back(view) {
        return shutdown::watch(view, now)
            .unwrap_or_else(|| if view.stopping { shut_down(view, now) } else { decision });
    }
    let current = view.dcs.cluster.as_ref().filter(|_| view.is_current(now));
    if let Some(decision) = current.and_then(|cluster| repair::repair(view, cluster, now)) {
        return decision;
    }
    let is_doubtful = current.is_some_and(|cluster| lost_keys::is_key_doubtful(view, cluster));
    if let Some(cluster) = current.filter(|_| view.leads_in_former_session() && !is_doubtful) {
        // Whatever else is in progress: the key disappears when the former session expires.
        let status = "connected again: taking the lease over from the former session";
        let decision = Decision::act(status, Write::reclaim(cluster));
        if !view.stopping || !retry::must_wait(view, &decision, now) {
            return decision;
        }
    }
    let unhealthy = || unhealthy::recovers_too_long(view, now).or_else(|| unhealthy::hangs_before_promotion(view, now));
    if let Some(decision) = shutdown::watch(view, now).or_else(unhealthy) {
        return decision;
    }
    if let Some(reason) = postgres::unknown_server(view) {
        // It may be a primary, so a lease that this node has is kept, and nothing touches the data.
        return if view.stopping { Decision::exit(exit::FAILURE, reason) } else { Decision::wait(reason) };
    }
    if view.stopping {
        return shut_down(view, now);
    }
    let Some(cluster) = current else {
        if let Some(decision) = failsafe_mode::ask(view, now)
            .or_else(|| failsafe_mode::follow(view, now))
            .or_else(|| recover::without_dcs(view, now))
            .or_else(|| restart::without_dcs(view, now))
        {
            return decision;
        }
        let name = view.dcs.name;
        return Decision::wait(match view.dcs.cluster {
            None => format!("waiting for {name}"),
            Some(_) => format!("{name} is not accessible"),
        });
    };
    if is_doubtful {
        return Decision::wait("the leader key may be from a backup: waiting until it is deleted or confirmed")
            .recheck(Duration::from_secs(1));
    }
    if let Some(job) = &view.job {
        return recover::while_busy(view, cluster, job, now);
    }
    if let Some(decision) = restart::requested(view, cluster, now) {
        return decision;
    }
    if view.settings.pause {
        return pause::paused(view, cluster, now);
    }
    if let Some(decision) = bootstrap::data_directory(view, cluster, now) {
        return decision;
    }
    if view.held_by_earlier_session(cluster) {
        let status = "an earlier session of this node owns the leader key: taking it over";
        return sync::remove_unawaited_standbys(view, cluster)
            .unwrap_or_else(|| Decision::act(status, Write::reclaim(cluster)));
    }
    if let Some(decision) = lead::not_entitled(view, cluster) {
        return decision;
    }
    match (view.pg.process, &view.pg.server) {
        (Process::Down, _) => recover::down(view, cluster, now),
        (Process::Up, None) => {
            unhealthy::refuses_before_promotion(view, now).unwrap_or_else(|| follow::silent(view, cluster, now))
        }
        (Process::Up, Some(server)) => match &cluster.leader {
            None => repair::before_race(view, cluster, server, now)
                .unwrap_or_else(|| race::without_leader(view, cluster, server, now)),
            Some(leader) if view.is_mine(leader) => lead::with_lease(view, cluster, server, now),
            Some(_) => early_takeover::other_leader(view, cluster, server, now),
        },
    }
}

/// SIGTERM in pause mode: PostgreSQL keeps running. Actions that a user has requested are completed; the programs of
/// other jobs end with this process.
fn leave_in_pause(view: &View) -> Decision {
    use JobKind::{CopySlots, Discard, Promote, Restart, Stop};
    match &view.job {
        Some(job) if matches!(job.kind, Stop | Restart | Promote | Discard | CopySlots) => {
            Decision::wait(format!("paused, stopping: {} in progress", describe(job.kind)))
        }
        _ => Decision::exit(exit::OK, "paused: PostgreSQL keeps running"),
    }
}

/// SIGTERM: stops PostgreSQL cleanly, releases the lease and exits.
fn shut_down(view: &View, now: Moment) -> Decision {
    if view.settings.pause {
        return leave_in_pause(view);
    }
    if let Some(decision) = sync::waits_to_leave(view, now).filter(|_| view.job.is_none()) {
        return decision;
    }
    let serves = view.job.is_none() && view.leads() && view.is_current(now) && view.pg.shutdown.is_none();
    if let (true, Some(cluster), Some(server)) = (serves, &view.dcs.cluster, &view.pg.server)
        && let Some(step) = handover::prepare(view, server)
    {
        return lead::beside_upkeep(view, cluster, server, step);
    }
    if view.pg.process == Process::Up || view.job.as_ref().is_some_and(|job| job.kind != JobKind::Stop) {
        if view.job.as_ref().is_some_and(|job| job.kind == JobKind::Stop) {
            return Decision::wait("stopping PostgreSQL");
        }
        let mode = StopMode::Fast { checkpoint: view.pg.is_primary() };
        return Decision::act("stop requested: stopping PostgreSQL", Job::Stop { mode });
    }
    let Some(cluster) = view.dcs.cluster.as_ref().filter(|_| view.dcs.reachable) else {
        return Decision::exit(exit::OK, "stopped");
    };
    // If the store does not let us delete the key, it disappears with our session.
    if view.leads() && !view.facts.failed_writes.holds_back(&Write::ReleaseLeader, now) {
        let mut decision = Decision::wait("PostgreSQL has stopped: releasing the lease");
        decision.actions.extend(publish::final_status(view, cluster).map(Action::Write));
        decision.actions.push(Write::ReleaseLeader.into());
        return decision;
    }
    Decision::exit(exit::OK, "stopped")
}
