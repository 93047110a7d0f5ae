//! A private network for the nodes: each node has its own network namespace, connected to a common switch.
//!
//! The switch is a bridge in the namespace of a small process (`labrun-agent switch DIR ADDRESS…`), which also creates
//! the nodes' namespaces. A node's supervisor enters its namespace, and all processes of the node inherit it. Only
//! processes refer to the namespaces, so the kernel removes them when these processes end, for whatever reason. A network
//! fault is a wrong neighbour entry in the sender's namespace: src/deploy/backends/local/links.rs.
//!
//! A node can also have a disk with a limited size, which is kept in the same way.
//!
//! Root creates the network namespaces directly. Other users create them inside a user namespace, if the kernel allows
//! that. Only their own user exists there, with its usual uid.
//!
//! Files in the switch's folder: `supervisor.pid`, locked while the switch is running, and `hosts`, which the nodes
//! see as `/etc/hosts`.

mod caps;
mod delay;
mod disk;
mod join;
mod lose;
mod mounts;
mod node;
mod reserve;
mod shield;
mod switch;

use std::ffi::OsStr;
use std::fs::File;
use std::io::Write;
use std::net::Ipv4Addr;
use std::path::PathBuf;
use std::process::{Command, Stdio};

use serde::{Deserialize, Serialize};

use super::Error;
pub use delay::{Delay, delay};
pub use disk::Disk;
pub use join::{Place, enter, join};
pub use lose::{lose, lost};
pub use node::is_kept;
pub use reserve::{RESERVED, Reservation, Subnet, reserve};
pub use shield::{Allowed, Shield, shield};
pub use switch::{check, hold};

/// The file with the names of the nodes in the switch's folder.
pub const HOSTS: &str = "hosts";
/// The bridge, in its own namespace.
pub const BRIDGE: &str = "br0";
/// The node's network interface.
pub const NIC: &str = "eth0";

/// How a node is connected.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Network {
    /// The switch's folder.
    pub switch: PathBuf,
    /// The node's address, in a /24 network. Nodes with loopback addresses all share the switch's own namespace.
    pub address: Ipv4Addr,
}

/// The name of the switch's interface for the node with this address.
pub fn port(address: Ipv4Addr) -> String {
    format!("port{}", address.octets()[3])
}

/// The MAC address. It is derived from the IP address, so that neighbours with a cached entry can reach a node that was
/// restarted.
pub fn hardware(address: Ipv4Addr) -> String {
    let [a, b, c, d] = address.octets();
    format!("02:00:{a:02x}:{b:02x}:{c:02x}:{d:02x}")
}

/// Runs commands of `ip` in one process. Its output is the error message.
fn ip(commands: &[&[&str]]) -> Result<(), Error> {
    let input = commands.iter().map(|words| words.join(" ") + "\n").collect::<String>();
    let unusable = |source| Error::Program { program: "ip".into(), source };
    let mut command = Command::new("ip");
    command.args(["-batch", "-"]).stdin(Stdio::piped()).stdout(Stdio::null()).stderr(Stdio::piped());
    let mut child = command.spawn().map_err(unusable)?;
    if let Some(mut stdin) = child.stdin.take() {
        // If the program ends early, its exit status and output tell why.
        let _ = stdin.write_all(input.as_bytes());
    }
    let output = child.wait_with_output().map_err(unusable)?;
    if output.status.success() {
        return Ok(());
    }
    let why = String::from_utf8_lossy(&output.stderr).trim().to_owned();
    Err(Error::Network { what: format!("ip {}", input.trim().replace('\n', "; ")), why })
}

/// A namespace of a process.
fn namespace(pid: i32, kind: &str) -> Result<File, Error> {
    let path = PathBuf::from(format!("/proc/{pid}/ns/{kind}"));
    crate::read_private(pid, || File::open(&path)).map_err(Error::file("open", &path))
}

/// The program and its arguments as one string.
fn command_line(argv: &[impl AsRef<OsStr>]) -> String {
    argv.iter().map(|word| word.as_ref().to_string_lossy().into_owned()).collect::<Vec<_>>().join(" ")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_mac_address_and_port_depend_only_on_the_ip_address() {
        let address = Ipv4Addr::new(10, 64, 7, 11);
        assert_eq!((hardware(address).as_str(), port(address).as_str()), ("02:00:0a:40:07:0b", "port11"));
        assert!(port(Ipv4Addr::new(10, 0, 0, 255)).len() < 16, "the maximum length of an interface name");
    }
}
