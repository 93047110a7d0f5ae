//! The faults that `faults.rs` chooses from.

use std::fmt::{self, Display, Formatter};
use std::time::Duration;

use nix::sys::signal::Signal;

use super::random::Random;
use crate::harness::network::{self, Network, Party};
use crate::harness::store::Server;
use crate::harness::{Cluster, process};

/// A fault of a node or of the store.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Fault {
    /// SIGTERM to the agent, which is then restarted.
    Stop,
    /// SIGKILL to all processes on the node; the agent is then restarted.
    Kill,
    /// SIGKILL only to the agent, which is then restarted.
    KillAgent,
    /// SIGKILL only to the postmaster.
    Crash,
    /// The same, and the control file is missing until the end of the fault.
    Damage,
    /// SIGSTOP only to the agent.
    FreezeAgent,
    /// SIGSTOP to all PostgreSQL processes.
    FreezePostgres,
    /// SIGSTOP to all processes on the node.
    Pause,
    /// SIGSTOP to the store.
    StoreHangs,
    /// SIGKILL to the store.
    StoreAway,
    /// The node's packets are dropped.
    CutOff(Cut),
    /// A power failure of the node and its server of etcd: their packets are dropped, and they are killed.
    MachineLost,
    /// The node and its server of etcd reach only each other.
    MachineCutOff,
}

/// The packets that a node loses.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Cut {
    store: bool,
    nodes: bool,
    /// Packets that the node sends, and those that are sent to it.
    sent: bool,
    received: bool,
}

impl Cut {
    fn random(random: &mut Random) -> Cut {
        let [(store, nodes), (sent, received)] =
            [(); 2].map(|()| [(true, true), (true, false), (false, true)][random.next(3) as usize]);
        Cut { store, nodes, sent, received }
    }

    /// The pairs of sender and recipient for the node `index`.
    fn pairs(self, cluster: &Cluster, index: usize, servers: &[Server]) -> Vec<(Party, Party)> {
        let party = |index: usize| cluster[index].party();
        let node = party(index);
        let nodes = (0..cluster.nodes.len()).filter(|other| self.nodes && *other != index).map(party);
        let store = servers.iter().filter(|_| self.store).map(Server::party);
        let others: Vec<_> = nodes.chain(store).collect();
        let sent = others.iter().filter(|_| self.sent).map(|other| (node, *other));
        let received = others.iter().filter(|_| self.received).map(|other| (*other, node));
        sent.chain(received).collect()
    }
}

impl Display for Fault {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        let CutOff(cut) = self else { return write!(f, "{self:?}") };
        let whom = match (cut.store, cut.nodes) {
            (true, true) => "store and nodes",
            (true, false) => "store",
            (false, _) => "nodes",
        };
        let what = match (cut.sent, cut.received) {
            (true, true) => "",
            (true, false) => ", only what it sends",
            (false, _) => ", only what it receives",
        };
        write!(f, "cut off from {whom}{what}")
    }
}

use Fault::*;

const FAULTS: [Fault; 10] =
    [Stop, Kill, KillAgent, Crash, Damage, FreezeAgent, FreezePostgres, Pause, StoreHangs, StoreAway];

impl Fault {
    /// Without a network no packets can be dropped. With `has_machines`, each node has a server of the store beside it.
    pub fn random(random: &mut Random, has_network: bool, has_machines: bool) -> Fault {
        match random.next(if has_machines { 4 } else { 3 }) {
            0 if has_network => CutOff(Cut::random(random)),
            3 if has_network => [MachineLost, MachineCutOff][random.next(2) as usize],
            _ => FAULTS[random.next(FAULTS.len() as u64) as usize],
        }
    }
}

/// Injects a fault and undoes it.
pub async fn happen(
    cluster: &Cluster,
    index: usize,
    servers: &[Server],
    network: Option<&Network>,
    fault: Fault,
    span: Duration,
) {
    let node = &cluster[index];
    let wait = || tokio::time::sleep(span);
    let cut = |pairs: &[(Party, Party)]| network.expect("the scenario has its own network").cut(pairs);
    match fault {
        Stop => {
            node.stop().await;
            wait().await;
            node.start();
        }
        Kill => {
            node.kill();
            wait().await;
            node.start();
        }
        KillAgent => {
            node.kill_agent();
            wait().await;
            node.start();
        }
        Crash => node.signal_postmaster(Signal::SIGKILL),
        Damage => {
            let (control, aside) = (node.data().join("global/pg_control"), node.dir.join("pg_control"));
            std::fs::rename(&control, &aside).unwrap();
            node.signal_postmaster(Signal::SIGKILL);
            wait().await;
            std::fs::rename(&aside, &control).unwrap();
        }
        FreezeAgent => {
            node.signal(Signal::SIGSTOP);
            wait().await;
            node.signal(Signal::SIGCONT);
        }
        FreezePostgres => {
            node.signal_postgres(Signal::SIGSTOP);
            wait().await;
            node.signal_postgres(Signal::SIGCONT);
        }
        Pause => {
            process::signal_all(&node.dir, Signal::SIGSTOP);
            wait().await;
            process::signal_all(&node.dir, Signal::SIGCONT);
        }
        StoreHangs => {
            servers.iter().for_each(Server::freeze);
            wait().await;
            servers.iter().for_each(Server::thaw);
        }
        StoreAway => {
            servers.iter().for_each(Server::stop);
            wait().await;
            servers.iter().for_each(Server::launch);
            for server in servers {
                server.served().await;
            }
        }
        CutOff(packets) => {
            cut(&packets.pairs(cluster, index, servers));
            wait().await;
            cut(&[]);
        }
        MachineLost => {
            cut(&network::around_machine(&cluster.nodes, servers, index));
            servers[index].stop();
            node.kill();
            wait().await;
            cut(&[]);
            servers[index].launch();
            node.start();
            servers[index].served().await;
        }
        MachineCutOff => {
            cut(&network::around_machine(&cluster.nodes, servers, index));
            wait().await;
            cut(&[]);
            servers[index].served().await;
        }
    }
}
