//! The one way in which a case waits.

use std::convert::Infallible;
use std::time::Duration;

use tokio::time::Instant;

use super::Harness;
use crate::deadlines::millis;
use labrun_lab::Text;
use labrun_record::Event;

const LOOK_EVERY: Duration = Duration::from_millis(100);

/// The pauses of a loop that looks for something until a time limit.
pub(in crate::steps) struct Wait<'h> {
    harness: &'h Harness<'h>,
    began: Instant,
    limit: Duration,
    interval: Duration,
    /// The second in which the terminal was last told.
    shown_s: Option<u64>,
}

impl<'h> Wait<'h> {
    /// For a look that costs the servers more than a moment.
    pub fn every(self, interval: Duration) -> Wait<'h> {
        Wait { interval, ..self }
    }

    pub fn elapsed(&self) -> Duration {
        self.began.elapsed()
    }

    /// Pauses until the next look, and shows `status` meanwhile. Returns false at once if the time is over.
    pub async fn again(&mut self, status: &Text) -> bool {
        let waited = self.elapsed();
        if waited >= self.limit {
            return false;
        }

        if self.shown_s.replace(waited.as_secs()) != Some(waited.as_secs()) {
            let env = self.harness.env;
            env.recorder.publish(Event::Waiting {
                scope: env.scope_name.to_owned(),
                not_yet: self.harness.with_label(status),
                waited_ms: millis(waited),
                deadline_ms: millis(self.limit),
            });
        }
        tokio::time::sleep(self.interval).await;
        true
    }
}

/// Does `work`, while `watching` goes on beside it.
pub(in crate::steps) async fn alongside<T>(
    work: impl Future<Output = T>,
    watching: impl Future<Output = Infallible>,
) -> T {
    tokio::select! {
        biased;
        done = work => done,
        never = watching => match never {},
    }
}

impl Harness<'_> {
    /// Begins to wait for at most this time.
    pub fn wait(&self, limit: Duration) -> Wait<'_> {
        Wait { harness: self, began: Instant::now(), limit, interval: LOOK_EVERY, shown_s: None }
    }

    /// Waits for a condition that needs no question to a server, and returns whether it was met in time.
    pub async fn until(&self, status: &Text, limit: Duration, mut is_met: impl FnMut() -> bool) -> bool {
        let mut wait = self.wait(limit);
        while !is_met() {
            if !wait.again(status).await {
                return false;
            }
        }
        true
    }

    /// Lets time itself pass.
    pub async fn let_pass(&self, status: &Text, time: Duration) {
        self.until(status, time, || false).await;
    }
}
