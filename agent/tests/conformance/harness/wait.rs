//! Waits for conditions. A condition that is not met returns the reason.

use std::sync::atomic::{AtomicBool, Ordering};
use std::time::{Duration, Instant};

/// The time limit for a condition. It is far longer than necessary on a busy machine and only reached if a scenario
/// fails.
pub const LIMIT: Duration = Duration::from_secs(120);

const TICK: Duration = Duration::from_millis(50);

static IS_RELAXED: AtomicBool = AtomicBool::new(false);

/// Lets long waits of this process check less often, because each check with SQL starts a backend and logs in. Not for
/// programs that measure how long a wait takes.
pub fn relax() {
    IS_RELAXED.store(true, Ordering::Relaxed);
}

/// The pause between two checks of a wait that began at `start`.
async fn pause(start: Instant) {
    let longest = if IS_RELAXED.load(Ordering::Relaxed) { 4 * TICK } else { TICK };
    tokio::time::sleep((start.elapsed() / 5).clamp(TICK, longest)).await;
}

/// Calls `condition` until it returns `Ok`.
///
/// # Panics
/// If the condition is not met within [`LIMIT`], with the last reason.
pub async fn until<T>(what: &str, condition: impl AsyncFnMut() -> Result<T, String>) -> T {
    within(LIMIT, what, condition).await
}

/// Like [`until`], with another time limit.
pub async fn within<T>(limit: Duration, what: &str, condition: impl AsyncFnMut() -> Result<T, String>) -> T {
    match attempt(limit, condition).await {
        Ok(value) => value,
        Err(last) => panic!("not within {limit:?}: {what}: {last}"),
    }
}

/// Like [`within`], but returns the last reason as an error if the time limit is exceeded.
pub async fn attempt<T>(limit: Duration, mut condition: impl AsyncFnMut() -> Result<T, String>) -> Result<T, String> {
    let start = Instant::now();
    loop {
        match condition().await {
            Ok(value) => return Ok(value),
            Err(last) if start.elapsed() > limit => return Err(last),
            Err(_) => pause(start).await,
        }
    }
}

/// Checks that `condition` is met during the whole `span`. Use it for what must *not* happen, because there is no event
/// to wait for.
pub async fn holds(span: Duration, what: &str, mut condition: impl AsyncFnMut() -> Result<(), String>) {
    let start = Instant::now();
    while start.elapsed() < span {
        if let Err(why) = condition().await {
            panic!("{what}: no longer true after {:?}: {why}", start.elapsed());
        }
        pause(start).await;
    }
}

/// `Ok` if `holds` is true, otherwise the error `otherwise`.
pub fn ensure(holds: bool, otherwise: impl FnOnce() -> String) -> Result<(), String> {
    if holds { Ok(()) } else { Err(otherwise()) }
}
