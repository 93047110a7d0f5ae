//! `kind: dns`: a name that leads to the leader's own address, as with a managed database.
//!
//! The node's name is the name that moves. Services connect straight to the address that they get for it, so nothing closes their
//! sessions after a failover. labrun's own clients have no such resolver. They use the node's port, which passes each new session on
//! to the address that the name has at that moment.

use std::time::Duration;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::{
    AGENT_PATH, Argument, Container, Kind, Layer, LocalFolders, LocalNode, NodeKind, Port, Probe, Process, Purpose,
    Service, Site, TemplateError, postgres, service,
};
use crate::duration::Span;
use crate::topology::{Node, Topology};

/// What all such nodes have in common.
pub const KIND: Kind =
    Kind { name: "dns", title: "DNS", layer: Layer::Pooler, ready: || Probe::Sql, memory_mib: 10, ..Kind::SMALL };

/// The file that local nodes see as `/etc/hosts`, below the folder of all nodes.
pub const HOSTS_FILE: &str = ".switch/hosts";
const USUAL_DELAY: Duration = Duration::from_secs(5);

/// A DNS name that moves to the new leader after a delay. Nothing closes the sessions of the former leader.
#[derive(Debug, Clone, Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct DnsNode {
    /// Nodes that must be running before this one starts [default: the PostgreSQL nodes].
    #[serde(default)]
    pub needs: Vec<String>,
    /// The time from a promotion until the name has the new leader's address [default: 5s].
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub delay: Option<Span>,
}

impl DnsNode {
    pub fn delay(&self) -> Duration {
        self.delay.map_or(USUAL_DELAY, |delay| delay.0)
    }

    /// The arguments of labrun-agent. `host` returns the address of a node.
    fn arguments(&self, site: &Site<'_>, name: &str, listen: &str, host: impl Fn(&str) -> String) -> Vec<String> {
        let mut arguments = vec![
            "name".to_owned(),
            format!("--name={name}"),
            format!("--delay-ms={}", self.delay().as_millis()),
            format!("--relay={listen}:{}", postgres::sql_port(site.topology())),
        ];
        for member in site.main_names() {
            arguments.push(format!("--member={}:{}", host(member), postgres::REST_PORT));
        }
        arguments
    }
}

impl Topology {
    /// The name of its node of `kind: dns`. A valid lab has at most one.
    pub fn moving_name(&self) -> Option<&str> {
        self.nodes.iter().find(|(_, node)| matches!(node, Node::Dns(_))).map(|(name, _)| name.as_str())
    }
}

impl NodeKind for DnsNode {
    fn kind(&self) -> &'static Kind {
        &KIND
    }

    fn needs(&self) -> &[String] {
        &self.needs
    }

    fn images<'a>(&'a self, _: &'a Topology) -> [Option<&'a str>; 2] {
        [None, None]
    }

    fn ports(&self, topology: &Topology) -> Vec<Port> {
        vec![Port::new("sql", postgres::sql_port(topology), None)]
    }

    fn service(&self, topology: &Topology, _: &str) -> Service {
        Service::Dns { sql_port: postgres::sql_port(topology) }
    }

    fn local(&self, site: &Site<'_>, name: &str, folders: LocalFolders<'_>) -> Result<LocalNode, TemplateError> {
        let mut arguments = self.arguments(site, name, &site.address(name), |member| site.address(member));
        arguments.push(format!("--hosts={}", folders.nodes.join(HOSTS_FILE).display()));

        let command = std::iter::once(Argument::Agent).chain(arguments.into_iter().map(Argument::Text)).collect();
        Ok((Process { command, ..Process::default() }, Vec::new()))
    }

    fn container(&self, site: &Site<'_>, name: &str, purpose: Purpose) -> Result<Container, TemplateError> {
        // The engine does not resolve the name of a stopped container, and can take seconds to say so.
        let host = |member: &str| if purpose == Purpose::Backend { site.address(member) } else { member.to_owned() };
        let mut command = vec![AGENT_PATH.to_owned()];
        command.extend(self.arguments(site, name, "0.0.0.0", host));

        Ok(Container {
            image: service::BASE_IMAGE.to_owned(),
            agent: (purpose != Purpose::Report).then(|| AGENT_PATH.to_owned()),
            command,
            ..Container::default()
        })
    }
}
