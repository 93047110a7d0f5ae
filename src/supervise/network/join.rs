//! Connects a node to the switch, and enters the namespaces of a node or a process.

use std::convert::Infallible;
use std::fs::File;
use std::net::Ipv4Addr;
use std::os::unix::process::CommandExt;
use std::process::Command;

use nix::sched::{CloneFlags, setns};
use nix::unistd::Uid;

use super::node::Kind;
use super::{Network, caps, command_line, mounts, namespace, node};
use crate::{Error, pidfile};

/// Moves this process into the node's network, which is connected to the switch, and to its mounts.
/// The process must have only one thread.
pub fn join(network: &Network) -> Result<(), Error> {
    let path = network.switch.join(pidfile::PID_FILE);
    let pidfile::Pidfile::HeldBy(pid) = pidfile::read(&path).map_err(Error::file("read", &path))? else {
        let (what, why) = ("connect the node to the switch".to_owned(), "the switch is not running".to_owned());
        return Err(Error::Network { what, why });
    };
    let (switch, kept) = (namespace(pid, "net")?, node::find(Kind::Network, pid, network.address)?);
    let mounts = node::find(Kind::Mounts, pid, network.address)?;
    let is_root = Uid::effective().is_root();
    if !is_root {
        enter_user_namespace(pid)?;
    }
    match kept {
        Some(own) => node::enter(&own)?,
        None if network.address.is_loopback() => node::enter(&switch)?,
        // The switch was started by an older version, which did not keep the nodes' namespaces.
        None => drop(node::create(network.address, &switch)?),
    }
    mounts.as_ref().map_or(Ok(()), mounts::enter)?;
    if is_root { Ok(()) } else { caps::give_up() }
}

pub(super) fn enter_user_namespace(pid: i32) -> Result<(), Error> {
    let user = namespace(pid, "user")?;
    setns(&user, CloneFlags::CLONE_NEWUSER).map_err(Error::system("enter the user namespace"))?;
    caps::pass_on()
}

/// Whose network and mounts a program sees.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Place {
    /// Those of a process.
    Process(i32),
    /// Those that the switch, a process, keeps for the node with this address. The node does not need to be running.
    Node(i32, Ipv4Addr),
}

impl Place {
    fn pid(self) -> i32 {
        match self {
            Place::Process(pid) | Place::Node(pid, _) => pid,
        }
    }

    fn namespaces(self) -> Result<(File, Option<File>), Error> {
        match self {
            Place::Process(pid) => Ok((namespace(pid, "net")?, Some(namespace(pid, "mnt")?))),
            Place::Node(switch, address) => {
                let network = node::find(Kind::Network, switch, address)?.ok_or_else(|| Error::Network {
                    what: "enter the network of a node".to_owned(),
                    why: format!("process {switch} keeps no network for {address}"),
                })?;
                Ok((network, node::find(Kind::Mounts, switch, address)?))
            }
        }
    }
}

/// Replaces this process with the program `argv` in the namespaces of `place`, with the capabilities to administer the
/// network if `admin`. Root can choose the `user` to run it as.
pub fn enter(place: Place, admin: bool, user: Option<&str>, argv: &[String]) -> Result<Infallible, Error> {
    let (network, mounts) = place.namespaces()?;
    let is_root = Uid::effective().is_root();
    if !is_root {
        enter_user_namespace(place.pid())?;
    }
    node::enter(&network)?;
    mounts.as_ref().map_or(Ok(()), mounts::enter)?;
    match user.filter(|_| is_root) {
        Some(user) => crate::become_user(user)?,
        None if !is_root && !admin => caps::give_up()?,
        None => {}
    }
    let (program, args) = argv.split_first().ok_or_else(|| Error::Network {
        what: "enter a network namespace".to_owned(),
        why: "no program was given".to_owned(),
    })?;
    let passed = std::env::vars_os().filter_map(|(name, value)| {
        let own = name.to_str()?.strip_prefix(crate::PASSED_ON)?.to_owned();
        Some((name, own, value))
    });
    let mut command = Command::new(program);
    for (name, own, value) in passed {
        command.env_remove(name).env(own, value);
    }
    let source = command.args(args).exec();
    Err(Error::Program { program: command_line(argv).into(), source })
}
