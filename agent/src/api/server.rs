//! The REST server: short connections, with or without TLS.

use std::io;
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::{Duration, Instant};

use tokio::net::{TcpListener, TcpStream};
use tokio::sync::watch;
use tokio_rustls::TlsAcceptor;

use super::access::{Access, Caller};
use super::answer::{Answer, Body};
use super::connections::{ConnectionSlot, Connections};
use super::http::{self, Client, Stream};
use super::{Shared, change, listener, metrics, read};
use crate::config::{Address, RestApi};
use crate::tls;

const HANDSHAKE: Duration = Duration::from_secs(5);
/// The pause after a connection could not be accepted.
const PAUSE: Duration = Duration::from_millis(10);

/// The settings of the server that a reload can change.
pub struct Rest {
    listen: Address,
    pub(super) access: Access,
    acceptor: Option<TlsAcceptor>,
    /// When the acceptor's certificate expires. The file may have a newer one until the next reload.
    certificate_expiry: Option<u64>,
    extra_headers: Vec<(String, String)>,
    server: String,
}

impl Rest {
    /// Reads the certificates and resolves the host names in the allowlist.
    pub async fn new(rest: &RestApi) -> Result<Rest, tls::Error> {
        let acceptor = rest.tls.as_ref().map(|tls| tls::server(tls).map(TlsAcceptor::from)).transpose()?;
        Ok(Rest {
            listen: rest.listen.clone(),
            access: Access::new(rest).await,
            acceptor,
            certificate_expiry: rest.tls.as_ref().and_then(|tls| labrun_tls::pem::expiry(&tls.identity.certfile)),
            extra_headers: rest.extra_headers.clone(),
            server: rest.server.clone(),
        })
    }
}

/// Serves requests until the process ends, and applies changed `settings`, including another address. The server runs
/// in its own thread, so that many clients cannot keep the agent from renewing its lease, and the agent's work does not
/// delay health checks.
pub fn serve(listener: TcpListener, settings: watch::Receiver<Arc<Rest>>, shared: Shared) -> io::Result<()> {
    let listener = listener.into_std()?;
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build()?;
    let work = async {
        match TcpListener::from_std(listener) {
            Ok(listener) => accept(listener, settings, shared).await,
            Err(error) => tracing::error!("cannot start the REST server: {error}"),
        }
    };
    std::thread::Builder::new().name("rest".into()).spawn(move || runtime.block_on(work))?;
    Ok(())
}

async fn accept(mut listener: TcpListener, mut settings: watch::Receiver<Arc<Rest>>, shared: Shared) {
    let connections = Connections::new();
    let mut address = settings.borrow_and_update().listen.clone();
    loop {
        tokio::select! {
            accepted = listener.accept() => match accepted {
                Ok((stream, from)) => {
                    let (rest, shared) = (settings.borrow().clone(), shared.clone());
                    let (place, closed) = connections.enter(from.ip());
                    crate::task::spawn(async move {
                        tokio::select! {
                            _ = closed => tracing::debug!("REST: closed the slow connection of {from} to make room"),
                            () = connection(stream, from, place, &rest, &shared) => {}
                        }
                    });
                }
                // Probably out of file descriptors.
                Err(_) => {
                    connections.close_one();
                    tokio::time::sleep(PAUSE).await;
                }
            },
            changed = settings.changed() => {
                if changed.is_err() {
                    return;
                }
                let rest = settings.borrow_and_update().clone();
                if rest.listen != address {
                    (listener, address) = listener::moved(listener, address, &rest.listen).await;
                }
            }
        }
    }
}

async fn connection(stream: TcpStream, from: SocketAddr, place: ConnectionSlot, rest: &Rest, shared: &Shared) {
    let (stream, has_certificate): (Box<dyn Stream>, bool) = match &rest.acceptor {
        None => (Box::new(stream), false),
        Some(acceptor) => match tokio::time::timeout(HANDSHAKE, acceptor.accept(stream)).await {
            Ok(Ok(stream)) => {
                let known = stream.get_ref().1.peer_certificates().is_some_and(|chain| !chain.is_empty());
                (Box::new(stream), known)
            }
            Ok(Err(error)) => return tracing::debug!("TLS with {from}: {error}"),
            Err(_) => return,
        },
    };
    let (client, answer) = match http::read(Client { stream, place }).await {
        None => return,
        Some(Err(refused)) => refused,
        Some(Ok(mut request)) => {
            let begun = Instant::now();
            let answer = respond(&mut request, from, has_certificate, rest, shared).await;
            tracing::debug!(
                "REST: {from} {} {} {} in {:.1?}",
                request.method,
                request.path,
                answer.code,
                begun.elapsed()
            );
            (request.into_client(), answer)
        }
    };
    http::write(client, &answer, &rest.server, &rest.extra_headers).await;
}

async fn respond(
    request: &mut http::Request,
    from: SocketAddr,
    has_certificate: bool,
    rest: &Rest,
    shared: &Shared,
) -> Answer {
    if matches!(request.method.as_str(), "GET" | "HEAD" | "OPTIONS") {
        request.is_complete();
        let mut answer = read::respond(request, shared).await;
        if let (Body::Metrics(text), Some(expiry)) = (&mut answer.body, rest.certificate_expiry) {
            text.push_str(&metrics::certificate(expiry, &shared.scope, &shared.view.borrow().me.name));
        }
        return answer;
    }
    let Some(call) = change::Call::of(&request.method, request.route()) else {
        return Answer::error(501, &format!("Unsupported method ('{}')", request.method));
    };
    let authorization = request.header("authorization").map(str::to_owned);
    let caller = Caller { address: from.ip(), has_certificate, authorization: authorization.as_deref() };
    let view = shared.view.borrow().clone();
    if let Some(refusal) = rest.access.refusal(&caller, &view, call.counts_members()).await {
        return refusal;
    }
    // The request may take long, and must not keep an old view alive.
    drop(view);
    change::perform(call, request, shared).await
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::api::read::tests::shared;

    /// More clients than allowed: some send no request, some an incomplete one, and some do not receive the answer.
    #[tokio::test]
    async fn clients_that_keep_connections_open_do_not_delay_health_checks() {
        use tokio::io::{AsyncReadExt, AsyncWriteExt};
        let yaml = include_str!("../../tests/data/postgres0.yml");
        let config = crate::config::read("f", yaml, []).unwrap().0;
        let rest = Arc::new(Rest::new(&config.restapi).await.unwrap());
        let listener = TcpListener::bind("127.20.0.13:0").await.unwrap();
        let address = listener.local_addr().unwrap();
        let (_settings, in_force) = watch::channel(rest);
        serve(listener, in_force, shared(&[])).unwrap();
        let mut slow = Vec::new();
        // Both ends of each connection are in this process, and a login may usually open only 1,024 files.
        for text in ["", "GET /primary HTTP/1.0\r\n", "GET /liveness HTTP/1.0\r\n\r\n"].iter().cycle().take(400) {
            let mut client = TcpStream::connect(address).await.unwrap();
            client.write_all(text.as_bytes()).await.unwrap();
            slow.push(client);
        }
        let mut check = TcpStream::connect(address).await.unwrap();
        check.write_all(b"OPTIONS /primary HTTP/1.0\r\n\r\n").await.unwrap();
        let mut answer = String::new();
        check.read_to_string(&mut answer).await.unwrap();
        assert!(answer.starts_with("HTTP/1.0 "), "{answer}");
        // The check did not have to wait for the time limits of the other clients: the last ones are still connected.
        let waits = |client: &TcpStream| {
            client.try_read(&mut [0; 1]).is_err_and(|error| error.kind() == io::ErrorKind::WouldBlock)
        };
        assert!(slow.iter().any(waits), "all other connections were closed before the check was answered");
    }
}
