//! Parses untrusted YAML with limits for size, depth, nodes and aliases.

use serde_saphyr::options::{DuplicateKeyPolicy, NonFiniteFloatPolicy};

use super::{Data, Node};

/// The maximum size of a file.
pub const MAX_BYTES: u64 = 1024 * 1024;
/// The maximum nesting depth.
pub const MAX_DEPTH: usize = 40;
/// The maximum number of values in a file.
pub const MAX_NODES: usize = 100_000;
/// The maximum number of values that aliases can add.
pub const MAX_REPLAYED: usize = 100_000;
/// The maximum number of aliases.
const MAX_ALIASES: usize = 1_000;

/// Parses a text into a tree.
pub fn tree(text: &str) -> Result<Node, serde_saphyr::Error> {
    let mut root: Node = serde_saphyr::from_str_with_options(text, options())?;
    // The parser takes a name such as `4071e5829366` for a number that is too large.
    root.change_all(&mut |node| {
        if node.text() == Some(".inf")
            && let Some(written) = text.get(node.span.clone()).filter(|it| it.parse::<f64>().is_ok())
        {
            node.data = Data::Text(written.to_owned());
        }
    });
    Ok(root)
}

pub fn options() -> serde_saphyr::Options {
    serde_saphyr::options! {
        budget: serde_saphyr::budget! {
            max_depth: MAX_DEPTH,
            max_nodes: MAX_NODES,
            max_events: 4 * MAX_NODES,
            max_aliases: MAX_ALIASES,
            max_anchors: MAX_ALIASES,
            max_merge_keys: MAX_ALIASES,
            max_documents: 1,
        },
        alias_limits: serde_saphyr::alias_limits! {
            max_total_replayed_events: MAX_REPLAYED,
            max_replay_stack_depth: MAX_DEPTH,
        },
        // Duplicate keys are reported later, with both locations and together with other findings.
        duplicate_keys: DuplicateKeyPolicy::PassThrough,
        non_finite_float_policy: NonFiniteFloatPolicy::AsString,
        strict_booleans: true,
        // Programs do not agree on whether `0640` is octal.
        leading_zero_numbers_as_strings: true,
        emit_comments: false,
    }
}
