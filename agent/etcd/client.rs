//! Sends requests to the etcd cluster: to one of its servers, and to others if it does not answer.

mod race;

use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex};
use std::time::{Duration, Instant};

use rustls::ClientConfig;
use serde_json::{Value, json};
use tokio::sync::watch;

use super::addresses::prefer_next_address;
use super::answer::{DENIED, NO_USERS, Outcome, outcome};
use super::connection::{Connection, Failure};
use super::dns::Resolver;
use super::hedging::Budget;
use super::servers::{Servers, members};
use super::unusable::{Unusable, unavailable};
use super::{Endpoint, Error, Settings, locked};
use race::Connected;

/// Creates the TLS configuration from the settings, or returns the reason why it cannot.
pub type Tls = fn(&Settings) -> Result<Arc<ClientConfig>, String>;

pub struct Client {
    pub(crate) settings: Settings,
    /// The duration of the session's lease.
    ttl: Duration,
    create_tls: Tls,
    /// Created on first use, because loading the CAs of the system is expensive.
    tls: Mutex<Option<Arc<ClientConfig>>>,
    pub(crate) servers: Mutex<Servers>,
    /// The configuration names a domain, and its records must be looked up before the next request.
    is_outdated: AtomicBool,
    /// Connections that wait for the next request.
    idle: Mutex<Vec<Connection>>,
    /// When a request last succeeded.
    answered: Mutex<Instant>,
    token: Mutex<Option<String>>,
    budget: Mutex<Budget>,
    /// Counts how often a server was abandoned.
    abandoned: watch::Sender<u64>,
}

/// Whether a request may be sent again if it is unknown whether a server has executed it.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Repeat {
    /// Several servers may get it at the same time, and may still execute it after one of them has answered.
    Always,
    Never,
}

/// The largest number of connections that are kept.
const IDLE: usize = 2;
const LOGIN: &str = "auth/authenticate";

impl Client {
    /// For a session with a lease of `ttl`. It also uses the servers that the client of the `former` session has learned.
    pub fn new(settings: &Settings, create_tls: Tls, ttl: Duration, former: Option<&Client>) -> Result<Client, Error> {
        let mut client = Client { ttl, ..Client::lazy(settings, create_tls) };
        if let Some(former) = former.filter(|former| former.settings == *settings) {
            client.servers = Mutex::new(locked(&former.servers).for_next_session());
        }
        if settings.endpoints.iter().any(|server| server.tls) {
            client.tls().map_err(Error::Tls)?;
        }
        Ok(client)
    }

    /// For servers that do not use TLS.
    pub fn without_tls(settings: &Settings) -> Client {
        Client::lazy(settings, |_| Err("TLS is not supported here".into()))
    }

    /// For requests without a session. Does not check the TLS settings until a server needs them.
    pub fn lazy(settings: &Settings, create_tls: Tls) -> Client {
        Client {
            settings: settings.clone(),
            ttl: Duration::MAX,
            create_tls,
            tls: Mutex::default(),
            servers: Mutex::new(Servers::new(&settings.endpoints)),
            is_outdated: AtomicBool::new(settings.domain.is_some()),
            idle: Mutex::default(),
            answered: Mutex::new(Instant::now()),
            token: Mutex::default(),
            budget: Mutex::new(Budget::new(Instant::now())),
            abandoned: watch::Sender::new(0),
        }
    }

    /// Reads the certificates on first use.
    pub(crate) fn tls(&self) -> Result<Arc<ClientConfig>, String> {
        let mut tls = locked(&self.tls);
        match &*tls {
            Some(tls) => Ok(tls.clone()),
            None => Ok(tls.insert((self.create_tls)(&self.settings)?).clone()),
        }
    }

    /// Reads the certificates again, because a session can last longer than they are valid. The old ones remain if the
    /// files cannot be used.
    pub(crate) fn renew_tls(&self) {
        if let Some(tls) = &mut *locked(&self.tls)
            && let Ok(new) = (self.create_tls)(&self.settings)
        {
            *tls = new;
        }
    }

    /// Calls a method of etcd's API, for example `kv/range`.
    pub async fn call(&self, method: &str, body: &Value, repeat: Repeat) -> Result<Value, Error> {
        let had_token = self.token().is_some();
        let answer = self.try_all(method, body, repeat).await;
        // In both cases this attempt was not executed.
        let needs_login = match &answer {
            Err(Error::Login(_)) => true,
            // With `--client-cert-auth`, etcd takes a request without a token for one of the user in its own certificate.
            Err(Error::Rejected(reason)) => reason == DENIED && !had_token,
            _ => false,
        };
        if !needs_login || self.settings.login.is_none() {
            return answer;
        }
        self.log_in().await?;
        self.try_all(method, body, repeat).await
    }

    /// Requests a new token. Tokens expire when they are not used, and when users or roles change.
    pub async fn log_in(&self) -> Result<(), Error> {
        let Some((name, password)) = &self.settings.login else { return Ok(()) };
        let body = json!({"name": name, "password": password.0});
        let token = match self.try_all(LOGIN, &body, Repeat::Always).await {
            Ok(answer) => answer["token"].as_str().map(str::to_owned),
            Err(Error::Rejected(reason)) if reason == NO_USERS => None,
            Err(Error::Rejected(reason)) => return Err(Error::Login(reason)),
            Err(error) => return Err(error),
        };
        *locked(&self.token) = token;
        Ok(())
    }

    /// Sends a request to the servers until one answers.
    async fn try_all(&self, method: &str, body: &Value, repeat: Repeat) -> Result<Value, Error> {
        if self.is_outdated.load(Ordering::Relaxed) {
            self.look_up(Resolver::of_system()).await?;
            self.is_outdated.store(false, Ordering::Relaxed);
        }
        let ask = |server: Endpoint, connected| async move { self.ask(&server, connected, method, body).await };
        let failures = match self.race(repeat, ask).await {
            Ok(answer) => return answer.inspect(|_| *locked(&self.answered) = Instant::now()),
            Err(failures) => failures,
        };
        let others = failures.iter().filter(|(_, failure)| matches!(failure, Unusable::OtherCluster));
        if self.was_replaced(&others.map(|(server, _)| server).collect::<Vec<_>>(), self.servers().len()) {
            return Err(Error::Expired);
        }
        // The servers may have moved, or have new certificates.
        self.is_outdated.store(self.settings.domain.is_some(), Ordering::Relaxed);
        self.renew_tls();
        Err(unavailable(failures))
    }

    /// Whether the etcd cluster was replaced by a new one, if no server could be used and these belong to another one.
    ///
    /// If the remaining servers are only silent, etcd may have been restored on fewer machines. But one server may also
    /// have been set up wrongly while the others have a short outage, so the session ends only when its lease has.
    fn was_replaced(&self, others: &[&Endpoint], all: usize) -> bool {
        let is_named = others.iter().any(|server| locked(&self.servers).named().contains(server));
        is_named && (others.len() == all || locked(&self.answered).elapsed() > self.ttl)
    }

    /// One attempt. The inner error is one that each server would answer.
    async fn ask(
        &self,
        server: &Endpoint,
        connected: Connected,
        method: &str,
        body: &Value,
    ) -> Result<Result<Value, Error>, Unusable> {
        let mut connection = match self.idle(server).await {
            Some(connection) => connection,
            None => self.open(server).await?,
        };
        // A connection can outlast all members that existed when it was opened.
        if connection.listed.is_none_or(|listed| listed.elapsed() > self.ttl) {
            self.list_members(&mut connection).await?;
        }
        connected.store(true, Ordering::Relaxed);
        let token = self.token().filter(|_| method != LOGIN);
        let (status, answer) = connection.ask(method, body, token.as_deref()).await?;
        let answer = match self.of_our_cluster(server, outcome(status, &answer))? {
            Outcome::Success(answer) => Ok(answer),
            Outcome::Token(reason) => Err(Error::Login(reason)),
            Outcome::Failure(error) => Err(error),
            Outcome::Elsewhere(reason) => return Err(Failure::NoAnswer(reason).into()),
        };
        let mut idle = locked(&self.idle);
        // The oldest one may lead to a server that is no longer in use.
        if idle.len() == IDLE {
            idle.remove(0);
        }
        idle.push(connection);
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

    pub(crate) async fn open(&self, server: &Endpoint) -> Result<Connection, Unusable> {
        let tls = if server.tls { Some(self.tls().map_err(Unusable::Tls)?) } else { None };
        Ok(Connection::open(server, tls).await?)
    }

    /// Learns the other members from a server. Its answer also shows whether it can be used.
    pub(crate) async fn list_members(&self, connection: &mut Connection) -> Result<(), Unusable> {
        let answer = connection.ask("cluster/member/list", &json!({}), self.token().as_deref()).await;
        let (status, answer) = answer.map_err(|failure| Failure::NotSent(failure.to_string()))?;
        match self.of_our_cluster(&connection.server, outcome(status, &answer))? {
            Outcome::Success(answer) if !self.settings.are_proxies => {
                locked(&self.servers).learn(members(&answer["members"]));
            }
            Outcome::Elsewhere(reason) => return Err(Failure::NotSent(reason).into()),
            // Newer versions list the members only after a login.
            Outcome::Token(_) => return Ok(()),
            Outcome::Success(_) | Outcome::Failure(_) => {}
        }
        connection.listed = Some(Instant::now());
        Ok(())
    }

    /// Passes an answer on, unless it comes from another etcd cluster.
    fn of_our_cluster(&self, server: &Endpoint, outcome: Outcome) -> Result<Outcome, Unusable> {
        if let Outcome::Success(answer) = &outcome
            && let Some(cluster) = answer["header"]["cluster_id"].as_str()
            && !locked(&self.servers).accepts(server, cluster)
        {
            return Err(Unusable::OtherCluster);
        }
        Ok(outcome)
    }

    /// The known servers, beginning with the one in use.
    pub fn servers(&self) -> Vec<Endpoint> {
        locked(&self.servers).all().to_vec()
    }

    pub(crate) fn token(&self) -> Option<String> {
        locked(&self.token).clone()
    }

    /// Uses this server only if no other one answers.
    fn abandon(&self, server: &Endpoint) {
        locked(&self.servers).abandon(server);
        prefer_next_address(&server.to_string());
        locked(&self.idle).retain(|connection| connection.server != *server);
        self.abandoned.send_modify(|count| *count += 1);
    }

    /// Changes when a server was abandoned.
    pub fn abandoned(&self) -> watch::Receiver<u64> {
        self.abandoned.subscribe()
    }
}

#[cfg(test)]
mod tests;
