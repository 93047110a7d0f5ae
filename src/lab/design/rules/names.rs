//! Whether nodes belong to one cluster, and can be told apart in it.

use crate::{Text, text};

/// The place of a cluster's keys in its store.
#[derive(Debug, Clone, PartialEq, Eq, Hash)]
pub struct ClusterName {
    /// Without the slashes around it, which Patroni ignores.
    pub namespace: String,
    /// `None` if the node has none.
    pub scope: Option<String>,
}

/// The setting in which the names of two clusters differ.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Difference<'a> {
    pub key: &'static str,
    pub own: &'a str,
    pub other: &'a str,
}

impl ClusterName {
    /// The name that these settings give.
    pub fn new(namespace: Option<&str>, scope: Option<&str>) -> ClusterName {
        ClusterName {
            namespace: namespace.unwrap_or("service").trim_matches('/').to_owned(),
            scope: scope.map(str::to_owned),
        }
    }

    /// Why a node with the `other` name is in another cluster, if it is.
    pub fn difference<'a>(&'a self, other: &'a ClusterName) -> Option<Difference<'a>> {
        if self.scope != other.scope {
            let own = self.scope.as_deref().unwrap_or_default();
            return Some(Difference { key: "scope", own, other: other.scope.as_deref().unwrap_or_default() });
        }
        if self.namespace != other.namespace {
            return Some(Difference { key: "namespace", own: &self.namespace, other: &other.namespace });
        }
        None
    }
}

impl Difference<'_> {
    /// It names no value, because either of the two can be the intended one.
    pub fn remedy(&self) -> Text {
        text!("задайте всем узлам один и тот же `{}`", "give all nodes the same `{}`", self.key)
    }
}

/// The remedy for nodes without a name, or with the same one.
pub fn name_each_node() -> Text {
    text!(
        "дайте узлам разные имена в `name` или в `PATRONI_NAME`, которая его заменяет",
        "give the nodes different names in `name`, or in `PATRONI_NAME`, which overrides it"
    )
}
