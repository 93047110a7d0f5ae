//! Evaluates the answers of the other members: which one is ahead, which one is preferred, and in quorum mode which
//! ones vote for this node.

use std::cmp::Ordering;
use std::time::Duration;

use crate::clock::Moment;
use crate::cluster::{Cluster, Lsn, Member, MemberData, MemberRole, Sync};
use crate::decide::verdicts::{commits, failover, failsafe, members, old_data, sites};
use crate::decide::view::{Peer, Server, View, WalSource};

/// How long a member that is ahead according to its key, but answers without a position, has to take the lease.
const HEAD_START: Duration = Duration::from_secs(5);

/// Whether this node acquires the lease, and why.
#[derive(Debug, PartialEq, Eq)]
pub enum Verdict {
    Lead(String),
    Defer(String),
}

/// `answers` contains the rivals that have answered, and `witnesses` the other members that have.
pub fn count(
    view: &View,
    cluster: &Cluster,
    server: &Server,
    answers: &[(&str, &Peer)],
    witnesses: &[(&str, &Peer)],
    now: Moment,
) -> Verdict {
    let all = [answers, witnesses].concat();
    let alive = answers.iter().find(|(_, peer)| peer.is_primary && peer.position.is_some());
    if let Some((name, _)) = alive {
        return Verdict::Defer(format!("Primary ({name}) is still alive"));
    }
    let bound = all.iter().find(|(_, peer)| peer.is_in_failsafe);
    if let Some((name, _)) = bound.filter(|_| view.facts.identity.has_unanswered_claim) {
        return Verdict::Defer(format!("{name} follows a leader in failsafe mode, which may have this node's name"));
    }
    let request = failover::in_a_race(view, cluster, now);
    let candidate = request.and_then(|request| request.candidate.as_deref());
    let named = candidate == Some(&view.me.name);
    // A user who requests a failover to a node accepts that WAL is lost; a switchover loses nothing.
    if named && failover::is_forced(cluster, &view.me.name) {
        return Verdict::Lead("this node is the requested candidate".into());
    }
    // A member that may not become the leader, because of its timeline or the failsafe key, is not waited for.
    let newest = cluster.history.as_ref().and_then(|history| history.value.last_timeline());
    let former = |peer: &Peer| peer.timeline.zip(newest).is_some_and(|(theirs, newest)| theirs <= newest);
    let is_able = |(name, peer): &(&str, &Peer)| {
        let chosen = candidate == Some(*name) && failover::is_forced(cluster, name);
        (!view.settings.check_timeline || !former(peer) || chosen) && failsafe::key_allows(view, cluster, name)
    };
    let able: Vec<_> = answers.iter().copied().filter(is_able).collect();

    let doubt = old_data::against_election(view, cluster)
        .or_else(|| old_data::member_with_more(view, &able))
        .or_else(|| old_data::awaited_member(view, cluster, &all, now));
    if let Some(reason) = doubt {
        return Verdict::Defer(reason);
    }
    // A leader in failsafe mode needs the promise of every member in its key, so one answer rules it out. Silence does not.
    let is_alone = answers.is_empty() && !witnesses.iter().any(|(name, _)| failsafe::key_allows(view, cluster, name));
    if view.settings.failsafe_mode && view.facts.identity.has_unanswered_claim && is_alone {
        let why = "another node with this name may lead in failsafe mode; if not, use `labrun-agent ctl failover`";
        return Verdict::Defer(why.into());
    }
    let sync = members::sync_in_force(view, cluster);
    if !named {
        let better = able.iter().find_map(|(name, peer)| better(view, cluster, server, name, peer, now));
        if let Some(reason) = better {
            return Verdict::Defer(reason);
        }
        if sync.is_none()
            && let Some(reason) = ahead_by_its_key(view, cluster, server, &able, now)
                .or_else(|| still_starting(view, cluster, server, &able, now))
        {
            return Verdict::Defer(reason);
        }
    }
    match sync.filter(|sync| sync.quorum > 0 || !sync.names(&view.me.name)) {
        None if answers.is_empty() => Verdict::Lead("no other member can become the leader".into()),
        None => Verdict::Lead("no other member is ahead".into()),
        Some(sync) => elect(view, server, &sync, answers),
    }
}

/// A member withholds its position while it replays its own WAL, but competes all the same. Its key shows how far it has come.
fn ahead_by_its_key(
    view: &View,
    cluster: &Cluster,
    server: &Server,
    answers: &[(&str, &Peer)],
    now: Moment,
) -> Option<String> {
    if now.since(view.facts.leaderless_since?) >= HEAD_START {
        return None;
    }

    let is_ahead = |member: &Member| member.data.is_running() && member.data.xlog_location > Some(server.position());
    let mut undecided = answers.iter().filter(|(_, peer)| peer.may_lead && peer.position.is_none());
    let (name, _) = undecided.find(|(name, _)| cluster.members.get(*name).is_some_and(is_ahead))?;
    Some(format!("{name} has not reported its WAL position, but its key shows more WAL"))
}

/// After a restart of all nodes, a standby can be up before the former leader, which has commits that it lacks. The wait
/// outlasts a start that is held up by an archive that hangs.
fn still_starting(
    view: &View,
    cluster: &Cluster,
    server: &Server,
    answers: &[(&str, &Peer)],
    now: Moment,
) -> Option<String> {
    // One that was streaming until the leader failed is in an ordinary failover.
    if view.facts.archive.wal_source == WalSource::Leader {
        return None;
    }
    let has_waited = now.since(view.facts.leaderless_since?) >= view.settings.ttl + HEAD_START;
    if has_waited || !may_lack_commits(view, cluster, server) {
        return None;
    }

    let has_data = |member: &Member| member.data.role != MemberRole::Uninitialized.as_str();
    let is_starting = |peer: &Peer| peer.may_lead && peer.position.is_none() && !peer.has_failed_to_start;
    let mut starting = answers.iter().filter(|(_, peer)| is_starting(peer));
    let (name, _) = starting.find(|(name, _)| cluster.members.get(*name).is_some_and(has_data))?;
    Some(format!("this node may lack WAL of the last leader, and {name} has not reported its WAL position yet"))
}

fn may_lack_commits(view: &View, cluster: &Cluster, server: &Server) -> bool {
    // The commits of a standby cluster are on the remote primary, and no member has a proof.
    if view.settings.standby_cluster.is_some() {
        return server.position() < cluster.optime();
    }
    // After a power cut, the published position lacks the commits of up to `loop_wait`. Reaching it proves nothing.
    commits::judge(view, cluster, server).proof.is_none()
}

/// Quorum mode: a member votes for this node if it has no WAL that this node lacks. With enough votes, at least one of
/// the voters (or this node itself) has each acknowledged commit.
fn elect(view: &View, server: &Server, sync: &Sync, answers: &[(&str, &Peer)]) -> Verdict {
    let votes: Vec<_> = answers
        .iter()
        .filter(|(name, peer)| sync.names(name) && !peer.is_primary && not_ahead(server, peer))
        .map(|(name, _)| *name)
        .collect();
    let missing_own = usize::from(!sync.names(&view.me.name));
    let needed = sync.quorum as usize + missing_own;
    // The leader that wrote the key has everything that was acknowledged since.
    if votes.len() >= needed || sync.is_leader(&view.me.name) {
        return Verdict::Lead(match votes.as_slice() {
            [] => "no votes are needed".into(),
            votes => format!("Got quorum vote from {}", votes.join(", ")),
        });
    }
    Verdict::Defer(format!("{} of {needed} quorum votes", votes.len()))
}

fn not_ahead(server: &Server, peer: &Peer) -> bool {
    peer.position.is_some_and(|position| position > Lsn(0) && position <= server.position())
        && !newer_timeline(server, peer)
}

/// WAL positions on different timelines cannot be compared: a lower position may contain the relevant commits.
fn newer_timeline(server: &Server, peer: &Peer) -> bool {
    peer.timeline.is_some_and(|timeline| server.timeline > 0 && timeline > server.timeline)
}

/// Why this member should become the leader instead of this node.
fn better(view: &View, cluster: &Cluster, server: &Server, name: &str, peer: &Peer, now: Moment) -> Option<String> {
    let position = peer.position.filter(|_| peer.may_lead)?;
    let request = failover::in_a_race(view, cluster, now);
    if request.is_some_and(|request| request.candidate.as_deref() == Some(name)) {
        return Some(format!("{name} is the requested candidate"));
    }
    let sync = members::sync_in_force(view, cluster);
    let sync = sync.as_ref();
    let former = match sync {
        Some(sync) => sync.is_leader(name),
        None => view.facts.last_leader.as_deref() == Some(name),
    };
    // In quorum mode, a member that has not yet switched to the last leader's timeline may have a vote.
    let by_votes = |sync: &Sync| sync.quorum > 0 || sync.is_leader(&view.me.name);
    if sync.is_some_and(by_votes) && newer_timeline(server, peer) {
        let newer = peer.timeline.unwrap_or_default();
        return Some(format!("{name} is on timeline {newer}, this node on {}", server.timeline));
    }
    // In synchronous mode, the former leader may have WAL that was never acknowledged, which does not count.
    if position > server.position() && !(former && sync.is_some()) {
        return Some(format!("Wal position of {name} is ahead of my wal position"));
    }
    // The site and the priority of a leader that has just failed do not count either.
    if position != server.position() || former {
        return None;
    }
    match sites::compare(view, cluster, request, name) {
        Ordering::Less => return None,
        // The wait has a limit, so that member's priority must not prolong it.
        Ordering::Greater => {
            let why = format!("{name} has the same WAL position, and is at the preferred site");
            return sites::is_worth_waiting_for(view, peer, now).then_some(why);
        }
        Ordering::Equal => {}
    }
    let mine = MemberData { tags: view.me.tags.clone(), ..Default::default() }.failover_priority();
    (peer.priority > mine).then(|| {
        format!(
            "{name} has equally tolerable WAL position and priority {}, while this node has priority {mine}",
            peer.priority
        )
    })
}

/// Why these answers of other members do not let this node lead.
pub fn objection(
    view: &View,
    cluster: &Cluster,
    server: &Server,
    answers: &[(&str, &Peer)],
    now: Moment,
) -> Option<String> {
    match count(view, cluster, server, answers, &[], now) {
        Verdict::Defer(why) => Some(why),
        Verdict::Lead(_) => None,
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::decide::actions::race::tests::{acquire, answer, orphan, peer};
    use crate::decide::testing::*;

    /// A node that is `lag` behind the published position, beside a member that answers without a position.
    fn beside_a_starting_member(source: WalSource, lag: u64) -> View {
        let mut view = orphan();
        set_sync(&mut view, Sync::default());
        set_optime(&mut view, POSITION + lag);
        view.facts.archive.wal_source = source;
        view.facts.leaderless_since = Some(Moment(NOW.0 - HEAD_START.as_millis() as u64));
        answer(&mut view, "pg2", Some(Peer { position: None, ..peer(0) }));
        view
    }

    #[test]
    fn a_restarted_node_that_may_lack_commits_waits_for_a_member_that_is_starting() {
        for (source, lag, leads) in [
            (WalSource::Unknown, 1, false),
            (WalSource::Unknown, 0, false),
            (WalSource::Archive, 1, false),
            (WalSource::ThisNode, 1, false),
            (WalSource::ThisNode, 0, true),
            (WalSource::Leader, 1, true),
        ] {
            let view = beside_a_starting_member(source, lag);
            assert_eq!(wanted(&view).contains(&acquire()), leads, "{source:?} {lag}");
        }
    }

    #[test]
    fn the_wait_for_a_starting_member_ends_with_a_failed_start_or_after_ttl() {
        let mut view = beside_a_starting_member(WalSource::Unknown, 1);
        answer(&mut view, "pg2", Some(Peer { position: None, has_failed_to_start: true, ..peer(0) }));
        assert!(wanted(&view).contains(&acquire()));

        let mut view = beside_a_starting_member(WalSource::Unknown, 1);
        view.facts.leaderless_since = Some(Moment(NOW.0 - (view.settings.ttl + HEAD_START).as_millis() as u64));
        assert!(wanted(&view).contains(&acquire()));
    }

    #[test]
    fn a_member_without_a_position_has_a_head_start_if_its_key_shows_more_wal() {
        for (published, seconds_without_leader, leads) in
            [(POSITION + 1, 4, false), (POSITION + 1, 5, true), (POSITION, 0, true)]
        {
            let mut view = orphan();
            set_sync(&mut view, Sync::default());
            view.dcs.cluster.as_mut().unwrap().members["pg2"].data.xlog_location = Some(Lsn(published));
            view.facts.leaderless_since = Some(Moment(NOW.0 - seconds_without_leader * 1000));
            answer(&mut view, "pg2", Some(Peer { position: None, ..peer(0) }));
            assert_eq!(wanted(&view).contains(&acquire()), leads, "{published} {seconds_without_leader}");
        }
    }
}
