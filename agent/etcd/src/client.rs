//! Sends requests to the etcd cluster: to one of its servers, and to the next one if it does not answer.

use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, OnceLock, PoisonError};

use hyper::StatusCode;
use rustls::ClientConfig;
use serde_json::{Value, json};
use tokio::sync::watch;

use super::answer::{Outcome, outcome};
use super::connection::{Connection, Failure};
use super::dns::Resolver;
use super::{Endpoint, Error, Settings};

/// Creates the TLS configuration from the settings, or returns the reason why it cannot.
pub type Tls = fn(&Settings) -> Result<Arc<ClientConfig>, String>;

pub struct Client {
    settings: Settings,
    create_tls: Tls,
    /// Created on first use, because loading the CAs of the system is expensive.
    tls: OnceLock<Arc<ClientConfig>>,
    /// The servers that the configuration or DNS names.
    named: Mutex<Vec<Endpoint>>,
    /// The known servers. The first one is in use.
    servers: Mutex<Vec<Endpoint>>,
    /// The configuration names a domain, and its records must be looked up before the next request.
    is_outdated: AtomicBool,
    /// Connections that wait for the next request.
    idle: Mutex<Vec<Connection>>,
    /// The ID of the etcd cluster. A session never uses servers of another one.
    cluster: OnceLock<String>,
    token: Mutex<Option<String>>,
    /// Counts how often a server was abandoned.
    abandoned: watch::Sender<u64>,
}

/// Whether a request may be sent again if it is unknown whether a server has executed it.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Repeat {
    Always,
    Never,
}

/// The largest number of connections that are kept.
const IDLE: usize = 2;

fn locked<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

impl Client {
    pub fn new(settings: &Settings, create_tls: Tls) -> Result<Client, Error> {
        let client = Client::lazy(settings, create_tls);
        if settings.endpoints.iter().any(|server| server.tls) {
            client.tls().map_err(Error::Tls)?;
        }
        Ok(client)
    }

    /// For servers that do not use TLS.
    pub fn without_tls(settings: &Settings) -> Client {
        Client::lazy(settings, |_| Err("TLS is not supported here".into()))
    }

    /// Does not check the TLS settings until a server needs them.
    pub fn lazy(settings: &Settings, create_tls: Tls) -> Client {
        Client {
            settings: settings.clone(),
            create_tls,
            tls: OnceLock::new(),
            named: Mutex::new(settings.endpoints.clone()),
            servers: Mutex::new(settings.endpoints.clone()),
            is_outdated: AtomicBool::new(settings.domain.is_some()),
            idle: Mutex::default(),
            cluster: OnceLock::new(),
            token: Mutex::default(),
            abandoned: watch::Sender::new(0),
        }
    }

    /// Reads the certificates on first use.
    pub(crate) fn tls(&self) -> Result<Arc<ClientConfig>, String> {
        if let Some(tls) = self.tls.get() {
            return Ok(tls.clone());
        }
        let tls = (self.create_tls)(&self.settings)?;
        Ok(self.tls.get_or_init(|| tls).clone())
    }

    /// Calls a method of etcd's API, for example `kv/range`.
    pub async fn call(&self, method: &str, body: &Value, repeat: Repeat) -> Result<Value, Error> {
        match self.try_all(method, body, repeat).await {
            // A request with an invalid token is never executed.
            Err(Error::Login(_)) if self.settings.login.is_some() => {
                self.log_in().await?;
                self.try_all(method, body, repeat).await
            }
            answer => answer,
        }
    }

    /// Requests a new token. Tokens expire when they are not used, and when users or roles change.
    pub async fn log_in(&self) -> Result<(), Error> {
        let Some((name, password)) = &self.settings.login else { return Ok(()) };
        *locked(&self.token) = None;
        let body = json!({"name": name, "password": password.0});
        match self.try_all("auth/authenticate", &body, Repeat::Always).await {
            Ok(answer) => {
                *locked(&self.token) = answer["token"].as_str().map(str::to_owned);
                Ok(())
            }
            Err(Error::Rejected(reason)) => Err(Error::Login(reason)),
            Err(error) => Err(error),
        }
    }

    /// Sends a request to one server after another until one answers.
    async fn try_all(&self, method: &str, body: &Value, repeat: Repeat) -> Result<Value, Error> {
        if self.is_outdated.load(Ordering::Relaxed) {
            self.look_up(Resolver::of_system()).await?;
        }
        let mut reasons = Vec::new();
        let mut others = 0;
        let servers = self.servers();
        for server in &servers {
            let reason = match self.ask(server, method, body).await {
                Ok((status, answer)) => match outcome(status, &answer) {
                    Outcome::Success(answer) => return Ok(answer),
                    Outcome::Token(reason) => return Err(Error::Login(reason)),
                    Outcome::Failure(error) => return Err(error),
                    Outcome::Elsewhere(reason) => Failure::NoAnswer(reason),
                },
                Err(Unusable::OtherCluster) => {
                    others += 1;
                    Failure::NotSent("belongs to another etcd cluster than before".into())
                }
                Err(Unusable::Failure(failure)) => failure,
                Err(Unusable::Tls(reason)) => return Err(Error::Tls(reason)),
            };
            self.abandon(server);
            let (reason, may_be_done) = match reason {
                Failure::NotSent(reason) => (reason, false),
                Failure::NoAnswer(reason) => (reason, true),
            };
            reasons.push(format!("{server} {reason}"));
            if may_be_done && repeat == Repeat::Never {
                break;
            }
        }
        // The etcd cluster was replaced by a new one, which does not know our lease.
        if others > 0 && others == servers.len() {
            return Err(Error::Expired);
        }
        // The servers may have moved.
        self.is_outdated.store(self.settings.domain.is_some(), Ordering::Relaxed);
        Err(Error::Unavailable(reasons.join("; ")))
    }

    /// Finds the servers by the SRV records of the configured domain. Without records, the configured servers are used.
    pub(crate) async fn look_up(&self, resolver: Resolver) -> Result<(), Error> {
        let Some(domain) = &self.settings.domain else { return Ok(()) };
        let found = match self.discover(domain, resolver).await {
            Ok(found) => found,
            Err(reason) if self.servers().is_empty() => return Err(Error::Unavailable(reason)),
            Err(reason) => {
                tracing::warn!("{reason}. The known servers are used");
                self.is_outdated.store(false, Ordering::Relaxed);
                return Ok(());
            }
        };
        let mut named = locked(&self.named);
        if *named != found {
            let list: Vec<_> = found.iter().map(ToString::to_string).collect();
            tracing::info!("etcd servers by the SRV records of {}: {}", domain.name, list.join(", "));
        }
        let mut servers = locked(&self.servers);
        // Members that the etcd cluster has named can still be used. The configured servers are only a replacement for
        // missing records.
        let is_member = |server: &Endpoint| !self.settings.are_proxies && !self.settings.endpoints.contains(server);
        servers.retain(|server| is_member(server) && !found.contains(server));
        servers.splice(..0, found.iter().cloned());
        *named = found;
        self.is_outdated.store(false, Ordering::Relaxed);
        Ok(())
    }

    async fn ask(&self, server: &Endpoint, method: &str, body: &Value) -> Result<(StatusCode, bytes::Bytes), Unusable> {
        let mut connection = match self.idle(server).await {
            Some(connection) => connection,
            None => self.connect(server).await?,
        };
        let answer = connection.ask(method, body, self.token().as_deref()).await?;
        let mut idle = locked(&self.idle);
        if idle.len() < IDLE {
            idle.push(connection);
        }
        Ok(answer)
    }

    async fn idle(&self, server: &Endpoint) -> Option<Connection> {
        loop {
            let mut connection = {
                let mut idle = locked(&self.idle);
                let place = idle.iter().position(|connection| connection.server == *server)?;
                idle.swap_remove(place)
            };
            if connection.is_usable().await {
                return Some(connection);
            }
        }
    }

    /// Opens a connection. The server must belong to the same etcd cluster as the others; it also names its other members.
    pub(crate) async fn connect(&self, server: &Endpoint) -> Result<Connection, Unusable> {
        let tls = if server.tls { Some(self.tls().map_err(Unusable::Tls)?) } else { None };
        let mut connection = Connection::open(server, tls).await?;
        let (status, answer) = connection.ask("cluster/member/list", &json!({}), self.token().as_deref()).await?;
        match outcome(status, &answer) {
            Outcome::Success(answer) => {
                let cluster = answer["header"]["cluster_id"].as_str().unwrap_or_default();
                if self.cluster.get_or_init(|| cluster.to_owned()) != cluster {
                    return Err(Unusable::OtherCluster);
                }
                self.learn(&answer["members"]);
                Ok(connection)
            }
            Outcome::Elsewhere(reason) => Err(Failure::NotSent(reason).into()),
            // Not everybody may list the members.
            Outcome::Token(_) | Outcome::Failure(_) => Ok(connection),
        }
    }

    /// Updates the servers. Those that the configuration or DNS names always remain.
    fn learn(&self, answer: &Value) {
        if self.settings.are_proxies {
            return;
        }
        let found = members(answer);
        let named = locked(&self.named);
        let mut servers = locked(&self.servers);
        servers.retain(|server| found.contains(server) || named.contains(server));
        for server in found {
            if !servers.contains(&server) {
                servers.push(server);
            }
        }
    }

    /// The known servers, beginning with the one in use.
    pub fn servers(&self) -> Vec<Endpoint> {
        locked(&self.servers).clone()
    }

    pub(crate) fn token(&self) -> Option<String> {
        locked(&self.token).clone()
    }

    /// Uses this server only if no other one answers.
    fn abandon(&self, server: &Endpoint) {
        let mut servers = locked(&self.servers);
        if let Some(place) = servers.iter().position(|one| one == server) {
            let server = servers.remove(place);
            servers.push(server);
        }
        drop(servers);
        locked(&self.idle).retain(|connection| connection.server != *server);
        self.abandoned.send_modify(|count| *count += 1);
    }

    /// Changes when a server was abandoned.
    pub fn abandoned(&self) -> watch::Receiver<u64> {
        self.abandoned.subscribe()
    }
}

/// Where clients can connect to the members of the etcd cluster.
pub(crate) fn members(list: &Value) -> Vec<Endpoint> {
    let members = list.as_array().into_iter().flatten();
    let urls = members.filter_map(|member| member["clientURLs"].as_array()).flatten();
    urls.filter_map(|url| Endpoint::of_url(url.as_str()?)).collect()
}

/// Why a server cannot be used.
#[derive(Debug)]
pub(crate) enum Unusable {
    OtherCluster,
    Failure(Failure),
    Tls(String),
}

impl From<Failure> for Unusable {
    fn from(failure: Failure) -> Unusable {
        Unusable::Failure(failure)
    }
}
