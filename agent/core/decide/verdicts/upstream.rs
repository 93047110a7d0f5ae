//! The server from which this node should stream, and the slot that it uses there.

use indexmap::IndexMap;
use serde_json::Value;

use crate::cluster::{Cluster, MemberData, slot_name};
use crate::config::Settings;
use crate::decide::verdicts::takeover;
use crate::decide::view::{Server, Upstream, View, upstream};

/// The upstream of this node while another node is the leader: the leader, unless the node's tags specify another one.
pub fn source(view: &View, cluster: &Cluster, leader: Upstream) -> Option<Upstream> {
    match (MemberData { tags: view.me.tags.clone(), ..Default::default() }).tag("nostream")
        || takeover::promise::must_be_detached(view)
    {
        true => None,
        false => Some(replicate_from(view, cluster).unwrap_or(leader)),
    }
}

/// The member in the tag `replicatefrom`, if it is running and does not itself replicate from this node, directly or
/// indirectly. Such a loop would be disconnected from the leader.
fn replicate_from(view: &View, cluster: &Cluster) -> Option<Upstream> {
    let named = |tags: &IndexMap<String, Value>| {
        let name = tags.get("replicatefrom")?.as_str()?;
        cluster.members.get(name).filter(|member| member.data.is_running())
    };
    let member = named(&view.me.tags)?;
    let mut next = Some(member);
    // Without a loop, a chain is no longer than the number of members.
    for _ in 0..=cluster.members.len() {
        let Some(link) = next.filter(|link| cluster.leader_name() != Some(&link.name)) else { break };
        if link.name == view.me.name {
            return None;
        }
        next = named(&link.data.tags);
    }
    upstream(member)
}

/// The remote primary; `None` if WAL comes only from `restore_command`.
pub fn remote(settings: &Settings) -> Option<Upstream> {
    let standby = settings.standby_cluster.as_ref()?;
    Some(Upstream { host: standby.host.clone()?, port: standby.port.clone() })
}

/// The upstream of this node if it has no leader to follow.
pub fn own_source(view: &View) -> Option<Upstream> {
    let nostream = MemberData { tags: view.me.tags.clone(), ..MemberData::default() }.tag("nostream");
    remote(&view.settings).filter(|_| !nostream)
}

/// The name under which the node `name` streams from `upstream`.
pub fn application_name<'a>(settings: &'a Settings, name: &'a str, upstream: &Upstream) -> &'a str {
    if remote(settings).as_ref() != Some(upstream) {
        return name;
    }
    settings.standby_cluster.as_ref().and_then(|standby| standby.application_name.as_deref()).unwrap_or(name)
}

/// The slot that the node `name` uses on `upstream`, if any.
pub fn upstream_slot(settings: &Settings, name: &str, upstream: &Upstream) -> Option<String> {
    if !settings.use_slots {
        return None;
    }
    if remote(settings).as_ref() == Some(upstream) {
        let slot = settings.standby_cluster.as_ref().and_then(|standby| standby.slot.as_deref());
        return slot.map(slot_name);
    }
    Some(slot_name(name))
}

/// Whether a running standby uses the wrong slot.
pub fn uses_wrong_slot(view: &View, server: &Server, source: Option<&Upstream>) -> bool {
    source.is_some_and(|source| {
        server.upstream_slot != upstream_slot(&view.settings, &view.me.name, source).unwrap_or_default()
    })
}

/// The node whose timeline the local data must not have diverged from: the remote primary in a standby cluster,
/// otherwise the leader.
pub fn timeline_source(view: &View, cluster: &Cluster) -> Option<Upstream> {
    match view.settings.standby_cluster {
        Some(_) => remote(&view.settings),
        None => view.leader_upstream(cluster),
    }
}
