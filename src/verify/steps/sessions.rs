//! The named sessions of a check, which stay open between its steps.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use super::running::{INTERVAL, Running, Wait};
use super::sql::Request;
use crate::world::{Dial, Session};
use labrun_observe::SqlError;
use labrun_observe::observer::QUESTION_LIMIT;
use labrun_observe::sql::Login;

/// The open sessions, and the statements that wait in them.
///
/// A session is opened only once. If it is lost, later steps on it fail, because a new session would hide this.
#[derive(Default)]
pub struct KeptSessions(Mutex<State>);

#[derive(Default)]
struct State {
    /// By name and target.
    open: BTreeMap<(String, String), Kept>,
    waiting: Vec<Waiting>,
    /// The servers on which a statement has waited.
    contended: BTreeSet<String>,
}

struct Kept {
    session: Arc<dyn Session>,
    login: Login,
    pid: Option<i32>,
}

/// A statement that a step with `blocks` has left.
pub(super) struct Waiting {
    /// The scope of that step.
    pub step: String,
    pub request: Request,
    pub session: Arc<dyn Session>,
    pub running: Running,
    /// The names of the sessions that blocked it.
    pub blocked_by: Vec<String>,
}

impl KeptSessions {
    fn state(&self) -> MutexGuard<'_, State> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// The session `name` with `node`. The first step on it opens it.
    pub async fn get(
        &self,
        (name, node): (&str, &str),
        login: &Login,
        dial: &dyn Dial,
        limit: Duration,
    ) -> Result<Arc<dyn Session>, SqlError> {
        let key = (name.to_owned(), node.to_owned());
        if let Some(kept) = self.state().open.get(&key) {
            return Ok(Arc::clone(&kept.session));
        }
        let session: Arc<dyn Session> = Arc::from(dial.open_as(node, login, limit).await?);
        let kept = Kept { session: Arc::clone(&session), login: login.clone(), pid: session.pid().await };
        self.state().open.insert(key, kept);
        Ok(session)
    }

    /// The login of a session that is open.
    pub(super) fn login(&self, name: &str, node: &str) -> Option<Login> {
        Some(self.state().open.get(&(name.to_owned(), node.to_owned()))?.login.clone())
    }

    /// The sorted names of the sessions for which a statement waits.
    pub(super) fn blockers(&self, wait: &Wait) -> Vec<String> {
        let state = self.state();
        let name = |pid: &i32| {
            let same = state.open.iter().filter(|(_, kept)| kept.pid == Some(*pid)).map(|(key, _)| key);
            same.min_by_key(|(_, node)| *node != wait.server).map_or(format!("pid {pid}"), |(name, _)| name.clone())
        };
        wait.blockers.iter().map(name).collect::<BTreeSet<_>>().into_iter().collect()
    }

    pub(super) fn leave(&self, waiting: Waiting, server: String) {
        let mut state = self.state();
        state.contended.insert(server);
        state.waiting.push(waiting);
    }

    pub(super) fn has(&self, is_it: impl Fn(&Waiting) -> bool) -> bool {
        self.state().waiting.iter().any(is_it)
    }

    pub(super) fn take(&self, is_it: impl Fn(&Waiting) -> bool) -> Option<Waiting> {
        let waiting = &mut self.state().waiting;
        waiting.iter().position(is_it).map(|place| waiting.remove(place))
    }

    /// The next statement to cancel: one that no other waits for, because its end would let that one take effect.
    pub(super) fn take_last_in_queue(&self) -> Option<Waiting> {
        let waiting = &mut self.state().waiting;
        let blocks = |name: &String| waiting.iter().any(|other| other.blocked_by.contains(name));
        match waiting.iter().rposition(|one| !one.request.session.iter().any(blocks)) {
            Some(place) => Some(waiting.remove(place)),
            None => waiting.pop(),
        }
    }

    /// Closes all sessions. A server releases their locks a moment later, so where statements have waited, this waits for that.
    pub async fn close(&self, dial: &dyn Dial) {
        let State { open, contended, .. } = std::mem::take(&mut *self.state());
        let pids: Vec<String> = open.into_values().filter_map(|kept| Some(kept.pid?.to_string())).collect();
        let locks = format!("SELECT FROM pg_locks WHERE pid IN ({})", pids.join(", "));
        for server in contended {
            let released = async {
                let Ok(session) = dial.open(&server, QUESTION_LIMIT).await else { return };
                while session.run(&locks).await.is_ok_and(|locks| locks.count > 0) {
                    tokio::time::sleep(INTERVAL).await;
                }
            };
            // The check has its verdict, and the next one shows a server that does not answer.
            let _ = tokio::time::timeout(QUESTION_LIMIT, released).await;
        }
    }
}

#[cfg(test)]
mod tests {
    use std::sync::atomic::{AtomicU32, Ordering};

    use async_trait::async_trait;

    use super::*;
    use labrun_observe::{Room, SqlOutput};

    /// Opens sessions that return their number, after one that cannot be opened.
    struct Numbered(AtomicU32);
    struct Number(u32);

    #[async_trait]
    impl Dial for Numbered {
        async fn open(&self, _: &str, _: Duration) -> Result<Box<dyn Session>, SqlError> {
            match self.0.fetch_add(1, Ordering::Relaxed) {
                0 => Err(SqlError::TimedOut { address: ([127, 0, 0, 1], 1).into(), ms: 1 }),
                number => Ok(Box::new(Number(number))),
            }
        }
    }

    #[async_trait]
    impl Session for Number {
        async fn run_within(&self, _: &str, _: Room) -> Result<SqlOutput, SqlError> {
            Ok(SqlOutput { count: self.0.into(), ..SqlOutput::default() })
        }
    }

    #[tokio::test]
    async fn steps_with_the_same_name_and_target_use_the_same_session() {
        let (sessions, dial) = (KeptSessions::default(), Numbered(AtomicU32::new(0)));
        assert!(sessions.get(("app", "pool"), &Login::default(), &dial, Duration::MAX).await.is_err());
        let mut numbers = Vec::new();
        for (name, node) in [("app", "pool"), ("other", "pool"), ("app", "pool"), ("app", "proxy"), ("other", "pool")] {
            let session = sessions.get((name, node), &Login::default(), &dial, Duration::MAX).await.unwrap();
            numbers.push(session.run("").await.unwrap().count);
        }
        assert_eq!(numbers, [1, 2, 1, 3, 2]);
    }
}
