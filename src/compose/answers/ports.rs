//! Under which directives a project lists a port of a node, and where the host then has it.

use std::ops::RangeInclusive;

use serde::Serialize;

use crate::project::{FilePosition, Port, PortDirective, Project, Service};

/// A port on which a service listens.
#[derive(Debug, Clone, Serialize)]
pub struct NodePort {
    /// The service.
    pub service: String,
    /// The port in its container.
    pub number: u16,
    /// What it is for.
    pub purpose: Purpose,
}

/// What a port is for.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
#[serde(rename_all = "snake_case")]
pub enum Purpose {
    /// PostgreSQL itself.
    Sql,
    /// Patroni's REST API.
    Rest,
    /// A proxy or a pooler in front of PostgreSQL.
    EntryPoint,
}

/// A port with the lines that list it. It can have none.
#[derive(Debug, Clone, Serialize)]
pub struct ListedPort {
    /// The port.
    #[serde(flatten)]
    pub port: NodePort,
    /// Its entries under `ports`.
    pub published: Vec<Publication>,
    /// Its entry under `expose`.
    pub exposed: Option<FilePosition>,
}

/// An entry under `ports`.
#[derive(Debug, Clone, Serialize)]
pub struct Publication {
    /// The host's port, after its address if the entry has one. `None` if the engine chooses the port.
    pub host: Option<String>,
    /// Its location.
    pub at: FilePosition,
}

/// `None` if the files do not show whether the port is published.
pub(super) fn listing(project: &Project, port: &NodePort) -> Option<ListedPort> {
    let mut listed = ListedPort { port: port.clone(), published: Vec::new(), exposed: None };
    for entry in &network_owner(project, &port.service)?.ports {
        if entry.is_udp || entry.container.ends_with("/udp") {
            continue;
        }

        // An entry with a variable of the shell can be this port.
        let numbers = range(entry.container.trim_end_matches("/tcp"))?;
        if !numbers.contains(&port.number) {
            continue;
        }
        match entry.directive {
            PortDirective::Expose => listed.exposed = Some(entry.at.clone()),
            PortDirective::Ports => {
                let host = on_host(entry, &numbers, port.number);
                listed.published.push(Publication { host, at: entry.at.clone() });
            }
        }
    }
    Some(listed)
}

/// The service whose directives apply to this one. In the host's network, none do.
fn network_owner<'p>(project: &'p Project, name: &str) -> Option<&'p Service> {
    let service = project.services.iter().find(|service| service.name == name)?;
    match service.network_mode.as_deref() {
        None | Some("bridge") => Some(service),
        Some(mode) => project.service(mode.strip_prefix("service:")?),
    }
}

/// Reads `8008` or `8008-8010`.
fn range(text: &str) -> Option<RangeInclusive<u16>> {
    let (first, last) = text.split_once('-').unwrap_or((text, text));
    Some(first.parse().ok()?..=last.parse().ok()?)
}

fn on_host(entry: &Port, in_container: &RangeInclusive<u16>, number: u16) -> Option<String> {
    let written = entry.host.as_deref().filter(|host| *host != "0")?;
    let port = match range(written) {
        // Two ranges are paired port by port.
        Some(ports) if ports.len() == in_container.len() => {
            (ports.start() + (number - in_container.start())).to_string()
        }
        _ => written.to_owned(),
    };
    Some(match entry.host_ip.as_deref() {
        Some(address) if address.contains(':') => format!("[{address}]:{port}"),
        Some(address) => format!("{address}:{port}"),
        None => port,
    })
}
