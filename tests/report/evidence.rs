//! The statements of a report depend on the run's facts: without a fact, the statements that need it are omitted or say
//! less.

use std::collections::BTreeSet;

use labrun::lab::model::Lang;
use labrun::lab::text;
use labrun::record::Run;
use serde_json::json;

use super::read::{Statement, outside_fences, section, statements};
use super::{LANGS, fixture, report};

fn without(run: &Run, fact: &str) -> Run {
    let mut run = run.clone();
    run.facts.retain(|known| known.id != fact);
    run
}

fn with(change: impl FnOnce(&mut Run)) -> Run {
    let mut run = fixture::passed();
    change(&mut run);
    run
}

/// The fact of a step of the fixture.
fn fact_of(run: &Run, scope: &str) -> String {
    let fact = run.facts.iter().find(|fact| fact.scope == scope);
    fact.unwrap_or_else(|| panic!("no fact of {scope}")).id.clone()
}

#[test]
fn the_report_of_a_passed_run_uses_most_of_its_facts() {
    for lang in LANGS {
        let result: BTreeSet<String> = statements(&report(&fixture::passed(), lang).markdown)
            .into_iter()
            .flat_map(|result| result.facts)
            .collect();
        assert!(result.len() > 30, "{}: {result:?}", lang.code());
    }
}

/// Removes each fact in turn: then nothing links to it, no picture shows it, and the statements that used it are gone.
fn each_fact_is_needed(lang: Lang) {
    let run = fixture::passed();
    let whole: Vec<Statement> = statements(&report(&run, lang).markdown);
    for fact in run.facts.iter().map(|fact| fact.id.clone()) {
        let made = report(&without(&run, &fact), lang);
        let link = format!("(#{})", fact.to_lowercase());
        assert!(!made.markdown.contains(&link), "{fact}: a link to nothing");
        let named = |text: &str| text.contains(&format!("# {fact} ·")) || text.contains(&format!(">{fact}<"));
        assert!(!named(&made.html), "{fact} is shown");
        let left: BTreeSet<String> = statements(&made.markdown).into_iter().map(|result| result.text).collect();
        let plain: BTreeSet<&str> = outside_fences(&made.markdown).into_iter().map(str::trim).collect();
        for result in whole.iter().filter(|result| result.facts.contains(&fact)) {
            assert!(!left.contains(&result.text) && !plain.contains(result.text.as_str()), "{fact}: {}", result.text);
        }
    }
}

#[test]
#[ignore = "slow"]
fn no_english_statement_appears_without_its_facts() {
    each_fact_is_needed(Lang::En);
}

#[test]
#[ignore = "slow"]
fn no_russian_statement_appears_without_its_facts() {
    each_fact_is_needed(Lang::Ru);
}

#[test]
fn a_check_with_a_missing_fact_does_not_state_what_it_proves() {
    let run = fixture::passed();
    let fact = fact_of(&run, "replication/replication/refuse");
    let (whole, less) = (report(&run, Lang::En), report(&without(&run, &fact), Lang::En));
    let part = |report: &labrun::report::Report| section(&report.markdown, "## Part 2.").to_owned();
    let proves = run.parts[1].checks[0].proves.get(Lang::En).trim();
    assert!(whole.markdown.contains(proves));
    assert!(!less.markdown.contains(proves) && part(&less).contains("Some facts of this check are missing"));
    assert!(section(&less.markdown, "## Conclusion").contains("Some facts of this check are missing"));
    assert!(
        less.evidence.contains("| *missing from the record* |") && !whole.markdown.contains("missing from the record")
    );
    assert_eq!(whole.withheld, []);
    assert!(less.withheld.iter().any(|withheld| withheld.missing == "refuse"), "{:?}", less.withheld);
}

#[test]
fn without_the_history_check_the_report_omits_losses_and_the_outage() {
    let run = fixture::passed();
    let fact = fact_of(&run, "failover/failover/judge");
    for (lang, lost, unavailable, instead) in [
        (Lang::En, "**no acknowledged write was lost**", "Writes unavailable", "were not checked"),
        (Lang::Ru, "ни одна подтверждённая запись не потеряна", "Перерыв в записи через", "не проверены"),
    ] {
        let result = |run: &Run| report(run, lang).markdown;
        assert!(result(&run).contains(lost) && result(&run).contains(unavailable), "{}", lang.code());
        let less = result(&without(&run, &fact));
        assert!(!less.contains(lost) && !less.contains(unavailable) && less.contains(instead), "{}", lang.code());
    }
}

#[test]
fn without_the_fault_fact_the_report_mentions_no_fault() {
    let run = fixture::passed();
    let fact = fact_of(&run, "failover/failover/stop");
    let part = |run: &Run| section(&report(run, Lang::En).markdown, "## Part 4.").to_owned();
    assert!(part(&run).contains("**pg-master** was stopped") && part(&run).contains("On a clean stop"));
    let less = part(&without(&run, &fact));
    assert!(!less.contains("was stopped") && !less.contains("On a clean stop"), "{less}");
}

#[test]
fn without_recorded_roles_the_report_has_no_roles_picture() {
    let less = report(&with(|run| run.timeline.clear()), Lang::En);
    assert!(!less.markdown.contains("Roles over time") && !less.markdown.contains("(#roles)"));
    assert!(less.assets.iter().all(|(path, _)| !path.contains("roles")));
}

/// A report describes what was observed, not what a passed lab usually shows.
#[test]
fn different_facts_produce_different_statements() {
    type Change = fn(&mut serde_json::Value);
    let cases: [(&str, Change, &str, &str); 6] = [
        (
            "failover/failover/judge",
            |v| {
                v["lost"] = json!([77]);
                v["lost_count"] = json!(1);
            },
            "no acknowledged write was lost",
            "1 acknowledged write was lost**, by number: 77",
        ),
        (
            "failover/failover/judge",
            |v| v["overlap"] = json!([{"older": {"node": "pg-master"}, "newer": {"node": "pg-slave"}}]),
            "No two nodes acknowledged",
            "Two nodes acknowledged writes at the same time**: pg-master and pg-slave",
        ),
        (
            "failover/failover/stop",
            |v| v["role"] = json!("replica"),
            "At that moment it was the leader",
            "At that moment it was not the leader",
        ),
        ("replication/replication/read", |v| v["rows"] = json!([[9, "other"]]), "the same rows were read", ""),
        (
            "routing/routing/sessions",
            |v| v["rows"] = json!([["127.64.1.11"], ["127.64.1.12"]]),
            "All of them reached",
            "**pg-master**, **pg-slave**",
        ),
        (
            "setup/cluster-ready/cluster",
            |v| v["cluster"]["disagreements"] = json!(["x"]),
            "`pg_stat_replication` agree on this",
            "",
        ),
    ];
    for (scope, change, gone, instead) in cases {
        let other = with(|run| change(&mut run.facts.iter_mut().find(|fact| fact.scope == scope).expect(scope).value));
        let part = |run: &Run| outside_fences(&report(run, Lang::En).markdown).join("\n");
        let (before, after) = (part(&fixture::passed()), part(&other));
        assert!(before.contains(gone), "{scope}: {gone} in\n{before}");
        assert!(!after.contains(gone), "{scope}: {gone} in\n{after}");
        assert!(after.contains(instead), "{scope}: {instead} in\n{after}");
    }
}

#[test]
fn a_log_without_a_leader_does_not_prove_one() {
    let other = with(|run| {
        let log = run.facts.iter_mut().find(|fact| fact.scope == "setup/cluster-ready/log-leader").expect("a log");
        log.value["lines"] = json!(["INFO: waiting for ZooKeeper"]);
    });
    let part = |run: &Run| section(&report(run, Lang::En).markdown, "## Part 1.").to_owned();
    assert!(part(&fixture::passed()).contains("shows how it created the cluster and acquired the leader key"));
    assert!(!part(&other).contains("acquired the leader key"));
}

#[test]
fn stored_advice_is_shown_only_if_it_is_about_the_longest_phase() {
    for (phase, is_shown) in [("proxy_up", true), ("first_ack", false)] {
        let run = with(|run| run.outages[0].dominant = Some(phase.to_owned()));
        assert_eq!(report(&run, Lang::En).markdown.contains("A shorter `inter`"), is_shown, "{phase}");
    }
}

#[test]
fn another_phase_than_the_longest_is_shown_with_its_cause() {
    let cause = text!("старый лидер", "the old leader");
    let run = with(|run| run.outages[0].causes = [("first_ack".to_owned(), cause.clone())].into());
    for lang in [Lang::En, Lang::Ru] {
        assert!(report(&run, lang).markdown.contains(&format!("): {}.", cause.get(lang))));
    }
}
