//! Removes the shared memory of killed PostgreSQL servers, which would otherwise remain in the kernel.
//!
//! There are two kinds. For dynamic shared memory, the tests set `dynamic_shared_memory_type: mmap`, whose files are in
//! the data directory. The System V segment of each postmaster is created in an IPC namespace of the test, which ends
//! with its last process. That needs root; without it, the segments listed in the `postmaster.pid` files are removed.

use std::path::Path;
use std::process::{Command, Stdio};

use nix::sched::{CloneFlags, unshare};

/// Moves this thread, and all processes that it starts, to a new IPC namespace, if that is allowed.
pub fn isolate() {
    let _ = unshare(CloneFlags::CLONE_NEWIPC);
}

/// Removes the segments of all data directories in `dir`, whose processes must have ended.
pub fn remove_left(dir: &Path) {
    let folders = |dir: &Path| std::fs::read_dir(dir).into_iter().flatten().flatten().map(|entry| entry.path());
    // `dir` contains cluster folders, these contain node folders, and these contain data directories.
    for first in folders(dir) {
        for second in folders(&first).chain([first.clone()]) {
            for data in folders(&second) {
                let file = std::fs::read_to_string(data.join("postmaster.pid")).unwrap_or_default();
                // Line 7 contains the key and the id. A segment that is still attached is removed when its last process
                // ends.
                if let Some(id) = file.lines().nth(6).and_then(|line| line.split_ascii_whitespace().nth(1)) {
                    let mut remove = Command::new("ipcrm");
                    remove.args(["-m", id]).stdin(Stdio::null()).stdout(Stdio::null()).stderr(Stdio::null());
                    let _ = remove.status();
                }
            }
        }
    }
}
