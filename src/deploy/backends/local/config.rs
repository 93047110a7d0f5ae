//! Reads and replaces a configuration file in a node's folder. The node can write to this folder, so links are not followed.

use std::fs::{File, OpenOptions};
use std::io::{self, Read};
use std::os::unix::fs::{MetadataExt, OpenOptionsExt};
use std::path::Path;

use labrun_operation::atomic_file::{self, Access};
use nix::fcntl::OFlag;

/// The largest file that is read, in bytes.
const LARGEST: u64 = 1 << 20;

/// Opens a regular file in a node's folder.
pub fn open(path: &Path) -> io::Result<File> {
    let file = OpenOptions::new().read(true).custom_flags((OFlag::O_NOFOLLOW | OFlag::O_NONBLOCK).bits()).open(path)?;
    if file.metadata()?.is_file() { Ok(file) } else { Err(io::ErrorKind::InvalidInput.into()) }
}

pub fn read(path: &Path) -> io::Result<String> {
    let file = open(path)?;
    let mut text = String::new();
    match file.take(LARGEST + 1).read_to_string(&mut text)? as u64 > LARGEST {
        true => Err(io::ErrorKind::FileTooLarge.into()),
        false => Ok(text),
    }
}

/// The new file has the same owner. If it cannot be written, the old one remains.
pub fn replace(path: &Path, text: &str) -> io::Result<()> {
    let old = path.symlink_metadata()?;
    atomic_file::replace(path, text.as_bytes(), Access::PrivateTo { uid: old.uid(), gid: old.gid() })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn links_are_not_followed_and_the_new_file_is_private() {
        let dir = tempfile::tempdir().unwrap();
        let (other, config) = (dir.path().join("other"), dir.path().join("a.yml"));
        std::fs::write(&other, "other").unwrap();
        std::os::unix::fs::symlink(&other, &config).unwrap();
        assert!(read(&config).is_err());
        replace(&config, "new").unwrap();
        assert_eq!([&config, &other].map(|path| read(path).unwrap()), ["new", "other"]);
        assert_eq!(config.metadata().unwrap().mode() & 0o777, 0o600);
    }
}
