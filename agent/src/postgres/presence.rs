//! Whether a PostgreSQL runs in a data directory, and which processes belong to it.
//!
//! Usually the working directory of a process tells. Linux hides that if the process has another group or more capabilities
//! than the agent, although signals still reach it. Such a server is recognised by its shared memory, and its processes by
//! their parent.

use std::ffi::OsStr;
use std::io::ErrorKind;
use std::os::unix::ffi::OsStrExt;
use std::path::{Path, PathBuf};

use nix::sys::signal::kill;
use nix::unistd::Pid;

use crate::supervise::{Process, all_pids, descendants, live, parent, pids_in, processes_in};

#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Presence {
    /// With the pid of the postmaster.
    Running(i32),
    /// There is no postmaster. Processes of the last one may be left, but they can be found and ended.
    Absent,
    /// What was observed, and what the operator can do.
    Unknown(String),
}

/// postmaster.pid alone is not sufficient: pids are reused, and the file may have been copied.
pub fn of(data_dir: &Path) -> Presence {
    let ours = data_dir.canonicalize().unwrap_or_else(|_| data_dir.to_owned());
    let file = data_dir.join("postmaster.pid");
    let text = String::from_utf8_lossy(&std::fs::read(&file).unwrap_or_default()).into_owned();
    let line = |index: usize| text.lines().nth(index).unwrap_or_default().trim();
    let Some(pid) = line(0).trim_start_matches('-').parse().ok().filter(|pid| *pid > 0) else {
        let found = hidden_postmasters().into_iter().find(|(_, dir)| dir.as_ref() == Some(&ours));
        return found.map_or(Presence::Absent, |(pid, _)| Presence::Running(pid));
    };
    let cwd = std::fs::read_link(format!("/proc/{pid}/cwd"));
    if cwd.as_ref().is_ok_and(|cwd| *cwd == ours) {
        return Presence::Running(pid);
    }
    if Path::new(line(1)).canonicalize().is_ok_and(|written_for| written_for != ours) {
        return Presence::Absent;
    }
    let unknown = |observed: String| {
        Presence::Unknown(format!(
            "{observed}, and Linux does not let the agent inspect it. Stop that PostgreSQL, or run the agent with its \
             group and capabilities"
        ))
    };
    let has_memory = || is_segment_in_use(line(6), pid);
    // PostgreSQL runs only as the owner of its data directory, so a process that takes no signals is another one.
    if cwd.is_err() && is_ours(pid) {
        let may_be_postmaster =
            |process: &Process| ["postgres", "postmaster"].iter().any(|it| program(process).contains(it));
        match live(pid) {
            Some(_) if is_hidden(pid) && has_memory() => return Presence::Running(pid),
            Some(process) if !is_hidden(pid) || !may_be_postmaster(&process) => {}
            _ if is_alive(pid) => return unknown(format!("process {pid} in {} may be PostgreSQL", file.display())),
            _ => {}
        }
    }
    // In this order: a process that is ending gives up the memory before it leaves the directory.
    if pids_in(data_dir).is_empty() && has_memory() {
        return unknown(format!(
            "a process of the last PostgreSQL in {} still uses its shared memory",
            data_dir.display()
        ));
    }
    Presence::Absent
}

/// The processes of the PostgreSQL in this directory, and the commands that it runs.
pub(super) fn processes(data_dir: &Path) -> Vec<Process> {
    let mut all = processes_in(data_dir);
    if let Some(postmaster) = hidden_postmaster(data_dir) {
        all.extend([postmaster].into_iter().chain(descendants(vec![postmaster])).filter_map(live));
    }
    all
}

/// The postmaster of this directory, if its processes cannot be found by their working directory.
pub fn hidden_postmaster(data_dir: &Path) -> Option<i32> {
    match of(data_dir) {
        Presence::Running(pid) if is_hidden(pid) => Some(pid),
        _ => None,
    }
}

/// All such postmasters of our user, each with its data directory if the command line names that.
pub(super) fn hidden_postmasters() -> Vec<(i32, Option<PathBuf>)> {
    let children = all_pids().filter(|pid| is_ours(*pid) && is_hidden(*pid) && has_title(*pid));
    let mut pids: Vec<_> = children.filter_map(parent).filter(|pid| is_ours(*pid) && is_hidden(*pid)).collect();
    pids.sort_unstable();
    pids.dedup();
    let data_dir = |pid: i32| {
        let line = std::fs::read(format!("/proc/{pid}/cmdline")).ok()?;
        let path =
            Path::new(OsStr::from_bytes(line.split(|byte| *byte == 0).skip_while(|word| *word != b"-D").nth(1)?));
        path.canonicalize().ok().filter(|_| path.is_absolute())
    };
    pids.into_iter().map(|pid| (pid, data_dir(pid))).collect()
}

/// Whether the process exists and is not a zombie. If /proc cannot be read, or does not show it, a signal tells.
pub fn is_alive(pid: i32) -> bool {
    match std::fs::read_to_string(format!("/proc/{pid}/stat")) {
        Ok(stat) => stat.rsplit_once(") ").is_some_and(|(_, fields)| !fields.starts_with(['Z', 'X', 'x'])),
        Err(_) => is_ours(pid),
    }
}

pub(super) fn is_hidden(pid: i32) -> bool {
    std::fs::read_link(format!("/proc/{pid}/cwd")).is_err_and(|error| error.kind() == ErrorKind::PermissionDenied)
}

/// The children of a postmaster have this title, whatever `postgresql.bin_name` calls the program.
pub(super) fn has_title(pid: i32) -> bool {
    std::fs::read(format!("/proc/{pid}/cmdline")).is_ok_and(|title| title.starts_with(b"postgres: "))
}

fn is_ours(pid: i32) -> bool {
    kill(Pid::from_raw(pid), None).is_ok()
}

fn program(process: &Process) -> &str {
    process.command.split(' ').next().and_then(|path| path.rsplit('/').next()).unwrap_or_default()
}

/// `named` is the key and the ID of a System V segment. Every process of a server is attached to it.
fn is_segment_in_use(named: &str, creator: i32) -> bool {
    let Some(id) = named.split_whitespace().nth(1) else { return false };
    let creator = creator.to_string();
    std::fs::read_to_string("/proc/sysvipc/shm").unwrap_or_default().lines().any(|row| {
        let fields: Vec<_> = row.split_whitespace().collect();
        matches!(fields[..], [_, segment, _, _, created_by, _, attached, ..] if segment == id && created_by == creator && attached != "0")
    })
}
