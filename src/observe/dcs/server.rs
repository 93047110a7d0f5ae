//! The state of one server of the DCS, which it reports without a quorum: ZooKeeper's four-letter command `srvr`, and the
//! status of an etcd server.

use std::net::SocketAddr;
use std::time::Duration;

use hyper::Method;
use serde_json::Value;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;

use super::etcd::Etcd;
use crate::{ObserveError, access, http};
use labrun_lab::Text;
use labrun_lab::model::DcsKind;
use labrun_lab::text;

/// The maximum length of ZooKeeper's answer.
const MOST: u64 = 4096;

/// What a server reports about itself.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct ServerState {
    /// `leader`, `follower`, `observer` or `standalone`. Without a quorum it has none, and does not serve requests.
    pub role: Option<String>,
    /// Its version.
    pub version: Option<String>,
}

/// Asks the server at `address`.
pub async fn state(kind: DcsKind, address: SocketAddr, limit: Duration) -> Result<ServerState, ObserveError> {
    let what = || text!("{} по адресу {address}", "{} at {address}", kind.name());
    match kind {
        DcsKind::Zookeeper => match tokio::time::timeout(limit, srvr(address)).await {
            Ok(Ok(answer)) => Ok(of_zookeeper(&answer)),
            Ok(Err(error)) => Err(ObserveError::Unreachable { what: what(), why: Text::of(&error) }),
            Err(_) => Err(ObserveError::TimedOut { what: what(), ms: limit.as_millis() }),
        },
        DcsKind::Etcd => {
            let call = http::detected(Method::POST, address, "/v3/maintenance/status", None, "{}".into());
            let answer = call.send(limit).await.map_err(|failure| failure.error)?;
            // Newer versions report it only after a login.
            if answer.status != 200 && access::is_registered(address) {
                let status = Etcd::new(&[address], limit).status().await;
                return status.map(|status| of_etcd(&status)).map_err(|failure| failure.of(what()));
            }
            let why = text!("код HTTP {}", "HTTP status {}", answer.status);
            let status = answer.json().filter(|_| answer.status == 200);
            Ok(of_etcd(&status.ok_or_else(|| ObserveError::Garbage { what: what(), why })?))
        }
    }
}

async fn srvr(address: SocketAddr) -> std::io::Result<String> {
    let mut stream = TcpStream::connect(address).await?;
    stream.write_all(b"srvr").await?;
    let mut answer = Vec::new();
    stream.take(MOST).read_to_end(&mut answer).await?;
    Ok(String::from_utf8_lossy(&answer).into_owned())
}

/// `Zookeeper version: 3.8.0-…, built on …` and `Mode: follower`.
fn of_zookeeper(answer: &str) -> ServerState {
    let after = |name: &str| answer.lines().find_map(|line| line.strip_prefix(name)).map(str::trim);
    let version = after("Zookeeper version: ").and_then(|version| version.split(['-', ',']).next());
    ServerState { role: after("Mode: ").map(str::to_owned), version: version.map(str::to_owned) }
}

/// Large numbers are strings, and a number that is zero is missing.
fn of_etcd(status: &Value) -> ServerState {
    let leader = status["leader"].as_str().filter(|leader| *leader != "0");
    let role = |leader: &str| if status["header"]["member_id"] == leader { "leader" } else { "follower" };
    ServerState {
        role: leader.map(|leader| role(leader).to_owned()),
        version: status["version"].as_str().map(str::to_owned),
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    fn state(role: Option<&str>, version: Option<&str>) -> ServerState {
        ServerState { role: role.map(str::to_owned), version: version.map(str::to_owned) }
    }

    #[test]
    fn the_state_of_zookeeper_is_read_from_its_lines() {
        let answer =
            "Zookeeper version: 3.8.0-5a02a05eddb59aee6ac762f7ea82e92a68eb9c0f, built on 2022\nMode: follower\n";
        assert_eq!(of_zookeeper(answer), state(Some("follower"), Some("3.8.0")));
        assert_eq!(of_zookeeper("This ZooKeeper instance is not currently serving requests\n"), state(None, None));
    }

    #[test]
    fn an_etcd_server_without_a_leader_has_no_role() {
        let status = |leader: &str| json!({"header": {"member_id": "7"}, "version": "3.4.23", "leader": leader});
        assert_eq!(of_etcd(&status("7")), state(Some("leader"), Some("3.4.23")));
        assert_eq!(of_etcd(&status("8")), state(Some("follower"), Some("3.4.23")));
        assert_eq!(of_etcd(&json!({"header": {"member_id": "7"}, "version": "3.4.23"})), state(None, Some("3.4.23")));
    }
}
