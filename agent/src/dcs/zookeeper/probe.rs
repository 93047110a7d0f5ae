//! Finds out why no server could be used. This sends each host the ZooKeeper command `srvr`, which needs no
//! session.

use std::io::{Error, ErrorKind};
use std::sync::Arc;
use std::time::Duration;

use labrun_etcd::not_connected;
use rustls::ClientConfig;
use tokio::io::{AsyncRead, AsyncReadExt, AsyncWrite, AsyncWriteExt};
use tokio::net::TcpStream;
use tokio::time::{Instant, timeout_at};
use tokio_rustls::TlsConnector;

use super::connect::server_name;
use super::refusal::FIPS_ADVICE;
use crate::config::ZooKeeper;
use crate::tls;

/// How many bytes of an answer are read, and how many characters of an unknown answer are shown.
const READ: usize = 64;
const SHOWN: usize = 32;

/// One result for each host, in the order of the configuration. Hosts that do not answer within `limit` are reported as
/// such.
pub(super) async fn findings(settings: &ZooKeeper, limit: Duration) -> String {
    let tls = match settings.tls.as_ref().map(tls::zookeeper).transpose() {
        Ok(tls) => tls,
        Err(error) => return error.to_string(),
    };
    let probes: Vec<_> =
        settings.hosts.iter().map(|host| tokio::spawn(probe(host.clone(), tls.clone(), limit))).collect();
    let mut found = Vec::new();
    for (host, probe) in settings.hosts.iter().zip(probes) {
        found.push(format!("{host} {}", probe.await.unwrap_or_else(|error| error.to_string())));
    }
    let found = found.join("; ");
    // A healthy server that refuses the login can answer like one without a quorum.
    if settings.sasl.is_some() && found.contains("is a ZooKeeper server") {
        return format!("{found}. Or the SASL login is refused: {FIPS_ADVICE}");
    }
    found
}

async fn probe(host: String, tls: Option<Arc<ClientConfig>>, limit: Duration) -> String {
    let deadline = Instant::now() + limit;
    let stream = match timeout_at(deadline, TcpStream::connect(&host)).await {
        Err(_) => return "cannot be reached: no answer to the connection request".into(),
        Ok(Err(error)) => return not_connected(&error),
        Ok(Ok(stream)) => stream,
    };
    let answer = async {
        let Some(tls) = tls else { return ask(stream).await.map_or_else(|error| cut_off(&error), |a| interpret(&a)) };
        let Some(name) = server_name(&host) else { return "has a name that is not valid for TLS".into() };
        match TlsConnector::from(tls).connect(name, stream).await {
            Err(error) => no_tls(&error),
            Ok(stream) => ask(stream).await.map_or_else(|error| no_tls(&error), |answer| interpret(&answer)),
        }
    };
    let silent = "accepts connections, but does not answer";
    timeout_at(deadline, answer).await.unwrap_or_else(|_| silent.into())
}

async fn ask(mut stream: impl AsyncRead + AsyncWrite + Unpin) -> Result<Vec<u8>, Error> {
    stream.write_all(b"srvr").await?;
    let mut answer = Vec::new();
    stream.take(READ as u64).read_to_end(&mut answer).await.or_else(|error| match answer.is_empty() {
        true => Err(error),
        false => Ok(0),
    })?;
    Ok(answer)
}

fn cut_off(error: &Error) -> String {
    match error.kind() {
        ErrorKind::ConnectionReset | ErrorKind::BrokenPipe => interpret(&[]),
        _ => format!("does not answer: {error}"),
    }
}

fn no_tls(error: &Error) -> String {
    use rustls::Error::InvalidMessage;
    let reason = error.get_ref().and_then(|source| source.downcast_ref::<rustls::Error>());
    match (reason, error.kind()) {
        (Some(InvalidMessage(_)), _) | (_, ErrorKind::UnexpectedEof | ErrorKind::ConnectionReset) => {
            "does not use TLS, but `zookeeper.use_ssl` is on: this may be its port without TLS".into()
        }
        _ => format!("rejected the TLS handshake, or its certificate is not valid: {error}"),
    }
}

/// Interprets the answer to `srvr`.
fn interpret(answer: &[u8]) -> String {
    const TLS_ALERT: [u8; 2] = [21, 3];
    let text = String::from_utf8_lossy(answer);
    if answer.is_empty() {
        "closes the connection without an answer: it may expect TLS (`zookeeper.use_ssl`), have too many connections \
         from here (`maxClientCnxns`), or not be ZooKeeper"
            .into()
    } else if answer.starts_with(&TLS_ALERT) {
        "expects TLS, but `zookeeper.use_ssl` is off".into()
    } else if text.contains("not currently serving requests") {
        "is a ZooKeeper server that does not serve requests: the ensemble may have no quorum".into()
    } else if text.starts_with("Zookeeper version") || text.starts_with("srvr is not executed") {
        "is a ZooKeeper server, but did not open a session: its log may contain the reason".into()
    } else {
        let line = text.lines().next().unwrap_or_default().trim();
        match line.chars().any(char::is_control) || line.is_empty() {
            true => "is not a ZooKeeper server: its answer is binary".into(),
            false => {
                format!("is not a ZooKeeper server: it answers \"{}\"", line.chars().take(SHOWN).collect::<String>())
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::config::ZooKeeperTls;

    /// A server that reads some bytes, sends this answer and closes the connection; with `None`, it keeps the
    /// connection open without answering.
    async fn server(answer: Option<&'static [u8]>) -> String {
        let listener = tokio::net::TcpListener::bind("127.20.0.15:0").await.unwrap();
        let address = listener.local_addr().unwrap().to_string();
        tokio::spawn(async move {
            let mut open = Vec::new();
            while let Ok((mut stream, _)) = listener.accept().await {
                let Some(answer) = answer else {
                    open.push(stream);
                    continue;
                };
                let _ = stream.read(&mut [0; 512]).await;
                let _ = stream.write_all(answer).await;
            }
        });
        address
    }

    #[tokio::test]
    async fn the_reason_is_reported_for_each_host() {
        let free = tokio::net::TcpListener::bind("127.20.0.15:0").await.unwrap().local_addr().unwrap();
        let cases = [
            (free.to_string(), "refuses connections"),
            (server(None).await, "accepts connections, but does not answer"),
            (server(Some(b"")).await, "closes the connection without an answer"),
            (
                server(Some(b"HTTP/1.1 400 Bad Request\r\n\r\n")).await,
                "is not a ZooKeeper server: it answers \"HTTP/1.1 400 Bad Request\"",
            ),
            (server(Some(&[0, 1, 2, 3])).await, "is not a ZooKeeper server: its answer is binary"),
            (server(Some(&[21, 3, 3, 0, 2, 2, 50])).await, "expects TLS"),
            (server(Some(b"Zookeeper version: 3.8.0\n")).await, "is a ZooKeeper server, but did not open a session"),
            (
                server(Some(b"This ZooKeeper instance is not currently serving requests\n")).await,
                "is a ZooKeeper server that does not serve requests",
            ),
        ];
        let hosts = cases.iter().map(|(host, _)| host.clone()).collect();
        let found = findings(&ZooKeeper { hosts, ..ZooKeeper::default() }, Duration::from_millis(500)).await;
        let found: Vec<_> = found.split("; ").collect();
        assert_eq!(found.len(), cases.len(), "{found:?}");
        for ((host, expected), found) in cases.iter().zip(found) {
            assert!(found.starts_with(&format!("{host} {expected}")), "{expected}: {found}");
        }
    }

    #[tokio::test]
    async fn a_port_without_tls_is_recognised_if_tls_is_configured() {
        for answer in [&b""[..], b"Zookeeper version: 3.8.0\n"] {
            let hosts = vec![server(Some(answer)).await];
            let settings = ZooKeeper { hosts, tls: Some(ZooKeeperTls::default()), ..ZooKeeper::default() };
            let found = findings(&settings, Duration::from_secs(30)).await;
            assert!(found.contains("does not use TLS"), "{found}");
        }
    }

    #[tokio::test]
    async fn with_sasl_the_fips_mode_is_named_as_a_cause() {
        let hosts = vec![server(Some(b"This ZooKeeper instance is not currently serving requests\n")).await];
        let sasl = Some(("user".to_owned(), crate::config::Secret("password".into())));
        let found = findings(&ZooKeeper { hosts, sasl, ..ZooKeeper::default() }, Duration::from_secs(30)).await;
        assert!(found.contains("zookeeper.fips-mode=false"), "{found}");
    }
}
