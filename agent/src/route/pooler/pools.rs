//! The cluster's pools in PgBouncer's file, and the databases of the running PgBouncer that belong to them.

use std::collections::HashSet;

use super::console::Database;
use super::files::{self, Change};
use super::pause::PgBouncer;
use super::reach::{self, OwnProxy, Reached};
use super::{Complaint, Options};
use crate::pgbouncer::{Address, Configuration, FALLBACK, Mark, Members, Pool, Selection, Selector, Way};
use crate::route::keys::Keys;

pub struct Pools {
    scope: String,
    named: Vec<String>,
    selector: Selector,
    selection: Selection,
    /// The names of all entries in the file.
    entries: Vec<String>,
    /// Messages that are not repeated.
    said: HashSet<String>,
    /// The addresses of other proxies for which the login was tried.
    tried: HashSet<Address>,
    unreadable: Complaint,
    unwritable: Complaint,
}

impl Pools {
    pub fn new(scope: &str, options: &Options) -> Pools {
        Pools {
            scope: scope.to_owned(),
            named: options.pools.clone(),
            selector: Selector::new(scope, &options.pools),
            selection: Selection::default(),
            entries: Vec::new(),
            said: HashSet::new(),
            tried: HashSet::new(),
            unreadable: Complaint::default(),
            unwritable: Complaint::default(),
        }
    }

    /// Reads the file again, selects the pools, and points the direct ones to the leader in the file. PgBouncer does not
    /// use that before `RELOAD`, so the disk works while the new leader is being promoted.
    pub async fn update(&mut self, pgbouncer: &mut PgBouncer, keys: &Keys, own_proxy: Option<&OwnProxy>) {
        if let Some(configuration) = self.unreadable.check(files::read(&pgbouncer.file).map_err(|e| e.to_string())) {
            pgbouncer.configuration = configuration;
        }
        let Configuration { pools, .. } = &pgbouncer.configuration;
        let addresses = keys.members.iter().filter_map(|member| Some((member.name.clone(), member.address.clone()?)));
        let members = Members { addresses: addresses.collect(), leader: leader_address(keys).cloned() };
        let own = match own_proxy {
            Some(proxy) => Some(proxy.addresses(pools).await),
            None => None,
        };
        self.entries = pools.iter().map(|pool| pool.name.clone()).collect();
        self.selection = self.selector.select(pools, &members, own.as_deref());
        let Some(leader) = &members.leader else { return };
        self.explain();
        let changes = self.changes(leader);
        let mut written = Ok(());
        if !changes.is_empty() {
            let file = pgbouncer.file.clone();
            let write = tokio::task::spawn_blocking(move || files::change(&file, &changes));
            written = write.await.unwrap_or_else(|error| Err(error.to_string()));
        }
        self.unwritable.check(written);
    }

    fn changes(&self, leader: &Address) -> Vec<Change> {
        let follows = Mark::follows(&self.scope, leader);
        let is_outdated =
            |pool: &&Pool| pool.mark.as_ref() != Some(&follows) || pool.address().as_ref() != Some(leader);
        let following = self.with(Way::Direct).filter(is_outdated).map(|pool| (pool, follows.clone(), Some(leader)));
        let staying = self.selection.staying.iter().filter(|pool| pool.mark != Some(Mark::Stays));
        let all = following.chain(staying.map(|pool| (pool, Mark::Stays, None)));
        all.map(|(pool, mark, address)| Change { pool: pool.name.clone(), mark, address: address.cloned() }).collect()
    }

    fn explain(&mut self) {
        for (name, reason) in &self.selection.left_alone {
            let message = format!("leaving the pool {name} alone: {reason}");
            if self.said.insert(message.clone()) {
                tracing::info!("{message}");
            }
        }
        let missing = self.named.iter().filter(|name| !self.entries.contains(name));
        let missing = missing.map(|name| format!("--pool {name}: PgBouncer's section [databases] has no such entry"));
        let none = self.selection.pools.is_empty().then(|| format!("no pool leads to the leader of {}", self.scope));
        for message in missing.chain(none) {
            if self.said.insert(message.clone()) {
                tracing::warn!("{message}");
            }
        }
    }

    /// Warns in advance if another proxy cannot be tested.
    pub async fn try_logins(&mut self, pgbouncer: &PgBouncer) {
        let untried = |pool: &&Pool| pool.address().is_some_and(|address| self.tried.insert(address));
        let others = self.selection.pools.iter().filter(|(_, way)| *way == Way::OtherProxy).map(|(pool, _)| pool);
        for pool in others.filter(untried).collect::<Vec<_>>() {
            let Some(login) = reach::login(&pgbouncer.file, &pgbouncer.configuration, pool) else { continue };
            match reach::test(&login, 1).await {
                Reached::Primary => {}
                Reached::Other => tracing::warn!("the pool {} does not lead to a primary now", pool.name),
                Reached::Unknown(why) => tracing::warn!("cannot test where the pool {} leads: {why}", pool.name),
            }
        }
    }

    pub fn with(&self, way: Way) -> impl Iterator<Item = &Pool> {
        self.selection.pools.iter().filter(move |(_, own)| *own == way).map(|(pool, _)| pool)
    }

    /// The names, for the log.
    pub fn names(&self) -> String {
        self.selection.pools.iter().map(|(pool, _)| pool.name.as_str()).collect::<Vec<_>>().join(", ")
    }

    /// How a database of the running PgBouncer reaches the leader; `None` if it is not one of the cluster's.
    pub fn way(&self, database: &str) -> Option<Way> {
        let entry = if self.entries.iter().any(|name| name == database) { database } else { FALLBACK };
        self.selection.pools.iter().find(|(pool, _)| pool.name == entry).map(|(_, way)| *way)
    }

    /// Whether PgBouncer has only pools of this cluster.
    pub fn are_all(&self, databases: &[Database]) -> bool {
        self.selection.pools.len() == self.entries.len() && databases.iter().all(|one| self.way(&one.name).is_some())
    }

    /// Whether the running PgBouncer sends a direct pool to another node than `leader`.
    pub fn is_misdirected(&self, database: &Database, leader: &Address) -> bool {
        self.way(&database.name) == Some(Way::Direct) && database.address.as_ref() != Some(leader)
    }

    /// Whether the file named another node than `leader` for a direct pool when it was last read.
    pub fn was_outdated(&self, leader: &Address) -> bool {
        self.with(Way::Direct).any(|pool| pool.address().as_ref() != Some(leader))
    }

    /// Whether the last change of the file has succeeded.
    pub fn is_written(&self) -> bool {
        self.unwritable.0.is_none()
    }
}

pub fn leader_address(keys: &Keys) -> Option<&Address> {
    keys.member(keys.leader()?)?.address.as_ref()
}
