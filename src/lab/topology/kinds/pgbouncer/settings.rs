//! PgBouncer nodes, which keep a few connections to PostgreSQL and share them among many clients.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::{Map, Value};

use crate::kinds::NodeDefaults;

/// A PgBouncer node.
#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct PgbouncerNode {
    /// Nodes that must be running before this one starts.
    #[serde(default)]
    pub needs: Vec<String>,
    /// A label for the nodes that fail together [default: the node is its own host].
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub host: Option<String>,
    /// A label for the hosts that fail together [default: the zone of its host].
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub zone: Option<String>,
    /// The container image [default: the image from `defaults`].
    #[serde(default)]
    pub image: Option<String>,
    /// Where it connects: an HAProxy node, one of its entry points (`haproxy:read`), or a PostgreSQL node [default: the first
    /// HAProxy node].
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub to: Option<String>,
    /// Whether `labrun-agent route` runs beside it [default: no].
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub route: Option<PgbouncerRoute>,
    /// Ports to publish on the host.
    #[serde(default)]
    pub publish: PgbouncerPublish,
    /// Settings that override the defaults.
    #[serde(default)]
    pub settings: PgbouncerSettings,
}

/// How PgBouncer learns about a change of the leader.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "lowercase")]
pub enum PgbouncerRoute {
    /// `labrun-agent route` watches the store, and holds the clients during a planned change. If `to` is a PostgreSQL node,
    /// it also points PgBouncer to the current leader.
    Store,
}

/// Published ports of a PgBouncer node.
#[derive(Debug, Clone, Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct PgbouncerPublish {
    /// The host port of PgBouncer's 6432.
    #[serde(default)]
    #[schemars(range(min = 1, max = 65535))]
    pub sql: Option<u16>,
}

/// Defaults of PgBouncer nodes.
#[derive(Debug, Clone, Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct PgbouncerDefaults {
    /// The container image [default: `edoburu/pgbouncer:v1.23.1-p3`].
    #[serde(default)]
    pub image: Option<String>,
    /// Settings.
    #[serde(default)]
    pub settings: PgbouncerSettings,
}

/// When PgBouncer takes a connection to PostgreSQL back from a client.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "lowercase")]
pub enum PoolMode {
    /// When the client disconnects.
    Session,
    /// After each transaction.
    Transaction,
    /// After each statement.
    Statement,
}

/// Settings of PgBouncer, with the names from its configuration file. Times are in seconds. PgBouncer's own defaults apply
/// to the others.
#[derive(Debug, Clone, Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct PgbouncerSettings {
    /// When a connection to PostgreSQL can be used by another client [default: session].
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub pool_mode: Option<PoolMode>,
    /// The maximum number of clients [default: 100].
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(range(min = 1))]
    pub max_client_conn: Option<u32>,
    /// The maximum number of connections to PostgreSQL for each pair of user and database [default: 20].
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(range(min = 1))]
    pub default_pool_size: Option<u32>,
    /// The number of connections that PgBouncer keeps open.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub min_pool_size: Option<u32>,
    /// The number of additional connections if clients wait longer than `reserve_pool_timeout`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub reserve_pool_size: Option<u32>,
    /// The time after which PgBouncer uses the additional connections.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub reserve_pool_timeout: Option<u32>,
    /// The maximum number of connections to PostgreSQL for each database, for all users together.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub max_db_connections: Option<u32>,
    /// The statement that removes the state of a session before another client gets the connection.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub server_reset_query: Option<String>,
    /// Whether `server_reset_query` is also used with `pool_mode: transaction` (1) or not (0).
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(range(max = 1))]
    pub server_reset_query_always: Option<u8>,
    /// The time between two attempts to connect to PostgreSQL [default: 15].
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub server_login_retry: Option<u32>,
    /// The time limit for connecting to PostgreSQL [default: 15].
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub server_connect_timeout: Option<u32>,
    /// The age at which an unused connection to PostgreSQL is closed [default: 3600].
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub server_lifetime: Option<u32>,
    /// The time after which an unused connection to PostgreSQL is closed [default: 600].
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub server_idle_timeout: Option<u32>,
    /// The time that a client waits for a connection to PostgreSQL before it is disconnected; 0 for no limit [default: 120].
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub query_wait_timeout: Option<u32>,
    /// The time after which a statement without an answer fails; 0 for no limit [default: 0].
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub query_timeout: Option<u32>,
    /// The time after which a client is disconnected if it is idle in a transaction; 0 for no limit.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub idle_transaction_timeout: Option<u32>,
    /// The time after which an idle client is disconnected; 0 for no limit.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub client_idle_timeout: Option<u32>,
    /// The number of prepared statements that PgBouncer keeps for the clients of each connection. Needs PgBouncer 1.21.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub max_prepared_statements: Option<u32>,
    /// Parameters of connections that PgBouncer ignores instead of rejecting the client [default: extra_float_digits].
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub ignore_startup_parameters: Option<String>,
}

impl PgbouncerNode {
    /// Whether `labrun-agent route` runs beside it.
    pub fn is_routed(&self) -> bool {
        self.route == Some(PgbouncerRoute::Store)
    }

    /// PgBouncer's settings, with their names in its configuration file. Its own defaults apply to the others.
    pub fn effective(&self, defaults: &NodeDefaults) -> Map<String, Value> {
        let written = |settings: &PgbouncerSettings| match serde_json::to_value(settings) {
            Ok(Value::Object(settings)) => settings,
            _ => Map::new(),
        };
        // Drivers set this parameter, and PgBouncer would reject them.
        let usual = PgbouncerSettings {
            ignore_startup_parameters: Some("extra_float_digits".to_owned()),
            ..PgbouncerSettings::default()
        };
        let mut settings = written(&usual);
        settings.extend(written(&defaults.pgbouncer.settings));
        settings.extend(written(&self.settings));
        settings
    }
}
