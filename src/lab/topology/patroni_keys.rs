//! Help texts for keys that Patroni 5.0 does not read in their place. The table of keys is in `labrun-formats`.

use std::collections::HashSet;

pub use labrun_formats::config::keys::{OTHER_STORES, OWN_KEYS, SECTIONS, Section};
use serde_json::{Map, Value};

use crate::diagnostic::{did_you_mean, listed, nearest};
use crate::settings::at;
use crate::topology::AgentKind;
use crate::{Text, text};

/// Settings that labrun sets itself, because they depend on the backend.
pub const OWN: &[&str] = &[
    "name",
    "restapi.listen",
    "postgresql.listen",
    "postgresql.proxy_address",
    "postgresql.data_dir",
    "postgresql.config_dir",
    "postgresql.bin_dir",
    "postgresql.pgpass",
    "etcd3.host",
    "etcd3.port",
    "etcd3.url",
    "etcd3.proxy",
    "etcd3.srv",
    "etcd3.srv_suffix",
    "etcd3.discovery_srv",
    "etcd3.srv_domain",
];

/// Settings with addresses of nodes, and the default port of each. By default labrun sets them itself. A lab can set them
/// to `NODE:PORT`, for example to reproduce a mistake.
pub const ADDRESSES: [(&str, u16); 4] = [
    ("zookeeper.hosts", 2181),
    ("etcd3.hosts", 2379),
    ("restapi.connect_address", 8008),
    ("postgresql.connect_address", 5432),
];

/// Splits `NODE[:PORT]`. `None` if this is not the form of a name: an IP address or a domain could belong to a machine
/// outside the lab.
pub fn node_and_port(text: &str, default: u16) -> Option<(&str, u16)> {
    let (host, port) = match text.split_once(':') {
        Some((host, port)) => (host, port.parse().ok()?),
        None => (text, default),
    };
    is_host(host).then_some((host, port))
}

/// Whether a text can be the name of a host in a lab. A host that is not a node does not exist.
pub fn is_host(text: &str) -> bool {
    !text.is_empty() && text.len() <= 63 && text.chars().all(|c| c.is_ascii_alphanumeric() || matches!(c, '-' | '_'))
}

/// The keys of a node's settings that Patroni does not read, with the path of the section that contains them. Keys of
/// other kinds of clusters are not among them.
pub fn without_effect(fragment: &Map<String, Value>) -> Vec<(&'static str, &str)> {
    let custom = custom_methods(fragment);
    let keys = SECTIONS.iter().flat_map(|known| {
        let keys: Vec<&str> = known.path.split('.').filter(|key| !key.is_empty()).collect();
        let map = if keys.is_empty() { Some(fragment) } else { at(fragment, &keys).and_then(Value::as_object) };
        map.into_iter().flat_map(Map::keys).map(move |key| (known, key.as_str()))
    });
    let is_unread = |(known, key): &(&Section, &str)| {
        !known.keys.contains(key) && !custom.contains(&(known.path, *key)) && !is_of_another_cluster(known.path, key)
    };
    keys.filter(is_unread).map(|(known, key)| (known.path, key)).collect()
}

/// The sections of bootstrap and replica methods that the fragment defines: the path and key of each.
fn custom_methods(fragment: &Map<String, Value>) -> HashSet<(&str, &str)> {
    let bootstrap = at(fragment, &["bootstrap", "method"]).and_then(Value::as_str);
    let replicas = at(fragment, &["postgresql", "create_replica_methods"]).and_then(Value::as_array);
    let replicas = replicas.into_iter().flatten().filter_map(|method| Some(("postgresql", method.as_str()?)));
    replicas.chain(bootstrap.map(|method| ("bootstrap", method))).collect()
}

/// Top-level sections of other DCSs than ZooKeeper, and Citus. Patroni reads them, so they are not misplaced.
pub fn is_of_another_cluster(path: &str, key: &str) -> bool {
    path.is_empty() && (OTHER_STORES.contains(&key) || key == "citus")
}

/// The help text for a misplaced key: a similar name, or the place where the node's agent reads it.
pub fn advice(path: &str, key: &str, agent: AgentKind) -> Text {
    if path == "bootstrap" && key == "users" {
        return text!(
            "Patroni 4.0 и новее не создаёт пользователей; создайте их в скрипте `post_bootstrap`",
            "Patroni 4.0 and later do not create users; create them in a `post_bootstrap` script"
        );
    }
    let known = SECTIONS.iter().find(|known| known.path == path).map(|known| known.keys).unwrap_or_default();
    let is_read = |key: &&str| agent == AgentKind::Labrun || !OWN_KEYS.contains(key);
    let sections = SECTIONS.iter().filter(|known| known.keys.contains(&key)).map(|known| known.path);
    // `tags` is not among the sections, because it accepts any key.
    let tags = [
        "nofailover",
        "noloadbalance",
        "clonefrom",
        "nosync",
        "nostream",
        "replicatefrom",
        "failover_priority",
        "sync_priority",
    ];
    let elsewhere: Vec<&str> = sections.chain(tags.contains(&key).then_some("tags")).collect();
    match (elsewhere.as_slice(), nearest(key, known.iter().copied().filter(is_read))) {
        ([], Some(near)) => did_you_mean(near),
        ([], None) => text!(
            "в Patroni 5.0 такой настройки нет; здесь есть такие: {}",
            "Patroni 5.0 has no such setting; available here: {}",
            listed(known.iter().copied().filter(|key| !OWN_KEYS.contains(key)))
        ),
        (places, _) => {
            let top = text!("верхний уровень", "the top level");
            let places =
                || places.iter().map(|path| if path.is_empty() { top.get(crate::locale::lang()) } else { *path });
            text!(
                "здесь этот ключ ни на что не влияет; Patroni читает его в другом месте: {}",
                "it has no effect here; Patroni reads it under {}",
                listed(places())
            )
        }
    }
}
