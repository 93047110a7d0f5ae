//! Finds the places in the format where a key is allowed, for "`publish` belongs under …".

use serde_json::Value;

/// The maximum number of places in a message.
const MOST: usize = 3;
/// The maximum depth of the search.
const DEPTH: usize = 8;

/// The paths of the mappings that have the key, the shortest first: `topology.nodes.NAME`, `parts[]`. Those that can have
/// the schema `here` are left out, because the key is already there.
pub(super) fn of(root: &Value, key: &str, here: &Value) -> Vec<String> {
    let (mut found, mut own) = (Vec::new(), Vec::new());
    search(root, root, &|schema| schema["properties"].get(key).is_some(), "", DEPTH, &mut found);
    search(root, root, &|schema| std::ptr::eq(schema, here), "", DEPTH, &mut own);
    found.retain(|path| !own.contains(path));
    found.sort_by_key(|path: &String| (path.len(), path.clone()));
    found.dedup();
    found.truncate(MOST);
    found
}

/// The kinds of nodes that have the key, if `here` is the schema of a node.
pub(super) fn kinds_with<'a>(root: &'a Value, here: &Value, key: &str) -> Vec<&'a str> {
    let kinds = root["$defs"]["Node"]["oneOf"].as_array().filter(|kinds| kinds.iter().any(|it| std::ptr::eq(it, here)));
    let with_key = kinds.into_iter().flatten().filter(|kind| kind["properties"].get(key).is_some());
    with_key.filter_map(|kind| kind["properties"]["kind"]["const"].as_str()).collect()
}

fn search(
    root: &Value,
    schema: &Value,
    fits: &dyn Fn(&Value) -> bool,
    path: &str,
    depth: usize,
    found: &mut Vec<String>,
) {
    if depth == 0 {
        return;
    }
    let mut into = |schema: &Value, path: String| search(root, schema, fits, &path, depth - 1, found);
    if let Some(target) = schema["$ref"].as_str().and_then(|path| root.pointer(path.strip_prefix('#')?)) {
        into(target, path.to_owned());
    }
    for form in ["oneOf", "anyOf"].iter().flat_map(|name| schema[*name].as_array().into_iter().flatten()) {
        into(form, path.to_owned());
    }
    let below = |name: &str| if path.is_empty() { name.to_owned() } else { format!("{path}.{name}") };
    for (name, property) in schema["properties"].as_object().into_iter().flatten() {
        into(property, below(name));
    }
    if schema["additionalProperties"].is_object() {
        into(&schema["additionalProperties"], below("NAME"));
    }
    if schema["items"].is_object() {
        into(&schema["items"], format!("{path}[]"));
    }
    if fits(schema) && !path.is_empty() {
        found.push(path.to_owned());
    }
}
