//! A node's network namespace, with an interface that is connected to the switch.
//!
//! The switch keeps the namespaces of all its nodes open. So a node whose processes have ended still has an address, and
//! connections to it are refused at once, as on one machine. Without this, other nodes and HAProxy would wait for a
//! timeout before they try the next server.

use std::fs::File;
use std::net::Ipv4Addr;
use std::os::fd::{AsRawFd, OwnedFd};
use std::path::Path;

use nix::sched::{CloneFlags, setns, unshare};

use super::{BRIDGE, NIC, hardware, ip, namespace, port};
use crate::Error;

/// A kind of namespace that the switch keeps for a node.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Kind {
    /// The network.
    Network,
    /// The mounts.
    Mounts,
}

impl Kind {
    /// The file descriptor of the namespace of the first address in the switch's process. The others follow in order.
    const fn first(self) -> i32 {
        match self {
            Kind::Network => 256,
            Kind::Mounts => 512,
        }
    }
}

/// A namespace that stays open in the switch's process.
pub(super) struct Kept {
    _namespace: OwnedFd,
}

/// The file descriptor in the switch's process for the node with this address.
fn descriptor(kind: Kind, address: Ipv4Addr) -> i32 {
    kind.first() + i32::from(address.octets()[3])
}

/// Opens the namespace that the switch, process `switch`, keeps for this address. `None` if it keeps none.
pub(super) fn find(kind: Kind, switch: i32, address: Ipv4Addr) -> Result<Option<File>, Error> {
    let path = format!("/proc/{switch}/fd/{}", descriptor(kind, address));
    match File::open(&path) {
        Ok(namespace) => Ok(Some(namespace)),
        Err(error) if error.kind() == std::io::ErrorKind::NotFound => Ok(None),
        Err(error) => Err(Error::file("open", path)(error)),
    }
}

/// Whether the switch keeps the network of this address. That of an older version does not.
pub fn is_kept(switch: i32, address: Ipv4Addr) -> bool {
    !matches!(find(Kind::Network, switch, address), Ok(None))
}

/// Creates a namespace for this address, connects it to the switch, and leaves this process in it.
pub(super) fn create(address: Ipv4Addr, switch: &File) -> Result<File, Error> {
    // `ip` inherits the switch's namespace, so that it can move the other end of the connection there.
    let inherited = rustix::io::dup(switch).map_err(|errno| Error::system("duplicate a file")(errno_of(errno)))?;
    let there = format!("/proc/self/fd/{}", inherited.as_raw_fd());
    unshare(CloneFlags::CLONE_NEWNET).map_err(Error::system("create a network namespace"))?;
    let own = namespace(std::process::id() as i32, "net")?;
    let port = port(address);
    enter(switch)?;
    // The interface of a killed supervisor may still exist for a moment.
    if Path::new("/proc/sys/net/ipv4/conf").join(&port).exists() {
        let _ = ip(&[&["link", "del", &port]]);
    }
    enter(&own)?;
    let (hardware, subnet) = (hardware(address), format!("{address}/24"));
    ip(&[
        &["link", "set", "lo", "up"],
        &["link", "add", NIC, "address", &hardware, "type", "veth", "peer", "name", &port, "netns", &there],
        &["addr", "add", &subnet, "dev", NIC],
        &["link", "set", NIC, "up"],
    ])?;
    enter(switch)?;
    ip(&[&["link", "set", &port, "master", BRIDGE, "up"]])?;
    enter(&own)?;
    Ok(own)
}

/// Keeps the namespace of this address open, where [`find`] looks for it.
pub(super) fn keep(kind: Kind, address: Ipv4Addr, namespace: &File) -> Result<Kept, Error> {
    let wanted = descriptor(kind, address);
    let kept = rustix::io::fcntl_dupfd_cloexec(namespace, wanted)
        .map_err(|errno| Error::system("keep a namespace")(errno_of(errno)))?;
    if kept.as_raw_fd() == wanted {
        return Ok(Kept { _namespace: kept });
    }
    let (what, why) = (format!("keep a namespace of {address}"), format!("file descriptor {wanted} is in use"));
    Err(Error::Network { what, why })
}

/// Moves this process into a network namespace.
pub(super) fn enter(namespace: &File) -> Result<(), Error> {
    setns(namespace, CloneFlags::CLONE_NEWNET).map_err(Error::system("enter a network namespace"))
}

fn errno_of(errno: rustix::io::Errno) -> nix::errno::Errno {
    nix::errno::Errno::from_raw(errno.raw_os_error())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_kept_namespace_is_found_by_its_address() {
        let address = Ipv4Addr::new(10, 64, 7, 11);
        let own = std::process::id() as i32;
        let find = |kind| find(kind, own, address).unwrap();
        let keep = |kind| keep(kind, address, &namespace(own, "net").unwrap());
        assert!(find(Kind::Network).is_none());
        let kept = keep(Kind::Network).unwrap();
        assert!(find(Kind::Network).is_some() && find(Kind::Mounts).is_none());
        assert!(keep(Kind::Network).is_err(), "two nodes have the same address");
        drop(kept);
        assert!(find(Kind::Network).is_none());
    }
}
