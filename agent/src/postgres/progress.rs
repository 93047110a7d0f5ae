//! What /proc shows of the work of a process.

use std::path::PathBuf;

/// The bytes that a process of PostgreSQL has read and written. Linux adds those of a command when that has ended, and does
/// not count what is sent to sockets, such as keepalives.
pub(super) fn of_process(pid: i32) -> Option<u64> {
    Some(counter(pid, "rchar:")? + counter(pid, "wchar:")?)
}

/// What a program has written. Reads do not count, since a script that only waits starts programs.
pub(super) fn written(pid: i32) -> u64 {
    counter(pid, "wchar:").unwrap_or(0)
}

/// How far one of these processes has read a WAL file. Whatever else `archive_command` does, such as logging its
/// attempts, brings no file closer to the archive.
pub(super) fn wal_read(pids: impl Iterator<Item = i32>) -> u64 {
    let positions = |pid| {
        let files = open_files(pid).filter(|(_, name)| is_wal_file(name.trim_end_matches(".partial")));
        files.filter_map(move |(number, _)| field(&format!("/proc/{pid}/fdinfo/{number}"), "pos:"))
    };
    pids.flat_map(positions).max().unwrap_or(0)
}

/// The number of each descriptor, and the name of its file.
fn open_files(pid: i32) -> impl Iterator<Item = (String, String)> {
    let name = |path: PathBuf| Some(path.file_name()?.to_str()?.to_owned());
    let entries = std::fs::read_dir(format!("/proc/{pid}/fd")).into_iter().flatten().flatten();
    entries.filter_map(move |entry| name(entry.path()).zip(name(entry.path().read_link().ok()?)))
}

pub(super) fn is_wal_file(name: &str) -> bool {
    name.len() == 24 && name.bytes().all(|byte| byte.is_ascii_hexdigit())
}

fn counter(pid: i32, name: &str) -> Option<u64> {
    field(&format!("/proc/{pid}/io"), name)
}

fn field(file: &str, name: &str) -> Option<u64> {
    std::fs::read_to_string(file).ok()?.lines().find_map(|line| line.strip_prefix(name))?.trim().parse().ok()
}
