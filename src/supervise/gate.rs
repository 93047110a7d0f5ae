//! Lets only a lab's owner through its ports.
//!
//! The nodes run with the owner's rights, and nearly every server can be made to read a file or to run a program. Logins
//! would have to be added to each of them. But the kernel knows whose socket the other end of a local connection is
//! (sock_diag(7)), so one check in the forwarder covers all protocols, and the owner's clients need no option.

use std::io::{Error, ErrorKind, Result};
use std::net::{Ipv4Addr, SocketAddr, SocketAddrV4, TcpListener, TcpStream};
use std::sync::{Mutex, PoisonError};

use netlink_packet_core::NLM_F_ACK;
use nix::libc::{AF_INET, IPPROTO_TCP};
use nix::sys::socket::SockProtocol;
use nix::unistd::Uid;

use crate::netlink::Kernel;

/// The request `SOCK_DIAG_BY_FAMILY`.
const FIND_SOCKET: u16 = 20;
/// The loopback interface is the first one in every network namespace.
const LOOPBACK: u32 = 1;
/// The positions of fields in `struct inet_diag_msg`.
const STATE: usize = 1;
const UID: usize = 64;
const INODE: usize = 68;
/// The state `TCP_LISTEN`.
const LISTENING: u8 = 10;

/// Decides about connections in the network namespace in which it was opened.
#[derive(Debug)]
pub struct Gate {
    kernel: Mutex<Kernel>,
    owners: Vec<u32>,
    /// With WSL's mirrored network, the owner's programs on Windows connect without a socket in Linux.
    admits_outside: bool,
}

/// The other end of a connection.
#[derive(Debug, PartialEq, Eq)]
enum Client {
    /// A socket of this user.
    User(u32),
    /// A socket that its process has closed. The kernel reports root as the user of such a socket, so whoever sends a
    /// request and closes at once would pass for root.
    Closed,
    /// No socket of this kernel.
    Outside,
}

impl Gate {
    /// A gate for these users, and for root, who has their rights anyway.
    pub fn open(mut owners: Vec<u32>) -> Result<Gate> {
        owners.push(0);
        let release = std::fs::read_to_string("/proc/sys/kernel/osrelease").unwrap_or_default();
        let kernel = Mutex::new(Kernel::reach(SockProtocol::NetlinkSockDiag)?);
        Ok(Gate { kernel, owners, admits_outside: release.contains("microsoft") })
    }

    /// Whether an accepted connection comes from an owner.
    pub fn admits(&self, connection: &tokio::net::TcpStream) -> bool {
        let (Ok(SocketAddr::V4(from)), Ok(SocketAddr::V4(to))) = (connection.peer_addr(), connection.local_addr())
        else {
            return false;
        };
        match self.client(from, to) {
            Ok(Client::User(uid)) => self.owners.contains(&uid),
            Ok(Client::Outside) => self.admits_outside,
            Ok(Client::Closed) | Err(_) => false,
        }
    }

    fn client(&self, from: SocketAddrV4, to: SocketAddrV4) -> Result<Client> {
        let mut kernel = self.kernel.lock().unwrap_or_else(PoisonError::into_inner);
        let socket = match kernel.ask(FIND_SOCKET, request(from, to), NLM_F_ACK) {
            Ok(answers) => answers.concat(),
            Err(error) if error.kind() == ErrorKind::NotFound => return Ok(Client::Outside),
            Err(error) => return Err(error),
        };
        let (Some(uid), Some(inode)) = (number_at(&socket, UID), number_at(&socket, INODE)) else {
            return Err(ErrorKind::InvalidData.into());
        };

        // If the connection is gone, the kernel answers with whatever listens on the client's port.
        if inode == 0 || socket[STATE] == LISTENING {
            return Ok(Client::Closed);
        }
        Ok(Client::User(uid))
    }
}

/// Checks that the kernel names the user of a connection. It can be built without this part.
pub(crate) fn check() -> Result<()> {
    let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, 0))?;
    let connection = TcpStream::connect(listener.local_addr()?)?;
    let from = SocketAddrV4::new(Ipv4Addr::LOCALHOST, connection.local_addr()?.port());
    let to = SocketAddrV4::new(Ipv4Addr::LOCALHOST, listener.local_addr()?.port());
    if Gate::open(Vec::new())?.client(from, to)? != Client::User(Uid::effective().as_raw()) {
        return Err(Error::other("the kernel lacks CONFIG_INET_DIAG"));
    }
    Ok(())
}

/// The user of this process, and the person behind it: after `sudo labrun deploy`, the browser does not run as root.
pub fn own_users() -> Vec<u32> {
    let mut users = vec![Uid::effective().as_raw()];
    let logged_in = std::fs::read_to_string("/proc/self/loginuid").ok();
    for text in [logged_in, std::env::var("SUDO_UID").ok()].into_iter().flatten() {
        users.extend(text.trim().parse::<u32>().ok());
    }
    users
}

/// A `struct inet_diag_req_v2` for the socket that is bound to `from` and connected to `to`.
fn request(from: SocketAddrV4, to: SocketAddrV4) -> Vec<u8> {
    const ANY_STATE: [u8; 4] = [0xff; 4];
    const NO_COOKIE: [u8; 8] = [0xff; 8];

    let mut request = vec![AF_INET as u8, IPPROTO_TCP as u8, 0, 0];
    request.extend(ANY_STATE);
    request.extend(from.port().to_be_bytes());
    request.extend(to.port().to_be_bytes());
    for address in [from.ip(), to.ip()] {
        // Each has the room for an address of IPv6.
        request.extend(address.octets());
        request.extend([0; 12]);
    }
    request.extend(LOOPBACK.to_ne_bytes());
    request.extend(NO_COOKIE);
    request
}

fn number_at(bytes: &[u8], position: usize) -> Option<u32> {
    Some(u32::from_ne_bytes(*bytes.get(position..)?.first_chunk()?))
}

#[cfg(test)]
mod tests {
    use std::io::Write;
    use std::net::Shutdown;

    use super::*;

    /// Whether this user's connection to `host` is admitted after the client has done something with it.
    async fn is_admitted(host: &str, client: impl FnOnce(TcpStream) -> Option<TcpStream>) -> bool {
        let listener = tokio::net::TcpListener::bind("127.20.0.13:0").await.unwrap();
        let address = format!("{host}:{}", listener.local_addr().unwrap().port());
        let _open = client(TcpStream::connect(address).unwrap());
        let (connection, _) = listener.accept().await.unwrap();
        Gate::open(own_users()).unwrap().admits(&connection)
    }

    #[tokio::test]
    async fn the_owner_is_admitted_also_after_the_end_of_the_request() {
        assert!(is_admitted("127.20.0.13", Some).await);
        let like_netcat = is_admitted("127.20.0.13", |client| {
            client.shutdown(Shutdown::Write).unwrap();
            Some(client)
        });
        assert!(like_netcat.await);
        check().unwrap();
    }

    /// Java connects in this way.
    #[tokio::test]
    #[ignore = "needs IPv6"]
    async fn the_owner_is_admitted_with_a_socket_of_ipv6() {
        assert!(is_admitted("[::ffff:127.20.0.13]", Some).await);
    }

    #[tokio::test]
    async fn a_client_that_has_already_closed_does_not_pass_for_root() {
        let closed = is_admitted("127.20.0.13", |mut client| {
            client.write_all(b"PATCH /config").unwrap();
            None
        });
        assert!(!closed.await);
    }
}
