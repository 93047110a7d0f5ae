//! The parts of the model's application that have sessions of their own, and that no request shows.

use std::sync::Arc;
use std::time::Duration;

use futures_util::future::join_all;
use tokio::time::sleep;

use super::cluster::Table;
use super::connection::Connection;
use super::program::{Mistake, State};
use labrun_observe::SqlError;

const BACKGROUND_PAUSE: Duration = Duration::from_millis(300);

impl State {
    /// A client with a session of its own, which it replaces after an error.
    pub async fn keep_session(self: Arc<Self>, client: &'static str, writes: bool) {
        loop {
            let Ok(connection) = self.connect(client).await else { continue };
            loop {
                sleep(BACKGROUND_PAUSE).await;
                let done =
                    if writes { connection.commit(Table::Other, 0, false).await } else { connection.reach().await };
                match done {
                    Ok(()) => {}
                    Err(SqlError::Refused { .. }) if self.has(Mistake::BackgroundStaysOnStandby) => {}
                    Err(_) => break,
                }
            }
        }
    }

    /// It runs its job only while it has the lock.
    pub async fn schedule(self: Arc<Self>) {
        let mut has_had_lock = false;
        loop {
            let Ok(connection) = self.connect("scheduler").await else { continue };
            let trusts_old_lock = has_had_lock && self.has(Mistake::TrustsLostLock);
            if !trusts_old_lock && connection.lock().await.is_err() {
                continue;
            }
            has_had_lock = true;
            write_until_error(&connection).await;
        }
    }

    /// It tests its session every `ping`, which hides its LISTEN.
    pub async fn listen(self: Arc<Self>, ping: Duration) {
        let mut has_listened = false;
        loop {
            let Ok(connection) = self.connect("listener").await else {
                join_all((0..self.program.parallel_retries).map(|_| self.connect("listener"))).await;
                continue;
            };
            let skips = has_listened && self.has(Mistake::ListensOnlyOnce);
            if !skips && connection.listen().await.is_err() {
                continue;
            }
            if has_listened && self.has(Mistake::LeaksSlot) {
                self.slots.acquire().await.unwrap().forget();
            }
            has_listened = true;

            sleep(ping).await;
            while connection.reach().await.is_ok() {
                sleep(ping).await;
            }
        }
    }

    /// It ends at each error, and its supervisor starts it again after `delay`.
    pub async fn end_at_errors(self: Arc<Self>, delay: Duration) {
        loop {
            if let Ok(connection) = self.connect("job").await {
                write_until_error(&connection).await;
            }
            self.cluster.now().application_log += "Database error.\n";
            self.job.lock().unwrap().is_down = true;
            sleep(delay).await;

            let mut job = self.job.lock().unwrap();
            job.is_down = false;
            job.restarts += 1;
        }
    }
}

async fn write_until_error(connection: &Connection) {
    while connection.commit(Table::Other, 0, false).await.is_ok() {
        sleep(BACKGROUND_PAUSE).await;
    }
}
