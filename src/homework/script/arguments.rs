//! The arguments of a command of psql.

use super::tokens::{end_of_quotes, span};
use super::variables::{Reference, Variables};

#[derive(Default)]
pub(super) struct Arguments {
    /// Without single quotes, and with the values of variables. Double quotes stay.
    pub values: Vec<String>,
    /// The number of their bytes in the script.
    pub length: usize,
    /// Whether one has backquotes, in which psql runs a command of the shell.
    pub needs_shell: bool,
    pub has_open_quote: bool,
}

impl Arguments {
    /// They end with the line, or at the next backslash outside quotes.
    pub(super) fn read(line: &str, variables: &mut Variables) -> Arguments {
        let (mut all, mut rest) = (Arguments::default(), line.trim_ascii_start());
        while !rest.is_empty() && !rest.starts_with('\\') {
            let mut value = String::new();
            while let Some(first) = rest.chars().next().filter(|c| *c != '\\' && !c.is_ascii_whitespace()) {
                let (piece, length) = all.piece(first, rest, variables);
                value += &piece;
                rest = &rest[length..];
            }
            all.values.push(value);
            rest = rest.trim_ascii_start();
        }
        // After two backslashes, the line continues with SQL.
        all.length = line.len() - rest.strip_prefix("\\\\").unwrap_or(rest).len();
        all
    }

    fn piece(&mut self, first: char, text: &str, variables: &mut Variables) -> (String, usize) {
        if let Some(reference) = Reference::at_start(text) {
            let value = variables.expand(&reference).unwrap_or_else(|| text[..reference.length].to_owned());
            return (value, reference.length);
        }
        if !['\'', '"', '`'].contains(&first) {
            return (first.to_string(), first.len_utf8());
        }
        let Some(end) = end_of_quotes(&text[1..], first, first == '\'') else {
            self.has_open_quote = true;
            return (String::new(), text.len());
        };
        self.needs_shell |= first == '`';
        (if first == '\'' { unescaped(&text[1..end]) } else { text[..=end].to_owned() }, end + 1)
    }
}

/// The value of the text between single quotes.
fn unescaped(mut text: &str) -> String {
    let mut bytes = Vec::new();
    while let Some(at) = text.find(['\\', '\'']) {
        bytes.extend(text[..at].bytes());
        let rest = &text[at + 1..];
        let number = |from: usize, radix: u32, most: usize| {
            let end = from + span(&rest[from..], |c| c.is_digit(radix)).min(most);
            (u8::from_str_radix(&rest[from..end], radix).ok().filter(|byte| *byte != 0), end)
        };
        let (byte, length) = match rest.as_bytes() {
            [b'n', ..] => (Some(b'\n'), 1),
            [b't', ..] => (Some(b'\t'), 1),
            [b'r', ..] => (Some(b'\r'), 1),
            [b'b', ..] => (Some(0x08), 1),
            [b'f', ..] => (Some(0x0c), 1),
            [b'0'..=b'7', ..] => number(0, 8, 3),
            [b'x', digit, ..] if digit.is_ascii_hexdigit() => number(1, 16, 2),
            [same @ (b'\\' | b'\''), ..] => (Some(*same), 1),
            _ => (None, 0),
        };
        bytes.extend(byte);
        text = &rest[length..];
    }
    bytes.extend(text.bytes());
    String::from_utf8_lossy(&bytes).into_owned()
}
