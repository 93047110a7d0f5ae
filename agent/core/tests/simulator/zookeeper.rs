//! A ZooKeeper server with sessions that expire on its ticks, ephemeral keys, versions and watches. The keys have the
//! types that the agent uses for them.
//!
//! It can also have the leases of etcd. They differ in what extends them, and they do not expire on ticks. A new leader of
//! the etcd cluster extends them all, as a restart does here.

use std::collections::BTreeMap;

use labrun_agent_core::cluster::{Cluster, DynamicConfig, Initialize, LeaderKey, Member, Sync, Versioned};
use labrun_agent_core::decide::Write;

/// A client's request.
#[derive(Debug, Clone)]
pub enum Request {
    /// Begin a session, or continue one on a new connection.
    Connect {
        session: Option<i64>,
        timeout: u64,
    },
    Ping,
    /// Report changes from now on.
    Watch,
    /// Read all keys.
    Read,
    Write {
        name: String,
        write: Write,
    },
    Close,
}

/// A message from the server.
#[derive(Debug, Clone)]
pub enum Reply {
    Connected {
        session: i64,
        timeout: u64,
    },
    /// The session has ended.
    Expired,
    Pong,
    Read(Box<Cluster>),
    Written(Outcome),
    /// A watched key has changed.
    Changed,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Outcome {
    /// The write succeeded, with this transaction.
    Done(i64),
    /// The key already exists, does not exist, or has another version.
    Refused,
}

#[derive(Clone)]
struct Session {
    timeout: u64,
    expires: u64,
    /// The session's current connection.
    connection: usize,
    watches: bool,
}

#[derive(Clone)]
pub struct ZooKeeper {
    pub keys: Cluster,
    /// Counts transactions.
    pub zxid: i64,
    /// It is full, or denies access.
    pub rejects_writes: bool,
    tick: u64,
    /// It has the leases of etcd.
    etcd: bool,
    sessions: BTreeMap<i64, Session>,
    last_session: i64,
}

/// ZooKeeper's limits for a session timeout, in ticks.
const TIMEOUT_IN_TICKS: (u64, u64) = (2, 20);

impl ZooKeeper {
    pub fn new(tick: u64) -> ZooKeeper {
        let (keys, sessions) = (Cluster::default(), BTreeMap::new());
        ZooKeeper { keys, zxid: 0, rejects_writes: false, tick, etcd: false, sessions, last_session: 0x1000 }
    }

    pub fn etcd() -> ZooKeeper {
        ZooKeeper { etcd: true, ..ZooKeeper::new(1) }
    }

    pub fn is_alive(&self, session: i64) -> bool {
        self.sessions.contains_key(&session)
    }

    /// When the next session may end.
    pub fn next_expiry(&self) -> Option<u64> {
        self.sessions.values().map(|session| session.expires).min()
    }

    /// Ends the sessions that have expired. Returns the connections that must be notified of a change.
    pub fn expire(&mut self, now: u64) -> Vec<usize> {
        let over: Vec<_> = self.sessions.iter().filter(|(_, s)| s.expires <= now).map(|(id, _)| *id).collect();
        over.into_iter().flat_map(|session| self.end(session)).collect()
    }

    /// After a restart of the server, each session has its full timeout again.
    pub fn restart(&mut self, now: u64) {
        for session in self.sessions.values_mut() {
            session.expires =
                if self.etcd { now + session.timeout } else { round_up(now + session.timeout, self.tick) };
            session.watches = false;
        }
    }

    /// Replaces all data with a backup, or with nothing. The numbers of sessions contain the time, so they never repeat.
    pub fn replace(&mut self, backup: Option<ZooKeeper>) {
        let data = backup.unwrap_or_else(|| ZooKeeper::new(self.tick));
        (self.keys, self.zxid, self.sessions) = (data.keys, data.zxid, data.sessions);
    }

    /// Processes a request of `session` on `connection`. Returns the answer, and the connections that must be notified
    /// of a change.
    pub fn handle(
        &mut self,
        now: u64,
        connection: usize,
        session: Option<i64>,
        request: &Request,
    ) -> (Reply, Vec<usize>) {
        if let Request::Connect { session, timeout } = request {
            return (self.connect(now, connection, *session, *timeout), Vec::new());
        }
        let Some((id, entry)) = session.and_then(|id| Some((id, self.sessions.get_mut(&id)?))) else {
            return (Reply::Expired, Vec::new());
        };
        match (self.etcd, request) {
            (false, _) => entry.expires = round_up(now + entry.timeout, self.tick),
            // The agent sends a keep-alive each time it reads the keys.
            (true, Request::Read) => entry.expires = now + entry.timeout,
            (true, _) => {}
        }
        match request {
            Request::Connect { .. } | Request::Ping => (Reply::Pong, Vec::new()),
            Request::Close => (Reply::Expired, self.end(id)),
            Request::Watch => {
                entry.watches = true;
                (Reply::Pong, Vec::new())
            }
            Request::Read => (Reply::Read(Box::new(self.keys.clone())), Vec::new()),
            Request::Write { .. } if self.rejects_writes => (Reply::Written(Outcome::Refused), Vec::new()),
            Request::Write { name, write } => {
                self.zxid += 1;
                match self.apply(id, name, write) {
                    true => (Reply::Written(Outcome::Done(self.zxid)), self.watchers()),
                    false => (Reply::Written(Outcome::Refused), Vec::new()),
                }
            }
        }
    }

    fn connect(&mut self, now: u64, connection: usize, session: Option<i64>, timeout: u64) -> Reply {
        let limits = TIMEOUT_IN_TICKS;
        let (timeout, expires) = match (self.etcd, session.and_then(|id| self.sessions.get(&id))) {
            (true, Some(known)) => (known.timeout, known.expires),
            (true, None) => (timeout, now + timeout),
            (false, _) => {
                // The servers of an ensemble may have different limits.
                let most = if connection % 4 == 3 { limits.1 / 2 } else { limits.1 };
                let timeout = timeout.clamp(limits.0 * self.tick, most * self.tick);
                (timeout, round_up(now + timeout, self.tick))
            }
        };
        let id = match session {
            Some(id) if self.is_alive(id) => id,
            Some(_) => return Reply::Expired,
            None => {
                self.last_session += 1;
                self.last_session
            }
        };
        self.sessions.insert(id, Session { timeout, expires, connection, watches: false });
        Reply::Connected { session: id, timeout }
    }

    fn end(&mut self, session: i64) -> Vec<usize> {
        self.sessions.remove(&session);
        self.zxid += 1;
        let leader = self.keys.leader.take_if(|leader| leader.session == session).is_some();
        let members = self.keys.members.len();
        self.keys.members.retain(|_, member| member.session != session);
        if leader || members != self.keys.members.len() { self.watchers() } else { Vec::new() }
    }

    /// Changes keys as a user would. Returns the connections that must be notified.
    pub fn edit(&mut self, change: impl FnOnce(&mut Cluster)) -> Vec<usize> {
        self.zxid += 1;
        change(&mut self.keys);
        self.watchers()
    }

    fn watchers(&self) -> Vec<usize> {
        self.sessions.values().filter(|session| session.watches).map(|session| session.connection).collect()
    }

    /// Applies a write as the agent's `dcs` module does. Returns false if it is refused.
    fn apply(&mut self, session: i64, name: &str, write: &Write) -> bool {
        let (zxid, keys) = (self.zxid, &mut self.keys);
        // ZooKeeper counts the writes of each key, etcd those of all keys.
        let etcd = self.etcd;
        let next = move |version: Option<i64>| if etcd { zxid } else { version.map_or(0, |version| version + 1) };
        let leader = || LeaderKey { name: name.to_owned(), session, created: zxid };
        match write {
            Write::Member(data) => {
                let member = Member { name: name.to_owned(), session, data: (**data).clone() };
                keys.members.insert(name.to_owned(), member);
                keys.members.sort_keys();
                true
            }
            Write::CreateInitialize => {
                let free = keys.initialize.is_none();
                if free {
                    keys.initialize = Some(Initialize { value: String::new(), created: zxid, version: 0 });
                }
                free
            }
            Write::SetInitialize { system_identifier, version } => {
                let value = system_identifier.to_string();
                let old = keys.initialize.as_ref();
                let fits = old.map(|old| old.version) == *version;
                if fits {
                    let created = old.map_or(zxid, |old| old.created);
                    let version = version.map_or(0, |version| version + 1);
                    keys.initialize = Some(Initialize { value, created, version });
                }
                fits
            }
            Write::DropInitialize { version } => keys.initialize.take_if(|old| old.version == *version).is_some(),
            Write::Config { json, version } => {
                let config = DynamicConfig::parse(json.as_bytes()).unwrap_or_default();
                set(&mut keys.config, &config, *version, next)
            }
            Write::AcquireLeader { sync, status, config } => {
                let same = sync.is_none_or(|sync| keys.sync.as_ref().is_some_and(|key| key.version == sync))
                    && status.is_none_or(|status| keys.status.as_ref().is_some_and(|key| key.version == status))
                    && config.is_none_or(|config| keys.config.as_ref().is_some_and(|key| key.version == config));
                let free = keys.leader.is_none() && same;
                if free {
                    keys.leader = Some(leader());
                    keys.sync
                        .iter_mut()
                        .filter(|_| sync.is_some())
                        .for_each(|key| key.version = next(Some(key.version)));
                }
                free
            }
            Write::ReclaimLeader { owner, sync, status } => {
                let unchanged = (sync.is_none() || keys.sync.as_ref().map(|key| key.version) == *sync)
                    && (status.is_none() || keys.status.as_ref().map(|key| key.version) == *status);
                let is_meant = |old: &LeaderKey| old.name == name && [*owner, session].contains(&old.session);
                let mine = unchanged && keys.leader.as_ref().is_some_and(is_meant);
                if mine {
                    keys.leader = Some(leader());
                    keys.sync
                        .iter_mut()
                        .filter(|_| sync.is_some())
                        .for_each(|key| key.version = next(Some(key.version)));
                    keys.status
                        .iter_mut()
                        .filter(|_| status.is_some())
                        .for_each(|key| key.version = next(Some(key.version)));
                }
                mine
            }
            Write::TakeOver { leader: created, sync, config, is_synchronous } => {
                let unchanged = keys.config.as_ref().is_some_and(|key| key.version == *config)
                    && keys.sync.as_ref().is_some_and(|key| key.version == *sync);
                let possible = unchanged && keys.leader.as_ref().is_some_and(|key| key.created == *created);
                if possible {
                    keys.leader = Some(leader());
                    let version = next(Some(*sync));
                    keys.sync = Some(Versioned { value: Write::sync_after_takeover(name, *is_synchronous), version });
                }
                possible
            }
            Write::ReleaseLeader => keys.leader.take_if(|old| old.session == session).is_some(),
            Write::DropLeader { created } => keys.leader.take_if(|old| old.created == *created).is_some(),
            Write::Status { status, version } => set(&mut keys.status, status, *version, next),
            Write::RecreateSync { sync, after } => {
                let is_set = set(&mut keys.sync, sync, None, next);
                if let Some(key) = keys.sync.as_mut().filter(|_| is_set) {
                    (key.version, keys.sync_created) = (key.version.max(after + 1), zxid);
                }
                is_set
            }
            Write::Sync { sync, version } => {
                let is_set = set(&mut keys.sync, sync, *version, next);
                if is_set && version.is_none() {
                    keys.sync_created = zxid;
                }
                is_set
            }
            Write::Failover { failover, version } => set(&mut keys.failover, failover, *version, next),
            Write::History { history, version } => set(&mut keys.history, history, *version, next),
            Write::Failsafe { members, version } => set(&mut keys.failsafe, members, *version, next),
        }
    }
}

/// Sets a key if it has this version. `None` creates it.
fn set<T: Clone>(
    key: &mut Option<Versioned<T>>,
    value: &T,
    version: Option<i64>,
    next: impl Fn(Option<i64>) -> i64,
) -> bool {
    let fits = key.as_ref().map(|old| old.version) == version;
    if fits {
        *key = Some(Versioned { value: value.clone(), version: next(version) });
    }
    fits
}

/// ZooKeeper rounds expiry times up to the next tick (ExpiryQueue).
fn round_up(time: u64, tick: u64) -> u64 {
    (time / tick + 1) * tick
}

#[cfg(test)]
mod tests {
    use super::*;

    fn session(server: &mut ZooKeeper, connection: usize) -> i64 {
        match server.handle(0, connection, None, &Request::Connect { session: None, timeout: 60_000 }).0 {
            Reply::Connected { session, timeout: 40_000 } => session,
            other => panic!("{other:?}"),
        }
    }

    fn write(server: &mut ZooKeeper, session: i64, write: Write) -> bool {
        let request = Request::Write { name: "pg1".into(), write };
        matches!(server.handle(1, 0, Some(session), &request).0, Reply::Written(Outcome::Done(_)))
    }

    #[test]
    fn a_session_expires_on_a_tick_with_its_keys_and_watchers_are_notified() {
        let mut server = ZooKeeper::new(2000);
        let (one, other) = (session(&mut server, 1), session(&mut server, 2));
        let acquire = |sync| Write::AcquireLeader { sync, status: None, config: None };
        assert!(!write(&mut server, one, acquire(Some(0))) && write(&mut server, one, acquire(None)));
        assert!(!write(&mut server, other, acquire(None)));
        server.handle(3000, 2, Some(other), &Request::Watch);
        assert_eq!(server.next_expiry(), Some(42_000));
        assert!(server.expire(41_999).is_empty());
        assert_eq!(server.expire(42_000), [2]);
        assert!(server.keys.leader.is_none() && server.is_alive(other) && !server.is_alive(one));
    }

    #[test]
    fn a_lease_of_etcd_is_extended_only_when_the_keys_are_read_and_by_a_new_leader() {
        let mut server = ZooKeeper::etcd();
        let Reply::Connected { session, timeout: 20_000 } =
            server.handle(1, 0, None, &Request::Connect { session: None, timeout: 20_000 }).0
        else {
            panic!("another timeout")
        };
        for (now, request, expires) in [
            (300, Request::Ping, 20_001),
            (301, Request::Read, 20_301),
            (302, Request::Connect { session: Some(session), timeout: 20_000 }, 20_301),
        ] {
            server.handle(now, 0, Some(session), &request);
            assert_eq!(server.next_expiry(), Some(expires), "{request:?}");
        }
        server.restart(400);
        assert_eq!(server.next_expiry(), Some(20_400));
    }

    #[test]
    fn a_late_request_for_the_lease_is_refused_if_another_node_has_led_meanwhile() {
        let mut server = ZooKeeper::new(2000);
        let (late, other) = (session(&mut server, 1), session(&mut server, 2));
        let status = |version| Write::Status { status: Default::default(), version };
        assert!(write(&mut server, other, status(None)));
        let request = Write::acquire(&server.keys);
        assert!(write(&mut server, other, request.clone()) && write(&mut server, other, status(Some(0))));
        assert!(write(&mut server, other, Write::ReleaseLeader) && !write(&mut server, late, request));
        let retry = Write::acquire(&server.keys);
        assert!(write(&mut server, late, retry));
    }

    #[test]
    fn late_writes_of_a_former_session_are_refused_after_its_lease_was_taken_over() {
        let mut server = ZooKeeper::new(2000);
        let (former, new) = (session(&mut server, 1), session(&mut server, 2));
        let sync = |version| Write::Sync { sync: Sync::new("pg1", []), version };
        assert!(write(&mut server, former, Write::AcquireLeader { sync: None, status: None, config: None }));
        assert!(write(&mut server, former, sync(None)));
        let reclaim = |version| Write::ReclaimLeader { owner: former, sync: Some(version), status: None };
        assert!(!write(&mut server, new, reclaim(1)) && write(&mut server, new, reclaim(0)));
        assert!(!write(&mut server, former, sync(Some(0))) && write(&mut server, new, sync(Some(1))));
        assert_eq!(server.keys.leader.as_ref().map(|leader| leader.session), Some(new));
    }

    #[test]
    fn a_standby_takes_over_only_if_the_sync_key_and_the_configuration_are_unchanged() {
        let mut server = ZooKeeper::new(2000);
        let (leader, standby) = (session(&mut server, 1), session(&mut server, 2));
        let sync = |version| Write::Sync { sync: Sync::new("pg1", ["pg2".into()]), version };
        assert!(write(&mut server, leader, Write::Config { json: "{}".into(), version: None }));
        assert!(write(&mut server, leader, Write::AcquireLeader { sync: None, status: None, config: None }));
        assert!(write(&mut server, leader, sync(None)) && write(&mut server, leader, sync(Some(0))));
        for (sync, config, expected) in [(0, 0, false), (1, 1, false), (1, 0, true), (1, 0, false)] {
            let leader = server.keys.leader.as_ref().unwrap().created;
            let done = write(&mut server, standby, Write::TakeOver { leader, sync, config, is_synchronous: true });
            assert_eq!(done, expected, "{sync} {config}");
        }
        assert_eq!(server.keys.leader.as_ref().map(|leader| leader.session), Some(standby));
        assert_eq!(server.keys.sync().standbys, [""; 0]);
    }

    #[test]
    fn a_key_is_only_changed_if_its_version_is_the_one_that_was_read() {
        let mut server = ZooKeeper::new(2000);
        let one = session(&mut server, 1);
        let sync = |version| Write::Sync { sync: Sync::new("pg1", []), version };
        assert!(!write(&mut server, one, sync(Some(0))) && write(&mut server, one, sync(None)));
        assert!(!write(&mut server, one, sync(None)) && write(&mut server, one, sync(Some(0))));
        assert!(!write(&mut server, one, sync(Some(0))));
    }
}
