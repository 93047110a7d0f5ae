//! PostgreSQL is not running: decides in which role to start it, and what has to be done first.

use std::time::Duration;

use crate::clock::Moment;
use crate::cluster::Cluster;
use crate::decide::actions::decision::{Action, Decision, Job, StartAs, Write};
use crate::decide::actions::{handover, old_primary, publish};
use crate::decide::verdicts::rewind::Need;
use crate::decide::verdicts::{failover, health, lease, old_data, rewind, successors, takeover, upstream};
use crate::decide::view::{
    Control, ControlState, DataDir, JobKind, JobView, LeaderTimeline, Process, Role, StopMode, Upstream, View, describe,
};

/// How often to check for a leader that does not answer yet.
const SOON: Duration = Duration::from_millis(300);
/// After this many crashes in quick succession, another node should take over if possible.
const CRASHES_OF_A_LEADER: u32 = 3;
/// After so many questions without an answer, the next ones wait for `loop_wait`.
const QUICK_QUESTIONS: u32 = 20;
/// How long to wait for killed processes to end.
const UNDEAD: Duration = Duration::from_secs(1);
/// How long a node waits for the new leader after a switchover.
const SUCCESSOR: Duration = Duration::from_secs(2);

pub fn down(view: &View, cluster: &Cluster, now: Moment) -> Decision {
    match &cluster.leader {
        Some(leader) if view.is_mine(leader) => with_lease(view, cluster, now),
        Some(_) => rejoin(view, cluster, now),
        None => handed_over(view, cluster, now).unwrap_or_else(|| alone(view, now)),
    }
}

/// The DCS is unavailable, and we have stopped a primary for that reason. It can be started as a read-only standby
/// without an upstream.
pub fn without_dcs(view: &View, now: Moment) -> Option<Decision> {
    let demoted = view.pg.process == Process::Down && view.pg.role == Role::Demoted && view.facts.stop_mode.is_some();
    let whole = matches!(view.pg.data, DataDir::Present { .. });
    let idle = view.job.is_none() && !view.settings.pause && !view.watchdog.failed;
    // A standby that holds the lease is promoted, which would undo the switchover.
    let hands_over = lease::holds_lease(view, now)
        && view.dcs.cluster.as_ref().is_some_and(|cluster| failover::hands_over(view, cluster));
    (demoted && whole && idle && !hands_over).then(|| alone(view, now))
}

/// While a job is running, only a start that takes too long is aborted, so that another node can take over. In pause
/// mode no other node would, so it continues.
pub fn while_busy(view: &View, cluster: &Cluster, job: &JobView, now: Moment) -> Decision {
    let asked = view.requests.restart.as_ref().and_then(|restart| restart.timeout);
    // 0 asks for a failover after a crash. As a time limit, it would abort every restart.
    let configured = Some(view.settings.primary_start_timeout).filter(|limit| !limit.is_zero());
    let limit = asked.or(configured).unwrap_or(view.settings.ttl);
    let mine = cluster.leader.as_ref().is_some_and(|leader| view.is_mine(leader));
    let has_stopped = view.pg.server.is_none() && view.pg.shutdown.is_none();
    let starts =
        job.kind == JobKind::StartPrimary || (job.kind == JobKind::Restart && view.pg.is_primary() && has_stopped);
    let too_long = starts && mine && now.since(job.since) > limit && !view.settings.pause;
    if too_long && failover::others_can_lead(view, cluster) {
        let status = format!("the start takes longer than {} s: letting another node take over", limit.as_secs());
        return Decision::act(status, Job::Stop { mode: StopMode::Immediate });
    }
    // After SIGKILL a process runs no more of its own code, even if a disk keeps it from ending.
    let killed = job.kind == JobKind::Stop && view.facts.stop_mode == Some(StopMode::Kill);
    if killed && mine && now.since(job.since) >= UNDEAD && failover::others_can_lead(view, cluster) {
        return Decision::act(
            "PostgreSQL was killed, but its processes do not end: releasing the lease",
            Write::ReleaseLeader,
        );
    }
    Decision::wait(format!("{} in progress", describe(job.kind))).recheck(Duration::from_secs(1))
}

/// PostgreSQL ended unexpectedly, or an earlier run of this agent left the lease behind: start it again, or let another
/// node take over.
fn with_lease(view: &View, cluster: &Cluster, now: Moment) -> Decision {
    let release = |status: &str| {
        let mut decision = Decision::wait(status);
        decision.actions.extend(publish::final_status(view, cluster).map(Action::Write));
        decision.then(Write::ReleaseLeader)
    };
    if failover::hands_over(view, cluster) {
        return handover::after_stop(view, cluster, now)
            .unwrap_or_else(|| release("stopped for a switchover: releasing the lease"));
    }
    if view.failed(JobKind::StartPrimary) || view.failed(JobKind::StartStandby) {
        return release("PostgreSQL does not start: releasing the lease");
    }
    if view.failed(JobKind::Promote) && view.facts.failed_promotions.repeated_at().is_some() {
        return release("the promotion has failed again: releasing the lease");
    }
    if view.watchdog.failed {
        return release("Watchdog could not be activated: releasing the lease");
    }
    if health::was_killed(view) && failover::others_can_lead(view, cluster) {
        return release("PostgreSQL hung and was killed: releasing the lease");
    }
    let may_fail_over = !was_stopped_on_purpose(view) && failover::others_can_lead(view, cluster);
    if view.settings.primary_start_timeout.is_zero() && may_fail_over {
        return release("PostgreSQL crashed and primary_start_timeout is 0: releasing the lease");
    }
    if view.facts.crashes.recent(now) >= CRASHES_OF_A_LEADER && may_fail_over {
        return release("PostgreSQL crashes repeatedly: releasing the lease");
    }
    if view.settings.standby_cluster.is_some() {
        if view.facts.rewind_failed
            && !rewind::may_replace(&view.settings, true)
            && failover::others_can_lead(view, cluster)
        {
            return release("pg_rewind has failed: releasing the lease");
        }
        return as_standby(view, cluster, upstream::remote(&view.settings), now);
    }
    if takeover::limit::is_about_to_end(view, now) {
        return Decision::wait("the standbys do not respond: writing the sync key before PostgreSQL starts");
    }
    if view.pg.standby_signal {
        return start(view, StartAs::Standby(None), "starting as a standby, to be promoted", now);
    }
    start(view, StartAs::Primary, "PostgreSQL is not running and we hold the lease: starting as a primary", now)
}

/// Such a stop is no reason for a failover: if a switchover was called off, the candidate may lack commits.
fn was_stopped_on_purpose(view: &View) -> bool {
    let Some(StopMode::Fast { checkpoint: is_planned }) = view.facts.stop_mode else { return false };
    // A standby leader stops for pg_rewind. The others have diverged too, and would pass the lease on in the same way.
    is_planned || successors::is_called_off(view) || view.settings.standby_cluster.is_some()
}

/// Starting without an upstream would only mean changing it a moment later, and would slow down the machine just when
/// the new leader is being promoted.
fn handed_over(view: &View, cluster: &Cluster, now: Moment) -> Option<Decision> {
    let left = view.facts.leaderless_since.map_or(SUCCESSOR, |since| SUCCESSOR.saturating_sub(now.since(since)));
    let waits = !left.is_zero() && failover::hands_over(view, cluster);
    waits.then(|| Decision::wait("handed over: waiting for the new leader").recheck(left))
}

/// There is no leader: start as a standby, so that the leader race can determine which node is ahead.
fn alone(view: &View, now: Moment) -> Decision {
    let cluster = view.dcs.cluster.as_ref();
    if let Some(wait) = cluster.and_then(|cluster| old_primary::before_start_without_leader(view, cluster, now)) {
        return wait;
    }
    // After crash recovery, old data could no longer catch up.
    if crashed_primary(view) && !view.facts.crash_recovered && view.facts.data.old().is_none() {
        if let Some(members) = cluster.and_then(|cluster| old_data::members_to_ask(view, cluster)) {
            return old_primary::ask_members(members);
        }
        return run(view, Job::CrashRecover, "was not stopped cleanly: running crash recovery first", now);
    }
    // `None` unless this is a standby cluster.
    start(view, StartAs::Standby(upstream::remote(&view.settings)), "no leader: starting as a standby", now)
}

/// Another node is the leader: follow it, after pg_rewind if the data has diverged.
fn rejoin(view: &View, cluster: &Cluster, now: Moment) -> Decision {
    let Some(leader) = view.leader_upstream(cluster) else {
        return Decision::wait("waiting for the leader's member key").recheck(SOON);
    };
    as_standby(view, cluster, upstream::source(view, cluster, leader), now)
}

/// Starts as a standby of `source`, if the data has not diverged from the timeline that it has to follow.
fn as_standby(view: &View, cluster: &Cluster, source: Option<Upstream>, now: Moment) -> Decision {
    let follow = |why: &str, now| start(view, StartAs::Standby(source.clone()), why, now);
    let Some(control) = &view.pg.control else {
        return follow("the control file cannot be read: starting as a standby", now);
    };
    let Some(leader) = upstream::timeline_source(view, cluster) else {
        return follow("starting as a standby that gets its WAL from an archive", now);
    };
    let Some(timeline) = rewind::known_timeline(view, cluster, &leader) else {
        if rewind::does_without_timeline(view) {
            return follow("the upstream does not report its timeline: starting as a standby anyway", now);
        }
        return ask_leader(view, leader, now);
    };
    if !timeline.shared || old_data::has_forked(view) {
        return diverged(view, cluster, timeline, leader, now);
    }
    let need = match rewind::needed(control, timeline) {
        Need::Unknown if old_data::only_lacks_the_rest(view, &timeline.history) => Need::No,
        need => need,
    };
    if control.backup_label {
        return match need {
            Need::Yes => diverged(view, cluster, timeline, leader, now),
            Need::No | Need::Unknown => follow("a new copy: starting as a standby of the leader", now),
        };
    }
    if view.facts.rewound_to == Some(timeline.timeline) {
        // Before PostgreSQL 16, pg_rewind does not notice the new timeline of a node that stopped right after its
        // promotion. It would always find that nothing has to be done.
        if control.min_recovery_timeline > timeline.timeline {
            return replace(view, cluster, "pg_rewind does not detect our newer timeline", false, now);
        }
        // It also changes nothing before the leader's first checkpoint. The second failure spaces the attempts out.
        let fails_to_start =
            view.facts.failure.as_ref().is_some_and(|it| it.kind == JobKind::StartStandby && it.count >= 2);
        if fails_to_start && need == Need::Yes {
            return diverged(view, cluster, timeline, leader, now);
        }
        return follow("rewound: starting as a standby", now);
    }
    match need {
        Need::No => follow("starting as a standby of the leader", now),
        Need::Unknown if rewind::may_rewind(view) && !view.facts.crash_recovered => {
            run(view, Job::CrashRecover, "was not stopped cleanly: running crash recovery first", now)
        }
        Need::Unknown | Need::Yes => diverged(view, cluster, timeline, leader, now),
    }
}

/// pg_rewind has not finished, and according to its documentation a new copy is needed. Running it again does not help:
/// it may find that nothing has to be done (because our control file contains the same timeline as that of a leader
/// that was just promoted), or the leader may be unavailable. Neither repairs the directory.
pub fn half_rewound(view: &View, cluster: &Cluster, now: Moment) -> Decision {
    let has_failed = matches!(view.pg.data, DataDir::RewindFailed { .. });
    let why =
        if has_failed { "pg_rewind has failed and may have changed the data" } else { "pg_rewind was interrupted" };
    let leads = cluster.leader.as_ref().is_some_and(|leader| view.is_mine(leader));
    if leads && view.settings.standby_cluster.is_none() {
        return Decision::act(format!("{why}: releasing the lease"), Write::ReleaseLeader);
    }
    if upstream::timeline_source(view, cluster).is_none() {
        return Decision::wait(format!("{why}: waiting for a leader to copy from")).recheck(SOON);
    }
    replace(view, cluster, why, has_failed, now)
}

/// Makes a new copy of data that pg_rewind has not repaired, or leaves it to the operator.
fn replace(view: &View, cluster: &Cluster, why: &str, has_failed: bool, now: Moment) -> Decision {
    let may_replace = rewind::may_replace(&view.settings, has_failed);

    // The leader of a standby cluster. It could not be reinitialised while it holds the lease.
    let is_kept = !may_replace || view.failed(JobKind::SetAside);
    if is_kept && view.leads() && failover::others_can_lead(view, cluster) {
        return Decision::act(format!("{why}: releasing the lease"), Write::ReleaseLeader);
    }
    if may_replace {
        return run(view, Job::SetAside, &format!("{why}: making a new copy"), now);
    }
    Decision::wait(format!(
        "{why}: the data is kept. To replace it, run `labrun-agent ctl reinit` or set remove_data_directory_on_rewind_failure"
    ))
}

/// This node has WAL that the leader does not have.
///
/// If pg_rewind has failed without changing the data, and that may not be replaced, it is repeated: the operator can
/// correct a login or restore missing WAL. Patroni would start the directory, which then serves outdated rows.
fn diverged(view: &View, cluster: &Cluster, timeline: &LeaderTimeline, leader: Upstream, now: Moment) -> Decision {
    // The leader of a standby cluster is this node or another standby, but the data comes from the remote primary.
    let name = match view.settings.standby_cluster {
        Some(_) => format!("remote member {}:{}", leader.host, leader.port),
        None => cluster.leader_name().unwrap_or_default().to_owned(),
    };
    // PostgreSQL would have to be started first, but waits for WAL that no longer exists.
    let unfinished = view.pg.control.as_ref().is_some_and(|control| control.backup_label);
    let given_up = view.facts.rewind_failed && rewind::may_replace(&view.settings, true);
    let possible = timeline.can_be_source && timeline.shared && !given_up && !unfinished && !old_data::has_forked(view);
    let rewind = rewind::may_rewind(view) && possible;
    if rewind {
        let unready = cluster.leader_member().is_some_and(|m| m.data.checkpoint_after_promote == Some(false));
        if unready {
            return Decision::wait(format!(
                "waiting for {name}'s checkpoint after its promotion, which pg_rewind needs"
            ));
        }
        let status = format!("diverged from the leader's timeline: running pg_rewind from {name}");
        return run(view, Job::Rewind { name, from: leader }, &status, now);
    }
    if rewind::can_be_repaired(view) {
        let why = match (given_up, timeline.can_be_source) {
            _ if !timeline.shared => {
                "the leader has a different timeline with the same number, which pg_rewind cannot detect"
            }
            _ if old_data::has_forked(view) => "the data was old when it ran as a primary, which pg_rewind cannot undo",
            _ if unfinished => "the data needs WAL of a former leader to be consistent",
            (true, _) => "pg_rewind has failed",
            (false, false) => "pg_rewind fails because of the Unix socket in the leader's data directory",
            (false, true) => "pg_rewind cannot be used",
        };
        return replace(view, cluster, &format!("diverged from the leader's timeline, and {why}"), given_up, now);
    }
    let reason = "diverged from the leader's timeline, and pg_rewind is not allowed: starting anyway. To replace the \
                  data, empty the data directory, or set use_pg_rewind or remove_data_directory_on_diverged_timelines";
    start(view, StartAs::Standby(upstream::source(view, cluster, leader)), reason, now)
}

pub fn ask_leader(view: &View, leader: Upstream, now: Moment) -> Decision {
    // After a change of the leader, such as the end of its promotion, it is asked again immediately.
    let asked = view.facts.leader_asked.filter(|asked| *asked >= view.facts.leader_changed);
    let pause = if view.facts.leader_unanswered < QUICK_QUESTIONS { SOON } else { view.settings.loop_wait };
    if asked.is_some_and(|asked| now.since(asked) < pause) {
        return Decision::wait("waiting for the leader to report its timeline").recheck(SOON);
    }
    Decision::act("asking the leader for its timeline", Action::ReadLeaderTimeline(leader)).recheck(SOON)
}

fn crashed_primary(view: &View) -> bool {
    let unclean = |c: &Control| c.state == ControlState::Unclean && !c.backup_label;
    !view.pg.standby_signal && view.pg.control.as_ref().is_some_and(unclean)
}

fn start(view: &View, how: StartAs, status: &str, now: Moment) -> Decision {
    let job = Job::Start(how);
    run(view, job, status, now)
}

/// Runs a job, unless one of this kind has just failed, or PostgreSQL crashes after each start.
fn run(view: &View, job: Job, status: &str, now: Moment) -> Decision {
    let crashes = view.crash_backoff(now).filter(|_| matches!(job, Job::Start(_)));
    match view.backoff(job.kind(), now).max(crashes) {
        Some(left) => Decision::wait(format!("waiting before the next attempt: {status}")).recheck(left),
        None => Decision::act(status, job),
    }
}

#[cfg(test)]
mod tests;
