//! Findings and times for given observations.

use labrun_lab::model::ApplicationFault;

use super::*;
use crate::history::hand::{acked, unknown};
use crate::history::{Op, Outcome};

fn success(id: u64, sent_ms: u64) -> Op {
    acked(id, "http", sent_ms, sent_ms + 5, "", 1)
}

fn failure(id: u64, sent_ms: u64, why: &str) -> Op {
    Op { outcome: Outcome::Indeterminate { why: why.to_owned() }, ..unknown(id, "http", sent_ms, sent_ms + 5) }
}

/// The cluster is back after one second, and loses nothing.
fn observed(requests: Vec<Op>, stored: &[u64]) -> Observed {
    Observed {
        node: "app".to_owned(),
        requests,
        cluster_back_us: Some(1_000_000),
        stored: Some(stored.to_vec()),
        lost_by_labrun: Some(0),
        is_synchronous: true,
        ..Observed::default()
    }
}

fn judged(is_back: bool, observed: &Observed, max_outage_ms: Option<u64>) -> Case {
    let new = Case::new(ApplicationFault::Partition);
    let mut case = Case { is_back, cluster_back_ms: Some(1_000), application_back_ms: Some(9_000), ..new };
    judge(&mut case, observed, max_outage_ms);
    case
}

fn kinds(case: &Case) -> Vec<FindingKind> {
    case.findings.iter().map(|finding| finding.kind).collect()
}

#[test]
fn an_application_that_is_not_back_gets_the_finding_that_was_seen() {
    let failing = |why: &str| observed(vec![failure(1, 2_000, why)], &[]);
    let on_standby =
        |why: &str, had_readers| Observed { on_standbys: vec![("a".into(), 3)], had_readers, ..failing(why) };
    for (observed, kind) in [
        (failing("status 500"), FindingKind::KeepsFailing),
        (failing("no answer within 5 s"), FindingKind::Hangs),
        (on_standby("status 500", false), FindingKind::StaysOnStandby),
        (on_standby("status 500", true), FindingKind::KeepsFailing),
        (on_standby("status 500: in a read-only transaction", true), FindingKind::StaysOnStandby),
    ] {
        assert_eq!(kinds(&judged(false, &observed, None)), [kind]);
    }
}

#[test]
fn a_loss_is_the_applications_only_if_the_cluster_kept_its_promises() {
    let losing = || observed(vec![success(1, 0)], &[]);
    assert_eq!(kinds(&judged(true, &losing(), None)), [FindingKind::AcknowledgesLostWrite]);
    assert_eq!(kinds(&judged(true, &Observed { lost_by_labrun: Some(2), ..losing() }, None)), [FindingKind::Cluster]);
    assert!(judged(true, &Observed { lost_by_labrun: None, ..losing() }, None).doubt.is_some());

    let asynchronous = judged(true, &Observed { is_synchronous: false, ..losing() }, None);
    assert!(asynchronous.findings.is_empty() && asynchronous.remarks[0].en().contains("lost: 1"));
}

#[test]
fn a_write_with_an_unknown_outcome_may_be_stored_but_only_once() {
    let with = |stored: &[u64]| kinds(&judged(true, &observed(vec![failure(1, 0, "status 500")], stored), None));
    assert_eq!([with(&[]), with(&[1])], [[], []]);
    assert_eq!(with(&[1, 1]), [FindingKind::WritesTwice]);
}

#[test]
fn a_missed_target_is_the_clusters_if_that_was_too_slow_itself() {
    let with = |limit_ms| kinds(&judged(true, &observed(Vec::new(), &[]), Some(limit_ms)));
    assert_eq!(with(9_000), []);
    assert_eq!([with(5_000), with(500)], [[FindingKind::TooSlow], [FindingKind::Cluster]]);
}

#[test]
fn a_pool_of_which_a_part_is_broken_is_not_steady() {
    let with_failure_every = |nth: u64| -> Vec<Op> {
        (1..300)
            .map(|id| if id % nth == 0 { failure(id, id * 100, "status 500") } else { success(id, id * 100) })
            .collect()
    };
    assert!(!is_steady(&with_failure_every(10), 0));
    assert!(is_steady(&with_failure_every(200), 0));
    assert!(!is_steady(&with_failure_every(200), 29_000_000));
    assert_eq!(back_at_us(&with_failure_every(200), 1_000_000, 2_000_000), 20_105_000);
}

#[test]
fn the_time_in_which_a_fault_is_still_being_injected_is_no_outage() {
    let injection_us = 1_000_000..=9_000_000;
    let start_us = |failed_ms, pause_us| {
        let requests = [failure(1, 0, "not started yet"), success(2, 2_000), failure(3, failed_ms, "status 500")];
        outage_start_us(&requests, injection_us.clone(), pause_us)
    };
    assert_eq!([start_us(7_000, Some(6_000_000)), start_us(5_000, Some(6_000_000))], [6_000_000, 5_000_000]);
    assert_eq!([start_us(20_000, Some(20_000_000)), start_us(7_000, None)], [9_000_000, 1_000_000]);
}
