//! Starts a standby cluster after its source. Its agents give up if they cannot copy the data for a while.

use std::collections::HashSet;

use indexmap::IndexMap;
use serde_json::Value;

use crate::model::{Node, Topology};
use crate::{clusters, settings};

/// For each PostgreSQL node, the nodes outside its cluster that the cluster's `standby_cluster.host` names.
pub fn sources(topology: &Topology) -> IndexMap<String, Vec<String>> {
    let scopes: IndexMap<_, _> =
        topology.postgres_nodes().map(|(name, it)| (name, clusters::of_node(topology, it))).collect();
    let mut of_clusters = IndexMap::<_, Vec<String>>::new();
    for ((_, node), scope) in topology.postgres_nodes().zip(scopes.values()) {
        let fragment = settings::patroni(&topology.defaults, node);
        let hosts = settings::at(&fragment, &["bootstrap", "dcs", "standby_cluster", "host"]).and_then(Value::as_str);
        let known = of_clusters.entry(scope).or_default();
        for host in hosts.unwrap_or_default().split(',').map(str::trim) {
            if topology.nodes.contains_key(host)
                && scopes.get(host) != Some(scope)
                && !known.iter().any(|it| it == host)
            {
                known.push(host.to_owned());
            }
        }
    }
    scopes.iter().map(|(name, scope)| ((*name).to_owned(), of_clusters[scope].clone())).collect()
}

/// Adds the sources to the `needs` of nodes that wait for none of them, unless the lab has the opposite order.
pub fn wait_for_sources(topology: &mut Topology) {
    for (name, mut sources) in sources(topology) {
        if sources.iter().any(|source| waits_for(topology, &name, source)) {
            continue;
        }
        sources.retain(|source| !waits_for(topology, source, &name));
        if let Some(Node::Postgres(node)) = topology.nodes.get_mut(&name) {
            node.needs.extend(sources);
        }
    }
}

/// Whether `node` needs `other`, also through further nodes.
fn waits_for(topology: &Topology, node: &str, other: &str) -> bool {
    let (mut seen, mut open) = (HashSet::new(), vec![node]);
    while let Some(name) = open.pop() {
        let needs = topology.nodes.get(name).into_iter().flat_map(Node::needs).map(String::as_str);
        open.extend(needs.filter(|need| seen.insert(*need)));
    }
    seen.contains(other)
}
