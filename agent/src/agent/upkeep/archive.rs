//! Records what a later promotion may expect of the archive, and keeps an archive that hangs from holding up a start.

use std::sync::Arc;
use std::time::Duration;

use tokio::sync::watch::Receiver;

use super::report;
use crate::config::Config;
use crate::decide::{self, Process, Server, View, WalSource};
use crate::postgres::archive_end::expectation;
use crate::postgres::hung_call::HangWatch;
use crate::postgres::postmaster;

/// Each search fetches a WAL file, so it must become rare.
const LONGEST_INTERVAL: Duration = Duration::from_secs(600);
/// Each check for a call that hangs reads all of /proc.
const HANG_CHECK_INTERVAL: Duration = Duration::from_millis(250);

/// The server, if it is the primary or streams.
fn joined_server(view: &View) -> Option<&Server> {
    if view.pg.process != Process::Up {
        return None;
    }
    let server = view.pg.server.as_ref()?;
    let follows_a_leader = server.is_streaming() && view.facts.archive.wal_source == WalSource::Leader;
    let has_joined = if server.in_recovery { follows_a_leader } else { view.leads() };
    has_joined.then_some(server)
}

fn streams_with_an_archive(view: &View) -> bool {
    let Some(server) = joined_server(view) else { return false };
    let has_archive = server.archive_recovery || view.settings.recovery.contains_key("restore_command");
    has_archive && server.is_streaming()
}

/// Once for each start and each promotion, and after a promotion that has given up. Also without an archive: otherwise the
/// label of its base backup would mark a standby as an unfinished restore at every later start.
pub(super) async fn note_joins(configs: Receiver<Arc<Config>>, mut views: Receiver<Arc<View>>) {
    let role = |server: &Server| (server.start_time.clone(), server.in_recovery);
    let mut reported = None;
    let mut noted = None;
    loop {
        let is_due = |view: &Arc<View>| match joined_server(view) {
            Some(server) => Some(role(server)) != noted,
            None => noted.is_some() && view.facts.archive.wal_source == WalSource::Archive,
        };
        let Ok(view) = views.wait_for(is_due).await.map(|view| view.clone()) else { return };
        let Some(server) = joined_server(&view) else {
            noted = None;
            continue;
        };

        let data_dir = configs.borrow().data_dir.clone();
        report(&mut reported, expectation::note_joined(&data_dir, server).await);
        match reported {
            None => noted = Some(role(server)),
            Some(_) => tokio::time::sleep(view.settings.loop_wait).await,
        }
    }
}

/// The pauses double.
pub(super) async fn look_for_shared_archive(configs: Receiver<Arc<Config>>, mut views: Receiver<Arc<View>>) {
    let is_due = |view: &Arc<View>| view.job.is_none() && streams_with_an_archive(view);
    let mut interval = Duration::ZERO;
    while let Ok(view) = views.wait_for(is_due).await.map(|view| view.clone()) {
        let Some(server) = joined_server(&view) else { continue };
        let config = configs.borrow().clone();

        let search = Box::pin(expectation::look_for_leaders_file(&config, server));
        // The next search makes up for one that fails.
        let _ = tokio::time::timeout(view.settings.ttl, search).await;
        interval = (interval * 2).min(LONGEST_INTERVAL).max(view.settings.loop_wait);
        tokio::time::sleep(interval).await;
    }
}

/// A standby asks the archive before it accepts connections, even for WAL that it has written itself.
pub(super) async fn end_hung_calls_of_starts(configs: Receiver<Arc<Config>>, mut views: Receiver<Arc<View>>) {
    while let Ok(view) = views.wait_for(|view| decide::may_start_without_archive(view)).await.map(|view| view.clone()) {
        let data_dir = configs.borrow().data_dir.clone();
        let mut watch = HangWatch::new(&data_dir, &view.settings);
        loop {
            tokio::time::sleep(HANG_CHECK_INTERVAL).await;
            if !decide::may_start_without_archive(&views.borrow()) {
                break;
            }
            if let Some(pid) = postmaster::running(&data_dir) {
                watch.end_hung_call(pid, "the start").await;
            }
        }
    }
}
