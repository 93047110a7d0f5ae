//! The roles of services, which a lab defines itself.

use std::time::Duration;

use indexmap::IndexMap;
use regex::{Regex, RegexBuilder};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::Topology;
use crate::duration::Span;

/// Services that have roles, and the command that shows the role of one of them.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct RoleGroup {
    /// The services.
    pub of: Vec<String>,
    /// The node on which the command runs [default: the service that is asked].
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub on: Option<String>,
    /// The program and its arguments. Each is a template, in which `to` is the service that is asked.
    pub argv: Vec<String>,
    /// The roles, each with a regular expression for the command's output. The first one that matches decides.
    pub matches: IndexMap<String, String>,
    /// The role that only one service should have, such as `master`. While several have it, it selects no node.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub single: Option<String>,
    /// The time limit of the command [default: 2s].
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub within: Option<Span>,
}

impl RoleGroup {
    /// The role of a service that does not run or cannot be reached.
    pub const DOWN: &str = "down";
    /// The role of a service whose answer matches no pattern, or for which the command fails.
    pub const UNKNOWN: &str = "unknown";

    /// The time limit of its command.
    pub fn limit(&self) -> Duration {
        self.within.map_or(Duration::from_secs(2), |span| span.0)
    }

    /// Whether the node is one of its services.
    pub fn has(&self, node: &str) -> bool {
        self.of.iter().any(|own| own == node)
    }

    /// Whether only one service should have this role.
    pub fn is_single(&self, role: &str) -> bool {
        self.single.as_deref() == Some(role)
    }
}

impl Topology {
    /// The roles that the lab defines.
    pub fn own_roles(&self) -> impl Iterator<Item = &str> {
        self.roles.iter().flat_map(|group| group.matches.keys()).map(String::as_str)
    }

    /// Whether it defines roles, and has no node with a built-in one.
    pub fn has_only_own_roles(&self) -> bool {
        !self.roles.is_empty() && self.service_nodes().count() == self.nodes.len()
    }

    /// The services that can have this role, if the lab defines it.
    pub fn group_with(&self, role: &str) -> Option<&RoleGroup> {
        self.roles.iter().find(|group| group.matches.contains_key(role))
    }

    /// The group of a service with roles.
    pub fn group_of(&self, node: &str) -> Option<&RoleGroup> {
        self.roles.iter().find(|group| group.has(node))
    }
}

/// A regular expression for the output of a program, in which `^` and `$` are the ends of any line.
pub fn output_pattern(pattern: &str) -> Result<Regex, regex::Error> {
    RegexBuilder::new(pattern).multi_line(true).crlf(true).build()
}
