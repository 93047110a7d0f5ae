//! Notices a PostgreSQL that an administrator starts during a pause, for example after restoring a backup.

use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use tokio::sync::mpsc::Sender;
use tokio::sync::watch;

use super::{Event, jobs};
use crate::controller;
use crate::decide::{Process, View};
use crate::postgres::{datadir, postmaster};

/// The time between two checks.
const LOOK_EVERY: Duration = Duration::from_secs(1);

/// Checks for it until the agent ends. Without a pause, the agent itself starts PostgreSQL.
pub fn watch(data_dir: PathBuf, views: watch::Receiver<Arc<View>>, events: Sender<Event>) {
    crate::task::spawn(async move {
        let mut reported = None;
        while !events.is_closed() {
            tokio::time::sleep(LOOK_EVERY).await;
            let is_expected = {
                let view = views.borrow();
                view.settings.pause && view.pg.process == Process::Down && view.job.is_none()
            };
            let found = if is_expected { postmaster::find(&data_dir) } else { Ok(None) };
            let problem = found.as_ref().err().map(ToString::to_string);
            if let Some(new) = problem.as_ref().filter(|_| problem != reported) {
                tracing::error!("do not end the pause: {new}");
            }
            reported = problem;
            if let Ok(Some(postmaster)) = found {
                tracing::info!("PostgreSQL was started by hand (process {})", postmaster.pid);
                jobs::watch(postmaster, &data_dir, events.clone());
                let standby_signal = datadir::standby_signal(&data_dir);
                let _ = events.send(controller::Event::StartedByHand { standby_signal }.into()).await;
            }
        }
    });
}
