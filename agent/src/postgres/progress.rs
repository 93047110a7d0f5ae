//! Signs in /proc that a process works. Each is a number that changes while it does, and `None` means that work cannot be
//! ruled out.

use std::hash::{DefaultHasher, Hash, Hasher};
use std::path::PathBuf;

/// Keepalives and their answers never fill a queue this far.
const SMALL_QUEUE: u64 = 4096;

/// The bytes that a process of PostgreSQL has read and written. Linux adds those of a command when that has ended, and does
/// not count what is sent to sockets, such as keepalives.
pub(super) fn of_process(pid: i32) -> Option<u64> {
    Some(counter(pid, "rchar:")? + counter(pid, "wchar:")?)
}

/// What a process of `archive_command` or `restore_command` has written, and how far it has read a WAL file. Other reads do
/// not count, since a script that only waits starts programs.
pub(super) fn of_command(pid: i32) -> u64 {
    let position = |number: &str| field(&format!("/proc/{pid}/fdinfo/{number}"), "pos:");
    let files = open_files(pid).filter(|(_, name)| is_wal_file(name));
    files.filter_map(|(number, _)| position(&number)).chain(counter(pid, "wchar:")).sum()
}

/// A sender of logical changes stays at one position of the WAL until it has delivered a whole transaction. Meanwhile its
/// socket is filled and emptied, or it reads one file of that transaction after another.
pub(super) fn of_sender(pid: i32) -> u64 {
    let names: Vec<_> = open_files(pid).map(|(_, name)| name).collect();
    let mut hasher = DefaultHasher::new();
    names.iter().filter(|name| name.ends_with(".spill")).for_each(|name| name.hash(&mut hasher));
    for table in ["/proc/net/tcp", "/proc/net/tcp6"] {
        let rows = std::fs::read_to_string(table).unwrap_or_default();
        let own = rows.lines().filter_map(send_queue).filter(|(socket, _)| names.contains(socket));
        own.filter(|(_, bytes)| *bytes >= SMALL_QUEUE).for_each(|(_, bytes)| bytes.hash(&mut hasher));
    }
    hasher.finish()
}

/// The name of a socket in `/proc/PID/fd`, and the bytes that the other side has not taken yet.
fn send_queue(row: &str) -> Option<(String, u64)> {
    let fields: Vec<_> = row.split_whitespace().collect();
    let bytes = u64::from_str_radix(fields.get(4)?.split_once(':')?.0, 16).ok()?;
    Some((format!("socket:[{}]", fields.get(9)?), bytes))
}

/// The newest WAL file that the process has open.
pub(super) fn open_wal_file(pid: i32) -> Option<String> {
    open_files(pid).map(|(_, name)| name).filter(|name| is_wal_file(name)).max()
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
