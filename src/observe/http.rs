//! A small HTTP/1 client with one request per connection, a time limit and a size limit. It uses TLS if the server does.

use std::net::SocketAddr;
use std::time::Duration;

use bytes::Bytes;
use http_body_util::{BodyExt, Full, LengthLimitError, Limited};
use hyper::{Method, Request};
use hyper_util::rt::TokioIo;
use labrun_etcd::base64;
use tokio::net::TcpStream;

use super::ObserveError;
use super::tls::{self, Stream};
use labrun_lab::localized;

/// The maximum size of a body in bytes.
const MAX_BODY: usize = 4 << 20;

/// A response.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Answer {
    /// The status code.
    pub status: u16,
    /// The body, as text.
    pub body: String,
}

impl Answer {
    /// The body as JSON, or `None` if it is not JSON.
    pub fn json(&self) -> Option<serde_json::Value> {
        serde_json::from_str(&self.body).ok()
    }
}

/// Sends one request to `address` and reads the response, within `limit`.
pub async fn request(method: Method, address: SocketAddr, path: &str, limit: Duration) -> Result<Answer, ObserveError> {
    ask(method, address, path, None, limit).await
}

/// Sends a request with optional basic authentication (RFC 7617).
pub async fn ask(
    method: Method,
    address: SocketAddr,
    path: &str,
    login: Option<(&str, &str)>,
    limit: Duration,
) -> Result<Answer, ObserveError> {
    send(method, address, path, login, String::new(), limit).await
}

/// Sends a request with an optional JSON body.
pub async fn send(
    method: Method,
    address: SocketAddr,
    path: &str,
    login: Option<(&str, &str)>,
    body: String,
    limit: Duration,
) -> Result<Answer, ObserveError> {
    let what = format!("{method} {}", url(address, path));
    let mut request =
        Request::builder().method(method).uri(path).header("host", address.to_string()).header("connection", "close");
    if let Some((user, password)) = login {
        let login = base64::encode(format!("{user}:{password}").as_bytes());
        request = request.header("authorization", format!("Basic {login}"));
    }
    if !body.is_empty() {
        request = request.header("content-type", "application/json");
    }
    let request = request
        .body(Full::new(Bytes::from(body)))
        .map_err(|error| ObserveError::Garbage { what: what.clone(), why: error.to_string() })?;
    tokio::time::timeout(limit, exchange(&what, address, request))
        .await
        .unwrap_or(Err(ObserveError::TimedOut { what: what.clone(), ms: limit.as_millis() }))
}

/// Sends a GET request, see [`request`].
pub async fn get(address: SocketAddr, path: &str, limit: Duration) -> Result<Answer, ObserveError> {
    request(Method::GET, address, path, limit).await
}

/// The URL of a path, with the scheme that worked the last time.
pub fn url(address: SocketAddr, path: &str) -> String {
    let scheme = if tls::uses_tls(address) { "https" } else { "http" };
    format!("{scheme}://{address}{path}")
}

/// Sends the request with or without TLS, as the last time, and if this fails, the other way. A server that expects TLS
/// cannot read a request without it, and the reverse, so no request is carried out twice.
async fn exchange(what: &str, address: SocketAddr, request: Request<Full<Bytes>>) -> Result<Answer, ObserveError> {
    let encrypted = tls::uses_tls(address);
    let stream = connect(what, address).await?;
    let failure = match converse(what, stream, encrypted, request.clone()).await {
        Err(error @ ObserveError::Unreachable { .. }) => error,
        done => return done,
    };
    let Ok(stream) = connect(what, address).await else { return Err(failure) };
    let Ok(answer) = converse(what, stream, !encrypted, request).await else { return Err(failure) };
    tls::remember(address, !encrypted);
    Ok(answer)
}

async fn connect(what: &str, address: SocketAddr) -> Result<(SocketAddr, TcpStream), ObserveError> {
    let stream = TcpStream::connect(address).await.map_err(|error| unreachable(what, error))?;
    Ok((address, stream))
}

fn unreachable(what: &str, why: impl ToString) -> ObserveError {
    ObserveError::Unreachable { what: what.to_owned(), why: why.to_string() }
}

async fn converse(
    what: &str,
    (address, stream): (SocketAddr, TcpStream),
    encrypted: bool,
    request: Request<Full<Bytes>>,
) -> Result<Answer, ObserveError> {
    let stream: Box<dyn Stream> = match encrypted {
        true => tls::start(address, stream).await.map_err(|error| unreachable(what, error))?,
        false => Box::new(stream),
    };
    let (mut sender, connection) =
        hyper::client::conn::http1::handshake(TokioIo::new(stream)).await.map_err(|error| unreachable(what, error))?;
    let driver = tokio::spawn(connection);
    let answer = async {
        let response = sender.send_request(request).await.map_err(|error| unreachable(what, error))?;
        let status = response.status().as_u16();
        let body = Limited::new(response.into_body(), MAX_BODY)
            .collect()
            .await
            .map_err(|error| ObserveError::Garbage { what: what.to_owned(), why: unread(&*error) })?;
        Ok(Answer { status, body: String::from_utf8_lossy(&body.to_bytes()).into_owned() })
    }
    .await;
    driver.abort();
    answer
}

fn unread(error: &(dyn std::error::Error + Send + Sync + 'static)) -> String {
    match error.is::<LengthLimitError>() {
        true => localized!(
            "ответ больше предела в {} МиБ",
            "the response is larger than the limit of {} MiB",
            MAX_BODY >> 20
        ),
        false => error.to_string(),
    }
}

#[cfg(test)]
mod tests {
    use tokio::io::{AsyncReadExt, AsyncWriteExt};
    use tokio::net::TcpListener;

    use super::*;

    const LIMIT: Duration = Duration::from_secs(20);

    /// Answers all requests of a connection with 200, with TLS or without it. A server without TLS cannot read a
    /// ClientHello, and the reverse, so it closes the connection.
    async fn serve(listener: &TcpListener, encrypted: bool) -> bool {
        let (stream, _) = listener.accept().await.unwrap();
        let mut stream: Box<dyn Stream> = match encrypted {
            false => Box::new(stream),
            true => match tls::server().accept(stream).await {
                Ok(stream) => Box::new(stream),
                Err(_) => return false,
            },
        };
        let mut start = [0; 4];
        stream.read_exact(&mut start).await.unwrap();
        let is_request = start == *b"GET ";
        if is_request {
            stream.write_all(b"HTTP/1.1 200 OK\r\ncontent-length: 2\r\n\r\nhi").await.unwrap();
            stream.shutdown().await.unwrap();
        }
        is_request
    }

    #[tokio::test]
    async fn a_node_is_asked_with_tls_if_it_requires_it_and_without_it_if_it_does_not() {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let address = listener.local_addr().unwrap();
        // Each change needs one failed attempt. Later requests begin with what worked.
        for (encrypted, attempts) in [(false, 1), (true, 2), (true, 1), (false, 2), (false, 1)] {
            let server = async {
                let mut used = 1;
                while !serve(&listener, encrypted).await {
                    used += 1;
                }
                used
            };
            let (answer, used) = tokio::join!(get(address, "/", LIMIT), server);
            assert_eq!((answer.unwrap().body.as_str(), used), ("hi", attempts), "with TLS: {encrypted}");
            assert_eq!(url(address, "/").starts_with("https:"), encrypted);
        }
    }
}
