//! Findings and times for given observations.

use labrun_lab::model::{ApplicationFault, Targets};

use super::*;
use crate::history::hand::{acked, unknown};
use crate::history::{ErrorKind, Op, Outcome};

fn success(id: u64, sent_ms: u64) -> Op {
    acked(id, "http", sent_ms, sent_ms + 5, "", 1)
}

fn failure(id: u64, sent_ms: u64, why: &str) -> Op {
    Op { outcome: Outcome::unknown(why), ..unknown(id, "http", sent_ms, sent_ms + 5) }
}

/// The cluster is back after one second, and loses nothing.
fn observed(requests: Vec<Op>, stored: &[u64]) -> Observed {
    let mut rows = Rows::default();
    rows.add_look(&requests, stored.to_vec(), 0);
    Observed {
        node: "app".to_owned(),
        requests,
        cluster_back_us: Some(1_000_000),
        back_us: Some(9_000_000),
        rows,
        lost_by_labrun: Some(0),
        is_synchronous: true,
        ..Observed::default()
    }
}

fn judged(is_back: bool, observed: &Observed, max_outage_ms: Option<u64>) -> Case {
    let new = Case::new(ApplicationFault::Partition);
    let case = Case { is_back, cluster_back_ms: Some(1_000), application_back_ms: Some(9_000), ..new };
    judge(&case, observed, Targets { max_outage_ms, max_lost_writes: None })
}

fn kinds(case: &Case) -> Vec<FindingKind> {
    case.findings.iter().map(|finding| finding.kind).collect()
}

#[test]
fn an_application_that_is_not_back_gets_the_finding_that_was_seen() {
    let failing = |why: &str| observed(vec![failure(1, 2_000, why)], &[]);
    let on_standby =
        |why: &str, had_readers| Observed { on_standbys: vec![("a".into(), 3)], had_readers, ..failing(why) };
    let outcome = Outcome::Indeterminate { why: "too late".to_owned(), kind: ErrorKind::NoAnswer };
    let hanging = observed(vec![Op { outcome, ..failure(1, 2_000, "") }], &[]);
    for (observed, kind) in [
        (failing("status 500"), FindingKind::KeepsFailing),
        (hanging, FindingKind::Hangs),
        // These words are the application's own.
        (failing("status 504: no answer within 5 s"), FindingKind::KeepsFailing),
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
    assert_eq!(kinds(&judged(true, &Observed { lost_by_labrun: None, ..losing() }, None)), [FindingKind::Cluster]);
}

#[test]
fn what_an_asynchronous_cluster_loses_must_be_accepted() {
    let losing = Observed { is_synchronous: false, ..observed(vec![success(1, 0)], &[]) };
    let assessed = |max_lost_writes| {
        let case = Case { is_back: true, ..Case::new(ApplicationFault::Partition) };
        let cases = vec![judge(&case, &losing, Targets { max_outage_ms: None, max_lost_writes })];
        assess(&Application { cases, max_lost_writes, ..Application::default() })
    };
    let reason = assessed(None).reason().unwrap();
    assert!(
        reason.en().ends_with("set `synchronous_mode: true` (to accept this risk: `max_lost_writes: 10`)"),
        "{reason}"
    );
    assert_eq!(assessed(Some(10)).reason(), None);
    assert!(assessed(Some(10)).notes()[0].text().en().starts_with("accepted by `max_lost_writes: 10`"));
}

#[test]
fn a_late_row_is_an_outage() {
    let mut late = observed(vec![success(1, 500), success(2, 60_000)], &[]);
    late.rows.add_look(&late.requests, vec![], 40_000_000);
    late.rows.add_look(&late.requests, vec![1], 61_000_000);
    late.rows.add_look(&late.requests, vec![1, 2], 62_000_000);

    let by_default = judged(true, &late, None);
    assert_eq!((kinds(&by_default), by_default.lost), (vec![FindingKind::TooSlow], Some(vec![])));
    assert_eq!(by_default.findings[0].accepted_by.as_deref(), Some("max_outage: 45s"));
    let allowed = judged(true, &late, Some(45_000));
    assert_eq!((kinds(&allowed), allowed.application_back_ms), (vec![], Some(40_000)));
}

#[test]
fn failures_after_the_recovery_count_as_an_outage_only_while_they_go_on() {
    let with_failures_every = |step_ms: usize| {
        let failures = (20_000..40_000).step_by(step_ms).map(|at_ms| failure(at_ms, at_ms, "status 500"));
        kinds(&judged(true, &observed(failures.collect(), &[]), Some(10_000)))
    };
    assert_eq!([with_failures_every(500), with_failures_every(5_000)], [vec![FindingKind::TooSlow], vec![]]);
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

#[test]
fn a_tolerated_end_passes_only_if_the_service_runs_again_in_time() {
    let ending = Ending { node: "worker".into(), times: 1, last_error: None };
    let with = |from_us, to_us, tolerated: &[FindingKind]| {
        let downtimes = vec![Downtime { node: "worker".into(), from_us, to_us }];
        let seen = Observed { endings: vec![ending.clone()], downtimes, ..observed(Vec::new(), &[]) };
        tolerate(judged(true, &seen, Some(15_000)), tolerated)
    };
    let ends = [FindingKind::Ends];

    let in_time = with(2_000_000, Some(12_000_000), &ends);
    assert_eq!((kinds(&in_time), in_time.application_back_ms), (vec![], Some(12_000)));
    assert_eq!(in_time.accepted[0].accepted_by.as_deref(), Some("tolerate: [ends]"));
    assert_eq!(kinds(&with(2_000_000, Some(20_000_000), &ends)), [FindingKind::TooSlow]);
    assert_eq!(kinds(&with(19_000_000, Some(20_000_000), &ends)), [], "a later end counts from its own start");
    assert_eq!(kinds(&with(2_000_000, None, &ends)), [FindingKind::StaysDown]);

    let refused = with(2_000_000, Some(12_000_000), &[FindingKind::LosesLock]);
    assert_eq!(refused.findings[0].accepted_by.as_deref(), Some("tolerate: [loses-lock, ends]"));
}
