//! The leader's record of its requests to each standby.

use std::collections::BTreeMap;
use std::time::Duration;

use crate::clock::Moment;
use crate::decide::view::takeover::limit::Limit;
use crate::decide::view::takeover::request::{Readiness, Versions};

/// How often the leader asks a standby that is not in the group whether it is ready.
const OUTSIDE_GROUP: Duration = Duration::from_secs(2);
/// A standby that misses this many requests in a row has not answered for about `takeover_after`.
const UNRESPONSIVE: u32 = 3;

/// What the leader has agreed with its standbys.
#[derive(Debug, Clone, Default)]
pub struct Succession {
    pub limit: Option<Limit>,
    pub standbys: BTreeMap<String, Standby>,
    /// Until then, the leader does not bind itself again.
    pub rests_until: Option<Moment>,
}

/// The requests to one standby.
#[derive(Debug, Clone, Default)]
pub struct Standby {
    /// A standby that has lost the store has no member key, but can still keep the leader going.
    pub(in crate::decide) api_url: String,
    /// When the last request was sent, and the versions in it if it was binding.
    pub(in crate::decide) asked: Option<(Moment, Option<Versions>)>,
    pub(in crate::decide) is_pending: bool,
    /// The last answer, and how many requests it has missed since.
    pub(in crate::decide) answer: Option<Readiness>,
    pub missed: u32,
    /// How many requests in a row it has missed or refused. The first refusals may only mean that it has not seen the new
    /// leader yet.
    pub(in crate::decide) failed: u32,
}

impl Standby {
    pub(in crate::decide) fn readiness(&self) -> Readiness {
        self.answer.filter(|_| self.missed == 0).unwrap_or(Readiness::Refused)
    }

    /// When the next request is due. `binding` has its versions if the standby is in the group.
    pub(in crate::decide) fn due(&self, binding: Option<Versions>, duration: Duration) -> Option<Moment> {
        let Some((asked, before)) = self.asked else { return Some(Moment(0)) };
        let pause = match binding {
            Some(_) if binding != before => Duration::ZERO,
            Some(_) => duration / 4,
            None if (1..UNRESPONSIVE).contains(&self.failed) => duration / 4,
            None => OUTSIDE_GROUP,
        };
        (!self.is_pending).then(|| asked + pause)
    }
}

impl Succession {
    /// Whether this standby's agent used to answer and no longer does. Its machine is probably lost.
    pub fn is_unresponsive(&self, name: &str) -> bool {
        self.standbys.get(name).is_some_and(|standby| standby.answer.is_some() && standby.missed >= UNRESPONSIVE)
    }
}
