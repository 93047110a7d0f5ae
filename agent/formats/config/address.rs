//! Addresses: where the node listens, and how others reach it.

use std::net::Ipv6Addr;

use super::Error;
use super::reader::Reader;

/// One or more hosts, and a port.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Address {
    pub host: String,
    pub port: u16,
}

pub(super) fn bracketed(host: &str) -> String {
    if host.contains(':') { format!("[{host}]") } else { host.to_owned() }
}

/// Parses `host:port`, several hosts with one port, or a host without port. An IPv6 address needs no brackets: as in
/// Patroni, its last part is then the port, if the rest is still an address.
pub(super) fn address(text: &str, default_port: u16) -> Option<Address> {
    let parse = |hosts: &str, port: u16| {
        let bare = |host: &str| host.trim().trim_start_matches('[').trim_end_matches(']').to_owned();
        let hosts: Vec<_> = hosts.split(',').map(bare).collect();
        let is_host = |host: &String| !host.is_empty() && (!host.contains(':') || host.parse::<Ipv6Addr>().is_ok());
        hosts.iter().all(is_host).then(|| Address { host: hosts.join(","), port })
    };
    let with_port = text.trim().rsplit_once(':').and_then(|(hosts, port)| parse(hosts, port.parse().ok()?));
    with_port.or_else(|| parse(text, default_port))
}

/// `listen` and `connect_address` of PostgreSQL.
pub(super) fn of_postgresql(r: &Reader) -> Result<(Address, Address), Error> {
    with_connect_address(r, "postgresql", r.address(&["postgresql", "listen"], 5432)?, 5432)
}

/// `listen` and `connect_address` of the REST API. An empty host means all addresses, like `*`.
pub(super) fn of_restapi(r: &Reader) -> Result<(Address, Address), Error> {
    let path = ["restapi", "listen"];
    let text = r.text(&path)?;
    if text.as_ref().is_some_and(|text| !text.contains(':')) {
        return Err(r.wrong(&path, "must be host:port"));
    }
    let listen = match text.and_then(|text| text.trim().strip_prefix(':')?.parse().ok()) {
        Some(port) => Some(Address { host: "*".into(), port }),
        None => r.address(&path, 8008)?,
    };
    with_connect_address(r, "restapi", listen, 8008)
}

/// The default for `connect_address` is the first host of `listen`, unless that means all addresses.
fn with_connect_address(
    r: &Reader,
    section: &str,
    listen: Option<Address>,
    default_port: u16,
) -> Result<(Address, Address), Error> {
    let listen = listen.unwrap_or(Address { host: "127.0.0.1".into(), port: default_port });
    if let Some(connect) = r.address(&[section, "connect_address"], listen.port)? {
        return Ok((listen, connect));
    }
    let first = listen.host.split(',').next().unwrap_or_default();
    if matches!(first, "*" | "0.0.0.0" | "::") {
        let reason = format!("is missing, and cannot be derived from `listen: {}`", listen.host);
        return Err(r.wrong(&[section, "connect_address"], &reason));
    }
    let connect = Address { host: first.to_owned(), port: listen.port };
    Ok((listen, connect))
}

#[cfg(test)]
mod tests {
    use super::super::read;
    use super::*;

    const REFERENCE: &str = include_str!("../../tests/data/postgres0.yml");

    #[test]
    fn ipv6_addresses_can_be_written_with_and_without_brackets() {
        for (text, host, port) in [
            ("[fd00::1]:6000", "fd00::1", 6000),
            ("fd00::1:6000", "fd00::1", 6000),
            ("::1:6000", "::1", 6000),
            (":::6000", "::", 6000),
            ("[::1], [fd00::1],10.0.0.1:6000", "::1,fd00::1,10.0.0.1", 6000),
            ("[fd00::1:2]", "fd00::1:2", 1),
            ("::1", "::1", 1),
            ("*:6000", "*", 6000),
            ("db", "db", 1),
        ] {
            assert_eq!(address(text, 1), Some(Address { host: host.into(), port }), "{text}");
        }
        for text in ["db:port", "db:70000", ":6000", "a:b:c", "a,:1"] {
            assert_eq!(address(text, 1), None, "{text}");
        }
        let (config, _) = read("f", &REFERENCE.replace("pg-master:", "fd00::1:"), []).unwrap();
        assert_eq!(config.conn_url(), "postgres://[fd00::1]:5432/postgres");
        assert_eq!(config.api_url(), "http://[fd00::1]:8008/patroni");
    }

    #[test]
    fn the_rest_api_listens_on_all_addresses_if_the_host_is_empty() {
        let text = REFERENCE.replace("listen: 0.0.0.0:8008", "listen: ':8009'");
        assert_eq!(read("f", &text, []).unwrap().0.restapi.listen, Address { host: "*".into(), port: 8009 });
        let unreachable = text.replace("connect_address: pg-master:8008", "connect_address: ':8009'");
        assert!(read("f", &unreachable, []).unwrap_err().to_string().contains("`restapi.connect_address` must be"));
    }

    #[test]
    fn connect_address_defaults_to_listen_unless_that_is_a_wildcard() {
        let text = REFERENCE.replace("  connect_address: pg-master:5432\n", "");
        assert!(read("f", &text, []).unwrap_err().to_string().contains("postgresql.connect_address"));
        let text = text.replace("listen: 0.0.0.0:5432", "listen: 127.0.0.5,10.0.0.1:6000");
        assert_eq!(read("f", &text, []).unwrap().0.conn_url(), "postgres://127.0.0.5:6000/postgres");
    }
}
