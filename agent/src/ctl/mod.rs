//! `labrun-agent ctl`, which replaces patronictl 5.0: it reads the cluster's keys, and sends requests to its members.

mod edit;
mod error;
mod format;
mod handover;
mod libpq;
mod list;
mod members;
mod obstacles;
mod operate;
mod options;
mod pause;
mod query;
mod remote;
mod restart;
mod standby;
mod terminal;
mod time;
mod yaml;

use std::ffi::OsString;

use clap::Parser;

pub use options::Options;

use crate::exit;
use error::Error;
use options::Command;
use remote::Remote;

/// Started under this name, the program is `labrun-agent ctl`.
pub const NAME: &str = "patronictl";

/// Runs the command line of a program that was started as [`NAME`].
pub fn main(arguments: impl Iterator<Item = OsString>) -> u8 {
    run(Options::parse_from(arguments))
}

/// Runs a command and returns its exit code.
pub fn run(options: Options) -> u8 {
    let done = match tokio::runtime::Builder::new_current_thread().enable_all().build() {
        Ok(runtime) => {
            let done = runtime.block_on(perform(&options));
            // A lookup of a name that hangs must not delay the end.
            runtime.shutdown_background();
            done
        }
        Err(error) => Err(Error::Io { what: "start".into(), source: error }),
    };
    match done {
        Ok(()) | Err(Error::OutputClosed) => return exit::OK,
        Err(Error::Reported) => {}
        Err(Error::Aborted) => terminal::warn("Aborted!"),
        Err(error) => terminal::warn(&format!("Error: {error}")),
    }
    exit::FAILURE
}

/// An environment variable. An empty one counts as unset.
fn variable(name: &str) -> Option<OsString> {
    std::env::var_os(name).filter(|value| !value.is_empty())
}

async fn perform(options: &Options) -> Result<(), Error> {
    if options.group.is_some() || variable("PATRONI_CITUS_GROUP").is_some() {
        return Err(Error::refused(
            "--group and PATRONI_CITUS_GROUP are for Citus, which labrun-agent does not support",
        ));
    }
    let remote = |name: Option<&String>| Remote::new(options, name.map(String::as_str));
    let several = |names: &[String]| match names {
        [] => Ok(vec![remote(None)?]),
        names => names.iter().map(|name| remote(Some(name))).collect(),
    };
    match &options.command {
        Command::List(list) => list::watch(&several(&list.clusters)?, list).await,
        Command::Topology { clusters, watch } => list::topology(&several(clusters)?, watch).await,
        Command::History { cluster, format } => list::history(&remote(cluster.as_ref())?, *format).await,
        Command::ShowConfig { cluster } => edit::show(&remote(cluster.as_ref())?).await,
        Command::EditConfig(edit) => edit::edit(&remote(edit.cluster.as_ref())?, edit).await,
        Command::Switchover(it) => handover::switchover(&remote(it.failover.cluster.as_ref())?, it).await,
        Command::Failover(it) => handover::failover(&remote(it.cluster.as_ref())?, it).await,
        Command::Restart(it) => restart::restart(&remote(Some(&it.members.cluster))?, it).await,
        Command::Reload(it) => operate::reload(&remote(Some(&it.cluster))?, it).await,
        Command::Reinit(it) => operate::reinit(&remote(Some(&it.cluster))?, it).await,
        Command::Pause(it) => pause::set(&remote(it.cluster.as_ref())?, true, it.wait).await,
        Command::Resume(it) => pause::set(&remote(it.cluster.as_ref())?, false, it.wait).await,
        Command::Flush(it) => restart::flush(&remote(Some(&it.cluster))?, it).await,
        Command::Remove { cluster, format } => operate::remove(&remote(Some(cluster))?, *format).await,
        Command::Dsn(it) => query::dsn(&remote(it.cluster.as_ref())?, it).await,
        Command::Query(it) => query::query(&remote(it.server.cluster.as_ref())?, it).await,
        Command::Version { cluster, members } => {
            terminal::say(format!("{NAME} version {}", crate::cluster::PATRONI_VERSION))?;
            let Some(cluster) = cluster else { return Ok(()) };
            operate::versions(&remote(Some(cluster))?, members).await
        }
        Command::PromoteCluster { cluster, force } => standby::change(&remote(cluster.as_ref())?, None, *force).await,
        Command::DemoteCluster(it) => standby::demote(&remote(it.cluster.as_ref())?, it).await,
    }
}
