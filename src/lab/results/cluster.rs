//! The result of the steps `cluster` and `wait`.

use super::ProxyState;
use super::prelude::*;

/// The roles of a PostgreSQL node.
const ROLES: [&str; 6] = ["leader", "sync_standby", "replica", "standby_leader", "primary", "down"];

/// The cluster and its proxy.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct ClusterResult {
    /// The state of the cluster.
    pub cluster: ClusterState,
    /// The servers of HAProxy; without an answer, none is up.
    #[serde(default)]
    pub proxy: ProxyState,
}

/// What the store, the agents and PostgreSQL say about a cluster.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct ClusterState {
    /// The node that holds the lease; without agents, the only primary.
    pub leader: Option<String>,
    /// The synchronous standbys according to the store; without agents, to the leader.
    pub sync_standbys: Vec<String>,
    /// The nodes that stream from another node.
    pub replicas: Vec<String>,
    /// The leader, and the standbys that answer and whose tags let them take over.
    pub possible_leaders: Vec<String>,
    /// The running standbys that the lab declares as delayed.
    pub delayed: Vec<String>,
    /// The leader's timeline.
    pub timeline: Option<u64>,
    /// Whether the cluster is configured to have a synchronous standby.
    pub synchronous: bool,
    /// All PostgreSQL nodes of the cluster.
    pub members: Vec<MemberView>,
    /// Contradictions between the store, the REST APIs and PostgreSQL.
    pub disagreements: Vec<String>,
    /// The same as `proxy`.
    pub proxy: ProxyState,
    /// Why some information is missing.
    pub troubles: Vec<String>,
    /// Those of the `troubles` that concern HAProxy.
    pub proxy_troubles: Vec<String>,
    /// Whether the store answered.
    pub dcs_seen: bool,
}

/// One PostgreSQL node as observed from outside.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct MemberView {
    /// Its node.
    pub node: String,
    /// Its name in the cluster.
    pub member: String,
    /// `standby_leader` leads a standby cluster; `primary`: one of several writable servers without agents; `down`: its agent,
    /// or a server without one, does not answer.
    #[schemars(extend("enum" = ROLES))]
    pub role: String,
    /// Whether `GET /primary` returns 200: it accepts writes and holds the lease; without agents, whether it is not in
    /// recovery.
    pub primary: bool,
    /// The state that its agent reports, such as `running`, `streaming` or `starting`.
    pub state: String,
    /// Its timeline.
    pub timeline: Option<u64>,
    /// `sync_state` in the leader's `pg_stat_replication`.
    pub sync_state: Option<String>,
    /// How many bytes of the leader's WAL it has not replayed yet.
    pub lag: Option<u64>,
    /// Its position in the WAL, in bytes.
    pub lsn: Option<u64>,
    /// The address that it announces to standbys.
    pub connect: Option<String>,
    /// Whether it is a standby whose agent reports tags that keep it from taking over.
    #[serde(skip)]
    pub never_leads: bool,
    /// Whether it is a standby that the lab declares as delayed.
    #[serde(skip)]
    pub is_delayed: bool,
}

impl MemberView {
    /// Whether it is a delayed standby that runs. After a restart or a failover, it streams again only when it has applied
    /// the WAL that it has.
    pub fn is_behind_on_purpose(&self) -> bool {
        self.is_delayed && ["running", "streaming", "in archive recovery"].contains(&self.state.as_str())
    }
}
