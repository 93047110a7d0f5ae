//! Follows a session: watches the cluster's keys, and notices when the lease has expired.
//!
//! A watch on a server that is lost is as silent as one on keys that do not change. The leader of the cluster is often
//! lost together with that server, so the keys are watched on a second one, too.

use std::convert::Infallible;
use std::sync::atomic::{AtomicI64, Ordering};
use std::time::Duration;

use labrun_etcd::{Client, Endpoint, Watch, below, number};
use serde_json::Value;
use tokio::sync::mpsc::Sender;

use super::Store;
use crate::dcs::session::PAUSE;
use crate::dcs::{self, Event};

/// The pause after no second server could be used.
const WITHOUT_SECOND: Duration = Duration::from_secs(10);

/// Follows a session from its start to its end.
pub async fn follow(store: Store, events: &Sender<Event>) {
    let client = store.client.clone();
    let mut has_expired = store.lease.has_expired.subscribe();
    let watched = below(&store.paths.key(""));
    let expiry = async move {
        if has_expired.wait_for(|expired| *expired).await.is_err() {
            // The agent has closed the session itself.
            std::future::pending::<()>().await;
        }
    };
    tokio::select! {
        () = expiry => {}
        () = watch(store, &client, &watched, events) => {}
    }
}

/// Reports changes until `events` has no receiver.
async fn watch(store: Store, client: &Client, watched: &Value, events: &Sender<Event>) {
    let mut connected = Some(dcs::Store::Etcd(store));
    let mut reported = String::new();
    loop {
        let changes = Watch::begin(client, watched).await;
        // If requests to a server fail, its watches cannot be trusted.
        let mut abandoned = client.abandoned();
        // The keys are read for the first time when they are already watched, so that no change is missed. They are also
        // read after each interruption.
        let event = connected.take().map_or(Event::Changed, Event::Connected);
        if events.send(event).await.is_err() {
            return;
        }
        match changes {
            Ok(changes) => {
                reported.clear();
                let (server, member, revision) = (changes.server().clone(), changes.member(), AtomicI64::new(0));
                tokio::select! {
                    () = report(changes, &revision, events) => {}
                    never = watch_beside(client, watched, (&server, member), &revision, events) => match never {},
                    _ = abandoned.changed() => {}
                }
            }
            Err(error) => {
                let error = error.to_string();
                if reported != error {
                    tracing::warn!("cannot watch the keys: {error}");
                    reported = error;
                }
                tokio::time::sleep(PAUSE).await;
            }
        }
    }
}

/// Keeps a watch on another server than the `first`.
async fn watch_beside(
    client: &Client,
    watched: &Value,
    (first, member): (&Endpoint, u64),
    revision: &AtomicI64,
    events: &Sender<Event>,
) -> Infallible {
    loop {
        match Watch::begin_beside(client, watched, first, member).await {
            Ok(changes) => {
                report(changes, revision, events).await;
                tokio::time::sleep(PAUSE).await;
            }
            Err(_) => tokio::time::sleep(WITHOUT_SECOND).await,
        }
    }
}

/// Reports the changes after the `revision` that either watch has reported, until the watch or the receiver ends.
async fn report(mut changes: Watch, revision: &AtomicI64, events: &Sender<Event>) {
    loop {
        match changes.next().await {
            Ok(message) if !is_new(&message, revision) => {}
            Ok(_) if events.send(Event::Changed).await.is_ok() => {}
            Ok(_) => return,
            Err(reason) => return tracing::debug!("the watch ended: {} {reason}", changes.server()),
        }
    }
}

/// The keys are read after each report, with all changes up to its revision.
fn is_new(message: &Value, reported: &AtomicI64) -> bool {
    let changes = message["events"].as_array().into_iter().flatten();
    let latest = changes.map(|change| number(&change["kv"]["mod_revision"])).max();
    latest.is_none_or(|latest| reported.fetch_max(latest, Ordering::Relaxed) < latest)
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn a_change_that_both_watches_see_is_reported_once() {
        let reported = AtomicI64::new(0);
        let is_new = |revision: &str| is_new(&json!({"events": [{"kv": {"mod_revision": revision}}]}), &reported);
        assert_eq!(["5", "5", "7", "6", "7", "8"].map(is_new), [true, false, true, false, false, true]);
    }
}
