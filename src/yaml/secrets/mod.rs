//! Finds the secrets in the text of any file by their keys, so that neither their length nor their spelling matters.
//!
//! Whatever shows, stores or copies a user's file asks this module: runs and reports, feedback, and imports.

mod forms;
mod names;
pub mod passwords;
pub mod requests;
mod tree;

use std::ops::Range;

use crate::{Node, bounds};
pub use names::{EXAMPLES, SHORTEST, distinctive, is_secret};

/// What replaces a secret in a file of a project. Asterisks would not be valid YAML.
pub const PLACEHOLDER: &str = "hidden-by-labrun";

/// The bytes of each secret, in order. None has a line break, so the lines of a masked file keep their numbers.
fn places(path: &str, text: &str) -> Vec<Range<usize>> {
    if !forms::may_have_secrets(path, text) {
        return Vec::new();
    }
    let mut found = forms::places(path, text);
    if let Some(root) = parsed(path, text) {
        tree::complete(&mut found, &root, text);
    }
    found.sort_by_key(|place| place.start);

    let mut joined = Vec::<Range<usize>>::new();
    for place in found.into_iter().flat_map(|place| lines_in(text, place)) {
        match joined.last_mut() {
            Some(last) if place.start <= last.end => last.end = last.end.max(place.end),
            _ => joined.push(place),
        }
    }
    joined
}

/// The lines of a part of the text, without their indentation.
fn lines_in(text: &str, part: Range<usize>) -> Vec<Range<usize>> {
    let mut lines = Vec::new();
    let mut start = part.start;
    for line in text.get(part).unwrap_or_default().split_inclusive('\n') {
        if !line.trim().is_empty() {
            lines.push(start + line.len() - line.trim_start().len()..start + line.trim_end().len());
        }
        start += line.len();
    }
    lines
}

fn is_yaml(path: &str) -> bool {
    [".yml", ".yaml", "patroni.conf"].iter().any(|end| path.ends_with(end))
}

/// A key can be repeated, as Patroni accepts it.
fn parsed(path: &str, text: &str) -> Option<Node> {
    if !is_yaml(path) {
        return None;
    }
    bounds::tree(text).ok()
}

/// Whether all secrets of a file can be found. In YAML, a value can be lines away from its key, so it has to be valid.
pub fn can_be_masked(path: &str, text: &str) -> bool {
    !is_yaml(path) || !forms::may_have_secrets(path, text) || parsed(path, text).is_some()
}

/// The secrets of a file, both as they are written and as a program gets them.
pub fn values(path: &str, text: &str) -> Vec<String> {
    let mut found = Vec::new();
    for place in places(path, text) {
        found.extend([text[place.clone()].to_owned(), unescaped(&text[place])]);
    }
    found.dedup();
    found
}

/// A secret without the escapes of quotes, of Compose and of URLs.
pub fn unescaped(written: &str) -> String {
    let text = written.replace("\\\"", "\"").replace("\\\\", "\\").replace("''", "'").replace("$$", "$");
    percent_encoding::percent_decode_str(&text).decode_utf8_lossy().into_owned()
}

/// The text with each secret replaced. `substitute` gets the secret as it is written, and the byte at which it begins.
pub fn replaced(path: &str, text: &str, mut substitute: impl FnMut(&str, usize) -> String) -> String {
    let mut result = String::with_capacity(text.len());
    let mut copied = 0;
    for place in places(path, text) {
        result += &text[copied..place.start];
        result += &substitute(&text[place.clone()], place.start);
        copied = place.end;
    }
    result + &text[copied..]
}

/// The text with `mask` in place of each secret that is not among the `public` ones.
pub fn masked(path: &str, text: &str, mask: &str, public: &[&str]) -> String {
    replaced(path, text, |secret, _| if public.contains(&secret) { secret } else { mask }.to_owned())
}

/// The text with `*` for each byte of a secret, so that all locations stay valid.
pub fn starred(path: &str, text: &str) -> String {
    passwords::masked(&replaced(path, text, |secret, _| "*".repeat(secret.len())))
}

#[cfg(test)]
mod tests;
