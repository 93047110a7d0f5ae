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

use super::{Versions, duration, majority};
use crate::clock::Moment;
use crate::config::SyncMode;
use crate::decide::{Term, View};

/// The leader must stop `takeover_after` after [`Limit::since`], as long as the keys have these versions.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Limit {
    pub versions: Versions,
    pub group: Vec<Waiting>,
}

/// A standby of the takeover group.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Waiting {
    pub name: String,
    /// When the last request was sent to which it has agreed; at first, when the group was formed.
    pub since: Moment,
    pub has_agreed: bool,
    /// The sync key lets it take over, or there is none in force.
    pub may_take_over: bool,
}

impl Limit {
    /// `group` has the names, and whether each may take over.
    pub fn new<'a>(versions: Versions, group: impl IntoIterator<Item = (&'a str, bool)>, now: Moment) -> Limit {
        let waiting = |(name, may_take_over): (&str, bool)| Waiting {
            name: name.into(),
            since: now,
            has_agreed: false,
            may_take_over,
        };
        Limit { versions, group: group.into_iter().map(waiting).collect() }
    }

    /// The earliest time since which a majority of the group, and a standby that may take over, can have been silent.
    pub fn since(&self) -> Moment {
        let mut times: Vec<_> = self.group.iter().map(|standby| standby.since).collect();
        times.sort_unstable();
        let candidates = self.group.iter().filter(|standby| standby.may_take_over).map(|standby| standby.since);
        times.get(majority(times.len()) - 1).copied().max(candidates.min()).unwrap_or_default()
    }

    pub(super) fn names(&self) -> impl Iterator<Item = &str> {
        self.group.iter().map(|standby| standby.name.as_str())
    }

    pub(super) fn includes(&self, name: &str) -> bool {
        self.names().any(|member| member == name)
    }
}

/// The limit that is in force. When the leader has seen another version of one of the keys, nobody can take over any more
/// with a request that had the old one. That includes a lower version, after the store was restored.
pub(super) fn in_force(view: &View) -> Option<&Limit> {
    let limit = view.facts.succession.limit.as_ref()?;
    (Versions::of(view.dcs.cluster.as_ref()?) == Some(limit.versions)).then_some(limit)
}

/// The time at which only `1 / part` of `takeover_after` is left.
fn before_end(view: &View, part: u32) -> Option<Moment> {
    let duration = view.settings.takeover_after?;
    Some(in_force(view)?.since() + (duration - duration / part))
}

/// When the agent stops PostgreSQL: early enough to end it before the guard does.
pub(in crate::decide) fn stop_at(view: &View) -> Option<Moment> {
    before_end(view, 5)
}

/// Whether PostgreSQL must stop because a standby may take over.
pub fn has_ended(view: &View, now: Moment) -> bool {
    stop_at(view).is_some_and(|at| now >= at)
}

/// When the guard stops PostgreSQL if the agent has not.
pub(in crate::decide) fn term(view: &View) -> Option<Term> {
    Some(Term { quit: before_end(view, 8)?, kill: before_end(view, 16)? })
}

/// Whether too little time is left to let PostgreSQL begin to accept writes.
pub(in crate::decide) fn is_about_to_end(view: &View, now: Moment) -> bool {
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
pub(in crate::decide) fn patience(view: &View) -> Option<Duration> {
    in_force(view).and(view.settings.takeover_after).map(|duration| duration * 5 / 2)
}
