//! Until when the leader may serve, and when the agent, the guard and the watchdog stop it.
//!
//! | part of `takeover_after` that is left | |
//! | --- | --- |
//! | a half | the leader frees itself, and does not start PostgreSQL before that |
//! | a fifth | an immediate shutdown |
//! | an eighth | an immediate shutdown by the guard, if the agent has not done it |
//! | a sixteenth | SIGKILL to all processes |
//! | between a sixteenth and a thirty-second | in asynchronous mode, the watchdog resets the machine |

use std::time::Duration;

use crate::clock::Moment;
use crate::config::SyncMode;
use crate::decide::verdicts::lease::Term;
use crate::decide::view::View;
use crate::decide::view::takeover::{Limit, Versions};

/// The limit that is in force. When the leader has seen another version of one of the keys, nobody can take over any more
/// with a request that had the old one. That includes a lower version, after the store was restored.
pub fn in_force(view: &View) -> Option<&Limit> {
    let limit = view.facts.succession.limit.as_ref()?;
    (Versions::of(view.dcs.cluster.as_ref()?) == Some(limit.versions)).then_some(limit)
}

/// The time at which only `1 / part` of `takeover_after` is left.
fn before_end(view: &View, part: u32) -> Option<Moment> {
    let duration = view.settings.takeover_after?;
    Some(in_force(view)?.since() + (duration - duration / part))
}

/// When the agent stops PostgreSQL: early enough to end it before the guard does.
pub fn stop_at(view: &View) -> Option<Moment> {
    before_end(view, 5)
}

/// Whether PostgreSQL must stop because a standby may take over.
pub fn has_ended(view: &View, now: Moment) -> bool {
    stop_at(view).is_some_and(|at| now >= at)
}

/// When the guard stops PostgreSQL if the agent has not.
pub fn term(view: &View) -> Option<Term> {
    Some(Term { quit: before_end(view, 8)?, kill: before_end(view, 16)? })
}

/// Whether too little time is left to let PostgreSQL begin to accept writes.
pub fn is_about_to_end(view: &View, now: Moment) -> bool {
    before_end(view, 2).is_some_and(|at| now >= at) || last_keepalive(view).is_some_and(|times| now > times.1)
}

/// The watchdog's timeout while there is a limit in asynchronous mode. Devices count whole seconds. It must be longer than
/// the time between two requests, and still fit into what is left of the limit when the next request is agreed to.
pub fn watchdog_timeout(view: &View) -> Option<Duration> {
    let duration = duration(view).filter(|_| view.settings.sync_mode == SyncMode::Off)?;
    Some(Duration::from_secs((duration * 11 / 16).as_secs().max(1)))
}

/// When the watchdog should get its last keepalive unless the limit is extended, and the latest time at which it may.
pub fn last_keepalive(view: &View) -> Option<(Moment, Moment)> {
    let timeout = watchdog_timeout(view)?.as_millis() as u64;
    let before = |part| Some(Moment(before_end(view, part)?.0.saturating_sub(timeout)));
    before(16).zip(before(32))
}

/// A standby takes over early if the leader's machine, its network or its agent fails, so a PostgreSQL that hangs should
/// not take much longer.
pub fn patience(view: &View) -> Option<Duration> {
    in_force(view).and(view.settings.takeover_after).map(|duration| duration * 5 / 2)
}

/// The duration for which a request binds both sides, if early takeovers are possible at all. In standby clusters and in
/// pause mode, only the lease counts.
pub fn duration(view: &View) -> Option<Duration> {
    let settings = &view.settings;
    settings.takeover_after.filter(|_| !settings.pause && settings.standby_cluster.is_none())
}
