//! The REST API, with Patroni's routes and answers. Requests are answered from the agent's last view and do not wait
//! for the database. The one exception is a request for WAL positions from another member, which may briefly wait for a
//! new query of PostgreSQL. Requests that read or change the cluster's keys first wait for a current view (`current.rs`).

mod access;
mod answer;
mod change;
mod connections;
mod current;
mod health;
mod http;
mod listener;
pub mod lists;
mod metrics;
pub mod peers;
pub mod poolers;
mod read;
mod restart;
mod schedule;
mod server;
pub mod status;
mod switchover;

use std::sync::Arc;

use tokio::sync::{mpsc, oneshot, watch};

pub use answer::{Answer, Body, answer};
pub use listener::bind;
pub use server::{Rest, serve};

use crate::cluster::{Cluster, Lsn};
use crate::decide::failsafe::Call;
use crate::decide::requests::{Filter, ScheduledRestart};
use crate::decide::takeover;
use crate::decide::{View, Write};

/// "Loop Detected": the status with which an agent answers its own search for another node with its name.
pub const OWN_REQUEST: u16 = 508;
/// The status of `POST /archive` if `restore_command` fails. The body has the reason.
pub const ARCHIVE_FAILS: u16 = 412;

/// Data shared between the request handlers and the agent's main loop.
#[derive(Clone)]
pub struct Shared {
    /// The last view.
    pub view: watch::Receiver<Arc<View>>,
    /// Requests to the main loop.
    pub requests: mpsc::Sender<Request>,
    pub scope: String,
    /// How to connect to other members.
    pub peers: watch::Receiver<peers::Access>,
    pub poolers: poolers::Poolers,
}

/// Requests from the REST API to the main loop.
#[derive(Debug)]
pub enum Request {
    /// Query PostgreSQL now.
    Observe,
    /// Ask the archive for a free timeline. The answer is an error if it fails.
    AskArchive(crate::postgres::free_timeline::LeadersArchive, oneshot::Sender<Result<(), String>>),
    /// Reload the configuration, like SIGHUP. The sender is dropped when that is done.
    Reload(oneshot::Sender<()>),
    /// Read the keys as they are now. There is no answer if that fails.
    ReadKeys(oneshot::Sender<Arc<Cluster>>),
    /// Write a key. The answer is true if it is stored.
    Write(Box<Write>, oneshot::Sender<bool>),
    /// Answer when the view contains the effects of all earlier requests.
    Publish(oneshot::Sender<()>),
    /// A leader that has lost the connection to the DCS asks whether we accept it as the leader. The answer is our WAL
    /// position, or the reason for a rejection.
    Failsafe(Call, oneshot::Sender<Result<Option<Lsn>, &'static str>>),
    /// Early takeover: the leader asks this standby to wait.
    WaitForLeader(takeover::Request, oneshot::Sender<takeover::Readiness>),
    /// Restart PostgreSQL. The answer is sent when it has restarted, or contains the reason for a failure.
    Restart(Filter, oneshot::Sender<Result<(), String>>),
    /// The answer is false if another restart is already scheduled.
    ScheduleRestart(ScheduledRestart, oneshot::Sender<bool>),
    /// The answer is false if no restart is scheduled.
    CancelRestart(oneshot::Sender<bool>),
    /// Replace the data directory with a new copy. The answer is the reason if that is not possible.
    Reinitialize { force: bool, from_leader: bool, answer: oneshot::Sender<Option<String>> },
}
