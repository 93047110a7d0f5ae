//! The sessions of a step, as the homework's code uses them.

use std::time::Duration;

use async_trait::async_trait;
use labrun_homework::{Connect, Connection};
use labrun_observe::sql::Login;
use labrun_observe::{Room, SqlError, SqlOutput};

use super::super::limit::{Limit, TRY_LIMIT};
use crate::world::{Dial, Session};

/// A session whose statements also end with the step.
pub(super) struct StepSession<'a> {
    pub session: Box<dyn Session>,
    pub limit: &'a Limit,
}

#[async_trait]
impl Connection for StepSession<'_> {
    async fn ask(&self, statements: &str, room: Room, time: Duration) -> Option<Result<SqlOutput, SqlError>> {
        self.session.run_until(statements, room, Box::pin(self.limit.reached_within(time))).await.ok()
    }

    fn error_position(&self) -> Option<u32> {
        self.session.remarks().position
    }
}

/// The superuser of a step's server.
pub(super) struct Superuser<'a> {
    pub dial: &'a dyn Dial,
    /// The node or entry point.
    pub at: &'a str,
    pub limit: &'a Limit,
}

#[async_trait]
impl Connect for Superuser<'_> {
    async fn open(&self, database: &str) -> Result<Box<dyn Connection + '_>, SqlError> {
        let login = Login { database: Some(database.to_owned()), user: None, password: None };
        let session = self.dial.open_as(self.at, &login, TRY_LIMIT).await?;
        Ok(Box::new(StepSession { session, limit: self.limit }))
    }

    async fn wait(&self, time: Duration) {
        self.limit.reached_within(time).await;
    }
}
