//! Changes files below a node's folder. The node can write there, and labrun can be root, so no link is followed.

use std::ffi::OsStr;
use std::fs::{File, Permissions};
use std::io::{self, Write};
use std::os::fd::{AsFd, OwnedFd};
use std::os::unix::fs::{PermissionsExt, fchown};
use std::path::{Component, Path};

use nix::errno::Errno;
use nix::fcntl::{OFlag, open, openat, renameat};
use nix::sys::stat::{Mode, mkdirat};
use nix::unistd::{UnlinkatFlags, User, symlinkat, unlinkat};

use crate::DeployError;
use labrun_operation::file_error::FileAct;
use labrun_topology::ConfigFile;

const TEMPORARY: &str = ".labrun-new";

/// A node's folder, and the user who gets its files.
pub struct NodeFolder<'a> {
    pub dir: &'a Path,
    pub user: Option<&'a User>,
}

impl NodeFolder<'_> {
    /// Creates or replaces a file atomically.
    pub fn write(&self, file: &ConfigFile) -> Result<(), DeployError> {
        self.write_content(file, file.content.as_bytes())
    }

    /// The same with another content than the file's text.
    pub fn write_content(&self, file: &ConfigFile, content: &[u8]) -> Result<(), DeployError> {
        self.at(&file.path, FileAct::Write, |parent, name| {
            unlink(parent, TEMPORARY.as_ref())?;
            let flags = OFlag::O_WRONLY | OFlag::O_CREAT | OFlag::O_EXCL | OFlag::O_CLOEXEC;
            let mut new = File::from(openat(parent, TEMPORARY, flags, Mode::S_IRUSR | Mode::S_IWUSR)?);
            new.write_all(content)?;
            new.set_permissions(Permissions::from_mode(file.mode()))?;
            self.give(&new)?;
            Ok(renameat(parent, TEMPORARY, parent, name)?)
        })
    }

    /// Creates or replaces a link.
    pub fn link(&self, path: &str, target: &Path) -> Result<(), DeployError> {
        self.at(path, FileAct::Create, |parent, name| {
            unlink(parent, name)?;
            Ok(symlinkat(target, parent, name)?)
        })
    }

    /// Removes a file or a link, if it exists.
    pub fn remove(&self, path: &str) -> Result<(), DeployError> {
        self.at(path, FileAct::Remove, unlink)
    }

    fn at(
        &self,
        path: &str,
        what: FileAct,
        act: impl FnOnce(&OwnedFd, &OsStr) -> io::Result<()>,
    ) -> Result<(), DeployError> {
        let done = self.parent_of(Path::new(path)).and_then(|(parent, name)| act(&parent, name));
        done.map_err(DeployError::io(what, self.dir.join(path)))
    }

    /// Opens the folder that contains `path`, and creates it if needed.
    fn parent_of<'p>(&self, path: &'p Path) -> io::Result<(OwnedFd, &'p OsStr)> {
        let is_inside = path.components().all(|part| matches!(part, Component::Normal(_)));
        let name = path.file_name().filter(|_| is_inside).ok_or(io::ErrorKind::InvalidInput)?;
        let flags = OFlag::O_DIRECTORY | OFlag::O_NOFOLLOW | OFlag::O_CLOEXEC;
        let mut folder = open(self.dir, flags, Mode::empty())?;
        for part in path.parent().into_iter().flatten() {
            match mkdirat(&folder, part, Mode::from_bits_truncate(0o755)) {
                Ok(()) | Err(Errno::EEXIST) => {}
                Err(errno) => return Err(errno.into()),
            }
            folder = openat(&folder, part, flags, Mode::empty())?;
            self.give(&folder)?;
        }
        Ok((folder, name))
    }

    fn give(&self, file: &impl AsFd) -> io::Result<()> {
        self.user.map_or(Ok(()), |user| fchown(file, Some(user.uid.as_raw()), Some(user.gid.as_raw())))
    }
}

fn unlink(parent: &OwnedFd, name: &OsStr) -> io::Result<()> {
    match unlinkat(parent, name, UnlinkatFlags::NoRemoveDir) {
        Ok(()) | Err(Errno::ENOENT) => Ok(()),
        Err(errno) => Err(errno.into()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn nothing_outside_of_the_folder_is_changed() {
        let (node, outside) = (tempfile::tempdir().unwrap(), tempfile::tempdir().unwrap());
        let (folder, other) = (NodeFolder { dir: node.path(), user: None }, outside.path().join("a"));
        std::fs::write(&other, "old").unwrap();
        folder.link("conf", outside.path()).unwrap();
        folder.link("own/a", &other).unwrap();
        let write = |path| folder.write(&ConfigFile::plain(path, "new".into()));
        assert!(write("conf/a").is_err() && write("../a").is_err() && folder.remove("conf/a").is_err());
        write("own/a").unwrap();
        assert_eq!(std::fs::read_to_string(node.path().join("own/a")).unwrap(), "new");
        assert_eq!(std::fs::read_to_string(other).unwrap(), "old");
    }
}
