//! Published ports: forwards TCP connections from an address of the host to the node.

use std::net::SocketAddr;
use std::sync::Arc;

use nix::sys::resource::{Resource, getrlimit, setrlimit};
use nix::sys::socket::{Backlog, listen};
use tokio::net::{TcpListener, TcpStream};
use tokio::task::JoinSet;

use super::{Error, Gate, Publish, ports};

/// The tasks that serve the published ports, one per port.
#[derive(Default)]
pub(super) struct Forwards {
    tasks: JoinSet<()>,
}

/// A listening socket and the address that its connections are forwarded to. The socket stays in the network namespace
/// in which it was bound.
pub(super) struct Bound {
    listener: std::net::TcpListener,
    to: SocketAddr,
}

/// Listens on all published addresses. If one is in use, returns an error and closes the others.
pub(super) fn bind(publish: &[Publish]) -> Result<Vec<Bound>, Error> {
    let bind = |port: &Publish| {
        let bound = std::net::TcpListener::bind(port.listen);
        let busy = |source| Error::PortBusy { listen: port.listen, source, holder: ports::holder(port.listen) };
        let listener = bound.map_err(busy)?;
        // With the usual queue of 128, some of many clients that connect at once would wait a second for nothing.
        listen(&listener, Backlog::MAXCONN).map_err(Error::system("listen"))?;
        Ok(Bound { listener, to: port.to })
    };
    publish.iter().map(bind).collect()
}

impl Forwards {
    /// Starts forwarding connections from the bound ports: those that the `gate` admits, or all.
    pub(super) fn open(bound: Vec<Bound>, gate: Option<Gate>) -> Result<Forwards, Error> {
        double_file_limit();
        let gate = gate.map(Arc::new);
        let mut forwards = Forwards::default();
        for Bound { listener, to } in bound {
            let source = |source| Error::System { what: "listen", source };
            listener.set_nonblocking(true).map_err(source)?;
            forwards.tasks.spawn(serve(TcpListener::from_std(listener).map_err(source)?, to, gate.clone()));
        }
        Ok(forwards)
    }

    /// Closes the ports and all their connections.
    pub(super) async fn close(&mut self) {
        self.tasks.shutdown().await;
    }
}

/// A forwarded connection needs two descriptors, where its client needs one. The old limit is still enough for most labs.
fn double_file_limit() {
    if let Ok((soft, hard)) = getrlimit(Resource::RLIMIT_NOFILE) {
        let _ = setrlimit(Resource::RLIMIT_NOFILE, soft.saturating_mul(2).min(hard), hard);
    }
}

async fn serve(listener: TcpListener, to: SocketAddr, gate: Option<Arc<Gate>>) {
    let mut connections = JoinSet::new();
    let mut has_refused = false;
    loop {
        tokio::select! {
            accepted = listener.accept() => match accepted {
                Ok((client, from)) if gate.as_ref().is_some_and(|gate| !gate.admits(&client)) => {
                    // Only once, so that nobody can fill the owner's disk with this log.
                    if !has_refused {
                        tracing::warn!("refused {from} for {to}: no open socket of the lab's owner has this address");
                    }
                    has_refused = true;
                }
                Ok((client, _)) => { connections.spawn(forward(client, to)); }
                // Probably out of file descriptors: wait until connections end, then try again.
                Err(_) => tokio::time::sleep(std::time::Duration::from_millis(100)).await,
            },
            Some(_) = connections.join_next() => {}
        }
    }
}

/// Forwards one connection until either side closes it. If the service is down, the connection is closed immediately.
async fn forward(mut client: TcpStream, to: SocketAddr) {
    let Ok(mut service) = TcpStream::connect(to).await else {
        return;
    };
    let _ = (client.set_nodelay(true), service.set_nodelay(true));
    let _ = tokio::io::copy_bidirectional(&mut client, &mut service).await;
}

#[cfg(test)]
mod tests {
    use super::*;
    use tokio::io::{AsyncReadExt, AsyncWriteExt};

    async fn free() -> SocketAddr {
        TcpListener::bind("127.20.0.11:0").await.unwrap().local_addr().unwrap()
    }

    #[tokio::test]
    async fn bytes_are_forwarded_both_ways_and_connections_to_a_stopped_service_are_closed() {
        let (listen, to) = (free().await, free().await);
        let mut forwards = Forwards::open(bind(&[Publish { listen, to }]).unwrap(), None).unwrap();
        let mut down = TcpStream::connect(listen).await.unwrap();
        assert_eq!(down.read(&mut [0; 1]).await.unwrap_or(0), 0);

        let service = TcpListener::bind(to).await.unwrap();
        let mut client = TcpStream::connect(listen).await.unwrap();
        let (mut served, _) = service.accept().await.unwrap();
        client.write_all(b"ping").await.unwrap();
        let mut four = [0; 4];
        served.read_exact(&mut four).await.unwrap();
        assert_eq!(&four, b"ping");
        served.write_all(b"pong").await.unwrap();
        client.read_exact(&mut four).await.unwrap();
        assert_eq!(&four, b"pong");

        forwards.close().await;
        assert_eq!(client.read(&mut four).await.unwrap_or(0), 0);
        assert!(TcpStream::connect(listen).await.is_err());
    }

    #[tokio::test]
    async fn the_error_for_a_busy_port_names_the_process_that_uses_it() {
        let busy = TcpListener::bind("127.20.0.12:0").await.unwrap();
        let listen = busy.local_addr().unwrap();
        let error = bind(&[Publish { listen, to: listen }]).err().unwrap();
        let text = error.to_string();
        assert!(
            text.contains(&listen.to_string()) && text.contains(&format!("process {}", std::process::id())),
            "{text}"
        );
        assert!(matches!(error, Error::PortBusy { .. }));
    }
}
