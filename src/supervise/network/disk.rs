//! A disk with a limited size for a node: a file system in memory (tmpfs) that only the node's processes see.

use std::net::Ipv4Addr;
use std::path::PathBuf;

use nix::mount::{MsFlags, mount};
use nix::unistd::{Gid, Uid, User};
use serde::{Deserialize, Serialize};

use crate::Error;

/// A disk to create.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Disk {
    /// The node's address.
    pub address: Ipv4Addr,
    /// Its size in MiB.
    pub mib: u32,
    /// Where the node sees it: an absolute path, which is created if it does not exist.
    pub folder: PathBuf,
    /// The user that it belongs to, if the switch is started by root.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub user: Option<String>,
}

/// Creates the disk in the mount namespace of this thread.
pub(super) fn mount_here(disk: &Disk) -> Result<(), Error> {
    std::fs::create_dir_all(&disk.folder).map_err(Error::file("create", &disk.folder))?;
    let (uid, gid) = owner(disk)?;
    let options = format!("size={}m,mode=0700,uid={uid},gid={gid}", disk.mib);
    let flags = MsFlags::MS_NOSUID | MsFlags::MS_NODEV;
    mount(Some("tmpfs"), &disk.folder, Some("tmpfs"), flags, Some(options.as_str()))
        .map_err(Error::system("mount a disk with a limited size"))
}

fn owner(disk: &Disk) -> Result<(Uid, Gid), Error> {
    let Some(name) = disk.user.as_ref().filter(|_| Uid::effective().is_root()) else {
        return Ok((Uid::effective(), Gid::effective()));
    };
    let failed = |reason: String| Error::User { user: name.clone(), reason };
    let user = User::from_name(name).map_err(|errno| failed(errno.to_string()))?;
    let user = user.ok_or_else(|| failed("the user does not exist".to_owned()))?;
    Ok((user.uid, user.gid))
}

#[cfg(test)]
mod tests {
    use nix::sched::{CloneFlags, setns, unshare};

    use super::*;

    #[test]
    #[ignore = "needs the right to mount"]
    fn only_the_namespace_of_a_disk_contains_it() {
        let dir = tempfile::tempdir().unwrap();
        let disk = Disk { address: [10, 0, 0, 1].into(), mib: 3, folder: dir.path().join("data"), user: None };
        let namespace = super::super::mounts::create(Some(&disk), None).unwrap();
        std::fs::write(disk.folder.join("outside"), "").unwrap();
        let within = std::thread::scope(|scope| {
            let look = || {
                unshare(CloneFlags::CLONE_FS).unwrap();
                setns(&namespace, CloneFlags::CLONE_NEWNS).unwrap();
                let written = std::fs::write(disk.folder.join("large"), vec![0; 4 << 20]);
                (disk.folder.join("outside").exists(), written.unwrap_err().kind())
            };
            scope.spawn(look).join().unwrap()
        });
        assert_eq!(within, (false, std::io::ErrorKind::StorageFull));
        assert!(!disk.folder.join("large").exists());
    }
}
