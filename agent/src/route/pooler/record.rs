//! The file that says what this program has changed in the running PgBouncer and not yet undone. PgBouncer does not show
//! who has paused a pool, and one that an administrator has paused must stay so.

use std::fs::{self, DirBuilder};
use std::io;
use std::os::unix::ffi::OsStrExt;
use std::os::unix::fs::{DirBuilderExt, MetadataExt};
use std::path::{Path, PathBuf};

use md5::{Digest, Md5};
use serde::{Deserialize, Serialize};

/// While it exists, `server_login_retry` may be lowered.
#[derive(Serialize, Deserialize, Default, Clone, PartialEq)]
pub struct Record {
    /// Identifies the hold, so that the releaser of an earlier one does nothing.
    pub hold: String,
    /// `PAUSE` was sent without a name.
    pub all: bool,
    pub databases: Vec<String>,
    /// The value that an administrator had set for `server_login_retry`.
    pub retry: Option<String>,
}

impl Record {
    pub fn has_paused(&self) -> bool {
        self.all || !self.databases.is_empty()
    }
}

pub struct RecordFile(pub PathBuf);

impl RecordFile {
    /// The file for this PgBouncer and this cluster, in the folder that systemd provides or in a private temporary one.
    pub fn of(pgbouncer: &Path, cluster: &str) -> Result<RecordFile, (PathBuf, io::Error)> {
        let user = nix::unistd::geteuid().as_raw();
        let provided = std::env::var_os("RUNTIME_DIRECTORY").and_then(|list| std::env::split_paths(&list).next());
        let folder = provided.unwrap_or_else(std::env::temp_dir).join(format!("labrun-agent-route-{user}"));
        let name = || {
            create_private(&folder)?;
            let path = std::path::absolute(pgbouncer)?;
            let digest = Md5::digest([path.as_os_str().as_bytes(), cluster.as_bytes()].join(&0));
            Ok(digest.iter().map(|byte| format!("{byte:02x}")).collect::<String>())
        };
        name().map(|name| RecordFile(folder.join(name))).map_err(|error| (folder.clone(), error))
    }

    pub fn read(&self) -> Option<Record> {
        ensure_private(self.0.parent()?).ok()?;
        serde_json::from_slice(&fs::read(&self.0).ok()?).ok()
    }

    /// It is not flushed: if the machine crashes, PgBouncer forgets too.
    pub fn write(&self, record: &Record) -> Result<(), String> {
        let temporary = self.0.with_extension(std::process::id().to_string());
        let write = || {
            self.0.parent().map_or(Ok(()), create_private)?;
            fs::write(&temporary, serde_json::to_vec(record)?)?;
            fs::rename(&temporary, &self.0)
        };
        write().map_err(|error| format!("cannot write {}: {error}", self.0.display()))
    }

    pub fn remove(&self) {
        let _ = fs::remove_file(&self.0);
    }
}

fn create_private(folder: &Path) -> io::Result<()> {
    DirBuilder::new().recursive(true).mode(0o700).create(folder)?;
    ensure_private(folder)
}

/// Each use needs this: old temporary folders are removed from time to time, and anybody can then take the name.
fn ensure_private(folder: &Path) -> io::Result<()> {
    let found = fs::symlink_metadata(folder)?;
    match found.is_dir() && found.uid() == nix::unistd::geteuid().as_raw() && found.mode() & 0o022 == 0 {
        true => Ok(()),
        false => Err(io::Error::other("other users can change the folder")),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::os::unix::fs::PermissionsExt;

    #[test]
    fn a_folder_that_is_no_longer_private_is_not_used() {
        let temporary = tempfile::tempdir().unwrap();
        let folder = temporary.path().join("route");
        let file = RecordFile(folder.join("record"));
        file.write(&Record::default()).unwrap();
        assert!(file.read().is_some());
        fs::set_permissions(&folder, fs::Permissions::from_mode(0o777)).unwrap();
        assert!(file.read().is_none() && file.write(&Record::default()).is_err());
    }
}
