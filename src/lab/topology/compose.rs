//! `topology.compose`: the user's own compose project, in which the lab's cluster replaces PostgreSQL.

use std::num::NonZeroU16;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::{Node, Topology};
use crate::topology::routes::Routes;

/// A compose project. labrun runs a copy of it, with the lab's cluster in place of its PostgreSQL service.
#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct ComposeProject {
    /// Its compose files, from the lab's folder. Later ones override earlier ones.
    #[schemars(length(min = 1))]
    pub files: Vec<String>,
    /// The PostgreSQL service. The nodes get its image, logins, data and settings, and the lab's entry point gets its names.
    pub replace: String,
    /// The port of that service [default: 5432].
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub port: Option<NonZeroU16>,
    /// Services that are not started.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub without: Vec<String>,
    /// Services whose end the checks wait for, besides those that others wait for with `service_completed_successfully`.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub jobs: Vec<String>,
}

impl Topology {
    /// Whether Compose creates this node's container: from the replaced service, or from the service with the node's name.
    pub fn is_from_compose(&self, node: &Node) -> bool {
        match node {
            Node::Postgres(_) => self.compose.is_some(),
            Node::Service(service) => self.compose.is_some() && service.has_only_ports(),
            _ => false,
        }
    }

    /// The node that gets the names of the replaced service.
    pub fn entry_of_project(&self) -> Option<String> {
        let routes = Routes::new(self);
        let mut names = routes.for_writes().into_iter().map(|route| &route.at);
        names.find(|name| matches!(self.nodes.get(*name), Some(Node::Dns(_) | Node::Haproxy(_)))).cloned()
    }
}
