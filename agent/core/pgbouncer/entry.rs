//! An entry of the section `[databases]`: its connection string, and how it is pointed to another server.

use std::fmt;
use std::ops::Range;
use std::path::PathBuf;

const DEFAULT_PORT: u16 = 5432;
/// The beginning of the comment above an entry.
const MARK: &str = "; labrun-agent route: ";
const FOLLOWS: &str = "follows the leader of ";
const STAYS: &str = "stays";

/// The host and port of a server.
#[derive(Debug, Clone, PartialEq, Eq, Hash)]
pub struct Address {
    pub host: String,
    pub port: u16,
}

impl Address {
    /// Host names are compared without regard to case.
    pub fn new(host: &str, port: u16) -> Address {
        Address { host: host.to_ascii_lowercase(), port }
    }

    /// Whether it is one host name or IP address. Only such a text is written to a file: it comes from the store.
    pub fn is_plain(&self) -> bool {
        !self.host.is_empty() && self.host.chars().all(|c| c.is_ascii_alphanumeric() || ".-_:%".contains(c))
    }
}

impl fmt::Display for Address {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.host.contains(':') {
            true => write!(f, "[{}]:{}", self.host, self.port),
            false => write!(f, "{}:{}", self.host, self.port),
        }
    }
}

/// The comment above an entry. The address alone does not tell what a pool is for: a pool for reads names the leader
/// after a switchover, and one for writes may name a node that has left the cluster.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Mark {
    /// It is pointed to the leader of this cluster. This holds only while the entry has this address, so that a user
    /// can point it elsewhere.
    Follows { scope: String, address: String },
    /// It names its server on purpose.
    Stays,
}

impl Mark {
    pub fn follows(scope: &str, address: &Address) -> Mark {
        Mark::Follows { scope: scope.replace(char::is_control, " "), address: address.to_string() }
    }

    pub(super) fn parse(line: &str) -> Option<Mark> {
        let text = line.trim().strip_prefix(MARK)?;
        if text == STAYS {
            return Some(Mark::Stays);
        }
        let (scope, address) = text.strip_prefix(FOLLOWS)?.rsplit_once(" at ")?;
        Some(Mark::Follows { scope: scope.to_owned(), address: address.to_owned() })
    }
}

impl fmt::Display for Mark {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Mark::Follows { scope, address } => write!(f, "{MARK}{FOLLOWS}{scope} at {address}"),
            Mark::Stays => write!(f, "{MARK}{STAYS}"),
        }
    }
}

/// An entry of the section `[databases]`. It has no `Debug`, because it can contain a password.
#[derive(Clone)]
pub struct Pool {
    pub name: String,
    pub file: PathBuf,
    /// The index of its line.
    pub line: usize,
    pub mark: Option<Mark>,
    pub(super) options: Vec<Pair>,
}

impl Pool {
    /// As in PgBouncer, the last value counts.
    pub fn option(&self, key: &str) -> Option<&str> {
        self.options.iter().rfind(|pair| pair.key == key).map(|pair| pair.value.as_str())
    }

    /// Its server; `None` for a Unix socket and for a list of hosts.
    pub fn address(&self) -> Option<Address> {
        let port = self.option("port").map_or(Some(DEFAULT_PORT), |port| port.parse().ok())?;
        Some(Address::new(self.option("host")?, port)).filter(Address::is_plain)
    }
}

/// `key=value` in a connection string.
#[derive(Clone)]
pub(super) struct Pair {
    key: String,
    value: String,
    /// The place of the value in its line, with its quotes.
    span: Range<usize>,
}

/// Splits `NAME = VALUE` into the name and the place of the value.
pub(super) fn assignment(line: &str) -> Option<(&str, Range<usize>)> {
    let text = line.trim_start();
    let (name, rest) = match text.chars().next()? {
        quote @ ('\'' | '"') => text[1..].split_once(quote)?,
        _ => text.split_at(text.find(|c: char| c == '=' || c.is_whitespace())?),
    };
    let value = rest.trim_start().strip_prefix('=')?.trim_start();
    let start = line.len() - value.len();
    Some((name, start..start + value.trim_end().len()))
}

/// Parses the connection string at `span` of the line; `None` if PgBouncer would reject it.
pub(super) fn pairs(line: &str, span: Range<usize>) -> Option<Vec<Pair>> {
    let mut pairs = Vec::new();
    let mut rest = line[span.clone()].trim_start();
    while !rest.is_empty() {
        let (key, after) = rest.split_once('=')?;
        let after = after.trim_start();
        let (value, length) = match after.strip_prefix('\'') {
            Some(quoted) => unquoted(quoted)?,
            None => after.split(' ').next().map(|word| (word.to_owned(), word.len()))?,
        };
        let start = span.end - after.len();
        pairs.push(Pair { key: key.trim().to_owned(), value, span: start..start + length });
        rest = after[length..].trim_start();
    }
    Some(pairs)
}

/// The value that follows an opening quote, and its length with both quotes.
fn unquoted(text: &str) -> Option<(String, usize)> {
    let mut end = 0;
    loop {
        end += text[end..].find('\'')?;
        if !text[end + 1..].starts_with('\'') {
            return Some((text[..end].replace("''", "'"), end + 2));
        }
        end += 2;
    }
}

/// Gives each pool of this file its mark, and its address if there is one. All other bytes stay as they are. `None` if
/// an entry is not UTF-8, or an address is not [plain](Address::is_plain).
pub fn rewrite(text: &[u8], changes: &[(&Pool, Mark, Option<&Address>)]) -> Option<Vec<u8>> {
    let mut result = Vec::with_capacity(text.len());
    for (index, line) in text.split_inclusive(|byte| *byte == b'\n').enumerate() {
        if changes.iter().any(|(pool, ..)| pool.line == index + 1 && pool.mark.is_some()) {
            continue;
        }
        let Some((pool, mark, address)) = changes.iter().find(|(pool, ..)| pool.line == index) else {
            result.extend(line);
            continue;
        };
        let line = std::str::from_utf8(line).ok()?;
        let indent = &line[..line.len() - line.trim_start().len()];
        let end = if line.ends_with("\r\n") { "\r\n" } else { "\n" };
        let line = address.map_or_else(|| Some(line.to_owned()), |address| pointed(line, pool, address))?;
        result.extend(format!("{indent}{mark}{end}{line}").into_bytes());
    }
    Some(result)
}

fn pointed(line: &str, pool: &Pool, address: &Address) -> Option<String> {
    let mut line = address.is_plain().then(|| line.to_owned())?;
    let needs_port = pool.option("port").is_none() && address.port != DEFAULT_PORT;
    for pair in pool.options.iter().rev() {
        let value = match pair.key.as_str() {
            "host" if needs_port => format!("{} port={}", address.host, address.port),
            "host" => address.host.clone(),
            "port" => address.port.to_string(),
            _ => continue,
        };
        line.get(pair.span.clone())?;
        line.replace_range(pair.span.clone(), &value);
    }
    Some(line)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::pgbouncer::ini::tests::parsed;

    fn moved(text: &[u8], address: &Address) -> Option<Vec<u8>> {
        let configuration = parsed(text);
        rewrite(text, &[(&configuration.pools[0], Mark::follows("shop", address), Some(address))])
    }

    #[test]
    fn only_the_address_and_the_mark_change() {
        let text =
            b"; caf\xe9\r\n[databases]\r\n  app = password='it''s host=x' host = 'a' port=1 user=u \r\nb = host=a";
        let once = moved(text, &Address::new("b", 2)).unwrap();
        let expected = b"; caf\xe9\r\n[databases]\r\n  ; labrun-agent route: follows the leader of shop at b:2\r\n  \
            app = password='it''s host=x' host = b port=2 user=u \r\nb = host=a";
        assert_eq!(once, expected);
        assert_eq!(parsed(&once).pools[0].option("password"), Some("it's host=x"));
        assert_eq!(moved(&moved(&once, &Address::new("c", 3)).unwrap(), &Address::new("b", 2)).unwrap(), once);
    }

    #[test]
    fn a_port_is_added_only_if_it_is_not_the_default() {
        let last_line = |port| {
            let text = moved(b"[databases]\n* = host=a pool_size=5", &Address::new("::1", port)).unwrap();
            String::from_utf8(text).unwrap().lines().last().unwrap().to_owned()
        };
        assert_eq!(last_line(5432), "* = host=::1 pool_size=5");
        assert_eq!(last_line(5433), "* = host=::1 port=5433 pool_size=5");
    }

    #[test]
    fn an_address_from_the_store_cannot_add_options() {
        for host in ["a user=postgres", "a\n[pgbouncer]", "a,b", "/tmp", "'", ""] {
            assert_eq!(moved(b"[databases]\napp = host=a", &Address::new(host, 1)), None, "{host}");
        }
    }
}
