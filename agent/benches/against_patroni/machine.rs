//! The machine: what it is, and who uses its processors.

use std::path::{Path, PathBuf};
use std::process::Command;
use std::time::Instant;

use nix::unistd::{SysconfVar, sysconf};

use crate::harness::{cast, machine};
use crate::results::busy::{Process, Ticks, Usage, machine_ticks, tree_ticks};
use crate::results::figures::BEFORE_COMMIT;

/// Cores, kernel, versions.
pub fn describe(agent: &Path) -> String {
    let cores = std::thread::available_parallelism().map_or(0, usize::from);
    let kernel = std::fs::read_to_string("/proc/sys/kernel/osrelease").unwrap_or_default();
    let kernel = kernel.trim().split('-').next().unwrap_or_default();
    let version = |(name, program): (&str, PathBuf)| {
        let output = String::from_utf8(Command::new(program).arg("--version").output().ok()?.stdout).ok()?;
        let number = output.split_whitespace().find(|word| word.starts_with(|c: char| c.is_ascii_digit()))?;
        Some(format!(", {name} {number}"))
    };
    let programs = [
        ("PostgreSQL", machine::postgres_bin().join("postgres")),
        ("Patroni", cast::patroni_bin().unwrap_or_default().join("patroni")),
        ("etcd", "etcd".into()),
        ("labrun-agent", agent.to_owned()),
    ];
    let versions: String = programs.into_iter().filter_map(version).chain(agent_commit()).collect();
    format!("{cores} cores, Linux {kernel}{versions}")
}

fn agent_commit() -> Option<String> {
    let output = Command::new("git").args(["rev-parse", "--short=8", "HEAD"]).output().ok()?;
    output.status.success().then(|| format!("{BEFORE_COMMIT}{}", String::from_utf8_lossy(&output.stdout).trim()))
}

pub fn ticks_per_second() -> f64 {
    sysconf(SysconfVar::CLK_TCK).ok().flatten().unwrap_or(100) as f64
}

/// `None` if it has ended.
pub fn process(pid: impl std::fmt::Display) -> Option<Process> {
    Process::parse(&std::fs::read_to_string(format!("/proc/{pid}/stat")).ok()?)
}

/// Measures the use of the processors from its start on.
///
/// The harness adopts and reaps every orphan, so daemons and ended processes stay in the benchmark's tree.
pub struct Meter {
    start: Instant,
    ticks: Ticks,
}

impl Meter {
    pub fn start() -> Meter {
        // A process that ends during a scan may be missed both in the list and in the time of its parent.
        let own = own_ticks().max(own_ticks());
        let stat = std::fs::read_to_string("/proc/stat").expect("/proc/stat can be read");
        let machine = machine_ticks(&stat).expect("/proc/stat begins with the time of all cores");
        Meter { start: Instant::now(), ticks: Ticks { machine, own } }
    }

    pub fn usage(&self) -> Usage {
        let now = Meter::start();
        now.ticks.since(self.ticks, (now.start - self.start).as_secs_f64() * ticks_per_second())
    }
}

fn own_ticks() -> u64 {
    let entries = std::fs::read_dir("/proc").expect("/proc can be read").flatten();
    let pids = entries.filter_map(|entry| entry.file_name().to_str()?.parse::<u32>().ok());
    tree_ticks(&pids.filter_map(process).collect::<Vec<_>>(), std::process::id().into())
}
