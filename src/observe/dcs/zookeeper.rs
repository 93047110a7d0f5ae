//! Reads and deletes keys in ZooKeeper.

use std::net::SocketAddr;
use std::time::Duration;

use tokio::sync::Mutex;
use zookeeper_client::{Client, Error, EventType};

use super::{Changed, DcsKey};

/// Opens its session at the first use, and a new one when the session is lost.
pub struct ZooKeeper {
    hosts: String,
    limit: Duration,
    client: Mutex<Option<Client>>,
}

impl ZooKeeper {
    /// With a time limit for connections.
    pub fn new(hosts: &[SocketAddr], limit: Duration) -> ZooKeeper {
        let hosts = hosts.iter().map(SocketAddr::to_string).collect::<Vec<_>>().join(",");
        ZooKeeper { hosts, limit, client: Mutex::new(None) }
    }

    pub async fn get(&self, path: &str) -> Result<Option<DcsKey>, String> {
        self.ask(|client| async move {
            match client.get_data(path).await {
                Ok((data, stat)) => {
                    Ok(Some(DcsKey { data: String::from_utf8_lossy(&data).into_owned(), owner: stat.ephemeral_owner }))
                }
                Err(Error::NoNode) => Ok(None),
                Err(error) => Err(error),
            }
        })
        .await
    }

    /// Deletes a key, if it exists.
    pub async fn delete(&self, path: &str) -> Result<(), String> {
        self.ask(|client| async move {
            match client.delete(path, None).await {
                Err(Error::NoNode) => Ok(()),
                done => done,
            }
        })
        .await
    }

    pub async fn watch(&self, path: &str) -> Result<Changed, String> {
        let (_, watcher) = self.ask(|client| async move { client.check_and_watch_stat(path).await }).await?;
        Ok(Box::pin(async move { watcher.changed().await.event_type == EventType::NodeDeleted }))
    }

    /// The names of the keys below `path`; empty if it does not exist.
    pub async fn children(&self, path: &str) -> Result<Vec<String>, String> {
        self.ask(|client| async move {
            match client.list_children(path).await {
                Err(Error::NoNode) => Ok(Vec::new()),
                names => names,
            }
        })
        .await
    }

    /// Runs `question` on the open session or on a new one. A failed session is dropped.
    async fn ask<T, F>(&self, question: impl FnOnce(Client) -> F) -> Result<T, String>
    where
        F: Future<Output = Result<T, Error>>,
    {
        let mut slot = self.client.lock().await;
        let exchange = async {
            // Take the session out first, so that it is dropped if the time limit interrupts the request.
            let client = match slot.take() {
                Some(client) => client,
                None => {
                    Client::connector()
                        .with_fail_eagerly()
                        .with_session_timeout(Duration::from_secs(6))
                        .with_connection_timeout(self.limit)
                        .connect(&self.hosts)
                        .await?
                }
            };
            let answer = question(client.clone()).await?;
            *slot = Some(client);
            Ok(answer)
        };
        exchange.await.map_err(|error: Error| error.to_string())
    }
}
