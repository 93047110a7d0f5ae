//! Writes keys. Each write is a transaction that compares revisions.

use std::sync::atomic::Ordering;

use labrun_etcd::base64;
use serde_json::{Value, json};

use super::{Error, Store};
use crate::dcs::Written;
use crate::decide::{ANY_VERSION, Write};

impl Store {
    pub async fn write(&self, write: &Write) -> Result<Written, Error> {
        self.noted(self.perform(write).await)
    }

    async fn perform(&self, write: &Write) -> Result<Written, Error> {
        match write {
            Write::Member(data) => {
                let key = format!("members/{}", self.name);
                // With this condition the write can be repeated: a late copy cannot replace a newer value.
                self.commit(&key, &[self.is_not_newer(&key)], self.put_owned(&key, &data.to_json())).await?;
            }
            Write::CreateInitialize => {
                let created = self.put("initialize", "", None).await?;
                return Ok(Written::Initialize { created });
            }
            Write::SetInitialize { system_identifier, version } => {
                self.put("initialize", &system_identifier.to_string(), *version).await?;
            }
            Write::DropInitialize { version } => {
                let delete = json!([{"request_delete_range": {"key": self.key("initialize")}}]);
                self.commit("initialize", &[self.is_at("initialize", Some(*version))], delete).await?;
            }
            Write::Config { json, version } => drop(self.put("config", json, *version).await?),
            Write::AcquireLeader { sync, status, config } => {
                let unchanged = [("sync", sync), ("status", status), ("config", config)].into_iter();
                let unchanged = unchanged.filter(|(_, version)| version.is_some());
                let mut compare: Vec<_> = unchanged.map(|(key, version)| self.is_at(key, *version)).collect();
                compare.push(self.is_at("leader", None));
                let mut puts = self.put_owned("leader", &self.name);
                self.add_new_version(&mut puts, "sync", *sync);
                self.commit("leader", &compare, puts).await?;
                self.leads.store(true, Ordering::Relaxed);
            }
            Write::ReclaimLeader { owner, sync, status } => self.reclaim(*owner, *sync, *status).await?,
            Write::TakeOver { leader, sync, config, is_synchronous } => {
                let compare = [("leader", leader), ("sync", sync), ("config", config)]
                    .map(|(key, at)| self.is_at(key, Some(*at)));
                let only = base64::encode(Write::sync_after_takeover(&self.name, *is_synchronous).to_json().as_bytes());
                let mut puts = self.put_owned("leader", &self.name);
                if let Value::Array(puts) = &mut puts {
                    puts.push(json!({"request_put": {"key": self.key("sync"), "value": only}}));
                }
                self.commit("leader", &compare, puts).await?;
                self.leads.store(true, Ordering::Relaxed);
            }
            Write::ReleaseLeader => {
                let delete = json!([{"request_delete_range": {"key": self.key("leader")}}]);
                self.leads.store(false, Ordering::Relaxed);
                match self.commit("leader", &[self.is_leader()], delete).await {
                    // It is not ours.
                    Ok(_) | Err(Error::Conflict { .. }) => {}
                    Err(error) => return Err(error),
                }
            }
            Write::DropLeader { created } => {
                let delete = json!([{"request_delete_range": {"key": self.key("leader")}}]);
                self.commit("leader", &[self.is_at("leader", Some(*created))], delete).await?;
                self.leads.store(false, Ordering::Relaxed);
            }
            Write::Status { status, version } => drop(self.put("status", &status.to_json(), *version).await?),
            // Revisions are not used again.
            Write::RecreateSync { sync, .. } => drop(self.put("sync", &sync.to_json(), None).await?),
            Write::Sync { sync, version } => drop(self.put("sync", &sync.to_json(), *version).await?),
            Write::Failover { failover, version } => {
                self.put("failover", &failover.to_json(), *version).await?;
            }
            Write::Failsafe { members, version } => {
                let json = serde_json::to_string(members).unwrap_or_default();
                self.put("failsafe", &json, *version).await?;
            }
            Write::History { history, version } => drop(self.put("history", &history.to_json(), *version).await?),
        }
        Ok(Written::Done)
    }

    /// Replaces a leader key that an earlier session of this node owns, and gives the sync key a new version.
    async fn reclaim(&self, owner: i64, sync: Option<i64>, status: Option<i64>) -> Result<(), Error> {
        let value = base64::encode(self.name.as_bytes());
        let mut compare = vec![json!({"key": self.key("leader"), "target": "VALUE", "value": value})];
        compare.push(json!({"key": self.key("leader"), "target": "LEASE", "lease": owner.to_string()}));
        let mut puts = self.put_owned("leader", &self.name);
        let (key, version) = if sync.is_some() { ("sync", sync) } else { ("status", status) };
        compare.extend(version.map(|version| self.is_at(key, Some(version))));
        self.add_new_version(&mut puts, key, version);
        self.commit("leader", &compare, puts).await?;
        self.leads.store(true, Ordering::Relaxed);
        Ok(())
    }

    /// Gives a key a new version, if it exists.
    fn add_new_version(&self, puts: &mut Value, key: &str, version: Option<i64>) {
        if let (Some(_), Value::Array(puts)) = (version, puts) {
            puts.push(json!({"request_put": {"key": self.key(key), "ignore_value": true}}));
        }
    }

    /// Writes a key if it has this version; `None` creates it. Returns the revision.
    ///
    /// ZooKeeper rejects all writes of a session that has expired. In etcd, these keys do not belong to a lease, so a
    /// delayed write of a former leader would succeed. Therefore a leader's writes require that it still owns the leader
    /// key.
    async fn put(&self, key: &str, value: &str, version: Option<i64>) -> Result<i64, Error> {
        let put = json!([{"request_put": {"key": self.key(key), "value": base64::encode(value.as_bytes())}}]);
        let mut compare = vec![self.is_at(key, version)];
        compare.extend(self.leads.load(Ordering::Relaxed).then(|| self.is_leader()));
        self.commit(key, &compare, put).await
    }

    /// The request to write a key that disappears with our lease.
    fn put_owned(&self, key: &str, value: &str) -> Value {
        let (value, lease) = (base64::encode(value.as_bytes()), self.session().to_string());
        json!([{"request_put": {"key": self.key(key), "value": value, "lease": lease}}])
    }

    /// The condition that our lease owns the leader key.
    fn is_leader(&self) -> Value {
        json!({"key": self.key("leader"), "target": "LEASE", "lease": self.session().to_string()})
    }

    /// The condition that a key has this version, or does not exist.
    fn is_at(&self, key: &str, version: Option<i64>) -> Value {
        match version {
            Some(ANY_VERSION) => {
                json!({"key": self.key(key), "target": "CREATE", "result": "GREATER", "create_revision": "0"})
            }
            Some(version) => json!({"key": self.key(key), "target": "MOD", "mod_revision": version.to_string()}),
            None => json!({"key": self.key(key), "target": "CREATE", "create_revision": "0"}),
        }
    }

    pub(super) fn key(&self, name: &str) -> String {
        base64::encode(self.paths.key(name).as_bytes())
    }
}
