//! libpq connection strings.

use crate::config::{CONNECT_OPTIONS, Config, ConnectOptions, Credentials, Settings};
use crate::connection::{Ports, libpq_pairs};
use crate::decide::{Upstream, application_name};

use super::{pgpass, rewind_user};

/// A `key=value` pair of a connection string, escaped.
pub(super) fn pair(key: &str, value: &str) -> String {
    let mut text = format!("{key}=");
    for c in value.chars() {
        if matches!(c, '\'' | '\\' | ' ') {
            text.push('\\');
        }
        text.push(c);
    }
    text
}

/// The connection string of a standby for `upstream`, without the password, which is in the pgpass file.
pub(super) fn replication(config: &Config, settings: &Settings, upstream: &Upstream) -> String {
    let name = application_name(settings, &config.name, upstream);
    compose(config, &config.authentication.replication, upstream, Some(name), Key::Written)
}

/// The connection string to copy `upstream`, for the command line of a program. Unlike [`replication`] it does not
/// contain our node name, because the primary would otherwise mistake the copy's connection for that of a standby.
pub(super) fn source(config: &Config, upstream: &Upstream) -> String {
    compose(config, &config.authentication.replication, upstream, None, Key::InService(pgpass::REPLICATION))
}

/// The connection string with which pg_rewind reads `upstream`, for the command line.
pub(super) fn rewind(config: &Config, upstream: &Upstream) -> String {
    // Of the hosts of a remote cluster, only the primary is certainly on the new timeline.
    let primary = if upstream.host.contains(',') { " target_session_attrs=read-write" } else { "" };
    compose(config, rewind_user(config), upstream, Some(&config.name), Key::InService(pgpass::REWIND)) + primary
}

/// Where the password of the user's key is stored, if it has one.
enum Key {
    /// In the connection string: the WAL receiver supports no other place.
    Written,
    /// In this section of the service file, because all users can see command-line arguments.
    InService(&'static str),
}

fn compose(config: &Config, user: &Credentials, upstream: &Upstream, name: Option<&str>, key: Key) -> String {
    let mut pairs = vec![pair("dbname", &config.database), pair("user", &user.username)];
    if user.password.is_some() {
        pairs.push(pair("passfile", &config.pgpass.display().to_string()));
    }
    pairs.extend([pair("host", &upstream.host), pair("port", &upstream.port.to_string())]);
    let (before, after) = CONNECT_OPTIONS.split_at(SSL_OPTIONS);
    let option = |option: &&str| Some(pair(option, in_force(&user.options, option)?));
    pairs.extend(before.iter().filter_map(option));
    match (user.options.key_password(), key) {
        (Some(password), Key::Written) => pairs.push(pair("sslpassword", password)),
        (Some(_), Key::InService(section)) => pairs.push(pair("service", section)),
        (None, _) => {}
    }
    pairs.extend(name.map(|name| pair("application_name", name)));
    let kerberos = config.postgresql.get("krbsrvname").and_then(|name| name.as_str());
    pairs.extend(kerberos.map(|name| pair("krbsrvname", name)));
    pairs.extend(after.iter().filter_map(option));
    pairs.join(" ")
}

/// The number of [`CONNECT_OPTIONS`] that come before the application name.
const SSL_OPTIONS: usize = 7;

/// The configured value, or libpq's default for options that Patroni always writes. The key's password is not allowed
/// everywhere.
fn in_force<'a>(options: &'a ConnectOptions, name: &str) -> Option<&'a str> {
    let default = matches!(name, "sslmode" | "gssencmode" | "channel_binding").then_some("prefer");
    // libpq before 17 refuses this option even with its default value, which generated configurations contain.
    let mut given = options.public().filter(|option| *option != ("sslnegotiation", "postgres"));
    given.find(|(known, _)| *known == name).map(|(_, value)| value).or(default)
}

/// The upstream in a `primary_conninfo`, if this node would have written the same string: with the right user and
/// application name, and the user's options.
pub(super) fn upstream(config: &Config, settings: &Settings, conninfo: &str) -> Option<Upstream> {
    let pairs = libpq_pairs(conninfo)?;
    let get = |key: &str| pairs.iter().find(|(name, _)| name == key).map(|(_, value)| value.as_str());
    let user = &config.authentication.replication;
    let defaults = ConnectOptions::default();
    let same = |name: &&str| get(name).or(in_force(&defaults, name)) == in_force(&user.options, name);
    let upstream = Upstream { host: get("host")?.to_owned(), port: Ports::parse(get("port")?)? };
    let ours = get("user") == Some(&user.username)
        && get("application_name") == Some(application_name(settings, &config.name, &upstream))
        && get("sslpassword") == user.options.key_password()
        && CONNECT_OPTIONS.iter().filter(|name| **name != "sslpassword" && **name != "sslnegotiation").all(same);
    ours.then_some(upstream)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn config() -> Config {
        let text = include_str!("../../tests/data/postgres0.yml");
        crate::config::read("postgres0.yml", text, []).unwrap().0
    }

    fn settings() -> Settings {
        Settings::new(&config(), &Default::default())
    }

    #[test]
    fn a_standby_cluster_has_its_own_name_only_on_the_remote_primary() {
        let dynamic =
            serde_json::json!({"standby_cluster": {"host": "far", "port": "5433,5433", "application_name": "dr"}});
        let named = Settings::new(&config(), dynamic.as_object().unwrap());
        let remote = Upstream { host: "far".into(), port: 5433.into() };
        let written = replication(&config(), &named, &remote);
        assert!(written.contains("application_name=dr "), "{written}");
        assert_eq!(upstream(&config(), &named, &written), Some(remote));
        assert_eq!(upstream(&config(), &settings(), &written), None);

        let member = Upstream { host: "near".into(), port: 5433.into() };
        assert!(!replication(&config(), &named, &member).contains("application_name=dr "));
    }

    #[test]
    fn connection_strings_equal_patronis_and_are_parsed_back() {
        let upstream = Upstream { host: "pg-slave".into(), port: 5432.into() };
        let text = replication(&config(), &settings(), &upstream);
        assert_eq!(
            text,
            "dbname=postgres user=replicator passfile=/tmp/pgpass0 host=pg-slave port=5432 sslmode=prefer \
             application_name=postgresql0 gssencmode=prefer channel_binding=prefer"
        );
        assert_eq!(super::upstream(&config(), &settings(), &text), Some(upstream));
    }

    #[test]
    fn of_several_hosts_pg_rewind_uses_the_primary() {
        let text = |host: &str| rewind(&config(), &Upstream { host: host.into(), port: 1.into() });
        assert!(text("a,b").ends_with(" target_session_attrs=read-write") && !text("a").contains("target_session"));
    }

    #[test]
    fn user_options_are_written_in_patronis_order_and_changes_are_detected() {
        let options = "username: replicator\n      sslmode: verify-ca\n      sslcert: /c d\n      sslpassword: secret\n      \
                       channel_binding: require";
        let text = include_str!("../../tests/data/postgres0.yml").replace("username: replicator", options);
        let config = crate::config::read("postgres0.yml", &text, []).unwrap().0;
        let at = Upstream { host: "h".into(), port: 1.into() };
        let head =
            r"dbname=postgres user=replicator passfile=/tmp/pgpass0 host=h port=1 sslmode=verify-ca sslcert=/c\ d ";
        let tail = "gssencmode=prefer channel_binding=require";
        let written = replication(&config, &settings(), &at);
        assert_eq!(written, format!("{head}sslpassword=secret application_name=postgresql0 {tail}"));
        assert_eq!(source(&config, &at), format!("{head}service=replication {tail}"));
        assert_eq!(super::upstream(&config, &settings(), &written), Some(at.clone()));
        assert_eq!(
            super::upstream(&config, &settings(), &replication(&super::tests::config(), &settings(), &at)),
            None
        );
        assert!(!format!("{config:?}").contains("secret"));
    }

    #[test]
    fn options_of_newer_versions_are_written_only_if_they_have_an_effect() {
        let written = |option: &str| {
            let user = format!("username: replicator\n      {option}");
            let text = include_str!("../../tests/data/postgres0.yml").replace("username: replicator", &user);
            source(&crate::config::read("f", &text, []).unwrap().0, &Upstream { host: "h".into(), port: 1.into() })
        };
        assert!(!written("sslnegotiation: postgres").contains("sslnegotiation"));
        assert!(written("sslnegotiation: direct").contains("sslnegotiation=direct"));
        assert!(written("sslcrldir: /revoked").contains("sslcrldir=/revoked"));
    }

    #[test]
    fn values_are_escaped_and_other_nodes_strings_are_not_recognised() {
        let other = "user=replicator host=h port=1 application_name=somebody";
        assert_eq!(upstream(&config(), &settings(), other), None);
        assert_eq!(pair("host", r"it's a\b"), r"host=it\'s\ a\\b");
    }
}
