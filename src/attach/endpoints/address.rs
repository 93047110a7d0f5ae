//! The address of a server: `HOST:PORT`, for HTTP optionally after `https://` or `http://`.

use std::net::{SocketAddr, ToSocketAddrs};

use labrun_lab::{Text, text};

/// An address whose name is not resolved yet.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Address {
    /// A name or an IP address, without brackets.
    pub host: String,
    /// The port.
    pub port: u16,
    /// What the scheme says, if there is one.
    pub is_encrypted: Option<bool>,
}

impl Address {
    /// Parses an address. The path of a URL is ignored, since Patroni's `api_url` has one.
    pub fn parse(text: &str) -> Result<Address, Text> {
        if text.contains('@') {
            return Err(text!(
                "в адресе не должно быть имени пользователя и пароля",
                "an address must not contain a user or a password"
            ));
        }
        let (is_encrypted, usual_port, rest) = match text.split_once("://") {
            Some(("https", rest)) => (Some(true), Some(443), rest.split('/').next().unwrap_or(rest)),
            Some(("http", rest)) => (Some(false), Some(80), rest.split('/').next().unwrap_or(rest)),
            _ => (None, None, text),
        };
        let (host, port) =
            host_and_port(rest).and_then(|(host, port)| Some((host, port.or(usual_port)?))).ok_or_else(|| {
                text!("`{text}` — не адрес вида ХОСТ:ПОРТ", "cannot resolve `{text}`: it is not HOST:PORT")
            })?;
        Ok(Address { host, port, is_encrypted })
    }

    /// Parses the address of a server that does not use HTTP.
    pub fn without_scheme(text: &str) -> Result<Address, Text> {
        Some(Address::parse(text)?).filter(|address| address.is_encrypted.is_none()).ok_or_else(|| {
            text!("вместо `{text}` здесь нужен просто ХОСТ:ПОРТ", "write only HOST:PORT instead of `{text}`")
        })
    }

    /// The first address of the host, preferably IPv4.
    pub fn resolve(&self) -> Result<SocketAddr, Text> {
        let host = &self.host;
        let found = (host.as_str(), self.port)
            .to_socket_addrs()
            .map_err(|error| text!("не удалось найти хост `{host}`: {error}", "cannot resolve `{host}`: {error}"))?;
        found
            .min_by_key(|address| !address.is_ipv4())
            .ok_or_else(|| text!("у `{host}` нет адреса", "`{host}` has no address"))
    }
}

/// Splits `HOST`, `HOST:PORT`, `[IPV6]` or `[IPV6]:PORT`.
pub fn host_and_port(text: &str) -> Option<(String, Option<u16>)> {
    let (host, rest) = match text.strip_prefix('[') {
        Some(rest) => rest.split_once(']')?,
        None => text.split_at(text.rfind(':').unwrap_or(text.len())),
    };
    let port = if rest.is_empty() { None } else { Some(rest.strip_prefix(':')?.parse().ok()?) };
    is_host(host).then(|| (host.to_owned(), port))
}

/// Whether a text can be the name or IP address of a host.
pub fn is_host(text: &str) -> bool {
    !text.is_empty() && !text.starts_with('-') && text.chars().all(|c| c.is_alphanumeric() || "-._:%".contains(c))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_scheme_decides_about_tls() {
        let of = |text: &str| Address::parse(text).map(|at| (at.host, at.port, at.is_encrypted));
        assert_eq!(of("db1:8008"), Ok(("db1".into(), 8008, None)));
        assert_eq!(of("https://db1:8008/patroni"), Ok(("db1".into(), 8008, Some(true))));
        assert_eq!(of("http://[::1]"), Ok(("::1".into(), 80, Some(false))));
        for bad in ["db1", "db1:x", ":1", "ftp://db1:1", "db1:70000", "-oProxyCommand:1", "[::1]1"] {
            assert!(of(bad).is_err(), "{bad}");
        }
        assert!(!of("http://me:hidden@db1:1").unwrap_err().en().contains("hidden"));
        assert!(Address::without_scheme("https://db1:5432").is_err());
    }
}
