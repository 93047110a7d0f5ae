//! The environment of a scenario: its folder, addresses and store. Also runs the scenarios.

use std::cell::Cell;
use std::net::Ipv4Addr;
use std::path::{Path, PathBuf};
use std::sync::Mutex;

use labrun_agent::supervise::processes_in;
use nix::sys::signal::Signal;

use super::address::Block;
use super::cluster::Plan;
use super::ctl::Ctl;
use super::machine::unprivileged_user;
use super::network::{self, Network};
use super::store::{Kind, Server};
use super::{Cast, process, shared_memory, until};

/// Folders whose processes must be killed when this process ends, for whatever reason.
static FOLDERS: Mutex<Vec<PathBuf>> = Mutex::new(Vec::new());

/// The environment of one scenario.
pub struct Stage {
    pub name: &'static str,
    pub cast: Cast,
    /// Its own ZooKeeper or etcd.
    pub store: Server,
    /// The labrun-agent program, in a place where the unprivileged user can run it.
    pub labrun: PathBuf,
    pub ctl: Ctl,
    folder: tempfile::TempDir,
    addresses: Block,
    taken: Cell<u32>,
}

impl Stage {
    /// Creates an environment with a running ZooKeeper or etcd.
    pub async fn new(name: &'static str, cast: Cast, store: Kind) -> Stage {
        end_with_us();
        let folder = tempfile::Builder::new().prefix("labrun-conformance-").tempdir().unwrap();
        FOLDERS.lock().unwrap().push(folder.path().to_owned());
        make_ours(folder.path());
        let program = std::env::var_os("LABRUN_CONFORMANCE_AGENT");
        let program = program.unwrap_or_else(|| env!("CARGO_BIN_EXE_labrun-agent").into());
        let labrun = link(Path::new(&program), folder.path().join("labrun-agent"));
        let addresses = Block::claim(&format!("{name} {cast}"));
        let store_folder = folder.path().join("store");
        std::fs::create_dir(&store_folder).unwrap();
        make_ours(&store_folder);
        let store = store.servers(vec![(store_folder, addresses.address(1))]).remove(0);
        let stage = Stage { name, cast, store, labrun, ctl: Ctl::Patroni, folder, addresses, taken: Cell::new(1) };
        stage.store.start().await;
        stage
    }

    /// Starts an additional ensemble of `size` servers of the same store.
    pub async fn ensemble(&self, size: usize) -> Vec<Server> {
        self.ensemble_in(size, None).await
    }

    /// Like [`Self::ensemble`]. In a network, the servers of etcd can be cut off from each other.
    pub async fn ensemble_in(&self, size: usize, network: Option<&Network>) -> Vec<Server> {
        let place = |index| (self.folder(&format!("ensemble/{index}")), self.next_address());
        let mut servers = self.store.kind().servers((1..=size).map(place).collect());
        for (index, server) in servers.iter_mut().enumerate() {
            if let Server::Etcd(server) = server {
                server.group = network.map(|_| network::server_group(index));
            }
        }
        servers.iter().for_each(Server::launch);
        for server in &servers {
            server.served().await;
        }
        servers
    }

    /// A cluster of `size` nodes that can be configured before it is started.
    pub fn cluster(&self, size: usize) -> Plan<'_> {
        Plan::new(self, size)
    }

    /// The scenario's folder.
    pub fn path(&self) -> &Path {
        self.folder.path()
    }

    /// The next unused address.
    pub fn next_address(&self) -> Ipv4Addr {
        self.taken.set(self.taken.get() + 1);
        self.addresses.address(self.taken.get())
    }

    /// Creates the folder `name`, owned by the servers' user.
    pub fn folder(&self, name: &str) -> PathBuf {
        let mut path = self.path().to_owned();
        for part in name.split('/') {
            path.push(part);
            std::fs::create_dir_all(&path).unwrap();
            make_ours(&path);
        }
        path
    }

    /// Puts a program in a place where the unprivileged user can run it.
    pub fn install(&self, program: &Path, name: &str) -> PathBuf {
        link(program, self.path().join(name))
    }

    /// Creates an executable file for the servers' user.
    pub fn script(&self, path: &Path, text: &str) {
        use std::os::unix::fs::PermissionsExt;
        std::fs::write(path, text).unwrap();
        std::fs::set_permissions(path, std::fs::Permissions::from_mode(0o755)).unwrap();
    }

    /// Kills all processes of the scenario and checks that they have ended.
    async fn close(self) {
        process::signal_all(self.path(), Signal::SIGCONT);
        process::kill_all(self.path()).unwrap();
        until("all processes of the scenario have ended", async || {
            let left = processes_in(self.path());
            super::wait::ensure(left.is_empty(), || format!("{left:?}"))
        })
        .await;
    }

    /// Prints the last lines of all logs, to analyse a failure.
    fn print_logs(&self) {
        for log in logs(self.path()) {
            let text = String::from_utf8_lossy(&std::fs::read(&log).unwrap_or_default()).into_owned();
            let lines: Vec<_> = text.lines().collect();
            let name = log.strip_prefix(self.path()).unwrap_or(&log).display();
            eprintln!("---- {name}, its last lines\n{}", lines[lines.len().saturating_sub(60)..].join("\n"));
        }
    }
}

impl Drop for Stage {
    fn drop(&mut self) {
        if std::thread::panicking() {
            self.print_logs();
        }
        if let Err(error) = process::kill_all(self.path()) {
            eprintln!("{error}");
        }
        shared_memory::remove_left(self.path());
        if std::thread::panicking() && std::env::var_os("LABRUN_CONFORMANCE_KEEP").is_some() {
            self.folder.disable_cleanup(true);
            eprintln!("its files are kept in {}", self.path().display());
        }
    }
}

/// Runs `scenario` in its own environment.
pub fn perform(name: &'static str, cast: Cast, store: Kind, ctl: Ctl, scenario: impl AsyncFnOnce(&Stage)) {
    shared_memory::isolate();
    let mut builder = tokio::runtime::Builder::new_multi_thread();
    let runtime = builder.worker_threads(1).enable_all().build().unwrap();
    runtime.block_on(async {
        let mut stage = Stage::new(name, cast, store).await;
        stage.ctl = ctl;
        scenario(&stage).await;
        stage.close().await;
    });
}

/// Kills all servers on SIGTERM and SIGINT, which test runners send when a time limit is exceeded.
fn end_with_us() {
    use tokio::signal::unix::{SignalKind, signal};
    for kind in [SignalKind::terminate(), SignalKind::interrupt()] {
        let mut stream = signal(kind).unwrap();
        tokio::spawn(async move {
            stream.recv().await;
            let folders = FOLDERS.lock().unwrap_or_else(|poisoned| poisoned.into_inner()).clone();
            for folder in folders {
                let _ = process::kill_all(&folder);
                let _ = std::fs::remove_dir_all(&folder);
            }
            std::process::exit(128 + kind.as_raw_value());
        });
    }
}

/// Programs are large. A link is not written, and all scenarios share its pages.
fn link(program: &Path, place: PathBuf) -> PathBuf {
    let linked = std::fs::hard_link(program, &place).or_else(|_| std::fs::copy(program, &place).map(drop));
    linked.unwrap_or_else(|error| panic!("cannot copy {}: {error}", program.display()));
    place
}

/// Changes the owner of a folder to the servers' user.
fn make_ours(path: &Path) {
    use std::os::unix::fs::PermissionsExt;
    if let Some(user) = unprivileged_user() {
        nix::unistd::chown(path, Some(user.uid), Some(user.gid)).unwrap();
    }
    std::fs::set_permissions(path, std::fs::Permissions::from_mode(0o750)).unwrap();
}

fn logs(dir: &Path) -> Vec<PathBuf> {
    let mut found = Vec::new();
    for entry in std::fs::read_dir(dir).into_iter().flatten().flatten() {
        let path = entry.path();
        if path.is_dir() && path.file_name().is_some_and(|name| name != "data") {
            found.extend(logs(&path));
        } else if path.extension().is_some_and(|extension| extension == "log") {
            found.push(path);
        }
    }
    found.sort();
    found
}
