//! The WAL senders and replication slots that the standbys of a cluster need.

use indexmap::IndexMap;
use serde_json::{Map, Value};

use super::{PostgresNode, Tags, Topology, clusters, settings};

/// The parameters that limit the standbys of a server, each with the least value that Patroni accepts.
pub const LIMITS: [(&str, usize); 2] = [(SENDERS, 3), ("max_replication_slots", 4)];
pub const SENDERS: &str = "max_wal_senders";
/// The default of both, in PostgreSQL and in Patroni.
pub const DEFAULT: usize = 10;
/// Where the settings of Patroni have them. It ignores them among a node's own parameters.
pub const IN_PATRONI: [&str; 4] = ["bootstrap", "dcs", "postgresql", "parameters"];

/// The PostgreSQL nodes of each cluster.
pub fn members_by_cluster(topology: &Topology) -> Vec<Vec<(&str, &PostgresNode)>> {
    let mut members = IndexMap::<_, Vec<_>>::new();
    for (name, node) in topology.postgres_nodes() {
        members.entry(clusters::of_node(topology, node)).or_default().push((name, node));
    }
    members.into_values().collect()
}

/// How many standbys replicate from the leader itself, and not from another standby.
pub fn direct_standbys(topology: &Topology, members: &[(&str, &PostgresNode)]) -> usize {
    let mut direct = 0_usize;
    for (_, node) in members {
        let cascades = if node.is_plain(topology) {
            members.iter().any(|(name, other)| node.standby_of.as_deref() == Some(*name) && other.standby_of.is_some())
        } else {
            let fragment = settings::patroni(&topology.defaults, node);
            fragment.get("tags").is_some_and(|tags| Tags::read(tags).upstream.is_some())
        };
        if !cascades {
            direct += 1;
        }
    }
    // One of them is the leader.
    direct.saturating_sub(1)
}

/// Raises the limits that the lab does not set, if its largest cluster has more members than the defaults allow.
pub fn raise_defaults(topology: &mut Topology) {
    // The last standby takes two senders and two slots while it copies the data, so each member counts.
    let members = members_by_cluster(topology).iter().map(Vec::len).max().unwrap_or(0);
    if members <= DEFAULT {
        return;
    }

    // All standbys can copy at once. Another value needs a restart, so one more node should rarely change it.
    let sufficient = (2 * members).next_power_of_two();
    let is_plain = topology.is_plain();
    let defaults = &mut topology.defaults.postgres;
    let parameters =
        if is_plain { Some(&mut defaults.parameters) } else { mapping_at(&mut defaults.patroni, &IN_PATRONI) };
    let Some(parameters) = parameters else { return };
    for (name, _) in LIMITS {
        parameters.entry(name).or_insert(sufficient.into());
    }
}

/// The mapping at a path, which is created if it is missing. `None` if something else is in its place.
fn mapping_at<'m>(root: &'m mut Map<String, Value>, path: &[&str]) -> Option<&'m mut Map<String, Value>> {
    let mut mapping = root;
    for key in path {
        mapping = mapping.entry(*key).or_insert_with(|| Map::new().into()).as_object_mut()?;
    }
    Some(mapping)
}
