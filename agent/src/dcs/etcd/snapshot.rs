//! Extends the lease and reads all keys of the cluster.

use std::collections::BTreeMap;
use std::sync::atomic::Ordering;
use std::time::Duration;

use labrun_etcd::{Key, Repeat, below, number, term};
use serde_json::{Value, json};

use super::{Error, Store};
use crate::clock::{self, Moment};
use crate::cluster::{Cluster, Paths};
use crate::dcs::Snapshot;
use crate::dcs::keys::{self, Entry};

/// How often this is tried while etcd elects a leader.
const ATTEMPTS: u32 = 3;

impl Store {
    /// Extends the lease, then reads the cluster's keys. Both must have been answered in the same term: the module's
    /// documentation explains why.
    pub async fn snapshot(&self) -> Result<Snapshot, Error> {
        for _ in 0..ATTEMPTS {
            let (session_until, renewed_in) = self.noted(self.renew().await)?;
            let answer = self.client.call("kv/range", &below(&self.paths.key("")), Repeat::Always).await?;
            if term(&answer) == renewed_in {
                self.note_revision(&answer);
                let cluster = keys::cluster(&entries(&self.paths, &answer));
                let leads = cluster.leader.as_ref().is_some_and(|leader| leader.session == self.session());
                self.leads.store(leads, Ordering::Relaxed);
                return Ok(Snapshot { cluster, session_until });
            }
        }
        Err(Error::NewLeader)
    }

    /// Reads in etcd are linearizable by default.
    pub async fn current(&self) -> Result<Cluster, Error> {
        let answer = self.client.call("kv/range", &below(&self.paths.key("")), Repeat::Always).await?;
        Ok(keys::cluster(&entries(&self.paths, &answer)))
    }

    /// Sends a keep-alive. Returns the time until which the lease exists if the newest leader has answered, and the term
    /// of the answer.
    async fn renew(&self) -> Result<(Moment, i64), Error> {
        let id = self.session().to_string();
        let begun = clock::now();
        let answer = self.client.call("lease/keepalive", &json!({"ID": id}), Repeat::Always).await?;
        match u64::try_from(number(&answer["TTL"])) {
            Ok(ttl) if ttl > 0 => Ok((begun + Duration::from_secs(ttl), term(&answer))),
            _ => Err(labrun_etcd::Error::Expired.into()),
        }
    }
}

fn entries(paths: &Paths, answer: &Value) -> BTreeMap<String, Entry> {
    let entry = |key: Key| {
        let name = key.name.strip_prefix(&paths.key(""))?.to_owned();
        // The leader key is only written when the lease is acquired or taken over. In the second case etcd keeps the
        // revision of its creation.
        let created = if name == "leader" { key.modified } else { key.created };
        Some((name, Entry { data: key.value, created, version: key.modified, session: key.lease }))
    };
    labrun_etcd::keys(answer).filter_map(entry).collect()
}

#[cfg(test)]
mod tests {
    use labrun_etcd::base64;

    use super::*;
    use crate::cluster::LeaderKey;

    #[test]
    fn keys_are_read_with_their_revisions_and_leases() {
        let paths = Paths::new("service", "a");
        let key = |name: &str, value: &str, lease: &str| {
            json!({
                "key": base64::encode(paths.key(name).as_bytes()), "value": base64::encode(value.as_bytes()),
                "create_revision": "3", "mod_revision": "5", "lease": lease,
            })
        };
        let member = r#"{"state":"running"}"#;
        let answer = json!({"kvs": [
            key("initialize", "7711190269678379076", "0"), key("leader", "pg1", "77"), key("members/pg1", member, "77"),
            key("sync", r#"{"leader":"pg1","sync_standby":null}"#, "0"), {"key": "L3NlcnZpY2UvYS9j"},
        ]});
        let cluster = keys::cluster(&entries(&paths, &answer));
        assert_eq!(cluster.leader, Some(LeaderKey { name: "pg1".into(), session: 77, created: 5 }));
        let initialize = cluster.initialize.unwrap();
        assert_eq!((initialize.created, initialize.version), (3, 5));
        assert_eq!((cluster.members["pg1"].session, cluster.members["pg1"].data.is_running()), (77, true));
        assert_eq!(cluster.sync.unwrap().version, 5);
    }
}
