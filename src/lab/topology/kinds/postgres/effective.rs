//! The settings of PostgreSQL that a node gets from its description.

use serde_json::{Map, Value};

use crate::settings::{self, at};
use crate::topology::Topology;

/// The path and the value of a setting. The node's own configuration overrides that of the cluster.
pub(crate) fn setting<'a>(
    fragment: &'a Map<String, Value>,
    section: &'a str,
    name: &'a str,
) -> Option<(Vec<&'a str>, &'a Value)> {
    let path = ["bootstrap", "dcs", "postgresql", section, name];
    [&path[2..], &path[..]].into_iter().find_map(|path| Some((path.to_vec(), at(fragment, path)?)))
}

/// The nodes that apply WAL late on purpose.
pub fn delayed_standbys(topology: &Topology) -> Vec<String> {
    let delayed = topology.postgres_nodes().filter(|(_, node)| {
        let fragment = settings::patroni(&topology.defaults, node);
        let delay = |section| setting(&fragment, section, "recovery_min_apply_delay");
        let delay = delay("recovery_conf").or_else(|| delay("parameters"));
        delay.is_some_and(|(_, value)| value.to_string().contains(|digit| matches!(digit, '1'..='9')))
    });
    delayed.map(|(name, _)| name.to_owned()).collect()
}
