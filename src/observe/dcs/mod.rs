//! Reads the cluster's keys in ZooKeeper or etcd, in Patroni's layout. It deletes a key only if a step requests that.

mod derived;
mod etcd;
mod etcd_v2;
mod rest;
pub mod server;
mod zookeeper;

use std::net::SocketAddr;
use std::pin::Pin;
use std::sync::Arc;
use std::time::Duration;

use serde::{Deserialize, Serialize};
use serde_json::Value;

pub use self::derived::is_shown_by_rest;
use self::etcd::Etcd;
use self::etcd_v2::EtcdV2;
use self::rest::Rest;
use self::zookeeper::ZooKeeper;
use super::ObserveError;
use labrun_formats::config::ClusterSettings;
use labrun_lab::model::DcsKind;
use labrun_lab::{Text, text};

/// The maximum size of a key's data in bytes: four times ZooKeeper's default limit (`jute.maxbuffer`).
const MAX_DATA: usize = 4 << 20;

/// One key.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct DcsKey {
    /// Its data as text.
    pub data: String,
    /// The session or lease that owns it; 0 if the key is persistent.
    pub owner: i64,
}

impl DcsKey {
    /// Its data as JSON. A plain word, as in the leader key, becomes a JSON string.
    pub fn value(&self) -> Value {
        serde_json::from_str(&self.data).unwrap_or_else(|_| Value::String(self.data.clone()))
    }
}

/// The keys of one cluster that determine the roles.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
pub struct DcsView {
    /// `leader`: the member that holds the lease.
    pub leader: Option<String>,
    /// `sync`: the leader and its synchronous standbys, if synchronous mode is on.
    pub sync: Option<Value>,
    /// `config`: the dynamic configuration.
    pub config: Option<Value>,
    /// `members/*` by member name.
    pub members: Vec<(String, Value)>,
}

impl DcsView {
    /// The synchronous standbys in the `sync` key.
    pub fn sync_standbys(&self) -> Vec<String> {
        let names = self.sync.as_ref().and_then(|sync| sync.get("sync_standby")).and_then(Value::as_str).unwrap_or("");
        names.split(',').filter(|name| !name.is_empty()).map(str::to_owned).collect()
    }

    /// A member's address: `host:port` of its `conn_url`.
    pub fn connect_address(&self, member: &str) -> Option<String> {
        let (_, key) = self.members.iter().find(|(name, _)| name == member)?;
        let url: hyper::Uri = key.get("conn_url")?.as_str()?.parse().ok()?;
        let authority = url.authority()?;
        match authority.port() {
            Some(port) => Some(format!("{}:{port}", authority.host())),
            None if authority.as_str().ends_with(authority.host()) => Some(authority.host().to_owned()),
            // The host alone would look like a valid address.
            None => None,
        }
    }

    /// Whether the dynamic configuration makes this a standby cluster.
    pub fn is_standby_cluster(&self) -> bool {
        self.config.as_ref().is_some_and(|config| ClusterSettings::from_document(config).is_standby_cluster)
    }

    /// Whether the dynamic configuration enables synchronous mode. It has no effect in a standby cluster, which commits
    /// nothing itself.
    pub fn is_synchronous(&self) -> bool {
        self.config.as_ref().is_some_and(|config| ClusterSettings::from_document(config).sync_mode.is_on())
    }
}

/// The key with its path, and the names of the keys below it.
type Found = (Option<DcsKey>, Vec<String>);

/// Waits for the next change of a key, and returns whether the key was deleted. It also completes when the connection is
/// lost.
pub type Changed = Pin<Box<dyn Future<Output = bool> + Send>>;

/// Reads one cluster's keys.
pub struct Dcs {
    /// What is read, for messages.
    name: &'static str,
    hosts: String,
    base: String,
    limit: Duration,
    store: Store,
}

enum Store {
    ZooKeeper(ZooKeeper),
    Etcd(Etcd),
    EtcdV2(EtcdV2),
    Rest(Arc<Rest>),
}

/// Why a store gave no answer.
enum Failure {
    Unreachable(Text),
    Login(Text),
    Certificate(Text),
}

impl From<String> for Failure {
    fn from(why: String) -> Failure {
        Failure::Unreachable(Text::Same(why))
    }
}

impl Failure {
    fn of(self, what: Text) -> ObserveError {
        match self {
            Failure::Unreachable(why) => ObserveError::Unreachable { what, why },
            Failure::Login(why) => ObserveError::Login { what, why, response: None },
            Failure::Certificate(why) => ObserveError::Certificate { what, why },
        }
    }
}

impl Dcs {
    /// Creates a reader for the keys below `base` on the servers `hosts`, with a time limit for every read.
    pub fn new(kind: DcsKind, hosts: &[SocketAddr], base: &str, limit: Duration) -> Dcs {
        let store = match kind {
            DcsKind::Zookeeper => Store::ZooKeeper(ZooKeeper::new(hosts, limit)),
            DcsKind::Etcd => Store::Etcd(Etcd::new(hosts, limit)),
        };
        let hosts = hosts.iter().map(SocketAddr::to_string).collect::<Vec<_>>().join(",");
        Dcs { name: kind.name(), hosts, base: base.trim_end_matches('/').to_owned(), limit, store }
    }

    /// The same for etcd's API v2. It cannot watch keys.
    pub fn over_etcd_v2(hosts: &[SocketAddr], base: &str, limit: Duration) -> Dcs {
        Dcs { store: Store::EtcdV2(EtcdV2::new(hosts, limit)), ..Dcs::new(DcsKind::Etcd, hosts, base, limit) }
    }

    /// Creates a reader that derives the keys `leader`, `sync`, `config` and `members/*` from the REST APIs of `members`.
    /// It cannot watch or delete them, and they can be a third of a second old.
    pub fn over_rest(members: &[SocketAddr], limit: Duration) -> Dcs {
        let hosts = members.iter().map(SocketAddr::to_string).collect::<Vec<_>>().join(",");
        Dcs { name: "REST API", hosts, base: String::new(), limit, store: Store::Rest(Rest::shared(members)) }
    }

    /// Whether it reads the REST APIs instead of a store.
    pub fn is_over_rest(&self) -> bool {
        matches!(self.store, Store::Rest(_))
    }

    /// The full path of `key`.
    pub fn path(&self, key: &str) -> String {
        match key.trim_matches('/') {
            "" => self.base.clone(),
            key => format!("{}/{key}", self.base),
        }
    }

    /// Reads a key; `None` if it does not exist.
    pub async fn get(&self, key: &str) -> Result<Option<DcsKey>, ObserveError> {
        let path = self.path(key);
        let found = match &self.store {
            Store::ZooKeeper(store) => self.within(&path, store.get(&path)).await?,
            Store::Etcd(store) => self.within(&path, store.read(&path)).await?.0,
            Store::EtcdV2(store) => self.within(&path, store.read(&path)).await?.0,
            Store::Rest(rest) => self.derive(rest, key).await?.0,
        };
        self.checked(&path, found)
    }

    /// Reads a key, and the sorted names of the keys below it. A key that only has others below it exists, but is empty.
    pub async fn read(&self, key: &str) -> Result<(Option<DcsKey>, Vec<String>), ObserveError> {
        let path = self.path(key);
        let (found, mut names) = match &self.store {
            Store::ZooKeeper(store) => {
                let found = self.within(&path, store.get(&path)).await?;
                (found, self.within(&path, store.children(&path)).await?)
            }
            Store::Etcd(store) => {
                let (found, names) = self.within(&path, store.read(&path)).await?;
                (found.or_else(|| (!names.is_empty()).then(|| DcsKey { data: String::new(), owner: 0 })), names)
            }
            Store::EtcdV2(store) => self.within(&path, store.read(&path)).await?,
            Store::Rest(rest) => {
                let (found, names) = self.derive(rest, key).await?;
                (found.or_else(|| (!names.is_empty()).then(|| DcsKey { data: String::new(), owner: 0 })), names)
            }
        };
        names.sort();
        Ok((self.checked(&path, found)?, names))
    }

    /// Deletes a key, if it exists, but not the keys below it.
    pub async fn delete(&self, key: &str) -> Result<(), ObserveError> {
        let path = self.path(key);
        match &self.store {
            Store::ZooKeeper(store) => self.within(&path, store.delete(&path)).await,
            Store::Etcd(store) => self.within(&path, store.delete(&path)).await,
            Store::EtcdV2(store) => self.within(&path, store.delete(&path)).await,
            Store::Rest(_) => Err(self.needs_store(&path)),
        }
    }

    /// Watches `key`, which does not need to exist.
    pub async fn watch(&self, key: &str) -> Result<Changed, ObserveError> {
        let path = self.path(key);
        match &self.store {
            Store::ZooKeeper(store) => self.within(&path, store.watch(&path)).await,
            Store::Etcd(store) => self.within(&path, store.watch(&path)).await,
            Store::EtcdV2(_) => {
                let why = text!("через API v2 labrun не следит за ключами", "labrun does not watch keys in the API v2");
                Err(ObserveError::Unreachable { what: self.what(&path), why })
            }
            Store::Rest(_) => Err(self.needs_store(&path)),
        }
    }

    /// Whether a read can return a new value before the watch reports the change. ZooKeeper reports it first. etcd sends
    /// both on different connections, but its watch reports every change since the last read.
    pub fn reads_overtake_watches(&self) -> bool {
        matches!(self.store, Store::Etcd(_))
    }

    /// Reads the keys that determine the roles.
    pub async fn view(&self) -> Result<DcsView, ObserveError> {
        let value = |key: Option<DcsKey>| key.map(|key| key.value());
        let mut view = DcsView {
            leader: self.get("leader").await?.map(|key| key.data),
            sync: value(self.get("sync").await?),
            config: value(self.get("config").await?),
            members: Vec::new(),
        };
        for name in self.read("members").await?.1 {
            if let Some(key) = self.get(&format!("members/{name}")).await? {
                view.members.push((name, key.value()));
            }
        }
        Ok(view)
    }

    async fn derive(&self, rest: &Rest, key: &str) -> Result<Found, ObserveError> {
        let path = self.path(key);
        if !is_shown_by_rest(key) {
            return Err(self.needs_store(&path));
        }
        let keys = self.within(&path, async { Ok::<_, Failure>(rest.keys(self.limit).await) }).await??;
        Ok(derived::found(&keys, key))
    }

    fn needs_store(&self, path: &str) -> ObserveError {
        let why = text!("для этого нужен доступ к самому хранилищу", "this needs access to the store itself");
        ObserveError::Unreachable { what: self.what(path), why }
    }

    async fn within<T, E: Into<Failure>>(
        &self,
        path: &str,
        answer: impl Future<Output = Result<T, E>>,
    ) -> Result<T, ObserveError> {
        match tokio::time::timeout(self.limit, answer).await {
            Ok(Ok(answer)) => Ok(answer),
            Ok(Err(failure)) => Err(failure.into().of(self.what(path))),
            Err(_) => Err(ObserveError::TimedOut { what: self.what(path), ms: self.limit.as_millis() }),
        }
    }

    fn checked(&self, path: &str, key: Option<DcsKey>) -> Result<Option<DcsKey>, ObserveError> {
        match key {
            Some(key) if key.data.len() > MAX_DATA => Err(ObserveError::Garbage {
                what: self.what(path),
                why: text!(
                    "ключ занимает {} байт, а предел — {MAX_DATA}",
                    "the key has {} bytes; the limit is {MAX_DATA}",
                    key.data.len()
                ),
            }),
            key => Ok(key),
        }
    }

    fn what(&self, path: &str) -> Text {
        text!("{} на {} ({path})", "{} at {} ({path})", self.name, self.hosts)
    }
}
