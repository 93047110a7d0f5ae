//! A simple HTTP/1 client for the agent's REST API, with one connection per request and a time limit.

use std::net::SocketAddr;
use std::time::Duration;

use hyper::HeaderMap;
use labrun_http::{Connection, Request, read_body};
use serde_json::Value;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;

/// An answer of the REST API.
#[derive(Debug, Clone)]
pub struct Answer {
    pub status: u16,
    pub headers: HeaderMap,
    pub body: String,
}

impl Answer {
    /// The body as JSON.
    pub fn json(&self) -> Value {
        serde_json::from_str(&self.body).unwrap_or_else(|error| panic!("not JSON ({error}): {:?}", self.body))
    }

    /// The value of a header; empty if it does not exist.
    pub fn header(&self, name: &str) -> &str {
        self.headers.get(name).and_then(|value| value.to_str().ok()).unwrap_or("")
    }
}

/// A request that has not been sent yet.
pub struct Ask<'a> {
    pub method: &'a str,
    pub path: &'a str,
    pub body: Option<&'a str>,
    pub headers: &'a [(&'a str, &'a str)],
    pub limit: Duration,
}

impl<'a> Ask<'a> {
    pub fn new(method: &'a str, path: &'a str) -> Ask<'a> {
        Ask { method, path, body: None, headers: &[], limit: Duration::from_secs(5) }
    }

    pub fn body(self, body: &'a str) -> Ask<'a> {
        Ask { body: Some(body), ..self }
    }

    pub fn headers(self, headers: &'a [(&'a str, &'a str)]) -> Ask<'a> {
        Ask { headers, ..self }
    }

    /// Sets a long time limit, for requests that are answered only when the work is done.
    pub fn patient(self) -> Ask<'a> {
        Ask { limit: Duration::from_secs(120), ..self }
    }

    /// Sends the request without TLS.
    pub async fn send(self, server: SocketAddr) -> Result<Answer, String> {
        let limit = self.limit;
        let description = format!("{} http://{server}{}", self.method, self.path);
        let exchange = async {
            let stream = TcpStream::connect(server).await.map_err(|error| error.to_string())?;
            self.over(stream, server).await.map_err(|error| format!("{error:?}"))
        };
        match tokio::time::timeout(limit, exchange).await {
            Ok(answer) => answer.map_err(|error| format!("{description}: {error}")),
            Err(_) => Err(format!("{description}: no answer within {limit:?}")),
        }
    }

    async fn over(self, stream: TcpStream, server: SocketAddr) -> Result<Answer, labrun_http::Error> {
        let request = Request::new(self.method, &server.to_string(), self.path);
        let request = self.headers.iter().fold(request, |request, (name, value)| request.header(name, Some(value)));
        let mut connection = Connection::start(stream, "", None).await?;
        let response = connection.send(request.json(self.body.unwrap_or_default().to_owned())).await?;
        let (head, body) = read_body(response, usize::MAX).await?.into_parts();
        Ok(Answer {
            status: head.status.as_u16(),
            headers: head.headers,
            body: String::from_utf8_lossy(&body).into_owned(),
        })
    }
}

/// Sends `text` unchanged and returns everything that the server sends until it closes the connection.
pub async fn raw(server: SocketAddr, text: &str) -> Result<String, String> {
    let exchange = async {
        let mut stream = TcpStream::connect(server).await?;
        stream.write_all(text.as_bytes()).await?;
        let mut answer = Vec::new();
        stream.read_to_end(&mut answer).await?;
        Ok::<_, std::io::Error>(String::from_utf8_lossy(&answer).into_owned())
    };
    match tokio::time::timeout(Duration::from_secs(10), exchange).await {
        Ok(answer) => answer.map_err(|error| error.to_string()),
        Err(_) => Err(format!("{server} has not closed the connection within 10 s")),
    }
}
