//! Waits for a condition that reports why it does not hold yet.
//!
//! A fixed sleep is too short on a busy machine and too long on an idle one. Here the condition is checked often, the
//! limit is generous, and a timeout reports what was still missing.

use std::time::Duration;

use labrun_locale::{Text, localized, text};
use tokio::time::Instant;

/// The result of checking a condition.
#[derive(Debug)]
pub enum Answer<T, E> {
    /// It holds.
    Done(T),
    /// It does not hold yet; the text says what is missing.
    NotYet(Text),
    /// It can never hold.
    Never(E),
}

/// Why a wait ended before the condition held.
#[derive(Debug, thiserror::Error)]
pub enum Unmet<E> {
    /// The deadline passed.
    #[error("{}", localized!("не дождались за {} мс: {last}", "timed out after {} ms: {last}", after.as_millis()))]
    TimedOut {
        /// How long the wait took.
        after: Duration,
        /// What was missing at the last check.
        last: Text,
    },
    /// The condition can never hold.
    #[error("{0}")]
    Never(E),
}

/// The longest time between two checks. The first checks follow each other faster.
const SLOWEST_TICK: Duration = Duration::from_millis(250);

/// Checks `condition` until it holds, can never hold, or `limit` has passed. A check that is still running at the limit
/// is cancelled. `report` is called after each unsuccessful check, with the reason and the time waited so far.
pub async fn until<T, E, F, Fut, S>(limit: Duration, mut report: S, mut condition: F) -> Result<T, Unmet<E>>
where
    F: FnMut() -> Fut,
    Fut: Future<Output = Answer<T, E>>,
    S: FnMut(&str, Duration),
{
    let start = Instant::now();
    let end = start + limit;
    let mut tick = Duration::from_millis(10);
    let mut last = text!("ответа ещё нет", "no answer yet");
    loop {
        match tokio::time::timeout_at(end, condition()).await {
            Ok(Answer::Done(value)) => return Ok(value),
            Ok(Answer::Never(error)) => return Err(Unmet::Never(error)),
            Ok(Answer::NotYet(status)) => {
                report(&status.to_string(), start.elapsed());
                last = status;
            }
            Err(_) => return Err(Unmet::TimedOut { after: start.elapsed(), last }),
        }
        if Instant::now() + tick >= end {
            return Err(Unmet::TimedOut { after: start.elapsed(), last });
        }
        tokio::time::sleep(tick).await;
        tick = (tick * 3 / 2).min(SLOWEST_TICK);
    }
}

/// A limit on the total time spent waiting for a peer's answers. Time spent between the answers does not count: a slow
/// consumer is not the peer's fault.
#[derive(Debug)]
pub struct Patience(Duration);

impl Patience {
    /// A limit on the total waiting time for all answers.
    pub fn new(limit: Duration) -> Patience {
        Patience(limit)
    }

    /// Waits for the next answer; `None` if the time is up.
    pub async fn wait<T>(&mut self, answer: impl Future<Output = T>) -> Option<T> {
        // Most rows of a large result have arrived already, and a timer for each would cost more than the row.
        let mut answer = std::pin::pin!(answer);
        if let Some(ready) = futures_util::future::poll_immediate(&mut answer).await {
            return Some(ready);
        }

        let began = Instant::now();
        let answer = tokio::time::timeout(self.0, answer).await.ok()?;
        self.0 = self.0.saturating_sub(began.elapsed());
        Some(answer)
    }
}

#[cfg(test)]
mod tests {
    use std::cell::Cell;

    use super::*;

    #[tokio::test(start_paused = true)]
    async fn only_waiting_time_counts() {
        let mut patience = Patience::new(Duration::from_secs(10));
        let second = |count| tokio::time::sleep(Duration::from_secs(count));
        assert!(patience.wait(second(6)).await.is_some());
        second(60).await;
        assert!(patience.wait(second(3)).await.is_some());
        assert!(patience.wait(second(2)).await.is_none());
    }

    #[tokio::test(start_paused = true)]
    async fn a_condition_is_checked_until_it_holds() {
        let asked = Cell::new(0);
        let report = Cell::new(0);
        let value = until::<_, (), _, _, _>(
            Duration::from_secs(10),
            |status, _| {
                assert_eq!(status, "counting");
                report.set(report.get() + 1);
            },
            || {
                asked.set(asked.get() + 1);
                let n = asked.get();
                async move { if n == 5 { Answer::Done(n) } else { Answer::NotYet("counting".into()) } }
            },
        )
        .await;
        assert_eq!(value.unwrap(), 5);
        assert_eq!(report.get(), 4);
    }

    #[tokio::test(start_paused = true)]
    async fn a_timeout_reports_what_was_missing() {
        let error = until::<(), (), _, _, _>(
            Duration::from_secs(3),
            |_, _| (),
            || async { Answer::NotYet("no leader yet".into()) },
        )
        .await
        .unwrap_err();
        let Unmet::TimedOut { last, after } = error else { panic!("not a timeout") };
        assert_eq!(last, "no leader yet");
        assert!(after <= Duration::from_secs(3), "never waits past its limit: {after:?}");
    }

    #[tokio::test(start_paused = true)]
    async fn a_condition_that_hangs_is_cancelled() {
        let error =
            until::<(), (), _, _, _>(Duration::from_secs(1), |_, _| (), std::future::pending).await.unwrap_err();
        assert!(matches!(error, Unmet::TimedOut { .. }));
    }

    #[tokio::test]
    async fn a_condition_that_can_never_hold_ends_the_wait() {
        let error = until::<(), _, _, _, _>(Duration::from_secs(60), |_, _| (), || async { Answer::Never("gone") })
            .await
            .unwrap_err();
        assert!(matches!(error, Unmet::Never("gone")));
    }
}
