//! Disks that can be filled or stalled.

use std::path::{Path, PathBuf};
use std::process::Command;

use nix::sched::{CloneFlags, unshare};

use super::Node;
use super::machine::unprivileged_user;

/// The file that fills the disk.
const BALLAST: &str = "ballast";

/// A separate disk for a node: a tmpfs in a mount namespace that only this thread and its child processes see, and that
/// disappears with them.
pub struct Disk(PathBuf);

impl Disk {
    /// Mounts it at the empty folder `at`. Returns an error if that is not possible; it needs root.
    pub fn new(at: &Path, megabytes: u32) -> Result<Disk, String> {
        let user = unprivileged_user().ok_or("only root may mount")?;
        unshare(CloneFlags::CLONE_NEWNS).map_err(|error| format!("no mount namespace: {error}"))?;
        // Mounts in this namespace are not propagated to others.
        run(Command::new("mount").args(["--make-rprivate", "/"]))?;
        let options = format!("size={megabytes}m,uid={},gid={},mode=0750", user.uid, user.gid);
        run(Command::new("mount").args(["-t", "tmpfs", "-o", &options, "tmpfs"]).arg(at))?;
        Ok(Disk(at.to_owned()))
    }

    /// Fills the disk completely.
    pub fn fill(&self) {
        let mut file = std::fs::File::create(self.0.join(BALLAST)).unwrap();
        let block = vec![0; 64 << 10];
        // This ends with the error of the disk. The last bytes are filled one file system block at a time.
        while std::io::Write::write_all(&mut file, &block).is_ok() {}
        while std::io::Write::write_all(&mut file, &block[..512]).is_ok() {}
    }

    pub fn free(&self) {
        std::fs::remove_file(self.0.join(BALLAST)).unwrap();
    }
}

impl Drop for Disk {
    fn drop(&mut self) {
        let _ = run(Command::new("umount").arg("--lazy").arg(&self.0));
    }
}

/// A disk whose flushes can be held up and whose writes can be slow, for a node's agent and all its programs.
pub struct SlowDisk(PathBuf);

impl SlowDisk {
    /// Applies from the next start of the node's agent on.
    pub fn of(node: &mut Node) -> SlowDisk {
        let (library, sign) = (node.dir.join("slow_disk.so"), node.dir.join("disk-stalls"));
        let source = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/conformance/harness/slow_disk.c");
        run(Command::new("cc").args(["-shared", "-fPIC", source, "-o"]).arg(&library)).unwrap();
        node.environment("LD_PRELOAD", library.to_str().unwrap());
        node.environment("LABRUN_DISK_STALLS", sign.to_str().unwrap());
        node.environment("LABRUN_DISK_TABLES_STALL", sign.with_extension("tables").to_str().unwrap());
        node.environment("LABRUN_DISK_DELAY", sign.with_extension("delay").to_str().unwrap());
        node.environment("LABRUN_DISK_FLUSHED", sign.with_extension("flushed").to_str().unwrap());
        SlowDisk(sign)
    }

    pub fn delay_writes(&self, milliseconds: u32) {
        std::fs::write(self.0.with_extension("delay"), milliseconds.to_string()).unwrap();
    }

    pub fn record_flushes(&self) {
        let record = std::fs::File::create(self.0.with_extension("flushed")).unwrap();
        record.set_permissions(std::os::unix::fs::PermissionsExt::from_mode(0o666)).unwrap();
    }

    /// The files and folders that were flushed since then, in their order.
    pub fn flushed(&self) -> Vec<PathBuf> {
        std::fs::read_to_string(self.0.with_extension("flushed")).unwrap().lines().map(PathBuf::from).collect()
    }

    pub fn stall(&self) {
        std::fs::write(&self.0, "").unwrap();
    }

    /// Holds up checkpoints, but no commits.
    pub fn stall_tables(&self) {
        std::fs::write(self.0.with_extension("tables"), "").unwrap();
    }

    pub fn resume_tables(&self) {
        std::fs::remove_file(self.0.with_extension("tables")).unwrap();
    }

    pub fn resume(&self) {
        std::fs::remove_file(&self.0).unwrap();
    }
}

fn run(command: &mut Command) -> Result<(), String> {
    let output = command.output().map_err(|error| error.to_string())?;
    output.status.success().then_some(()).ok_or_else(|| String::from_utf8_lossy(&output.stderr).into_owned())
}
