//! Finds the advisory locks and the listeners that an application has before a fault, and waits for them afterwards.

use std::collections::BTreeSet;
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use serde_json::json;

use super::listeners::woken_pids;
use crate::steps::harness::Harness;
use crate::steps::{Trouble, target};
use crate::{Observation, TypedResult};
use labrun_lab::text;
use labrun_observe::observer::QUESTION_LIMIT;
use labrun_observe::sql::Login;
use labrun_observe::table;
use labrun_record::Source;
use labrun_record::application::{Holder, Holdings, Lock};

/// A row for each session of the application, and for each of its advisory locks.
const SESSIONS: &str = r"SELECT a.pid, usename, datname, application_name, query ~* '^\s*LISTEN\s',
    CASE objsubid WHEN 1 THEN ((classid::bigint << 32) | objid::bigint)::text ELSE classid::int || '/' || objid::int END
    FROM pg_stat_activity a LEFT JOIN pg_locks l ON l.pid = a.pid AND locktype = 'advisory' AND granted
    WHERE backend_type = 'client backend' AND application_name !~ '^(labrun|Patroni)' ORDER BY 4, 1";
/// What is held for a shorter time belongs to a single request or job.
const LASTING: Duration = Duration::from_secs(2);
const LOOK_EVERY: Duration = Duration::from_secs(1);

/// The locks and listeners of one attempt.
pub(super) struct HoldingsWatch<'a> {
    harness: &'a Harness<'a>,
    /// Those that the application kept before the fault.
    pub before: Holdings,
    /// The sessions whose last statement was LISTEN at some look after the fault.
    have_listened: Mutex<Vec<Holder>>,
}

impl<'a> HoldingsWatch<'a> {
    /// `earlier` is a look from before the first requests, which have taken some seconds.
    pub async fn begin(harness: &'a Harness<'a>, earlier: &Holdings) -> Result<HoldingsWatch<'a>, Trouble> {
        let now = look(harness, true).await?;
        let mut before = now.kept_since(earlier);

        // An application that has only just started may not have had them at first.
        if before.count() < now.count() {
            harness.let_pass(&text!("поиск блокировок и LISTEN", "looking for locks and LISTEN"), LASTING).await;
            before = look(harness, true).await?.kept_since(&now);
        }
        Ok(HoldingsWatch { harness, before, have_listened: Mutex::default() })
    }

    /// Notes the new sessions that have just run LISTEN, before another statement hides that.
    pub async fn note_listeners(&self) {
        if self.before.listeners.is_empty() {
            return;
        }
        let Ok(now) = look(self.harness, false).await else { return };
        let mut known = self.have_listened();
        for listener in now.listeners {
            if !known.contains(&listener) {
                known.push(listener);
            }
        }
    }

    /// Waits until the leader has them all again. Returns those that it lacks, and the evidence.
    pub async fn until_restored(&self, patience: Duration) -> Result<(Holdings, Observation), Trouble> {
        let status = text!("ожидание блокировок и LISTEN", "waiting for locks and LISTEN");
        let mut wait = self.harness.wait(patience).every(LOOK_EVERY);
        let mut earlier = Holdings::default();
        loop {
            let now = match self.look_after_fault().await {
                Ok(now) => now,
                Err(_) if wait.again(&status).await => continue,
                Err(trouble) => return Err(trouble),
            };
            let lacking = self.before.lacking_in(&now, &earlier);
            if lacking.count() == 0 || !wait.again(&status).await {
                return Ok((lacking, observation(&self.before, &now)));
            }
            earlier = now;
        }
    }

    async fn look_after_fault(&self) -> Result<Holdings, Trouble> {
        let mut now = look(self.harness, !self.before.listeners.is_empty()).await?;
        for listener in self.have_listened().iter() {
            if now.sessions.contains(listener) && !now.listeners.contains(listener) {
                now.listeners.push(listener.clone());
            }
        }
        Ok(now)
    }

    fn have_listened(&self) -> MutexGuard<'_, Vec<Holder>> {
        self.have_listened.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// What the application's sessions on the leader have now. Without `notifies`, only their last statements show listeners.
pub(super) async fn look(harness: &Harness<'_>, notifies: bool) -> Result<Holdings, Trouble> {
    let world = harness.env.world;
    let leader = target::resolve("leader", world).await?.node;
    let answer = async { world.dial().open(&leader, 2 * QUESTION_LIMIT).await?.run(SESSIONS).await };
    let output = answer.await.map_err(|error| {
        Trouble::NotThere(text!(
            "не удалось прочитать сеансы и блокировки на {leader}: {error}",
            "the sessions and locks on {leader} could not be read: {error}"
        ))
    })?;

    let mut holdings = Holdings::default();
    for row in output.rows {
        add_row(&mut holdings, &leader, row);
    }
    if !notifies {
        return Ok(holdings);
    }

    let databases: BTreeSet<&String> = holdings.sessions.iter().map(|session| &session.database).collect();
    for database in databases {
        let login = Login { database: Some(database.clone()), ..Login::default() };
        let Ok(session) = world.dial().open_as(&leader, &login, 2 * QUESTION_LIMIT).await else { continue };
        let woken = woken_pids(&*session).await.unwrap_or_default();
        for holder in holdings.sessions.iter().filter(|holder| woken.contains(&holder.pid)) {
            if !holdings.listeners.contains(holder) {
                holdings.listeners.push(holder.clone());
            }
        }
    }
    Ok(holdings)
}

fn add_row(holdings: &mut Holdings, node: &str, row: Vec<Option<String>>) {
    let Ok([Some(pid), Some(user), Some(database), name, listens, key]) = <[Option<String>; 6]>::try_from(row) else {
        return; // The session is still logging in.
    };
    let Ok(pid) = pid.parse() else { return };
    let holder = Holder { node: node.to_owned(), pid, user, database, name: name.unwrap_or_default() };

    if let Some(key) = key {
        holdings.locks.push(Lock { holder: holder.clone(), key });
    }
    if holdings.sessions.contains(&holder) {
        return;
    }
    if listens.as_deref() == Some("t") {
        holdings.listeners.push(holder.clone());
    }
    holdings.sessions.push(holder);
}

fn observation(before: &Holdings, after: &Holdings) -> Observation {
    let mut rows = Vec::new();
    for (moment, holdings) in [("before", before), ("after", after)] {
        let locks = holdings.locks.iter().map(|lock| (&lock.holder, format!("advisory lock {}", lock.key)));
        let listeners = holdings.listeners.iter().map(|holder| (holder, "LISTEN".to_owned()));
        for (holder, what) in locks.chain(listeners) {
            rows.push(vec![moment.to_owned(), holder.node.clone(), holder.pid.to_string(), holder.name.clone(), what]);
        }
    }
    Observation {
        node: None,
        role: None,
        source: Source::Step { action: "locks".to_owned(), command: None },
        output: table::table(&["fault", "node", "pid", "application", "has"], &rows).trim_end().to_owned(),
        value: json!({"before": before.count(), "after": after.count()}),
        typed: TypedResult::Other,
    }
}
