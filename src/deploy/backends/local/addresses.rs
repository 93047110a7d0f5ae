//! Chooses the deployment's block of loopback addresses, `127.x.y`. It is derived from the user and the folder, so that
//! it stays the same when the lab is deployed again. Binding every port of the nodes checks that the block is free.

use labrun_lab::{Text, text};
use std::collections::BTreeMap;
use std::net::{Ipv4Addr, SocketAddr, TcpListener};
use std::path::Path;

use labrun_supervise::ports::Listeners;
use sha2::{Digest, Sha256};

use super::run_dir;
use crate::DeployError;
use crate::paths::name_of;
use labrun_topology::{NodePlan, Plan};

/// The default range of blocks: 127.64.0.0 to 127.127.255.255. It does not contain the addresses that systems use
/// themselves (127.0.0.1, 127.0.1.1, 127.0.0.53). `LABRUN_LOOPBACK` selects another range.
const USUAL: Range = Range { first: [127, 64, 0], size: 64 * 256 };
const MOST_TRIES: u32 = 64;
/// The distances between a node's port and the additional port through which this machine reaches it, if the node has its
/// own network. The standard ports stay free for other servers. The results are below the range that the kernel uses
/// for clients.
pub const DISTANCES: [u16; 4] = [21_000, 22_000, 23_000, 24_000];

/// A range of consecutive blocks `127.x.y`.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Range {
    first: [u8; 3],
    size: u32,
}

impl Range {
    /// The range from `LABRUN_LOOPBACK`, which has the form `127.X` (256 blocks), or the default range.
    pub fn from_env() -> Result<Range, DeployError> {
        let Ok(text) = std::env::var("LABRUN_LOOPBACK") else { return Ok(USUAL) };
        let wrong = || {
            DeployError::process(
                "LABRUN_LOOPBACK",
                text!(
                    "`{text}` должно иметь вид 127.X, например 127.100",
                    "`{text}` must have the form 127.X, such as 127.100"
                ),
            )
        };
        Range::parse(&text).ok_or_else(wrong)
    }

    fn parse(text: &str) -> Option<Range> {
        let x = text.strip_prefix("127.")?.parse().ok()?;
        Some(Range { first: [127, x, 0], size: 256 })
    }

    fn block(&self, placement: u32) -> [u8; 3] {
        let [a, x, y] = self.first;
        let at = u32::from(x) * 256 + u32::from(y) + placement % self.size;
        [a, (at / 256) as u8, (at % 256) as u8]
    }
}

/// The blocks to try for the deployment in `dir`, in order.
pub fn candidates(range: Range, dir: &Path, uid: u32) -> impl Iterator<Item = [u8; 3]> {
    let digest =
        Sha256::new().chain_update(dir.as_os_str().as_encoded_bytes()).chain_update(uid.to_le_bytes()).finalize();
    let start = u32::from_le_bytes([digest[0], digest[1], digest[2], digest[3]]) % range.size;
    (0..MOST_TRIES.min(range.size)).map(move |n| range.block(start.wrapping_add(n)))
}

/// The addresses of a node's ports, as in [`DeployedNode`].
///
/// [`DeployedNode`]: crate::DeployedNode
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Addresses {
    /// That of its main port.
    pub main: SocketAddr,
    /// That of its second port.
    pub side: Option<SocketAddr>,
    /// Those of its additional entry points, by name.
    pub entry_points: BTreeMap<String, SocketAddr>,
}

impl Addresses {
    /// All addresses.
    pub fn all(&self) -> impl Iterator<Item = SocketAddr> {
        let main = Some(self.main).filter(|main| main.port() != 0);
        main.into_iter().chain(self.side).chain(self.entry_points.values().copied())
    }

    /// The node that has these addresses.
    pub fn of_node(self, plan: &NodePlan, location: crate::NodeLocation) -> crate::DeployedNode {
        let (Addresses { main, side, entry_points }, name, service) = (self, plan.name.clone(), plan.service.clone());
        let published = plan.publish.iter().map(|port| (port.host_port, port.node_port)).collect();
        crate::DeployedNode { name, service, main, side, entry_points, published, location }
    }

    /// Replaces each address.
    pub fn map(self, mut to: impl FnMut(SocketAddr) -> SocketAddr) -> Addresses {
        Addresses {
            main: if self.main.port() == 0 { self.main } else { to(self.main) },
            side: self.side.map(&mut to),
            entry_points: self.entry_points.into_iter().map(|(name, address)| (name, to(address))).collect(),
        }
    }
}

/// The addresses of a node's ports in the deployment's block, even if the node has its own network.
pub fn endpoints(plan: &NodePlan, [a, b, c]: [u8; 3]) -> Addresses {
    let address = Ipv4Addr::new(a, b, c, plan.address.octets()[3]);
    let at = |port: u16| SocketAddr::from((address, port));
    let (main, side) = plan.service.ports();
    let others = plan.ports().into_iter().filter(|(_, port)| *port != main && Some(*port) != side);
    Addresses {
        main: at(main),
        side: side.map(at),
        entry_points: others.map(|(name, port)| (name.to_owned(), at(port))).collect(),
    }
}

/// The same for a node with its own network: its published ports, or else additional ones in the deployment's block.
pub fn forwarded(plan: &NodePlan, block: [u8; 3], distance: u16) -> Addresses {
    endpoints(plan, block).map(|own| match plan.publish.iter().find(|port| port.node_port == own.port()) {
        Some(published) => (Ipv4Addr::LOCALHOST, published.host_port).into(),
        None => (own.ip(), moved(own.port(), distance)).into(),
    })
}

/// Adds `distance` to a port. Beyond the last port, it continues with the first one that every user may use.
fn moved(port: u16, distance: u16) -> u16 {
    const FIRST: u32 = 1024;
    let moved = u32::from(port) + u32::from(distance);
    u16::try_from(moved).unwrap_or_else(|_| (moved - u32::from(u16::MAX) - 1 + FIRST) as u16)
}

/// The first of these addresses that is in use.
pub fn taken(mut addresses: impl Iterator<Item = SocketAddr>) -> Option<SocketAddr> {
    addresses.find(|address| TcpListener::bind(address).is_err())
}

/// Checks that all published ports are free, before any node starts.
pub fn check_published(plan: &Plan) -> Result<(), DeployError> {
    for node in &plan.nodes {
        for publish in &node.publish {
            let address = SocketAddr::from((Ipv4Addr::LOCALHOST, publish.host_port));
            if let Err(error) = TcpListener::bind(address) {
                let holder = match error.kind() {
                    std::io::ErrorKind::PermissionDenied => {
                        text!(": порты меньше 1024 доступны только root", ": only root can use ports below 1024")
                    }
                    _ => held_by(address),
                };
                return Err(DeployError::PortTaken {
                    port: publish.host_port,
                    node: node.name.clone(),
                    holder,
                    owner: None,
                });
            }
        }
    }
    Ok(())
}

/// ` by NAME (pid N)`, if it can be determined.
pub fn held_by(address: SocketAddr) -> Text {
    held_by_one_of(&Listeners::now(), address)
}

/// The same with a list of listeners that was read before, for checking several addresses.
pub fn held_by_one_of(listeners: &Listeners, address: SocketAddr) -> Text {
    match listeners.holder(address) {
        Some(holder) => match run_dir::deployment_of_process(&holder) {
            Some(dir) => held_by_deployment(&dir),
            None => text!(": {} (pid {})", " by {} (pid {})", short(&holder.command), holder.pid),
        },
        None => text!(" процессом другого пользователя", " by a process of another user"),
    }
}

/// ` by the deployment NAME in OUTPUT`.
pub fn held_by_deployment(dir: &Path) -> Text {
    let (name, output) = (name_of(dir), dir.parent().unwrap_or(dir).display());
    text!(" развёртыванием {name} из {output}", " by the deployment {name} in {output}")
}

/// The beginning of a command line, which is enough to identify the program.
fn short(command: &str) -> String {
    let first: String = command.chars().take(60).collect();
    if first.len() < command.len() { format!("`{first}…`") } else { format!("`{first}`") }
}

#[cfg(test)]
mod tests {
    use labrun_topology::EntryPoint;

    use super::*;
    use labrun_topology::Service;

    #[test]
    fn the_first_block_depends_on_the_folder_and_all_are_in_the_range() {
        let range = Range::parse("127.40").unwrap();
        let blocks: Vec<_> = candidates(range, Path::new("/a/output/lab"), 1000).collect();
        assert_eq!(blocks.len(), MOST_TRIES as usize);
        assert!(blocks.iter().all(|block| block[..2] == [127, 40]));
        assert_eq!(blocks, candidates(range, Path::new("/a/output/lab"), 1000).collect::<Vec<_>>());
        assert_ne!(blocks[0], candidates(range, Path::new("/a/output/other"), 1000).next().unwrap());
        assert_ne!(blocks[0], candidates(range, Path::new("/a/output/lab"), 1001).next().unwrap());
        let usual: Vec<_> = (0..USUAL.size).map(|n| USUAL.block(n)).collect();
        assert!(usual.iter().all(|[a, x, _]| *a == 127 && (64..128).contains(x)));
    }

    #[test]
    fn a_node_with_its_own_network_leaves_its_standard_ports_free() {
        let plan = NodePlan {
            name: "haproxy".into(),
            address: Ipv4Addr::new(10, 40, 1, 13),
            service: Service::Haproxy { sql_port: 5432, stats_port: 7000 },
            entry_points: vec![EntryPoint { name: "read".into(), port: 5433, selects: None }],
            publish: vec![labrun_topology::Publish { host_port: 5000, node_port: 5432 }],
            needs: Vec::new(),
            files: Vec::new(),
            process: None,
            ready: None,
            stop_signal: None,
            container: None,
            cluster: None,
            store: Vec::new(),
            place: Default::default(),
            disk_mib: None,
            starts_empty: false,
            large_files: Vec::new(),
            compose_service: None,
        };
        let all: Vec<String> =
            forwarded(&plan, [127, 40, 1], 21_000).all().map(|address| address.to_string()).collect();
        assert_eq!(all, ["127.0.0.1:5000", "127.40.1.13:28000", "127.40.1.13:26433"]);
        assert_eq!((moved(44_535, 21_000), moved(44_536, 21_000)), (65_535, 1024));
    }

    #[test]
    fn the_program_that_uses_a_port_is_named() {
        let busy = TcpListener::bind("127.40.255.9:0").unwrap();
        let text = held_by(busy.local_addr().unwrap());
        assert!(text.en().contains(&format!("(pid {})", std::process::id())), "{text}");
    }
}
