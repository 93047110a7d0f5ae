//! Network faults: packets between a node and other servers are dropped, in both directions or in one.
//!
//! A scenario with such faults has a network namespace of its own. The rules exist only there, so they disappear with
//! its last process, however that ends. This needs root, `ip` and `nft`.
//!
//! All addresses belong to the same loopback interface, and every connection comes from 127.0.0.1. Therefore the
//! processes of each node have a group of their own, and each connection is marked with the group of the process that
//! opened it. The harness has another group, so it reaches a node that is cut off.

use std::net::Ipv4Addr;
use std::os::unix::process::CommandExt;
use std::process::Command;

use nix::sched::{CloneFlags, unshare};

use super::store::Server;
use super::{Node, process};

/// The table with the rules. It exists only in a scenario's own network.
const TABLE: &str = "inet labrun_conformance";
/// The group of the first node. Nobody else uses such a number.
const FIRST_GROUP: u32 = 61_900;
/// The largest number of nodes and servers of the store together.
const NODES: u32 = 15;

/// The group for the processes of node `index`.
pub fn group(index: usize) -> u32 {
    FIRST_GROUP + index as u32
}

/// The group for the server `index` of the store.
pub fn server_group(index: usize) -> u32 {
    FIRST_GROUP + NODES - 1 - index as u32
}

/// Moves this thread, and the threads and processes that it starts, to its own network, if that is possible.
pub fn isolate() {
    let path = std::env::var_os("PATH").unwrap_or_default();
    let has = |program: &str| std::env::split_paths(&path).any(|folder| folder.join(program).is_file());
    if !(has("ip") && has("nft")) || unshare(CloneFlags::CLONE_NEWNET).is_err() {
        return;
    }
    let mut up = Command::new("ip");
    up.args(["link", "set", "lo", "up"]);
    let up = process::run_as_self(up, "");
    assert_eq!(up.code, Some(0), "the loopback interface of the new network does not start: {}", up.stderr);
    let marks: Vec<_> = (0..NODES).map(|n| format!("{} : {}", FIRST_GROUP + n, FIRST_GROUP + n)).collect();
    let hook = "type filter hook output priority -150;";
    let mark = format!("ct state new ct mark set meta skgid map {{ {} }}", marks.join(", "));
    // Without the table, `Network::new` reports the reason.
    let _ = nft(&format!("table {TABLE} {{\n chain clients {{\n {hook}\n {mark}\n }}\n }}\n"));
}

/// A server that packets are sent to or come from.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Party {
    pub address: Ipv4Addr,
    /// The group of its processes, if they open connections to others.
    pub group: Option<u32>,
}

/// The network of a scenario.
pub struct Network(());

impl Network {
    /// # Errors
    /// Why this scenario has no network of its own.
    pub fn new() -> Result<Network, String> {
        nft(&format!("list table {TABLE}\n"))
            .map(|()| Network(()))
            .map_err(|why| format!("this needs root, `ip` and `nft`: {why}"))
    }

    /// Drops the packets from the first to the second of each pair, and no others.
    pub fn cut(&self, pairs: &[(Party, Party)]) {
        let rules: String = pairs.iter().flat_map(|(from, to)| rules(*from, *to)).collect();
        let hook = "type filter hook input priority 0;";
        let chain = format!("{TABLE} cuts");
        let script = format!("add chain {chain} {{ {hook} }}\nflush chain {chain}\n{rules}");
        nft(&script).unwrap_or_else(|error| panic!("nft: {error}\n{script}"));
    }
}

/// The pairs of sender and recipient for all packets between two sides.
pub fn between(one: &[Party], other: &[Party]) -> Vec<(Party, Party)> {
    one.iter().flat_map(|one| other.iter().flat_map(|other| [(*one, *other), (*other, *one)])).collect()
}

/// The pairs that cut a machine off: the node `index` and the server `index`, which still reach each other.
pub fn around_machine(nodes: &[Node], servers: &[Server], index: usize) -> Vec<(Party, Party)> {
    let machine = [nodes[index].party(), servers[index].party()];
    let all = nodes.iter().map(Node::party).chain(servers.iter().map(Server::party));
    between(&machine, &all.filter(|party| !machine.contains(party)).collect::<Vec<_>>())
}

/// The rules for packets of connections that `from` has opened, and of those that `to` has opened.
fn rules(from: Party, to: Party) -> impl Iterator<Item = String> {
    let rule = |group: u32, matched: String| format!("add rule {TABLE} cuts ct mark {group} {matched} drop\n");
    let own = from.group.map(|group| rule(group, format!("ct direction original ip daddr {}", to.address)));
    let others = to.group.map(|group| rule(group, format!("ct direction reply ip saddr {}", from.address)));
    own.into_iter().chain(others)
}

/// Whether a process in the group of `from` can connect to this server.
pub fn reaches(from: Party, server: Ipv4Addr, port: u16) -> bool {
    let mut command = Command::new("timeout");
    command.args(["1", "bash", "-c", &format!("exec 3<>/dev/tcp/{server}/{port}")]);
    command.gid(from.group.unwrap());
    process::run_as_self(command, "").code == Some(0)
}

/// Runs a script of nft, which takes effect completely or not at all.
fn nft(script: &str) -> Result<(), String> {
    let mut command = Command::new("nft");
    command.args(["-f", "-"]);
    let output = process::run_as_self(command, script);
    if output.code == Some(0) { Ok(()) } else { Err(output.stderr.trim().to_owned()) }
}
