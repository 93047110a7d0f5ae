//! The nodes, the network, the store and the agents of the model. They change in small steps of the paused clock.

use std::collections::{BTreeMap, HashSet};
use std::time::Duration;

use tokio::time::Instant;

use super::blueprint::{Blueprint, GATEWAY, postgres_node, proxy_node, store_server};
use super::proxy::EntryPoint;
use labrun_deploy::NetworkRule;

const STEP: Duration = Duration::from_millis(250);
const TTL: Duration = Duration::from_secs(20);
const LOOP_WAIT: Duration = Duration::from_secs(2);
/// A leader without its store stops this long before its lease ends.
const SAFETY_MARGIN: Duration = Duration::from_secs(5);
const START_TIME: Duration = Duration::from_millis(500);

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Table {
    OfLabrun,
    Orders,
    /// Each order has one, if the program uses transactions.
    Lines,
    Other,
}

/// A commit in the WAL.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Row {
    /// Unique in the whole cluster.
    pub serial: u64,
    pub table: Table,
    pub id: u64,
}

/// A PostgreSQL node with its agent.
pub struct Server {
    pub name: String,
    pub is_primary: bool,
    pub timeline: u64,
    pub rows: Vec<Row>,
    /// The position in its member key.
    pub published: usize,
    pub log: String,
    /// The standby that its commits wait for.
    waits_for: Option<usize>,
    started_at: Instant,
    last_contact: Instant,
    next_loop: Instant,
}

/// A session, as its server and its proxy know it.
pub struct Backend {
    pub server: usize,
    /// The place of its entry point, unless it is direct.
    pub entry: Option<usize>,
    pub client: &'static str,
    /// The commit that waits for the standby. Its row is invisible.
    pub waiting: Option<u64>,
    pub is_ended_by_server: bool,
    pub is_closed_by_proxy: bool,
    pub state: SessionState,
}

impl Backend {
    pub fn is_open(&self) -> bool {
        !self.is_ended_by_server && !self.is_closed_by_proxy
    }
}

/// What a session has done, and what it holds.
#[derive(Default)]
pub struct SessionState {
    pub statements: u64,
    /// The last statement, while the session is idle in a transaction.
    pub open_after: Option<&'static str>,
    pub has_lock: bool,
    /// The number of its statement LISTEN.
    pub listens_since: Option<u64>,
}

pub struct Cluster {
    pub design: Blueprint,
    pub servers: Vec<Server>,
    pub entries: Vec<EntryPoint>,
    pub backends: BTreeMap<u64, Backend>,
    pub down: HashSet<String>,
    pub hung: HashSet<String>,
    pub cuts: Vec<NetworkRule>,
    /// The owner of the leader key.
    pub holder: Option<usize>,
    /// The standby in the sync key.
    pub sync: Option<usize>,
    pub is_synchronous: bool,
    /// When labrun first read its rows, and the serial of the first one.
    pub first_read: Option<(Instant, u64)>,
    /// The connections that other clients than labrun have asked for.
    pub connections: u64,
    pub application_log: String,
    store: Vec<String>,
    last_leader: usize,
    last_serial: u64,
    now: Instant,
}

impl Cluster {
    pub fn new(design: &Blueprint) -> Cluster {
        let now = Instant::now();
        let mut servers = Vec::new();
        for place in 0..design.postgres.len() {
            servers.push(Server {
                name: postgres_node(place),
                is_primary: place == 0,
                timeline: 1,
                rows: Vec::new(),
                published: 0,
                log: "LOG:  database system is ready\n".to_owned(),
                waits_for: (place == 0 && design.is_synchronous).then_some(1),
                started_at: now,
                last_contact: now,
                next_loop: now + design.phase,
            });
        }

        let mut entries = Vec::new();
        for place in 0..design.proxies.len() {
            entries.extend(EntryPoint::of_proxy(&proxy_node(place), design, now));
        }
        Cluster {
            design: design.clone(),
            sync: servers[0].waits_for,
            servers,
            entries,
            backends: BTreeMap::new(),
            down: HashSet::new(),
            hung: HashSet::new(),
            cuts: Vec::new(),
            holder: Some(0),
            is_synchronous: design.is_synchronous,
            first_read: None,
            connections: 0,
            application_log: String::new(),
            store: (0..design.store.len()).map(store_server).collect(),
            last_leader: 0,
            last_serial: 0,
            now,
        }
    }

    pub fn place(&self, node: &str) -> Option<usize> {
        self.servers.iter().position(|server| server.name == node)
    }

    pub fn next_serial(&mut self) -> u64 {
        self.last_serial += 1;
        self.last_serial
    }

    pub fn is_cut(&self, one: &str, other: &str) -> bool {
        self.cuts.iter().any(|rule| rule.from == one && rule.to == other)
    }

    pub fn are_connected(&self, one: &str, other: &str) -> bool {
        !self.down.contains(one) && !self.down.contains(other) && !self.is_cut(one, other)
    }

    pub fn is_running(&self, place: usize) -> bool {
        let server = &self.servers[place];
        !self.down.contains(&server.name) && self.now >= server.started_at
    }

    pub fn is_leader(&self, place: usize) -> bool {
        self.holder == Some(place) && self.servers[place].is_primary && self.is_running(place)
    }

    pub fn is_streaming(&self, place: usize) -> bool {
        let Some(leader) = self.holder.filter(|leader| *leader != place && self.is_leader(*leader)) else {
            return false;
        };
        let standby = &self.servers[place];
        let leader = &self.servers[leader];
        self.is_running(place) && standby.timeline == leader.timeline && self.are_connected(&standby.name, &leader.name)
    }

    fn has_majority_at(&self, server: &str) -> bool {
        2 * self.store.iter().filter(|other| self.are_connected(server, other)).count() > self.store.len()
    }

    pub fn has_store(&self) -> bool {
        self.store.iter().any(|server| self.has_majority_at(server))
    }

    fn reaches_store(&self, node: &str) -> bool {
        let entry = if self.design.gateway.is_some() { GATEWAY } else { node };
        self.are_connected(node, entry)
            && self.store.iter().any(|server| self.are_connected(entry, server) && self.has_majority_at(server))
    }

    /// Whether a primary may acknowledge the commit at this place of its WAL.
    pub fn is_confirmed(&self, primary: usize, position: usize) -> bool {
        let server = &self.servers[primary];
        match server.waits_for {
            Some(standby) => self.servers[standby].rows.get(position) == server.rows.get(position),
            None => !(self.is_synchronous && self.design.is_strict),
        }
    }

    /// Makes all steps that are due.
    pub fn advance(&mut self) {
        while self.now + STEP <= Instant::now() {
            self.now += STEP;
            if let Some(holder) = self.holder
                && self.now - self.servers[holder].last_contact > TTL
                && self.has_store()
            {
                self.holder = None;
            }
            for place in 0..self.servers.len() {
                self.run_agent(place);
            }
            self.replicate();
            self.run_health_checks(self.now);
        }
    }

    fn run_agent(&mut self, place: usize) {
        if !self.is_running(place) {
            return;
        }
        let server = &self.servers[place];
        if server.is_primary && self.design.fences && self.now - server.last_contact > TTL - SAFETY_MARGIN {
            return self.restart_as_standby(place);
        }
        let is_due = self.now >= server.next_loop || self.holder.is_none();
        if !is_due || !self.reaches_store(&server.name) {
            return;
        }

        let server = &mut self.servers[place];
        server.last_contact = self.now;
        server.next_loop = self.now + LOOP_WAIT;
        server.published = server.rows.len();
        match self.holder {
            None if self.may_lead(place) => self.promote(place),
            None => {}
            Some(holder) if holder == place && !self.servers[place].is_primary => self.promote(place),
            Some(holder) if holder == place => self.choose_standby(place),
            Some(_) if self.servers[place].is_primary => self.restart_as_standby(place),
            Some(holder) => self.follow(place, holder),
        }
    }

    fn may_lead(&self, place: usize) -> bool {
        if self.is_synchronous {
            return place == self.last_leader || self.sync == Some(place);
        }
        let own = &self.servers[place];
        let mut rivals = self.servers.iter().filter(|other| self.are_connected(&own.name, &other.name));
        rivals.all(|other| (other.timeline, other.rows.len()) <= (own.timeline, own.rows.len()))
    }

    fn promote(&mut self, place: usize) {
        self.holder = Some(place);
        if self.servers[place].is_primary {
            return;
        }
        self.last_leader = place;
        self.sync = None;
        let timeline = self.servers.iter().map(|server| server.timeline).max().unwrap() + 1;
        let server = &mut self.servers[place];
        server.is_primary = true;
        server.timeline = timeline;
        server.waits_for = None;
        server.last_contact = self.now;
    }

    fn choose_standby(&mut self, leader: usize) {
        if let Some(standby) = self.sync {
            let server = &self.servers[standby];
            if self.down.contains(&server.name) || self.now - server.last_contact > TTL {
                self.sync = None;
            }
        }
        self.sync = self.sync.or_else(|| (0..self.servers.len()).find(|place| self.is_streaming(*place)));
        if !self.is_synchronous {
            self.sync = None;
        }
        self.servers[leader].waits_for = self.sync;
    }

    fn follow(&mut self, place: usize, leader: usize) {
        let [standby, leader] = self.servers.get_disjoint_mut([place, leader]).unwrap();
        if standby.timeline == leader.timeline || !leader.is_primary {
            return;
        }
        if leader.rows.starts_with(&standby.rows) || self.design.rewinds {
            standby.rows = leader.rows.clone();
            standby.timeline = leader.timeline;
        }
    }

    pub fn replicate(&mut self) {
        let Some(leader) = self.holder else { return };
        for place in 0..self.servers.len() {
            if !self.is_streaming(place) || self.hung.contains(&self.servers[place].name) {
                continue;
            }
            let [standby, leader] = self.servers.get_disjoint_mut([place, leader]).unwrap();
            standby.rows.extend_from_slice(&leader.rows[standby.rows.len()..]);
        }
    }

    fn restart_as_standby(&mut self, place: usize) {
        let server = &mut self.servers[place];
        server.is_primary = false;
        server.started_at = self.now + START_TIME;
        for backend in self.backends.values_mut().filter(|backend| backend.server == place) {
            backend.is_ended_by_server = true;
        }
    }

    pub fn switch_over(&mut self, to: usize) {
        if let Some(leader) = self.holder {
            self.restart_as_standby(leader);
        }
        self.promote(to);
    }

    pub fn end_node(&mut self, node: &str) {
        self.down.insert(node.to_owned());
        if let Some(place) = self.place(node) {
            self.restart_as_standby(place);
        }
        for backend in self.backends.values_mut() {
            backend.is_closed_by_proxy |= backend.entry.is_some_and(|entry| self.entries[entry].proxy == node);
        }
    }

    /// The ids that a query on this node finds.
    pub fn visible_ids(&self, place: usize, table: Table) -> Vec<u64> {
        let alive = self.backends.values().filter(|backend| !backend.is_ended_by_server);
        let mut hidden: Vec<u64> = alive.filter_map(|backend| backend.waiting).collect();
        if let Some((read_at, serial)) = self.first_read
            && self.design.forgets_after.is_some_and(|delay| self.now > read_at + delay)
        {
            hidden.push(serial);
        }

        let rows = self.servers[place].rows.iter();
        rows.filter(|row| row.table == table && !hidden.contains(&row.serial)).map(|row| row.id).collect()
    }
}
