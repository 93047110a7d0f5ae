//! Maintains a session: connects, watches the cluster's keys, and connects again when the session has expired.

use std::sync::Arc;
use std::time::Duration;

use labrun_etcd::Client;
use tokio::sync::mpsc::Sender;
use tokio::sync::watch;

use super::{Error, Store, etcd, zookeeper};
use crate::cluster::Paths;
use crate::config::Dcs;

/// Events of the session and the keys.
pub enum Event {
    /// A new session was opened.
    Connected(Store),
    /// A key of the cluster has changed or may have changed.
    Changed,
    /// The connection was lost. The session may still exist, but a new one will be opened.
    Disconnected,
    /// The session has expired, which removed the keys that it owned.
    Expired,
    /// No server could be used.
    Unreachable(String),
}

/// The pause after a failed attempt to connect.
pub(super) const PAUSE: Duration = Duration::from_millis(500);

/// Maintains a session as long as `events` has a receiver. The timeout is determined when a session is opened, so a
/// change of `wanted_lease` needs a new session, and so do new `settings`. The old one remains open as long as its
/// [`Store`] exists.
pub async fn keep_session(
    mut settings: watch::Receiver<Dcs>,
    paths: Paths,
    name: String,
    mut wanted_lease: watch::Receiver<Duration>,
    events: Sender<Event>,
) {
    let (mut replacement, mut former) = (None, None::<Arc<Client>>);
    while !events.is_closed() {
        let (dcs, lease, opened) = match replacement.take() {
            Some(replacement) => replacement,
            None => {
                let (dcs, lease) = (settings.borrow().clone(), *wanted_lease.borrow_and_update());
                let opened = open(&dcs, &paths, &name, lease, former.as_deref()).await;
                (dcs, lease, opened)
            }
        };
        match opened {
            Ok(store) => {
                if let Store::Etcd(store) = &store {
                    former = Some(store.client.clone());
                }
                let next = tokio::time::Instant::now() + PAUSE;
                tokio::select! {
                    end = follow(store, &events) => {
                        let _ = events.send(end).await;
                        // A server may close each connection soon.
                        tokio::time::sleep_until(next).await;
                    }
                    () = changed_from(&mut wanted_lease, &lease) => {}
                    (dcs, store) = reopen(&mut settings, &dcs, &paths, &name, lease) => {
                        replacement = Some((dcs, lease, Ok(store)));
                    }
                }
            }
            Err(error) => {
                let (reason, ()) = tokio::join!(reason(&dcs, &error), tokio::time::sleep(PAUSE));
                let _ = events.send(Event::Unreachable(reason)).await;
            }
        }
    }
}

async fn open(dcs: &Dcs, paths: &Paths, name: &str, ttl: Duration, former: Option<&Client>) -> Result<Store, Error> {
    Ok(match dcs {
        Dcs::ZooKeeper(settings) => Store::ZooKeeper(zookeeper::Store::open(settings, paths, name, ttl).await?),
        Dcs::Etcd(settings) => Store::Etcd(etcd::Store::open(settings, paths, name, ttl, former).await?),
    })
}

/// Waits until the settings differ from those `in_use`, and until a session can be opened with them. The current session
/// continues meanwhile, so a mistake in the new settings does not end the lease.
async fn reopen(
    settings: &mut watch::Receiver<Dcs>,
    in_use: &Dcs,
    paths: &Paths,
    name: &str,
    ttl: Duration,
) -> (Dcs, Store) {
    let mut reported = String::new();
    loop {
        changed_from(settings, in_use).await;
        let dcs = settings.borrow().clone();
        match open(&dcs, paths, name, ttl, None).await.map_err(|error| error.to_string()) {
            Ok(store) => {
                tracing::info!("connected to the DCS with the new settings");
                return (dcs, store);
            }
            Err(reason) if reason != reported => {
                tracing::warn!("the new settings of the DCS do not work yet: {reason}");
                reported = reason;
            }
            Err(_) => {}
        }
        tokio::time::sleep(PAUSE).await;
    }
}

/// Reports the new session and then the changes of keys. Returns the event that ends this.
async fn follow(store: Store, events: &Sender<Event>) -> Event {
    match store {
        Store::ZooKeeper(store) => {
            zookeeper::follow(store, events).await;
            Event::Disconnected
        }
        Store::Etcd(store) => {
            etcd::follow(store, events).await;
            Event::Expired
        }
    }
}

/// Why no session could be opened. This takes no longer than the pause that follows.
pub(super) async fn reason(dcs: &Dcs, error: &Error) -> String {
    match (dcs, error) {
        (Dcs::ZooKeeper(settings), Error::ZooKeeper(error)) => zookeeper::reason(settings, error, PAUSE).await,
        (_, error) => error.to_string(),
    }
}

/// Waits until the value differs from `now`.
async fn changed_from<T: PartialEq>(value: &mut watch::Receiver<T>, now: &T) {
    if value.wait_for(|value| value != now).await.is_err() {
        std::future::pending().await
    }
}
