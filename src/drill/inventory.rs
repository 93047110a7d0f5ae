//! Reads what a drill could change besides its own table. The plan names it, and it is read again at the end. No query
//! needs a superuser.

use std::collections::BTreeMap;
use std::net::SocketAddr;

use futures_util::future::join_all;
use futures_util::{StreamExt, stream};
use labrun_formats::cluster::slot_name;
use labrun_observe::sql;
use labrun_record::drill::ReplicationMode;
use labrun_topology::Credentials;
use serde::Deserialize;
use serde::de::DeserializeOwned;

use super::rest::{Api, LIMIT};
use super::{Cluster, DrillError};

/// Slots are read as JSON, because their columns depend on the version. Those for a subscriber's first copy of a table
/// come and go. Texts in settings can be secrets, so only their hashes are read.
const OF_SERVER: &str = "SELECT json_build_object(\
    'slots', ARRAY(SELECT to_json(s) FROM pg_replication_slots s \
        WHERE NOT temporary AND slot_name !~ '^pg_[0-9]+_sync_' ORDER BY slot_name), \
    'settings', (SELECT json_object_agg(name, \
            CASE vartype WHEN 'string' THEN '#' || hashtext(setting) ELSE current_setting(name) END) \
        FROM pg_settings WHERE context <> 'internal' AND name !~ '^(transaction_|primary_|recovery_target|synchronized_)'), \
    'delay_ms', coalesce((SELECT setting::bigint FROM pg_settings WHERE name = 'recovery_min_apply_delay'), 0), \
    'standby_names', current_setting('synchronous_standby_names'), \
    'pending', ARRAY(SELECT name FROM pg_settings WHERE pending_restart), \
    'subscriptions', ARRAY(SELECT DISTINCT subname FROM pg_stat_subscription WHERE received_lsn IS NOT NULL), \
    'is_archiver_failing', (SELECT (last_failed_time > coalesce(last_archived_time, '-infinity')) IS TRUE FROM pg_stat_archiver), \
    'event_triggers', ARRAY(SELECT evtname FROM pg_event_trigger WHERE evtenabled IN ('O', 'A') ORDER BY 1), \
    'databases', ARRAY(SELECT datname FROM pg_database WHERE datallowconn AND NOT datistemplate \
        AND has_database_privilege(oid, 'CONNECT') ORDER BY datname <> current_database(), datname))";
const UNLOGGED: &str = "SET LOCAL lock_timeout = '1s'; \
    SELECT coalesce(json_object_agg(oid::regclass::text, coalesce(pg_relation_size(oid), 0)), '{}') \
    FROM pg_class WHERE relkind = 'r' AND relpersistence = 'u'";
/// How many databases are read at the same time.
const SESSIONS: usize = 4;

/// A cluster at one time.
#[derive(Debug, Clone)]
pub(crate) struct Inventory {
    pub cluster: Cluster,
    /// The servers that answered, by their members.
    pub servers: BTreeMap<String, ServerState>,
    /// Why the others did not.
    pub unread: BTreeMap<String, String>,
    /// The bytes of the leader's unlogged tables, as far as labrun can log in to their databases.
    pub unlogged: BTreeMap<String, u64>,
    /// The databases whose unlogged tables are unknown, because the login failed or a table was locked.
    pub unsearched: Vec<String>,
}

/// One PostgreSQL server.
#[derive(Debug, Clone, Default, Deserialize)]
pub(crate) struct ServerState {
    pub slots: Vec<Slot>,
    /// A value that begins with `#` is a hash.
    pub settings: BTreeMap<String, Option<String>>,
    pub delay_ms: u64,
    pub standby_names: String,
    /// The settings that wait for a restart.
    pub pending: Vec<String>,
    /// Its own subscriptions that receive changes.
    pub subscriptions: Vec<String>,
    pub is_archiver_failing: bool,
    /// Those in the drill's database.
    pub event_triggers: Vec<String>,
    pub databases: Vec<String>,
}

/// A row of `pg_replication_slots`.
#[derive(Debug, Clone, Default, Deserialize)]
pub(crate) struct Slot {
    pub slot_name: String,
    pub plugin: Option<String>,
    pub database: Option<String>,
    pub active: bool,
    pub wal_status: Option<String>,
}

async fn ask<T: DeserializeOwned>(address: SocketAddr, credentials: &Credentials, question: &str) -> Result<T, String> {
    let output = sql::once(address, credentials, LIMIT, question).await.map_err(|error| error.to_string())?;
    let cell = output.rows.first().and_then(|row| row.first()?.as_deref());
    serde_json::from_str(cell.unwrap_or_default()).map_err(|error| error.to_string())
}

impl Inventory {
    /// Reads the servers, which are given by their members' names and their addresses.
    pub async fn read(cluster: Cluster, members: &[(String, SocketAddr)], credentials: &Credentials) -> Inventory {
        let mut all = Inventory {
            cluster,
            servers: BTreeMap::new(),
            unread: BTreeMap::new(),
            unlogged: BTreeMap::new(),
            unsearched: Vec::new(),
        };
        let answers = join_all(members.iter().map(|(_, address)| ask(*address, credentials, OF_SERVER))).await;
        for ((name, _), answer) in members.iter().zip(answers) {
            match answer {
                Ok(server) => all.servers.extend([(name.clone(), server)]),
                Err(why) => all.unread.extend([(name.clone(), why)]),
            }
        }
        if all.cluster.mode == ReplicationMode::Asynchronous
            && all.primary().is_some_and(|it| !it.standby_names.is_empty())
        {
            all.cluster.mode = ReplicationMode::Manual;
        }
        all
    }

    /// The same, after asking the agents again.
    pub async fn read_again(
        &self,
        apis: &[Api],
        members: &[(String, SocketAddr)],
        credentials: &Credentials,
    ) -> Result<Inventory, DrillError> {
        let scope = self.cluster.scope.as_str();
        let mut cluster = super::rest::ask_any(apis, scope).await?;
        let statuses =
            join_all(cluster.members.iter().map(|member| async {
                apis.iter().find(|api| api.name == member.name)?.status(Some(scope)).await.ok()
            }));
        let statuses: Vec<_> = statuses.await.into_iter().map(Option::unwrap_or_default).collect();
        cluster.add_statuses(&statuses);
        Ok(Inventory::read(cluster, members, credentials).await)
    }

    /// Adds the unlogged tables, which takes a session in each database.
    pub async fn add_unlogged(&mut self, members: &[(String, SocketAddr)], credentials: &Credentials) {
        let Some((_, address)) = members.iter().find(|(name, _)| Some(name.as_str()) == self.leader()) else { return };
        let databases = self.primary().map(|server| server.databases.clone()).unwrap_or_default();
        let asked = databases.into_iter().map(|database| async move {
            let credentials = Credentials { database: Some(database.clone()), ..credentials.clone() };
            (database, ask::<BTreeMap<String, u64>>(*address, &credentials, UNLOGGED).await)
        });
        let answers: Vec<_> = stream::iter(asked).buffer_unordered(SESSIONS).collect().await;
        for (database, answer) in answers {
            let Ok(tables) = answer else {
                self.unsearched.push(database);
                continue;
            };
            self.unlogged.extend(tables.into_iter().map(|(table, bytes)| (format!("{table} ({database})"), bytes)));
        }
    }

    /// The unlogged tables that are not empty.
    pub fn filled_unlogged(&self) -> impl Iterator<Item = &String> {
        self.unlogged.iter().filter(|(_, bytes)| **bytes > 0).map(|(name, _)| name)
    }

    /// Fails unless every server was read.
    pub fn check_complete(&self) -> Result<(), DrillError> {
        let Some((server, why)) = self.unread.first_key_value() else { return Ok(()) };
        Err(DrillError::SqlUnreachable { server: server.clone(), why: why.clone() })
    }

    pub fn leader(&self) -> Option<&str> {
        self.cluster.members.iter().find(|member| member.is_leader()).map(|member| member.name.as_str())
    }

    /// The leader's server.
    pub fn primary(&self) -> Option<&ServerState> {
        self.servers.get(self.leader()?)
    }

    /// The usable slots with their members, except for the members' own, which the agents move with the leader.
    pub fn slots(&self) -> impl Iterator<Item = (&str, &Slot)> {
        let own: Vec<_> = self.cluster.members.iter().map(|member| slot_name(&member.name)).collect();
        let all =
            self.servers.iter().flat_map(|(name, server)| server.slots.iter().map(move |slot| (name.as_str(), slot)));
        all.filter(move |(_, slot)| !own.contains(&slot.slot_name) && slot.wal_status.as_deref() != Some("lost"))
    }

    pub fn has_slot(&self, member: &str, name: &str) -> bool {
        self.slots().any(|(holder, slot)| holder == member && slot.slot_name == name)
    }

    /// The `application_name` of each client that streams from a member and is not one itself.
    pub fn consumers(&self) -> Vec<&str> {
        let members = &self.cluster.members;
        let senders =
            members.iter().flat_map(|member| member.senders()).filter(|sender| sender["state"] == "streaming");
        let names = senders.filter_map(|sender| sender["application_name"].as_str());
        names.filter(|name| members.iter().all(|member| member.name != *name)).collect()
    }
}

/// Three members. The leader `a` has a slot for `b`, and the slot `feed`, which `cdc` reads.
#[cfg(test)]
pub(crate) fn example() -> Inventory {
    let mut cluster = crate::cluster::tests::cluster(|_, _| {});
    let senders = ["b", "cdc"].map(|name| serde_json::json!({"application_name": name, "state": "streaming"}));
    cluster.members[0].status = serde_json::json!({"timeline": 1, "replication": senders});
    let slots = ["b", "feed"].map(|name| Slot { slot_name: name.into(), active: true, ..Slot::default() });
    let mut servers = BTreeMap::from(["b", "c"].map(|name| (name.to_owned(), ServerState::default())));
    servers.insert("a".into(), ServerState { slots: slots.into(), ..ServerState::default() });
    Inventory { cluster, servers, unread: BTreeMap::new(), unlogged: BTreeMap::new(), unsearched: Vec::new() }
}
