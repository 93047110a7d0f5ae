//! Records what a later promotion may expect of the archive.

use std::sync::Arc;
use std::time::Duration;

use tokio::sync::watch::Receiver;

use super::report;
use crate::config::Config;
use crate::decide::{Process, Server, View};
use crate::postgres::archive_end::expectation;

/// If each node has a separate archive, the search never succeeds, so it must become rare.
const LONGEST_INTERVAL: Duration = Duration::from_secs(600);

/// The server, if it has an archive and is the primary or streams.
fn joined_server(view: &View) -> Option<&Server> {
    if view.pg.process != Process::Up {
        return None;
    }
    let server = view.pg.server.as_ref()?;
    let has_archive = server.archive_recovery || view.settings.recovery.contains_key("restore_command");
    let has_joined = if server.in_recovery { server.is_streaming() } else { view.leads() };
    (has_archive && has_joined).then_some(server)
}

/// Once for each start and each promotion.
pub(super) async fn note_joins(configs: Receiver<Arc<Config>>, mut views: Receiver<Arc<View>>) {
    let role = |server: &Server| (server.start_time.clone(), server.in_recovery);
    let mut reported = None;
    let mut noted = None;
    loop {
        let is_due = |view: &Arc<View>| joined_server(view).is_some_and(|server| Some(role(server)) != noted);
        let Ok(view) = views.wait_for(is_due).await.map(|view| view.clone()) else { return };
        let Some(server) = joined_server(&view) else { continue };

        let data_dir = configs.borrow().data_dir.clone();
        report(&mut reported, expectation::note_joined(&data_dir, server).await);
        match reported {
            None => noted = Some(role(server)),
            Some(_) => tokio::time::sleep(view.settings.loop_wait).await,
        }
    }
}

/// The pauses double while the archive delivers nothing.
pub(super) async fn look_for_shared_archive(configs: Receiver<Arc<Config>>, mut views: Receiver<Arc<View>>) {
    let is_due = |view: &Arc<View>| view.job.is_none() && joined_server(view).is_some_and(Server::is_streaming);
    let mut interval = Duration::ZERO;
    while let Ok(view) = views.wait_for(is_due).await.map(|view| view.clone()) {
        let Some(server) = joined_server(&view) else { continue };
        let config = configs.borrow().clone();

        let search = Box::pin(expectation::look_for_leaders_file(&config, server));
        let is_found = matches!(tokio::time::timeout(view.settings.ttl, search).await, Ok(Ok(true)));
        let doubled = if is_found { Duration::ZERO } else { interval * 2 };
        interval = doubled.min(LONGEST_INTERVAL).max(view.settings.loop_wait);
        tokio::time::sleep(interval).await;
    }
}
