//! Older forms of settings. Patroni's manual no longer has them, but Patroni reads them, and files such as Spilo's use
//! them.

use serde_json::{Value, json};

/// Moves settings from their older places to the current ones, unless these are set. Returns the paths of the keys that
/// were used; the others have no effect.
pub(super) fn modernize(config: &mut Value) -> Vec<String> {
    let mut used = Vec::new();
    let mut adopt = |config: &mut Value, from: &str, to: &str, convert: fn(Value) -> Option<Value>| {
        let pointer = |path: &str| format!("/{}", path.replace('.', "/"));
        let get = |path: &str| config.pointer(&pointer(path)).filter(|value| !value.is_null());
        let Some(value) = get(from).filter(|_| get(to).is_none()).cloned().and_then(convert) else { return };
        super::env::set(config, to, value);
        used.push(from.to_owned());
    };
    adopt(config, "postgresql.name", "name", Some);
    // To ignore this one would leave the REST API without a password.
    adopt(config, "restapi.auth", "restapi.authentication", login);
    adopt(config, "ctl.auth", "ctl.authentication", login);
    if config["postgresql"].get("authentication").is_none() {
        adopt(config, "postgresql.replication", "postgresql.authentication.replication", Some);
        adopt(config, "postgresql.superuser", "postgresql.authentication.superuser", Some);
        adopt(config, "postgresql.pg_rewind", "postgresql.use_pg_rewind", |_| Some(true.into()));
    }
    adopt(config, "postgresql.pg_rewind", "postgresql.authentication.superuser", Some);
    used
}

/// The keys of the `postgresql` section that contain passwords.
pub(super) const USERS: [&str; 3] = ["replication", "superuser", "pg_rewind"];

/// Splits `user:password`.
fn login(value: Value) -> Option<Value> {
    let (username, password) = value.as_str()?.split_once(':')?;
    Some(json!({"username": username, "password": password}))
}

#[cfg(test)]
mod tests {
    use super::super::{Secret, read};

    const REFERENCE: &str = include_str!("../../tests/data/postgres0.yml");

    #[test]
    fn the_name_can_be_in_the_postgresql_section() {
        let both = REFERENCE.replace("\npostgresql:\n", "\npostgresql:\n  name: inner\n");
        let inner = both.replace("name: postgresql0\n", "");
        let (config, warnings) = read("f", &inner, []).unwrap();
        assert_eq!((config.name.as_str(), warnings), ("inner", vec![]));
        let (config, warnings) = read("f", &both, []).unwrap();
        assert_eq!(config.name, "postgresql0");
        assert!(warnings[0].text.starts_with("`name` is ignored in `postgresql`"), "{warnings:?}");
        assert_eq!(read("f", &inner, [("PATRONI_NAME".into(), "outer".into())]).unwrap().0.name, "outer");
    }

    #[test]
    fn a_login_in_one_string_protects_the_rest_api() {
        let text = REFERENCE.replace("restapi:\n", "restapi:\n  auth: 'admin:a:b'\n");
        let (config, warnings) = read("f", &text, []).unwrap();
        let login = Some(("admin".to_owned(), Secret("a:b".into())));
        assert_eq!((&config.restapi.authentication, &config.peers.authentication), (&login, &login));
        assert_eq!(warnings, []);
    }

    #[test]
    fn users_can_be_directly_in_the_postgresql_section() {
        let text = "scope: s\nname: n\nzookeeper: {hosts: z}\npostgresql:\n  data_dir: /d\n  \
                    replication: {username: copier, password: hidden1}\n  pg_rewind: {username: boss, password: hidden2}\n";
        let (config, warnings) = read("f", text, []).unwrap();
        let users = &config.authentication;
        assert_eq!((users.replication.username.as_str(), users.superuser.username.as_str()), ("copier", "boss"));
        assert_eq!((config.postgresql["use_pg_rewind"].as_bool(), warnings), (Some(true), vec![]));
        assert!(!format!("{config:?}").contains("hidden"), "the output contains a password");
    }
}
