//! `labrun-agent switch DIR ADDRESS…`: the process whose network namespace contains the switch. It does nothing else.

use std::fs::File;
use std::net::Ipv4Addr;
use std::path::Path;

use nix::sched::{CloneFlags, unshare};
use nix::sys::signal::{SigSet, Signal};
use nix::unistd::{Gid, Uid};

use super::node::Kind;
use super::{BRIDGE, Disk, HOSTS, caps, ip, mounts, namespace, node};
use crate::{Error, pidfile};

/// The address that [`check`] uses. It exists only in a namespace that disappears with the process.
const TRIED: Ipv4Addr = Ipv4Addr::new(10, 0, 0, 1);

/// Creates the switch, the networks of the nodes with these addresses, and their limited disks, and keeps them until
/// SIGTERM. The pidfile in `dir` is locked when everything is ready. With `running`, the process of a switch, the nodes
/// are connected to that one.
pub fn hold(dir: &Path, nodes: &[Ipv4Addr], disks: &[Disk], running: Option<i32>) -> Result<(), Error> {
    // Leaves the caller's session, like a supervisor.
    let _ = nix::unistd::setsid();
    std::env::set_current_dir(dir).map_err(Error::file("enter", dir))?;
    // SIGTERM and SIGINT are blocked and waited for, so that the pidfile is removed at the end.
    let ends: SigSet = [Signal::SIGTERM, Signal::SIGINT].into_iter().collect();
    ends.thread_block().map_err(Error::system("wait for signals"))?;
    let _networks = match running {
        Some(pid) => extend(pid, nodes)?,
        None => create(nodes)?,
    };
    let (hosts, mut kept) = (Some(Path::new(HOSTS)).filter(|hosts| hosts.exists()), Vec::new());
    for address in nodes {
        let disk = disks.iter().find(|disk| disk.address == *address);
        match mounts::create(disk, hosts) {
            Ok(namespace) => kept.push(node::keep(Kind::Mounts, *address, &namespace)?),
            // A container may allow networks but no mounts, and most labs need no names.
            Err(error) if disk.is_none() => tracing::warn!("{address} cannot find other nodes by name: {error}"),
            Err(error) => return Err(error),
        }
    }
    let path = dir.join(pidfile::PID_FILE);
    let held = pidfile::hold(&path).map_err(Error::file("hold", &path))?;
    let _held = held.map_err(|pid| Error::AlreadyRunning { node: "switch".to_owned(), pid })?;
    ends.wait().map_err(Error::system("wait for signals"))?;
    Ok(())
}

/// Checks that this user can create the network of a lab on this machine, by creating one with all its parts. It
/// disappears when the process ends.
pub fn check() -> Result<(), Error> {
    crate::gate::check().map_err(|source| Error::System { what: "find the user of a connection", source })?;
    create(&[TRIED]).map(drop)
}

/// Creates the switch and the networks of the nodes, and leaves this process in the switch's namespace.
fn create(nodes: &[Ipv4Addr]) -> Result<Vec<node::Kept>, Error> {
    if Uid::effective().is_root() {
        unshare(CloneFlags::CLONE_NEWNET).map_err(Error::system("create a network namespace"))?;
    } else {
        own_user_namespace()?;
    }
    ip(&[&["link", "set", "lo", "up"], &["link", "add", BRIDGE, "type", "bridge"], &["link", "set", BRIDGE, "up"]])?;
    connect(nodes, &namespace(std::process::id() as i32, "net")?)
}

/// The same with the switch of the process `pid`.
fn extend(pid: i32, nodes: &[Ipv4Addr]) -> Result<Vec<node::Kept>, Error> {
    let switch = namespace(pid, "net")?;
    if !Uid::effective().is_root() {
        super::join::enter_user_namespace(pid)?;
    }
    connect(nodes, &switch)
}

fn connect(nodes: &[Ipv4Addr], switch: &File) -> Result<Vec<node::Kept>, Error> {
    let keep = |address: &Ipv4Addr| node::keep(Kind::Network, *address, &node::create(*address, switch)?);
    let kept = nodes.iter().map(keep).collect::<Result<_, _>>()?;
    node::enter(switch)?;
    Ok(kept)
}

/// Creates a user namespace that contains only this user, with its usual uid, and a network namespace in it.
fn own_user_namespace() -> Result<(), Error> {
    let (uid, gid) = (Uid::effective(), Gid::effective());
    unshare(CloneFlags::CLONE_NEWUSER | CloneFlags::CLONE_NEWNET)
        .map_err(Error::system("create a user namespace (this needs root, or a kernel that allows it to all users)"))?;
    // Without privileges, a gid_map can be written only after setgroups was disabled.
    for (file, text) in [("setgroups", "deny".to_owned()), ("uid_map", one(uid)), ("gid_map", one(gid))] {
        let path = Path::new("/proc/self").join(file);
        std::fs::write(&path, text).map_err(Error::file("write", &path))?;
    }
    caps::pass_on()
}

fn one(id: impl std::fmt::Display) -> String {
    format!("{id} {id} 1")
}
