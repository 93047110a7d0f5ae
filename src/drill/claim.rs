//! Keeps a second drill away from a cluster, wherever it runs.
//!
//! A drill holds an advisory lock on every member, so a fault of one does not free the cluster, and nothing is left if
//! labrun dies. `pg_locks` shows it to every user in every database. The lock belongs to a transaction, which is renewed
//! each second: that works through a pooler, too, and lets the server end the session of a machine that has vanished.

use std::hash::{BuildHasher, RandomState};
use std::net::SocketAddr;
use std::time::Duration;

use futures_util::future::join_all;
use labrun_deploy::Deployment;
use labrun_observe::{Sql, SqlError, SqlOutput, sql};
use labrun_topology::Credentials;
use tokio::sync::watch;
use tokio::task::JoinSet;

use super::DrillError;
use super::rest::LIMIT;

const KEY: (u32, u32) = (u32::from_be_bytes(*b"labr"), u32::from_be_bytes(*b"dril"));
const RENEWAL: Duration = Duration::from_secs(1);

/// The locks of a running drill. They are released when it is dropped.
#[derive(Debug)]
pub(crate) struct Claim {
    /// For each member, the other drill that has its lock.
    rivals: watch::Receiver<Vec<Option<String>>>,
    _renewals: JoinSet<()>,
}

/// The query for the holders other than the drill with this name, whose own broken session can linger.
fn others(name: &str) -> String {
    format!(
        "SELECT concat_ws('@', usename, host(client_addr)) FROM pg_locks JOIN pg_stat_activity USING (pid) \
         WHERE locktype = 'advisory' AND (classid, objid) = {KEY:?} AND objsubid = 2 AND application_name <> '{name}'"
    )
}

fn holder(output: &SqlOutput) -> Option<String> {
    Some(output.rows.first()?.first()?.as_deref()?.replace(char::is_control, " "))
}

/// Fails if a member shows that a drill is running. It takes no lock.
pub(crate) async fn check_free(deployment: &Deployment) -> Result<(), DrillError> {
    let question = others("");
    let asked =
        deployment.postgres_nodes().map(|node| sql::once(node.main, deployment.credentials(), LIMIT / 2, &question));
    join_all(asked).await.iter().flatten().find_map(holder).map_or(Ok(()), |holder| Err(DrillError::Busy { holder }))
}

/// The lock on one member.
struct Lock {
    address: SocketAddr,
    credentials: Credentials,
    name: String,
    session: Option<Sql>,
}

impl Lock {
    /// Takes the lock, or takes it again. Returns the other drill that has it.
    async fn renew(&mut self) -> Result<Option<String>, SqlError> {
        let (session, end) = match self.session.take() {
            Some(session) => (session, "COMMIT; "),
            None => (Sql::connect(self.address, &self.credentials, LIMIT).await?, ""),
        };
        // At this level, an idle transaction has no snapshot, so it holds back neither vacuum nor replay.
        let statements = format!(
            "{end}BEGIN ISOLATION LEVEL READ COMMITTED READ ONLY; SET LOCAL application_name = '{}'; \
             SET LOCAL idle_in_transaction_session_timeout = '50s'; SELECT pg_try_advisory_xact_lock{KEY:?}; {}",
            self.name,
            others(&self.name)
        );
        let rival = holder(&session.run(&statements).await?);
        // In another database the lock was granted all the same, and must not be kept.
        self.session = rival.is_none().then_some(session);
        Ok(rival)
    }
}

impl Claim {
    /// Locks the members with these names and addresses.
    pub async fn take(mut members: Vec<(String, SocketAddr)>, credentials: &Credentials) -> Result<Claim, DrillError> {
        // In one order, so that of two drills that start together, one gets all locks.
        members.sort();
        let name = format!("labrun drill {:x}", RandomState::new().hash_one(std::process::id()));
        let (seen, rivals) = watch::channel(vec![None; members.len()]);
        let mut renewals = JoinSet::new();
        for (at, (server, address)) in members.into_iter().enumerate() {
            let mut lock = Lock { address, credentials: credentials.clone(), name: name.clone(), session: None };
            let unreachable = |error: SqlError| DrillError::SqlUnreachable { server, why: error.to_string() };
            if let Some(holder) = lock.renew().await.map_err(unreachable)? {
                return Err(DrillError::Busy { holder });
            }
            let seen = seen.clone();
            renewals.spawn(async move {
                loop {
                    tokio::time::sleep(RENEWAL).await;
                    let rival = lock.renew().await.unwrap_or_default();
                    seen.send_modify(|rivals| rivals[at] = rival);
                }
            });
        }
        Ok(Claim { rivals, _renewals: renewals })
    }

    /// Ends when another drill has all locks, because this one was suspended or cut off until they expired.
    pub async fn lost(&self) -> DrillError {
        let mut rivals = self.rivals.clone();
        let all = rivals.wait_for(|rivals| rivals.iter().all(Option::is_some)).await;
        DrillError::Busy { holder: all.ok().and_then(|all| all.first()?.clone()).unwrap_or_default() }
    }
}
