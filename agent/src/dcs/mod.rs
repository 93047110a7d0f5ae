//! The connection to the DCS: consistent snapshots of the cluster's keys, compare-and-set writes, and a session that owns
//! some of the keys. They disappear when the session ends.
//!
//! A snapshot also says until when the session, and with it the lease, is certain to exist. Each store determines this in
//! its own way: see `zookeeper` and `etcd`.

mod etcd;
pub mod keys;
mod session;
pub mod visit;
mod zookeeper;

use std::time::Duration;

use thiserror::Error;

pub use session::{Event, keep_session};

use crate::clock::Moment;
use crate::cluster::Cluster;
use crate::decide::Write;

/// Why a key could not be read or written.
#[derive(Debug, Error)]
pub enum Error {
    #[error(transparent)]
    ZooKeeper(#[from] zookeeper::Error),
    #[error(transparent)]
    Etcd(#[from] etcd::Error),
}

/// An open session of the DCS.
#[derive(Clone)]
pub enum Store {
    ZooKeeper(zookeeper::Store),
    Etcd(etcd::Store),
}

/// A consistent snapshot, and the time until which our session is certain to exist.
pub struct Snapshot {
    pub cluster: Cluster,
    pub session_until: Moment,
}

/// Results of a write that only the writer knows.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Written {
    Done,
    /// The initialize key was created by this node, in this transaction.
    Initialize {
        created: i64,
    },
}

impl Store {
    /// The number of the session, which the keys that it owns contain.
    pub fn session(&self) -> i64 {
        match self {
            Store::ZooKeeper(store) => store.session(),
            Store::Etcd(store) => store.session(),
        }
    }

    /// How long the session certainly exists after an answered request.
    pub fn timeout(&self) -> Duration {
        match self {
            Store::ZooKeeper(store) => store.timeout(),
            Store::Etcd(store) => store.timeout(),
        }
    }

    /// Reads the cluster's keys and extends the session. `members` were found last time, and `leads` means that this node
    /// had the lease then: with this information, fewer requests are needed.
    pub async fn snapshot(&self, members: Vec<String>, leads: bool) -> Result<Snapshot, Error> {
        Ok(match self {
            Store::ZooKeeper(store) => store.snapshot(members, leads).await?,
            Store::Etcd(store) => store.snapshot().await?,
        })
    }

    /// Reads the cluster's keys, with every write that any server has confirmed so far. It says nothing about the lease.
    pub async fn current(&self, members: Vec<String>) -> Result<Cluster, Error> {
        Ok(match self {
            Store::ZooKeeper(store) => store.current(members).await?,
            Store::Etcd(store) => store.current().await?,
        })
    }

    /// Writes a key. If the result is uncertain (no answer, or another client was faster), an error is returned, and the
    /// caller reads the keys again.
    pub async fn write(&self, write: &Write) -> Result<Written, Error> {
        Ok(match self {
            Store::ZooKeeper(store) => store.write(write).await?,
            Store::Etcd(store) => store.write(write).await?,
        })
    }

    /// Leaves the session open, so that the keys that it owns remain until it expires after the end of this process.
    pub fn abandon(self) {
        match self {
            Store::ZooKeeper(store) => store.abandon(),
            Store::Etcd(store) => store.abandon(),
        }
    }

    /// Ends the session, which removes the keys that it owns. Dropping a store does this too, but without waiting.
    pub async fn close(self) {
        match self {
            Store::ZooKeeper(store) => store.close().await,
            Store::Etcd(store) => store.close().await,
        }
    }
}
