//! Keeps the nodes from the user's folders, for whoever else can connect to their ports.
//!
//! The folders that Docker Desktop shares have no owners that would stop anybody. But the folder above a mount is the
//! container's own, and only root may pass it. labrun then runs as root, and its nodes as `postgres`.

use std::fs::{self, Permissions};
use std::io;
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};
use std::process::Command;

use nix::unistd::{Gid, Uid, setfsgid, setfsuid};
use rustix::thread::{capabilities, set_capabilities};

use crate::computer::User;

/// The variable with the numbers of the user and the group for whom root creates files, such as `1000:1000`.
const OWNER: &str = "LABRUN_LAUNCHED_OWNER";

/// Lets only root into the mounted folders.
pub(super) fn close(folders: &[PathBuf]) -> io::Result<()> {
    for parent in folders.iter().filter_map(|folder| folder.parent()) {
        if is_only_for_mounts(parent, folders)? {
            fs::set_permissions(parent, Permissions::from_mode(0o700))?;
        }
    }
    Ok(())
}

/// The nodes need the folders of the image, such as /tmp and /opt. Below those, the computer is Linux, and the modes of the
/// mounted folder protect it from `postgres` as from any other user.
fn is_only_for_mounts(parent: &Path, folders: &[PathBuf]) -> io::Result<bool> {
    let is_for_everybody = parent.metadata()?.permissions().mode() & 0o002 != 0;
    if is_for_everybody || folders.iter().any(|folder| parent.starts_with(folder)) {
        return Ok(false);
    }
    for entry in fs::read_dir(parent)? {
        let path = entry?.path();
        if !folders.iter().any(|folder| folder.starts_with(&path)) {
            return Ok(false);
        }
    }
    Ok(true)
}

/// Tells a labrun that runs as root for whom it works.
pub(super) fn for_user(mut labrun: Command, user: &User) -> Command {
    labrun.env(OWNER, format!("{}:{}", user.uid, user.gid));
    // Its sockets belong to that user too, whom the nodes then have to admit, as after `sudo`.
    labrun.env("SUDO_UID", user.uid.to_string());
    labrun
}

/// If labrun runs as root for another user, the files that it creates from now on belong to that user. This holds only for
/// the calling thread and those that it starts later.
pub fn create_files_for_user() -> io::Result<()> {
    let Ok(owner) = std::env::var(OWNER) else { return Ok(()) };
    let (uid, gid) = owner.split_once(':').ok_or(io::ErrorKind::InvalidInput)?;
    let rights = capabilities(None)?;
    setfsgid(Gid::from_raw(gid.parse().map_err(io::Error::other)?));
    setfsuid(Uid::from_raw(uid.parse().map_err(io::Error::other)?));
    // The change has taken away root's rights to the files of others, such as the nodes.
    Ok(set_capabilities(None, rights)?)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_folder_that_has_nothing_but_mounts_is_closed() {
        let root = tempfile::tempdir().unwrap();
        let mounts = ["home/anna/lab", "home/anna/other/lab", "opt/lab", "tmp/lab", "tmp/lab/inner"];
        let mounts = mounts.map(|path| root.path().join(path));
        for folder in mounts.iter().chain([&root.path().join("opt/program")]) {
            fs::create_dir_all(folder).unwrap();
        }
        let parents = ["home/anna", "opt", "tmp", "tmp/lab"].map(|path| root.path().join(path));
        for (parent, mode) in parents.iter().zip([0o755, 0o755, 0o777, 0o755]) {
            fs::set_permissions(parent, Permissions::from_mode(mode)).unwrap();
        }

        close(&mounts).unwrap();
        let modes = parents.map(|parent| parent.metadata().unwrap().permissions().mode() & 0o777);
        assert_eq!(modes, [0o700, 0o755, 0o777, 0o755]);
    }
}
