//! The known keys, so that misspelt and misplaced ones are reported. `labrun` also uses this table for lab files and in
//! its linter.

use super::yaml::Tree;
use super::{Warning, no_effect};
use crate::yaml::{Data, Node};

/// A section of Patroni's YAML.
pub struct Section {
    /// Its path, separated by dots; empty for the top level.
    pub path: &'static str,
    /// The keys that are allowed there.
    pub keys: &'static [&'static str],
}

/// The keys that only labrun-agent reads; Patroni ignores them. All of them belong to the dynamic configuration.
pub const OWN_KEYS: &[&str] = &["pooler_pause_timeout", "takeover_after", "takeover_asynchronous"];

/// All sections with a fixed set of keys. Sections that are not listed accept any key (`postgresql.parameters`,
/// `tags`). From the documentation of Patroni 5.0, "YAML Configuration Settings" and "Dynamic Configuration Settings",
/// and the [`OWN_KEYS`].
pub const SECTIONS: &[Section] = &[
    Section {
        path: "",
        keys: &[
            "scope",
            "name",
            "namespace",
            "site",
            "restapi",
            "ctl",
            "log",
            "zookeeper",
            "etcd3",
            "bootstrap",
            "postgresql",
            "tags",
            "watchdog",
            "thread_pool_size",
            "thread_stack_size",
        ],
    },
    Section {
        path: "restapi",
        keys: &[
            "listen",
            "connect_address",
            "authentication",
            "certfile",
            "keyfile",
            "keyfile_password",
            "cafile",
            "ciphers",
            "verify_client",
            "allowlist",
            "allowlist_include_members",
            "http_extra_headers",
            "https_extra_headers",
            "request_queue_size",
            "request_timeout",
            "handshake_timeout",
            "server_tokens",
            "thread_pool_size",
        ],
    },
    Section {
        path: "zookeeper",
        keys: &["hosts", "use_ssl", "cacert", "cert", "key", "key_password", "verify", "set_acls", "auth_data"],
    },
    Section {
        path: "etcd3",
        keys: &[
            "host",
            "hosts",
            "port",
            "url",
            "proxy",
            "use_proxies",
            "srv",
            "srv_suffix",
            "discovery_srv",
            "srv_domain",
            "protocol",
            "username",
            "password",
            "cacert",
            "cert",
            "key",
            "verify",
            "verify_hostname",
            "hostname_checks_common_name",
        ],
    },
    Section {
        path: "bootstrap",
        keys: &["dcs", "method", "initdb", "pg_hba", "pg_ident", "post_bootstrap", "post_init"],
    },
    Section { path: "bootstrap.dcs", keys: DYNAMIC },
    Section {
        path: "bootstrap.dcs.postgresql",
        keys: &[
            "use_pg_rewind",
            "use_slots",
            "parameters",
            "pg_hba",
            "pg_ident",
            "recovery_conf",
            "pg_ctl_timeout",
            "remove_data_directory_on_rewind_failure",
            "remove_data_directory_on_diverged_timelines",
            "create_replica_methods",
            "basebackup",
            "callbacks",
            "before_stop",
            "pre_promote",
            "use_unix_socket",
            "use_unix_socket_repl",
            "custom_conf",
            "create_replica_method",
            "rewind",
            "parameters_primary",
            "parameters_replica",
            "parameters_standby_leader",
            "pg_hba_primary",
            "pg_hba_replica",
            "pg_hba_standby_leader",
            "pg_ident_primary",
            "pg_ident_replica",
            "pg_ident_standby_leader",
            "pg_hosts",
            "pg_hosts_primary",
            "pg_hosts_replica",
            "pg_hosts_standby_leader",
        ],
    },
    Section {
        path: "postgresql",
        keys: &[
            "listen",
            "connect_address",
            "proxy_address",
            "data_dir",
            "config_dir",
            "bin_dir",
            "bin_name",
            "pgpass",
            "database",
            "authentication",
            "parameters",
            "pg_hba",
            "pg_ident",
            "callbacks",
            "create_replica_method",
            "create_replica_methods",
            "basebackup",
            "recovery_conf",
            "custom_conf",
            "pg_ctl_timeout",
            "use_pg_rewind",
            "use_slots",
            "use_unix_socket",
            "use_unix_socket_repl",
            "remove_data_directory_on_rewind_failure",
            "remove_data_directory_on_diverged_timelines",
            "before_stop",
            "pre_promote",
            "krbsrvname",
            "config_base_name",
            "wal_e",
            "wal_g",
            "pgbackrest",
            "barman",
            "rewind",
            "parameters_primary",
            "parameters_replica",
            "parameters_standby_leader",
            "pg_hba_primary",
            "pg_hba_replica",
            "pg_hba_standby_leader",
            "pg_ident_primary",
            "pg_ident_replica",
            "pg_ident_standby_leader",
            "pg_hosts",
            "pg_hosts_primary",
            "pg_hosts_replica",
            "pg_hosts_standby_leader",
        ],
    },
    Section { path: "postgresql.authentication", keys: &["superuser", "replication", "rewind"] },
    Section { path: "postgresql.authentication.superuser", keys: USER },
    Section { path: "postgresql.authentication.replication", keys: USER },
    Section { path: "postgresql.authentication.rewind", keys: USER },
    Section { path: "restapi.authentication", keys: &["username", "password"] },
    Section { path: "ctl.authentication", keys: &["username", "password"] },
    Section { path: "ctl", keys: &["authentication", "insecure", "cacert", "certfile", "keyfile", "keyfile_password"] },
    Section {
        path: "log",
        keys: &[
            "type",
            "level",
            "traceback_level",
            "format",
            "dateformat",
            "static_fields",
            "max_queue_size",
            "dir",
            "mode",
            "file_size",
            "file_num",
            "loggers",
            "deduplicate_heartbeat_logs",
        ],
    },
    Section { path: "watchdog", keys: &["mode", "device", "driver", "safety_margin"] },
    Section {
        path: "bootstrap.dcs.standby_cluster",
        keys: &[
            "host",
            "port",
            "application_name",
            "primary_slot_name",
            "create_replica_methods",
            "restore_command",
            "archive_cleanup_command",
            "recovery_min_apply_delay",
        ],
    },
];

/// Connection options of a PostgreSQL user.
const USER: &[&str] = &[
    "username",
    "password",
    "sslmode",
    "sslcert",
    "sslkey",
    "sslpassword",
    "sslrootcert",
    "sslcrl",
    "sslcrldir",
    "gssencmode",
    "channel_binding",
    "sslnegotiation",
    "options",
];

/// The keys of the dynamic configuration.
const DYNAMIC: &[&str] = &[
    "ttl",
    "loop_wait",
    "retry_timeout",
    "maximum_lag_on_failover",
    "primary_race_backoff",
    "maximum_lag_on_syncnode",
    "max_timelines_history",
    "check_timeline",
    "primary_start_timeout",
    "master_start_timeout",
    "primary_stop_timeout",
    "master_stop_timeout",
    "pooler_pause_timeout",
    "synchronous_mode",
    "synchronous_mode_strict",
    "synchronous_node_count",
    "synchronous_cross_site",
    "manage_synchronized_standby_slots",
    "failsafe_mode",
    "takeover_after",
    "takeover_asynchronous",
    "pause",
    "member_slots_ttl",
    "slots",
    "permanent_slots",
    "permanent_replication_slots",
    "ignore_slots",
    "standby_cluster",
    "postgresql",
];

/// The sections of all DCSs that Patroni supports, except ZooKeeper.
pub const OTHER_STORES: &[&str] = &["etcd", "etcd3", "consul", "kubernetes", "raft", "exhibitor"];

/// Returns a warning for each key that has no effect. `older` are the paths of the older keys that are in use.
pub(super) fn check(file: &str, tree: &Tree, older: &[String]) -> Vec<Warning> {
    let mut warnings = Vec::new();
    walk(file, tree, "", &tree.root, older, &mut warnings);
    warnings
}

fn walk(file: &str, tree: &Tree, path: &str, node: &Node, older: &[String], warnings: &mut Vec<Warning>) {
    let Some(known) = keys_of(path) else { return };
    for entry in node.entries() {
        let (key, child) = (entry.key.as_str(), &entry.value);
        let below = if path.is_empty() { key.to_owned() } else { format!("{path}.{key}") };
        if known.contains(&key) || older.contains(&below) || is_method(path, key, child) {
            if let Some(reason) = no_effect::reason(path, key) {
                let text = format!("`{below}` has no effect: {reason}");
                warnings.push(Warning { file: file.into(), line: tree.line(entry), text });
            }
            walk(file, tree, &below, child, older, warnings);
            continue;
        }
        warnings.push(Warning { file: file.into(), line: tree.line(entry), text: complaint(path, key) });
    }
}

/// A custom bootstrap or replica method has a section with the method's name. Without a command, the section may also be
/// a known one that is misspelt or misplaced.
fn is_method(path: &str, key: &str, node: &Node) -> bool {
    let may_be =
        matches!(path, "bootstrap" | "postgresql" | "bootstrap.dcs.postgresql") && matches!(node.data, Data::Map(_));
    let has_command = node.get("command").is_some();
    let is_elsewhere = key == "users" || SECTIONS.iter().any(|section| section.keys.contains(&key));
    may_be && (has_command || !is_elsewhere && nearest(path, key).is_none())
}

fn complaint(path: &str, key: &str) -> String {
    let here = if path.is_empty() { "at the top level".to_owned() } else { format!("in `{path}`") };
    if path.is_empty() && OTHER_STORES.contains(&key) {
        return format!("`{key}` is ignored: labrun-agent supports only ZooKeeper (`zookeeper:`) and etcd (`etcd3:`)");
    }
    if path == "bootstrap" && key == "users" {
        return "`users` is ignored, as in Patroni since 4.0: create the users in `post_bootstrap`".to_owned();
    }
    let homes: Vec<_> = SECTIONS
        .iter()
        .filter(|section| section.path != path && section.keys.contains(&key))
        .map(|Section { path, .. }| if path.is_empty() { "the top level".to_owned() } else { format!("`{path}`") })
        .collect();
    if homes.is_empty() {
        let hint = nearest(path, key).map(|known| format!(" (did you mean `{known}`?)")).unwrap_or_default();
        return format!("unknown key `{key}` {here}; it is ignored{hint}");
    }
    format!("`{key}` is ignored {here}; it belongs to {} (check the indentation)", homes.join(" or "))
}

/// The keys of a section; `None` if it accepts any key.
fn keys_of(path: &str) -> Option<&'static [&'static str]> {
    SECTIONS.iter().find(|section| section.path == path).map(|section| section.keys)
}

/// The known key of the same section that is most similar.
fn nearest(path: &str, key: &str) -> Option<&'static str> {
    let ranked = keys_of(path)?.iter().map(|known| (strsim::jaro_winkler(key, known), *known));
    ranked.filter(|(likeness, _)| *likeness > 0.85).max_by(|a, b| a.0.total_cmp(&b.0)).map(|(_, known)| known)
}

#[cfg(test)]
mod tests {
    use super::super::yaml::parse;
    use super::*;

    fn complaints(text: &str) -> Vec<String> {
        check("f", &parse("f", text).unwrap(), &[]).iter().map(ToString::to_string).collect()
    }

    #[test]
    fn misplaced_keys_are_reported_with_their_line_and_correct_section() {
        let found = complaints("scope: a\nttl: 30\nbootstrap:\n  dcs:\n    ttl: 30\n    use_slots: true\n");
        assert_eq!(
            found,
            [
                "f:2: `ttl` is ignored at the top level; it belongs to `bootstrap.dcs` (check the indentation)",
                "f:6: `use_slots` is ignored in `bootstrap.dcs`; it belongs to `bootstrap.dcs.postgresql` or `postgresql` (check the indentation)",
            ]
        );
    }

    #[test]
    fn misspelt_keys_and_other_dcss_are_reported_but_not_free_form_sections() {
        let found = complaints(
            "scop: a\netcd: {}\ntags: {any: 1}\npostgresql: {parameters: {x: 1}, my_method: {command: c}}\n",
        );
        assert_eq!(found.len(), 2);
        assert!(found[0].contains("unknown key `scop`") && found[1].contains("ZooKeeper"), "{found:?}");
        assert!(found[0].ends_with("(did you mean `scope`?)"), "{found:?}");
        assert_eq!(complaints("restapi: {certfille: x}\nwatchdog: {mode: off}\n").len(), 1);
        assert!(complaints("bootstrap: {users: {u: {password: p}}}\n")[0].contains("post_bootstrap"));
        assert!(!complaints("quite_another: 1\n")[0].contains("did you mean"));
    }

    #[test]
    fn settings_that_this_agent_does_not_need_are_reported_with_the_reason() {
        let found =
            complaints("bootstrap: {dcs: {postgresql: {pg_ctl_timeout: 60}}}\nlog:\n  traceback_level: ERROR\n");
        assert_eq!(found.len(), 2, "{found:?}");
        assert!(found[0].starts_with("f:1: `bootstrap.dcs.postgresql.pg_ctl_timeout` has no effect: "), "{found:?}");
        assert!(found[1].starts_with("f:3: `log.traceback_level` has no effect: "), "{found:?}");
    }

    #[test]
    fn misspelt_and_misplaced_sections_are_not_taken_for_custom_methods() {
        let found = complaints("postgresql:\n  paramters: {a: 1}\n  tags: {a: 1}\n  my_script: {retries: 2}\n");
        assert_eq!(found.len(), 2, "{found:?}");
        assert!(found[0].ends_with("(did you mean `parameters`?)") && found[1].contains("top level"), "{found:?}");
        let shared = "bootstrap: {dcs: {postgresql: {basebackup_slow: {command: c}, parameters_replica: {a: 1}}}}\n";
        assert_eq!(complaints(shared), Vec::<String>::new());
    }

    #[test]
    fn the_keys_of_patroni_5_are_known() {
        let text = "site: a\netcd3: {verify: true, verify_hostname: true, hostname_checks_common_name: true}\n\
            postgresql: {pg_hosts: [a], pg_hosts_replica: [b]}\n\
            bootstrap: {dcs: {synchronous_cross_site: any, manage_synchronized_standby_slots: true, \
            standby_cluster: {application_name: a}, postgresql: {pg_hosts_primary: [a]}}}\n";
        assert_eq!(complaints(text), Vec::<String>::new());
        assert!(OWN_KEYS.iter().all(|key| DYNAMIC.contains(key)));
    }
}
