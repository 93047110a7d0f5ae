//! A scenario for each rule about old data.

use super::*;
use crate::cluster::History;
use crate::cluster::{Failover, Lsn, Sync, Versioned};
use crate::config::SyncMode;
use crate::decide::testing::*;
use crate::decide::verdicts::old_data::*;
use crate::decide::{Control, ControlState, Job, Peers, Responder, StartAs, Write, decide, may_report_position};
use crate::decide::{DataVerdict, OldData, Peer, WalEnd, WalReading};

fn at(position: u64) -> WalEnd {
    WalEnd { timeline: 1, position: Lsn(position) }
}

/// The agent finds data whose WAL ends there, and judges it.
fn meet(view: &mut View, end: WalEnd, was_primary: bool) {
    view.facts.data = DataVerdict::at_first_sight(Some(end), was_primary, view.pg.server.is_some(), None);
    while let Some(positions) = view.judge_data() {
        view.facts.data.learn_reading(WalReading { positions, end: Some(end), overwritten: Vec::new() });
    }
}

fn answers(position: u64) -> Option<Peers> {
    let peer = Peer { position: Some(Lsn(position)), timeline: Some(1), ..Peer::default() };
    Some(Peers { asked: NOW, answers: [("pg2".into(), Some(peer))].into() })
}

/// A crashed leader whose keys are still there, with its record and at its address.
fn restarted(end: u64, peers: Option<Peers>) -> View {
    let mut view = primary();
    view.learn_down();
    (view.dcs.session, view.peers) = (Some(77), peers);
    view.pg.control = Some(Control { state: ControlState::Unclean, ..Control::default() });
    meet(&mut view, at(end), true);
    view.facts.identity.checked = Some((view.me.api_url.clone(), Responder::ThisAgent, NOW));
    view.learn_identity(false, NOW);
    view
}

#[test]
fn a_leader_takes_its_key_over_only_with_the_wal_of_the_keys_and_the_members() {
    assert!(matches!(decide(&restarted(POSITION, None), NOW).actions[..], [Action::AskPeers(_)]));
    assert!(matches!(first(&restarted(POSITION, answers(POSITION))), Action::Write(Write::ReclaimLeader { .. })));
    for view in [restarted(POSITION - 8, None), restarted(POSITION, answers(POSITION + 8))] {
        let decision = decide(&view, NOW);
        assert!(decision.actions.is_empty() && decision.status.contains("the data is old"), "{decision:?}");
        assert!(!view.facts.identity.has_unanswered_claim, "its name is not in doubt");
    }
}

#[test]
fn crash_recovery_does_not_hide_that_data_is_old() {
    for (theirs, job) in [(POSITION, Job::CrashRecover), (POSITION + 8, Job::Start(StartAs::Standby(None)))] {
        let mut view = restarted(POSITION, answers(theirs));
        view.dcs.cluster.as_mut().unwrap().leader = None;
        view.learn_identity(false, NOW);
        assert_eq!(first(&view), job.into());
    }
}

#[test]
fn a_former_primary_that_lacks_its_own_wal_neither_leads_nor_votes() {
    let mut view = replica();
    view.dcs.cluster.as_mut().unwrap().leader = None;
    set_sync(&mut view, Sync::new("pg1", []));
    (view.facts.was_found_as_primary, view.peers) = (true, answers(POSITION + 8));
    meet(&mut view, at(POSITION), true);
    assert_eq!(wanted(&view), [], "a member outside the sync key shows it");
    view.peers = answers(POSITION);
    meet(&mut view, at(POSITION), true);
    assert!(matches!(first(&view), Action::Write(Write::AcquireLeader { .. })));
    set_optime(&mut view, POSITION + 8);
    view.settings.sync_mode = SyncMode::Quorum { strict: false };
    meet(&mut view, at(POSITION), true);
    assert!(wanted(&view).is_empty() && !may_report_position(&view, NOW));
    view.facts.was_found_as_primary = false;
    meet(&mut view, at(POSITION), false);
    assert_eq!(wanted(&view), [], "the next agent finds a standby");
}

#[test]
fn a_standby_that_starts_needs_the_whole_records_that_it_has_confirmed() {
    for (confirmed, leads) in [(POSITION, true), (POSITION + 8, false), (POSITION.next_multiple_of(8192), true)] {
        let mut view = replica();
        set_optime(&mut view, confirmed);
        (view.peers, view.pg.server.as_mut().unwrap().received) = (answers(0), Lsn(0));
        let cluster = view.dcs.cluster.as_mut().unwrap();
        cluster.leader = None;
        cluster.status.as_mut().unwrap().value.slots = Some([("pg1".into(), Lsn(confirmed))].into());
        meet(&mut view, at(POSITION), false);
        assert_eq!(!wanted(&view).is_empty(), leads);
    }
}

fn old(has_own_wal: bool) -> OldData {
    OldData { timeline: 1, end: Some(Lsn(POSITION - 8)), missing: Lsn(POSITION), source: "pg2".into(), has_own_wal }
}

/// A primary that runs without a leader key, although the status key is ahead of it.
fn started_by_hand(timeline: u32) -> View {
    let mut view = primary();
    view.dcs.cluster.as_mut().unwrap().leader = None;
    set_optime(&mut view, POSITION + 8);
    meet(&mut view, WalEnd { timeline, position: Lsn(POSITION) }, true);
    view
}

#[test]
fn an_old_primary_is_stopped_and_stays_old_when_its_wal_grows() {
    let mut view = started_by_hand(1);
    assert_eq!(
        before_free_lease(&view, view.dcs.cluster.as_ref().unwrap()).unwrap().actions,
        [Job::Stop { mode: StopMode::Immediate }.into()]
    );

    let mut standby = replica().pg.server.unwrap();
    standby.replayed = Lsn(POSITION + (1 << 24));
    view.learn_server(standby, NOW);
    view.judge_data();
    assert!(has_forked(&view) && !may_report_position(&view, NOW));
}

#[test]
fn in_a_pause_an_old_primary_runs_without_the_lease_until_it_is_chosen() {
    let mut view = started_by_hand(1);
    view.settings.pause = true;
    assert_eq!(wanted(&view), []);

    let request = Failover { candidate: Some("pg1".into()), ..Failover::default() };
    view.dcs.cluster.as_mut().unwrap().failover = Some(Versioned { value: request, version: 0 });
    assert!(matches!(first(&view), Action::Write(Write::AcquireLeader { .. })));
}

#[test]
fn in_a_pause_an_old_primary_does_not_take_over_its_former_leader_key() {
    let mut view = primary();
    view.settings.pause = true;
    view.dcs.session = Some(77);
    let reclaims = |view: &View| wanted(view).iter().any(|it| matches!(it, Action::Write(Write::ReclaimLeader { .. })));
    assert!(reclaims(&view));

    view.facts.data = DataVerdict::Old(old(true));
    assert!(!reclaims(&view));
}

#[test]
fn a_point_in_time_recovery_is_not_old() {
    assert!(started_by_hand(2).facts.data.old().is_none());
    let promoted = WalEnd { timeline: 2, position: Lsn(8) };
    assert!(DataVerdict::at_first_sight(Some(promoted), true, true, Some(old(false))).old().is_none());
}

#[test]
fn longer_wal_with_other_records_is_old() {
    let mut view = restarted(POSITION + (1 << 24), None);
    assert!(view.facts.data.old().is_none());
    let DataVerdict::Open(found) = &mut view.facts.data else { unreachable!() };
    found.reading.overwritten.push(Lsn(POSITION));
    view.judge_data();
    assert!(has_forked(&view));
}

#[test]
fn old_data_has_forked_if_the_leader_has_other_wal_in_place_of_its_last_record() {
    for has_other_record in [false, true] {
        let mut view = replica();
        view.learn_down();
        view.facts.leader_timeline = Some(crate::decide::LeaderTimeline {
            upstream: view.leader_upstream(view.dcs.cluster.as_ref().unwrap()).unwrap(),
            created: 1,
            timeline: 2,
            history: History::parse(format!(r#"[[1,{POSITION},""]]"#).as_bytes()),
            can_be_source: true,
            shared: true,
            has_other_record,
        });
        meet(&mut view, at(POSITION - 8), true);
        assert_eq!(view.facts.data.old().unwrap().has_own_wal, has_other_record);

        view.facts.data = DataVerdict::Old(old(false));
        view.judge_data();
        assert_eq!(has_forked(&view), has_other_record, "the verdict came before the answer");
    }
}

#[test]
fn an_old_standby_is_compared_with_the_leader_before_it_follows() {
    let mut view = replica();
    view.settings.replace_if_diverged = true;
    let server = view.pg.server.as_mut().unwrap();
    (server.upstream, server.wal_receiver) = (None, None);
    assert!(matches!(first(&view), Action::Chore(crate::decide::Chore::Follow(_))));

    view.facts.data = DataVerdict::Old(old(false));
    assert!(matches!(first(&view), Action::ReadLeaderTimeline(_)));
}

#[test]
fn only_data_without_wal_of_its_own_catches_up() {
    for has_own_wal in [false, true] {
        let mut view = replica();
        view.facts.data = DataVerdict::Old(old(has_own_wal));
        view.judge_data();
        assert_eq!(view.facts.data.old().is_some(), has_own_wal);
        view.learn_job_succeeded(&Job::SetAside, NOW);
        assert!(view.facts.data.old().is_none());
    }
}

#[test]
fn a_restore_needs_no_shutdown_checkpoint() {
    const FILE: u64 = 64 << 24;
    for (published, is_old) in [(FILE + 40, false), (FILE + 200, true)] {
        let mut view = restarted(POSITION, answers(FILE + 160));
        set_optime(&mut view, published);
        meet(&mut view, at(FILE), true);
        assert_eq!(view.facts.data.old().is_some(), is_old);
    }
}

#[test]
fn a_standby_on_a_later_timeline_does_not_believe_its_leader_key() {
    let mut view = restarted(POSITION, None);
    meet(&mut view, WalEnd { timeline: 2, position: Lsn(POSITION) }, false);
    view.facts.leaderless_since = Some(NOW);
    let cluster = view.dcs.cluster.as_ref().unwrap();
    assert!(against_leader_key(&view, cluster).unwrap().contains("a standby's on timeline 2"));
    assert!(awaited_member(&view, cluster, &[], NOW).unwrap().contains("pg2"));
    assert_eq!(awaited_member(&view, cluster, &[], NOW + view.settings.ttl), None);
}

#[test]
fn forked_data_yields_to_a_member_with_more_commits() {
    let mut view = replica();
    view.facts.data = DataVerdict::Old(old(true));
    let yields_to = |position| {
        let peer = Peer { position: Some(Lsn(position)), may_lead: true, ..Peer::default() };
        member_with_more(&view, &[("pg2", &peer)]).is_some()
    };
    assert!(yields_to(POSITION) && !yields_to(POSITION - 8));
}

#[test]
fn old_data_that_wins_by_votes_asks_for_the_lease_before_it_enters_the_sync_key() {
    let mut view = replica();
    view.settings.sync_mode = SyncMode::Quorum { strict: false };
    view.dcs.cluster.as_mut().unwrap().leader = None;
    set_sync(&mut view, Sync::new("pg2", []));
    view.facts.was_found_as_primary = true;
    view.peers = answers(POSITION);
    assert!(matches!(first(&view), Action::Write(Write::Sync { .. })));

    view.facts.data = DataVerdict::Old(old(false));
    assert!(matches!(first(&view), Action::Write(Write::AcquireLeader { .. })));
}

#[test]
fn forked_data_does_not_yield_to_a_member_that_the_failsafe_key_excludes() {
    let mut view = replica();
    view.settings.sync_mode = SyncMode::Off;
    view.settings.failsafe_mode = true;
    view.facts.data = DataVerdict::Old(old(true));
    view.peers = answers(POSITION + 8);
    view.peers.as_mut().unwrap().answers["pg2"].as_mut().unwrap().may_lead = true;
    view.dcs.cluster.as_mut().unwrap().leader = None;
    assert!(decide(&view, NOW).status.contains("so pg2 should lead"));

    let members = [("pg1".into(), view.me.api_url.clone())].into();
    view.dcs.cluster.as_mut().unwrap().failsafe = Some(Versioned { value: members, version: 0 });
    assert!(matches!(first(&view), Action::Write(Write::AcquireLeader { .. })));
}
