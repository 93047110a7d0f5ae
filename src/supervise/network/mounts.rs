//! The mount namespace of a node, in which it has its limited disk and the names of the other nodes.
//!
//! The switch keeps it open. So it survives a stop of the node, but not the end of the switch, and nothing has to be unmounted.

use std::fs::File;
use std::os::unix::fs::MetadataExt;
use std::path::Path;

use nix::mount::{MsFlags, mount};
use nix::sched::{CloneFlags, setns, unshare};

use super::{Disk, disk};
use crate::Error;

const NOTHING: Option<&str> = None;

/// Creates a namespace with this disk, and with the file `hosts` in place of the machine's.
pub(super) fn create(disk: Option<&Disk>, hosts: Option<&Path>) -> Result<File, Error> {
    // Each thread can have its own mount namespace. This process stays in the usual one.
    std::thread::scope(|scope| scope.spawn(|| mount_alone(disk, hosts)).join()).unwrap_or_else(|_| {
        let (what, why) = ("create a mount namespace".to_owned(), "a thread ended unexpectedly".to_owned());
        Err(Error::Network { what, why })
    })
}

fn mount_alone(disk: Option<&Disk>, hosts: Option<&Path>) -> Result<File, Error> {
    unshare(CloneFlags::CLONE_NEWNS).map_err(Error::system("create a mount namespace"))?;
    // Mounts of the machine still appear here, but not the other way round.
    mount(NOTHING, "/", NOTHING, MsFlags::MS_REC | MsFlags::MS_SLAVE, NOTHING)
        .map_err(Error::system("separate a mount namespace"))?;
    disk.map_or(Ok(()), disk::mount_here)?;
    if let Some(Err(errno)) = hosts.map(|hosts| mount(Some(hosts), "/etc/hosts", NOTHING, MsFlags::MS_BIND, NOTHING)) {
        tracing::warn!("the nodes cannot find each other by name: /etc/hosts cannot be replaced: {errno}");
    }
    let own = "/proc/thread-self/ns/mnt";
    File::open(own).map_err(Error::file("open", own))
}

/// Moves this process, which must have only one thread, into a mount namespace, unless it is already there. The working
/// directory stays the same path.
pub(super) fn enter(namespace: &File) -> Result<(), Error> {
    let own = "/proc/self/ns/mnt";
    let inode = |meta: std::fs::Metadata| (meta.dev(), meta.ino());
    let there = namespace.metadata().map(inode).map_err(Error::file("examine", own))?;
    if std::fs::metadata(own).map(inode).map_err(Error::file("examine", own))? == there {
        return Ok(());
    }
    let folder = std::env::current_dir().map_err(Error::file("examine", "."))?;
    setns(namespace, CloneFlags::CLONE_NEWNS).map_err(Error::system("enter a mount namespace"))?;
    std::env::set_current_dir(&folder).map_err(Error::file("enter", folder))
}
