//! The secrets that only the structure of a YAML file shows: values on other lines than their keys, and behind aliases.

use std::ops::Range;

use super::forms::secret_in;
use super::names::is_name_of_secret;
use crate::{Data, Node};

struct Search<'a> {
    text: &'a str,
    /// The bytes of all scalars, without their quotes.
    scalars: Vec<Range<usize>>,
    /// The values of secrets' keys.
    values: Vec<Range<usize>>,
    /// The anchors whose aliases are such values.
    anchors: Vec<String>,
}

/// Adds them to what was `found` in the lines, and lets that end with its scalar, so that the masked file stays valid.
pub(super) fn complete(found: &mut Vec<Range<usize>>, root: &Node, text: &str) {
    let mut search = Search { text, scalars: Vec::new(), values: Vec::new(), anchors: Vec::new() };
    search.visit("", root);
    let Search { mut scalars, mut values, anchors, .. } = search;
    scalars.sort_by_key(|scalar| scalar.start);

    for place in found.iter_mut() {
        let earlier = &scalars[..scalars.partition_point(|scalar| scalar.start <= place.start)];
        if let Some(scalar) = earlier.last().filter(|scalar| scalar.contains(&place.start)) {
            place.end = place.end.min(scalar.end);
        }
    }
    for scalar in scalars {
        let before = text[..scalar.start].trim_end_matches([' ', '\t', '\r', '\n', '"', '\'', '|', '>', '-']);
        if anchors.iter().any(|anchor| before.ends_with(anchor)) {
            values.push(scalar);
        }
    }
    found.extend(values.into_iter().filter_map(|value| secret_in(text, value)));
}

impl Search<'_> {
    /// `name` is the node's key, or the option before it in a list.
    fn visit(&mut self, name: &str, node: &Node) {
        match &node.data {
            Data::Map(_) => node.entries().iter().for_each(|entry| self.visit(&entry.key, &entry.value)),
            Data::List(items) => {
                let mut option = "";
                for item in items {
                    let word = item.text().unwrap_or_default();
                    self.visit(if word.starts_with('-') { "" } else { option }, item);
                    if name == "environment" {
                        self.visit_variable(item);
                    }
                    option = if word.starts_with("--") && !word.contains(['=', ' ']) { word } else { "" };
                }
            }
            Data::Text(_) | Data::Number(_) => self.visit_scalar(name, node),
            Data::Null | Data::Bool(_) => {}
        }
    }

    fn visit_scalar(&mut self, name: &str, node: &Node) {
        let is_secret = is_name_of_secret(name, node.text().unwrap_or_default());
        let written = self.text.get(node.span.clone()).unwrap_or_default();
        if let Some(anchor) = written.strip_prefix('*') {
            if is_secret {
                self.anchors.push(format!("&{anchor}"));
            }
            return;
        }
        let Some(value) = self.content(node) else { return };
        self.scalars.push(value.clone());
        if is_secret {
            self.values.push(value);
        }
    }

    /// In Compose's `- NAME=VALUE`, the value can have spaces.
    fn visit_variable(&mut self, item: &Node) {
        let Some(whole) = self.content(item) else { return };
        if let Some((name, value)) = self.text[whole.clone()].split_once('=')
            && is_name_of_secret(name, value)
        {
            self.values.push(whole.end - value.len()..whole.end);
        }
    }

    /// The bytes of a scalar without its quotes, or without the line that begins its block.
    fn content(&self, node: &Node) -> Option<Range<usize>> {
        let Range { start, end } = node.span;
        let written = self.text.get(start..end)?;
        if written.len() >= 2 && written.starts_with(['"', '\'']) && written.ends_with(['"', '\'']) {
            return Some(start + 1..end - 1);
        }
        if written.starts_with(['|', '>']) {
            return Some(start + written.find('\n')?..end);
        }
        Some(start..end)
    }
}
