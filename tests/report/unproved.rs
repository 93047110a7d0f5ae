//! Reports of runs that failed, were inconclusive, skipped or interrupted, or had an infrastructure error. They show
//! the reason and make no statement about anything that was not observed.

use std::collections::BTreeSet;

use labrun::lab::model::Lang;
use labrun::record::{Run, Verdict};

use super::read::{section, statements};
use super::{LANGS, ended, fixture, report};

/// The verdict's symbol and label.
fn badge(verdict: Verdict, lang: Lang) -> &'static str {
    match (verdict, lang) {
        (Verdict::Pass, Lang::En) => "**✓ passed**",
        (Verdict::Fail, Lang::En) => "**✗ failed**",
        (Verdict::Inconclusive, Lang::En) => "**? inconclusive**",
        (Verdict::Skipped, Lang::En) => "**– skipped**",
        (Verdict::InfraError, Lang::En) => "**! infrastructure error**",
        (Verdict::Pass, Lang::Ru) => "**✓ пройдено**",
        (Verdict::Fail, Lang::Ru) => "**✗ не пройдено**",
        (Verdict::Inconclusive, Lang::Ru) => "**? не определено**",
        (Verdict::Skipped, Lang::Ru) => "**– пропущено**",
        (Verdict::InfraError, Lang::Ru) => "**! сбой инфраструктуры**",
    }
}

fn part_heading(place: usize, lang: Lang) -> String {
    let word = if lang == Lang::Ru { "Часть" } else { "Part" };
    format!("## {word} {}.", place + 1)
}

#[test]
fn the_result_and_every_part_that_did_not_pass_show_their_verdict() {
    for (name, run) in ended::all() {
        for lang in LANGS {
            let markdown = report(&run, lang).markdown;
            let outcome = section(&markdown, if lang == Lang::Ru { "## Итог" } else { "## Result" });
            let first = outcome.lines().nth(2).expect("a line");
            assert!(first.replace("\\!", "!").starts_with(badge(run.verdict, lang)), "{name}: {first}");
            for (place, part) in run.parts.iter().enumerate().filter(|(_, part)| part.verdict != Verdict::Skipped) {
                let text = section(&markdown, &part_heading(place, lang)).replace("\\!", "!");
                let has_badge = text.lines().nth(2).is_some_and(|line| line.starts_with(badge(part.verdict, lang)));
                assert_eq!(has_badge, part.verdict != Verdict::Pass, "{name}: {text}");
                if let Some(reason) = &part.reason {
                    let words = reason.get(lang).replace(['`', '[', ']', '='], "");
                    let plain = text.replace(['\\', '`', '[', ']', '='], "");
                    assert!(plain.contains(&format!("> {words}")), "{name}: {words} in {text}");
                }
            }
        }
    }
}

#[test]
fn each_verdict_has_its_colour_on_the_page() {
    let classes = ["v-pass", "v-fail", "v-inconclusive", "v-skipped", "v-infra"];
    let ends = [("passed", fixture::passed()), ("failed", ended::failed()), ("infra", ended::infra_error())];
    let of = |run: &Run| {
        let html = report(run, Lang::En).html;
        classes.map(|class| html.contains(&format!("<strong class=\"v {class}\">")))
    };
    let [passed, failed, infra] = ends.map(|(_, run)| of(&run));
    assert_eq!(passed, [true, false, false, false, false]);
    assert_eq!(failed, [true, true, false, false, false]);
    assert_eq!(infra, [true, false, false, false, true]);
    assert!(of(&ended::inconclusive())[2]);
}

#[test]
fn only_a_passed_part_states_what_it_proves() {
    for (name, run) in ended::all() {
        for lang in LANGS {
            let (conclusion, should) = match lang {
                Lang::Ru => ("## Вывод", "**Не доказано:**"),
                Lang::En => ("## Conclusion", "**Not proved:**"),
            };
            let markdown = report(&run, lang).markdown;
            for (place, part) in run.parts.iter().enumerate().filter(|(_, part)| part.verdict != Verdict::Skipped) {
                let text = section(&markdown, &part_heading(place, lang));
                let passed = part.verdict == Verdict::Pass;
                assert_eq!(text.contains(should), !passed, "{name}: {text}");
                let proves = part.checks[0].proves.get(lang).trim();
                let row = section(&markdown, conclusion).lines().nth(place + 2).expect("a line");
                assert_eq!(row.contains(&proves[..20.min(proves.floor_char_boundary(20))]), passed, "{name}: {row}");
            }
        }
    }
}

/// If a statement of the complete run's report needs a fact that this run does not have, this report omits the statement.
#[test]
fn a_report_makes_no_statement_about_steps_that_did_not_run() {
    for (name, run) in ended::all() {
        for lang in LANGS {
            let facts: BTreeSet<&str> = run.facts.iter().map(|fact| fact.id.as_str()).collect();
            let markdown = report(&run, lang).markdown;
            for result in statements(&report(&fixture::passed(), lang).markdown) {
                if !result.facts.iter().all(|fact| facts.contains(fact.as_str())) {
                    assert!(!markdown.contains(&result.text), "{name}: {}", result.text);
                }
            }
        }
    }
}

#[test]
fn a_failed_run_shows_where_it_stopped_and_the_collected_evidence() {
    for (lang, stopped, gathered) in [
        (Lang::En, "#### Where the check stopped", "[Collected for the diagnosis:](#facts) [F900](#f900)"),
        (Lang::Ru, "#### Где проверка остановилась", "[Что собрано для разбора:](#facts) [F900](#f900)"),
    ] {
        let markdown = report(&ended::failed(), lang).markdown;
        let part = section(&markdown, &part_heading(3, lang));
        assert!(part.contains(stopped) && part.contains(gathered), "{part}");
        assert!(markdown.contains("not healthy enough for the leader race"), "the evidence itself is in the appendix");
    }
}

#[test]
fn a_failed_failover_names_no_new_leader_and_no_outage() {
    for run in [ended::failed(), ended::inconclusive(), ended::infra_error()] {
        let markdown = report(&run, Lang::En).markdown;
        for claim in [
            "The new leader is",
            "It acquired the leader key",
            "**no acknowledged write was lost**",
            "Writes unavailable",
            "accepted it. Both rows",
        ] {
            assert!(!markdown.contains(claim), "{claim}");
        }
    }
}

#[test]
fn lost_writes_are_listed_by_number() {
    let markdown = report(&ended::lossy(), Lang::En).markdown;
    assert!(markdown.contains("1 acknowledged write was lost**, by number: 77"), "{markdown}");
    assert!(!markdown.contains("no acknowledged write was lost"));
    assert!(markdown.contains("| Acknowledged writes lost | 1 of 405 |"), "{markdown}");
    let markdown = report(&ended::lossy(), Lang::Ru).markdown;
    assert!(markdown.contains("Потеряна 1 подтверждённая запись**, номера: 77"), "{markdown}");
}

#[test]
fn an_infrastructure_error_costs_no_points() {
    let markdown = report(&ended::infra_error(), Lang::En).markdown;
    let part = section(&markdown, &part_heading(3, Lang::En));
    assert!(part.contains("points: 0 of 0"), "{part}");
    assert!(section(&markdown, "## Result").contains("points: 3 of 4"));
}

#[test]
fn an_interrupted_run_is_marked_in_the_result() {
    for (run, words) in [
        (ended::interrupted(), "> the verification was interrupted"),
        (ended::not_begun(), "> the verification was interrupted"),
    ] {
        let markdown = report(&run, Lang::En).markdown;
        assert!(section(&markdown, "## Result").contains(words));
    }
}

#[test]
fn parts_that_the_run_did_not_record_are_shown_as_not_reached() {
    let mut run: Run = fixture::passed();
    run.parts.truncate(2);
    for (lang, words) in [(Lang::En, "Parts that were not run: 3 ("), (Lang::Ru, "Не выполнялись части: 3 (")]
    {
        let markdown = report(&run, lang).markdown;
        assert!(markdown.contains(words) && (2..5).all(|place| !markdown.contains(&part_heading(place, lang))));
    }
}

/// The author's description of a part is shown as its goal, not as something that happened.
#[test]
fn a_part_that_did_not_pass_shows_its_description_as_a_goal() {
    let markdown = report(&ended::failed(), Lang::En).markdown;
    assert!(section(&markdown, &part_heading(3, Lang::En)).contains("**Task.** While two clients"));
}

#[test]
fn a_report_has_no_mistakes_and_no_empty_tables_or_sections_wherever_the_run_ends() {
    for (name, run) in ended::all() {
        for lang in LANGS {
            let made = report(&run, lang);
            assert!(made.failures.is_empty(), "{name}: {:?}", made.failures);
            let lines: Vec<&str> = made.markdown.lines().filter(|line| !line.is_empty()).collect();
            let is_empty = |pair: &&[&str]| {
                (pair[0].starts_with("| ---") && !pair[1].starts_with('|'))
                    || (pair[0].starts_with("#### ") && (pair[1].starts_with("#### ") || pair[1].starts_with("## ")))
            };
            assert_eq!(lines.windows(2).find(is_empty), None, "{name}");
        }
    }
}

#[test]
fn a_failed_run_begins_with_its_diagnosis_and_has_it_once() {
    let mut run = ended::failed();
    let diagnosis =
        serde_json::json!({"summary": "the standby cannot log in", "quotes": [], "places": [], "origin": "node"});
    run.parts[3].checks[0].diagnosis = serde_json::from_value(diagnosis).unwrap();
    let markdown = report(&run, Lang::En).markdown;
    assert!(super::read::section(&markdown, "## Result").contains("the standby cannot log in"), "{markdown}");
    assert_eq!(markdown.matches("the standby cannot log in").count(), 1);
}
