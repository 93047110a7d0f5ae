//! What this crate needs of a server.

use std::time::Duration;

use async_trait::async_trait;
use labrun_observe::{Room, SqlError, SqlOutput};

/// A session.
#[async_trait]
pub trait Connection: Send + Sync {
    /// Runs statements, and returns the last rows. `None` if they were given up after `time`.
    async fn ask(&self, statements: &str, room: Room, time: Duration) -> Option<Result<SqlOutput, SqlError>>;

    /// The character of the last statements at which the server has found an error, counted from 1.
    fn error_position(&self) -> Option<u32>;
}

/// Opens the superuser's sessions.
#[async_trait]
pub trait Connect: Send + Sync {
    /// A new session in this database.
    async fn open(&self, database: &str) -> Result<Box<dyn Connection + '_>, SqlError>;

    /// Waits this long, or until the step ends.
    async fn wait(&self, time: Duration) {
        tokio::time::sleep(time).await;
    }
}
