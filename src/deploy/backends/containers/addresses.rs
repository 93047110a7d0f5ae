//! Chooses the names and addresses of a deployment in an engine, and how this machine reaches its nodes. Nothing is
//! created here.

use std::net::{IpAddr, Ipv4Addr, TcpListener, ToSocketAddrs};
use std::path::Path;

use bollard::query_parameters::{ListContainersOptionsBuilder, ListNetworksOptions};
use ipnet::Ipv4Net;
use sha2::{Digest, Sha256};

use super::{DockerError, names};
use crate::backends::local::addresses::{check_published, endpoints};
use crate::{DeployError, DeployedNode, Deployment, DockerPlacement, NodeLocation};
use labrun_engine::{Address, Engine, EngineError};
use labrun_lab::{Text, text};
use labrun_topology::{NodePlan, Plan};

/// The networks of deployments are between 10.192.0.0 and 10.255.255.255, with 256 addresses each.
const FIRST: u32 = 192 * 256;
const COUNT: u32 = 64 * 256;
/// Additional published ports are below the range that the kernel uses for clients.
const WAYS_IN: std::ops::Range<u16> = 20_000..32_000;

/// Chooses addresses that no network of the engine or of this machine uses.
pub async fn choose(
    engine: &Engine,
    name: &str,
    dir: &Path,
    publish_on: Option<IpAddr>,
) -> Result<DockerPlacement, DeployError> {
    let mut taken = subnets(engine).await?;
    if engine.address().is_here() {
        taken.extend(routes(&std::fs::read_to_string("/proc/net/route").unwrap_or_default()));
    }
    let seed = Sha256::digest(dir.as_os_str().as_encoded_bytes());
    let start = u32::from_le_bytes([seed[0], seed[1], seed[2], seed[3]]) % COUNT;
    let blocks = (0..COUNT).map(|n| FIRST + (start + n) % COUNT).map(|at| [10, (at / 256) as u8, (at % 256) as u8]);
    let free = |block: &[u8; 3]| taken.iter().all(|net| !overlaps(net, *block));
    let none = || DockerError::SubnetTaken {
        subnet: "10.192.0.0/10".into(),
        why: text!("свободных адресов нет", "none is free"),
    };
    let block = { blocks }.find(free).ok_or_else(none)?;
    let (engine, project) = (engine.address().clone(), name.to_owned());
    Ok(DockerPlacement { engine, project, owner: names::owner(dir), block, publish_on })
}

/// Checks that the names and ports are free before anything is created.
pub async fn check(engine: &Engine, placement: &DockerPlacement, plan: &Plan) -> Result<(), DeployError> {
    let options = ListContainersOptionsBuilder::new().all(true).build();
    let all = engine
        .docker()
        .list_containers(Some(options))
        .await
        .map_err(engine.failed(text!("получить список контейнеров", "list containers")))?;
    for node in &plan.nodes {
        let name = names::of_node(placement, plan, &node.name);
        let called = |names: &Vec<String>| names.iter().any(|other| other.trim_start_matches('/') == name);
        let Some(there) = all.iter().find(|there| there.names.as_ref().is_some_and(called)) else { continue };
        let labels = there.labels.clone().unwrap_or_default();
        if labels.get(names::OWNER) != Some(&placement.owner) {
            return Err(DockerError::NameTaken {
                kind: text!("контейнер", "container"), name, whose: whose(&labels)
            }
            .into());
        }
    }
    if machine(&placement.engine)?.is_loopback() { check_published(plan) } else { Ok(()) }
}

/// Describes the owner of an object by its labels.
pub fn whose(labels: &names::Labels) -> Text {
    match (labels.get(names::OWNER), labels.get("com.docker.compose.project")) {
        (Some(owner), _) => {
            text!("принадлежит развёртыванию labrun {owner}", "it belongs to labrun's deployment {owner}")
        }
        (None, Some(project)) => {
            text!("принадлежит проекту compose {project}", "it belongs to the compose project {project}")
        }
        (None, None) => text!("метки с владельцем нет", "it has no label with its owner"),
    }
}

/// The nodes with the addresses that this machine uses: their own if this machine can reach the engine's networks,
/// otherwise published ports. Those of an `existing` deployment stay with their nodes.
pub async fn nodes(
    engine: &Engine,
    placement: &DockerPlacement,
    plan: &Plan,
    existing: Option<&Deployment>,
) -> Result<Vec<DeployedNode>, DeployError> {
    let direct = networks_are_here(engine).await?;
    let machine = if direct { None } else { Some(reached_at(&placement.engine, placement.publish_on)?) };
    let here = machine.is_none_or(|machine| machine.is_loopback());
    let used = existing.iter().flat_map(|it| &it.nodes).flat_map(DeployedNode::addresses).map(|it| it.port()).collect();
    let mut ways_in = WaysIn { next: WAYS_IN.start + u16::from(placement.block[2]) * 40, here, used };
    let node = |node: &NodePlan| {
        let addresses = endpoints(node, placement.block).map(|own| match machine {
            None => own,
            Some(machine) => {
                let published = node.publish.iter().find(|port| port.node_port == own.port());
                let known =
                    published.map(|port| port.host_port).or_else(|| existing?.forwarded_port(&node.name, own.port()));
                (machine, known.unwrap_or_else(|| ways_in.take())).into()
            }
        });
        addresses.of_node(node, NodeLocation::Container(names::of_node(placement, plan, &node.name)))
    };
    Ok(plan.nodes.iter().map(node).collect())
}

/// Whether this machine can reach the engine's networks directly, because their bridges are interfaces of this machine.
/// This is not the case for an engine on another machine, in a virtual machine, or in its own network namespace
/// (rootless).
pub async fn networks_are_here(engine: &Engine) -> Result<bool, EngineError> {
    if !matches!(engine.address(), Address::Unix(_)) {
        return Ok(false);
    }
    let all = engine.docker().list_networks(None::<ListNetworksOptions>).await;
    let all = all.map_err(engine.failed(text!("получить список сетей", "list networks")))?;
    let bridges = all.iter().filter_map(|network| network.options.as_ref()?.get("com.docker.network.bridge.name"));
    Ok({ bridges }.any(|bridge| Path::new("/sys/class/net").join(bridge).exists()))
}

/// The address at which this machine reaches published ports. Ports on another machine's loopback address cannot be
/// reached.
fn reached_at(engine: &Address, publish_on: Option<IpAddr>) -> Result<IpAddr, DeployError> {
    let machine = machine(engine)?;
    let on = publish_on.unwrap_or(Ipv4Addr::LOCALHOST.into());
    match (machine.is_loopback(), on.is_loopback(), on.is_unspecified()) {
        (false, true, _) => Err(DockerError::OnLoopback { engine: engine.to_string(), machine }.into()),
        (_, false, false) => Ok(on),
        _ => Ok(machine),
    }
}

/// The address of the engine's machine, if it is not this one.
pub fn other_machine(engine: &Address) -> Option<IpAddr> {
    machine(engine).ok().filter(|machine| !machine.is_loopback())
}

/// The address of the engine's machine.
fn machine(engine: &Address) -> Result<IpAddr, DeployError> {
    if engine.is_here() {
        return Ok(Ipv4Addr::LOCALHOST.into());
    }
    let name = match engine {
        Address::Ssh(_) => ssh_name(engine.machine()).unwrap_or_else(|| engine.machine().to_owned()),
        _ => engine.machine().to_owned(),
    };
    let unknown = |why: Text| DeployError::from(EngineError::unreachable(engine, text!("{name}: {why}")));
    let mut found = (name.as_str(), 0).to_socket_addrs().map_err(|error| unknown(Text::of(&error)))?;
    found.next().map(|address| address.ip()).ok_or_else(|| unknown(text!("у него нет адреса", "it has no address")))
}

/// The host name for an alias in ssh's configuration.
fn ssh_name(alias: &str) -> Option<String> {
    let output = std::process::Command::new("ssh").args(["-G", "--", alias]).output().ok()?;
    let text = String::from_utf8_lossy(&output.stdout).into_owned();
    text.lines().find_map(|line| line.strip_prefix("hostname ").map(str::to_owned))
}

/// Free ports on the loopback address, for services that the lab does not publish.
struct WaysIn {
    next: u16,
    here: bool,
    used: Vec<u16>,
}

impl WaysIn {
    fn take(&mut self) -> u16 {
        loop {
            let port = if WAYS_IN.contains(&self.next) { self.next } else { WAYS_IN.start };
            self.next = port + 1;
            if !self.used.contains(&port) && (!self.here || TcpListener::bind((Ipv4Addr::LOCALHOST, port)).is_ok()) {
                return port;
            }
        }
    }
}

/// Whether a network overlaps the block. A default route does not count.
fn overlaps(net: &Ipv4Net, [a, b, c]: [u8; 3]) -> bool {
    net.prefix_len() > 0 && (net.contains(&Ipv4Addr::new(a, b, c, 0)) || net.addr().octets()[..3] == [a, b, c])
}

async fn subnets(engine: &Engine) -> Result<Vec<Ipv4Net>, EngineError> {
    let all = engine.docker().list_networks(None::<ListNetworksOptions>).await;
    let all = all.map_err(engine.failed(text!("получить список сетей", "list networks")))?;
    let configs = all.into_iter().filter_map(|network| network.ipam?.config).flatten();
    Ok(configs.filter_map(|config| config.subnet?.parse().ok()).collect())
}

/// Parses the destinations in `/proc/net/route`: addresses and masks in hexadecimal, with the last byte first.
fn routes(text: &str) -> Vec<Ipv4Net> {
    let number = |word: &str| u32::from_str_radix(word, 16).ok().map(u32::swap_bytes);
    let route = |line: &str| {
        let words: Vec<&str> = line.split_ascii_whitespace().collect();
        Ipv4Net::with_netmask(number(words.get(1)?)?.into(), number(words.get(7)?)?.into()).ok()
    };
    text.lines().skip(1).filter_map(route).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_block_is_free_if_no_network_or_route_uses_it() {
        let net = |text: &str| text.parse::<Ipv4Net>().unwrap();
        assert!(overlaps(&net("10.200.0.0/16"), [10, 200, 7]) && !overlaps(&net("10.200.0.0/16"), [10, 201, 7]));
        assert!(overlaps(&net("10.200.7.128/25"), [10, 200, 7]));
        assert!(overlaps(&net("10.0.0.0/8"), [10, 200, 7]) && !overlaps(&net("0.0.0.0/0"), [10, 200, 7]));
        let text = "Iface Destination Gateway Flags RefCnt Use Metric Mask MTU Window IRTT\n\
                    eth0 00000000 010011AC 0003 0 0 0 00000000 0 0 0\n\
                    eth0 0000C80A 00000000 0001 0 0 0 0000FFFF 0 0 0\n";
        let found = routes(text);
        assert_eq!(found[1], net("10.200.0.0/16"));
        assert!(!overlaps(&found[0], [10, 200, 7]) && overlaps(&found[1], [10, 200, 7]));
    }

    #[test]
    fn ports_on_a_remote_loopback_address_are_an_error() {
        let at = |host: &str, on: Option<&str>| {
            let engine = Address::parse(host, false, None).unwrap();
            reached_at(&engine, on.map(|on| on.parse().unwrap())).map(|ip| ip.to_string())
        };
        for here in ["unix:///x.sock", "tcp://127.0.0.1:2375", "tcp://localhost"] {
            assert_eq!(at(here, None).unwrap(), "127.0.0.1", "{here}");
        }
        assert_eq!(at("unix:///x.sock", Some("0.0.0.0")).unwrap(), "127.0.0.1");
        for on in [None, Some("127.0.0.1")] {
            let error = at("tcp://192.0.2.7:2375", on).unwrap_err();
            assert!(error.to_string().contains("tcp://192.0.2.7:2375"), "{error}");
            let help = miette::Diagnostic::help(&error).unwrap().to_string();
            assert!(help.contains("--publish-on 192.0.2.7"), "{help}");
        }
        assert_eq!(at("tcp://192.0.2.7:2375", Some("0.0.0.0")).unwrap(), "192.0.2.7");
        assert_eq!(at("tcp://192.0.2.7:2375", Some("10.0.0.7")).unwrap(), "10.0.0.7");
    }

    #[test]
    fn additional_ports_are_free_and_used_once() {
        let mut ways = WaysIn { next: 31_990, here: true, used: Vec::new() };
        let ports: Vec<u16> = (0..20).map(|_| ways.take()).collect();
        assert!(ports.iter().all(|port| WAYS_IN.contains(port)), "{ports:?}");
        assert_eq!(ports.iter().collect::<std::collections::BTreeSet<_>>().len(), 20);
    }

    #[test]
    fn the_owner_is_read_from_the_labels() {
        let labels = |pairs: &[(&str, &str)]| pairs.iter().map(|(k, v)| ((*k).into(), (*v).into())).collect();
        assert!(whose(&labels(&[(names::OWNER, "vm:/out/x")])).en().contains("vm:/out/x"));
        assert!(whose(&labels(&[("com.docker.compose.project", "lab1")])).en().contains("lab1"));
        assert!(whose(&labels(&[])).en().contains("no label"));
    }
}
