//! Carries connections from a published port to a loopback address in a keeper, where the nodes listen as on any computer.
//!
//! The relay sends that address as a line over the keeper's socket, and then the bytes of the connection.

use std::io;
use std::net::{Ipv4Addr, SocketAddr};
use std::path::Path;
use std::time::Duration;

use futures_util::future::join_all;
use labrun_deploy::Gate;
use labrun_operation::launched::VOLUME;
use tokio::io::{AsyncBufReadExt, AsyncWriteExt, BufReader, copy_bidirectional};
use tokio::net::{TcpListener, TcpStream, UnixListener, UnixStream};

use super::ports_socket;
use crate::containers::Port;

/// The relay's side. With an `owner`, it runs in the computer's own network, and refuses other users.
pub async fn forward(ports: &[Port], owner: Option<u32>) -> io::Result<()> {
    let gate = owner.map(|uid| Gate::open(vec![uid])).transpose()?;
    let mut listeners = Vec::new();
    for port in ports {
        // Docker forwards to the container's own address, not to its loopback.
        let address = if owner.is_some() { port.outside } else { (Ipv4Addr::UNSPECIFIED, port.outside.port()).into() };
        listeners.push((TcpListener::bind(address).await?, port.inside));
    }
    let serve = async |(listener, inside): (TcpListener, SocketAddr)| {
        loop {
            let (client, _) = accept(|| listener.accept()).await;
            if gate.as_ref().is_none_or(|gate| gate.admits(&client)) {
                tokio::spawn(forward_one(client, inside));
            }
        }
    };
    join_all(listeners.into_iter().map(serve)).await;
    Ok(())
}

async fn forward_one(mut client: TcpStream, inside: SocketAddr) -> io::Result<()> {
    client.set_nodelay(true)?;
    let mut keeper = UnixStream::connect(ports_socket(Path::new(VOLUME))).await?;
    keeper.write_all(format!("{inside}\n").as_bytes()).await?;
    copy_bidirectional(&mut client, &mut keeper).await.map(drop)
}

/// The keeper's side.
pub(super) async fn connect_to_ports(listener: UnixListener) {
    loop {
        let (relay, _) = accept(|| listener.accept()).await;
        tokio::spawn(connect_one(relay));
    }
}

async fn connect_one(relay: UnixStream) -> io::Result<()> {
    let mut relay = BufReader::new(relay);
    let mut line = String::new();
    relay.read_line(&mut line).await?;
    let address: SocketAddr = line.trim_end().parse().map_err(io::Error::other)?;

    let mut server = TcpStream::connect(address).await?;
    server.set_nodelay(true)?;
    copy_bidirectional(&mut relay, &mut server).await.map(drop)
}

/// The next connection. An error usually means too many open files, which ends when connections do.
pub(super) async fn accept<T, F: Future<Output = io::Result<T>>>(next: impl Fn() -> F) -> T {
    loop {
        match next().await {
            Ok(connection) => return connection,
            Err(_) => tokio::time::sleep(Duration::from_millis(100)).await,
        }
    }
}
