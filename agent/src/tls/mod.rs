//! TLS: creates the rustls configurations from PEM files, for the REST server, for requests to other members, for
//! PostgreSQL and for ZooKeeper.
//!
//! Nothing is written to disk. Keys are decrypted in memory; keys and their passwords are never logged.

mod check;
mod ciphers;
mod client;
mod postgres;
mod server;

pub use labrun_tls::Error;
use labrun_tls::{pem, provider, trust};

pub use check::health_check;
pub use client::{client, etcd, zookeeper};
pub use pem::{certificates, key};
pub use postgres::postgres;
pub use server::server;

#[cfg(test)]
mod legacy_tests;
#[cfg(test)]
mod tests;
