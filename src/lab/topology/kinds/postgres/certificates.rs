//! `{{ node.certificates }}` in the Patroni settings. The folder depends on the backend, so a lab cannot write it itself.

use std::sync::LazyLock;

use regex::{NoExpand, Regex};
use serde_json::{Map, Value};

use crate::topology::Topology;

static PLACEHOLDER: LazyLock<Regex> =
    LazyLock::new(|| Regex::new(r"\{\{\s*node\.certificates\s*\}\}").expect("a valid pattern"));

/// Whether it is replaced in this section. `bootstrap` is for the whole cluster, but each node has its own folder.
pub fn is_expanded_in(topology: &Topology, section: &str) -> bool {
    !topology.certificates.is_empty() && section != "bootstrap"
}

/// The text with `folder` in its place.
pub fn expanded(text: &str, folder: &str) -> String {
    PLACEHOLDER.replace_all(text, NoExpand(folder)).into_owned()
}

/// The settings of a node whose certificates are in `folder`.
pub fn with_folder(mut fragment: Map<String, Value>, topology: &Topology, folder: &str) -> Map<String, Value> {
    fn expand(value: &mut Value, folder: &str) {
        match value {
            Value::String(text) => *text = expanded(text, folder),
            Value::Array(items) => items.iter_mut().for_each(|item| expand(item, folder)),
            Value::Object(keys) => keys.values_mut().for_each(|item| expand(item, folder)),
            _ => {}
        }
    }
    let sections = fragment.iter_mut().filter(|(section, _)| is_expanded_in(topology, section));
    sections.for_each(|(_, value)| expand(value, folder));
    fragment
}
