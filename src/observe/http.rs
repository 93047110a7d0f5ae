//! HTTP requests to the nodes: one per connection, with a time limit and a size limit, and with TLS if the server uses it.

use std::net::SocketAddr;
use std::time::Duration;

use hyper::Method;
use labrun_http::{Connection, Error, Request, read_body};
use tokio::net::TcpStream;

use super::ObserveError;
use super::tls;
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
    let request = || {
        let request = Request::new(method.as_str(), &address.to_string(), path).header("connection", Some("close"));
        request.login(login).json(body.clone())
    };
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
async fn exchange(what: &str, address: SocketAddr, request: impl Fn() -> Request) -> Result<Answer, ObserveError> {
    let encrypted = tls::uses_tls(address);
    let stream = connect(what, address).await?;
    let failure = match converse(what, stream, encrypted, request()).await {
        Err(error @ ObserveError::Unreachable { .. }) => error,
        done => return done,
    };
    let Ok(stream) = connect(what, address).await else { return Err(failure) };
    let Ok(answer) = converse(what, stream, !encrypted, request()).await else { return Err(failure) };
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
    request: Request,
) -> Result<Answer, ObserveError> {
    let config = encrypted.then(tls::config).transpose().map_err(|why| unreachable(what, why))?;
    let response = async {
        let mut connection = Connection::start(stream, &address.ip().to_string(), config).await?;
        read_body(connection.send(request).await?, MAX_BODY).await
    };
    let garbage = |why| ObserveError::Garbage { what: what.to_owned(), why };
    let response = response.await.map_err(|error| match error {
        Error::Tls(_) | Error::NotSent(_) | Error::NoResponse(_) => unreachable(what, error),
        Error::InvalidRequest(_) | Error::IncompleteBody(_) => garbage(error.to_string()),
        Error::TooLarge { limit } => garbage(localized!(
            "ответ больше предела в {} МиБ",
            "the response is larger than the limit of {} MiB",
            limit >> 20
        )),
    })?;
    Ok(Answer { status: response.status().as_u16(), body: String::from_utf8_lossy(response.body()).into_owned() })
}

#[cfg(test)]
mod tests {
    use tokio::io::{AsyncReadExt, AsyncWriteExt};
    use tokio::net::TcpListener;

    use super::*;
    use crate::tls::Stream;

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
