//! Hosts and zones: labels for the nodes that fail together.

use indexmap::IndexMap;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::topology::Topology;
use crate::{Text, text};

/// Where a node stands.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Place {
    /// Without one, the node is its own host, with its own name.
    pub host: Option<String>,
    pub zone: Option<String>,
}

impl Place {
    /// Whether the lab says nothing about it.
    pub fn is_empty(&self) -> bool {
        self.host.is_none() && self.zone.is_none()
    }
}

/// What fails as a whole.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "lowercase")]
pub enum GroupKind {
    Host,
    Zone,
}

impl GroupKind {
    /// Its key in a lab.
    pub fn key(self) -> &'static str {
        match self {
            GroupKind::Host => "host",
            GroupKind::Zone => "zone",
        }
    }
}

/// A host or a zone.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Group {
    /// Whether it is a host or a zone.
    pub kind: GroupKind,
    /// Its name.
    pub name: String,
    /// Its nodes, in the lab's order.
    pub nodes: Vec<String>,
}

impl Group {
    pub fn has(&self, node: &str) -> bool {
        self.nodes.iter().any(|own| own == node)
    }

    /// `host m1`, `zone east`, or `node pg-1` for a node that is its own host.
    pub fn title(&self) -> Text {
        match self.kind {
            GroupKind::Host if self.nodes == [self.name.as_str()] => text!("узел {}", "node {}", self.name),
            GroupKind::Host => text!("хост {}", "host {}", self.name),
            GroupKind::Zone => text!("зона {}", "zone {}", self.name),
        }
    }
}

/// The hosts of these nodes, and then their zones.
pub fn groups<'a>(nodes: impl Iterator<Item = (&'a str, Place)>) -> Vec<Group> {
    let mut all = IndexMap::<(GroupKind, String), Vec<String>>::new();
    for (node, place) in nodes {
        let host = (GroupKind::Host, place.host.unwrap_or_else(|| node.to_owned()));
        for group in [host].into_iter().chain(place.zone.map(|zone| (GroupKind::Zone, zone))) {
            all.entry(group).or_default().push(node.to_owned());
        }
    }
    let mut groups = Vec::from_iter(all.into_iter().map(|((kind, name), nodes)| Group { kind, name, nodes }));
    groups.sort_by_key(|group| group.kind == GroupKind::Zone);
    groups
}

/// Splits the target `host:NAME` or `zone:NAME`. The name can also be that of a node or a role there.
pub fn split(on: &str) -> Option<(GroupKind, &str)> {
    let (key, name) = on.split_once(':')?;
    [GroupKind::Host, GroupKind::Zone].into_iter().find(|kind| kind.key() == key).map(|kind| (kind, name))
}

/// The host or zone with this name, or else the one of the node with this name.
pub fn find<'g>(groups: &'g [Group], kind: GroupKind, name: &str) -> Option<&'g Group> {
    let of_kind = || groups.iter().filter(move |group| group.kind == kind);
    of_kind().find(|group| group.name == name).or_else(|| of_kind().find(|group| group.has(name)))
}

impl Topology {
    /// The place of a node. It is enough if one node of a host names the zone.
    pub fn place_of(&self, name: &str) -> Place {
        let own = self.nodes.get(name).map(|node| node.place()).unwrap_or_default();
        let host = own.host.as_deref().unwrap_or(name);
        let places = self.nodes.iter().map(|(other, node)| (other, node.place()));
        let beside = Vec::from_iter(places.filter(|(other, place)| place.host.as_ref().unwrap_or(other) == host));
        let zone = beside.iter().find_map(|(_, place)| place.zone.clone());
        Place { host: beside.into_iter().find_map(|(_, place)| place.host), zone }
    }

    /// Its hosts, and then its zones.
    pub fn groups(&self) -> Vec<Group> {
        groups(self.nodes.keys().map(|name| (name.as_str(), self.place_of(name))))
    }
}
