//! An etcd server of a scenario: a single one or a member of a cluster.

use std::net::Ipv4Addr;
use std::path::PathBuf;
use std::process::Command;
use std::sync::Mutex;

use nix::sys::signal::Signal;

use super::dcs::Dcs;
use super::process::{self, Running};
use super::store::Kind;
use super::{Authority, until};

/// A server that can be stopped, suspended and restarted with its data.
pub struct Etcd {
    dir: PathBuf,
    pub address: Ipv4Addr,
    /// The group of its process, if its connections to the other servers can be cut.
    pub group: Option<u32>,
    arguments: Vec<String>,
    server: Mutex<Option<Running>>,
}

impl Etcd {
    /// The servers of a cluster, with their files in these folders, not started yet.
    pub fn cluster(places: Vec<(PathBuf, Ipv4Addr)>) -> Vec<Etcd> {
        let addresses: Vec<_> = places.iter().map(|(_, address)| address.to_string()).collect();
        let server = |(index, (dir, address)): (usize, (PathBuf, Ipv4Addr))| {
            let arguments = arguments(&addresses, index);
            Etcd { dir, address, group: None, arguments, server: Mutex::new(None) }
        };
        places.into_iter().enumerate().map(server).collect()
    }

    /// A single server that clients reach only over TLS, with the CA's `node.crt`.
    pub fn secure(dir: PathBuf, address: Ipv4Addr, authority: &Authority) -> Etcd {
        let mut server = Etcd::cluster(vec![(dir, address)]).remove(0);
        for argument in server.arguments.iter_mut().filter(|argument| argument.contains("client-urls")) {
            *argument = argument.replace("http:", "https:");
        }
        for (option, file) in [("cert-file", "node.crt"), ("key-file", "node.key")] {
            server.arguments.push(format!("--{option}={}", authority.file(file).display()));
        }
        server
    }

    /// Adds options, or replaces those with the same names.
    pub fn with(mut self, options: &[String]) -> Etcd {
        self.arguments.extend_from_slice(options);
        self
    }

    /// `HOST:PORT` for clients.
    pub fn hosts(&self) -> String {
        format!("{}:2379", self.address)
    }

    /// Starts the server without waiting.
    pub fn launch(&self) {
        let mut command = Command::new("etcd");
        command.args(&self.arguments);
        let server = Running::start_in_group(command, &self.dir, &self.dir.join("etcd.log"), self.group);
        *self.server.lock().unwrap() = Some(server);
    }

    /// Waits until the server can read a key, which needs a quorum.
    pub async fn served(&self) {
        let keys = Dcs::new(Kind::Etcd, &self.hosts(), "");
        until("etcd answers requests", async || keys.children("").await).await;
    }

    /// Kills the server, so that connections are refused.
    pub fn stop(&self) {
        self.server.lock().unwrap().take();
        process::kill_all(&self.dir).unwrap();
    }

    /// Suspends the server, so that clients get no answer.
    pub fn freeze(&self) {
        process::signal_all(&self.dir, Signal::SIGSTOP);
    }

    pub fn thaw(&self) {
        process::signal_all(&self.dir, Signal::SIGCONT);
    }
}

/// The arguments of the server `index` of a cluster with these addresses. Its data is in its working directory.
fn arguments(addresses: &[String], index: usize) -> Vec<String> {
    let peer = |i: usize| format!("http://{}:2380", addresses[i]);
    let all: Vec<_> = (0..addresses.len()).map(|i| format!("e{i}={}", peer(i))).collect();
    let client = format!("http://{}:2379", addresses[index]);
    let arguments = [
        ("name", format!("e{index}")),
        ("data-dir", "data".into()),
        ("listen-client-urls", client.clone()),
        ("advertise-client-urls", client),
        ("listen-peer-urls", peer(index)),
        ("initial-advertise-peer-urls", peer(index)),
        ("initial-cluster", all.join(",")),
        ("unsafe-no-fsync", "true".into()),
        ("bcrypt-cost", "4".into()),
    ];
    arguments.map(|(name, value)| format!("--{name}={value}")).into()
}
