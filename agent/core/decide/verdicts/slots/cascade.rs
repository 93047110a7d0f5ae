//! Cascading replication: which standby streams from which, according to the tags `replicatefrom` and `nostream`.
//!
//! The tags of the leader have no effect. They may describe the time after the next failover, so that two nodes name
//! each other.

use std::iter::successors;

use indexmap::IndexMap;
use serde_json::Value;

use crate::cluster::{Cluster, Member, MemberData};

type Tags = IndexMap<String, Value>;

pub fn replicate_from(tags: &Tags) -> Option<&str> {
    tags.get("replicatefrom").and_then(Value::as_str).filter(|name| !name.is_empty())
}

/// The standbys between a node with these tags and the leader, the nearest first. Those in a loop may be repeated.
pub fn upstreams<'a>(cluster: &'a Cluster, tags: &Tags) -> impl Iterator<Item = &'a Member> + use<'a> {
    let named = move |tags: &Tags| {
        cluster.members.get(replicate_from(tags)?).filter(|member| cluster.leader_name() != Some(&member.name))
    };
    successors(named(tags), move |member| named(&member.data.tags)).take(cluster.members.len())
}

/// Whether WAL is streamed all the way from the primary, which then learns what the slots of this node still need.
pub fn is_streamed(cluster: &Cluster, tags: &Tags) -> bool {
    let own = MemberData { tags: tags.clone(), ..MemberData::default() };
    !own.tag("nostream") && upstreams(cluster, tags).all(|member| !member.data.tag("nostream"))
}

/// Whether a member connects to the leader now. It also does so while its upstream is not running, and to break a loop.
pub fn connects_to_leader(cluster: &Cluster, member: &Member) -> bool {
    let mut running = upstreams(cluster, &member.data.tags).take_while(|other| other.data.is_running()).peekable();
    running.peek().is_none() || running.any(|other| other.name == member.name)
}
