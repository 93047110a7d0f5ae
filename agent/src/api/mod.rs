//! The REST API, with Patroni's routes and answers. Requests are answered from the agent's last view and do not wait
//! for the database. The one exception is a request for WAL positions from another member, which may briefly wait for a
//! new query of PostgreSQL.

mod access;
mod answer;
mod change;
mod connections;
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

use serde_json::{Map, Value};
use tokio::sync::{mpsc, oneshot, watch};

pub use answer::{Answer, Body, answer};
pub use listener::bind;
pub use server::{Rest, serve};

use crate::cluster::{Failover, Lsn};
use crate::decide::View;
use crate::decide::failsafe::Call;
use crate::decide::requests::{Filter, ScheduledRestart};
use crate::decide::takeover;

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
    /// Reload the configuration, like SIGHUP.
    Reload,
    /// Apply a patch to the dynamic configuration. The answer is the new configuration, or `None` if another client
    /// changed it at the same time.
    PatchConfig(Map<String, Value>, oneshot::Sender<Option<String>>),
    /// Replace the dynamic configuration regardless of its current contents.
    ReplaceConfig(Map<String, Value>, oneshot::Sender<Option<String>>),
    /// Request a switchover or failover through the failover key.
    Failover(Failover, oneshot::Sender<bool>),
    /// Delete a scheduled switchover from the failover key. The answer is `None` if there is none, and false if another
    /// client changed the key at the same time.
    CancelSwitchover(oneshot::Sender<Option<bool>>),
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
