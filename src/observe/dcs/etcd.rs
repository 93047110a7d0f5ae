//! Reads and deletes keys in etcd. It uses TLS if the server does.

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use labrun_etcd::{Client, Endpoint, Error, Repeat, Settings, Watch, base64, keys, number};
use serde_json::{Value, json};

use super::{Changed, DcsKey, Found};

/// Asks one server after another, beginning with the one that answered last.
pub struct Etcd {
    /// The time limit for each server.
    each: Duration,
    state: Mutex<State>,
}

struct State {
    /// One client for each server. The first one is in use.
    clients: Vec<(SocketAddr, Arc<Client>)>,
    /// The revision of the last answer about each key. Watches begin there.
    revisions: BTreeMap<String, i64>,
}

/// A client that uses only this server: the addresses that the servers advertise cannot always be reached from here.
fn client(server: SocketAddr, tls: bool) -> Arc<Client> {
    let endpoint = Endpoint { host: server.ip().to_string(), port: server.port(), tls };
    let settings = Settings { endpoints: vec![endpoint], are_proxies: true, ..Settings::default() };
    Arc::new(Client::lazy(&settings, |_| crate::tls::config()))
}

fn uses_tls(client: &Client) -> bool {
    client.servers().iter().any(|server| server.tls)
}

impl Etcd {
    /// With a time limit for all servers together.
    pub fn new(servers: &[SocketAddr], limit: Duration) -> Etcd {
        let clients = servers.iter().map(|server| (*server, client(*server, false))).collect();
        let each = limit / u32::try_from(servers.len()).unwrap_or(1).max(1);
        Etcd { each, state: Mutex::new(State { clients, revisions: BTreeMap::new() }) }
    }

    /// Reads a key, and the names of the keys directly below it.
    pub async fn read(&self, path: &str) -> Result<Found, String> {
        // `0` follows `/`, so this range contains the key and everything below it.
        let range = json!({"key": encoded(path), "range_end": encoded(&format!("{path}0"))});
        let answer = self
            .ask(|client| {
                let range = &range;
                async move { client.call("kv/range", range, Repeat::Always).await }
            })
            .await?;
        self.state().revisions.insert(path.to_owned(), number(&answer["header"]["revision"]));
        Ok(found(path, &answer))
    }

    /// Deletes a key, if it exists.
    pub async fn delete(&self, path: &str) -> Result<(), String> {
        let key = &json!({"key": encoded(path)});
        self.ask(|client| async move { client.call("kv/deleterange", key, Repeat::Always).await }).await.map(drop)
    }

    /// Reports every change since the key was read.
    pub async fn watch(&self, path: &str) -> Result<Changed, String> {
        let mut watched = json!({"key": encoded(path)});
        if let Some(revision) = self.state().revisions.get(path) {
            watched["start_revision"] = json!((revision + 1).to_string());
        }
        let mut watch = self
            .ask(|client| {
                let watched = &watched;
                async move { Watch::begin(&client, watched).await }
            })
            .await?;
        Ok(Box::pin(async move {
            loop {
                match watch.next().await {
                    Ok(message) => match message["events"].as_array() {
                        Some(events) => return events.iter().any(|event| event["type"] == "DELETE"),
                        None => continue,
                    },
                    Err(_) => return false,
                }
            }
        }))
    }

    async fn ask<T, F>(&self, question: impl Fn(Arc<Client>) -> F) -> Result<T, String>
    where
        F: Future<Output = Result<T, Error>>,
    {
        let clients = self.state().clients.clone();
        let mut reasons = Vec::new();
        for (server, client) in clients {
            match tokio::time::timeout(self.each, self.ask_one(server, client, &question)).await {
                Ok(Ok(answer)) => return Ok(answer),
                Ok(Err(error)) => {
                    if matches!(error, Error::Expired) {
                        // The server has other data than before.
                        self.state().revisions.clear();
                    }
                    reasons.push(error.to_string());
                }
                Err(_) => reasons.push(format!("{server} does not answer")),
            }
            self.replace(server);
        }
        Err(reasons.join("; "))
    }

    /// Asks with or without TLS, as the last time. If this fails, it tries the other way.
    async fn ask_one<T, F>(
        &self,
        server: SocketAddr,
        usual: Arc<Client>,
        question: &impl Fn(Arc<Client>) -> F,
    ) -> Result<T, Error>
    where
        F: Future<Output = Result<T, Error>>,
    {
        let is_encrypted = uses_tls(&usual);
        let failure = match question(usual).await {
            Err(error @ Error::Unavailable(_)) => error,
            done => return done,
        };
        let other = client(server, !is_encrypted);
        let answer = question(Arc::clone(&other)).await.map_err(|_| failure)?;
        crate::tls::remember(server, !is_encrypted);
        if let Some((_, kept)) = self.state().clients.iter_mut().find(|(known, _)| *known == server) {
            *kept = other;
        }
        Ok(answer)
    }

    /// Uses this server only if no other one answers, and with a new client: its data may have been replaced.
    fn replace(&self, server: SocketAddr) {
        let mut state = self.state();
        if let Some(place) = state.clients.iter().position(|(other, _)| *other == server) {
            let (_, old) = state.clients.remove(place);
            state.clients.push((server, client(server, uses_tls(&old))));
        }
    }

    fn state(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

fn encoded(text: &str) -> String {
    base64::encode(text.as_bytes())
}

fn found(path: &str, answer: &Value) -> Found {
    let (mut key, mut names) = (None, Vec::new());
    for one in keys(answer) {
        match one.name.strip_prefix(path) {
            Some("") => {
                let data = String::from_utf8_lossy(&one.value).into_owned();
                key = Some(DcsKey { data, owner: one.lease });
            }
            Some(rest) => {
                let below = rest.strip_prefix('/').and_then(|rest| rest.split('/').next());
                names.extend(below.map(str::to_owned));
            }
            None => {}
        }
    }
    // The keys are sorted.
    names.dedup();
    (key, names)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn keys_below_a_path_are_its_children() {
        let kv = |name: &str, value: &str| json!({"key": encoded(name), "value": encoded(value), "lease": "7"});
        let answer = json!({"kvs": [
            kv("/s/c", "own"), kv("/s/c-2", "another cluster"), kv("/s/c/leader", "pg1"), kv("/s/c/members/pg1", "{}"),
            kv("/s/c/members/pg2", "{}"),
        ]});
        let (key, names) = found("/s/c", &answer);
        assert_eq!(
            (key, names),
            (Some(DcsKey { data: "own".into(), owner: 7 }), vec!["leader".into(), "members".into()])
        );
        assert_eq!(found("/s/c/members", &answer), (None, vec!["pg1".into(), "pg2".into()]));
    }
}
