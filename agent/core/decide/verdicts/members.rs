//! The other members that matter in a leader race or a bootstrap.

use crate::clock::Moment;
use crate::cluster::{Cluster, Member, MemberData, MemberRole, Sync};
use crate::config::SyncMode;
use crate::decide::verdicts::failover;
use crate::decide::view::View;

/// A member that may lead and has the data of an existing cluster, even if its PostgreSQL is not running at the moment.
pub fn member_with_data(view: &View, cluster: &Cluster) -> Option<String> {
    let roles = [MemberRole::Replica, MemberRole::Promoted, MemberRole::Demoted].map(MemberRole::as_str);
    // A primary that runs writes the initialize key itself, unless it is left from another bootstrap.
    let has_data = |data: &MemberData| {
        roles.contains(&data.role.as_str()) || (data.role == MemberRole::Primary.as_str() && !data.is_running())
    };
    let mut others = cluster.members.values().filter(|member| member.name != view.me.name);
    let present = others.find(|member| has_data(&member.data) && member.data.may_lead());
    let expired = view.facts.member_with_data.as_ref().filter(|name| !cluster.members.contains_key(*name));
    present.map(|member| &member.name).or(expired).cloned()
}

/// Whether another member may be bootstrapping the cluster.
pub fn others_may_bootstrap(cluster: &Cluster, me: &str) -> bool {
    let waiting = ["stopped", ""];
    cluster.members.values().any(|member| member.name != me && !waiting.contains(&member.data.state.as_str()))
}

/// The names and REST addresses of all other members.
pub fn other_members(view: &View, cluster: &Cluster) -> Vec<(String, String)> {
    let others = cluster.members.values().filter(|it| it.name != view.me.name && !it.data.api_url.is_empty());
    others.map(|member| (member.name.clone(), member.data.api_url.clone())).collect()
}

/// The REST addresses of the members that should stream from this node after its promotion, and know `POST /wakeup`.
/// Patroni may otherwise follow only in its next loop.
pub fn members_to_wake(view: &View) -> Vec<String> {
    let mut addresses = Vec::new();
    for member in view.dcs.cluster.iter().flat_map(|cluster| cluster.members.values()) {
        let data = &member.data;
        let major = data.version.split('.').next().and_then(|major| major.parse::<u32>().ok());
        if member.name != view.me.name && major >= Some(5) && !data.tag("nostream") {
            addresses.push(data.api_url.clone());
        }
    }
    addresses
}

/// The last leader, if its keys no longer exist. It may still be running: when `ttl` changes, Patroni opens a new
/// session, which deletes the keys of the old one. (Patroni's replicas query all members that they knew before.)
pub fn vanished_leader(view: &View, cluster: &Cluster, now: Moment) -> Option<(String, String)> {
    let (name, url) = (view.facts.last_leader.as_ref()?, view.facts.last_leader_url.as_ref()?);
    let hands_over =
        failover::in_a_race(view, cluster, now).is_some_and(|request| request.leader.as_ref() == Some(name));
    let gone = *name != view.me.name && !cluster.members.contains_key(name) && !hands_over;
    gone.then(|| (name.clone(), url.clone()))
}

/// The sync key, if it applies: synchronous mode is on, and a leader has written the key.
pub fn sync_in_force(view: &View, cluster: &Cluster) -> Option<Sync> {
    Some(cluster.sync()).filter(|sync| view.settings.sync_mode != SyncMode::Off && sync.is_active())
}

/// The members whose answers count: all others, or in synchronous mode those in the sync key and the candidate of
/// a manual failover.
pub fn rivals<'a>(view: &'a View, cluster: &'a Cluster, now: Moment) -> impl Iterator<Item = &'a Member> {
    let sync = sync_in_force(view, cluster);
    let request = failover::in_a_race(view, cluster, now);
    let handover = request.and_then(|failover| failover.leader.as_deref());
    cluster.members.values().filter(move |member| {
        member.name != view.me.name
            && !member.data.api_url.is_empty()
            && (sync.as_ref().is_none_or(|sync| sync.names(&member.name))
                || (request.is_some() && failover::is_forced(cluster, &member.name)))
            && handover != Some(&member.name)
    })
}
