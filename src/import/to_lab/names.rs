//! Names of services that a lab cannot use for nodes, because they are roles: `proxy`, `leader`, `dcs`.

use serde_json::Value;

use super::Differences;
use crate::lab::reserved_roles;
use labrun_lab::text;

/// Gives these nodes other names, everywhere in the topology.
pub fn without_roles(topology: &mut Value, differences: &mut Differences) {
    let Some(nodes) = topology["nodes"].as_object() else { return };
    let names: Vec<String> = nodes.keys().cloned().collect();
    for role in names.iter().filter(|name| reserved_roles().any(|role| role == *name) || *name == "all") {
        let mut free = (1..).map(|number| format!("{role}-{number}")).filter(|name| !names.contains(name));
        let Some(name) = free.next() else { return };
        differences.changed.push(text!(
            "сервис `{role}` стал узлом `{name}`, потому что `{role}` — это роль",
            "the service `{role}` is the node `{name}`, because `{role}` is a role"
        ));
        if let Some(nodes) = topology["nodes"].as_object_mut() {
            let renamed = std::mem::take(nodes).into_iter();
            nodes.extend(renamed.map(|(key, node)| (if key == *role { name.clone() } else { key }, node)));
        }
        rename(topology, "", role, &name);
    }
}

/// Renames a node where others refer to it: in `needs`, as HAProxy's server, and in addresses (`dcs:2181`).
fn rename(value: &mut Value, key: &str, old: &str, new: &str) {
    match value {
        Value::Object(map) => map.iter_mut().for_each(|(key, value)| rename(value, key, old, new)),
        Value::Array(items) => items.iter_mut().for_each(|item| rename(item, key, old, new)),
        Value::String(text) => {
            let (host, port) = text.split_once(':').map_or((text.as_str(), None), |(host, port)| (host, Some(port)));
            let is_address = port.is_some_and(|port| port.parse::<u16>().is_ok());
            if host == old && (is_address || (port.is_none() && ["needs", "node"].contains(&key))) {
                *text = port.map_or_else(|| new.to_owned(), |port| format!("{new}:{port}"));
            }
        }
        Value::Null | Value::Bool(_) | Value::Number(_) => {}
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn a_node_with_the_name_of_a_role_is_renamed_everywhere() {
        let mut topology = json!({
            "defaults": {"postgres": {"patroni": {"zookeeper": {"hosts": ["dcs:2181"]}, "scope": "dcs"}}},
            "nodes": {"dcs": {"kind": "zookeeper"}, "dcs-1": {"kind": "postgres", "needs": ["dcs"]},
                "lb": {"kind": "haproxy", "settings": {"servers": [{"node": "dcs-1"}, {"node": "dcs"}]}}},
        });
        let mut differences = Differences::default();
        without_roles(&mut topology, &mut differences);
        assert_eq!(
            topology,
            json!({
                "defaults": {"postgres": {"patroni": {"zookeeper": {"hosts": ["dcs-2:2181"]}, "scope": "dcs"}}},
                "nodes": {"dcs-2": {"kind": "zookeeper"}, "dcs-1": {"kind": "postgres", "needs": ["dcs-2"]},
                    "lb": {"kind": "haproxy", "settings": {"servers": [{"node": "dcs-1"}, {"node": "dcs-2"}]}}},
            })
        );
        assert_eq!(differences.changed, ["the service `dcs` is the node `dcs-2`, because `dcs` is a role"]);
    }
}
