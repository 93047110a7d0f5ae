//! The settings in a plan's files, and the keys in which two documents differ.

use std::collections::BTreeMap;

use labrun_formats::cluster::MemberRole;
use labrun_formats::config;
use labrun_lab::design::Tags;
use labrun_topology::{NodePlan, Plan};
use serde_json::{Map, Value};

/// The file with the parameters of a PostgreSQL node without an agent.
pub const PLAIN_SETTINGS: &str = "node.conf";

/// The configuration of a node's agent; null for other nodes.
pub fn agent_config(node: &NodePlan) -> Value {
    let file = node.config().filter(|_| node.service.member().is_some());
    file.and_then(|file| config::document(&file.path, &file.content).ok()).unwrap_or_default()
}

/// Whether the tags of a PostgreSQL node let it lead.
pub fn may_lead(node: &NodePlan) -> bool {
    let config = agent_config(node);
    config.is_object() && Tags::read(&config["tags"]).never_leads.is_none()
}

/// The cluster of a PostgreSQL node.
pub fn cluster_of<'p>(plan: &'p Plan, node: &'p NodePlan) -> Option<&'p str> {
    node.service.member().map(|_| node.cluster.as_deref().unwrap_or(&plan.scope))
}

/// The nodes in the order in which they start.
pub fn in_order(plan: &Plan) -> impl Iterator<Item = &NodePlan> {
    plan.waves.iter().flatten().filter_map(|name| plan.node(name))
}

/// Those of a cluster.
pub fn members<'p>(plan: &'p Plan, cluster: &str) -> Vec<&'p NodePlan> {
    in_order(plan).filter(|node| cluster_of(plan, node) == Some(cluster)).collect()
}

/// The dynamic configuration with which the cluster would be created.
pub fn dynamic(plan: &Plan, cluster: &str) -> Value {
    let first = members(plan, cluster).into_iter().find(|node| may_lead(node));
    let written = first.map(|node| agent_config(node)["bootstrap"]["dcs"].clone());
    written.filter(Value::is_object).unwrap_or_else(|| Map::new().into())
}

/// PostgreSQL's parameters on a node, by their names in lower case.
pub fn parameters(node: &NodePlan, dynamic: &Value, role: MemberRole) -> BTreeMap<String, String> {
    if !node.service.is_plain() {
        return config::written_parameters(&agent_config(node), dynamic, role).into_iter().collect();
    }
    let own = files(node).into_iter().find(|(path, _)| path.rsplit('/').next() == Some(PLAIN_SETTINGS));
    let unquoted = |value: &str| match value.strip_prefix('\'').and_then(|rest| rest.strip_suffix('\'')) {
        Some(text) => text.replace("''", "'").replace("\\\\", "\\"),
        None => value.to_owned(),
    };
    let pairs = own.into_iter().flat_map(|(_, text)| text.lines()).filter_map(|line| line.split_once(" = "));
    pairs.map(|(name, value)| (name.to_ascii_lowercase(), unquoted(value))).collect()
}

/// The contents of a node's files, by their paths on the node.
pub fn files(node: &NodePlan) -> BTreeMap<&str, &str> {
    let mounts = Vec::from_iter(node.container.iter().flat_map(|container| &container.files));
    let on_node = node.files.iter().map(|file| {
        let path = mounts.iter().find(|(path, _)| *path == file.path).map_or(&file.path, |(_, at)| at);
        (path.as_str(), file.content.as_str())
    });
    on_node.collect()
}

/// The value at a path; null if there is none.
pub fn at<'v>(document: &'v Value, path: &[String]) -> &'v Value {
    path.iter().fold(document, |value, key| &value[key])
}

/// The paths of the innermost keys that differ. A list is one value, and null is the same as a missing key.
pub fn changed_paths(old: &Value, new: &Value) -> Vec<Vec<String>> {
    let keys = indexmap::IndexSet::<&String>::from_iter(
        [new, old].into_iter().filter_map(Value::as_object).flat_map(Map::keys),
    );
    if old == new {
        return Vec::new();
    }
    if keys.is_empty() || [old, new].iter().any(|value| !value.is_object() && !value.is_null()) {
        return vec![Vec::new()];
    }
    let mut paths = Vec::new();
    for key in keys {
        paths.extend(changed_paths(&old[key], &new[key]).into_iter().map(|rest| [vec![key.clone()], rest].concat()));
    }
    paths
}

/// Patroni compares single values as text, so it does not store `"80"` in place of `80`.
pub fn is_same_for_agents(one: &Value, other: &Value) -> bool {
    let as_text = |value: &Value| match value {
        Value::String(text) => text.clone(),
        Value::Bool(true) => "True".to_owned(),
        Value::Bool(false) => "False".to_owned(),
        other => other.to_string(),
    };
    changed_paths(one, other).iter().all(|path| as_text(at(one, path)) == as_text(at(other, path)))
}

/// Gives `live` the value that `wanted` has at this path, and leaves all other keys. A section that becomes empty is
/// removed, because an empty one can have a meaning: under `slots`, it is a physical slot.
pub fn copy_key(live: &mut Value, wanted: &Value, path: &[String]) {
    let Some((key, rest)) = path.split_first() else {
        // Keys below an empty section of the lab are the user's.
        if !(live.is_object() && (wanted.is_object() || wanted.is_null())) {
            live.clone_from(wanted);
        }
        return;
    };
    if !live.is_object() {
        *live = Map::new().into();
    }
    copy_key(&mut live[key], &wanted[key], rest);
    let is_gone = wanted[key].is_null() && (live[key].is_null() || live[key].as_object().is_some_and(Map::is_empty));
    if let Some(section) = live.as_object_mut().filter(|_| is_gone) {
        section.shift_remove(key);
    }
}
