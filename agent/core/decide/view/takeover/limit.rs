//! The takeover group, and since when each of its standbys has been waiting.

use crate::clock::Moment;
use crate::decide::view::takeover::request::Versions;

/// How many standbys of a group take over together.
pub fn majority(group: usize) -> usize {
    group / 2 + 1
}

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

    pub(in crate::decide) fn names(&self) -> impl Iterator<Item = &str> {
        self.group.iter().map(|standby| standby.name.as_str())
    }

    pub(in crate::decide) fn includes(&self, name: &str) -> bool {
        self.names().any(|member| member == name)
    }
}
