//! Describes the nodes of a file of endpoints as a cluster.

use std::collections::BTreeMap;
use std::net::SocketAddr;

use indexmap::IndexMap;
use serde_json::Value;

use super::address::Address;
use super::logins::Logins;
use super::{Endpoint, EndpointsFile, entry};
use crate::cluster::{Cluster, Member, empty_topology};
use crate::services;
use labrun_deploy::{NodeCommands, NodeControl, Reach};
use labrun_lab::model::{AgentKind, Topology};
use labrun_lab::{Text, text};
use labrun_observe::access::Server;
use labrun_observe::haproxy::Page;
use labrun_topology::Service;

/// Finds the mistakes in the nodes without resolving their names.
pub fn check(file: &EndpointsFile) -> Result<(), Text> {
    file.nodes.iter().try_for_each(|(name, node)| check_node(node).map_err(|why| text!("{name}: {why}")))?;
    let has = |is: fn(&Endpoint) -> bool| file.nodes.values().any(is);
    if has(|node| matches!(node, Endpoint::Etcd { .. })) && has(|node| matches!(node, Endpoint::Zookeeper { .. })) {
        return Err(text!(
            "у кластера одно хранилище: либо etcd, либо ZooKeeper",
            "a cluster has one store: either etcd or ZooKeeper"
        ));
    }
    Ok(())
}

fn check_node(node: &Endpoint) -> Result<(), Text> {
    let (without_scheme, of_http): (Vec<&String>, Option<&String>) = match node {
        Endpoint::Zookeeper { client, .. } => (vec![client], None),
        Endpoint::Etcd { client, .. } => (Vec::new(), Some(client)),
        Endpoint::Postgres { sql, rest, .. } => (vec![sql], Some(rest)),
        Endpoint::Haproxy { sql, stats, .. } => (vec![sql], stats.as_ref()),
        Endpoint::Service { ports, .. } if ports.is_empty() => {
            return Err(text!(
                "нужен хотя бы один порт, чтобы видеть, работает ли сервис",
                "it needs a port that shows whether it is running"
            ));
        }
        Endpoint::Service { ports, .. } => (ports.values().collect(), None),
    };
    of_http.map(|text| Address::parse(text)).transpose()?;
    without_scheme.into_iter().try_for_each(|text| Address::without_scheme(text).map(drop))
}

/// The cluster of a checked file with absolute paths.
pub fn cluster(file: &EndpointsFile, logins: &Logins, name: &str, lab: &Topology) -> Result<Cluster, Text> {
    let (mut commands, mut hosts, mut nodes) = (BTreeMap::new(), BTreeMap::new(), Vec::new());
    let (mut reach, mut page, mut sql_hosts) = (Reach::default(), None, Vec::new());
    for (name, endpoint) in &file.nodes {
        let (member, own) =
            node(name, endpoint, lab, logins, &mut reach.servers).map_err(|why| text!("{name}: {why}"))?;
        nodes.push(member);
        commands.insert(name.clone(), own);
        match endpoint {
            Endpoint::Postgres { sql, ssh_host, .. } => {
                let Address { host, port, .. } = Address::parse(sql)?;
                hosts.insert(name.clone(), ssh_host.clone().unwrap_or_else(|| host.clone()));
                sql_hosts.push((host, port));
            }
            Endpoint::Haproxy { sql, stats_path, section, servers, .. } => {
                sql_hosts.push(Address::parse(sql).map(|address| (address.host, address.port))?);
                // The first HAProxy is the one that is observed.
                let (path, section, servers) = (stats_path.clone(), section.clone(), servers.clone());
                page.get_or_insert(Page { path, section, servers, ..Page::default() });
            }
            _ => {}
        }
    }
    for (name, text) in &file.entries {
        let entry = entry::parse(text).and_then(|parsed| parsed.entry(name, logins));
        let entry = entry.map_err(|why| text!("entries.{name}: {why}"))?;
        sql_hosts.extend(entry.hosts.iter().cloned());
        reach.entries.push(entry);
    }
    Ok(Cluster {
        name: name.to_owned(),
        scope: file.scope.clone().unwrap_or_default(),
        namespace: file.namespace.trim_matches('/').to_owned(),
        credentials: logins.credentials(&sql_hosts)?,
        topology: topology(&nodes),
        nodes,
        project: Vec::new(),
        private: Default::default(),
        folder: None,
        control: match file.ssh.clone() {
            Some(settings) => NodeControl::Ssh { settings, hosts, commands },
            None => NodeControl::Commands(commands),
        },
        page: page.unwrap_or_default(),
        health_checks: Default::default(),
        is_starting: false,
        has_hidden_store: false,
        counterparts: Default::default(),
        notes: Vec::new(),
        reach,
    })
}

fn node(
    name: &str,
    endpoint: &Endpoint,
    lab: &Topology,
    logins: &Logins,
    servers: &mut Vec<(SocketAddr, Server)>,
) -> Result<(Member, NodeCommands), Text> {
    let member = |service: Service, main: SocketAddr, side: Option<SocketAddr>| Member {
        name: name.to_owned(),
        service,
        main,
        side,
        other_ports: BTreeMap::new(),
        address: None,
        published: Vec::new(),
        container: None,
        settings: None,
    };
    let mut reached = |text: &str, server: &dyn Fn(&Address) -> Result<Server, Text>| {
        let address = Address::parse(text)?;
        let resolved = address.resolve()?;
        servers.push((resolved, server(&address)?));
        Ok::<_, Text>(resolved)
    };
    let of_sql = |address: &Address| Ok::<_, Text>(logins.sql(&address.host));
    match endpoint {
        Endpoint::Zookeeper { client, commands } => {
            let main = resolved(client)?;
            Ok((member(Service::Zookeeper { client_port: main.port() }, main, None), commands.clone()))
        }
        Endpoint::Etcd { client, commands } => {
            let main = reached(client, &|address| logins.etcd(address))?;
            Ok((member(Service::Etcd { client_port: main.port() }, main, None), commands.clone()))
        }
        Endpoint::Postgres { member: called, sql, rest, commands, .. } => {
            let (main, side) = (reached(sql, &of_sql)?, reached(rest, &|address| logins.rest(address))?);
            let called = called.clone().unwrap_or_else(|| name.to_owned());
            let agent = AgentKind::Patroni;
            let service = Service::Postgres { member: called, agent, sql_port: main.port(), rest_port: side.port() };
            Ok((member(service, main, Some(side)), commands.clone()))
        }
        Endpoint::Haproxy { sql, stats, stats_login, commands, .. } => {
            let main = reached(sql, &of_sql)?;
            let of_page = |address: &Address| logins.statistics(address, stats_login.as_ref());
            let side = stats.as_deref().map(|stats| reached(stats, &of_page)).transpose()?;
            let service = Service::Haproxy { sql_port: main.port(), stats_port: side.map_or(0, |side| side.port()) };
            Ok((member(service, main, side), commands.clone()))
        }
        Endpoint::Service { ports, commands } => {
            let port = |(name, text): (&String, &String)| resolved(text).map(|at| (name.clone(), (at.port(), at)));
            let mut ports: IndexMap<_, _> = ports.iter().map(port).collect::<Result<_, _>>()?;
            // Steps use the lab's first port by default.
            let order = lab.ports_of(name);
            ports.sort_by_cached_key(|name, _| order.iter().position(|port| port.name == *name).unwrap_or(usize::MAX));
            Ok((services::member(name, name.to_owned(), &ports), commands.clone()))
        }
    }
}

fn resolved(text: &str) -> Result<SocketAddr, Text> {
    Address::parse(text)?.resolve()
}

/// The nodes as the topology of a lab.
fn topology(members: &[Member]) -> Topology {
    let node = |member: &Member| {
        let node = match &member.service {
            Service::Generic { .. } => serde_json::json!(services::node(member, Vec::new())),
            Service::Postgres { member: called, .. } => {
                serde_json::json!({"kind": "postgres", "member": Some(called).filter(|called| **called != member.name)})
            }
            other => serde_json::json!({"kind": other.kind()}),
        };
        (member.name.clone(), node)
    };
    let nodes: serde_json::Map<String, Value> = members.iter().map(node).collect();
    serde_json::from_value(serde_json::json!({ "nodes": nodes })).unwrap_or_else(|_| empty_topology())
}
