//! The values that only files which Git ignores have. A message or a result that is made from a project can name any of them,
//! whatever its key is.

use std::collections::BTreeSet;
use std::ops::Range;

use crate::lab::steps::MASK;

/// The most digits of a number that is a port or a limit, and no secret.
const LONGEST_NUMBER: usize = 5;
/// A shorter word would be found inside ordinary ones.
const SHORTEST_INSIDE: usize = 8;
/// The signs that a word can have between its letters and digits.
const JOINING: [char; 3] = ['-', '_', '.'];
/// Words of any cluster's settings, which labrun's own sentences have too.
const ORDINARY: [&str; 22] = [
    "0.0.0.0",
    "127.0.0.1",
    "all",
    "data",
    "etcd",
    "false",
    "haproxy",
    "host",
    "local",
    "localhost",
    "no",
    "off",
    "on",
    "patroni",
    "postgres",
    "postgresql",
    "primary",
    "replica",
    "replication",
    "true",
    "yes",
    "zookeeper",
];

/// Such values, divided into words, with Latin letters in lower case.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct PrivateWords(BTreeSet<String>);

impl PrivateWords {
    /// Each file has its text, and whether Git ignores it.
    pub fn of<'a>(files: impl IntoIterator<Item = (&'a str, bool)>) -> PrivateWords {
        let mut found = PrivateWords::default();
        let mut public = Vec::new();
        for (text, is_ignored) in files {
            if is_ignored {
                found.0.extend(text.lines().map(value_in).flat_map(words).filter(|word| !is_ordinary(word)));
            } else {
                public.push(text);
            }
        }
        for text in public {
            found.forget(text);
        }
        found
    }

    /// Takes the words of this text for public ones, and their parts too.
    pub fn forget(&mut self, text: &str) {
        if self.0.is_empty() {
            return;
        }
        for word in words(text) {
            for part in word.split(JOINING).chain([word.as_str()]) {
                self.0.remove(part);
            }
        }
    }

    /// Those that a text has.
    pub fn among(&self, text: &str) -> PrivateWords {
        let lower_case = text.to_ascii_lowercase();
        PrivateWords(self.0.iter().filter(|word| places(word, &lower_case).next().is_some()).cloned().collect())
    }

    /// Adds those of other files.
    pub fn add(&mut self, other: PrivateWords) {
        self.0.extend(other.0);
    }

    /// Whether there are none.
    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Masks them in a text.
    pub fn mask(&self, text: &mut String) {
        let lower_case = text.to_ascii_lowercase();
        let mut found: Vec<Range<usize>> = self.0.iter().flat_map(|word| places(word, &lower_case)).collect();
        found.sort_by_key(|place| place.start);

        let mut masked = String::with_capacity(text.len());
        let mut copied = 0;
        for place in found {
            // One word can be a part of another.
            if place.start >= copied {
                masked += &text[copied..place.start];
                masked += MASK;
            }
            copied = copied.max(place.end);
        }
        *text = masked + &text[copied..];
    }
}

/// Where a word stands in a text. A variable can be a part of a name, as in `${APP}-web` or `${APP}db`.
fn places<'a>(word: &'a str, text: &'a str) -> impl Iterator<Item = Range<usize>> + 'a {
    let all = text.match_indices(word).map(|(start, _)| start..start + word.len());
    all.filter(move |place| {
        let is_inside = text[..place.start].ends_with(char::is_alphanumeric)
            || text[place.end..].starts_with(char::is_alphanumeric);
        !is_inside || word.len() >= SHORTEST_INSIDE
    })
}

/// A line without its key. Nothing is made from a comment.
fn value_in(line: &str) -> &str {
    let line = line.trim_start_matches([' ', '\t', '-']).trim_start_matches("export ");
    let line = line.split(" #").next().filter(|line| !line.starts_with('#')).unwrap_or_default();
    let after_key = line.trim_start_matches(|character| !is_separator(character));
    if after_key.starts_with('=') || after_key.starts_with(": ") || after_key.trim_end() == ":" {
        after_key
    } else {
        line
    }
}

fn words(text: &str) -> impl Iterator<Item = String> {
    text.split(is_separator).map(trimmed).filter(|word| !word.is_empty()).map(str::to_ascii_lowercase)
}

fn trimmed(piece: &str) -> &str {
    piece.trim_matches(|character: char| !character.is_alphanumeric())
}

fn is_separator(character: char) -> bool {
    !character.is_alphanumeric() && !JOINING.contains(&character)
}

fn is_ordinary(word: &str) -> bool {
    let is_number = word.len() <= LONGEST_NUMBER && word.chars().all(|character| character.is_ascii_digit());
    is_number || ORDINARY.contains(&word)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_values_that_no_public_file_has_are_masked() {
        let variables = "# the server\nexport HOST=Db.corp.example:5432 # the port\nPIN=123456\nNODE=web\n";
        let settings = "hosts:\n  - ab:2379\nname: all\n";
        let private = PrivateWords::of([(variables, true), (settings, true), ("services: {web: {}}", false)]);
        let mut text = "the HOST of web is `db.corp.example:5432`, name 123456. All hosts: ab-1.conf, abc.".to_owned();
        private.mask(&mut text);
        assert_eq!(text, "the HOST of web is `********:5432`, name ********. All hosts: ********-1.conf, abc.");
    }
}
