//! Repairs and records beside a running PostgreSQL. No decision depends on them, so the controller does not know them.

mod archive;
mod passwords;

use std::sync::Arc;

use tokio::sync::watch::Receiver;

use crate::config::Config;
use crate::decide::{Process, Server, Upstream, View};
use crate::postgres::{Error, own_files, slot_wal};

pub(super) fn start(configs: Receiver<Arc<Config>>, views: Receiver<Arc<View>>) {
    crate::task::spawn(keep_files(configs.clone(), views.clone()));
    crate::task::spawn(passwords::provide_for_connections(configs.clone(), views.clone()));
    crate::task::spawn(archive::note_joins(configs.clone(), views.clone()));
    crate::task::spawn(archive::look_for_shared_archive(configs.clone(), views.clone()));
    crate::task::spawn(archive::end_hung_calls_of_starts(configs.clone(), views.clone()));
    crate::task::spawn(complete_slots(configs, views));
}

/// A job changes the files itself, and in a pause the operator does.
fn may_repair(view: &View) -> bool {
    view.pg.process == Process::Up && view.job.is_none() && !view.settings.pause
}

async fn keep_files(configs: Receiver<Arc<Config>>, mut views: Receiver<Arc<View>>) {
    let mut reported = None;
    while let Ok(view) = views.wait_for(|view| may_repair(view)).await.map(|view| view.clone()) {
        let (config, loop_wait) = (configs.borrow().clone(), view.settings.loop_wait);
        drop(view);
        let stays_standby = || {
            let view = views.borrow();
            may_repair(&view) && !view.pg.is_primary() && (!view.leads() || view.settings.standby_cluster.is_some())
        };
        let signal = own_files::restore_standby_signal(&config, stays_standby).await;
        report(&mut reported, own_files::restore(&config).await.and(signal));
        tokio::time::sleep(loop_wait).await;
    }
}

/// A copy of a slot needs a restart, so one success is enough for each start of PostgreSQL.
async fn complete_slots(configs: Receiver<Arc<Config>>, mut views: Receiver<Arc<View>>) {
    let (mut reported, mut completed) = (None, None);
    loop {
        let is_unchecked = |server: &Server| {
            let has_copies = server.is_streaming() && server.slots.iter().any(|slot| slot.logical);
            has_copies && completed.as_ref() != Some(&server.start_time)
        };
        let is_due = |view: &Arc<View>| may_repair(view) && view.pg.server.as_ref().is_some_and(is_unchecked);
        let Ok(view) = views.wait_for(is_due).await.map(|view| view.clone()) else { return };
        let config = configs.borrow().clone();
        if let Some((host, port)) = view.dcs.cluster.as_ref().and_then(|keys| keys.leader_member()?.data.address()) {
            let leader = Upstream { host, port: port.into() };
            report(&mut reported, Box::pin(slot_wal::complete(&config, &view.settings, &leader)).await);
            if reported.is_none() {
                completed = view.pg.server.as_ref().map(|server| server.start_time.clone());
                continue;
            }
        }
        tokio::time::sleep(view.settings.loop_wait).await;
    }
}

/// Logs a failure once.
fn report(reported: &mut Option<String>, result: Result<(), Error>) {
    let failure = result.err().map(|error| error.to_string());
    if let Some(new) = failure.as_ref().filter(|_| failure != *reported) {
        tracing::warn!("{new}");
    }
    *reported = failure;
}
