//! An entry point of clients: `HOST:PORT`, or a libpq string or URI (PostgreSQL's manual, "Connection Strings").
//! Messages never quote it, because it may contain a password.

use std::collections::BTreeMap;
use std::path::Path;

use super::address::{host_and_port, is_host};
use super::file::absolute;
use super::logins::Logins;
use labrun_deploy::Entry;
use labrun_lab::{Text, text};

const USUAL_PORT: u16 = 5432;
const USED: [&str; 8] = ["host", "port", "dbname", "user", "sslmode", "sslrootcert", "sslcert", "sslkey"];
/// labrun has its own time limits and name, and always looks for the host that takes writes.
const IGNORED: [&str; 3] = ["target_session_attrs", "connect_timeout", "application_name"];
const SSL_MODES: [&str; 6] = ["disable", "allow", "prefer", "require", "verify-ca", "verify-full"];

type Keys = BTreeMap<String, String>;

/// A parsed entry point.
#[derive(Debug)]
pub struct Parsed {
    hosts: Vec<(String, u16)>,
    keys: Keys,
}

/// Parses an entry point.
pub fn parse(text: &str) -> Result<Parsed, Text> {
    let text = text.trim();
    let keys = match text.strip_prefix("postgresql://").or_else(|| text.strip_prefix("postgres://")) {
        Some(rest) => of_uri(rest),
        None if text.contains('=') => labrun_formats::connection::libpq_pairs(text).map(Keys::from_iter),
        None => of_hosts(text),
    };
    let malformed = || {
        text!(
            "нужен ХОСТ:ПОРТ, либо строка или URI libpq с хостами TCP",
            "it must be HOST:PORT, or a libpq string or URI with TCP hosts"
        )
    };
    let keys = keys.ok_or_else(malformed)?;
    if keys.contains_key("password") {
        return Err(text!(
            "здесь не должно быть пароля: используйте PGPASSWORD, .pgpass или password_file",
            "it must not contain a password; use PGPASSWORD, .pgpass or password_file"
        ));
    }
    if let Some(key) = keys.keys().find(|key| !USED.contains(&key.as_str()) && !IGNORED.contains(&key.as_str())) {
        return Err(text!("параметр `{key}` не поддерживается", "the parameter `{key}` is not supported"));
    }
    if keys.get("sslmode").is_some_and(|mode| !SSL_MODES.contains(&mode.as_str())) {
        return Err(text!("sslmode должен быть одним из: {}", "sslmode must be one of: {}", SSL_MODES.join(", ")));
    }
    Ok(Parsed { hosts: hosts(&keys).ok_or_else(malformed)?, keys })
}

impl Parsed {
    /// The entry point with the certificates of the cluster, unless it has its own.
    pub fn entry(self, name: &str, logins: &Logins) -> Result<Entry, Text> {
        let key = |name: &str| self.keys.get(name).map(String::as_str);
        let user = logins.username();
        if let Some(other) = key("user").filter(|other| *other != user) {
            return Err(text!(
                "указан пользователь {other}, а labrun везде входит как {user}",
                "it names the user {other}, but labrun logs in as {user} everywhere"
            ));
        }
        let host = self.hosts.first().map_or("", |(host, _)| host);
        let mut server = logins.sql_with(host, key("sslmode"), key("sslrootcert"));
        // As in libpq, these paths start at the working directory.
        let path = |name: &str| key(name).map(|path| absolute(Path::new("."), Path::new(path)));
        if key("sslcert").is_some() {
            (server.tls.cert, server.tls.key) = (path("sslcert"), path("sslkey"));
        }
        let database = key("dbname").map(str::to_owned);
        Ok(Entry { name: name.to_owned(), hosts: self.hosts, server, database })
    }
}

/// Pairs the hosts with their ports. A single port is that of all hosts.
fn hosts(keys: &Keys) -> Option<Vec<(String, u16)>> {
    let hosts: Vec<&str> = keys.get("host")?.split(',').map(str::trim).collect();
    let port = |text: &str| if text.is_empty() { Some(USUAL_PORT) } else { text.trim().parse().ok() };
    let ports: Vec<u16> = keys.get("port").map_or("", String::as_str).split(',').map(port).collect::<Option<_>>()?;
    let fits = (ports.len() == 1 || ports.len() == hosts.len()) && hosts.iter().all(|host| is_host(host));
    fits.then(|| hosts.into_iter().map(str::to_owned).zip(ports.into_iter().cycle()).collect())
}

/// `HOST:PORT,HOST:PORT`
fn of_hosts(text: &str) -> Option<Keys> {
    let all: Vec<_> = text.split(',').map(|one| host_and_port(one.trim())).collect::<Option<_>>()?;
    let (hosts, ports): (Vec<_>, Vec<_>) =
        all.into_iter().map(|(host, port)| (host, port.unwrap_or(USUAL_PORT).to_string())).unzip();
    Some(Keys::from([("host".to_owned(), hosts.join(",")), ("port".to_owned(), ports.join(","))]))
}

/// `USER@HOSTS/DATABASE?KEY=VALUE&KEY=VALUE`
fn of_uri(text: &str) -> Option<Keys> {
    // A password can contain the characters that end the other parts.
    let (user, text) = text.rsplit_once('@').unwrap_or(("", text));
    if user.contains(':') {
        return Some(Keys::from([("password".to_owned(), String::new())]));
    }
    let (text, query) = text.split_once('?').unwrap_or((text, ""));
    let (hosts, database) = text.split_once('/').unwrap_or((text, ""));
    let mut keys = if hosts.is_empty() { Keys::new() } else { of_hosts(&decoded(hosts)?)? };
    if user.contains(['/', '?']) {
        return None;
    }
    let pairs = query.split('&').filter(|pair| !pair.is_empty()).map(|pair| pair.split_once('='));
    for pair in [Some(("user", user)), Some(("dbname", database))].into_iter().chain(pairs) {
        let (key, value) = pair?;
        if !value.is_empty() {
            keys.insert(decoded(key)?, decoded(value)?);
        }
    }
    Some(keys)
}

/// As in libpq, a `%` without two digits is a mistake.
fn decoded(text: &str) -> Option<String> {
    let bytes = Vec::from_iter(percent_encoding::percent_decode_str(text));
    let is_complete = bytes.len() + 2 * text.matches('%').count() == text.len();
    String::from_utf8(bytes).ok().filter(|_| is_complete)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn all_forms_name_the_same_hosts() {
        for text in [
            "a:5000,[::1]",
            "host=a,::1 port = 5000,5432 dbname='my \\'shop' target_session_attrs=read-write",
            "postgresql://app@a:5000,[::1]/my%20%27shop?sslmode=require",
        ] {
            let parsed = parse(text).unwrap();
            assert_eq!(parsed.hosts, [("a".to_owned(), 5000), ("::1".to_owned(), 5432)], "{text}");
            assert!(parsed.keys.get("dbname").is_none_or(|name| name == "my 'shop"), "{text}");
        }
        assert_eq!(parse("host=a,b port=1").unwrap().hosts, [("a".to_owned(), 1), ("b".to_owned(), 1)]);
    }

    #[test]
    fn a_password_is_refused_and_not_repeated() {
        for text in ["host=a password=hidden", "postgres://me:hidden/?@a/db", "postgres://a/db?password=hidden"] {
            let why = parse(text).unwrap_err();
            assert!(why.en().contains("must not contain a password") && !why.en().contains("hidden"), "{why}");
        }
    }

    #[test]
    fn what_cannot_be_followed_is_refused() {
        for text in ["", "a:x", "host=/run", "host=a,b,c port=1,2", "host='a", "host=a sslmode=on", "host=a service=x"]
        {
            assert!(parse(text).is_err(), "{text}");
        }
    }
}
