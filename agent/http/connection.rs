//! One connection to a server, with or without TLS.

use std::io;
use std::sync::Arc;

use bytes::Bytes;
use http_body_util::{BodyExt, Full, LengthLimitError, Limited};
use hyper::Response;
use hyper::body::Incoming;
use hyper::client::conn::http1::{SendRequest, handshake};
use hyper_util::rt::TokioIo;
use rustls::ClientConfig;
use rustls::pki_types::ServerName;
use tokio::io::{AsyncRead, AsyncWrite};
use tokio::net::TcpStream;
use tokio_rustls::TlsConnector;

use crate::unannounced_end::UnannouncedEnd;
use crate::{Error, Request};

/// A stream with or without TLS. As a trait object, it lets the compiler generate hyper's client only once.
pub trait Stream: AsyncRead + AsyncWrite + Send + Unpin {}

impl<S: AsyncRead + AsyncWrite + Send + Unpin> Stream for S {}

/// It is closed when it is dropped and no response is being read any more.
pub struct Connection {
    sender: SendRequest<Full<Bytes>>,
}

impl Connection {
    /// Starts HTTP on a stream that the caller has connected. With `tls`, the server's certificate must be for `host`.
    pub async fn start(stream: TcpStream, host: &str, tls: Option<Arc<ClientConfig>>) -> Result<Connection, Error> {
        let stream: Box<dyn Stream> = match tls {
            Some(config) => Box::new(UnannouncedEnd(start_tls(stream, host, config).await.map_err(Error::Tls)?)),
            None => Box::new(stream),
        };
        let (sender, connection) = handshake(TokioIo::new(stream)).await.map_err(Error::NotSent)?;
        tokio::spawn(connection);
        Ok(Connection { sender })
    }

    /// Whether another request can be sent.
    pub async fn is_usable(&mut self) -> bool {
        !self.sender.is_closed() && self.sender.ready().await.is_ok()
    }

    /// Returns as soon as the head of the response has arrived.
    pub async fn send(&mut self, request: Request) -> Result<Response<Incoming>, Error> {
        // On another thread, the connection may still be finishing the previous response, and would reject the request.
        self.sender.ready().await.map_err(Error::NotSent)?;
        self.sender.send_request(request.build()?).await.map_err(|error| match error.is_canceled() {
            true => Error::NotSent(error),
            false => Error::NoResponse(error),
        })
    }
}

/// Reads the whole body, which may have at most `limit` bytes.
pub async fn read_body(response: Response<Incoming>, limit: usize) -> Result<Response<Bytes>, Error> {
    let (head, body) = response.into_parts();
    match Limited::new(body, limit).collect().await {
        Ok(body) => Ok(Response::from_parts(head, body.to_bytes())),
        Err(error) if error.is::<LengthLimitError>() => Err(Error::TooLarge { limit }),
        Err(error) => Err(Error::IncompleteBody(error)),
    }
}

/// Starts TLS as a client. `host` is a name or an IP address.
pub async fn start_tls(stream: TcpStream, host: &str, config: Arc<ClientConfig>) -> io::Result<Box<dyn Stream>> {
    let name = ServerName::try_from(host.to_owned()).map_err(io::Error::other)?;
    Ok(Box::new(TlsConnector::from(config).connect(name, stream).await?))
}
