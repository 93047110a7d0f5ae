//! Types for a cluster's data in the DCS: they parse and serialise the payload of each key in Patroni's format (see
//! `patroni/dcs/__init__.py` of Patroni 5.0). No I/O.

mod dynamic;
mod failover;
mod history;
pub mod json;
mod lsn;
mod member;
mod status;
mod sync;

use indexmap::IndexMap;

pub use dynamic::DynamicConfig;
pub use failover::Failover;
pub use history::{History, HistoryLine};
pub use lsn::Lsn;
pub use member::{Member, MemberData, MemberRole, PgState, slot_name};
pub use status::{IdleWal, Status};
pub use sync::Sync;

/// The version of Patroni whose protocol the agent implements. Other members and `patronictl` read it.
pub const PATRONI_VERSION: &str = "5.0.0";

/// Reads the name of a site. Patroni publishes `site: 1` as a number, which must not make the whole key unreadable.
fn site<'de, D: serde::Deserializer<'de>>(deserializer: D) -> Result<Option<String>, D::Error> {
    Ok(match serde::Deserialize::deserialize(deserializer)? {
        serde_json::Value::Null => None,
        serde_json::Value::String(name) => Some(name).filter(|name| !name.is_empty()),
        other => Some(other.to_string()),
    })
}

/// A payload and the version of its key, which is needed for compare-and-set: a znode's version in ZooKeeper, the
/// revision of the last change in etcd.
#[derive(Debug, Clone, PartialEq)]
pub struct Versioned<T> {
    pub value: T,
    pub version: i64,
}

/// The leader key: the node that holds the lease, and its session.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct LeaderKey {
    pub name: String,
    /// The session that owns the key: `ephemeralOwner` in ZooKeeper, the lease in etcd.
    pub session: i64,
    /// The transaction that created the key. It changes when the lease is acquired again.
    pub created: i64,
}

/// The contents of `initialize`.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Initialize {
    /// Empty while a node bootstraps the cluster, then the system identifier.
    pub value: String,
    /// The transaction that created the key.
    pub created: i64,
    pub version: i64,
}

impl Initialize {
    /// The system identifier, if the cluster has been initialised. As in Patroni, it has at least 10 digits.
    pub fn system_identifier(&self) -> Option<u64> {
        (self.value.len() >= 10).then(|| self.value.parse().ok())?
    }
}

/// A consistent snapshot of a cluster's keys in the DCS.
#[derive(Debug, Clone, PartialEq, Default)]
pub struct Cluster {
    pub initialize: Option<Initialize>,
    pub config: Option<Versioned<DynamicConfig>>,
    pub leader: Option<LeaderKey>,
    /// The members by name.
    pub members: IndexMap<String, Member>,
    pub status: Option<Versioned<Status>>,
    pub sync: Option<Versioned<Sync>>,
    /// The transaction that created the sync key; 0 without one.
    pub sync_created: i64,
    pub failover: Option<Versioned<Failover>>,
    pub history: Option<Versioned<History>>,
    /// The REST addresses of all members that vote in failsafe mode, by name.
    pub failsafe: Option<Versioned<IndexMap<String, String>>>,
}

impl Cluster {
    /// The name of the node that holds the leader key.
    pub fn leader_name(&self) -> Option<&str> {
        self.leader.as_ref().map(|leader| leader.name.as_str())
    }

    /// The member that holds the leader key, if it also has a member key.
    pub fn leader_member(&self) -> Option<&Member> {
        self.members.get(self.leader_name()?)
    }

    /// The member that holds the lease, while it is not a primary yet. A manual failover to it ends its wait for the archive.
    pub fn unpromoted_leader(&self) -> Option<&Member> {
        let leader = self.leader_member().filter(|_| !self.is_standby_cluster())?;
        let roles = [MemberRole::Replica, MemberRole::Promoted].map(MemberRole::as_str);
        roles.contains(&leader.data.role.as_str()).then_some(leader)
    }

    /// The contents of the sync key; empty if the key does not exist.
    pub fn sync(&self) -> Sync {
        self.sync.as_ref().map(|sync| sync.value.clone()).unwrap_or_default()
    }

    /// Whether this is a standby cluster: its `standby_cluster` section names a primary.
    pub fn is_standby_cluster(&self) -> bool {
        let section = self.config.as_ref().and_then(|config| config.value.get("standby_cluster"));
        let named = |key: &&str| section.is_some_and(|section| section.get(*key).is_some_and(|value| !value.is_null()));
        ["host", "port", "restore_command"].iter().any(named)
    }

    /// The request in the failover key, if there is one.
    pub fn failover(&self) -> Option<&Failover> {
        self.failover.as_ref().map(|failover| &failover.value).filter(|failover| !failover.is_empty())
    }

    /// The site of the leader, or of the last one.
    pub fn current_site(&self) -> Option<&str> {
        self.status.as_ref()?.value.current_site.as_deref()
    }

    /// The last WAL position that the leader published.
    pub fn optime(&self) -> Lsn {
        self.status.as_ref().map_or(Lsn(0), |status| status.value.optime)
    }

    /// Whether a leader has published a position. The status key can exist without one.
    pub fn has_optime(&self) -> bool {
        self.optime() > Lsn(0)
    }
}

impl Failover {
    /// Whether this request is a manual failover to the node that holds the lease in `cluster`, but is not promoted yet.
    pub fn ends_a_wait(&self, cluster: &Cluster) -> bool {
        let waiting = cluster.unpromoted_leader();
        self.leader.is_none() && waiting.is_some_and(|leader| self.candidate.as_ref() == Some(&leader.name))
    }

    /// The leader in `now`, if it has become the leader since this request was made in `before`.
    pub fn new_leader<'c>(&self, before: &Cluster, now: &'c Cluster) -> Option<&'c str> {
        let leader = now.leader_name()?;
        let is_promoted = now.leader_member().is_some_and(|member| member.data.role == MemberRole::Primary.as_str());
        let is_new = before.leader_name() != Some(leader) || (self.ends_a_wait(before) && is_promoted);
        is_new.then_some(leader)
    }
}

/// The paths of a cluster's keys: `/<namespace>/<scope>/...`.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Paths {
    base: String,
}

impl Paths {
    /// `namespace` as in Patroni's configuration (default `service`); extra slashes are ignored.
    pub fn new(namespace: &str, scope: &str) -> Paths {
        let parts = namespace.split('/').chain(scope.split('/')).filter(|part| !part.is_empty());
        Paths { base: parts.fold(String::new(), |path, part| path + "/" + part) }
    }

    pub fn base(&self) -> &str {
        &self.base
    }

    pub fn key(&self, name: &str) -> String {
        format!("{}/{name}", self.base)
    }

    pub fn members(&self) -> String {
        self.key("members")
    }

    pub fn member(&self, name: &str) -> String {
        format!("{}/members/{name}", self.base)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn paths_collapse_slashes() {
        let paths = Paths::new("/service/", "my_cluster");
        assert_eq!(paths.base(), "/service/my_cluster");
        assert_eq!(paths.member("pg1"), "/service/my_cluster/members/pg1");
        assert_eq!(Paths::new("a//b", "c").key("leader"), "/a/b/c/leader");
    }

    #[test]
    fn a_system_identifier_has_at_least_ten_digits() {
        let key = |value: &str| Initialize { value: value.into(), created: 1, version: 0 };
        assert_eq!(key("7711190269678379076").system_identifier(), Some(7711190269678379076));
        assert_eq!(key("").system_identifier(), None);
        assert_eq!(key("123").system_identifier(), None);
        assert_eq!(key("not a number").system_identifier(), None);
    }
}
