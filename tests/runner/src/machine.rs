//! What the runner reads from /proc: the idle processor time, and the processes that tests have left behind.

use std::time::{Duration, Instant};

use nix::sys::signal::{Signal, kill};
use nix::sys::wait::waitpid;
use nix::unistd::Pid;

/// Long enough for a test that has just started to show its load.
const WINDOW: Duration = Duration::from_millis(800);

/// Measures the idle processor time in consecutive windows.
pub struct IdleMeter {
    cores: usize,
    since: Instant,
    before: Option<Ticks>,
}

#[derive(Debug, Clone, Copy, PartialEq)]
struct Ticks {
    idle: u64,
    all: u64,
}

impl IdleMeter {
    pub fn start(cores: usize) -> IdleMeter {
        IdleMeter { cores, since: Instant::now(), before: ticks() }
    }

    /// At the end of a window, the number of cores that were idle in it. The next window then begins.
    pub fn idle_cores(&mut self) -> Option<f64> {
        if self.since.elapsed() < WINDOW {
            return None;
        }
        let before = std::mem::replace(self, IdleMeter::start(self.cores)).before?;
        let now = self.before?;
        let (idle, all) = (now.idle.saturating_sub(before.idle), now.all.saturating_sub(before.all));
        Some(self.cores as f64 * idle as f64 / all.max(1) as f64)
    }
}

fn ticks() -> Option<Ticks> {
    parse_ticks(&std::fs::read_to_string("/proc/stat").ok()?)
}

/// Time at a low priority counts as idle, because background tests give it up. Time of waiting for the disk does not.
fn parse_ticks(stat: &str) -> Option<Ticks> {
    let columns: Vec<u64> = stat.split_whitespace().skip(1).take(8).map_while(|word| word.parse().ok()).collect();
    let [_user, nice, _system, idle, ..] = columns[..] else { return None };
    Some(Ticks { idle: nice + idle, all: columns.iter().sum() })
}

/// Kills all descendants, and returns their command lines. The runner is a subreaper, so daemons are its children, and so
/// are the children of each process that it kills.
pub fn kill_descendants() -> Vec<String> {
    let mut killed = Vec::new();
    loop {
        let children = children();
        if children.is_empty() {
            return killed;
        }
        for child in children {
            let line = std::fs::read(format!("/proc/{child}/cmdline")).unwrap_or_default();
            // A process that has ended has no command line.
            killed.extend((!line.is_empty()).then(|| String::from_utf8_lossy(&line).replace('\0', " ")));
            let _ = kill(child, Signal::SIGKILL);
            let _ = waitpid(child, None);
        }
    }
}

pub fn children() -> Vec<Pid> {
    let own = std::process::id().to_string();
    let is_child = |pid: &i32| {
        let stat = std::fs::read_to_string(format!("/proc/{pid}/stat")).unwrap_or_default();
        // After the name, which can contain anything, come the state and the parent.
        stat.rsplit(')').next().and_then(|rest| rest.split_whitespace().nth(1)) == Some(&own)
    };
    let entries = std::fs::read_dir("/proc").into_iter().flatten().flatten();
    entries.filter_map(|entry| entry.file_name().to_str()?.parse().ok()).filter(is_child).map(Pid::from_raw).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn background_work_counts_as_idle_and_waiting_for_the_disk_does_not() {
        let stat = "cpu  1 20 300 4000 50000 0 0 600000 7 7\ncpu0 1 2 3 4 5 6 7 8 9 10\n";
        assert_eq!(parse_ticks(stat), Some(Ticks { idle: 4020, all: 654_321 }));
    }
}
