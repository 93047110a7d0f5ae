//! Verdicts and tables for given cases.

use labrun_lab::Text;
use labrun_lab::model::{Lang, LossFault, Targets};
use labrun_lab::places::{Group, GroupKind};
use labrun_lab::results::StoppedWorkload;
use labrun_lab::results::survival::Reads;
use serde_json::{Value, json};

use super::*;
use crate::Verdict;

fn host() -> Group {
    Group { kind: GroupKind::Host, name: "a".into(), nodes: vec!["p1".into()] }
}

fn case(leader: &str, outcome: Outcome, outage_ms: u64, lost: u64) -> Case {
    let untested = Case::untested(&host(), LossFault::Kill, leader);
    Case { outcome, outage_ms: Some(outage_ms), acked: 100, lost_count: Some(lost), ..untested }
}

fn result(cases: &[Case], tolerated: &str) -> Survival {
    let targets = Targets { max_outage_ms: Some(30_000), max_lost_writes: Some(5) };
    let tolerated = tolerated.split_whitespace().map(str::to_owned).collect();
    let chosen_faults = Some(vec![LossFault::Kill, LossFault::Isolate]);
    let mut result = Survival { cases: cases.to_vec(), tolerated, targets, chosen_faults, ..Survival::default() };
    result.summarize(&[host()]);
    result
}

fn history(mut fields: Value) -> StoppedWorkload {
    fields["table"] = "t".into();
    serde_json::from_value(fields).unwrap()
}

fn reason(cases: &[Case], tolerated: &str) -> String {
    reason_of(&result(cases, tolerated))
}

fn reason_of(result: &Survival) -> String {
    assess(result).reason().unwrap_or_default().en().to_owned()
}

fn notes_of(result: &Survival) -> Vec<String> {
    assess(result).notes().iter().map(|note| note.text().en().to_owned()).collect()
}

#[test]
fn one_case_decides_for_its_loss() {
    let good = || case("p1", Outcome::Survived, 30_000, 5);
    assert_eq!(reason(&[good()], ""), "");
    for (bad, expected) in [
        (case("p2", Outcome::Fatal, 60_000, 0), "losses that stopped writes: a (to accept this risk: `tolerate: [a]`)"),
        (
            case("p2", Outcome::Survived, 30_001, 5),
            "losses that exceeded `max_outage`: a (to accept this risk: `max_outage: 40s`)",
        ),
        (
            case("p2", Outcome::Survived, 100, 6),
            "acknowledged writes were lost: 6 of 100, in the case of host a (kill, leader p2); set `synchronous_mode: true` \
             (to accept this risk: `max_lost_writes: 10`)",
        ),
        (Case::untested(&host(), LossFault::Kill, "p2"), "losses that could not be tested completely: a"),
    ] {
        let cases = [good(), bad, good()];
        assert_eq!(reason(&cases, ""), expected);
        assert_eq!(result(&cases, "").losses[0].leader.as_deref(), Some("p2"));
    }
}

#[test]
fn only_an_outage_can_be_tolerated() {
    let fatal = || case("p1", Outcome::Fatal, 60_000, 0);
    assert_eq!(reason(&[fatal(), case("p2", Outcome::Survived, 50_000, 0)], "a"), "");
    assert!(reason(&[Case { lost_count: None, ..fatal() }], "a").contains("could not be tested"));
    assert!(reason(&[Case { lost_count: Some(6), ..fatal() }], "a").contains("max_lost_writes"));

    let with = |fields, is_synchronous| {
        reason(&[Case { violations: violations(&history(fields), is_synchronous), ..fatal() }], "a")
    };
    assert_eq!(with(json!({"lost": [1]}), false), "");
    assert!(with(json!({"lost": [1]}), true).contains("lost in synchronous mode"));
    let overlap = json!({"older": {"node": "p1"}, "newer": {"node": "p2"}, "ids": [1], "from_ms": 0, "to_ms": 9});
    assert!(with(json!({"overlap": [overlap]}), false).contains("two nodes"));
}

#[test]
fn a_row_keeps_what_only_another_case_shows() {
    let slow =
        |leader, ms, remedy: &str| Case { missed: vec![remedy.into()], ..case(leader, Outcome::Survived, ms, 0) };
    let cases =
        [slow("p1", 50_000, "for the leader"), slow("p2", 40_000, "for a standby"), slow("p3", 35_000, "again")];
    let table = table_of_losses(&result(&cases, "")).plain_text(Lang::En);
    assert!(table.ends_with("   for the leader\n   kill, leader p2: for a standby\n"), "{table}");
}

#[test]
fn a_history_that_is_evaluated_again_can_change_the_verdict() {
    let result = result(&[case("p1", Outcome::Survived, 100, 0)], "");
    let verdict = |gap_ms: u64, lost: &[u64]| {
        let path = json!({"gap_ms": gap_ms, "acked_after_fault": 9});
        let fields = json!({"paths": {"clients": path}, "lost": lost, "lost_count": lost.len()});
        verdict_with(&result, &result.cases[0], &history(fields), true)
    };
    assert_eq!(
        [verdict(100, &[]), verdict(31_000, &[]), verdict(100, &[7])],
        [Verdict::Pass, Verdict::Fail, Verdict::Fail]
    );
}

#[test]
fn each_column_has_its_own_worst_value() {
    let reading = |outage_ms| Some(Reads { outcome: Outcome::Survived, outage_ms });
    let cases = [
        Case { reads: reading(200), ..case("p1", Outcome::Survived, 1_000, 3) },
        Case { reads: reading(100), ..case("p2", Outcome::Survived, 25_000, 0) },
        Case { reads: reading(2_400), ..case("p3", Outcome::Survived, 50, 0) },
    ];
    let loss = &result(&cases, "").losses[0];
    assert_eq!((loss.outage_ms, loss.lost_count, loss.reads), (Some(25_000), Some(3), reading(2_400)));
}

fn with_session(outage_ms: u64, resumed: bool) -> Case {
    let session = Some(SessionOutage { entry: "lb".into(), outage_ms, resumed });
    Case { session, fault: LossFault::Isolate, ..case("p1", Outcome::Survived, 25_000, 0) }
}

#[test]
fn the_outage_of_an_open_session_counts() {
    assert_eq!(reason(&[with_session(26_000, true)], ""), "");
    assert!(reason(&[with_session(31_000, true)], "").starts_with("losses that exceeded `max_outage`: a"));

    let targets = table_of_targets(&result(&[with_session(31_000, false)], "")).plain_text(Lang::En);
    let row = |measure: &str| targets.lines().find(|line| line.contains(measure)).unwrap();
    assert!(row("Worst outage  ").contains("✓ met") && row("open session").contains("✗ missed"), "{targets}");
}

#[test]
fn a_loss_that_stops_writes_meets_no_target_of_time() {
    let cases = [with_session(26_000, true), case("p2", Outcome::Fatal, 20_000, 0)];
    let targets = table_of_targets(&result(&cases, "")).plain_text(Lang::En);
    assert!(targets.contains("> 20.0 s, writes did not resume") && !targets.contains("open session"), "{targets}");
}

#[test]
fn the_verdict_says_what_it_needs_from_clients() {
    let needs = |case: Case, addresses: &[&str], must_find_leader| {
        let addresses = addresses.iter().map(|address| (*address).to_owned()).collect();
        let clients = Some(Clients { addresses, must_find_leader, give_up_ms: 2_000 });
        Text::join(&client_needs(&Survival { clients, ..result(&[case], "") }), "; ").en().to_owned()
    };
    let sound = || with_session(25_000, true);
    assert_eq!(needs(sound(), &["lb"], false), "clients must connect again after an error");
    assert!(needs(sound(), &["lb", "lb2"], false).contains("need a list of addresses (lb, lb2)"));

    let direct = needs(sound(), &["p1", "p2"], true);
    assert!(direct.contains("the host of their address (p1)") && direct.contains("must find the leader"), "{direct}");
}

fn without_targets(case: Case) -> Survival {
    Survival { targets: Targets::default(), ..result(&[case], "") }
}

#[test]
fn lost_writes_and_a_session_that_hangs_fail_without_any_target() {
    let losing = without_targets(case("p1", Outcome::Survived, 100, 300));
    assert!(reason_of(&losing).ends_with("`max_lost_writes: 500`)"), "{}", reason_of(&losing));
    let accepted = Survival { targets: Targets { max_lost_writes: Some(500), ..Targets::default() }, ..losing };
    assert_eq!(assess(&accepted).verdict(), Verdict::Pass);
    assert!(
        notes_of(&accepted)[0].starts_with("accepted by `max_lost_writes: 500`: acknowledged writes were lost: 300")
    );

    assert_eq!(
        reason_of(&without_targets(with_session(50_000, false))),
        "losses after which an open session never wrote again: a (to accept this risk: `client_timeout: 5s`)"
    );
}

#[test]
fn reads_that_stop_fail_unless_the_lab_tolerates_that() {
    let with_reads = |outcome| {
        without_targets(Case { reads: Some(Reads { outcome, outage_ms: 9 }), ..case("p1", Outcome::Survived, 100, 0) })
    };
    for (outcome, verdict) in [(Outcome::Fatal, Verdict::Fail), (Outcome::Untested, Verdict::Inconclusive)] {
        assert_eq!(assess(&with_reads(outcome)).verdict(), verdict);
        assert!(reason_of(&with_reads(outcome)).ends_with("`tolerate_reads: [a]`)"));
        let tolerated = Survival { tolerated_for_reads: vec!["a".into()], ..with_reads(outcome) };
        assert_eq!(assess(&tolerated).verdict(), Verdict::Pass);
    }
}

#[test]
fn kills_alone_are_inconclusive_unless_the_lab_asks_only_for_them() {
    let by_default = Survival {
        chosen_faults: None,
        no_isolation: Some("no network".into()),
        ..without_targets(case("p1", Outcome::Survived, 100, 0))
    };
    assert_eq!(assess(&by_default).verdict(), Verdict::Inconclusive);
    assert!(reason_of(&by_default).ends_with("no network (to leave this out: `faults: [kill]`)"));

    let chosen = Survival { chosen_faults: Some(vec![LossFault::Kill]), no_isolation: None, ..by_default };
    assert_eq!(assess(&chosen).verdict(), Verdict::Pass);
    assert!(notes_of(&chosen)[0].starts_with("left out by `faults: [kill]`: no node was isolated"));
}
