//! Changes a tree into what PyYAML reads from the same text. Our parser follows YAML 1.2, and PyYAML follows 1.1.

use std::collections::{HashMap, HashSet};

use serde_json::Value;
use serde_saphyr::granit_parser::{Event, Parser, ScalarStyle};

use super::{Data, Entry, Node, plain};

const MERGE: &str = "<<";

/// The values of a file whose type depends on how they are spelled, by the position of their first byte.
#[derive(Debug)]
pub struct PlainScalars(HashMap<usize, String>);

impl PlainScalars {
    /// Finds them in a text that is valid YAML.
    pub fn of(text: &str) -> PlainScalars {
        let scalars = Parser::new_from_str(text).map_while(Result::ok).filter_map(|(event, span)| match event {
            Event::Scalar { value, style: ScalarStyle::Plain { .. }, tag, .. } => {
                let is_text = tag.is_some_and(|tag| matches!(tag.core_suffix(), Some("str" | "binary")));
                (!is_text).then_some((span.byte_range()?, value))
            }
            _ => None,
        });
        // A missing value has the position of whatever follows it.
        let written = scalars.filter(|(range, _)| !range.is_empty());
        PlainScalars(written.map(|(range, value)| (range.start, value.into_owned())).collect())
    }

    /// Gives the values in this node of the file the types that they have for Patroni.
    pub fn set_types(&self, root: &mut Node) {
        root.change_all(&mut |node| {
            if let (Data::Bool(_) | Data::Number(_) | Data::Text(_), Some(written)) =
                (&node.data, self.0.get(&node.defined.start))
            {
                node.data = match plain(written) {
                    Value::Null => Data::Null,
                    Value::Bool(truth) => Data::Bool(truth),
                    Value::Number(number) => Data::Number(number),
                    _ => Data::Text(written.clone()),
                };
            }
        });
    }
}

impl Node {
    /// Replaces each `<<` by the entries that it names. A later `<<` wins over an earlier one, but in a list the first
    /// mapping wins. The parser must have left these keys alone.
    pub(crate) fn merge_as_python(&mut self) {
        self.change_all(&mut |node| {
            if node.get(MERGE).is_some() {
                node.data = Data::map(merged(node));
            }
        });
    }
}

fn merged(mapping: &Node) -> Vec<Entry> {
    let (merges, own): (Vec<_>, Vec<_>) = mapping.entries().iter().partition(|entry| entry.key == MERGE);
    let sources = merges.into_iter().flat_map(|merge| merge.value.items().iter().rev().chain([&merge.value]));
    let mut inherited = Vec::from_iter(sources.flat_map(merged));

    let mut seen: HashSet<String> = own.iter().map(|entry| entry.key.clone()).collect();
    inherited.reverse();
    inherited.retain(|entry| seen.insert(entry.key.clone()));
    inherited.into_iter().rev().chain(own.into_iter().cloned()).collect()
}
