//! labrun-agent: a PostgreSQL node agent, a drop-in for Patroni on ZooKeeper and etcd.
//!
//! The rules and the control loop are in the crate `labrun-agent-core`, which does no I/O.

pub mod agent;
mod allocator;
pub mod api;
pub mod cli;
pub mod clock;
pub mod ctl;
pub mod dcs;
pub mod first_process;
pub mod guard;
pub mod logging;
pub mod name_lookup;
pub mod postgres;
pub mod route;
mod task;
pub mod tls;
pub mod watchdog;

pub use labrun_agent_core::{
    cluster, config, connection, controller, decide, exit, haproxy, health_path, pgbouncer, table,
};
pub use labrun_etcd::base64;
pub use labrun_supervise as supervise;
