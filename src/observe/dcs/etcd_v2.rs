//! Reads and deletes keys through etcd's API v2, which Patroni uses with the section `etcd`. The API v3 does not show them.

use std::net::SocketAddr;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;

use hyper::Method;
use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, utf8_percent_encode};
use serde_json::Value;

use super::{DcsKey, Failure, Found};
use crate::http;
use labrun_lab::Text;
use labrun_lab::text;

const ESCAPED: &AsciiSet = &NON_ALPHANUMERIC.remove(b'/').remove(b'-').remove(b'_').remove(b'.');
/// The `errorCode` for a key that does not exist. A server without this API answers 404, too.
const KEY_NOT_FOUND: u64 = 100;

/// Asks one server after another, beginning with the one that answered last.
pub struct EtcdV2 {
    servers: Vec<SocketAddr>,
    first: AtomicUsize,
    /// The time limit for each server.
    each: Duration,
}

impl EtcdV2 {
    /// With a time limit for all servers together.
    pub fn new(servers: &[SocketAddr], limit: Duration) -> EtcdV2 {
        let each = limit / u32::try_from(servers.len()).unwrap_or(1).max(1);
        EtcdV2 { servers: servers.to_vec(), first: AtomicUsize::new(0), each }
    }

    /// Reads a key, and the names of the keys directly below it.
    pub async fn read(&self, path: &str) -> Result<Found, Failure> {
        Ok(found(&self.ask(Method::GET, path).await?["node"]))
    }

    /// Deletes a key, if it exists.
    pub async fn delete(&self, path: &str) -> Result<(), Failure> {
        self.ask(Method::DELETE, path).await.map(drop)
    }

    async fn ask(&self, method: Method, path: &str) -> Result<Value, Failure> {
        let path = format!("/v2/keys{}?quorum=true", utf8_percent_encode(path, ESCAPED));
        let servers = self.servers.iter().enumerate().cycle().skip(self.first.load(Ordering::Relaxed));
        let mut reasons = Vec::new();
        for (place, server) in servers.take(self.servers.len()) {
            match http::request(method.clone(), *server, &path, self.each).await.map(|one| (one.status, one.json())) {
                Ok((status, Some(answer))) if status == 200 || answer["errorCode"] == KEY_NOT_FOUND => {
                    self.first.store(place, Ordering::Relaxed);
                    return Ok(answer);
                }
                Ok((status, _)) => reasons.push(text!(
                    "API v2 сервера {server} отвечает с кодом {status}",
                    "the API v2 of {server} answers with status {status}"
                )),
                Err(error) => reasons.push(Text::of(error)),
            }
        }
        Err(Failure::Unreachable(Text::join(&reasons, "; ")))
    }
}

fn found(node: &Value) -> Found {
    // This API has no leases. A key with a TTL is its own lease, and keeps the index of its creation while it is renewed.
    let owner = node.get("expiration").and(node["createdIndex"].as_i64()).unwrap_or(0);
    let key = node.is_object().then(|| DcsKey { data: node["value"].as_str().unwrap_or_default().to_owned(), owner });
    let below = node["nodes"].as_array().into_iter().flatten();
    (key, below.filter_map(|node| Some(node["key"].as_str()?.rsplit('/').next()?.to_owned())).collect())
}
