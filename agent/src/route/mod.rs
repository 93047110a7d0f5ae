//! `labrun-agent route`: informs HAProxy about a new leader at once.
//!
//! By itself, HAProxy notices a new leader after `rise` health checks, and the end of the old one after `fall`, which takes
//! several seconds. This program watches the cluster's keys. When they change, it immediately sends the requests of
//! HAProxy's health checks itself, and writes the results to HAProxy's runtime socket. HAProxy continues its own checks. So
//! they correct a wrong result, and determine everything if this program does not run.
//!
//! It changes only servers that are members of the cluster (`members.rs`), and only as their own health check would
//! (`haproxy::health`, `router.rs`).
//!
//! With `--pgbouncer` it also, or only, holds the clients of a PgBouncer while the leader changes (`pooler`).

mod beside;
mod error;
mod inform;
mod keys;
mod members;
mod notices;
mod options;
mod pooler;
mod probe;
mod proxy;
mod router;
mod socket;
mod source;
#[cfg(test)]
mod testing;
mod watch;

use std::future::pending;

use tokio::sync::mpsc::channel;

pub use error::Error;
pub use options::Options;

use crate::config;
use inform::Informer;
use pooler::{Conductor, OwnProxy};
use probe::Probes;
use proxy::Proxy;
use source::Source;

/// Runs until the process is stopped, or until its parent has ended.
pub fn run(options: &Options) -> Result<(), Error> {
    if let Some(haproxy) = options.beside {
        return beside::keep(haproxy);
    }
    if let Some(parent) = options.child_of
        && !beside::follow(parent)?
    {
        return Ok(());
    }
    let runtime = || tokio::runtime::Builder::new_current_thread().enable_all().build();
    if let (Some(pooler), Some(record), Some(hold)) = (options.pooler(), &options.record, &options.release) {
        return runtime()?.block_on(pooler::releaser::run(&pooler, record, hold));
    }
    let (cluster, warnings) = config::cluster(&options.config.clone().unwrap_or_default(), std::env::vars())?;
    warnings.iter().for_each(|warning| tracing::warn!("{warning}"));
    let (sender, events) = channel(64);
    let source = |path| Source { path, socket: options.socket.clone(), sections: options.sections.clone() };
    let (mut informer, mut own_proxy) = (None, None);
    if let Some(source) = options.haproxy().map(source) {
        let (proxy, probes) = (Proxy::open(source.clone())?, Probes::new(&cluster.peers)?);
        informer = Some(Informer::new(&cluster.scope, proxy, probes, sender.clone()));
        own_proxy = Some(OwnProxy { source, informer: sender.clone() });
    }
    let conductor = options.pooler().map(|pooler| Conductor::new(&pooler, &cluster, own_proxy)).transpose()?;
    if !options.program.is_empty() {
        return Err(beside::start(&options.program));
    }
    let runtime = runtime()?;
    let done = runtime.block_on(async {
        let (publisher, views) = tokio::sync::watch::channel(None);
        crate::task::spawn(watch::watch(cluster, publisher));
        let inform = async {
            let Some(informer) = informer else { return pending().await };
            crate::task::spawn(inform::forward(views.clone(), sender));
            informer.run(events).await
        };
        let conduct = async {
            let Some(conductor) = conductor else { return pending().await };
            conductor.run(views.clone()).await
        };
        // Neither waits while the other does, so a PgBouncer that hangs does not delay HAProxy.
        tokio::select! {
            never = inform => match never {},
            done = conduct => done,
        }
    });
    // A name lookup that hangs must not delay the end.
    runtime.shutdown_background();
    done
}
