//! The parts of the cluster's keys that determine who its members are, and the results of their health checks.

use indexmap::IndexMap;
use serde_json::Value;

use crate::cluster::{self, Cluster, Failover, MemberData};
use crate::config;
use crate::pgbouncer::Address;

/// What the cluster's keys say; `None` if they cannot be read.
pub type View = Option<Keys>;

#[derive(Debug, Clone, PartialEq, Default)]
pub struct Keys {
    /// The name of the leader, and the number of its key, which changes when the key is acquired again.
    pub leader: Option<(String, i64)>,
    pub members: Vec<Member>,
    pub synchronous: Vec<String>,
    pub system_identifier: Option<u64>,
    /// In failsafe mode, the REST API of each member by name. It also has a primary whose own keys have expired.
    pub failsafe: Option<IndexMap<String, String>>,
    pub is_paused: bool,
    /// A request for a switchover or a failover.
    pub request: Option<Failover>,
}

#[derive(Debug, Clone, PartialEq, Default)]
pub struct Member {
    pub name: String,
    pub api_url: String,
    /// The address of its PostgreSQL.
    pub address: Option<Address>,
    /// It changes when the agent is started again, perhaps at another address.
    pub session: i64,
    pub state: String,
    pub role: String,
    pub replication_state: Option<String>,
    pub tags: IndexMap<String, Value>,
}

impl Keys {
    pub fn of(cluster: &Cluster) -> Keys {
        let member = |member: &cluster::Member| {
            let MemberData { api_url, state, role, replication_state, tags, .. } = member.data.clone();
            let address = member.data.address().map(|(host, port)| Address::new(&host, port));
            Member {
                name: member.name.clone(),
                api_url,
                address,
                session: member.session,
                state,
                role,
                replication_state,
                tags,
            }
        };
        let is_on = |name| config::flag(cluster.config.as_ref().and_then(|key| key.value.get(name))) == Some(true);
        let failsafe = || cluster.failsafe.as_ref().map(|key| key.value.clone()).unwrap_or_default();
        Keys {
            leader: cluster.leader.as_ref().map(|leader| (leader.name.clone(), leader.created)),
            members: cluster.members.values().map(member).collect(),
            synchronous: cluster.sync().standbys,
            system_identifier: cluster.initialize.as_ref().and_then(|key| key.system_identifier()),
            failsafe: is_on("failsafe_mode").then(failsafe),
            is_paused: is_on("pause"),
            request: cluster.failover().cloned(),
        }
    }

    pub fn leader(&self) -> Option<&str> {
        self.leader.as_ref().map(|(name, _)| name.as_str())
    }

    pub fn member(&self, name: &str) -> Option<&Member> {
        self.members.iter().find(|member| member.name == name)
    }

    pub fn has_member(&self, name: &str) -> bool {
        self.member(name).is_some()
    }
}
