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
    let mut result =
        Survival { cases: cases.to_vec(), tolerated: vec![tolerated.into()], targets, ..Survival::default() };
    result.summarize(&[host()]);
    result
}

fn history(mut fields: Value) -> StoppedWorkload {
    fields["table"] = "t".into();
    serde_json::from_value(fields).unwrap()
}

fn reason(cases: &[Case], tolerated: &str) -> String {
    let result = result(cases, tolerated);
    failure(&result).or(doubt(&result)).unwrap_or_default().en().to_owned()
}

#[test]
fn one_case_decides_for_its_loss() {
    let good = || case("p1", Outcome::Survived, 30_000, 5);
    assert_eq!(reason(&[good()], ""), "");
    for (bad, expected) in [
        (case("p2", Outcome::Fatal, 60_000, 0), "losses that stopped writes: a"),
        (case("p2", Outcome::Survived, 30_001, 5), "losses that exceeded `max_outage`: a"),
        (case("p2", Outcome::Survived, 100, 6), "losses that exceeded `max_lost_writes`: a"),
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
    assert_eq!(reason(&[with_session(31_000, false)], ""), "losses that exceeded `max_outage`: a");

    let targets = table_of_targets(&result(&[with_session(31_000, false)], "")).plain_text(Lang::En);
    let row = |measure: &str| targets.lines().find(|line| line.contains(measure)).unwrap();
    assert!(row("Worst outage  ").contains("✓ met") && row("open session").contains("✗ missed"), "{targets}");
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
    assert!(
        needs(with_session(50_000, false), &["lb"], false).contains("a session through lb could not write for > 50")
    );
    assert!(needs(sound(), &["lb", "lb2"], false).contains("need a list of addresses (lb, lb2)"));
    assert!(
        needs(Case { fault: LossFault::Kill, ..sound() }, &["lb"], false)
            .contains("not tested whether open sessions hang")
    );

    let direct = needs(sound(), &["p1", "p2"], true);
    assert!(direct.contains("the host of their address (p1)") && direct.contains("must find the leader"), "{direct}");
}
