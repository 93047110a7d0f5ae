//! Detects a hung PostgreSQL: the lease is for a database that works, not only for a running agent.
//!
//! There are two signs. Either an SQL query has had no answer (an error is an answer), or a process is waiting for WAL
//! to be flushed and none has been flushed. Both must last longer than high load or a checkpoint can explain, but short
//! enough for another node to take over within ttl. Neither counts while the server is seen working, since only the
//! agent's own session may be affected.

use std::time::Duration;

use crate::clock::Moment;
use crate::decide::verdicts::takeover;
use crate::decide::view::{JobKind, Process, StopMode, View};

/// How long PostgreSQL may be unresponsive before it is considered hung: three quarters of a lease. Queries are sent
/// every fifteenth of it, so that PostgreSQL is killed and the lease released well before the end of ttl.
pub fn patience(view: &View) -> Duration {
    let lease = match view.dcs.session_timeout {
        0 => view.settings.ttl,
        // Shortening the lease is meant to replace a dead leader sooner. It must not kill a PostgreSQL for a stall of its
        // disk that Patroni would outlast.
        negotiated => Duration::from_millis(negotiated) + view.dcs.lease_shortened_by,
    };
    lease * 3 / 4
}

/// The same for queries. They do not depend on the disk, so it is shorter if another node can take over early.
fn patience_with_queries(view: &View) -> Duration {
    takeover::limit::patience(view).map_or(patience(view), |early| early.min(patience(view)))
}

/// For how much of the time after `since` the server has shown no sign of work.
fn idle(view: &View, since: Moment, now: Moment) -> Duration {
    now.since(since.max(view.pg.worked_at))
}

/// The reason if PostgreSQL is considered hung.
pub fn hung(view: &View, now: Moment) -> Option<&'static str> {
    let for_long = |since: Option<Moment>, patience| since.is_some_and(|since| idle(view, since, now) >= patience);
    if view.pg.process == Process::Down {
        return None;
    }
    if for_long(view.pg.silent_since, patience_with_queries(view)) {
        return Some("PostgreSQL hangs: it does not answer. Killing it");
    }
    // A shutdown writes much data and gets more time.
    let stops = view.job.as_ref().is_some_and(|job| job.kind == JobKind::Stop);
    if !stops && for_long(view.pg.wal_stuck_since, patience(view)) {
        return Some("PostgreSQL hangs: it cannot write WAL to disk. Killing it");
    }
    None
}

/// The time until [`hung`] must be checked again.
pub fn deadline(view: &View, now: Moment) -> Duration {
    let left = |since: Moment, patience: Duration| patience.saturating_sub(idle(view, since, now));
    let silent = view.pg.silent_since.map(|since| left(since, patience_with_queries(view)));
    let stuck = view.pg.wal_stuck_since.map(|since| left(since, patience(view)));
    silent.into_iter().chain(stuck).min().unwrap_or(Duration::MAX)
}

/// Whether PostgreSQL was killed because it hung, and has not run since.
pub fn was_killed(view: &View) -> bool {
    view.facts.stop_mode == Some(StopMode::Kill) && view.pg.crashed
}
