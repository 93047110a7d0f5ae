//! When an attempt is given up.

use std::time::Duration;

use tokio::time::Instant;

use crate::{Cancel, Trouble};
use labrun_lab::model::Text;
use labrun_lab::text;

/// The time of an attempt in a step without `within`. In other steps, a server that is silent for this time may be gone.
pub const TRY_LIMIT: Duration = Duration::from_secs(10);

/// The limit of an attempt. An action that is given up first ends what it has started, so its future must not be dropped.
pub struct Limit {
    /// The time that the attempt may take.
    pub time: Duration,
    began: Instant,
    stop: Cancel,
}

impl Limit {
    /// For an attempt that begins now. `stop` is cancelled when its step ends.
    pub fn new(time: Duration, stop: &Cancel) -> Limit {
        Limit { time, began: Instant::now(), stop: stop.clone() }
    }

    /// Waits for the attempt's time from now on, or until the step ends.
    pub(crate) async fn reached(&self) {
        let _ = tokio::time::timeout(self.time, self.stop.cancelled()).await;
    }

    /// The same for a shorter time.
    pub(crate) async fn reached_within(&self, time: Duration) {
        let _ = tokio::time::timeout(time, self.stop.cancelled()).await;
    }

    /// What is left of the attempt's time.
    pub(crate) fn left(&self) -> Duration {
        self.time.saturating_sub(self.elapsed())
    }

    /// Whether the step has ended.
    pub(crate) fn is_stopped(&self) -> bool {
        self.stop.is_cancelled()
    }

    /// Does something that leaves nothing behind if the step ends in the meantime.
    pub(crate) async fn unless_stopped<T>(&self, work: impl Future<Output = T>) -> Result<T, Trouble> {
        tokio::select! {
            biased;
            () = self.stop.cancelled() => Err(Trouble::NotThere(no_answer())),
            done = work => Ok(done),
        }
    }

    /// The time since the attempt began.
    pub(crate) fn elapsed(&self) -> Duration {
        self.began.elapsed()
    }
}

/// The reason of a step that has observed nothing.
pub fn no_answer() -> Text {
    text!("ответа в срок не было", "there was no answer within the time limit")
}
