//! Pauses before work in PostgreSQL is repeated. Its end causes a new decision, which asks for the same work again if
//! nothing has changed. Without a pause, that would take a processor and flood both logs.

use std::collections::HashMap;
use std::time::Duration;

use super::Failure;
use super::actions::name;
use crate::clock::Moment;
use crate::decide::Chore;

/// The first pause of a chore. It doubles up to loop_wait.
const FIRST: Duration = Duration::from_millis(100);
/// A chore may succeed this often in a row before it is suspected of having no effect, as with a setting that ALTER
/// SYSTEM overrides.
const FREE_REPEATS: u32 = 3;

/// The last attempts of each kind of chore.
#[derive(Debug, Default)]
pub(super) struct Chores(HashMap<&'static str, Attempts>);

#[derive(Debug)]
struct Attempts {
    chore: Chore,
    /// How often it was repeated.
    repeats: u32,
    until: Moment,
    /// Why the last one failed.
    reason: Option<String>,
}

impl Attempts {
    /// The positions of slots change all the time, so after a failure all chores for slots count as the same one.
    fn is_repeated_by(&self, chore: &Chore) -> bool {
        self.chore == *chore || (self.reason.is_some() && is_for_slots(chore))
    }
}

fn is_for_slots(chore: &Chore) -> bool {
    matches!(chore, Chore::Slots { .. } | Chore::LogicalSlots { .. })
}

impl Chores {
    pub(super) fn clear(&mut self) {
        self.0.clear();
    }

    /// The earliest time for this chore.
    pub(super) fn allowed_at(&self, chore: &Chore) -> Moment {
        self.0.get(name(chore)).filter(|last| last.is_repeated_by(chore)).map_or(Moment(0), |last| last.until)
    }

    /// Records the end of a chore. Returns true if it has failed for a new reason.
    pub(super) fn note(&mut self, chore: &Chore, failure: Option<&Failure>, now: Moment, loop_wait: Duration) -> bool {
        let last = self.0.remove(name(chore));
        let last = last.filter(|last| last.is_repeated_by(chore) && now.since(last.until) <= 2 * loop_wait);
        let repeats = last.as_ref().map_or(0, |last| last.repeats.saturating_add(1));
        let doubled = |times: u32| (FIRST * 2u32.pow(times.min(16))).min(loop_wait);
        let pause = match failure {
            Some(failure) if failure.is_refused_login || is_for_slots(chore) => loop_wait,
            Some(_) => doubled(repeats),
            // This one is meant to be repeated, and only in the first seconds of a new leader.
            None if matches!(chore, Chore::RetryStreaming { .. }) => Duration::ZERO,
            // This one takes its time when it finds the checkpointer busy.
            None if matches!(chore, Chore::WatchCheckpointer) => FIRST,
            None => repeats.checked_sub(FREE_REPEATS).map_or(Duration::ZERO, doubled),
        };
        let reason = failure.map(|failure| failure.reason.clone());
        let is_news = reason.is_some() && last.is_none_or(|last| last.reason != reason);
        self.0.insert(name(chore), Attempts { chore: chore.clone(), repeats, until: now + pause, reason });
        is_news
    }
}

/// Questions to a PostgreSQL that have failed in a row.
#[derive(Debug, Default)]
pub(super) struct Refusals {
    first: Option<Moment>,
    pub(super) until: Moment,
    reason: String,
}

impl Refusals {
    /// Records a failure, and returns true if its reason is new. The answer is often needed for a failover, so the pause
    /// is only a tenth of the time that has been lost already.
    pub(super) fn note(&mut self, reason: &str, now: Moment, longest: Duration) -> bool {
        let pause = (now.since(*self.first.get_or_insert(now)) / 10).max(Duration::from_millis(10));
        self.until = now + pause.min(longest);
        std::mem::replace(&mut self.reason, reason.to_owned()) != reason
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const LOOP_WAIT: Duration = Duration::from_secs(10);

    /// Repeats the chore as often as is allowed for a minute. Returns the number of attempts and of lines in the log.
    fn attempts(chore: &Chore, failure: Option<&Failure>) -> (u32, u32) {
        let (mut chores, mut now, mut counts) = (Chores::default(), Moment(1), (0, 0));
        while now < Moment(60_000) {
            counts = (counts.0 + 1, counts.1 + u32::from(chores.note(chore, failure, now, LOOP_WAIT)));
            now = chores.allowed_at(chore).max(Moment(now.0 + 1));
        }
        counts
    }

    #[test]
    fn a_chore_that_fails_is_repeated_ever_more_rarely_and_logged_once() {
        let failure = Failure { reason: "too many clients".into(), ..Failure::default() };
        assert_eq!(attempts(&Chore::SyncNames(String::new()), Some(&failure)), (12, 1));
    }

    #[test]
    fn a_chore_that_succeeds_without_an_effect_is_repeated_ever_more_rarely() {
        assert_eq!(attempts(&Chore::Follow(None), None), (15, 0));
    }

    #[test]
    fn another_value_does_not_wait_for_the_pause_of_the_last_one() {
        let (mut chores, names) = (Chores::default(), |names: &str| Chore::SyncNames(names.into()));
        chores.note(&names("pg2"), Some(&Failure::default()), Moment(5), LOOP_WAIT);
        assert_eq!((chores.allowed_at(&names("pg2")), chores.allowed_at(&names(""))), (Moment(105), Moment(0)));
    }
}
