//! Reads and deletes keys in etcd. It uses TLS if the server does.

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use hyper::Method;
use labrun_etcd::{Client, Endpoint, Error, Repeat, Settings, Watch, base64, keys, number};
use labrun_formats::config::Secret;
use labrun_lab::Text;
use labrun_lab::text;
use serde_json::{Value, json};

use super::{Changed, DcsKey, Failure, Found};
use crate::{ObserveError, access, http, tls};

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
    let known = access::known(server).map(|known| known.server);
    let host = known.as_ref().map_or_else(|| server.ip().to_string(), |known| known.host.clone());
    let login = known.and_then(|known| known.login).map(|(user, password)| (user, Secret(password)));
    let endpoints = vec![Endpoint { host, port: server.port(), tls }];
    let settings = Settings { endpoints, login, are_proxies: true, ..Settings::default() };
    Arc::new(Client::lazy(&settings, |settings| {
        let registered = settings.endpoints.first().and_then(|server| access::config_of(&server.host, server.port));
        registered.map_or_else(tls::config, Ok).map_err(|why| why.en().to_owned())
    }))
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
    pub async fn read(&self, path: &str) -> Result<Found, Failure> {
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

    /// The status of the first server that answers.
    pub async fn status(&self) -> Result<Value, Failure> {
        self.ask(|client| async move { client.call("maintenance/status", &json!({}), Repeat::Always).await }).await
    }

    /// Deletes a key, if it exists.
    pub async fn delete(&self, path: &str) -> Result<(), Failure> {
        let key = &json!({"key": encoded(path)});
        self.ask(|client| async move { client.call("kv/deleterange", key, Repeat::Always).await }).await.map(drop)
    }

    /// Reports every change since the key was read.
    pub async fn watch(&self, path: &str) -> Result<Changed, Failure> {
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

    async fn ask<T, F>(&self, question: impl Fn(Arc<Client>) -> F) -> Result<T, Failure>
    where
        F: Future<Output = Result<T, Error>>,
    {
        let clients = self.state().clients.clone();
        let (mut reasons, mut certificate) = (Vec::new(), None);
        for (server, client) in clients {
            let is_registered = access::is_registered(server);
            let answer = async {
                match is_registered {
                    true => self.ask_registered(server, client, &question).await,
                    false => Ok(self.ask_one(server, client, &question).await),
                }
            };
            match tokio::time::timeout(self.each, answer).await {
                Ok(Ok(Ok(answer))) => return Ok(answer),
                Ok(Ok(Err(Error::Login(why)))) if is_registered => return Err(Failure::Login(Text::Same(why))),
                Ok(Ok(Err(Error::Rejected(why)))) if is_registered && why == labrun_etcd::DENIED => {
                    return Err(Failure::Login(Text::Same(why)));
                }
                Ok(Ok(Err(error))) => {
                    if matches!(error, Error::Expired) {
                        // The server has other data than before.
                        self.state().revisions.clear();
                    }
                    reasons.push(Text::of(error));
                }
                Ok(Err(ObserveError::Certificate { why, .. })) => certificate = Some(text!("{server}: {why}")),
                Ok(Err(error)) => reasons.push(Text::of(error)),
                Err(_) => reasons.push(text!("{server} не отвечает", "{server} does not answer")),
            }
            self.replace(server);
        }
        Err(certificate.map_or_else(|| Failure::Unreachable(Text::join(&reasons, "; ")), Failure::Certificate))
    }

    /// Asks a server of [`access`]. A request without a login finds out whether it uses TLS, and whether a certificate is
    /// the cause of a failure. The outer error is that of this request.
    async fn ask_registered<T, F>(
        &self,
        server: SocketAddr,
        mut usual: Arc<Client>,
        question: &impl Fn(Arc<Client>) -> F,
    ) -> Result<Result<T, Error>, ObserveError>
    where
        F: Future<Output = Result<T, Error>>,
    {
        let probe = http::detected(Method::GET, server, "/version", None, String::new());
        if tls::decided(server).is_none() {
            probe.send(self.each).await.map_err(|failure| failure.error)?;
        }
        if uses_tls(&usual) != tls::uses_tls(server) {
            usual = client(server, tls::uses_tls(server));
            self.keep(server, Arc::clone(&usual));
        }
        let answer = question(usual).await;
        if matches!(answer, Err(Error::Unavailable(_))) {
            probe.send(self.each).await.map_err(|failure| failure.error)?;
        }
        Ok(answer)
    }

    fn keep(&self, server: SocketAddr, client: Arc<Client>) {
        if let Some((_, kept)) = self.state().clients.iter_mut().find(|(known, _)| *known == server) {
            *kept = client;
        }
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
        tls::remember(server, !is_encrypted);
        self.keep(server, other);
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
