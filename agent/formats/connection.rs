//! Where a URL or a libpq connection string leads. General URL libraries refuse what Patroni writes, such as a database with
//! a space in its name, and tokio-postgres lacks keys such as `sslrootcert`.

use std::fmt;

/// libpq's `port`: one for all hosts, or one for each.
#[derive(Debug, Clone, PartialEq, Eq, Hash)]
pub struct Ports {
    first: u16,
    /// Empty if all hosts have the first one.
    others: Vec<u16>,
}

impl Ports {
    /// Reads `5432` or `5432,5433`.
    pub fn parse(text: &str) -> Option<Ports> {
        let mut ports = text.split(',').map(|port| port.trim().parse().ok().filter(|port| *port > 0));
        let first = ports.next()??;
        let mut others: Vec<u16> = ports.collect::<Option<_>>()?;
        if others.iter().all(|port| *port == first) {
            others.clear();
        }
        Some(Ports { first, others })
    }

    /// Whether libpq accepts them for so many hosts.
    pub fn fits(&self, hosts: usize) -> bool {
        self.others.is_empty() || self.others.len() + 1 == hosts
    }

    /// Each of the hosts, which are separated by commas, with its port.
    pub fn with_hosts<'a>(&self, hosts: &'a str) -> Vec<(&'a str, u16)> {
        let ports = [self.first].into_iter().chain(self.others.iter().copied()).cycle();
        hosts.split(',').map(str::trim).zip(ports).collect()
    }
}

impl From<u16> for Ports {
    fn from(port: u16) -> Ports {
        Ports { first: port, others: Vec::new() }
    }
}

impl fmt::Display for Ports {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}", self.first)?;
        self.others.iter().try_for_each(|port| write!(f, ",{port}"))
    }
}

/// The host of a URL, without brackets, and its port if it has one. `None` if the host is missing or the port is invalid.
pub fn host_and_port(url: &str) -> Option<(&str, Option<u16>)> {
    let authority = url.split_once("://")?.1.split(['/', '?']).next()?;
    let server = authority.rsplit_once('@').map_or(authority, |(_, server)| server);
    let (host, port) = match server.rsplit_once(':') {
        // The last colon of `[::1]` is part of the address.
        Some((host, port)) if !port.ends_with(']') => (host, Some(port.parse().ok()?)),
        _ => (server, None),
    };
    let host = host.trim_matches(['[', ']']);
    if host.is_empty() { None } else { Some((host, port)) }
}

/// The keys and values of `KEY=VALUE KEY = 'A VALUE'`. `None` if libpq would refuse the text.
pub fn libpq_pairs(text: &str) -> Option<Vec<(String, String)>> {
    let mut pairs = Vec::new();
    let mut rest = text.trim_start();
    while !rest.is_empty() {
        let (key, after_key) = rest.split_once('=')?;
        let key = key.trim_end();
        // Callers name unknown keys in messages, and anything else may be a part of a password.
        if !key.chars().all(|c| c.is_ascii_lowercase() || c == '_') {
            return None;
        }
        let (value, after_value) = split_value(after_key.trim_start())?;
        pairs.push((key.to_owned(), value));
        rest = after_value.trim_start();
    }
    Some(pairs)
}

/// The value at the start of the text, and what follows it.
fn split_value(text: &str) -> Option<(String, &str)> {
    let is_quoted = text.starts_with('\'');
    let mut chars = text.strip_prefix('\'').unwrap_or(text).chars();
    let mut value = String::new();
    loop {
        match chars.next() {
            None if is_quoted => return None,
            Some('\\') => value.push(chars.next()?),
            Some('\'') if is_quoted => break,
            Some(c) if is_quoted || !c.is_whitespace() => value.push(c),
            _ => break,
        }
    }
    Some((value, chars.as_str()))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_url_has_a_host_and_may_have_a_port() {
        assert_eq!(host_and_port("postgres://me@db:5433/my shop?a=b:c"), Some(("db", Some(5433))));
        assert_eq!(host_and_port("http://[::1]/patroni"), Some(("::1", None)));
        for invalid in ["db:5433", "http://:80", "http://db:port"] {
            assert_eq!(host_and_port(invalid), None, "{invalid}");
        }
    }

    #[test]
    fn quotes_and_spaces_are_read_as_in_libpq() {
        let expected = [("a", "x y"), ("b", "c d"), ("e", "")].map(|(key, value)| (key.to_owned(), value.to_owned()));
        assert_eq!(libpq_pairs(r" a='x y' b = c\ d e=''").unwrap(), expected);
        for invalid in ["a='x", "a", "password=two words a=b"] {
            assert_eq!(libpq_pairs(invalid), None, "{invalid}");
        }
    }
}
