//! Texts that shells and Compose process before they use them: variables and quoted words.

use std::collections::HashMap;
use std::ops::Range;

/// The most variables in the default of another one. Each takes a level of recursion.
const MAX_NESTED: usize = 16;
/// The bytes by which a text can grow. Later variables in it stay as written.
const MAX_GROWTH: usize = 1 << 20;

/// The words of a command. A shell's operators and quotes do not belong to them.
pub fn words(command: &str) -> Vec<String> {
    shlex::split(command).unwrap_or_else(|| command.split_whitespace().map(str::to_owned).collect())
}

/// Replaces `$NAME`, `${NAME}` and the forms with a default (`:-`, `-`) or a replacement (`:+`, `+`). `$$` is a dollar
/// sign. A variable without a value stays as written, because it can be set where the project is started (Compose
/// specification, "Interpolation").
pub fn expand(text: &str, value: &impl Fn(&str) -> Option<String>) -> String {
    let mut out = String::new();
    let mut rest = text;
    while let Some(at) = rest.find('$').filter(|_| out.len() <= text.len() + MAX_GROWTH) {
        out.push_str(&rest[..at]);
        let after = &rest[at + 1..];
        let is_name = |c: char| c.is_ascii_alphanumeric() || c == '_';
        let (used, found) = if after.starts_with('$') {
            (1, Some("$".to_owned()))
        } else if let Some(inner) = after.strip_prefix('{') {
            let end = closing(inner).unwrap_or(inner.len());
            ((end + 2).min(after.len()), braced(&inner[..end], value))
        } else {
            let end = after.find(|c| !is_name(c)).unwrap_or(after.len());
            (end, value(&after[..end]))
        };
        out.push_str(&found.unwrap_or_else(|| rest[at..at + 1 + used].to_owned()));
        rest = &after[used..];
    }
    out + rest
}

/// The index of the brace that closes `${`. Defaults can contain variables.
fn closing(text: &str) -> Option<usize> {
    let mut depth = 0;
    text.char_indices().find_map(|(at, c)| match c {
        '{' => {
            depth += 1;
            None
        }
        '}' if depth == 0 => Some(at),
        '}' => {
            depth -= 1;
            None
        }
        _ => None,
    })
}

fn braced(text: &str, value: &impl Fn(&str) -> Option<String>) -> Option<String> {
    let end = text.find(|c: char| !c.is_ascii_alphanumeric() && c != '_').unwrap_or(text.len());
    let (name, form) = text.split_at(end);
    if form.matches("${").count() > MAX_NESTED {
        return None;
    }
    let (empty_counts, form) = form.strip_prefix(':').map_or((true, form), |form| (false, form));
    let set = value(name).filter(|value| empty_counts || !value.is_empty());
    match (form.chars().next(), set) {
        (Some('-'), None) => Some(expand(&form[1..], value)),
        (Some('+'), Some(_)) => Some(expand(&form[1..], value)),
        (Some('+'), None) => Some(String::new()),
        (_, set) => set,
    }
}

/// Whether a text is only the name of a variable.
pub fn is_name(text: &str) -> bool {
    !text.is_empty() && text.chars().all(|c| c.is_ascii_alphanumeric() || c == '_')
}

/// Whether a text contains a variable or an expression whose value is not known.
pub fn is_open(text: &str) -> bool {
    let after_dollar =
        |at: usize| text[at + 1..].starts_with(|c: char| c.is_ascii_alphabetic() || c == '_' || c == '{');
    text.contains("{{")
        || placeholder(text).is_some()
        || (text.contains("%(") && text.contains(")s"))
        || text.match_indices('$').any(|(at, _)| after_dollar(at))
}

/// The first `<NAME>` in a text: an installer or the user replaces it.
pub fn placeholder(text: &str) -> Option<&str> {
    text.match_indices('<').find_map(|(start, _)| {
        let rest = text[start + 1..].trim_start_matches(|c: char| c.is_ascii_alphanumeric() || "_-".contains(c));
        let end = text.len() - rest.len();
        (rest.starts_with('>') && end > start + 2).then(|| &text[start..=end])
    })
}

/// A line of an environment file.
pub struct Assignment {
    pub name: String,
    pub value: String,
    /// Whether the value is in single quotes, so that its variables are not replaced.
    pub is_literal: bool,
    /// Its first line, counted from 1.
    pub line: usize,
    /// Its location.
    pub span: Range<usize>,
}

impl Assignment {
    /// The value that Compose makes of it.
    pub fn expanded(&self, known: &impl Fn(&str) -> Option<String>) -> String {
        if self.is_literal { self.value.clone() } else { expand(&self.value, known) }
    }
}

/// Reads an environment file: lines of `NAME=VALUE` or `NAME: VALUE`, optionally with `export`. A value in quotes can
/// have several lines.
pub fn assignments(text: &str) -> Vec<Assignment> {
    let (mut all, mut next, mut end_of_value) = (Vec::new(), 0, 0);
    for (number, line) in text.split_inclusive('\n').enumerate() {
        let start = next + line.len() - line.trim_start().len();
        next += line.len();
        let (line, span) = (line.trim(), start..start + line.trim().len());
        let pair = line.strip_prefix("export ").unwrap_or(line).split_once(['=', ':']);
        let Some((name, written)) = pair.filter(|_| !line.starts_with('#') && start >= end_of_value) else { continue };
        let written = written.trim_start();
        let (value, is_literal) = match quoted(&text[span.end - written.len()..]) {
            Some((value, rest)) => {
                end_of_value = text.len() - rest.len();
                (value, written.starts_with('\''))
            }
            None => (written.split_once(" #").map_or(written, |(value, _)| value.trim_end()).to_owned(), false),
        };
        all.push(Assignment { name: name.trim().to_owned(), value, is_literal, line: number + 1, span });
    }
    all
}

/// The value in the quotes with which a text starts, and the text after them.
fn quoted(text: &str) -> Option<(String, &str)> {
    let (mut signs, mut value) = (text.chars(), String::new());
    let quote = signs.next().filter(|sign| ['"', '\''].contains(sign))?;
    loop {
        match signs.next()? {
            '\\' => match (quote, signs.next()?) {
                (_, sign) if sign == quote => value.push(sign),
                ('"', 'n') => value.push('\n'),
                ('"', 't') => value.push('\t'),
                ('"', '\\') => value.push('\\'),
                ('"', '$') => value.push_str("$$"),
                (_, sign) => value.extend(['\\', sign]),
            },
            sign if sign == quote => break,
            sign => value.push(sign),
        }
    }
    // In `'a:1','b:2'`, the quotes belong to the value.
    let rest = signs.as_str().trim_start_matches([' ', '\t', '\r']);
    // A quote that is left open would bring the next variables, and so their passwords, into the messages about this one.
    let sets_variable =
        |line: &str| line.trim_start_matches("export ").split_once('=').is_some_and(|(name, _)| is_name(name));
    let is_closed = rest.is_empty() || rest.starts_with(['#', '\n']);
    (is_closed && !text[..text.len() - rest.len()].lines().skip(1).any(sets_variable)).then_some((value, rest))
}

/// The variables of an environment file. The last value of a name counts.
pub fn environment(text: &str) -> HashMap<String, String> {
    assignments(text).into_iter().map(|one| (one.name, one.value)).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn quotes_are_read_as_compose_reads_them() {
        for (written, value) in [
            ("'a\n# b\nc: d' # e", "a\n# b\nc: d"),
            (r#""a\n\"$B\" \$B\\""#, "a\n\"1\" $B\\"),
            (r"'$B\n\'$$'", r"$B\n'$$"),
        ] {
            let all = assignments(&format!("A={written}\nZ=z\n"));
            let values: Vec<_> = all.iter().map(|one| one.expanded(&|_| Some("1".to_owned()))).collect();
            assert_eq!(values, [value, "z"]);
        }
        assert_eq!(environment("HOST=\"a\nPASSWORD=b\"\n")["HOST"], "\"a");
    }

    #[test]
    fn variables_are_replaced_in_every_form() {
        let value = |name: &str| match name {
            "A" => Some("1".to_owned()),
            "EMPTY" => Some(String::new()),
            _ => None,
        };
        for (text, expected) in [
            ("x$A-${A}y", "x1-1y"),
            ("${B:-2}${B-3}${A:-4}", "231"),
            ("${EMPTY:-5}${EMPTY-6}", "5"),
            ("${A:+7}${B:+8}", "7"),
            ("${B:-${A}}", "1"),
            ("$$A ${B} $B", "$A ${B} $B"),
            ("я${A", "я1"),
            ("${A:?must be set}", "1"),
            ("end$", "end$"),
        ] {
            assert_eq!(expand(text, &value), expected, "{text}");
        }
    }

    #[test]
    fn a_text_stops_growing_at_the_limit() {
        let expanded = expand(&"$A".repeat(10_000), &|_| Some("x".repeat(1000)));
        assert!(expanded.len() < 2 * MAX_GROWTH && expanded.ends_with("$A"));
    }

    #[test]
    fn environment_files_are_read() {
        let read = environment("# a\nA=1 # one\nexport B='x # y'\nC=\"2\"\n\nD\n E = 3 \nF='a:1','b:2'\n");
        let mut read: Vec<_> = read.into_iter().collect();
        read.sort();
        let pairs = [("A", "1"), ("B", "x # y"), ("C", "2"), ("E", "3"), ("F", "'a:1','b:2'")];
        assert_eq!(read, pairs.map(|(name, value)| (name.to_owned(), value.to_owned())));
    }

    #[test]
    fn a_quoted_command_is_one_word() {
        assert_eq!(words("sh -c \"sleep 5 && patroni /a.yml\""), ["sh", "-c", "sleep 5 && patroni /a.yml"]);
        assert_eq!(words("echo 'open"), ["echo", "'open"]);
    }

    #[test]
    fn a_text_with_an_unknown_variable_is_open() {
        let texts = ["a", "${A}", "x$A", "{{ a }}", "pa$$", "5$", "$1", "%(A)s"];
        assert_eq!(texts.map(is_open), [false, true, true, true, false, false, false, true]);
    }
}
