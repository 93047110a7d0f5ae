//! Which nodes the rules of the network cut off, and when that cannot be done with a node's firewall.

use std::collections::BTreeSet;
use std::net::{IpAddr, SocketAddr};

use crate::{Deployment, LinkFault, NetworkRule, NodeControl, Placement};
use labrun_lab::{Text, text};

/// Everything that the deployment does not list, such as a store that labrun does not know. Without this end, the rules
/// for a cluster of two nodes would not say which of them is isolated.
const OUTSIDE: &str = "(outside)";

/// The names between which the deployment's network can have rules.
pub fn network_ends(deployment: &Deployment) -> Vec<String> {
    let uses_ssh = matches!(&deployment.placement,
        Placement::Attached(placement) if matches!(placement.control, NodeControl::Ssh { .. }));
    let nodes = deployment.nodes.iter().map(|node| node.name.clone());
    nodes.chain(uses_ssh.then(|| OUTSIDE.to_owned())).collect()
}

/// The rule that stands for the isolation of a node.
pub fn isolation(node: &str) -> NetworkRule {
    NetworkRule { from: node.to_owned(), to: OUTSIDE.to_owned(), fault: LinkFault::Cut }
}

/// The nodes that the rules isolate, or a rule that is not a part of an isolation.
pub fn isolated(rules: &[NetworkRule]) -> Result<BTreeSet<&str>, &NetworkRule> {
    let marks = rules.iter().filter(|rule| **rule == isolation(&rule.from));
    let nodes: BTreeSet<&str> = marks.map(|rule| rule.from.as_str()).collect();
    let is_covered = |rule: &NetworkRule| nodes.contains(rule.from.as_str()) || nodes.contains(rule.to.as_str());
    match rules.iter().find(|rule| !is_covered(rule)) {
        Some(rule) => Err(rule),
        None => Ok(nodes),
    }
}

/// Why no node can be isolated, if labrun runs on a node: the exception for labrun would let replication through.
pub fn runs_on_a_node(deployment: &Deployment, own_address: impl Fn(SocketAddr) -> Option<IpAddr>) -> Option<Text> {
    let is_own = |address: SocketAddr| !address.ip().is_loopback() && own_address(address) == Some(address.ip());
    let node = &deployment.postgres_nodes().find(|node| is_own(node.main))?.name;
    Some(text!(
        "labrun работает на узле {node}, и сетевой экран не отличит его соединения от репликации; запустите labrun \
         на другой машине",
        "labrun runs on the node {node}, so a firewall cannot tell its connections from replication; run labrun on \
         another machine"
    ))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_named_one_of_two_nodes_is_isolated() {
        let cut = |from: &str, to: &str| NetworkRule { from: from.into(), to: to.into(), fault: LinkFault::Cut };
        let rules = [cut(OUTSIDE, "a"), cut("a", OUTSIDE), cut("a", "b"), cut("b", "a")];
        assert_eq!(isolated(&rules), Ok(BTreeSet::from(["a"])));
        assert_eq!(isolated(&rules[2..]), Err(&rules[2]));
        assert_eq!(isolated(&[]), Ok(BTreeSet::new()));
    }

    #[test]
    fn labrun_on_a_node_cannot_isolate() {
        let mut deployment = crate::testing::deployment();
        assert_eq!(runs_on_a_node(&deployment, |peer| Some(peer.ip())), None);
        deployment.nodes[2].main = ([192, 0, 2, 2], 5432).into();
        assert_eq!(runs_on_a_node(&deployment, |_| Some([192, 0, 2, 9].into())), None);
        assert!(runs_on_a_node(&deployment, |peer| Some(peer.ip())).unwrap().en().contains("pg-slave"));
    }
}
