//! Whether PostgreSQL's access rules (`pg_hba`) in a lab accept connections from nodes that have their own network.
//!
//! A lab whose rules are only for loopback addresses, like those that initdb writes, needs nodes with such addresses.

use std::net::Ipv4Addr;

use ipnet::Ipv4Net;

use labrun_lab::model::{Node, Topology};
use labrun_lab::settings::{at, patroni};
use serde_json::Value;

/// The addresses of all nodes with their own network: 10.64.0.0/10. See [`super::network::block`].
const NODES: Ipv4Net = Ipv4Net::new_assert(Ipv4Addr::new(10, 64, 0, 0), 10);
/// The lists of rules, in the order in which Patroni prefers them.
const RULES: [&[&str]; 3] =
    [&["postgresql", "pg_hba"], &["bootstrap", "dcs", "postgresql", "pg_hba"], &["bootstrap", "pg_hba"]];

/// Whether every PostgreSQL node accepts clients and standbys from its own network. The rules in a separate file are not
/// known, and count as unsuitable.
pub fn allows_own_network(topology: &Topology) -> bool {
    let postgres =
        || topology.nodes.values().filter_map(|node| if let Node::Postgres(it) = node { Some(it) } else { None });
    let has_standbys = postgres().count() > 1;
    postgres().all(|node| {
        let settings = patroni(&topology.defaults, node);
        let rules = RULES.iter().find_map(|path| at(&settings, path)).and_then(Value::as_array);
        let lines: Vec<&str> = match node.is_plain(topology) {
            true => topology.defaults.postgres.access_rules(),
            false => rules.into_iter().flatten().filter_map(Value::as_str).collect(),
        };
        let accepts = |replication: bool| lines.iter().any(|line| accepts_nodes(line, replication));
        accepts(false) && (accepts(true) || !has_standbys)
    })
}

/// Whether a line of pg_hba.conf accepts connections from all nodes: for replication, or to databases.
fn accepts_nodes(line: &str, replication: bool) -> bool {
    let fields: Vec<&str> = line.split_whitespace().collect();
    let [kind, databases, _user, address, rest @ ..] = fields.as_slice() else { return false };
    let is_for = |database: &str| (database == "replication") == replication;
    kind.starts_with("host")
        && databases.split(',').any(is_for)
        && covers_nodes(address, rest.first().copied())
        && !rest.contains(&"reject")
}

/// Whether an address with its mask, as `ADDRESS/BITS` or in two fields, contains the addresses of all nodes.
fn covers_nodes(address: &str, next: Option<&str>) -> bool {
    if matches!(address, "all" | "samenet") {
        return true;
    }
    let with_mask = || Ipv4Net::with_netmask(address.parse().ok()?, next?.parse().ok()?).ok();
    address.parse().ok().or_else(with_mask).is_some_and(|rule: Ipv4Net| rule.contains(&NODES))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn nodes_without_an_agent_have_their_own_rules() {
        let allows = |rules: Value| {
            let defaults = serde_json::json!({"postgres": {"agent": "none", "pg_hba": rules}});
            let topology = serde_json::json!({"defaults": defaults, "nodes": {"a": {"kind": "postgres"}}});
            allows_own_network(&serde_json::from_value(topology).unwrap())
        };
        assert!(allows(Value::Null) && !allows(serde_json::json!(["host all all 127.0.0.0/8 md5"])));
    }

    #[test]
    fn only_rules_that_cover_the_nodes_addresses_accept_them() {
        for line in [
            "host all all 0.0.0.0/0 md5",
            "host all all all scram-sha-256",
            "hostssl app,other all samenet md5",
            "host all all 10.0.0.0/8 md5",
            "host all all 0.0.0.0 0.0.0.0 md5",
        ] {
            assert!(accepts_nodes(line, false), "{line}");
            assert!(!accepts_nodes(line, true), "{line}");
        }
        for line in [
            "host all all 127.0.0.0/8 md5",
            "host all all 192.168.0.0/16 md5",
            "host all all 10.64.1.0/24 md5",
            "host all all 0.0.0.0/0 reject",
            "host all all localhost md5",
            "local all all trust",
            "",
        ] {
            assert!(!accepts_nodes(line, false), "{line}");
        }
        assert!(accepts_nodes("host replication replicator 0.0.0.0/0 md5", true));
    }

    #[test]
    fn the_reference_lab_can_have_its_own_network_but_not_with_rules_for_one_machine() {
        let mut lab = labrun_lab::load("ha-postgres").unwrap().lab.file;
        assert!(allows_own_network(&lab.topology));
        let rules = serde_json::json!(["host all all 127.0.0.0/8 md5", "host replication all 127.0.0.0/8 md5"]);
        let section = serde_json::json!({ "pg_hba": rules });
        lab.topology.defaults.postgres.patroni.insert("bootstrap".to_owned(), section);
        assert!(!allows_own_network(&lab.topology));
    }
}
