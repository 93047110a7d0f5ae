//! Builds the cluster's state from its keys, which have the same names and values in each store.

use std::collections::BTreeMap;

use crate::cluster::{
    Cluster, DynamicConfig, Failover, History, Initialize, LeaderKey, Member, MemberData, Status, Sync, Versioned,
};

/// The keys other than `members/<name>`.
pub const KEYS: [&str; 8] = ["initialize", "config", "leader", "status", "sync", "failover", "history", "failsafe"];

/// A stored key.
pub struct Entry {
    pub data: Vec<u8>,
    /// The transaction that created it.
    pub created: i64,
    /// The version for compare-and-set.
    pub version: i64,
    /// The session that owns it, or 0.
    pub session: i64,
}

impl Entry {
    fn text(&self) -> String {
        String::from_utf8_lossy(&self.data).into_owned()
    }

    /// A key with garbage is empty. It must not count as missing, because it could not be created.
    fn parsed<T>(&self, parse: impl FnOnce(&[u8]) -> T) -> Versioned<T> {
        Versioned { value: parse(&self.data), version: self.version }
    }
}

/// The cluster's state. The names of the keys are relative to the cluster's path.
pub fn cluster(keys: &BTreeMap<String, Entry>) -> Cluster {
    let key = |name: &str| keys.get(name);
    let member = |(name, entry): (&String, &Entry)| {
        let name = name.strip_prefix("members/").filter(|name| !name.contains('/'))?;
        let data = MemberData::parse(&entry.data);
        Some((name.to_owned(), Member { name: name.to_owned(), session: entry.session, data }))
    };
    Cluster {
        initialize: key("initialize").map(|entry| Initialize {
            value: entry.text().trim().to_owned(),
            created: entry.created,
            version: entry.version,
        }),
        config: key("config").map(|entry| entry.parsed(|data| DynamicConfig::parse(data).unwrap_or_default())),
        leader: key("leader").map(|entry| LeaderKey {
            name: entry.text(),
            session: entry.session,
            created: entry.created,
        }),
        members: keys.iter().filter_map(member).collect(),
        status: key("status").map(|entry| entry.parsed(Status::parse)),
        sync: key("sync").map(|entry| entry.parsed(Sync::parse)),
        sync_created: key("sync").map_or(0, |entry| entry.created),
        failover: key("failover").map(|entry| entry.parsed(Failover::parse)),
        history: key("history").map(|entry| entry.parsed(History::parse)),
        failsafe: key("failsafe").map(|entry| entry.parsed(|data| serde_json::from_slice(data).unwrap_or_default())),
    }
}
