//! Which names are those of secrets, and which values are secrets themselves.

/// The minimum length of a secret that is masked everywhere: shorter ones would garble ordinary words.
pub const SHORTEST: usize = 6;
/// The passwords of the included labs. They are published with labrun, and the project of such a lab needs them to run.
pub const EXAMPLES: [&str; 2] = ["postgres", "rep-pass"];

/// How the names of secrets end, with `_` for each separator.
const ENDINGS: &str = "password passwd passphrase _pass _pwd secret token requirepass masterauth rediscli_auth secret_key_base credentials";
/// The words before `key` that make it a secret, unlike the key of a table or of a leader.
const KINDS_OF_KEYS: &str = "access account api app auth cipher encryption license master private s3 secret signing";
/// The length from which the value of any `…_key` is a secret.
const SHORTEST_KEY: usize = 16;
/// Values that switch something on or off, as in `ALLOW_EMPTY_PASSWORD: yes`.
const SWITCHES: [&str; 9] = ["true", "false", "yes", "no", "on", "off", "null", "none", "~"];
/// Popular passwords that are also words of projects, of servers' answers and of labrun's own texts.
const ORDINARY: &str = "password secret service hidden-by-labrun example postgresql patroni haproxy zookeeper pgbouncer \
    database cluster primary master leader standby replication replicator streaming running student default localhost";

/// Whether a setting, variable or option with this name has a secret as its value.
pub fn is_secret(name: &str, value: &str) -> bool {
    is_name_of_secret(name, value) && is_literal(value)
}

pub(super) fn is_name_of_secret(name: &str, value: &str) -> bool {
    let plain = name.to_ascii_lowercase().replace(['-', '.'], "_");
    // etcd's token is the name of its cluster, and `--no-password` has no value.
    if plain.ends_with("cluster_token") || plain.ends_with("_no_password") {
        return false;
    }
    // Spilo has `PGPASSWORD_SUPERUSER`.
    if ENDINGS.split(' ').any(|end| plain.ends_with(end)) || plain.starts_with("pgpassword_") {
        return true;
    }
    let Some(before) = plain.strip_suffix("key") else { return false };
    if KINDS_OF_KEYS.split(' ').any(|kind| before.trim_end_matches('_').ends_with(kind)) {
        return true;
    }
    before.ends_with('_') && (name.ends_with("KEY") || name == "--key" || value.len() >= SHORTEST_KEY)
}

/// Whether a value is the secret itself, and not a switch, a mask, or what leads to the secret.
pub(super) fn is_literal(value: &str) -> bool {
    let is_switch = SWITCHES.iter().any(|word| value.eq_ignore_ascii_case(word));
    let is_mask = value.chars().all(|c| c == '*') || value == super::PLACEHOLDER;
    !is_switch && !is_mask && !is_path(value) && !is_reference(value)
}

/// A key in Base64 can begin with a slash too, but has capital letters.
fn is_path(value: &str) -> bool {
    let is_absolute = value.starts_with('/') && !value.contains(|c: char| c.is_ascii_uppercase());
    is_absolute
        || ["./", "../", "~/"].iter().any(|start| value.starts_with(start))
        || [".key", ".pem"].iter().any(|end| value.ends_with(end))
}

/// Whether a shell, Compose, a template, HAProxy or a format string fills the value in.
fn is_reference(value: &str) -> bool {
    if let Some(variable) = value.strip_prefix("$$").or(value.strip_prefix('$')) {
        let is_name = variable.chars().all(|c| c.is_ascii_uppercase() || c.is_ascii_digit() || c == '_');
        return is_name || variable.starts_with(['{', '(']);
    }
    let is_field = value.starts_with('{') && value.ends_with('}');
    is_field || value.contains("{{") || value.contains("%[") || value.starts_with('`') || value == "%s"
}

/// The secrets that can be masked wherever they stand, the longest first. One that is a part of an ordinary word, or of one of
/// the `names` of users and nodes, is masked only after its key: elsewhere, the gaps would show it and damage the text.
pub fn distinctive(mut secrets: Vec<String>, names: &[String]) -> Vec<String> {
    secrets.retain(|secret| {
        let mut words = ORDINARY.split(' ').chain(names.iter().map(String::as_str));
        secret.chars().count() >= SHORTEST && !words.any(|word| word.contains(secret.as_str()))
    });
    secrets.sort_by(|one, other| other.len().cmp(&one.len()).then_with(|| one.cmp(other)));
    secrets.dedup();
    secrets
}
