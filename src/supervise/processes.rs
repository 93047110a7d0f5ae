//! Finds all processes of a node by their working directory and their supervisor, from Linux' /proc.

use std::path::{Path, PathBuf};

use crate::read_private;

/// One live process of a node.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Process {
    pub pid: i32,
    /// Clock ticks since boot. Together with `pid` it identifies a process uniquely.
    pub start_time: u64,
    /// Its command line as one string, or its name in brackets if it has none.
    pub command: String,
}

/// All live processes (no zombies) whose working directory is `dir` or below it, even if that directory has been
/// deleted, and the descendants of the supervisors among them: servers such as sshd change their working directory.
/// Only root sees the processes of other users.
///
/// Interactive shells and pagers in these folders are excluded: they have a terminal, which the supervisor and its
/// children do not have (except for a supervisor that has just been started).
pub fn processes_in(dir: &Path) -> Vec<Process> {
    let dir = std::fs::canonicalize(dir).unwrap_or_else(|_| dir.to_path_buf());
    let mut all: Vec<_> = pids_below(&dir).filter_map(live).filter(|process| !is_at_a_terminal(process)).collect();
    let supervisors = all.iter().filter(|process| is_supervisor(process)).map(|process| process.pid).collect();
    for pid in descendants(supervisors) {
        if all.iter().all(|known| known.pid != pid) {
            all.extend(live(pid));
        }
    }
    all
}

/// Each comes after its parent. A supervisor adopts orphans, so its descendants include daemons.
pub fn descendants(mut parents: Vec<i32>) -> Vec<i32> {
    if parents.is_empty() {
        return Vec::new();
    }
    let mut others: Vec<(i32, i32)> = all_pids().filter_map(|pid| Some((pid, parent(pid)?))).collect();
    let mut found = Vec::new();
    while let Some(parent) = parents.pop() {
        let children;
        (children, others) = others.into_iter().partition::<Vec<_>, _>(|(_, its_parent)| *its_parent == parent);
        parents.extend(children.iter().map(|(pid, _)| *pid));
        found.extend(children.iter().map(|(pid, _)| *pid));
    }
    found
}

/// The pid of the parent of process `pid`.
pub fn parent(pid: i32) -> Option<i32> {
    Some(parse_stat(&std::fs::read_to_string(format!("/proc/{pid}/stat")).ok()?)?.parent)
}

/// The pids of all processes that /proc shows.
pub fn all_pids() -> impl Iterator<Item = i32> {
    let entries = std::fs::read_dir("/proc").into_iter().flatten().flatten();
    entries.filter_map(|entry| entry.file_name().to_str()?.parse().ok())
}

/// The pids of all processes, including zombies, whose working directory is `dir` or below it. `dir` must be a real
/// path. Only /proc is read, so this works even if a disk does not respond.
pub fn pids_below(dir: &Path) -> impl Iterator<Item = i32> {
    all_pids().filter(move |pid| is_in(*pid, dir))
}

/// The pids of [`processes_in`].
pub fn pids_in(dir: &Path) -> Vec<i32> {
    processes_in(dir).into_iter().map(|process| process.pid).collect()
}

/// The start time of process `pid`, in clock ticks since boot; `None` if it has ended or is a zombie.
pub fn start_time(pid: i32) -> Option<u64> {
    live(pid).map(|process| process.start_time)
}

fn is_in(pid: i32, dir: &Path) -> bool {
    working_dir(pid).is_some_and(|cwd| cwd.starts_with(dir))
}

/// The working directory of a process, even if that was deleted.
pub fn working_dir(pid: i32) -> Option<PathBuf> {
    let cwd = read_private(pid, || std::fs::read_link(format!("/proc/{pid}/cwd"))).ok()?;
    // The kernel appends this to the path of a deleted directory.
    Some(cwd.to_str().and_then(|text| text.strip_suffix(" (deleted)")).map_or(cwd.clone(), PathBuf::from))
}

/// `None` if the process has ended, is a zombie, or is not shown in /proc.
pub fn live(pid: i32) -> Option<Process> {
    let stat = std::fs::read_to_string(format!("/proc/{pid}/stat")).ok()?;
    let Stat { state, start_time, .. } = parse_stat(&stat)?;
    let process = || Process { pid, start_time, command: command(pid, &stat) };
    (!matches!(state, 'Z' | 'X' | 'x')).then(process)
}

/// `S` while the process sleeps, `D` while it waits for a disk, `T` while it is stopped, `Z` for a zombie.
pub fn state(pid: i32) -> Option<char> {
    let stat = std::fs::read_to_string(format!("/proc/{pid}/stat")).ok()?;
    Some(parse_stat(&stat)?.state)
}

/// Whether a process has a terminal, that is, may be used interactively.
fn is_at_a_terminal(process: &Process) -> bool {
    let stat = std::fs::read_to_string(format!("/proc/{}/stat", process.pid)).unwrap_or_default();
    parse_stat(&stat).is_some_and(|stat| stat.terminal != 0) && !is_supervisor(process)
}

fn is_supervisor(process: &Process) -> bool {
    process.command.contains("labrun-agent") && process.command.contains("supervise")
}

/// The fields of proc(5)'s `stat` that are used: 3 (state), 4 (parent), 7 (terminal device, 0 for none) and 22 (start time).
#[derive(Debug, PartialEq, Eq)]
struct Stat {
    state: char,
    parent: i32,
    terminal: i64,
    start_time: u64,
}

/// Field 2, the name, may contain spaces and brackets.
fn parse_stat(stat: &str) -> Option<Stat> {
    let fields: Vec<_> = stat.get(stat.rfind(')')? + 1..)?.split_ascii_whitespace().collect();
    let field = |number: usize| fields.get(number - 3);
    Some(Stat {
        state: field(3)?.chars().next()?,
        parent: field(4)?.parse().ok()?,
        terminal: field(7)?.parse().ok()?,
        start_time: field(22)?.parse().ok()?,
    })
}

fn command(pid: i32, stat: &str) -> String {
    let line = std::fs::read(format!("/proc/{pid}/cmdline")).unwrap_or_default();
    let words: Vec<_> = line.split(|b| *b == 0).filter(|w| !w.is_empty()).map(String::from_utf8_lossy).collect();
    if words.is_empty() {
        let name = stat.find('(').zip(stat.rfind(')')).and_then(|(a, b)| stat.get(a + 1..b));
        return format!("[{}]", name.unwrap_or("?"));
    }
    words.join(" ")
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::process::{Child, Command};

    /// A process without a terminal, like all children of a supervisor.
    fn sleeper(cwd: &Path) -> Child {
        Command::new("setsid").args(["sleep", "60"]).current_dir(cwd).spawn().unwrap()
    }

    fn poll(what: &str, mut holds: impl FnMut() -> bool) {
        let deadline = std::time::Instant::now() + std::time::Duration::from_secs(30);
        while !holds() {
            assert!(std::time::Instant::now() < deadline, "{what}");
            std::thread::sleep(std::time::Duration::from_millis(5));
        }
    }

    #[test]
    fn names_with_brackets_are_parsed() {
        let stat = "42 (a) b (c)) S 1 42 42 0 -1 4194560 1 0 0 0 0 0 0 0 20 0 1 0 777 2 3";
        assert_eq!(parse_stat(stat), Some(Stat { state: 'S', parent: 1, terminal: 0, start_time: 777 }));
        assert_eq!(parse_stat("nonsense"), None);
    }

    #[test]
    fn processes_are_found_in_a_folder_and_its_subfolders_even_if_deleted() {
        let root = tempfile::tempdir().unwrap();
        let (node, sub, other) = (root.path().join("n"), root.path().join("n/data"), root.path().join("n2"));
        std::fs::create_dir_all(&sub).unwrap();
        std::fs::create_dir_all(&other).unwrap();
        let mut children = [sleeper(&node), sleeper(&sub), sleeper(&other)];
        poll("not all processes were found", || {
            let all = [processes_in(&node), processes_in(&other)].concat();
            all.len() == 3 && all.iter().all(|process| process.command == "sleep 60")
        });
        std::fs::remove_dir(&sub).unwrap();
        let mut found = pids_in(&node);
        found.sort_unstable();
        let mut expected = vec![children[0].id() as i32, children[1].id() as i32];
        expected.sort_unstable();
        for child in &mut children {
            child.kill().unwrap();
        }
        // An ended process that has not been reaped is a zombie and must not be listed.
        poll("a zombie is listed", || pids_in(&node).is_empty());
        for mut child in children {
            child.wait().unwrap();
        }
        assert_eq!(found, expected);
    }

    #[test]
    fn a_supervised_server_is_found_after_it_has_left_the_folder() {
        let dir = tempfile::tempdir().unwrap();
        let arguments = ["sh", "-c", "(cd / && exec sleep 62) & wait", "labrun-agent", "supervise"];
        let mut supervisor = Command::new("setsid").args(arguments).current_dir(dir.path()).spawn().unwrap();
        let server = || processes_in(dir.path()).into_iter().find(|process| process.command == "sleep 62");
        poll("the server was not found", || server().is_some());
        assert!(
            Command::new("sh").args(["-c", &format!("kill {}", server().unwrap().pid)]).status().unwrap().success()
        );
        supervisor.wait().unwrap();
    }

    #[test]
    fn interactive_shells_are_not_processes_of_the_node() {
        let dir = tempfile::tempdir().unwrap();
        let inside = format!("cd '{}' && exec sleep 61", dir.path().display());
        let mut person = Command::new("script").args(["-qec", &inside, "/dev/null"]).spawn().unwrap();
        let here = |pid: i32| is_in(pid, dir.path()) && live(pid).is_some_and(|p| p.command == "sleep 61");
        let pids =
            || std::fs::read_dir("/proc").unwrap().flatten().filter_map(|e| e.file_name().to_str()?.parse().ok());
        poll("the shell did not start", || pids().any(here));
        assert_eq!(pids_in(dir.path()), [0; 0]);
        for pid in pids().filter(|pid| here(*pid)) {
            nix::sys::signal::kill(nix::unistd::Pid::from_raw(pid), nix::sys::signal::Signal::SIGKILL).unwrap();
        }
        person.wait().unwrap();
    }

    #[test]
    fn live_processes_have_a_start_time_and_missing_ones_do_not() {
        assert!(start_time(std::process::id() as i32).is_some_and(|t| t > 0));
        assert_eq!(start_time(i32::MAX), None);
    }
}
