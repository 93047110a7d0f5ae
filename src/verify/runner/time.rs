//! `during`: a condition must be true at every observation. `stable_for`: a condition must be true for some time
//! without interruption.
//!
//! Changes between two observations are not detected. So the result contains the number of observations and their
//! longest interval, and too few observations are inconclusive.

use std::sync::Mutex;
use std::time::Duration;

use tokio::time::Instant;

use super::check::CheckRun;
use super::step::{End, LEAST_TRY, MESSAGE_INTERVAL, Try, keep};
use crate::Cancel;
use crate::attempt::limit::TRY_LIMIT;
use crate::deadlines::{Allowed, millis};
use labrun_lab::model::{Step, Text};
use labrun_lab::text;
use labrun_operation::wait::Answer;
use labrun_record::texts::exact_seconds;
use labrun_record::{Event, Verdict, texts};

/// The time between two observations.
const OBSERVATION_INTERVAL: Duration = Duration::from_millis(100);
/// With fewer observations, the result is inconclusive.
const FEWEST: usize = 3;

/// The observations of a step with `during`.
#[derive(Debug, Default)]
pub(super) struct Observations {
    count: usize,
    longest_gap: Duration,
    allowed: Text,
}

impl Observations {
    /// Describes the observations: `10 s: 98 observations, at most 0.13 s apart`.
    pub(super) fn describe(&self, derivation: &str) -> String {
        let Observations { count, longest_gap, .. } = self;
        format!("{derivation}: {count} observations, at most {} apart", exact_seconds(millis(*longest_gap)))
    }

    /// The verdict for the whole time, from that of the last observation.
    pub(super) fn rule(&self, last: Verdict, reason: Option<Text>, after: Duration) -> (Verdict, Option<Text>) {
        match (last, reason) {
            (Verdict::Pass, _) if self.count < FEWEST => {
                (Verdict::Inconclusive, Some(texts::too_few_observations(self.count, &self.allowed)))
            }
            (Verdict::Fail, Some(reason)) => {
                (last, Some(texts::and(reason, " ", &texts::broke_after(millis(after), &self.allowed))))
            }
            (last, reason) => (last, reason),
        }
    }
}

/// Tracks how long a condition has been true without interruption.
pub(super) struct Stability {
    time: Duration,
    since: Option<Instant>,
    /// The observations since then.
    count: usize,
}

impl Stability {
    pub(super) fn new(allowed: Allowed) -> Stability {
        Stability { time: allowed.time, since: None, count: 0 }
    }

    /// A passed observation is accepted only after the condition has been true for the whole time.
    pub(super) fn judge(&mut self, look: Answer<(), ()>) -> Answer<(), ()> {
        let Answer::Done(()) = look else {
            (self.since, self.count) = (None, 0);
            return look;
        };
        let since = *self.since.get_or_insert_with(Instant::now);
        self.count += 1;
        if since.elapsed() >= self.time && self.count >= FEWEST {
            return Answer::Done(());
        }
        Answer::NotYet(text!(
            "условие выполняется уже {}",
            "it has been true for {}",
            exact_seconds(millis(since.elapsed()))
        ))
    }
}

impl CheckRun<'_> {
    /// Observes until the time is over or an observation does not pass.
    pub(super) async fn watch(
        &self,
        step: &Step,
        name: &str,
        allowed: &Allowed,
        last: &Mutex<Option<Try>>,
        stop: &Cancel,
    ) -> End {
        let began = Instant::now();
        let ends = began + allowed.time;
        let mut observations = Observations { allowed: allowed.derivation.clone(), ..Observations::default() };
        let (mut previous, mut last_message) = (began, None::<Instant>);
        let mut unobserved = Duration::ZERO;
        loop {
            let left = ends.saturating_duration_since(Instant::now());
            let started = Instant::now();
            let tried = self.attempt(step, name, TRY_LIMIT.min(left.max(LEAST_TRY)), stop).await;
            observations.longest_gap = observations.longest_gap.max(previous.elapsed());
            if tried.is_unobserved {
                unobserved += started.elapsed() + OBSERVATION_INTERVAL;
            }
            // An attempt that observed nothing, as during an election in the store, is only a gap, up to half of the time.
            let is_gap = tried.is_unobserved && unobserved * 2 <= allowed.time;
            let continues = is_gap || tried.ruling.verdict == Verdict::Pass;
            if !tried.is_unobserved {
                observations.count += 1;
                previous = Instant::now();
            }
            if !is_gap || observations.count == 0 {
                keep(last, tried, stop);
            }
            if !continues || Instant::now() >= ends {
                return End::Watched(observations);
            }
            if last_message.is_none_or(|last_message| last_message.elapsed() >= MESSAGE_INTERVAL) {
                last_message = Some(Instant::now());
                self.run.recorder.publish(Event::Waiting {
                    scope: name.to_owned(),
                    not_yet: text!("условие пока выполняется", "the condition is still true"),
                    waited_ms: millis(began.elapsed()),
                    deadline_ms: millis(allowed.time),
                });
            }
            tokio::time::sleep_until(ends.min(Instant::now() + OBSERVATION_INTERVAL)).await;
        }
    }
}
