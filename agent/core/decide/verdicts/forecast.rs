//! The race that would follow a handover. The leader runs it in advance for each candidate, with the rules that the
//! candidate will use, so that it never stops for a race that nobody wins.

use crate::clock::Moment;
use crate::cluster::{Cluster, Lsn, Member, Status, Versioned};
use crate::decide::verdicts::{ballot, fitness, members};
use crate::decide::view::{Facts, Peer, Peers, Role, Server, View, Watchdog};

/// How far a shutdown may advance the WAL position: with an archive, it begins a new file.
const SHUTDOWN: u64 = 16 << 20;

/// Why `candidate` would not acquire the lease if this leader, whose PostgreSQL is `server`, stopped and released it.
pub fn why_it_would_lose(
    view: &View,
    cluster: &Cluster,
    server: &Server,
    answers: &Peers,
    candidate: &Member,
    now: Moment,
) -> Option<String> {
    let end = Lsn(server.position().0 + if server.in_recovery { 0 } else { SHUTDOWN });
    let afterwards = |member: &Member| {
        let peer = answers.answers.get(&member.name)?.clone()?;
        let position = peer.position.map(|position| if gets_the_rest(server, member) { end } else { position });
        Some(Peer { position, ..peer })
    };
    let Some(Peer { position: Some(received), timeline, priority, .. }) = afterwards(candidate) else {
        return Some("it does not report its WAL position".into());
    };
    let status = Status { optime: end, current_site: view.me.site.clone(), ..Status::default() };
    let status = Versioned { value: status, version: 0 };
    let cluster = Cluster { leader: None, status: Some(status), ..cluster.clone() };
    let facts = Facts { last_leader: Some(view.me.name.clone()), ..Facts::default() };
    let mut theirs = View { facts, watchdog: Watchdog::default(), ..view.clone() };
    theirs.me.name.clone_from(&candidate.name);
    theirs.me.site.clone_from(&candidate.data.site);
    theirs.me.tags = [("nofailover".into(), false.into()), ("failover_priority".into(), priority.into())].into();
    theirs.pg.role = Role::Replica;
    let timeline = timeline.unwrap_or(server.timeline);
    let standby = Server { in_recovery: true, received, timeline, ..Server::default() };
    let others =
        members::rivals(&theirs, &cluster, now).filter_map(|member| Some((member.name.as_str(), afterwards(member)?)));
    let others: Vec<_> = others.collect();
    let known: Vec<_> = others.iter().map(|(name, peer)| (*name, peer)).collect();
    fitness::unfit(&theirs, &cluster, &standby, now)
        .map(|reason| reason.to_string())
        .or_else(|| ballot::objection(&theirs, &cluster, &standby, &known, now))
}

/// Whether the WAL of the shutdown will reach this member, directly or through another standby.
pub fn gets_the_rest(server: &Server, member: &Member) -> bool {
    let data = &member.data;
    server.wal_senders.iter().any(|sender| sender.is_named(&member.name))
        || (data.tags.contains_key("replicatefrom") && data.replication_state.as_deref() == Some("streaming"))
}

#[cfg(test)]
mod tests {
    use crate::cluster::{Failover, Lsn, Sync, Versioned};
    use crate::config::SyncMode;
    use crate::decide::actions::race::tests::{answer, peer};
    use crate::decide::testing::*;
    use crate::decide::*;

    /// pg1 leads pg2 and pg3 in quorum mode, and both have answered.
    fn switchover(candidate: Option<&str>) -> View {
        let mut view = primary();
        add_member(&mut view, "pg3", "127.0.1.3");
        let server = view.pg.server.as_mut().unwrap();
        server.wal_senders.push(WalSender { application_name: "pg3".into(), ..server.wal_senders[0].clone() });
        view.settings.sync_mode = SyncMode::Quorum { strict: false };
        set_names(&mut view, "ANY 1 (pg2,pg3)");
        set_sync(&mut view, Sync { quorum: 1, ..Sync::new("pg1", ["pg2".into(), "pg3".into()]) });
        let value =
            Failover { leader: Some("pg1".into()), candidate: candidate.map(Into::into), ..Failover::default() };
        view.dcs.cluster.as_mut().unwrap().failover = Some(Versioned { value, version: 0 });
        view.facts.failover_changed = NOW;
        ["pg2", "pg3"].into_iter().for_each(|name| answer(&mut view, name, Some(peer(POSITION))));
        assert!(stops(&view));
        view
    }

    fn set_names(view: &mut View, names: &str) {
        view.pg.server.as_mut().unwrap().sync_names = names.into();
        view.facts.sync_setting = Some(SyncSetting { names: names.into(), since: Lsn(0) });
    }

    fn stops(view: &View) -> bool {
        wanted(view).contains(&Job::Stop { mode: StopMode::Fast { checkpoint: true } }.into())
    }

    fn assert_refused(view: &View, why: &str) {
        let status = decide(view, NOW).status;
        assert!(!stops(view) && status.starts_with("not handing over") && status.contains(why), "{status}");
    }

    #[test]
    fn a_voter_that_does_not_answer_leaves_the_quorum_before_the_leader_stops() {
        for (candidate, pause) in [(None, false), (Some("pg2"), false), (Some("pg2"), true)] {
            let mut view = switchover(candidate);
            view.settings.pause = pause;
            answer(&mut view, "pg3", None);
            assert!(!stops(&view) && wanted(&view).contains(&Chore::SyncNames("ANY 1 (pg2)".into()).into()));
            set_names(&mut view, "ANY 1 (pg2)");
            let sync = Sync::new("pg1", ["pg2".into()]);
            assert!(wanted(&view).contains(&Write::Sync { sync: sync.clone(), version: Some(0) }.into()));
            view.facts.failover_changed = Moment(NOW.0 - 10_000);
            assert_refused(&view, "pg2: 0 of 1 quorum votes");
            set_sync(&mut view, sync);
            assert!(stops(&view));
        }
    }

    #[test]
    fn a_sender_is_recognised_by_what_postgresql_keeps_of_the_name() {
        for (name, shown) in [(&*"x".repeat(70), &*"x".repeat(63)), ("pgé", "pg??"), ("pgé", r"pg\xc3\xa9")] {
            let sender = WalSender { application_name: shown.into(), ..WalSender::default() };
            assert!(sender.is_named(name) && !sender.is_named(&name[..2]), "{shown}");
        }
    }

    #[test]
    fn a_member_that_may_not_lead_still_votes() {
        let mut view = switchover(None);
        answer(&mut view, "pg3", Some(Peer { may_lead: false, ..peer(POSITION - (8 << 20)) }));
        assert!(stops(&view));
    }

    #[test]
    fn the_leader_does_not_stop_for_a_race_that_nobody_wins() {
        for candidate in [None, Some("pg2")] {
            let mut view = switchover(candidate);
            answer(&mut view, "pg3", Some(Peer { is_primary: true, ..peer(POSITION) }));
            assert_refused(&view, "Primary (pg3) is still alive");

            let mut view = switchover(candidate);
            view.settings.failsafe_mode = true;
            let value = [("pg1".to_owned(), String::new())].into();
            view.dcs.cluster.as_mut().unwrap().failsafe = Some(Versioned { value, version: 0 });
            assert_refused(&view, "the failsafe key");

            // pg3 would wait for it.
            let mut view = switchover(candidate);
            answer(&mut view, "pg2", Some(Peer { lacks_the_store: true, priority: 2, ..peer(POSITION) }));
            assert_refused(&view, "pg2: it cannot reach ZooKeeper");
        }
        let mut view = switchover(None);
        view.pg.server.as_mut().unwrap().wal_senders.clear();
        assert_refused(&view, "exceeds maximum replication lag");
    }
}
