//! Reads the free space of a file system.

use std::fs::OpenOptions;
use std::os::unix::fs::OpenOptionsExt;
use std::path::{Path, PathBuf};

use nix::errno::Errno;
use nix::fcntl::{FallocateFlags, OFlag, fallocate};
use nix::sys::statfs::{TMPFS_MAGIC, statfs};
use nix::sys::statvfs::{FsFlags, statvfs};

use super::{Need, Shortage};

/// The free space of a file system for ordinary users.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Space {
    /// The folder that was examined.
    pub folder: PathBuf,
    /// Free bytes.
    pub free: u64,
    /// Free inodes; `None` if the file system does not limit them.
    pub inodes: Option<u64>,
    /// Whether it is read-only.
    pub is_read_only: bool,
}

impl Space {
    /// Examines the file system of `path`, which does not need to exist yet. `None` if that is not possible.
    pub fn at(path: &Path) -> Option<Space> {
        let absolute = std::path::absolute(path).ok()?;
        let folder = absolute.ancestors().find(|folder| folder.is_dir())?;
        let found = statvfs(folder).ok()?;
        Some(Space {
            folder: folder.to_owned(),
            free: found.blocks_available() * found.fragment_size(),
            inodes: (found.files() > 0).then(|| found.files_available()),
            is_read_only: found.flags().contains(FsFlags::ST_RDONLY),
        })
    }

    /// What is missing for this need, if anything.
    pub fn lacks(&self, need: Need) -> Option<Shortage> {
        let Need { bytes, inodes } = need;
        match self.inodes {
            _ if self.is_read_only => Some(Shortage::ReadOnly),
            _ if self.free < bytes => Some(Shortage::Space { free: self.free, needed: bytes }),
            Some(free) if free < inodes => Some(Shortage::Inodes { free, needed: inodes }),
            _ => refused(&self.folder, bytes),
        }
    }
}

/// Whether this much space can be allocated, which a quota can prevent. It reserves the space for a temporary file and
/// releases it immediately.
fn refused(folder: &Path, bytes: u64) -> Option<Shortage> {
    // Files on a tmpfs use memory, so reserving the space could make other programs fail.
    if statfs(folder).is_ok_and(|found| found.filesystem_type() == TMPFS_MAGIC) {
        return None;
    }
    let mut options = OpenOptions::new();
    let file = options.write(true).mode(0o600).custom_flags(OFlag::O_TMPFILE.bits()).open(folder).ok()?;
    // If the file system cannot reserve space, nothing is known about quotas.
    match fallocate(&file, FallocateFlags::empty(), 0, i64::try_from(bytes).ok()?) {
        Err(Errno::EDQUOT) => Some(Shortage::Quota { needed: bytes }),
        Err(Errno::ENOSPC) => Some(Shortage::Space { free: 0, needed: bytes }),
        _ => None,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_missing_folder_is_on_the_disk_of_its_parent() {
        let dir = tempfile::tempdir().unwrap();
        let space = Space::at(&dir.path().join("not/there")).unwrap();
        assert_eq!(space.folder, dir.path());
        assert!(space.free > 0 && !space.is_read_only);
        assert_eq!(space.lacks(Need { bytes: 1 << 20, inodes: 1 }), None);
    }

    #[test]
    fn the_message_names_the_missing_resource() {
        let dir = tempfile::tempdir().unwrap();
        let space = Space { folder: dir.path().to_owned(), free: 10 << 20, inodes: Some(5), is_read_only: false };
        let lacks = |bytes, inodes| {
            let shortage = space.lacks(Need { bytes, inodes });
            shortage.map(|shortage| shortage.in_folder(Path::new("/data")))
        };
        assert_eq!(lacks(10 << 20, 5), None);
        let words = "not enough disk space in /data: 10 MiB free, the lab needs 11 MiB";
        assert_eq!(lacks(11 << 20, 5).as_ref().map(labrun_lab::Text::en), Some(words));
        assert_eq!(
            lacks(0, 6).as_ref().map(labrun_lab::Text::en),
            Some("not enough inodes in /data: 5 free, the lab needs 6")
        );
        let read_only = Space { is_read_only: true, ..space.clone() };
        assert_eq!(read_only.lacks(Need::default()), Some(Shortage::ReadOnly));
        let no_limit = Space { inodes: None, ..space };
        assert_eq!(no_limit.lacks(Need { bytes: 0, inodes: 1000 }), None);
    }
}
