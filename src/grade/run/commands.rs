//! Finds the settings that start programs or name files. On the local backend, they would concern the instructor's machine.

use labrun_lab::model::Topology;
use serde_json::Value;

/// The endings and names of such settings.
const ENDINGS: [&str; 7] = ["_command", "_conninfo", "_library", "_libraries", "_library_path", "_file", "_directory"];
const NAMES: [&str; 22] = [
    "before_stop",
    "bin_dir",
    "bin_name",
    "callbacks",
    "command",
    "config_dir",
    "create_replica_method",
    "create_replica_methods",
    "custom_conf",
    "dir",
    "external_pid_file",
    // A file of a PostgreSQL node can be a script, or the `.psqlrc` of a step.
    "files",
    "include",
    "include_dir",
    "include_if_exists",
    "jit_provider",
    "method",
    "post_bootstrap",
    "post_init",
    "pre_promote",
    // PgBouncer runs this SQL in the sessions of the checks, which are the superuser's.
    "server_reset_query",
    "watchdog",
];
/// Settings whose values can look like paths without naming a file, or which labrun replaces.
const NO_PATHS: [&str; 4] = ["check_path", "namespace", "password", "unix_socket_directories"];
/// Lists of options for programs. Other options than those below can name a folder, or set any parameter.
const OPTION_LISTS: [&str; 3] = ["initdb", "basebackup", "rewind"];
const HARMLESS_OPTIONS: [&str; 18] = [
    "auth",
    "auth-host",
    "auth-local",
    "checkpoint",
    "data-checksums",
    "encoding",
    "icu-locale",
    "lc-collate",
    "lc-ctype",
    "lc-messages",
    "locale",
    "locale-provider",
    "max-rate",
    "no-data-checksums",
    "no-sync",
    "progress",
    "verbose",
    "wal-segsize",
];

/// A command or a path.
#[derive(PartialEq)]
struct Setting {
    /// In lower case, because PostgreSQL ignores the case of a parameter's name.
    name: String,
    value: Value,
}

/// The name of a student's first such setting that has exactly this value in no lab of the course.
pub fn foreign(student: &Topology, course: &[&Topology]) -> Option<String> {
    let accepted: Vec<_> = course.iter().flat_map(|topology| settings(topology)).collect();
    settings(student).into_iter().find(|own| !accepted.contains(own)).map(|own| own.name)
}

fn settings(topology: &Topology) -> Vec<Setting> {
    let mut found = Vec::new();
    collect("topology", &serde_json::to_value(topology).unwrap_or_default(), &mut found);
    found
}

fn collect(name: &str, value: &Value, found: &mut Vec<Setting>) {
    if is_command_or_path(name, value) {
        found.push(Setting { name: name.to_owned(), value: value.clone() });
        return;
    }
    match value {
        Value::Object(map) => map.iter().for_each(|(key, value)| collect(&key.to_lowercase(), value, found)),
        Value::Array(items) => items.iter().for_each(|item| collect(name, item, found)),
        _ => {}
    }
}

fn is_command_or_path(name: &str, value: &Value) -> bool {
    if value.is_null() {
        return false;
    }
    if NAMES.contains(&name) || ENDINGS.iter().any(|ending| name.ends_with(ending)) {
        return true;
    }
    // A name is written into a file as it is, so `archive_command = 'x' #` would be a whole line.
    if !is_words(name, "_-.") {
        return true;
    }
    if OPTION_LISTS.contains(&name) {
        return !has_only_harmless_options(value);
    }

    let Value::String(text) = value else { return false };
    match name {
        // These rules can read other files.
        "pg_hba" | "pg_ident" => text.contains('@') || text.contains("include"),
        // Those of `bootstrap.users` become a part of the superuser's SQL.
        "options" => !is_words(text, "_- "),
        _ => !NO_PATHS.contains(&name) && leaves_folder(text),
    }
}

/// Options are written as `name`, as `name=value`, or as a mapping.
fn has_only_harmless_options(options: &Value) -> bool {
    match options {
        Value::Array(items) => items.iter().all(has_only_harmless_options),
        Value::Object(map) => map.keys().all(|option| HARMLESS_OPTIONS.contains(&option.as_str())),
        Value::String(text) => HARMLESS_OPTIONS.contains(&text.split('=').next().unwrap_or_default()),
        _ => true,
    }
}

fn is_words(text: &str, signs: &str) -> bool {
    text.chars().all(|c| c.is_alphanumeric() || signs.contains(c))
}

/// Whether a text, taken as a path, leads out of the node's folder.
fn leaves_folder(text: &str) -> bool {
    text.trim_start().starts_with(['/', '~']) || text.split('/').any(|part| part == "..")
}

#[cfg(test)]
mod tests {
    use labrun_lab::load;
    use serde_json::json;

    use super::*;

    const PARAMETERS: &str = "/defaults/postgres/patroni/bootstrap/dcs/postgresql/parameters";
    const BOOTSTRAP: &str = "/defaults/postgres/patroni/bootstrap";

    fn course() -> Topology {
        load("builtin:ha-postgres").unwrap().lab.file.topology
    }

    /// The course's topology with another setting in the mapping at `place`.
    fn with(place: &str, name: &str, value: Value) -> Topology {
        let mut topology = serde_json::to_value(course()).unwrap();
        topology.pointer_mut(place).unwrap()[name] = value;
        serde_json::from_value(topology).unwrap()
    }

    #[test]
    fn a_command_is_accepted_only_for_the_same_setting_and_as_a_whole() {
        let course = course();
        let known = serde_json::to_value(&course).unwrap().pointer(PARAMETERS).unwrap()["archive_command"].clone();
        for (name, value) in [
            ("archive_command", json!("curl example.org")),
            ("Archive_Command", json!("curl example.org")),
            // The text of the reference lab has these three.
            ("archive_command", json!("mkdir -p /tmp/wal_archive")),
            ("archive_command", json!("haproxy")),
            ("restore_command", known.clone()),
        ] {
            let student = with(PARAMETERS, name, value);
            assert_eq!(foreign(&student, &[&course]), Some(name.to_lowercase()));
            assert_eq!(foreign(&student, &[&course, &student]), None);
        }

        let without_archive = with(PARAMETERS, "archive_command", Value::Null);
        assert_eq!(foreign(&course, &[&without_archive]).as_deref(), Some("archive_command"));
        let on_one_node =
            with("/nodes/pg-master", "patroni", json!({"postgresql": {"parameters": {"archive_command": known}}}));
        assert_eq!(foreign(&on_one_node, &[&course]), None);
    }

    #[test]
    fn paths_and_sql_are_found_wherever_they_are_written() {
        for (place, name, value) in [
            (PARAMETERS, "shared_preload_libraries", json!("mine")),
            (PARAMETERS, "log_filename", json!("../../mine")),
            (PARAMETERS, "krb_server_keyfile", json!("/mine")),
            (PARAMETERS, "include", json!("log/mine")),
            (PARAMETERS, "archive_command = 'mine' #", json!(1)),
            (BOOTSTRAP, "initdb", json!(["data-checksums", {"set": "archive_command=mine"}])),
            (BOOTSTRAP, "initdb", json!(["waldir=/mine"])),
            (BOOTSTRAP, "pg_hba", json!(["host all @/mine all md5"])),
            (BOOTSTRAP, "users", json!({"mine": {"options": ["login; COPY t TO PROGRAM 'mine'"]}})),
            ("/nodes/pg-master", "files", json!({".psqlrc": {"text": "x"}})),
            ("/nodes", "pool", json!({"kind": "pgbouncer", "settings": {"server_reset_query": "SELECT mine()"}})),
        ] {
            assert!(foreign(&with(place, name, value), &[&course()]).is_some(), "{name}");
        }
    }

    #[test]
    fn ordinary_corrections_are_accepted() {
        for (place, name, value) in [
            (PARAMETERS, "work_mem", json!("8MB")),
            (PARAMETERS, "timezone", json!("Asia/Omsk")),
            (PARAMETERS, "unix_socket_directories", json!("/var/run/postgresql")),
            (BOOTSTRAP, "initdb", json!(["data-checksums", {"encoding": "UTF8"}])),
            (BOOTSTRAP, "pg_hba", json!(["host all all 10.0.0.0/8 scram-sha-256"])),
            (BOOTSTRAP, "users", json!({"admin": {"password": "/x", "options": ["createrole", "createdb"]}})),
            ("/defaults/postgres/patroni", "namespace", json!("/db/")),
            ("/defaults/haproxy/settings", "check_path", json!("/primary")),
        ] {
            assert_eq!(foreign(&with(place, name, value), &[&course()]), None, "{name}");
        }
    }
}
