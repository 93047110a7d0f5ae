//! etcd 3.4 or later, through its JSON gateway.
//!
//! The session is an etcd lease: the member key and the leader key are attached to it, and etcd deletes them when it
//! expires.
//!
//! # Until when the lease is certain to exist
//! The leader of the etcd cluster counts a keep-alive from when it received it, which is after we have sent it. So the
//! lease exists at least until *the time at which the keep-alive was sent + TTL*. A new leader of the etcd cluster first
//! extends all leases by their full TTL (`Promote` in etcd's `lessor.go`), so a change of the leader only makes a lease
//! last longer, but not if it happened *before* our keep-alive: a former leader that does not know about the new one, for
//! example because its disk hangs, still accepts keep-alives, and the new leader does not learn about them
//! (etcd issue 15247).
//!
//! A keep-alive therefore counts only if a linearizable read after it shows that there was no newer leader yet. Each
//! answer contains the term of the last entry that its server has applied:
//!
//! - The answer to a keep-alive is prepared before the lease is renewed, so the renewing leader has the same term as the
//!   answer or a later one.
//! - A linearizable read needs a quorum that confirms the newest leader. This leader has committed an entry in its own
//!   term, and the server has applied it before it answers. So there was no leader with a later term than that of the
//!   answer.
//!
//! If both terms are the same, the newest leader has renewed the lease. [`Store::snapshot`] reads the keys anyway, so this
//! needs no additional request.
//!
//! The client may send either request to several servers. The time is taken before the first keep-alive is sent, the term
//! is that of the answer which is used, and every read is sent after this answer. The other keep-alives can only extend
//! the lease.
//!
//! Servers before 3.4.31 and 3.5.13 have another fault, which no client can prevent: a former leader whose disk was
//! hanging may delete leases that the new leader has renewed.

mod changes;
mod snapshot;
mod transaction;
mod write;

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicI64, Ordering};
use std::time::Duration;

use labrun_etcd::{Client, Repeat, number};
use rustls::ClientConfig;
use serde_json::{Value, json};
use thiserror::Error;
use tokio::sync::watch;

pub use changes::follow;

use crate::cluster::Paths;
use crate::config::Etcd;

/// Why a key could not be read or written.
#[derive(Debug, Error)]
pub enum Error {
    #[error(transparent)]
    Client(#[from] labrun_etcd::Error),
    #[error("etcd's leader has just changed")]
    NewLeader,
    /// Another client was faster: the key has changed.
    #[error("{key} has been changed by another client")]
    Conflict { key: String },
}

/// An open session.
#[derive(Clone)]
pub struct Store {
    pub(super) client: Arc<Client>,
    lease: Arc<Lease>,
    paths: Paths,
    name: String,
    /// Our lease owned the leader key when it was last read or written.
    leads: Arc<AtomicBool>,
    /// The latest revision of the store that this session has seen.
    revision: Arc<AtomicI64>,
}

/// An etcd lease. It is revoked when this is dropped.
struct Lease {
    id: i64,
    ttl: Duration,
    client: Arc<Client>,
    /// etcd does not know this lease any more.
    has_expired: watch::Sender<bool>,
    /// Do not end the lease when this is dropped.
    is_left: AtomicBool,
}

/// How long the end of a session may take.
const CLOSE: Duration = Duration::from_secs(1);

impl Store {
    /// Opens a session for a lease of `ttl`. `former` is the client of the previous session.
    pub async fn open(
        settings: &Etcd,
        paths: &Paths,
        name: &str,
        ttl: Duration,
        former: Option<&Client>,
    ) -> Result<Store, Error> {
        let client = Arc::new(Client::new(settings, tls, ttl, former)?);
        // A lease that is granted twice does no harm: nothing is attached to it, and it expires.
        let granted = client.call("lease/grant", &json!({"TTL": ttl.as_secs()}), Repeat::Always).await?;
        let lease = Lease {
            id: number(&granted["ID"]),
            ttl: Duration::from_secs(number(&granted["TTL"]).unsigned_abs()),
            client: client.clone(),
            has_expired: watch::Sender::new(false),
            is_left: AtomicBool::new(false),
        };
        let (paths, name, revision) = (paths.clone(), name.to_owned(), Arc::default());
        let store = Store { client, lease: Arc::new(lease), paths, name, leads: Arc::default(), revision };
        store.note_revision(&granted);
        Ok(store)
    }

    /// For a client that owns no key. It also works while etcd is full, when no lease is granted.
    pub fn without_lease(settings: &Etcd, paths: &Paths, ttl: Duration) -> Result<Store, Error> {
        let client = Arc::new(Client::new(settings, tls, ttl, None)?);
        let (has_expired, is_left) = (watch::Sender::new(false), AtomicBool::new(true));
        let lease = Arc::new(Lease { id: 0, ttl, client: client.clone(), has_expired, is_left });
        Ok(Store {
            client,
            lease,
            paths: paths.clone(),
            name: String::new(),
            leads: Arc::default(),
            revision: Arc::default(),
        })
    }

    /// Deletes all keys of the cluster.
    pub async fn remove(&self) -> Result<(), Error> {
        self.client.call("kv/deleterange", &labrun_etcd::below(&self.paths.key("")), Repeat::Never).await?;
        Ok(())
    }

    pub fn session(&self) -> i64 {
        self.lease.id
    }

    /// The granted TTL.
    pub fn timeout(&self) -> Duration {
        self.lease.ttl
    }

    pub fn abandon(self) {
        self.lease.is_left.store(true, Ordering::Relaxed);
    }

    pub async fn close(self) {
        self.lease.is_left.store(true, Ordering::Relaxed);
        let _ = tokio::time::timeout(CLOSE, revoke(&self.client, self.lease.id)).await;
    }

    /// Remembers the revision of an answer, and returns it.
    fn note_revision(&self, answer: &Value) -> i64 {
        let revision = number(&answer["header"]["revision"]);
        self.revision.fetch_max(revision, Ordering::Relaxed);
        revision
    }

    /// Passes a result on. If etcd does not know our lease any more, the session has ended.
    fn noted<T>(&self, result: Result<T, Error>) -> Result<T, Error> {
        if matches!(result, Err(Error::Client(labrun_etcd::Error::Expired))) {
            self.lease.has_expired.send_replace(true);
        }
        result
    }
}

impl Drop for Lease {
    fn drop(&mut self) {
        if self.is_left.load(Ordering::Relaxed) || *self.has_expired.borrow() {
            return;
        }
        if let Ok(runtime) = tokio::runtime::Handle::try_current() {
            let (client, id) = (self.client.clone(), self.id);
            runtime.spawn(async move { revoke(&client, id).await });
        }
    }
}

/// Ends a lease. If this fails, the lease expires.
async fn revoke(client: &Client, id: i64) {
    let revoked = client.call("lease/revoke", &json!({"ID": id.to_string()}), Repeat::Always).await;
    if let Err(error) = revoked {
        tracing::debug!("the lease {id:#x} was not revoked: {error}");
    }
}

fn tls(settings: &Etcd) -> Result<Arc<ClientConfig>, String> {
    crate::tls::etcd(settings).map_err(|error| error.to_string())
}
