//! The keys of the store that follow from the answers of a REST API. No I/O.

use std::collections::BTreeMap;

use serde_json::{Value, json};

use super::{DcsKey, DcsView, Found};
use crate::http::Answer;

/// The data of each key, by its path below the cluster's.
pub type Keys = BTreeMap<String, String>;

/// Patroni's default, in seconds.
const LOOP_WAIT: i64 = 10;
/// The seconds by which a cycle may be late. Both times are also rounded.
const MARGIN: i64 = 3;

/// Whether the REST API shows this key, or that it is missing.
pub fn is_shown_by_rest(key: &str) -> bool {
    let key = key.trim_matches('/');
    matches!(key, "leader" | "sync" | "config" | "members") || key.starts_with("members/")
}

/// A member that has read the store lists at least itself.
pub fn has_members(cluster: &Value) -> bool {
    cluster["members"].as_array().is_some_and(|members| members.iter().any(|member| member["name"].is_string()))
}

/// The keys according to `GET /cluster` and `GET /config`.
pub fn keys(cluster: &Value, config: Option<&Value>) -> Keys {
    let (mut keys, mut leader, mut standbys) = (Keys::new(), None, Vec::new());
    for member in cluster["members"].as_array().into_iter().flatten() {
        let Some(name) = member["name"].as_str() else { continue };
        match member["role"].as_str() {
            Some("leader" | "promoted" | "standby_leader") => leader = Some(name),
            Some("sync_standby" | "quorum_standby") => standbys.push(name),
            _ => {}
        }
        keys.insert(format!("members/{name}"), member_key(member).to_string());
    }
    keys.extend(leader.map(|name| ("leader".to_owned(), name.to_owned())));
    keys.extend(config.map(|config| ("config".to_owned(), config.to_string())));
    let standbys = (!standbys.is_empty()).then(|| standbys.join(","));
    if standbys.is_some() || (DcsView { config: config.cloned(), ..DcsView::default() }).is_synchronous() {
        keys.insert("sync".to_owned(), json!({"leader": leader, "sync_standby": standbys}).to_string());
    }
    keys
}

fn member_key(member: &Value) -> Value {
    let role = match member["role"].as_str() {
        Some("leader") => "primary",
        Some(role @ ("promoted" | "standby_leader")) => role,
        _ => "replica",
    };
    let mut key = json!({ "role": role });
    for name in ["api_url", "state", "timeline", "site", "tags", "pending_restart", "scheduled_restart"] {
        if let Some(value) = member.get(name) {
            key[name] = value.clone();
        }
    }
    // `/cluster` combines both states in one field.
    if let Some(state @ ("streaming" | "in archive recovery")) = member["state"].as_str() {
        key["state"] = json!("running");
        key["replication_state"] = json!(state);
    }
    if let Some(host) = member["host"].as_str() {
        let host = if host.contains(':') { format!("[{host}]") } else { host.to_owned() };
        key["conn_url"] = json!(format!("postgres://{host}:{}/postgres", member["port"].as_u64().unwrap_or(5432)));
    }
    key
}

/// A key and the names below it.
pub fn found(keys: &Keys, key: &str) -> Found {
    let key = key.trim_matches('/');
    let below = format!("{key}/");
    let names: Vec<String> = keys.keys().filter_map(|path| path.strip_prefix(&below)).map(str::to_owned).collect();
    (keys.get(key).map(|data| DcsKey { data: data.clone(), owner: 0 }), names)
}

/// For how many seconds the member with this answer to `GET /patroni` has not seen the store, if it has missed a cycle.
/// Both times are from the member's clock.
pub fn without_contact(answer: &Answer, config: Option<&Value>) -> Option<i64> {
    let now = jiff::fmt::rfc2822::parse(answer.headers.get("date")?).ok()?.timestamp().as_second();
    let seconds = now.saturating_sub(answer.json()?["dcs_last_seen"].as_i64()?);
    let number = |value: &Value| value.as_i64().or_else(|| value.as_str()?.parse().ok());
    let loop_wait = config.and_then(|config| number(&config["loop_wait"])).unwrap_or(LOOP_WAIT);
    (seconds > loop_wait.saturating_add(MARGIN)).then_some(seconds)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_roles_of_the_members_become_keys() {
        let cluster = json!({"members": [
            {"name": "a", "role": "quorum_standby", "state": "streaming", "host": "::1", "port": 5433},
            {"name": "b", "role": "leader", "state": "running"},
            {"name": "c", "role": "sync_standby", "state": "stopped"},
        ]});
        let keys = keys(&cluster, None);
        let value = |key| found(&keys, key).0.unwrap().value();
        assert_eq!((value("leader"), value("sync")), (json!("b"), json!({"leader": "b", "sync_standby": "a,c"})));
        let conn_url = "postgres://[::1]:5433/postgres";
        assert_eq!(
            value("members/a"),
            json!({"role": "replica", "state": "running", "replication_state": "streaming", "conn_url": conn_url})
        );
        assert_eq!(found(&keys, "members").1, ["a", "b", "c"]);
    }

    #[test]
    fn a_member_holds_the_leader_key_while_it_is_promoted() {
        let keys = keys(&json!({"members": [{"name": "a", "role": "promoted", "state": "running"}]}), None);
        assert_eq!(keys["leader"], "a");
    }

    #[test]
    fn an_asynchronous_cluster_without_a_leader_has_neither_key() {
        let keys = keys(&json!({"members": [{"name": "a", "role": "replica"}]}), Some(&json!({"ttl": 30})));
        assert_eq!(keys.keys().collect::<Vec<_>>(), ["config", "members/a"]);
    }
}
