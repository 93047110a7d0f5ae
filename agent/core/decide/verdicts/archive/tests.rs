use super::*;
use crate::cluster::{Failover, Lsn, Versioned};
use crate::config::SyncMode;
use crate::decide::actions::race::tests::orphan;
use crate::decide::testing::*;
use crate::decide::verdicts::fitness::{self, Unfit};
use crate::decide::{DataVerdict, Job, OldData, Write, member};

use ArchiveNeed::{Optional, Required, Unneeded};

fn asynchronous(wal_source: WalSource) -> View {
    let mut view = orphan();
    view.settings.sync_mode = SyncMode::Off;
    view.facts.archive.wal_source = wal_source;
    view
}

fn keys(view: &mut View) -> &mut Cluster {
    view.dcs.cluster.as_mut().unwrap()
}

fn request_lease(view: &mut View) {
    let write = Write::acquire(keys(view));
    view.learn_write_begins(&write);
}

fn request(view: &mut View, leader: Option<&str>, candidate: &str) {
    let value = Failover { leader: leader.map(Into::into), candidate: Some(candidate.into()), ..Failover::default() };
    let mut cluster = keys(view).clone();
    cluster.failover = Some(Versioned { value, version: 0 });
    view.learn_cluster(cluster, NOW);
}

#[test]
fn a_standby_waits_only_beyond_the_maximum_lag() {
    for source in [WalSource::Leader, WalSource::Unknown] {
        let mut view = asynchronous(source);
        let limit = view.settings.maximum_lag_on_failover;
        for (lag, expected) in [(0, Optional), (limit, Optional), (limit + 1, Required(ExpectedLoss::BeyondMaximumLag))]
        {
            set_optime(&mut view, POSITION + lag);
            assert_eq!(need_for_promotion(&view), expected, "{source:?} {lag}");
        }
    }
}

#[test]
fn the_last_leader_needs_nothing_unless_its_data_is_old() {
    let mut view = asynchronous(WalSource::ThisNode);
    assert_eq!(need_for_promotion(&view), Unneeded);

    let (end, missing) = (Some(Lsn(1)), Lsn(2));
    view.facts.data = DataVerdict::Old(OldData { timeline: 1, end, missing, source: "pg2".into(), has_own_wal: true });
    assert_eq!(need_for_promotion(&view), Required(ExpectedLoss::UnfinishedRestore));
}

#[test]
fn a_backup_waits_until_it_has_the_shutdown_checkpoint() {
    let mut view = asynchronous(WalSource::Archive);
    set_optime(&mut view, POSITION - 120);
    assert_eq!(need_for_promotion(&view), Required(ExpectedLoss::UnfinishedRestore));

    keys(&mut view).status.as_mut().unwrap().value.shut_down = true;
    assert_eq!(need_for_promotion(&view), Unneeded);
}

#[test]
fn without_the_status_key_only_a_standby_of_unknown_age_waits() {
    for (source, expected) in [
        (WalSource::Unknown, Required(ExpectedLoss::UnknownLag)),
        (WalSource::Leader, Optional),
        (WalSource::ThisNode, Optional),
    ] {
        let mut view = asynchronous(source);
        keys(&mut view).status = None;
        assert_eq!(need_for_promotion(&view), expected, "{source:?}");
    }
}

#[test]
fn a_node_that_has_lowered_the_published_position_still_waits_in_the_next_race() {
    let mut view = asynchronous(WalSource::Leader);
    set_optime(&mut view, POSITION + (16 << 20));
    request_lease(&mut view);
    set_optime(&mut view, POSITION);
    request_lease(&mut view);
    assert!(matches!(need_for_promotion(&view), Required(_)));
}

#[test]
fn a_restore_ends_by_streaming_from_a_primary_but_not_from_a_leader_that_waits() {
    let mut view = replica();
    view.facts.archive.wal_source = WalSource::Archive;
    for (role, expected) in [("replica", WalSource::Archive), ("primary", WalSource::Leader)] {
        let mut cluster = keys(&mut view).clone();
        cluster.members["pg2"].data.role = role.into();
        view.learn_cluster(cluster, NOW);
        assert_eq!(view.facts.archive.wal_source, expected);
    }
}

#[test]
fn a_manual_failover_is_an_operators_choice_but_a_switchover_must_lose_nothing() {
    let mut view = orphan();
    for (leader, is_chosen) in [(None, true), (Some("pg2"), false)] {
        request(&mut view, leader, "pg1");
        request_lease(&mut view);
        assert_eq!(view.facts.archive.is_chosen_by_operator, is_chosen);
    }
}

#[test]
fn a_choice_counts_before_during_and_after_a_promotion_that_waits() {
    let mut view = orphan();
    request_lease(&mut view);
    lead_by(&mut view, "pg1");
    request(&mut view, None, "pg1");
    assert!(view.facts.archive.is_chosen_by_operator);

    view.learn_job_begins(&Job::Promote, NOW);
    assert_eq!(choice_during_promotion(&view), Some(Choice::ThisNode));
    request(&mut view, None, "pg2");
    assert_eq!(choice_during_promotion(&view), Some(Choice::Another("pg2".into())));
    request(&mut view, Some("pg1"), "pg2");
    assert_eq!(choice_during_promotion(&view), None);

    view.facts.archive.is_waiting = true;
    view.learn_job_failed(&Job::Promote, "the archive fails".into(), false, NOW);
    let backoff = |view: &View| fitness::after_failed_promotion(view, view.dcs.cluster.as_ref().unwrap(), NOW);
    assert_eq!(backoff(&view), Some(Unfit::WaitsForArchive));
    request(&mut view, None, "pg1");
    assert_eq!(backoff(&view), None);
}

#[test]
fn a_standby_beyond_the_lag_is_listed_as_waiting_while_nobody_leads() {
    let mut view = asynchronous(WalSource::Leader);
    view.pg.server.as_mut().unwrap().archive_recovery = true;
    assert!(!member(&view).waits_for_archive);

    set_optime(&mut view, POSITION + (16 << 20));
    assert_eq!(member(&view).listed_state(true), "waiting for archive");
    assert!(member(&view).is_running());

    lead_by(&mut view, "pg2");
    assert!(!member(&view).waits_for_archive);
}

#[test]
fn a_start_does_without_the_archive_unless_the_data_is_a_backup() {
    for (source, expected) in [(WalSource::ThisNode, true), (WalSource::Unknown, true), (WalSource::Archive, false)] {
        let mut view = asynchronous(source);
        assert!(!may_start_without_archive(&view));
        view.pg.server = None;
        assert_eq!(may_start_without_archive(&view), expected, "{source:?}");
    }
}

#[test]
fn a_status_key_without_a_position_does_not_tell_the_lag() {
    for source in [WalSource::Unknown, WalSource::ThisNode] {
        let mut view = asynchronous(source);
        set_optime(&mut view, 0);
        let with_an_empty_key = need_for_promotion(&view);
        keys(&mut view).status = None;

        assert_eq!(with_an_empty_key, need_for_promotion(&view), "{source:?}");
        assert_ne!(with_an_empty_key, Unneeded);
    }
}
