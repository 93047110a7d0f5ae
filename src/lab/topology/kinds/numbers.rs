//! The numbers in a node's address and in the names of its files. A deployed node keeps them when its lab is edited.

use std::collections::{BTreeMap, BTreeSet};

use crate::topology::Topology;

/// The numbers of nodes, by their names.
#[derive(Debug, Clone, Default)]
pub struct NodeNumbers {
    /// Among all nodes, for the address.
    pub addresses: BTreeMap<String, usize>,
    /// Among the PostgreSQL nodes, as in `postgres0.yml`.
    pub postgres: BTreeMap<String, usize>,
}

impl NodeNumbers {
    /// Gives the lowest free numbers to the nodes that have none, in the lab's order.
    pub(super) fn completed(mut self, topology: &Topology) -> NodeNumbers {
        assign(&mut self.addresses, topology.nodes.keys().map(String::as_str));
        assign(&mut self.postgres, topology.postgres_nodes().map(|(name, _)| name));
        self
    }
}

fn assign<'a>(numbers: &mut BTreeMap<String, usize>, names: impl Iterator<Item = &'a str>) {
    let used = BTreeSet::from_iter(numbers.values().copied());
    let new = Vec::from_iter(names.filter(|name| !numbers.contains_key(*name)).map(str::to_owned));
    numbers.extend(new.into_iter().zip((0..).filter(|number| !used.contains(number))));
}
