//! What the students of one server share: results that depend only on the lab's database, and the superuser's session there.

use std::collections::HashMap;
use std::net::SocketAddr;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use async_trait::async_trait;
use labrun_observe::{Room, Sql, SqlError, SqlOutput};
use labrun_topology::Credentials;

use crate::lexemes::is_repeatable;
use crate::other_data::KnownTrials;
use crate::{Connect, Connection};

/// The time for opening a session, and for cleaning it.
const SESSION_LIMIT: Duration = Duration::from_secs(10);
/// The size at which a [`Memo`] forgets everything.
const MAX_BYTES: usize = 64 << 20;
/// A query can depend on the date, which changes at a full quarter of an hour in each time zone.
const SECONDS_OF_PERIOD: i64 = 15 * 60;

/// Values that need not be computed again. It can forget them at any time.
pub(crate) struct Memo<T>(Mutex<Entries<T>>);

struct Entries<T> {
    values: HashMap<String, T>,
    bytes: usize,
    period: i64,
}

impl<T> Default for Memo<T> {
    fn default() -> Self {
        Memo(Mutex::new(Entries { values: HashMap::new(), bytes: 0, period: 0 }))
    }
}

impl<T: Clone> Memo<T> {
    fn entries(&self) -> MutexGuard<'_, Entries<T>> {
        let mut entries = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        let period = jiff::Timestamp::now().as_second() / SECONDS_OF_PERIOD;
        if entries.period != period || entries.bytes > MAX_BYTES {
            *entries = Entries { values: HashMap::new(), bytes: 0, period };
        }
        entries
    }

    pub fn get(&self, key: &str) -> Option<T> {
        self.entries().values.get(key).cloned()
    }

    /// `bytes` is about the size of the value.
    pub fn keep(&self, key: String, value: T, bytes: usize) {
        let mut entries = self.entries();
        if !entries.values.contains_key(&key) {
            entries.bytes += key.len() + bytes;
            entries.values.insert(key, value);
        }
    }
}

/// The result of one of the instructor's queries.
#[derive(Debug)]
pub struct TimedOutput {
    /// Its rows.
    pub output: SqlOutput,
    /// The time that it has taken.
    pub time: Duration,
}

/// What the students of one server share.
pub struct Shared {
    address: SocketAddr,
    superuser: Credentials,
    database: String,
    /// A new session takes longer to read the catalog than a trial takes.
    idle: Mutex<Option<Sql>>,
    outputs: Memo<Arc<TimedOutput>>,
    pub(crate) trials: KnownTrials,
}

impl std::fmt::Debug for Shared {
    fn fmt(&self, formatter: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        formatter.debug_struct("Shared").field("database", &self.database).finish_non_exhaustive()
    }
}

impl Shared {
    pub(super) fn new(address: SocketAddr, superuser: &Credentials, database: &str) -> Shared {
        Shared {
            address,
            superuser: superuser.clone(),
            database: database.to_owned(),
            idle: Mutex::default(),
            outputs: Memo::default(),
            trials: KnownTrials::default(),
        }
    }

    /// What one of the instructor's queries has returned for an earlier student.
    pub fn output_of(&self, query: &str) -> Option<Arc<TimedOutput>> {
        self.outputs.get(query)
    }

    /// Keeps that for the next students, unless it can change.
    pub fn keep_output(&self, query: &str, ran: &Arc<TimedOutput>) {
        if self.output_of(query).is_none() && is_repeatable(query) {
            let cells = ran.output.rows.iter().flatten();
            let bytes = cells.map(|cell| size_of::<String>() + cell.as_ref().map_or(0, String::len)).sum();
            self.outputs.keep(query.to_owned(), Arc::clone(ran), bytes);
        }
    }

    fn idle(&self) -> MutexGuard<'_, Option<Sql>> {
        self.idle.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// A session in the lab's database, whose statements end with the step of `server`.
    pub(crate) async fn take_session<'a>(&self, server: &'a dyn Connect) -> Result<LentSession<'a>, SqlError> {
        let idle = self.idle().take();
        let session = match idle {
            // The lab's settings can end a session that waits.
            Some(session) if session.run("SELECT").await.is_ok() => session,
            _ => Sql::connect_to((self.address, &self.database), &self.superuser, SESSION_LIMIT).await?,
        };
        Ok(LentSession { session, server })
    }

    /// Ends the session's transaction, and removes what outlives one, such as a student's prepared statements and locks.
    pub(crate) async fn put_back(&self, LentSession { session, .. }: LentSession<'_>) {
        if session.run("ROLLBACK").await.is_ok() && session.run("DISCARD ALL").await.is_ok() {
            *self.idle() = Some(session);
        }
    }
}

/// The superuser's session, while one step has it.
pub(crate) struct LentSession<'a> {
    session: Sql,
    server: &'a dyn Connect,
}

#[async_trait]
impl Connection for LentSession<'_> {
    async fn ask(&self, statements: &str, room: Room, time: Duration) -> Option<Result<SqlOutput, SqlError>> {
        self.session.run_until(statements, room, self.server.wait(time)).await.ok()
    }

    fn error_position(&self) -> Option<u32> {
        self.session.remarks().position
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_memo_forgets_when_it_is_full_or_the_date_can_have_changed() {
        let memo = Memo::default();
        memo.keep("large".to_owned(), 1, MAX_BYTES);
        assert_eq!(memo.get("large"), None);

        memo.keep("old".to_owned(), 2, 0);
        memo.entries().period -= 1;
        assert_eq!(memo.get("old"), None);
    }
}
