//! Writes keys.

use super::requests::{Kind, Read, Transaction};
use super::wire::Stat;
use super::{Error, Refusal, Store, within};
use crate::clock::{self, Moment};
use crate::cluster::Sync;
use crate::dcs::Written;
use crate::decide::Write;

/// Matches any version, as [`ANY_VERSION`](crate::decide::ANY_VERSION) does.
const ANY: i32 = -1;

/// A version for a request. In ZooKeeper, versions have 32 bits.
fn known(version: i64) -> i32 {
    version as i32
}

impl Store {
    pub async fn write(&self, write: &Write) -> Result<Written, Error> {
        match write {
            Write::Member(data) => self.member(data.to_json().as_bytes()).await?,
            Write::CreateInitialize => {
                let created = self.create("initialize", b"", Kind::Lasting).await?;
                return Ok(Written::Initialize { created });
            }
            Write::SetInitialize { system_identifier, version } => {
                self.put("initialize", system_identifier.to_string().as_bytes(), *version).await?;
            }
            Write::DropInitialize { version } => {
                let path = self.paths.key("initialize");
                self.settle("initialize", within(self.client.delete(&path, known(*version))).await)?;
            }
            Write::Config { json, version } => self.put("config", json.as_bytes(), *version).await?,
            Write::AcquireLeader { sync, status, config } => self.acquire(*sync, *status, *config).await?,
            Write::ReclaimLeader { owner, sync, status } => self.reclaim(*owner, *sync, *status).await?,
            Write::TakeOver { leader, sync, config, is_synchronous } => {
                self.take_over(*leader, *sync, *config, &Write::sync_after_takeover(&self.name, *is_synchronous))
                    .await?;
            }
            Write::ReleaseLeader => self.delete_leader(|stat| stat.owner == self.session()).await?,
            Write::DropLeader { created } => self.delete_leader(|stat| stat.created == *created).await?,
            Write::Status { status, version } => self.put("status", status.to_json().as_bytes(), *version).await?,
            Write::Sync { sync, version } => self.put("sync", sync.to_json().as_bytes(), *version).await?,
            Write::RecreateSync { sync, after } => self.recreate("sync", sync.to_json().as_bytes(), *after).await?,
            Write::Failover { failover, version } => {
                self.put("failover", failover.to_json().as_bytes(), *version).await?;
            }
            Write::Failsafe { members, version } => {
                let json = serde_json::to_string(members).unwrap_or_default();
                self.put("failsafe", json.as_bytes(), *version).await?;
            }
            Write::History { history, version } => self.put("history", history.to_json().as_bytes(), *version).await?,
        }
        Ok(Written::Done)
    }

    /// Deletes the cluster's path with all keys below it.
    pub async fn remove(&self) -> Result<(), Error> {
        let (mut paths, mut next) = (vec![self.paths.base().to_owned()], 0);
        while let Some(path) = paths.get(next).cloned() {
            if let (Read::Children(names), _) = within(self.client.children_and_watch(&path)).await? {
                paths.extend(names.iter().map(|name| format!("{path}/{name}")));
            }
            next += 1;
        }
        for path in paths.iter().rev() {
            match within(self.client.delete(path, ANY)).await {
                Ok(()) | Err(Error::Refused(Refusal::Missing)) => {}
                Err(error) => return Err(error),
            }
        }
        Ok(())
    }

    /// Writes with compare-and-set if a version is given (including version 0, which Patroni treats as none); otherwise
    /// creates the key.
    async fn put(&self, key: &str, data: &[u8], version: Option<i64>) -> Result<(), Error> {
        match version {
            None => self.create(key, data, Kind::Lasting).await.map(|_| ()),
            Some(version) => {
                let path = self.paths.key(key);
                self.settle(key, within(self.client.set(&path, data, known(version))).await)
            }
        }
    }

    /// Creates a key and, if necessary, its parents. Returns the transaction.
    async fn create(&self, key: &str, data: &[u8], kind: Kind) -> Result<i64, Error> {
        let path = self.paths.key(key);
        let mut created = within(self.client.create(&path, data, &self.acls, kind)).await;
        if let Err(Error::Refused(Refusal::Missing)) = created {
            self.create_parents(&path).await?;
            created = within(self.client.create(&path, data, &self.acls, kind)).await;
        }
        self.settle(key, created)
    }

    /// Creates a key, and skips its versions up to `after` in the same transaction.
    async fn recreate(&self, key: &str, data: &[u8], after: i64) -> Result<(), Error> {
        let path = self.paths.key(key);
        let created = Transaction::default().create(&path, data, &self.acls, Kind::Lasting);
        let transaction = (0..=after).fold(created, |transaction, _| transaction.set(&path, data, ANY));
        self.settle(key, within(transaction.commit(&self.client)).await)
    }

    async fn create_parents(&self, path: &str) -> Result<(), Error> {
        let parents: Vec<_> = path.match_indices('/').skip(1).map(|(end, _)| &path[..end]).collect();
        // From the lowest one upwards, because the agent may not be allowed to create keys further up.
        let mut next = parents.len().saturating_sub(1);
        while let Some(parent) = parents.get(next) {
            match within(self.client.create(parent, b"", &self.acls, Kind::Lasting)).await {
                Ok(_) | Err(Error::Refused(Refusal::Exists)) => next += 1,
                Err(Error::Refused(Refusal::Missing)) if next > 0 => next -= 1,
                Err(error) => return Err(error),
            }
        }
        Ok(())
    }

    fn settle<T>(&self, key: &str, result: Result<T, Error>) -> Result<T, Error> {
        result.map_err(|error| match error {
            Error::Refused(Refusal::Exists | Refusal::Version | Refusal::Missing) => {
                Error::Conflict { key: key.into() }
            }
            other => other,
        })
    }

    /// Writes our member key. A key from an earlier session of this node is replaced atomically.
    async fn member(&self, data: &[u8]) -> Result<(), Error> {
        let path = self.paths.member(&self.name);
        match within(self.client.stat(&path)).await? {
            Some(stat) if stat.owner == self.session() => within(self.client.set(&path, data, stat.version)).await,
            Some(stat) => self.replace(&path, stat.version, data).await,
            None => self.create(&format!("members/{}", self.name), data, Kind::Ours).await.map(|_| ()),
        }
    }

    /// Replaces a key from an earlier session with our own.
    async fn replace(&self, path: &str, version: i32, data: &[u8]) -> Result<(), Error> {
        let transaction = Transaction::default().delete(path, version).create(path, data, &self.acls, Kind::Ours);
        self.settle(path, within(transaction.commit(&self.client)).await)
    }

    /// Creates the leader key, unless it exists or one of these keys has another version. The sync key gets a new
    /// version.
    async fn acquire(&self, sync: Option<i64>, status: Option<i64>, config: Option<i64>) -> Result<(), Error> {
        let mut transaction = self.renew("sync", sync).await?;
        for (key, version) in [("status", status), ("config", config)] {
            if let Some(version) = version {
                transaction = transaction.check(&self.paths.key(key), known(version));
            }
        }
        let mut result = within(self.with_leader_key(transaction).commit(&self.client)).await;
        if let (Err(Error::Refused(Refusal::Missing)), None) = (&result, sync.or(status).or(config)) {
            self.create_parents(&self.paths.key("leader")).await?;
            result = within(self.with_leader_key(Transaction::default()).commit(&self.client)).await;
        }
        self.settle("leader", result)
    }

    /// Adds the creation of our leader key, with version 1. A transaction can only compare versions, and not which
    /// transaction has created a key. Patroni's leader keys have version 0, so a delayed takeover cannot replace one.
    fn with_leader_key(&self, transaction: Transaction) -> Transaction {
        let (path, name) = (self.paths.key("leader"), self.name.as_bytes());
        transaction.create(&path, name, &self.acls, Kind::Ours).set(&path, name, 0)
    }

    /// Commits `transaction`, and replaces the leader key that has this version with our own at the same time.
    async fn replace_leader(&self, transaction: Transaction, version: i32) -> Result<(), Error> {
        let transaction = self.with_leader_key(transaction.delete(&self.paths.key("leader"), version));
        self.settle("leader", within(transaction.commit(&self.client)).await)
    }

    /// Performs a write without effect that needs a quorum and triggers no watch. Returns the time until which our
    /// session is certain to exist, if it still does.
    pub(super) async fn confirm_session(&self) -> Result<Moment, Error> {
        let sent = clock::now();
        let transaction = Transaction::default().check(&self.paths.key("leader"), ANY);
        match self.settle("leader", within(transaction.commit(&self.client)).await) {
            // A missing key is also an answer that needed a quorum.
            Ok(()) | Err(Error::Conflict { .. }) => Ok(sent + self.timeout()),
            Err(error) => Err(error),
        }
    }

    /// Replaces a leader key that an earlier session of this node created, and gives the sync key a new version.
    async fn reclaim(&self, owner: i64, sync: Option<i64>, status: Option<i64>) -> Result<(), Error> {
        let path = self.paths.key("leader");
        let (data, stat) = self.settle("leader", within(self.client.get(&path)).await)?;
        if data != self.name.as_bytes() || ![owner, self.session()].contains(&stat.owner) {
            return Err(Error::Conflict { key: "leader".into() });
        }
        if stat.owner == self.session() {
            return Ok(());
        }
        let transaction = match sync {
            Some(_) => self.renew("sync", sync).await?,
            None => self.renew("status", status).await?,
        };
        self.replace_leader(transaction, stat.version).await
    }

    /// A transaction that gives a key a new version, if it still has this one.
    async fn renew(&self, key: &str, version: Option<i64>) -> Result<Transaction, Error> {
        let Some(version) = version else { return Ok(Transaction::default()) };
        let path = self.paths.key(key);
        let (data, _) = self.settle(key, within(self.client.get(&path)).await)?;
        Ok(Transaction::default().set(&path, &data, known(version)))
    }

    /// Replaces the leader key that the transaction `leader` has created, and writes the sync key.
    async fn take_over(&self, leader: i64, sync: i64, config: i64, value: &Sync) -> Result<(), Error> {
        let stat = within(self.client.stat(&self.paths.key("leader"))).await?;
        let stat =
            stat.filter(|stat| stat.created == leader).ok_or_else(|| Error::Conflict { key: "leader".into() })?;
        let transaction = Transaction::default().check(&self.paths.key("config"), known(config)).set(
            &self.paths.key("sync"),
            value.to_json().as_bytes(),
            known(sync),
        );
        self.replace_leader(transaction, stat.version).await
    }

    async fn delete_leader(&self, is_meant: impl FnOnce(&Stat) -> bool) -> Result<(), Error> {
        let path = self.paths.key("leader");
        let stat = within(self.client.stat(&path)).await?;
        match stat.filter(is_meant) {
            Some(stat) => self.settle("leader", within(self.client.delete(&path, stat.version)).await),
            None => Ok(()),
        }
    }
}
