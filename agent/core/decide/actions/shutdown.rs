//! A shutdown that does not end. PostgreSQL refuses all clients from its beginning, so on the leader it is an outage.
//!
//! A clean shutdown waits for the sessions and for consumers of logical slots, then writes its checkpoint, and then
//! waits for the standbys and the archiver. Each of them can take forever.
//!
//! * After the checkpoint nothing can be committed. A leader that hands over releases the lease as soon as another node
//!   has all WAL. Its archiver may go on, because nobody else archives those files.
//! * Otherwise a shutdown may take as long as it reads or writes. When it has stalled, it becomes an immediate one.
//! * A switchover is called off if its candidate does not get the WAL, or if a logical consumer would lose changes.

use std::time::Duration;

use crate::clock::Moment;
use crate::cluster::{Cluster, Lsn};
use crate::decide::actions::decision::{Action, Decision, Job, Write};
use crate::decide::actions::handover::{LAST_ANSWERS, WAL_IS_MISSING};
use crate::decide::actions::{handover, publish};
use crate::decide::verdicts::{failover, health, successors};
use crate::decide::view::{Awaited, JobKind, Process, Shutdown, StopMode, USUAL_SHUTDOWN, View};

/// How often a leader checks its shutdown, and asks the candidates.
const LOOK_EVERY: Duration = Duration::from_millis(300);
/// An immediate shutdown ends within 5 s, unless the postmaster hangs.
const IMMEDIATE: Duration = Duration::from_secs(8);
/// A leader that cannot stay waits this many times longer for a candidate that lacks WAL: commits are at stake. With the
/// shortest ttl that is about the default of `wal_sender_timeout`, after which PostgreSQL itself gives up on a standby.
const PATIENCE_WITH_CANDIDATES: u32 = 4;

/// The time until [`watch`] must be called again.
pub fn due_within(view: &View) -> Option<Duration> {
    view.pg.shutdown.as_ref().filter(|_| view.leads()).map(|_| LOOK_EVERY)
}

/// `None` if there is no shutdown, or if it needs no attention.
pub fn watch(view: &View, now: Moment) -> Option<Decision> {
    let stops = |kind| matches!(kind, JobKind::Stop | JobKind::Restart | JobKind::CopySlots);
    let is_clean = |kind| kind != JobKind::Stop || matches!(view.facts.stop_mode, Some(StopMode::Fast { .. }));
    if view.pg.process == Process::Down {
        return None;
    }
    // These never end in a PostgreSQL that is shutting down.
    let starts = |kind| matches!(kind, JobKind::Promote | JobKind::StartPrimary | JobKind::StartStandby);
    let Some(job) = view.job.filter(|job| !starts(job.kind)) else { return requested_by_others(view, now) };
    if !stops(job.kind) || !is_clean(job.kind) {
        return None;
    }
    let forced = view.pg.shutdown.as_ref().and_then(|shutdown| shutdown.ended_by_force);
    let hangs = now.since(job.since) >= health::patience(view) && health::hung(view, now).is_some();
    if !view.settings.pause && (hangs || forced.is_some_and(|at| now.since(at) >= IMMEDIATE)) {
        return Some(Decision::act(
            "PostgreSQL does not react to the stop: killing it",
            Job::Stop { mode: StopMode::Kill },
        ));
    }
    let shutdown = view.pg.shutdown.as_ref().filter(|_| forced.is_none())?;
    let gives_up = |cluster: &&Cluster| view.leads() && (view.stopping || failover::hands_over(view, cluster));
    match view.dcs.cluster.as_ref().filter(|_| job.kind == JobKind::Stop && view.is_current(now)).filter(gives_up) {
        Some(cluster) => hand_over(view, cluster, shutdown, now),
        None => end_if_stalled(view, shutdown, now),
    }
}

/// Somebody else has requested the shutdown, or an earlier run of the agent. A smart one would wait for all clients.
fn requested_by_others(view: &View, now: Moment) -> Option<Decision> {
    let shutdown = view.pg.shutdown.as_ref().filter(|_| !view.settings.pause && !view.stopping)?;
    let stop = Job::Stop { mode: StopMode::Fast { checkpoint: false } };
    (now.since(shutdown.since) >= USUAL_SHUTDOWN)
        .then(|| Decision::act("PostgreSQL is shutting down: completing the stop", stop))
}

/// How long the shutdown may do nothing.
fn patience(view: &View) -> Duration {
    health::patience(view).max(view.settings.primary_stop_timeout.unwrap_or_default())
}

fn end_by_force() -> Decision {
    Decision::act("the shutdown makes no progress: requesting an immediate one", Action::EndShutdown)
}

fn end_if_stalled(view: &View, shutdown: &Shutdown, now: Moment) -> Option<Decision> {
    let leader = view.dcs.cluster.as_ref().and_then(Cluster::leader_name);
    let is_replaced = match leader {
        Some(leader) => leader != view.me.name,
        None => view.facts.leaderless_since.is_some_and(|since| now.since(since) < patience(view)),
    };
    // As a standby, it would remove the files without archiving them.
    let may_archive = shutdown.awaited != Some(Awaited::Standbys);
    if shutdown.checkpoint.is_some() && may_archive && (view.stopping || is_replaced) {
        let awaited = shutdown.awaited.map_or("its last processes to end", Awaited::describe);
        let status = format!("PostgreSQL has shut down, and waits for {awaited}");
        return (now.since(shutdown.since) >= USUAL_SHUTDOWN).then(|| Decision::wait(status));
    }
    (shutdown.reported.since(shutdown.progressed) >= patience(view)).then(end_by_force)
}

fn hand_over(view: &View, cluster: &Cluster, shutdown: &Shutdown, now: Moment) -> Option<Decision> {
    let release = |status: &str| {
        let mut decision = Decision::wait(status);
        decision.actions.extend(publish::final_status(view, cluster).map(Action::Write));
        Some(decision.then(Write::ReleaseLeader))
    };
    let stalled = shutdown.reported.since(shutdown.progressed);
    // A named candidate takes over even if another member is ahead of it.
    let request = cluster.failover().filter(|_| failover::hands_over(view, cluster));
    let named = request.and_then(|request| request.candidate.as_deref());
    let switchover = request.is_some_and(|request| request.leader.is_some());
    let candidates: Vec<_> = failover::candidates(view, cluster, named, switchover).collect();
    let has =
        |position| candidates.iter().any(|member| successors::has_received(view, member, position, shutdown.since));
    let must_lose_nothing = switchover && !view.stopping;
    let refusal = handover::refusal(view, cluster).or_else(|| handover::foreign_stop(view));
    if must_lose_nothing && refusal.is_some() {
        return refusal;
    }
    // A store that grants a shorter session than ttl is no reason to give commits up earlier.
    let longest_stall = patience(view).max(view.settings.ttl * 3 / 4) * PATIENCE_WITH_CANDIDATES;
    let is_hopeless = !must_lose_nothing && stalled >= longest_stall;
    // Those whose slots the candidates have were disconnected long ago.
    let awaits_consumer = shutdown.awaited == Some(Awaited::Consumers);
    match shutdown.checkpoint {
        Some(_) if shutdown.awaited == Some(Awaited::Archiver) && !must_lose_nothing => {
            return release("PostgreSQL has shut down and only archives WAL: releasing the lease");
        }
        Some(checkpoint) if has(Lsn(checkpoint.0 + 1)) => {
            return release("PostgreSQL has shut down and a candidate has all WAL: releasing the lease");
        }
        Some(_) if is_hopeless => return release("PostgreSQL has shut down and sends no WAL: releasing the lease"),
        Some(_) if now.since(shutdown.since) < LOOK_EVERY && shutdown.awaited != Some(Awaited::Archiver) => {
            return None;
        }
        Some(_) => {}
        None if stalled < patience(view) => return None,
        // Nothing shows whether a consumer is slow or stuck, and this leader will not return for it.
        None if awaits_consumer && view.stopping && named.is_none() && !candidates.is_empty() => {}
        None => {
            let known = view.pg.server.as_ref().map_or(cluster.optime(), |server| server.position());
            if candidates.is_empty() || is_hopeless || (has(known) && !awaits_consumer) {
                return Some(end_by_force());
            }
        }
    }
    if must_lose_nothing && stalled >= patience(view) + LAST_ANSWERS {
        let why =
            if awaits_consumer { "a logical consumer has not confirmed the end of the WAL" } else { WAL_IS_MISSING };
        return Some(handover::call_off(why));
    }
    if awaits_consumer {
        return Some(Decision::wait(
            "stop in progress: waiting until the logical consumers have confirmed all changes",
        ));
    }
    let wait = Decision::wait("stop in progress: waiting until a candidate has all WAL");
    if candidates.is_empty() || view.peers.as_ref().is_some_and(|peers| now.since(peers.asked) < LOOK_EVERY) {
        return Some(wait);
    }
    let addresses = candidates.iter().map(|member| (member.name.clone(), member.data.api_url.clone()));
    Some(wait.then(Action::AskPeers(addresses.collect())))
}

#[cfg(test)]
mod tests;
