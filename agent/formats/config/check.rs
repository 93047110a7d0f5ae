//! `--validate-config`: checks a configuration that could be parsed, like Patroni's validator. This includes the
//! machine: addresses, programs and the data directory.

use std::net::{TcpStream, ToSocketAddrs};
use std::path::Path;
use std::process::Command;
use std::time::Duration;

use serde_json::Value;

use super::address::bracketed;
use super::reader::Reader;
use super::{Address, Config, CrossSite, Error, cross_site, dcs, dynamic};

/// The time limit for connecting to a server.
const CONNECT_TIMEOUT: Duration = Duration::from_secs(2);

/// Hosts that refer to a different machine on each node.
const LOCAL_HOSTS: [&str; 5] = ["127.0.0.1", "0.0.0.0", "*", "::1", "localhost"];

/// Programs that the agent runs.
const PROGRAMS: [&str; 5] = ["postgres", "initdb", "pg_controldata", "pg_basebackup", "pg_rewind"];

/// Returns all errors. With `ignore_listen_port`, ports that are in use are accepted.
pub(super) fn check(r: &Reader, config: &Config, ignore_listen_port: bool) -> Vec<Error> {
    let mut wrong = Vec::new();
    for (section, connect, listen) in [
        ("restapi", &config.restapi.connect_address, &config.restapi.listen),
        ("postgresql", &config.connect_address, &config.listen),
    ] {
        if r.get(&[section, "connect_address"]).is_some() && LOCAL_HOSTS.contains(&connect.host.as_str()) {
            let reason = format!(
                "must not contain {}: on other nodes this address means the node itself",
                LOCAL_HOSTS.join(", ")
            );
            wrong.push(r.wrong(&[section, "connect_address"], &reason));
        }
        if !ignore_listen_port && is_in_use(listen) {
            wrong.push(r.wrong(&[section, "listen"], &format!("port {} is already in use", listen.port)));
        }
    }
    for host in config.dcs.hosts().iter().filter(|host| !connects(host)) {
        wrong.push(r.wrong(&dcs::servers(r), &format!("{host} is not reachable")));
    }
    if config.authentication.replication.username.is_empty() || r.get(&SUPERUSER).is_none() {
        wrong.push(r.wrong(&SUPERUSER, "is missing"));
    }
    wrong.extend(values(r));
    wrong.extend(missing_site(r, config));
    wrong.extend(super::misread::lost_passwords(r));
    wrong.extend(tags(r));
    wrong.extend(programs(r, config));
    wrong.extend(data_directory(config).map(|reason| r.wrong(&["postgresql", "data_dir"], &reason)));
    wrong
}

const SUPERUSER: [&str; 4] = ["postgresql", "authentication", "superuser", "username"];

fn is_in_use(address: &Address) -> bool {
    let hosts = address.host.split(',').map(|host| if host.trim() == "*" { "0.0.0.0" } else { host.trim() });
    hosts.into_iter().any(|host| connects(&format!("{}:{}", bracketed(host), address.port)))
}

fn connects(authority: &str) -> bool {
    let found = authority.to_socket_addrs().into_iter().flatten();
    found.into_iter().any(|address| TcpStream::connect_timeout(&address, CONNECT_TIMEOUT).is_ok())
}

/// Values in `bootstrap.dcs` and in the node's `postgresql` section that would have no effect.
pub(super) fn values(r: &Reader) -> Vec<Error> {
    let map = |path: &[&str]| r.get(path).and_then(Value::as_object);
    let cluster = map(&["bootstrap", "dcs"]).map(dynamic::mistakes).unwrap_or_default();
    let own = map(&["postgresql"]).map(dynamic::local_mistakes).unwrap_or_default();
    let cluster = cluster.into_iter().map(|mistake| mistake.below("dcs").below("bootstrap"));
    let all = cluster.chain(own.into_iter().map(|mistake| mistake.below("postgresql")));
    all.map(|mistake| r.wrong(&mistake.path.iter().map(String::as_str).collect::<Vec<_>>(), &mistake.reason)).collect()
}

/// A leader without `site` cannot follow `synchronous_cross_site`.
fn missing_site(r: &Reader, config: &Config) -> Option<Error> {
    let needs_site = CrossSite::written_in(&config.bootstrap.dcs) != CrossSite::Any;
    if !needs_site || config.site.is_some() {
        return None;
    }
    Some(r.wrong(&["bootstrap", "dcs", cross_site::KEY], "needs `site` on every node, but this one has none"))
}

fn tags(r: &Reader) -> Vec<Error> {
    let mut wrong = Vec::new();
    for tag in ["nofailover", "noloadbalance", "clonefrom", "nosync", "nostream"] {
        if r.get(&["tags", tag]).is_some_and(|value| !value.is_boolean()) {
            wrong.push(r.wrong(&["tags", tag], "must be true or false"));
        }
    }
    for tag in ["failover_priority", "sync_priority"] {
        if r.get(&["tags", tag]).is_some_and(|value| value.as_u64().is_none()) {
            wrong.push(r.wrong(&["tags", tag], "must be 0 or a positive number"));
        }
    }
    for (flag, priority) in [("nofailover", "failover_priority"), ("nosync", "sync_priority")] {
        if r.get(&["tags", flag]).is_some() && r.get(&["tags", priority]).is_some() {
            wrong.push(r.wrong(&["tags", priority], &format!("cannot be combined with `{flag}`")));
        }
    }
    wrong
}

fn programs(r: &Reader, config: &Config) -> Vec<Error> {
    let path: &[&str] = if config.bin_dir.is_some() { &["postgresql", "bin_dir"] } else { &["postgresql"] };
    let missing = PROGRAMS.iter().filter(|name| !is_there(&config.program(name)));
    missing
        .map(|name| r.wrong(path, &format!("does not contain the program `{}`", config.program(name).display())))
        .collect()
}

fn is_there(program: &Path) -> bool {
    use std::os::unix::fs::PermissionsExt;
    let runs = |path: &Path| path.metadata().is_ok_and(|m| m.is_file() && m.permissions().mode() & 0o111 != 0);
    if program.components().count() > 1 {
        return runs(program);
    }
    let path = std::env::var_os("PATH").unwrap_or_default();
    std::env::split_paths(&path).any(|dir| runs(&dir.join(program)))
}

/// What is wrong with the data directory.
fn data_directory(config: &Config) -> Option<String> {
    let dir = &config.data_dir;
    if dir.exists() && !dir.is_dir() {
        return Some("is not a directory".into());
    }
    let is_empty = std::fs::read_dir(dir).map_or(true, |mut entries| entries.next().is_none());
    if is_empty {
        return None;
    }
    let Ok(version) = std::fs::read_to_string(dir.join("PG_VERSION")) else {
        return Some("doesn't look like a valid data directory".into());
    };
    if !dir.join("pg_wal").is_dir() {
        return Some("is not empty, but doesn't contain \"pg_wal\" directory".into());
    }
    let output = Command::new(config.program("postgres")).arg("--version").output().ok()?;
    let words = String::from_utf8_lossy(&output.stdout).into_owned();
    let installed = words.split_whitespace().find(|word| word.starts_with(|c: char| c.is_ascii_digit()))?;
    let (version, major) = (version.trim(), installed.split(|c: char| !c.is_ascii_digit()).next()?);
    (version != major)
        .then(|| format!("belongs to PostgreSQL {version}, but the programs in `bin_dir` are of version {major}"))
}

#[cfg(test)]
mod tests {
    use std::net::TcpListener;
    use std::os::unix::fs::PermissionsExt;

    use super::*;

    /// The errors of a node whose store listens on this machine, and whose REST API has the same address.
    fn errors(more: &str, ignore_listen_port: bool) -> Vec<String> {
        let (dir, store) = (tempfile::tempdir().unwrap(), TcpListener::bind("127.20.0.15:0").unwrap());
        for name in PROGRAMS {
            std::fs::write(dir.path().join(name), "").unwrap();
            std::fs::set_permissions(dir.path().join(name), std::fs::Permissions::from_mode(0o755)).unwrap();
        }
        let (address, folder) = (store.local_addr().unwrap(), dir.path().display());
        let least = format!(
            "scope: s\nname: n\netcd3: {{host: '{address}'}}\nrestapi: {{listen: '{address}'}}\npostgresql:\n  \
             listen: 127.20.0.15:1\n  data_dir: {folder}/data\n  bin_dir: {folder}\n  \
             authentication: {{superuser: {{username: a}}, replication: {{username: b}}}}\n"
        );
        std::fs::write(dir.path().join("node.yml"), least + more).unwrap();
        let (errors, _) = super::super::validate(dir.path(), [], ignore_listen_port).unwrap();
        errors.iter().map(ToString::to_string).collect()
    }

    #[test]
    fn a_port_in_use_is_an_error_unless_it_is_ignored_and_optional_sections_can_be_missing() {
        let found = errors("", false);
        assert!(found.len() == 1 && found[0].contains("`restapi.listen` port"), "{found:?}");
        assert_eq!(errors("", true), Vec::<String>::new());
    }

    #[test]
    fn all_invalid_values_are_reported_together() {
        let found = errors("  use_pg_rewind: maybe\nbootstrap: {dcs: {ttl: 1}}\ntags: {nosync: 2}\n", true);
        for key in ["`postgresql.use_pg_rewind`", "`bootstrap.dcs.ttl`", "`tags.nosync`"] {
            assert!(found.iter().any(|error| error.contains(key)), "{key}: {found:?}");
        }
    }
}
