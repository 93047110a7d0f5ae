//! A small file system in memory, for deployments.

use std::os::unix::fs::PermissionsExt;
use std::path::Path;
use std::process::{Command, Stdio};

use tempfile::TempDir;

use crate::support::Sandbox;

/// A sandbox on a small file system. The deployments are removed first, then the file system.
pub struct Small {
    pub sandbox: Sandbox,
    mount: Mount,
}

/// Unmounted at the end.
struct Mount(TempDir);

impl Small {
    pub fn of_mib(size: u32) -> Small {
        let mount = Mount::new(size).unwrap();
        Small { sandbox: Sandbox::below(mount.0.path(), 0o755), mount }
    }

    /// Fills the file system completely.
    pub fn fill(&self) {
        let zeros = vec![0; 4096];
        let mut file = std::fs::File::create(self.filler()).unwrap();
        while std::io::Write::write_all(&mut file, &zeros).is_ok() {}
    }

    pub fn free(&self) {
        std::fs::remove_file(self.filler()).unwrap();
    }

    fn filler(&self) -> std::path::PathBuf {
        self.mount.0.path().join("filler")
    }
}

impl Mount {
    fn new(size: u32) -> Option<Mount> {
        let dir = tempfile::Builder::new().prefix("labrun-small-").tempdir().unwrap();
        std::fs::set_permissions(dir.path(), std::fs::Permissions::from_mode(0o755)).unwrap();
        let options = format!("size={size}m,mode=755");
        done(&["mount", "-t", "tmpfs", "-o", &options, "tmpfs"], dir.path()).then_some(Mount(dir))
    }
}

impl Drop for Mount {
    fn drop(&mut self) {
        done(&["umount"], self.0.path());
    }
}

fn done(words: &[&str], folder: &Path) -> bool {
    let mut command = Command::new(words[0]);
    command.args(&words[1..]).arg(folder).stdin(Stdio::null()).stderr(Stdio::null());
    command.status().is_ok_and(|status| status.success())
}
