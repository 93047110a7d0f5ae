//! A client for etcd 3.4 and later. It uses the JSON gateway, which every etcd server has on its client port.

mod addresses;
mod answer;
pub mod base64;
mod client;
mod connection;
mod discovery;
mod dns;
mod hedging;
mod keys;
mod servers;
mod unusable;
mod watch;

use std::sync::{Mutex, MutexGuard, PoisonError};

use thiserror::Error;

pub use addresses::addresses;
pub use answer::{DENIED, number, term};
pub use client::{Client, Repeat, Tls};
pub use connection::not_connected;
pub use keys::{Key, below, keys};
pub use labrun_formats::config::{Domain, Endpoint, Etcd as Settings};
pub use watch::Watch;

/// Why a request failed.
#[derive(Debug, Error)]
pub enum Error {
    /// No server could be used, for these reasons.
    #[error("{0}")]
    Unavailable(String),
    #[error("the lease has expired")]
    Expired,
    #[error("etcd rejects the request: {0}")]
    Rejected(String),
    #[error("etcd requires a login: check `etcd3.username` and `etcd3.password` ({0})")]
    Login(String),
    /// TLS cannot be configured.
    #[error("{0}")]
    Tls(String),
}

fn locked<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}
