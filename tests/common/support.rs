//! A sandbox for deployments with its own output folder, addresses and ports. At the end of a test, nothing must be left.

use std::net::{Ipv4Addr, SocketAddr, TcpListener};
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::sync::atomic::{AtomicU16, Ordering};
use std::time::{Duration, Instant};

use serde_json::Value;
use tempfile::TempDir;

pub use crate::command_result::CommandResult;

/// A long time limit, because the machine may be busy.
const LIMIT: Duration = Duration::from_secs(180);

pub struct Sandbox {
    dir: TempDir,
    pub output: PathBuf,
}

impl Sandbox {
    /// A sandbox that every user can access.
    pub fn new() -> Sandbox {
        Sandbox::with_mode(0o755)
    }

    /// A sandbox whose parent folder has the given mode.
    pub fn with_mode(mode: u32) -> Sandbox {
        Sandbox::below(&std::env::temp_dir(), mode)
    }

    /// A sandbox in the given folder.
    pub fn below(folder: &Path, mode: u32) -> Sandbox {
        let dir = tempfile::Builder::new().prefix("labrun-test-").tempdir_in(folder).unwrap();
        std::fs::set_permissions(dir.path(), std::fs::Permissions::from_mode(mode)).unwrap();
        let output = dir.path().canonicalize().unwrap().join("output");
        Sandbox { dir, output }
    }

    pub fn dir(&self) -> &Path {
        self.dir.path()
    }

    /// The command `labrun` with `args`, in this sandbox.
    pub fn command(&self, args: &[&str]) -> Command {
        self.command_in(&self.output, args)
    }

    /// The command with another output folder.
    pub fn command_in(&self, output: &Path, args: &[&str]) -> Command {
        self.command_of(Path::new(env!("CARGO_BIN_EXE_labrun")), output, args)
    }

    /// The same with another copy of labrun.
    pub fn command_of(&self, labrun: &Path, output: &Path, args: &[&str]) -> Command {
        let mut command = Command::new(labrun);
        command.args(args).arg("--output").arg(output).current_dir(self.dir.path());
        command.env("LC_ALL", "C").env_remove("LABRUN_LANG");
        // Tests run in parallel in separate processes, so their address ranges must be different.
        command.env("LABRUN_LOOPBACK", format!("127.{}", 21 + std::process::id() % 38)).stdin(Stdio::null());
        command
    }

    /// Runs labrun and waits until it ends.
    #[track_caller]
    pub fn labrun(&self, args: &[&str]) -> CommandResult {
        CommandResult::of(self.command(args).output().unwrap())
    }

    /// The deployment's state file.
    pub fn state(&self, name: &str) -> Value {
        serde_json::from_slice(&std::fs::read(self.output.join(name).join("deployment.json")).unwrap()).unwrap()
    }

    /// Waits until `holds` is true for `labrun status --json`, and returns the status.
    #[track_caller]
    pub fn status_when(&self, name: &str, what: &str, holds: impl Fn(&Value) -> bool) -> Value {
        let deadline = Instant::now() + LIMIT;
        loop {
            let status = self.labrun(&["status", "--json", "--name", name]).ends(0).json();
            if holds(&status) {
                return status;
            }
            assert!(Instant::now() < deadline, "{what}: {status:#}");
            std::thread::sleep(Duration::from_millis(100));
        }
    }

    /// All processes whose working directory or command line refers to this sandbox.
    pub fn processes(&self) -> Vec<String> {
        processes_of(self.output.to_str().unwrap())
    }

    /// The processes of the nodes, without the switch that connects them.
    pub fn node_processes(&self) -> Vec<String> {
        self.processes().into_iter().filter(|process| !process.contains("/nodes/.switch")).collect()
    }

    /// Asserts that nothing except runs is left of any deployment.
    #[track_caller]
    pub fn assert_nothing_left(&self) {
        assert_eq!(self.processes(), Vec::<String>::new());
        let entries = std::fs::read_dir(&self.output).into_iter().flatten().flatten();
        for folder in entries.filter(|entry| entry.file_name() != ".gitignore") {
            let inside: Vec<_> = std::fs::read_dir(folder.path()).unwrap().flatten().map(|e| e.file_name()).collect();
            assert!(inside.iter().all(|name| name == "runs"), "{}: {inside:?}", folder.path().display());
        }
        assert_eq!(run_folders(&self.output), Vec::<PathBuf>::new());
    }
}

impl Drop for Sandbox {
    fn drop(&mut self) {
        let result = self.labrun(&["destroy", "--all"]);
        if !std::thread::panicking() {
            assert_eq!(result.code, 0, "{}", result.err);
            self.assert_nothing_left();
        }
    }
}

pub fn processes_of(folder: &str) -> Vec<String> {
    let own = std::process::id().to_string();
    let processes = std::fs::read_dir("/proc").unwrap().flatten().map(|entry| entry.path());
    let found = processes.filter(|process| process.file_name().is_some_and(|pid| *pid != *own)).filter_map(|process| {
        let stat = std::fs::read_to_string(process.join("stat")).ok()?;
        if stat.rsplit(')').next()?.trim_start().starts_with(['Z', 'X']) {
            return None;
        }
        let cwd = std::fs::read_link(process.join("cwd")).unwrap_or_default();
        let line = std::fs::read(process.join("cmdline")).unwrap_or_default();
        let line = String::from_utf8_lossy(&line).replace('\0', " ");
        let ours = cwd.starts_with(folder) || line.contains(folder);
        ours.then(|| format!("{} in {}: {line}", process.display(), cwd.display()))
    });
    found.collect()
}

/// Run folders of the deployments in `output`.
pub fn run_folders(output: &Path) -> Vec<PathBuf> {
    let bases = ["/var/tmp", "/tmp"].into_iter().flat_map(|base| std::fs::read_dir(base).unwrap().flatten());
    bases
        .map(|entry| entry.path())
        .filter(|path| {
            std::fs::read(path.join("origin"))
                .is_ok_and(|origin| Path::new(std::str::from_utf8(&origin).unwrap()).starts_with(output))
        })
        .collect()
}

/// The folder of a test lab.
pub fn lab(name: &str) -> String {
    format!("{}/tests/deploy/labs/{name}", env!("CARGO_MANIFEST_DIR"))
}

/// A port offset for which all published ports of the reference lab are free.
pub fn free_offset() -> u16 {
    static NEXT: AtomicU16 = AtomicU16::new(0);
    let seed = (std::process::id() % 400) as u16 * 100;
    for _ in 0..400 {
        let offset = 10_000 + (seed + NEXT.fetch_add(10, Ordering::Relaxed)) % 40_000;
        let free = |port: u16| TcpListener::bind((Ipv4Addr::LOCALHOST, port + offset)).is_ok();
        if [2181, 5000, 5433, 5434, 7000, 8008, 8009].into_iter().all(free) {
            return offset;
        }
    }
    panic!("no free ports");
}

/// Waits until the condition holds.
#[track_caller]
pub fn until(what: &str, mut holds: impl FnMut() -> bool) {
    let deadline = Instant::now() + LIMIT;
    while !holds() {
        assert!(Instant::now() < deadline, "{what}");
        std::thread::sleep(Duration::from_millis(10));
    }
}

/// Whether the port is free.
pub fn is_free(address: SocketAddr) -> bool {
    TcpListener::bind(address).is_ok()
}

/// The programs of the newest PostgreSQL server. The folders of other versions may have only clients.
pub fn postgres_bin() -> PathBuf {
    let folders = std::fs::read_dir("/usr/lib/postgresql").unwrap().flatten().map(|version| version.path().join("bin"));
    folders.filter(|bin| bin.join("postgres").exists()).max().expect("PostgreSQL is installed (make packages)")
}
