//! Reads and writes etcd's keys.

use labrun_etcd::{Endpoint, Repeat, Settings, Watch, base64, below, keys, number};
use serde_json::{Value, json};

use super::{DEADLINE, Key};

pub struct Client(labrun_etcd::Client);

impl Client {
    /// Uses only these servers (`HOST:PORT`, separated by commas).
    pub fn new(hosts: &str) -> Client {
        let endpoint = |host| Endpoint::of_url(&format!("http://{host}")).unwrap();
        let endpoints = hosts.split(',').map(endpoint).collect();
        Client(labrun_etcd::Client::without_tls(&Settings { endpoints, are_proxies: true, ..Settings::default() }))
    }

    pub async fn get(&self, path: &str) -> Result<Option<Key>, String> {
        let answer = self.call("kv/range", &one(path), Repeat::Always).await?;
        Ok(keys(&answer).next().map(|key| Key {
            data: String::from_utf8_lossy(&key.value).into_owned(),
            session: key.lease,
            changes: key.version - 1,
            created: key.created,
            modified: key.modified,
        }))
    }

    pub async fn vanishes(&self, path: &str) -> Result<(), String> {
        let mut watch = Watch::begin(&self.0, &one(path)).await.map_err(|error| error.to_string())?;
        while self.get(path).await?.is_some() {
            watch.next().await?;
        }
        Ok(())
    }

    /// The seconds for which a lease was granted.
    pub async fn granted(&self, lease: i64) -> Result<i64, String> {
        let answer = self.call("lease/timetolive", &json!({"ID": lease.to_string()}), Repeat::Always).await?;
        Ok(number(&answer["grantedTTL"]))
    }

    pub async fn put(&self, path: &str, data: &str) -> Result<(), String> {
        let mut request = one(path);
        request["value"] = json!(base64::encode(data.as_bytes()));
        self.call("kv/put", &request, Repeat::Never).await.map(drop)
    }

    pub async fn delete(&self, path: &str) -> Result<(), String> {
        match number(&self.call("kv/deleterange", &one(path), Repeat::Never).await?["deleted"]) {
            0 => Err(format!("{path} does not exist")),
            _ => Ok(()),
        }
    }

    /// The first parts of the keys' names below the path.
    pub async fn children(&self, path: &str) -> Result<Vec<String>, String> {
        let folder = format!("{path}/");
        let answer = self.call("kv/range", &below(&folder), Repeat::Always).await?;
        let names = keys(&answer).filter_map(|key| Some(key.name.strip_prefix(&folder)?.split('/').next()?.to_owned()));
        Ok(names.collect())
    }

    async fn call(&self, method: &str, request: &Value, repeat: Repeat) -> Result<Value, String> {
        match tokio::time::timeout(DEADLINE, self.0.call(method, request, repeat)).await {
            Ok(answer) => answer.map_err(|error| format!("etcd: {error}")),
            Err(_) => Err("etcd does not answer".to_owned()),
        }
    }
}

/// The range of a single key.
fn one(path: &str) -> Value {
    json!({"key": base64::encode(path.as_bytes())})
}
