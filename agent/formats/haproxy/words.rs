//! Splits haproxy.cfg into words (HAProxy's Configuration Manual, section 2.2, "Quoting and escaping").

use std::ops::Range;

/// A word with its location.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Word {
    /// The word without quotes and escapes.
    pub text: String,
    /// The bytes in the file, with quotes.
    pub span: Range<usize>,
}

/// The words of each line. Empty lines and comments are left out. `expand` replaces an environment
/// variable, as in `${HOST}`, with its value.
pub fn lines(text: &str, expand: &impl Fn(&str) -> String) -> impl Iterator<Item = Vec<Word>> {
    // HAProxy rejects a byte order mark. The lines after it are checked nevertheless.
    let body = text.strip_prefix('\u{feff}').unwrap_or(text);
    let mut next = text.len() - body.len();
    body.split_inclusive('\n').filter_map(move |line| {
        let begin = next;
        next += line.len();
        let words = words(line, begin, expand);
        (!words.is_empty()).then_some(words)
    })
}

/// The words of a line that starts at the byte `begin`.
fn words(line: &str, begin: usize, expand: &impl Fn(&str) -> String) -> Vec<Word> {
    let mut words = Vec::new();
    let mut word: Option<Word> = None;
    let mut quote = None;
    let mut chars = line.char_indices();
    while let Some((at, c)) = chars.next() {
        if quote.is_none() && (c.is_whitespace() || c == '#') {
            words.extend(word.take());
            if c == '#' {
                break;
            }
            continue;
        }
        let word = word.get_or_insert_with(|| Word { text: String::new(), span: begin + at..begin + at });
        match (c, quote) {
            ('\'' | '"', None) => quote = Some(c),
            (c, Some(open)) if c == open => quote = None,
            ('\\', None | Some('"')) => word.text.extend(chars.next().map(|(_, escaped)| match escaped {
                'r' => '\r',
                'n' => '\n',
                't' => '\t',
                other => other,
            })),
            // Variables are only used in double quotes. One without a known value is not replaced.
            ('$', Some('"')) => {
                let used = variable_at(&line[at..]);
                word.text.push_str(&expand(used));
                for _ in used.chars().skip(1) {
                    chars.next();
                }
            }
            (c, _) => word.text.push(c),
        }
        word.span.end = begin + chars.offset();
    }
    words.extend(word);
    words
}

/// The variable at the start of a text: `$NAME` or `${NAME}`.
fn variable_at(text: &str) -> &str {
    let end = match text.strip_prefix("${") {
        Some(inner) => inner.find('}').map_or(text.len(), |end| end + 3),
        None => 1 + text[1..].find(|c: char| !c.is_ascii_alphanumeric() && c != '_').unwrap_or(text.len() - 1),
    };
    &text[..end]
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn words_are_split_like_haproxy_does() {
        let text = "  a b#comment\n# only a comment\n\n\tx 'y # z'w \"q\\\" r\" s\\ t # u\n";
        let lines: Vec<Vec<Word>> = lines(text, &str::to_owned).collect();
        let texts: Vec<Vec<&str>> =
            lines.iter().map(|line| line.iter().map(|word| word.text.as_str()).collect()).collect();
        assert_eq!(texts, [vec!["a", "b"], vec!["x", "y # zw", "q\" r", "s t"]]);
        let shown: Vec<&str> = lines[1].iter().map(|word| &text[word.span.clone()]).collect();
        assert_eq!(shown, ["x", "'y # z'w", "\"q\\\" r\"", "s\\ t"]);
    }

    #[test]
    fn variables_are_replaced_in_double_quotes() {
        let value = |used: &str| if used == "$A" || used == "${A}" { "1".to_owned() } else { used.to_owned() };
        let line = lines("x \"$A:${A}-${B-2}\" \"${C}\" $A '$A'\n", &value).next().unwrap();
        let texts: Vec<&str> = line.iter().map(|word| word.text.as_str()).collect();
        assert_eq!(texts, ["x", "1:1-${B-2}", "${C}", "$A", "$A"]);
    }
}
