//! Makes sure that a standby finds its password when it has to connect.
//!
//! A Patroni that shares the password file removes this agent's lines in each of its loops. PostgreSQL also tries to connect
//! at a fixed interval, so it can meet Patroni's version every time. Therefore a repair makes PostgreSQL try at once.

use std::sync::Arc;
use std::time::Duration;

use nix::sys::signal::Signal;
use tokio::sync::watch::Receiver;

use super::{may_repair, report};
use crate::config::Config;
use crate::decide::View;
use crate::postgres::{own_files, pidfd, postmaster, replay};

/// The time between two checks of the file while the standby is not connected.
const LOOK_EVERY: Duration = Duration::from_secs(1);

pub(super) async fn provide_for_connections(configs: Receiver<Arc<Config>>, mut views: Receiver<Arc<View>>) {
    let mut reported = None;
    loop {
        // After a lost connection, PostgreSQL first tries again by itself. A signal during that attempt would have no effect.
        tokio::time::sleep(LOOK_EVERY).await;
        let Ok(view) = views.wait_for(|view| may_have_to_connect(view)).await.map(|view| view.clone()) else { return };
        let startup = view.pg.server.as_ref().and_then(|server| server.startup);
        let config = configs.borrow().clone();
        drop(view);

        // The next observation could be a whole `loop_wait` after the end of the connection.
        if let Some(receiver) = replay::connected_receiver(&config).await {
            pidfd::end_of(receiver).await;
            continue;
        }

        let repair = own_files::restore_passwords(&config).await;
        if let (Ok(true), Some(startup)) = (&repair, startup) {
            // This ends its wait for the next attempt. The other processes do not reload anything.
            postmaster::signal(startup, Signal::SIGHUP);
        }
        report(&mut reported, repair.map(drop));
    }
}

/// A standby that does not answer yet may need WAL from its upstream before it can.
fn may_have_to_connect(view: &View) -> bool {
    let may_have_upstream = view.pg.server.as_ref().is_none_or(|server| server.upstream.is_some());
    may_repair(view) && !view.pg.is_primary() && may_have_upstream
}
