//! Holds the clients of the cluster's pools, and lets them continue on the leader.

use std::collections::HashSet;
use std::time::Duration;

use super::pause::{PgBouncer, RETRY_LOWERED, Switch};
use super::pools::{Pools, leader_address};
use super::reach::{self, OwnProxy};
use super::record::Record;
use super::releaser::Releaser;
use super::{Complaint, Options};
use crate::api::peers::Access;
use crate::clock::{self, Moment};
use crate::pgbouncer::{Address, Cause, Way};
use crate::route::keys::Keys;

/// A server connection that is still in use this long after the pause began hangs on a former leader.
const HANGING: Duration = Duration::from_millis(500);
/// The pause between two tests of another proxy, each of which logs in to PostgreSQL.
const TESTING: Duration = Duration::from_millis(100);

/// A hold in progress.
struct Held {
    since: Moment,
    /// The leader when it began. No connection that is in use can lead to a later one.
    leader: Option<String>,
}

pub struct Clients {
    options: Options,
    pgbouncer: PgBouncer,
    pools: Pools,
    access: Access,
    own_proxy: Option<OwnProxy>,
    held: Option<Held>,
    releaser: Option<Releaser>,
    /// The leader that the pools last led to, and the one that they are going to use with the time since which it serves.
    served: Option<String>,
    serving: Option<(String, Moment)>,
    next_test: Moment,
    /// The leader in the file, if PgBouncer has not read that.
    unloaded: Option<Address>,
    /// When to undo what the record names. A former process may have left one.
    next_tidying: Option<Moment>,
    complaint: Complaint,
    /// It outlasts the commands that succeed between two attempts.
    failed_switch: Complaint,
}

impl Clients {
    pub fn new(options: &Options, scope: &str, pgbouncer: PgBouncer, access: Access, own: Option<OwnProxy>) -> Clients {
        Clients {
            options: options.clone(),
            pgbouncer,
            pools: Pools::new(scope, options),
            access,
            own_proxy: own,
            held: None,
            releaser: None,
            served: None,
            serving: None,
            next_test: Moment::default(),
            unloaded: None,
            next_tidying: Some(Moment::default()),
            complaint: Complaint::default(),
            failed_switch: Complaint::default(),
        }
    }

    pub fn names(&self) -> String {
        self.pools.names()
    }

    /// Whether PgBouncer has obeyed the last time.
    pub fn is_ready(&self) -> bool {
        self.complaint.0.is_none()
    }

    async fn update(&mut self, keys: &Keys) {
        self.pools.update(&mut self.pgbouncer, keys, self.own_proxy.as_ref()).await;
        if let Some(leader) = leader_address(keys).filter(|leader| self.pools.was_outdated(leader)) {
            self.unloaded = Some(leader.clone());
        }
    }

    /// Compares the file and the running PgBouncer with the keys. Returns whether a pool has to be pointed to the leader.
    pub async fn review(&mut self, keys: &Keys) -> bool {
        self.update(keys).await;
        let (Some(leader), None) = (leader_address(keys), &self.held) else { return false };
        self.served = self.served.take().or(keys.leader().map(str::to_owned));
        let Some(databases) = self.complaint.check(self.pgbouncer.databases().await) else { return false };
        self.complaint.check(self.pgbouncer.read_settings().await);
        self.pools.try_logins(&self.pgbouncer).await;
        self.unloaded.is_some() || databases.iter().any(|database| self.pools.is_misdirected(database, leader))
    }

    pub async fn hold(&mut self, keys: &Keys, cause: Cause) {
        self.update(keys).await;
        self.serving = None;
        if !self.names().is_empty() {
            let paused = self.pause().await;
            self.next_tidying = Some(clock::now());
            if self.complaint.check(paused).is_some() {
                self.held = Some(Held { since: clock::now(), leader: keys.leader().map(str::to_owned) });
                tracing::info!("holding the clients of {}: {cause}", self.names());
            }
        }
    }

    async fn pause(&mut self) -> Result<(), String> {
        let hold = format!("{}-{}", std::process::id(), clock::now().0);
        let releaser = Releaser::start(&self.options, &self.pgbouncer.record, &hold).await?;
        let databases = self.pgbouncer.databases().await?;
        // A pause of everything also holds the first client of an automatic database, and keeps `min_pool_size` from
        // opening connections.
        let all = self.pools.are_all(&databases);
        let own = databases.into_iter().filter(|one| !all && !one.is_paused && self.pools.way(&one.name).is_some());
        let wanted = Record { hold, all, databases: own.map(|database| database.name).collect(), retry: None };
        let paused = self.pgbouncer.pause(wanted).await;
        // The former one would act if it ended while the record is still its own.
        self.releaser = Some(releaser);
        paused
    }

    /// `Some(true)` when no transaction runs any more, `Some(false)` if that cannot be achieved. Sessions may never end.
    pub async fn have_finished(&mut self) -> Option<bool> {
        if self.held.is_none() {
            return Some(self.names().is_empty());
        }
        let servers = self.pgbouncer.servers(|name| self.pools.way(name).is_some()).await;
        let Some(servers) = self.complaint.check(servers) else { return Some(false) };
        servers.iter().all(|servers| servers.is_session_mode || servers.in_use == 0).then_some(true)
    }

    /// Lets the pools use the leader. Returns whether that has succeeded; `None` if it is too early.
    pub async fn switch(&mut self, keys: &Keys) -> Option<bool> {
        let leader = keys.member(keys.leader()?)?;
        if !reach::is_serving(&self.access, leader).await || !self.proxies_lead_to(keys, &leader.name).await {
            return None;
        }
        // An earlier attempt may have failed to write the file.
        if self.held.is_none() {
            self.update(keys).await;
        }
        let switched = match self.plan(&leader.name, leader.address.as_ref()?).await {
            Ok(switch) => self.resume(&switch?, &leader.name).await,
            Err(error) => Err(error),
        };
        let is_settled = self.failed_switch.check(switched).is_some() && self.pools.is_written();
        if is_settled {
            (self.served, self.unloaded) = (Some(leader.name.clone()), None);
        }
        self.held = None;
        Some(is_settled)
    }

    async fn proxies_lead_to(&mut self, keys: &Keys, leader: &str) -> bool {
        let known = self.serving.take().filter(|(name, _)| name == leader);
        let since = self.serving.insert(known.unwrap_or_else(|| (leader.to_owned(), clock::now()))).1;
        let mut to_test: Vec<_> = self.pools.with(Way::OtherProxy).collect();
        if let Some(proxy) = self.own_proxy.as_ref().filter(|_| self.pools.with(Way::OwnProxy).next().is_some())
            && !proxy.leads_to(leader).await
        {
            // Its own health checks continue.
            to_test.extend(self.pools.with(Way::OwnProxy));
        }
        if !to_test.is_empty() && clock::now() < self.next_test {
            return false;
        }
        let mut addresses = HashSet::new();
        let former = self.served.as_deref().filter(|former| *former != leader);
        for pool in to_test.into_iter().filter(|pool| addresses.insert(pool.address())) {
            let Some(login) = reach::login(&self.pgbouncer.file, &self.pgbouncer.configuration, pool) else { continue };
            if !reach::through_proxy(&login, keys, former, since).await {
                self.next_test = clock::now() + TESTING;
                return false;
            }
        }
        true
    }

    /// What is needed to leave the former leader; `None` while its transactions may still end.
    async fn plan(&mut self, leader: &str, address: &Address) -> Result<Option<Switch>, String> {
        let databases = self.pgbouncer.databases().await?;
        let servers = self.pgbouncer.servers(|_| true).await?;
        let record = self.pgbouncer.record.read().unwrap_or_default();
        let is_new = self.served.as_deref() != Some(leader);
        let began_earlier = self.held.as_ref().is_some_and(|held| held.leader.as_deref() != Some(leader));
        let can_move = self.pools.is_written();
        let mut switch = Switch { reload: can_move && self.unloaded.is_some(), ..Switch::default() };
        for database in databases {
            let moves = can_move && self.pools.is_misdirected(&database, address);
            let is_proxied = is_new && matches!(self.pools.way(&database.name), Some(Way::OwnProxy | Way::OtherProxy));
            let is_in_use = servers.iter().any(|servers| servers.database == database.name && servers.in_use > 0);
            let is_ours = !database.is_paused || record.databases.contains(&database.name);
            switch.reload |= moves;
            // Such connections would keep their places in the pool until TCP gives up, and only KILL closes them.
            if is_in_use && is_ours && (moves || (is_proxied && began_earlier)) {
                switch.kill.push(database.name);
            } else if is_proxied {
                switch.reconnect.push(database.name);
            }
        }
        let may_end = self.held.as_ref().is_some_and(|held| clock::now().since(held.since) < HANGING);
        Ok((switch.kill.is_empty() || !may_end).then_some(switch))
    }

    async fn resume(&mut self, switch: &Switch, leader: &str) -> Result<(), String> {
        if self.held.is_none() && !switch.reload && switch.reconnect.is_empty() && switch.kill.is_empty() {
            return Ok(());
        }
        let resumed = self.pgbouncer.resume(switch).await;
        self.next_tidying = Some(clock::now() + RETRY_LOWERED);
        resumed?;
        if !switch.kill.is_empty() {
            tracing::warn!("closed all connections of {}: some hung on the former leader", switch.kill.join(", "));
        }
        if let Some(held) = &self.held {
            tracing::info!("released the clients of {} after {:?}", self.names(), clock::now().since(held.since));
        }
        if let Some(address) = self.unloaded.as_ref().filter(|_| switch.reload) {
            // Older versions answer RELOAD in the same way when it fails.
            if self.pgbouncer.databases().await?.iter().any(|database| self.pools.is_misdirected(database, address)) {
                return Err(format!("PgBouncer has not loaded {}; see its log", self.pgbouncer.file.display()));
            }
            let names: Vec<_> = self.pools.with(Way::Direct).map(|pool| pool.name.as_str()).collect();
            tracing::info!("pointed {} to {leader} at {address}", names.join(", "));
        }
        Ok(())
    }

    pub async fn give_up(&mut self) {
        if self.held.take().is_some() {
            tracing::warn!("the pools reach no leader after {:?} (--max-hold)", self.options.max_hold);
            self.tidy().await;
        }
    }

    /// The time until [`Self::tidy`] has something to do.
    pub fn tidy_in(&self, now: Moment) -> Option<Duration> {
        self.next_tidying.map(|next| now.until(next))
    }

    /// Undoes the next part of what is left of a hold. Unlike [`Self::undo`], it does not wait between them.
    pub async fn tidy(&mut self) {
        if self.next_tidying.take_if(|next| *next <= clock::now()).is_none() {
            return;
        }
        let Some(record) = self.pgbouncer.record.read() else {
            self.releaser = None;
            return;
        };
        let done = match record.has_paused() {
            true => self.pgbouncer.resume(&Switch::default()).await,
            false => self.pgbouncer.restore().await,
        };
        if self.complaint.check(done).is_some() && record.has_paused() {
            tracing::info!("released the clients that were still held");
        }
        self.next_tidying = Some(clock::now() + RETRY_LOWERED);
    }

    /// Leaves PgBouncer as it was.
    pub async fn undo(&mut self) {
        self.complaint.check(self.pgbouncer.undo().await);
    }
}
