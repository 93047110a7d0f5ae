//! The request in the failover key: whether it applies now, and which members could fulfil it.

use std::time::Duration;

use crate::clock::Moment;
use crate::cluster::{Cluster, Failover, Member};
use crate::config::SyncMode;
use crate::decide::view::{JobKind, Peers, Preparation, Server, View};

/// A scheduled request expires after this many loop_waits.
const STALE_AFTER: f64 = 1.5;
/// How long the answers of candidates are valid.
pub const ANSWERS_VALID: Duration = Duration::from_secs(3);

/// Whether this member would not vote in the race that is requested now, because it has not told the leader its position.
pub fn is_silent_voter(view: &View, cluster: &Cluster, name: &str) -> bool {
    let is_due = cluster.failover().is_some_and(|request| matches!(due(view, request), Due::Now));
    let answers = view.peers.as_ref().filter(|peers| is_due && peers.asked >= view.facts.failover_changed);
    let answer = answers.and_then(|peers| peers.answers.get(name));
    matches!(view.settings.sync_mode, SyncMode::Quorum { .. })
        && view.pg.is_primary()
        && answer.is_some_and(|peer| peer.as_ref().is_none_or(|peer| peer.position.is_none()))
}

/// Whether PostgreSQL on this leader was stopped to hand over.
pub fn hands_over(view: &View, cluster: &Cluster) -> bool {
    cluster.failover().is_some_and(|failover| {
        let for_us = failover.leader.as_ref().is_none_or(|leader| *leader == view.me.name);
        let candidate = failover.candidate.as_deref();
        let switchover = failover.leader.is_some();
        let begun = match due(view, failover) {
            Due::Now => true,
            // The shutdown takes longer than a scheduled request is valid.
            Due::Stale => view.facts.handed_over || view.job.is_some_and(|job| job.kind == JobKind::Stop),
            Due::Later => false,
        };
        for_us
            && candidate != Some(&view.me.name)
            && begun
            && candidates(view, cluster, candidate, switchover).next().is_some()
    })
}

/// Members that can take over. In synchronous mode only the synchronous ones, unless a manual failover names another
/// node. A switchover to a site has only the members there.
pub fn candidates<'a>(
    view: &'a View,
    cluster: &'a Cluster,
    named: Option<&'a str>,
    switchover: bool,
) -> impl Iterator<Item = &'a Member> {
    let sync = cluster.sync();
    let site = cluster.failover().filter(|_| switchover).and_then(Failover::target_site);
    cluster.members.values().filter(move |member| {
        let chosen = match named {
            Some(name) => name == member.name,
            None => site.is_none() || member.data.site.as_deref() == site,
        };
        let by_hand = named.is_some() && !switchover;
        let synchronous = !sync.is_active() || sync.has_standby(&member.name) || by_hand;
        member.name != view.me.name && chosen && synchronous && member.data.is_running() && member.data.may_lead()
    })
}

/// What a leader that still works demands of a candidate, besides winning the race.
pub fn why_unready(
    view: &View,
    cluster: &Cluster,
    server: &Server,
    answers: &Peers,
    member: &Member,
) -> Option<String> {
    let Some(peer) = answers.answers.get(&member.name).and_then(Option::as_ref) else {
        return Some("it does not answer".into());
    };
    // Under load a candidate is always behind the current position. If it streams, the shutdown sends it the rest.
    let streams = server.wal_senders.iter().any(|s| s.is_named(&member.name) && s.state == "streaming");
    let goal = if streams { server.position().min(cluster.optime()) } else { server.position() };
    let near = peer.position.is_some_and(|position| goal.since(position) <= view.settings.maximum_lag_on_failover);
    let outdated = view.settings.check_timeline && !server.in_recovery && peer.timeline < Some(server.timeline);
    let cut_off = format!("it cannot reach {}", view.dcs.name);
    let obstacles = [
        (peer.is_primary, "it is a primary"),
        (!peer.may_lead, "its tags or its watchdog do not let it lead"),
        (peer.lacks_the_store, &cut_off),
        (peer.position.is_none(), "it does not report its WAL position"),
        (!near, "it lags by more than maximum_lag_on_failover"),
        (outdated, "it is on an earlier timeline"),
    ];
    obstacles.into_iter().find(|(applies, _)| *applies).map(|(_, why)| why.to_owned())
}

/// Whether a user has chosen the node `name` in a manual failover, and so accepts that WAL is lost.
pub fn is_forced(cluster: &Cluster, name: &str) -> bool {
    cluster.failover().is_some_and(|request| request.leader.is_none() && request.candidate.as_deref() == Some(name))
}

/// The request that applies in a race for a free lease: its time has come, and the other nodes have not already waited
/// in vain for its candidates. The waiting begins with the request if the cluster had no leader by then. The candidate
/// of a manual failover never gives up, because it may be the only node that can lead.
pub fn in_a_race<'a>(view: &View, cluster: &'a Cluster, now: Moment) -> Option<&'a Failover> {
    let began = view.facts.leaderless_since.map(|since| since.max(view.facts.failover_changed));
    let fresh = began.is_none_or(|began| now.since(began) < view.settings.loop_wait);
    let applies = fresh || is_forced(cluster, &view.me.name);
    // A leader clears an expired request, unless it was already shutting down for it.
    cluster.failover().filter(|failover| applies && !matches!(due(view, failover), Due::Later))
}

/// The time until a scheduled request that this node has to handle.
pub fn due_within(view: &View) -> Option<Duration> {
    let cluster = view.dcs.cluster.as_ref().filter(|_| !view.settings.pause)?;
    let at = cluster.failover()?.scheduled_at.as_ref()?.parse::<jiff::Timestamp>().ok()?;
    u64::try_from(at.as_second() - view.wall).ok().filter(|left| *left > 0).map(Duration::from_secs)
}

pub enum Due {
    Now,
    Later,
    Stale,
}

pub fn due(view: &View, failover: &Failover) -> Due {
    let Some(text) = &failover.scheduled_at else { return Due::Now };
    let Ok(at) = text.parse::<jiff::Timestamp>() else { return Due::Stale };
    let late = view.wall - at.as_second();
    match late {
        ..0 => Due::Later,
        _ if view.facts.preparation != Preparation::NotBegun => Due::Now,
        // The members may need this long to answer.
        late if late as u64 <= ANSWERS_VALID.as_secs() => Due::Now,
        late if late as f64 > STALE_AFTER * view.settings.loop_wait.as_secs_f64() => Due::Stale,
        _ => Due::Now,
    }
}

/// In quorum mode, a node that can take over also needs the votes of others.
pub fn others_can_lead(view: &View, cluster: &Cluster) -> bool {
    candidates(view, cluster, None, false).count() > cluster.sync().quorum as usize
}
