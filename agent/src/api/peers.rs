//! Requests to other members: `GET <api_url>` to all of them in parallel, with a time limit of 2 s, and with the TLS
//! settings in `ctl:`.

use std::sync::{Arc, OnceLock};
use std::time::Duration;

use hyper::HeaderMap;
use indexmap::IndexMap;
use labrun_http::{Connection, Request, read_body};
use rustls::ClientConfig;
use serde_json::Value;
use tokio::net::TcpStream;
use tokio::task::JoinSet;

use crate::clock::{self, Moment};
use crate::cluster::{Lsn, MemberData, PgState};
use crate::config::PeerAccess;
use crate::decide::takeover::Silence;
use crate::decide::{AnswerLimits, Peer, Peers};
use crate::tls;

pub const LIMIT: Duration = AnswerLimits::USUAL.answer;
const CONNECT_LIMIT: Duration = Duration::from_secs(10);
const LARGEST: usize = 1 << 20;

/// TLS settings and credentials for requests to other members.
#[derive(Clone)]
pub struct Access {
    settings: Arc<PeerAccess>,
    /// Created on first use, unless certificate files are configured, because loading the CAs of the system is
    /// expensive.
    tls: Arc<OnceLock<Option<Arc<ClientConfig>>>>,
}

impl Access {
    /// Reads the configured certificates.
    pub fn new(settings: &PeerAccess) -> Result<Access, tls::Error> {
        let tls = OnceLock::new();
        if settings.cacert.is_some() || settings.identity.is_some() {
            let _ = tls.set(Some(tls::client(settings)?));
        }
        Ok(Access { settings: Arc::new(settings.clone()), tls: Arc::new(tls) })
    }

    fn tls(&self) -> Option<Arc<ClientConfig>> {
        self.tls.get_or_init(|| tls::client(&self.settings).ok()).clone()
    }
}

/// The answer of another member.
pub struct Reply {
    pub code: u16,
    pub headers: HeaderMap,
    pub body: Vec<u8>,
}

/// Queries all of them, each with its own time limit. Members that do not answer in time count as unreachable.
pub async fn ask(access: &Access, peers: Vec<(String, String, AnswerLimits)>) -> Peers {
    let asked = clock::now();
    let mut tasks = JoinSet::new();
    let mut answers: IndexMap<String, Option<Peer>> = peers.iter().map(|(name, _, _)| (name.clone(), None)).collect();
    for (name, url, limits) in peers {
        let access = access.clone();
        tasks.spawn(async move {
            let question = request_connecting_within(limits.connection, &access, "GET", &url, None);
            let answer = tokio::time::timeout(limits.answer, question).await;
            let reply = answer.ok().and_then(Result::ok).filter(|reply| is_status(&reply.body));
            (name, reply.map(|reply| parse(&reply.body, clock::now())))
        });
    }
    while let Some(joined) = tasks.join_next().await {
        if let Ok((name, answer)) = joined {
            answers.insert(name, answer);
        }
    }
    Peers { asked, answers }
}

/// Tells these members that this node has been promoted, and does not wait for their answers.
pub fn wake(access: &Access, api_urls: Vec<String>) {
    for api_url in api_urls {
        let Some(base) = api_url.strip_suffix("/patroni") else { continue };
        let url = format!("{base}/wakeup");
        let access = access.clone();
        crate::task::spawn(async move {
            call(&access, "POST", &url, None).await;
        });
    }
}

/// Sends a request with our credentials, with a time limit of 2 s. `body` is JSON.
pub async fn call(access: &Access, method: &str, url: &str, body: Option<String>) -> Option<Reply> {
    call_within(LIMIT, access, method, url, body).await
}

/// The same with another time limit.
pub async fn call_within(
    limit: Duration,
    access: &Access,
    method: &str,
    url: &str,
    body: Option<String>,
) -> Option<Reply> {
    tokio::time::timeout(limit, request(access, method, url, body)).await.ok()?.ok()
}

/// The same without a time limit for the answer, and with the reason if there is none.
pub async fn request(access: &Access, method: &str, url: &str, body: Option<String>) -> Result<Reply, String> {
    request_connecting_within(CONNECT_LIMIT, access, method, url, body).await
}

/// `limit` is for the TCP connection alone.
async fn request_connecting_within(
    limit: Duration,
    access: &Access,
    method: &str,
    url: &str,
    body: Option<String>,
) -> Result<Reply, String> {
    let invalid = || format!("`{url}` is not a valid address");
    let (scheme, rest) = url.split_once("://").ok_or_else(invalid)?;
    let (authority, path) = rest.split_once('/').map_or((rest, "/".to_owned()), |(a, p)| (a, format!("/{p}")));
    let (host, port) = crate::connection::host_and_port(url).ok_or_else(invalid)?;
    let port = port.unwrap_or(if scheme == "https" { 443 } else { 80 });
    let tls = match scheme {
        "http" => None,
        "https" => Some(access.tls().ok_or("the certificates of the system cannot be read")?),
        _ => return Err(invalid()),
    };
    let login = access.settings.authentication.as_ref().map(|(user, password)| (user.as_str(), password.0.as_str()));
    let request = Request::new(method, authority, &path).login(login).json(body.unwrap_or_default());
    let failed = |error: &dyn std::fmt::Display| format!("{authority}: {error}");
    let connected = async {
        let stream = tokio::time::timeout(limit, TcpStream::connect((host, port))).await;
        let stream = stream.map_err(|_| failed(&format_args!("no connection within {limit:?}")))?;
        let stream = stream.map_err(|error| failed(&error))?;
        let connection = Connection::start(stream, host, tls).await;
        connection.inspect_err(|error| tracing::warn!("TLS with {authority}: {error}")).map_err(|error| failed(&error))
    };
    let connected = tokio::time::timeout(CONNECT_LIMIT, connected).await;
    let mut connection = connected.map_err(|_| failed(&format_args!("no connection within {CONNECT_LIMIT:?}")))??;
    let answer = connection.send(request).await.map_err(|error| failed(&error))?;
    let (head, body) = read_body(answer, LARGEST).await.map_err(|error| failed(&error))?.into_parts();
    Ok(Reply { code: head.status.as_u16(), headers: head.headers, body: body.to_vec() })
}

/// A proxy in front of a member that is down answers too. In failsafe mode, that must not count as the member's answer.
fn is_status(body: &[u8]) -> bool {
    serde_json::from_slice::<Value>(body).is_ok_and(|status| status["state"].is_string())
}

/// Parses the status of another member, and converts its times to our clock.
fn parse(body: &[u8], arrived: Moment) -> Peer {
    let status: Value = serde_json::from_slice(body).unwrap_or_default();
    // Versions before 2.0 use the name `wal`.
    let xlog = status.get("xlog").or_else(|| status.get("wal"));
    let position = |key: &str| xlog.and_then(|xlog| xlog.get(key)).and_then(Value::as_u64).map(Lsn);
    let received = position("received_location").into_iter().chain(position("replayed_location")).max();
    let role = status.get("role").and_then(Value::as_str).unwrap_or_default();
    let tags = status.get("tags").and_then(|tags| serde_json::from_value(tags.clone()).ok()).unwrap_or_default();
    let data = MemberData { tags, ..MemberData::default() };
    let watchdog_failed = status.get("watchdog_failed").is_some_and(|failed| failed != &Value::Bool(false));
    let silence = &status["leader_silence"];
    Peer {
        is_primary: position("location").is_some() || matches!(role, "primary" | "master"),
        position: position("location").or(received),
        timeline: status.get("timeline").and_then(Value::as_u64).map(|timeline| timeline as u32),
        has_failed_to_start: status["state"] == PgState::StartFailed.as_str(),
        may_lead: data.may_lead() && !watchdog_failed,
        priority: data.failover_priority(),
        lacks_the_store: status["dcs_unreachable"] == true,
        is_in_failsafe: status["failsafe_mode_is_active"] == true,
        // The answer was given before it arrived, so the silence has not begun later than this.
        silence: silence["ms"]
            .as_u64()
            .map(|ms| Silence { since: Moment(arrived.0.saturating_sub(ms)), detached: silence["detached"].as_i64() }),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn parse(body: &[u8]) -> Peer {
        super::parse(body, Moment(10_000))
    }

    #[test]
    fn the_silence_of_the_leader_is_counted_back_from_the_arrival_of_the_answer() {
        let silence = parse(br#"{"leader_silence": {"ms": 1600, "detached": 7}}"#).silence;
        assert_eq!((silence, parse(b"{}").silence), (Some(Silence { since: Moment(8400), detached: Some(7) }), None));
    }

    #[test]
    fn the_error_page_of_a_proxy_is_no_answer() {
        assert!(is_status(br#"{"state": "unknown", "role": "replica"}"#));
        assert!(!is_status(b"<html>503 Service Unavailable</html>") && !is_status(br#"{"error": "no upstream"}"#));
    }

    #[test]
    fn captured_answers_are_parsed() {
        let rest = include_str!("../../tests/golden/steady-rest.txt");
        let body = |node: &str| {
            let head = format!("--- {node} GET /patroni ");
            parse(rest.lines().skip_while(|line| !line.starts_with(&head)).nth(1).unwrap().as_bytes())
        };
        let leader = body("pg1");
        assert!(leader.is_primary && leader.may_lead);
        assert_eq!((leader.position, leader.timeline, leader.priority), (Some(Lsn(50331840)), Some(1), 1));
        let standby = body("pg2");
        assert!(!standby.is_primary);
        assert_eq!(standby.position, Some(Lsn(50331840)));
    }

    #[test]
    fn members_with_an_invalid_status_or_without_wal_positions_count_as_unreachable() {
        assert_eq!(parse(br#"{"state": "starting", "role": "replica"}"#).position, None);
        assert_eq!(parse(b"garbage").position, None);
        assert!(!parse(br#"{"tags": {"nofailover": true}}"#).may_lead);
        assert!(!parse(br#"{"watchdog_failed": true}"#).may_lead);
    }

    #[tokio::test]
    async fn members_that_do_not_answer_are_abandoned_in_time() {
        let silent = tokio::net::TcpListener::bind("127.20.0.14:0").await.unwrap();
        let url = format!("http://{}/patroni", silent.local_addr().unwrap());
        let access = Access::new(&PeerAccess::default()).unwrap();
        let unreachable = "http://127.20.0.14:1/".to_owned();
        let peers =
            ask(&access, vec![("a".into(), url, AnswerLimits::USUAL), ("b".into(), unreachable, AnswerLimits::USUAL)])
                .await;
        assert_eq!(peers.answers.values().filter(|answer| answer.is_none()).count(), 2);
    }

    #[tokio::test]
    async fn credentials_and_a_body_are_sent() {
        use tokio::io::{AsyncReadExt, AsyncWriteExt};
        let listener = tokio::net::TcpListener::bind("127.20.0.14:0").await.unwrap();
        let url = format!("http://{}/failsafe", listener.local_addr().unwrap());
        let peer = tokio::spawn(async move {
            let (mut stream, _) = listener.accept().await.unwrap();
            let mut text = Vec::new();
            while !text.ends_with(b"{\"a\":1}") {
                stream.read_buf(&mut text).await.unwrap();
            }
            stream.write_all(b"HTTP/1.0 200 OK\r\nlsn: 7\r\n\r\nAccepted").await.unwrap();
            String::from_utf8(text).unwrap()
        });
        let authentication = Some(("user".to_owned(), crate::config::Secret("pass".into())));
        let access = Access::new(&PeerAccess { authentication, ..Default::default() }).unwrap();
        let reply = call(&access, "POST", &url, Some("{\"a\":1}".into())).await.unwrap();
        assert_eq!((reply.code, reply.headers["lsn"].to_str().unwrap(), &*reply.body), (200, "7", &b"Accepted"[..]));
        let sent = peer.await.unwrap();
        assert!(sent.starts_with("POST /failsafe HTTP/1.1\r\n"), "{sent}");
        assert!(sent.contains("authorization: Basic dXNlcjpwYXNz\r\n"), "{sent}");
    }
}
