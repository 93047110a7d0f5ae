//! Watches the cluster's keys in the DCS.

use std::time::Duration;

use tokio::sync::mpsc::{Receiver, channel};
use tokio::sync::watch;

use super::keys::{Keys, View};
use crate::cluster::Paths;
use crate::config::ClusterAccess;
use crate::dcs::{self, Store, keep_session};

/// How long the session exists after its last request. No key belongs to it.
const SESSION: Duration = Duration::from_secs(30);
/// The longest pause between two requests. Reading the keys also extends the session.
const PAUSE: Duration = Duration::from_secs(10);
/// The name of this client in messages.
const NAME: &str = "route";

/// Publishes each new view. It waits for no receiver, so that none of them can delay another.
pub async fn watch(cluster: ClusterAccess, views: watch::Sender<View>) {
    let paths = Paths::new(&cluster.namespace, &cluster.scope);
    let (_ttl, ttl) = watch::channel(SESSION);
    let (sender, events) = channel(64);
    tokio::join!(keep_session(watch::channel(cluster.dcs).1, paths, NAME.into(), ttl, sender), follow(events, views));
}

async fn follow(mut events: Receiver<dcs::Event>, views: watch::Sender<View>) {
    let mut store: Option<Store> = None;
    let mut members = Vec::new();
    loop {
        match tokio::time::timeout(PAUSE, events.recv()).await {
            Ok(None) => return,
            Ok(Some(dcs::Event::Connected(new))) => {
                tracing::info!("watching the cluster's keys");
                store = Some(new);
            }
            Ok(Some(dcs::Event::Expired)) => store = None,
            Ok(Some(dcs::Event::Unreachable(reason))) => {
                tracing::warn!("the cluster's keys cannot be read: {reason}");
                store = None;
            }
            Ok(Some(dcs::Event::Changed | dcs::Event::Disconnected)) | Err(_) => {}
        }
        // One request is enough for changes that were reported together.
        if !events.is_empty() {
            continue;
        }
        let snapshot = match &store {
            Some(store) => store.snapshot(std::mem::take(&mut members), false).await.ok(),
            None => None,
        };
        members = snapshot.as_ref().map(|found| found.cluster.members.keys().cloned().collect()).unwrap_or_default();
        let view = snapshot.map(|found| Keys::of(&found.cluster));
        views.send_if_modified(|published| std::mem::replace(published, view) != *published);
    }
}
