//! What the guard needs to know: until when PostgreSQL may accept writes, and when to look again.

use std::time::Duration;

use crate::clock::Moment;
use crate::decide::verdicts::lease::Term;
use crate::decide::verdicts::{health, lease, takeover};
use crate::decide::view::{Process, View};

/// What the guard process has to know.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Permit {
    /// PostgreSQL does not accept writes, or the cluster is paused.
    Aside,
    /// PostgreSQL may accept writes, now or soon, but not longer than this.
    Until(Term),
}

/// The time until the guard must check again.
pub fn deadline(view: &View, now: Moment) -> Duration {
    if view.settings.pause || !lease::writable(view) {
        return Duration::MAX;
    }
    let left = now.until(lease::stopped_by(view));
    let steps = [lease::margin(view), lease::margin(view) / 2, lease::margin(view) / 6];
    let next = steps.iter().map(|step| left.saturating_sub(*step)).find(|wait| !wait.is_zero());
    let promised = Some(lease::left_by_promises(view, now)).filter(|left| !left.is_zero());
    let promised = promised.filter(|_| view.facts.failed_writes.is_lease_refused(now)).unwrap_or(Duration::MAX);
    let next = next.unwrap_or_default().min(promised).min(health::deadline(view, now)).max(Duration::from_millis(100));
    takeover::limit::stop_at(view).filter(|at| now < *at).map_or(next, |at| next.min(now.until(at)))
}

pub fn permit(view: &View) -> Permit {
    if view.settings.pause || !lease::writable(view) {
        return Permit::Aside;
    }
    let leader = view.dcs.cluster.as_ref().and_then(|cluster| cluster.leader.as_ref());
    let end = match leader {
        Some(leader) if leader.name != view.me.name || view.facts.identity.is_displaced() => Moment::default(),
        _ => lease::until(view),
    };
    let before = |step: Duration| Moment(end.0.saturating_sub(step.as_millis() as u64));
    let term = Term { quit: before(lease::margin(view) / 3), kill: before(lease::margin(view) / 6) };
    Permit::Until(match takeover::limit::term(view) {
        Some(early) => Term { quit: term.quit.min(early.quit), kill: term.kill.min(early.kill) },
        None => term,
    })
}

/// Whether we know the end of the lease as well as the previous agent of this node did, so that its guard can be
/// stopped.
pub fn knows_lease_end(view: &View) -> bool {
    let cluster = view.dcs.cluster.as_ref();
    let key_names_me = || cluster.and_then(|cluster| cluster.leader.as_ref()).is_some_and(|l| l.name == view.me.name);
    match permit(view) {
        Permit::Aside if view.settings.pause => cluster.is_some(),
        Permit::Aside if view.pg.process == Process::Down => true,
        // PostgreSQL is in recovery, but a promotion that the previous agent requested may still be in progress. Only
        // the holder of the lease can have requested one. When the key no longer exists or belongs to another node, the
        // previous guard has done its work.
        Permit::Aside => view.pg.server.is_some() && cluster.is_some() && !key_names_me(),
        Permit::Until(_) => view.leads(),
    }
}
