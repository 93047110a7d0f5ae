//! The harness' own client, which reads and writes the keys of a cluster.

mod etcd;
mod zookeeper;

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use serde_json::Value;

use super::store::Kind;

/// The time limit for a request.
const DEADLINE: Duration = Duration::from_secs(5);

/// The contents and metadata of a key.
#[derive(Debug, Clone)]
pub struct Key {
    pub data: String,
    /// The session or lease that owns it, or 0.
    pub session: i64,
    /// How often it was changed since its creation.
    pub changes: i64,
    /// The transaction that created it.
    pub created: i64,
    /// The transaction that last changed it.
    pub modified: i64,
}

impl Key {
    /// The contents as JSON.
    pub fn json(&self) -> Value {
        serde_json::from_str(&self.data).unwrap_or_else(|error| panic!("not JSON ({error}): {:?}", self.data))
    }
}

/// All keys with a common base path.
pub struct Dcs {
    base: String,
    client: Client,
}

enum Client {
    ZooKeeper(zookeeper::Client),
    Etcd(Box<etcd::Client>),
}

impl Dcs {
    /// The keys below `base` in the store with these servers (`HOST:PORT`, separated by commas).
    pub fn new(kind: Kind, hosts: &str, base: &str) -> Dcs {
        let client = match kind {
            Kind::ZooKeeper => Client::ZooKeeper(zookeeper::Client::new(hosts)),
            Kind::Etcd => Client::Etcd(Box::new(etcd::Client::new(hosts))),
        };
        Dcs { base: base.to_owned(), client }
    }

    /// Reads a key; returns an error if it does not exist.
    pub async fn get(&self, key: &str) -> Result<Key, String> {
        let path = self.path(key);
        let found = match &self.client {
            Client::ZooKeeper(client) => client.get(&path).await,
            Client::Etcd(client) => client.get(&path).await,
        };
        found?.ok_or_else(|| format!("key {key} does not exist"))
    }

    /// Reads a key as JSON.
    pub async fn json(&self, key: &str) -> Result<Value, String> {
        let key = self.get(key).await?;
        serde_json::from_str(&key.data).map_err(|error| format!("{:?}: {error}", key.data))
    }

    /// Waits until the store reports that `key` is deleted. Returns immediately if it does not exist.
    #[allow(dead_code, reason = "only the benchmark uses this")]
    pub async fn vanishes(&self, key: &str) -> Result<Instant, String> {
        let path = self.path(key);
        match &self.client {
            Client::ZooKeeper(client) => client.vanishes(&path).await?,
            Client::Etcd(client) => client.vanishes(&path).await?,
        }
        Ok(Instant::now())
    }

    /// The length in seconds of the lease of etcd that owns `key`.
    pub async fn lease_of(&self, key: &str) -> Result<i64, String> {
        match &self.client {
            Client::ZooKeeper(_) => panic!("ZooKeeper does not show the timeout of another session"),
            Client::Etcd(client) => client.granted(self.get(key).await?.session).await,
        }
    }

    /// Writes `key`, whatever it contained.
    pub async fn put(&self, key: &str, data: &str) {
        let path = self.path(key);
        let written = match &self.client {
            Client::ZooKeeper(client) => client.put(&path, data).await,
            Client::Etcd(client) => client.put(&path, data).await,
        };
        written.unwrap();
    }

    /// Deletes `key`, which must exist.
    pub async fn delete(&self, key: &str) {
        let path = self.path(key);
        let deleted = match &self.client {
            Client::ZooKeeper(client) => client.delete(&path).await,
            Client::Etcd(client) => client.delete(&path).await,
        };
        deleted.unwrap();
    }

    /// The sorted names of the keys and folders below `key`; empty if it does not exist.
    pub async fn children(&self, key: &str) -> Result<Vec<String>, String> {
        let path = self.path(key);
        let mut names = match &self.client {
            Client::ZooKeeper(client) => client.children(&path).await?,
            Client::Etcd(client) => client.children(&path).await?,
        };
        names.sort();
        names.dedup();
        Ok(names)
    }

    /// All keys of the cluster, by their path below the base path. Folders are left out.
    pub async fn tree(&self) -> Result<BTreeMap<String, Key>, String> {
        let mut tree = BTreeMap::new();
        for name in self.children("").await? {
            let members = self.children(&name).await?;
            let paths = if members.is_empty() {
                vec![name]
            } else {
                members.iter().map(|member| format!("{name}/{member}")).collect()
            };
            for path in paths {
                tree.insert(path.clone(), self.get(&path).await?);
            }
        }
        Ok(tree)
    }

    fn path(&self, key: &str) -> String {
        if key.is_empty() { self.base.clone() } else { format!("{}/{key}", self.base) }
    }
}
