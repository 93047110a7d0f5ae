//! Which site an election and a copy prefer. A preference only chooses among nodes that are otherwise equal: it never
//! lets a node lead that could not without it.

use std::cmp::Ordering;
use std::time::Duration;

use crate::clock::Moment;
use crate::cluster::{Cluster, Failover, Member};
use crate::decide::view::{Peer, View};

/// How long a free lease is left to a member at a better site. It may be unfit for a reason that its answer does not show,
/// and then nobody would lead.
const WAIT_IN_A_RACE: Duration = Duration::from_secs(5);
/// The same for an early takeover. It covers an election of the store, which holds up that member's request.
const WAIT_IN_A_TAKEOVER: Duration = Duration::from_secs(2);

/// How well a site suits the next leader; the best one is last.
#[derive(Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Suitability {
    Unwanted,
    Neutral,
    Wanted,
}

/// `Greater` if the site of the member `name` suits the next leader better than this node's.
pub fn compare(view: &View, cluster: &Cluster, request: Option<&Failover>, name: &str) -> Ordering {
    let theirs = cluster.members.get(name).and_then(|member| member.data.site.as_deref());
    suitability(cluster, request, theirs).cmp(&suitability(cluster, request, view.me.site.as_deref()))
}

fn suitability(cluster: &Cluster, request: Option<&Failover>, site: Option<&str>) -> Suitability {
    let is_current = site.is_some() && site == cluster.current_site();
    match request.and_then(Failover::target_site) {
        Some(target) if site == Some(target) => Suitability::Wanted,
        // An operator who moves the leader away from a site may be about to shut that site down.
        Some(_) if is_current => Suitability::Unwanted,
        None if is_current => Suitability::Wanted,
        _ => Suitability::Neutral,
    }
}

/// Whether a member at a better site, which has answered like this, may be about to take the lease.
pub fn is_worth_waiting_for(view: &View, peer: &Peer, now: Moment) -> bool {
    // That is how a site looks that is cut off from the store's majority.
    if peer.lacks_the_store {
        return false;
    }
    if let Some(since) = view.facts.leaderless_since {
        return now.since(since) < WAIT_IN_A_RACE;
    }

    let (Some(promise), Some(takeover_after)) = (&view.facts.takeover_promise, view.settings.takeover_after) else {
        return false;
    };
    // A member that still hears the leader, or does not take over early at all, would only prolong the outage.
    let misses_the_leader = peer.silence.is_some_and(|silence| now.since(silence.since) >= takeover_after / 2);
    misses_the_leader && now.since(promise.at) < takeover_after + WAIT_IN_A_TAKEOVER
}

/// The source of a copy: a running member with the tag `clonefrom`, otherwise the leader. One at this node's site comes
/// first, even if it is the leader, because the link between the sites is the slow one.
pub fn copy_source<'a>(view: &View, cluster: &'a Cluster) -> Option<&'a Member> {
    if view.requests.reinitialize.is_some_and(|request| request.from_leader) {
        return cluster.leader_member();
    }

    let mut sources: Vec<_> = cluster.members.values().filter(|member| offers_copies(view, cluster, member)).collect();
    sources.extend(cluster.leader_member());
    let local = sources.iter().find(|member| view.me.site.is_some() && member.data.site == view.me.site);
    local.or(sources.first()).copied()
}

fn offers_copies(view: &View, cluster: &Cluster, member: &Member) -> bool {
    member.name != view.me.name
        && Some(member.name.as_str()) != cluster.leader_name()
        && member.data.is_running()
        && member.data.tag("clonefrom")
        && member.data.address().is_some()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::cluster::Lsn;
    use crate::config::SyncMode;
    use crate::decide::testing::*;
    use crate::decide::verdicts::ballot;

    /// The leader pg2 was at the site a, like pg3. This node is at b.
    fn after_the_leader() -> View {
        let mut view = replica();
        view.settings.sync_mode = SyncMode::Off;
        add_member(&mut view, "pg3", "127.0.1.3");
        for (name, site) in [("pg1", "b"), ("pg2", "a"), ("pg3", "a")] {
            set_site(&mut view, name, Some(site));
        }
        let cluster = view.dcs.cluster.as_mut().unwrap();
        cluster.leader = None;
        cluster.status.as_mut().unwrap().value.current_site = Some("a".into());
        view.facts.leaderless_since = Some(NOW);
        view
    }

    fn equal() -> Peer {
        Peer { position: Some(Lsn(POSITION)), may_lead: true, priority: 1, ..Peer::default() }
    }

    fn defers(view: &View, peer: &Peer, now: Moment) -> bool {
        let (cluster, server) = (view.dcs.cluster.as_ref().unwrap(), view.pg.server.as_ref().unwrap());
        ballot::objection(view, cluster, server, &[("pg3", peer)], now).is_some()
    }

    #[test]
    fn an_equal_member_at_the_leaders_site_is_awaited_for_a_limited_time() {
        let view = after_the_leader();
        assert!(defers(&view, &equal(), NOW));
        assert!(!defers(&view, &equal(), NOW + WAIT_IN_A_RACE));
        assert!(!defers(&view, &Peer { lacks_the_store: true, ..equal() }, NOW));
        assert!(!defers(&view, &Peer { position: Some(Lsn(POSITION - 1)), ..equal() }, NOW));
    }

    #[test]
    fn a_higher_priority_does_not_prolong_the_wait_for_a_site() {
        let view = after_the_leader();
        let favourite = Peer { priority: 9, ..equal() };
        assert!(!defers(&view, &favourite, NOW + WAIT_IN_A_RACE));
        assert!(!defers(&view, &Peer { lacks_the_store: true, ..favourite }, NOW));
    }

    #[test]
    fn the_site_counts_more_than_the_priority_and_less_than_wal() {
        let mut view = after_the_leader();
        set_site(&mut view, "pg1", Some("a"));
        set_site(&mut view, "pg3", Some("b"));
        // Patroni waits for the better site without a limit, so this node must never wait for it in turn.
        assert!(!defers(&view, &Peer { priority: 9, ..equal() }, NOW + WAIT_IN_A_RACE * 2));
        assert!(defers(&view, &Peer { position: Some(Lsn(POSITION + 1)), ..equal() }, NOW));
    }

    #[test]
    fn a_switchover_prefers_its_site_and_then_any_but_the_leaders() {
        let view = after_the_leader();
        for target in ["b", "c"] {
            let request = Failover { site: Some(target.into()), ..Failover::default() };
            assert_eq!(compare(&view, view.dcs.cluster.as_ref().unwrap(), Some(&request), "pg3"), Ordering::Less);
        }
    }

    #[test]
    fn a_copy_comes_from_the_own_site_if_possible() {
        let mut view = after_the_leader();
        lead_by(&mut view, "pg2");
        view.dcs.cluster.as_mut().unwrap().members["pg3"].data.tags.insert("clonefrom".into(), true.into());
        let source = |view: &View| copy_source(view, view.dcs.cluster.as_ref().unwrap()).unwrap().name.clone();
        assert_eq!(source(&view), "pg3");
        set_site(&mut view, "pg2", Some("b"));
        assert_eq!(source(&view), "pg2");
        set_site(&mut view, "pg3", Some("b"));
        assert_eq!(source(&view), "pg3");
    }
}
