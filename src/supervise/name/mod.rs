//! `labrun-agent name`: a name that leads to the leader's own address, some time after its promotion.
//!
//! It asks each member's agent whether it leads. Containers learn the address from its DNS server, and local nodes from the file
//! that they see as `/etc/hosts`. Its relay is for clients outside of the lab's network. It never ends a session.

mod dns;
mod hosts;
mod target;

use std::convert::Infallible;
use std::net::{Ipv4Addr, SocketAddr, SocketAddrV4};
use std::path::PathBuf;
use std::time::{Duration, Instant};

use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::{TcpListener, TcpStream, lookup_host};
use tokio::sync::{mpsc, watch};

use crate::Error;
pub use hosts::hosts_line;
use target::Target;

const ASK_EVERY: Duration = Duration::from_millis(200);
const ANSWER_LIMIT: Duration = Duration::from_secs(1);

/// The address that the name has. It has none before the first leader.
type Current = watch::Receiver<Option<Ipv4Addr>>;

/// A name that follows the leader.
#[derive(Debug, Clone)]
pub struct MovingName {
    /// The name, and its aliases.
    pub names: Vec<String>,
    /// The REST API of each member, as `host:port`.
    pub members: Vec<String>,
    /// The time from a promotion until the name moves.
    pub delay: Duration,
    /// Where the relay listens. It connects to the same port, and the DNS server has the same address.
    pub relay: SocketAddrV4,
    /// The file in which the name is kept, instead of a DNS server.
    pub hosts: Option<PathBuf>,
}

/// Runs until the process is stopped.
pub fn serve(name: &MovingName) -> Result<Infallible, Error> {
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build();
    let runtime = runtime.map_err(|source| Error::System { what: "start the runtime", source })?;
    runtime.block_on(async {
        let (publisher, current) = watch::channel(None);
        let listener = TcpListener::bind(name.relay).await.map_err(busy(name.relay))?;
        tokio::spawn(relay(listener, name.relay.port(), current.clone()));

        if name.hosts.is_none() {
            let address = SocketAddrV4::new(*name.relay.ip(), dns::PORT);
            let socket = tokio::net::UdpSocket::bind(address).await.map_err(busy(address))?;
            tokio::spawn(dns::serve(socket, name.names.clone(), current));
        }
        follow_leader(name, &publisher).await
    })
}

fn busy(address: SocketAddrV4) -> impl FnOnce(std::io::Error) -> Error {
    move |source| Error::PortBusy { listen: address.into(), source, holder: None }
}

async fn follow_leader(name: &MovingName, publisher: &watch::Sender<Option<Ipv4Addr>>) -> Result<Infallible, Error> {
    // Each member has its own task, so one that does not answer delays no other.
    let (sender, mut leaders) = mpsc::unbounded_channel();
    for member in &name.members {
        tokio::spawn(report_while_leading(member.clone(), sender.clone()));
    }

    let mut target = Target::new(name.delay);
    loop {
        if let Ok(Some(leader)) = tokio::time::timeout(ASK_EVERY, leaders.recv()).await {
            target.note_leader(leader, Instant::now());
        }
        let Some(address) = target.address(Instant::now()) else { continue };

        // labrun writes the file anew when it adds a node, so it is compared each time.
        if let Some(file) = &name.hosts {
            hosts::point(file, &name.names, address).map_err(Error::file("write", file))?;
        }
        if publisher.send_replace(Some(address)) != Some(address) {
            tracing::info!("{} now leads to {address}", name.names.join(", "));
        }
    }
}

async fn report_while_leading(member: String, leaders: mpsc::UnboundedSender<Ipv4Addr>) {
    loop {
        if let Ok(Some(address)) = tokio::time::timeout(ANSWER_LIMIT, address_if_leading(&member)).await
            && leaders.send(address).is_err()
        {
            return;
        }
        tokio::time::sleep(ASK_EVERY).await;
    }
}

async fn address_if_leading(member: &str) -> Option<Ipv4Addr> {
    let address = lookup_host(member).await.ok()?.find_map(|address| match address {
        SocketAddr::V4(address) => Some(address),
        SocketAddr::V6(_) => None,
    })?;
    let mut stream = TcpStream::connect(address).await.ok()?;
    stream.write_all(b"GET /primary HTTP/1.0\r\n\r\n").await.ok()?;

    let mut answer = Vec::new();
    stream.read_to_end(&mut answer).await.ok()?;
    let status = answer.split(|byte| *byte == b' ').nth(1)?;
    (status == b"200").then_some(*address.ip())
}

async fn relay(listener: TcpListener, port: u16, current: Current) {
    loop {
        let Ok((client, _)) = listener.accept().await else {
            // There are no free file descriptors, until a session ends.
            tokio::time::sleep(ASK_EVERY).await;
            continue;
        };
        if let Some(address) = *current.borrow() {
            tokio::spawn(pass_on(client, SocketAddrV4::new(address, port)));
        }
    }
}

/// The client sees any error as the end of its session.
async fn pass_on(mut client: TcpStream, server: SocketAddrV4) -> std::io::Result<()> {
    let mut server = TcpStream::connect(server).await?;
    client.set_nodelay(true)?;
    server.set_nodelay(true)?;
    tokio::io::copy_bidirectional(&mut client, &mut server).await?;
    Ok(())
}
