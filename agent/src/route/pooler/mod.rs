//! `labrun-agent route --pgbouncer`: turns a change of the leader into a pause for PgBouncer's clients.
//!
//! 1. The leader's agent announces a planned stop (`subscribe.rs`), or the keys show a change (`obstacle.rs`).
//! 2. The cluster's pools are paused (`pause.rs`), and the agent is told when their transactions have ended.
//! 3. When the pools would reach the new leader (`reach.rs`), they are pointed to it (`files.rs`) and resumed.
//!
//! [`Hold`](crate::pgbouncer::Hold) decides when (`conductor.rs`), and `clients.rs` carries it out. What was paused is in a file
//! (`record.rs`), so that another process can resume it if this one dies (`releaser.rs`).

mod clients;
mod conductor;
mod console;
mod files;
mod obstacle;
mod pause;
mod pools;
mod reach;
mod record;
pub mod releaser;
mod session;
mod subscribe;

use std::path::PathBuf;
use std::time::Duration;

pub use conductor::Conductor;
pub use reach::OwnProxy;

/// The PgBouncer whose clients are held.
#[derive(Clone)]
pub struct Options {
    /// PgBouncer's configuration.
    pub file: PathBuf,
    /// The pools that lead to the leader [default: those that are recognised by their addresses].
    pub pools: Vec<String>,
    /// The longest time for which clients are held.
    pub max_hold: Duration,
}

/// Logs a problem once, until it has gone or changed.
#[derive(Default)]
struct Complaint(Option<String>);

impl Complaint {
    fn check<T>(&mut self, result: Result<T, String>) -> Option<T> {
        let problem = result.as_ref().err().cloned();
        if let Some(new) = problem.as_ref().filter(|_| problem != self.0) {
            tracing::warn!("{new}");
        }
        self.0 = problem;
        result.ok()
    }
}
