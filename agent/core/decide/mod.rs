//! Decides what to do next: a pure function of the known state and the clock. No I/O and no await: the state is in the
//! [`View`], and the results are [`Action`]s. The rules are those of Patroni 4.1 (the observable behaviour of `ha.py`),
//! unless a comment says otherwise.

mod action;
mod bootstrap;
mod failover;
pub mod failsafe;
mod follow;
mod handover;
mod health;
mod identity;
mod lead;
mod learn;
mod lease;
mod loss;
mod old_data;
mod pause;
mod publish;
mod race;
mod recover;
pub mod requests;
mod restart;
mod retry;
pub mod rewind;
mod shutdown;
mod slots;
mod standby;
mod sync;
pub mod takeover;
// Always compiled, because the tests of labrun-agent use it too; a feature for it would build both crates twice.
#[doc(hidden)]
pub mod testing;
mod view;

use std::time::Duration;

pub use action::{ANY_VERSION, Action, Chore, Decision, Job, LogicalSlot, StartAs, StopMode, Write};
pub use bootstrap::others_may_bootstrap;
pub use handover::{HOW_TO_FORCE, Handover, Occasion, Preparation, Successor, needs_last_commit};
pub use identity::{Identity, Responder};
pub use lease::{Permit, Standing, Term, margin_of as margin};
pub use loss::{KnownConfig, Loss};
pub use old_data::{DataVerdict, FoundData, OldData, WalEnd, WalReading};
pub use publish::{final_status, member, member_needs_write};
pub use publish::{pending_restart_reason, replication_state, role, state, tags};
pub use race::{answers_within, may_report_position, why_race_was_lost};
pub use recover::describe;
pub use requests::UserRequests;
pub use retry::FailedWrites;
pub use shutdown::{Awaited, Shutdown, ShutdownReport};
pub use slots::{needs_feedback, newly_lost, slot_name};
pub use standby::{remote, upstream_slot};
pub use sync::name_warnings;
pub use view::{
    Control, ControlState, Crashes, DataDir, Dcs, Facts, FailedPromotions, JobFailure, JobKind, JobView,
    LeaderTimeline, Me, ParameterChange, Peer, Peers, Pg, Phase, Process, Role, Server, Slot, SyncSetting, Upstream,
    View, WalReceiver, WalSender, Watchdog,
};

use crate::clock::Moment;
use crate::exit;

/// What to do now. Actions are executed in order, and after each of them a new decision is made.
pub fn decide(view: &View, now: Moment) -> Decision {
    let mut decision = lead::keep_while_promoting(view, policy(view, now));
    publish::add(view, now, &mut decision);
    retry::hold_back(view, now, &mut decision);
    let due = [restart::due_within(view), failover::due_within(view), takeover::due_within(view, now)];
    for due in due.into_iter().chain([shutdown::due_within(view)]).flatten() {
        decision.recheck = decision.recheck.min(due);
    }
    decision
}

/// The time until [`guard`] must be called again, even if a job or a write is in progress.
pub fn guard_within(view: &View, now: Moment) -> Duration {
    lease::deadline(view, now)
}

/// How long PostgreSQL may accept writes, for the guard process, which acts if the agent cannot. The guard is informed
/// before any action that lets PostgreSQL accept writes, and whenever the time changes.
pub fn permit(view: &View) -> Permit {
    lease::permit(view)
}

/// Whether PostgreSQL accepts writes or is about to. It must then respond, and is queried as often as the lease is
/// renewed.
pub fn may_take_writes(view: &View) -> bool {
    lease::writable(view)
}

/// Whether the guard of a previous agent of this node can be stopped.
pub fn knows_lease_end(view: &View) -> bool {
    lease::knows_lease_end(view)
}

/// How long PostgreSQL may be unresponsive before it is considered hung.
pub fn patience(view: &View) -> Duration {
    health::patience(view)
}

/// Whether PostgreSQL is considered hung.
pub fn hangs(view: &View, now: Moment) -> bool {
    health::hung(view, now).is_some()
}

/// The decisions that must not wait for anything, not even for a pending write: no PostgreSQL may accept writes after
/// its node's lease could have expired.
pub fn guard(view: &View, now: Moment) -> Option<Decision> {
    lease::guard(view, now)
}

fn policy(view: &View, now: Moment) -> Decision {
    if let Some(decision) = guard(view, now) {
        return decision;
    }
    if let Some(decision) = identity::stand_back(view) {
        return shutdown::watch(view, now)
            .unwrap_or_else(|| if view.stopping { shut_down(view, now) } else { decision });
    }
    let current = view.dcs.cluster.as_ref().filter(|_| view.is_current(now));
    if let Some(decision) = current.and_then(|cluster| loss::repair(view, cluster, now)) {
        return decision;
    }
    let is_doubtful = current.is_some_and(|cluster| loss::is_key_doubtful(view, cluster));
    if let Some(cluster) = current.filter(|_| view.leads_in_former_session() && !is_doubtful) {
        // Whatever else is in progress: the key disappears when the former session expires.
        let status = "connected again: taking the lease over from the former session";
        let decision = Decision::act(status, Write::reclaim(cluster));
        if !view.stopping || !retry::must_wait(view, &decision, now) {
            return decision;
        }
    }
    let unhealthy = || health::recovers_too_long(view, now).or_else(|| health::hangs_before_promotion(view, now));
    if let Some(decision) = shutdown::watch(view, now).or_else(unhealthy) {
        return decision;
    }
    if let Some(reason) = unknown_server(view) {
        // It may be a primary, so a lease that this node has is kept, and nothing touches the data.
        return if view.stopping { Decision::exit(exit::FAILURE, reason) } else { Decision::wait(reason) };
    }
    if view.stopping {
        return shut_down(view, now);
    }
    let Some(cluster) = current else {
        if let Some(decision) =
            failsafe::ask(view, now).or_else(|| failsafe::follow(view, now)).or_else(|| recover::without_dcs(view, now))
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
            health::refuses_before_promotion(view, now).unwrap_or_else(|| follow::silent(view, cluster, now))
        }
        (Process::Up, Some(server)) => match &cluster.leader {
            None => loss::before_race(view, cluster, server, now)
                .unwrap_or_else(|| race::without_leader(view, cluster, server, now)),
            Some(leader) if view.is_mine(leader) => lead::with_lease(view, cluster, server, now),
            Some(_) => takeover::other_leader(view, cluster, server, now),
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

/// Whether the keys of this node, including the leader key, remain when the agent ends, until its session expires or a
/// new agent takes them over. In pause mode PostgreSQL keeps running, and no other node should replace this one when
/// the pause ends.
pub fn leaves_keys(view: &View) -> bool {
    view.stopping && ((view.settings.pause && view.pg.process == Process::Up) || unknown_server(view).is_some())
}

fn unknown_server(view: &View) -> Option<&str> {
    view.pg.unknown_server.as_deref().filter(|_| view.pg.process == Process::Down && view.job.is_none())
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
        decision.actions.extend(final_status(view, cluster).map(Action::Write));
        decision.actions.push(Write::ReleaseLeader.into());
        return decision;
    }
    Decision::exit(exit::OK, "stopped")
}
