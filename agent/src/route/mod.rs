//! `labrun-agent route`: informs HAProxy about a new leader at once.
//!
//! By itself, HAProxy notices a new leader after `rise` health checks, and the end of the old one after `fall`, which takes
//! several seconds. This program watches the cluster's keys. When they change, it immediately sends the requests of
//! HAProxy's health checks itself, and writes the results to HAProxy's runtime socket. HAProxy continues its own checks. So
//! they correct a wrong result, and determine everything if this program does not run.

mod beside;
mod error;
mod probe;
mod proxy;
mod router;
mod watch;

use std::convert::Infallible;
use std::ffi::OsString;
use std::path::PathBuf;

use tokio::sync::mpsc::{Receiver, Sender, channel};

pub use error::Error;

use crate::api::peers::Access;
use crate::{clock, config};
use probe::Answer;
use proxy::{Proxy, Source};
use router::{Router, View};

/// The files that describe the cluster and its HAProxy.
pub struct Options {
    /// A configuration of Patroni. Only `scope`, `namespace`, `ctl` and the section of the DCS are used.
    pub config: PathBuf,
    /// HAProxy's configuration.
    pub haproxy: PathBuf,
    /// HAProxy's runtime socket [default: the first one with `level admin` in its configuration].
    pub socket: Option<PathBuf>,
    /// The sections to inform HAProxy about [default: all whose health checks use the REST API of the nodes].
    pub sections: Vec<String>,
    /// HAProxy's program and its arguments, if it is started too.
    pub program: Vec<OsString>,
    /// HAProxy's process, if this one only keeps the informing process running.
    pub beside: Option<i32>,
    /// The process that keeps this one running.
    pub parent: Option<i32>,
}

/// What wakes the loop.
enum Event {
    /// The cluster's keys have changed, or cannot be read.
    View(View),
    /// The server with this index has answered a request of this series.
    Answer { series: u64, server: usize, answer: Answer },
}

/// Runs until the process is stopped, or until its parent has ended.
pub fn run(options: &Options) -> Result<(), Error> {
    if let Some(haproxy) = options.beside {
        return beside::keep(haproxy);
    }
    if let Some(parent) = options.parent
        && !beside::follow(parent)?
    {
        return Ok(());
    }
    let (cluster, warnings) = config::cluster(&options.config, std::env::vars())?;
    warnings.iter().for_each(|warning| tracing::warn!("{warning}"));
    let source =
        Source { path: options.haproxy.clone(), socket: options.socket.clone(), sections: options.sections.clone() };
    let proxy = Proxy::open(source)?;
    let access = Access::new(&cluster.peers)?;
    if !options.program.is_empty() {
        return Err(beside::start(&options.program));
    }
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build()?;
    runtime.block_on(async {
        let (sender, events) = channel(64);
        crate::task::spawn(watch::watch(cluster, sender.clone()));
        match route(proxy, access, sender, events).await {}
    })
}

async fn route(mut proxy: Proxy, access: Access, sender: Sender<Event>, mut events: Receiver<Event>) -> Infallible {
    let mut router = Router::new(proxy.servers(), clock::now());
    let mut next = Some(clock::now());
    loop {
        let now = clock::now();
        if next.is_some_and(|next| next <= now) {
            for (server, target) in router.servers().iter().enumerate() {
                let (target, access, sender) = (target.clone(), access.clone(), sender.clone());
                let series = router.series();
                crate::task::spawn(async move {
                    let answer = probe::ask(&access, &target).await;
                    let _ = sender.send(Event::Answer { series, server, answer }).await;
                });
            }
            next = router.pause(now).map(|pause| now + pause);
        }
        let event = match next {
            Some(next) => tokio::time::timeout(now.until(next), events.recv()).await.ok(),
            None => Some(events.recv().await),
        };
        let reports = match event.flatten() {
            None => continue,
            Some(Event::View(view)) => {
                if view == *router.view() {
                    continue;
                }
                // HAProxy may have been reloaded with another configuration.
                if let Some(servers) = proxy.reload() {
                    router.replace(servers);
                }
                next = Some(clock::now());
                router.see(view, clock::now())
            }
            Some(Event::Answer { series, server, answer }) => router.answered(series, server, answer),
        };
        for report in reports {
            proxy.report(&report).await;
        }
    }
}
