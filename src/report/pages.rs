//! Series and comparisons as Markdown and as a picture.

use super::format;
use super::picture::compare::{Bar, Group, draw};
use super::words::Words;
use super::{ReportError, Templates};
use labrun_lab::model::Lang;
use labrun_record::series::{Comparison, Series, Spread, WHOLE, place_of};

/// The labels of these pages.
struct Labels {
    series: &'static str,
    comparison: &'static str,
    passed: &'static str,
    flakes: &'static str,
    check: &'static str,
    path: &'static str,
    phase: &'static str,
    whole: &'static str,
    median: &'static str,
    longest: &'static str,
    setting: &'static str,
    same: &'static str,
    outages: &'static str,
    with_requests: &'static str,
    failed: &'static str,
    no_outages: &'static str,
}

const RU: Labels = Labels {
    series: "Серия",
    comparison: "Сравнение",
    passed: "пройдено",
    flakes: "не прошло",
    check: "Проверка",
    path: "Путь",
    phase: "Фаза",
    whole: "весь простой",
    median: "медиана",
    longest: "наибольшее",
    setting: "Настройка",
    same: "Настройки одинаковы.",
    outages: "Время без записи, медиана каждой фазы",
    with_requests: "Время без успешных операций, медиана каждой фазы",
    failed: "Не прошли",
    no_outages: "Перерывы не измерялись.",
};

const EN: Labels = Labels {
    series: "Series",
    comparison: "Comparison",
    passed: "passed",
    flakes: "did not pass",
    check: "Check",
    path: "Path",
    phase: "Phase",
    whole: "whole outage",
    median: "median",
    longest: "max",
    setting: "Setting",
    same: "The settings are the same.",
    outages: "Time without writes, median of each phase",
    with_requests: "Time without a successful operation, median of each phase",
    failed: "Did not pass",
    no_outages: "No outage was measured.",
};

fn labels(lang: Lang) -> &'static Labels {
    if lang == Lang::Ru { &RU } else { &EN }
}

/// A series as Markdown.
pub fn series(series: &Series, templates: &Templates, lang: Lang) -> Result<String, ReportError> {
    let (labels, words) = (labels(lang), templates.words(lang)?);
    let mut page = format!(
        "# {} {}: {} {} / {}, {} {} %\n\n",
        labels.series,
        series.name,
        labels.passed,
        series.passed,
        series.runs.len(),
        labels.flakes,
        series.flake_percent()
    );
    if series.figures.is_empty() {
        page.push_str(&format!("{}\n", labels.no_outages));
    } else {
        page.push_str(&format!(
            "| {} | {} | {} | n | min | {} | p95 | {} |\n| --- | --- | --- | --- | --- | --- | --- | --- |\n",
            labels.check, labels.path, labels.phase, labels.median, labels.longest
        ));
    }
    for figure in &series.figures {
        let Spread { count, min, median, p95, max } = figure.spread;
        let times = [min, median, p95, max].map(|ms| format::millis(ms, lang)).join(" | ");
        let (path, phase) = (words.path(&figure.of.path), phase(&figure.of.phase, &words, labels));
        page.push_str(&format!("| {} | {path} | {phase} | {count} | {times} |\n", figure.of.check));
    }
    let failed: Vec<String> = series
        .runs
        .iter()
        .filter_map(|run| Some(format!("- {} {}: {}\n", run.id, run.verdict.word(), run.reason.as_ref()?)))
        .collect();
    if !failed.is_empty() {
        page.push_str(&format!("\n{}:\n\n{}", labels.failed, failed.concat()));
    }
    Ok(page)
}

/// A comparison as Markdown; its picture is `picture`.
pub fn comparison(seen: &Comparison, templates: &Templates, lang: Lang, picture: &str) -> Result<String, ReportError> {
    let (labels, words) = (labels(lang), templates.words(lang)?);
    let [a, b] = &seen.names;
    let mut page = format!("# {}: {a}, {b}\n\n", labels.comparison);
    if !seen.rows.is_empty() {
        page.push_str(&format!("![{}]({picture})\n\n", picture_title(seen, lang)));
    }
    page.push_str(&format!("| | {a} | {b} |\n| --- | --- | --- |\n"));
    let [(passed_a, of_a), (passed_b, of_b)] = seen.passed;
    page.push_str(&format!("| {} | {passed_a} / {of_a} | {passed_b} / {of_b} |\n", labels.passed));
    for (name, each) in &seen.differences {
        let [one, other] = each.each_ref().map(|value| value.as_deref().unwrap_or("—"));
        page.push_str(&format!("| {}: {name} | {one} | {other} |\n", labels.setting));
    }
    if seen.differences.is_empty() {
        page.push_str(&format!("\n{}\n", labels.same));
    }
    if seen.rows.is_empty() {
        return Ok(format!("{page}\n{}\n", labels.no_outages));
    }
    // The whole outages first: most readers need only these.
    for whole in [true, false] {
        page.push_str(&format!(
            "\n| {} | {} | {} | {a}: {} (min – {}) | {b}: {} (min – {}) |\n| --- | --- | --- | --- | --- |\n",
            labels.check, labels.path, labels.phase, labels.median, labels.longest, labels.median, labels.longest
        ));
        for row in seen.rows.iter().filter(|row| (row.of.phase == WHOLE) == whole) {
            let [one, other] = row.spreads.map(|spread| spread.map_or("—".to_owned(), |spread| range(&spread, lang)));
            let (path, phase) = (words.path(&row.of.path), phase(&row.of.phase, &words, labels));
            page.push_str(&format!("| {} | {path} | {phase} | {one} | {other} |\n", row.of.check));
        }
    }
    Ok(page)
}

fn picture_title(seen: &Comparison, lang: Lang) -> &'static str {
    let has_requests = seen.rows.iter().any(|row| row.of.path == labrun_lab::model::WorkloadStart::HTTP_PATH);
    if has_requests { labels(lang).with_requests } else { labels(lang).outages }
}

/// `6.2 s (5.9 s – 6.4 s)`.
fn range(spread: &Spread, lang: Lang) -> String {
    let [median, min, max] = [spread.median, spread.min, spread.max].map(|ms| format::millis(ms, lang));
    if spread.count == 1 { median } else { format!("{median} ({min} – {max})") }
}

fn phase<'a>(name: &'a str, words: &'a Words, labels: &'a Labels) -> &'a str {
    if name == WHOLE { labels.whole } else { words.phase(name) }
}

/// The picture of a comparison, as a file with its stylesheet.
pub fn comparison_picture(seen: &Comparison, templates: &Templates, lang: Lang) -> Result<String, ReportError> {
    let words = templates.words(lang)?;
    let mut groups: Vec<(&str, &str)> = Vec::new();
    for row in &seen.rows {
        let key = (row.of.check.as_str(), row.of.path.as_str());
        if !groups.contains(&key) {
            groups.push(key);
        }
    }
    let groups: Vec<Group> = groups
        .into_iter()
        .map(|(check, path)| Group {
            title: format!("{check} · {}", words.path(path)),
            bars: (0..2).filter_map(|side| bar(seen, side, (check, path), &words, lang)).collect(),
        })
        .collect();
    let css = templates.get("report/picture.css").unwrap_or_default();
    Ok(draw(picture_title(seen, lang), &legend(seen, &words), &groups, lang).file(css))
}

/// The phases that take any time, in their order, each with its words.
fn legend(seen: &Comparison, words: &Words) -> Vec<(String, String)> {
    let rows = seen.rows.iter().filter(|row| row.of.phase != WHOLE);
    let visible = rows.filter(|row| row.spreads.iter().flatten().any(|spread| spread.median > 0));
    let mut phases: Vec<&str> = visible.map(|row| row.of.phase.as_str()).collect();
    phases.sort_by_key(|phase| place_of(phase));
    phases.dedup();
    phases.into_iter().map(|phase| (phase.to_owned(), words.phase(phase).to_owned())).collect()
}

fn bar(seen: &Comparison, side: usize, of: (&str, &str), words: &Words, lang: Lang) -> Option<Bar> {
    let rows = || seen.rows.iter().filter(|row| (row.of.check.as_str(), row.of.path.as_str()) == of);
    let whole = rows().find(|row| row.of.phase == WHOLE)?.spreads[side]?;
    let phases = rows().filter(|row| row.of.phase != WHOLE).filter_map(|row| {
        let ms = row.spreads[side]?.median;
        let tip = format!("{} · {}", words.phase(&row.of.phase), format::millis(ms, lang));
        Some((row.of.phase.clone(), tip, ms))
    });
    Some(Bar {
        name: seen.names[side].clone(),
        phases: phases.collect(),
        range: (whole.min, whole.max),
        words: range(&whole, lang),
    })
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use super::*;
    use labrun_record::Verdict;
    use labrun_record::series::{Figure, Measure, RunLine, SERIES_FORMAT, compare};

    fn series_of(name: &str, rise: &str, phases: &[(&str, u64)]) -> Series {
        let figure = |(phase, ms): &(&str, u64)| Figure {
            of: Measure { check: "failover/failover".into(), path: "proxy".into(), phase: (*phase).to_owned() },
            spread: Spread { count: 2, min: ms - 50, median: *ms, p95: ms + 100, max: ms + 100 },
        };
        let run = |id: &str, verdict, reason: Option<&str>| RunLine {
            id: id.to_owned(),
            verdict,
            reason: reason.map(str::to_owned),
            took_ms: 9_000,
        };
        Series {
            format: SERIES_FORMAT.to_owned(),
            name: name.to_owned(),
            settings: BTreeMap::from([("rise".to_owned(), rise.to_owned())]),
            runs: vec![run("r1", Verdict::Pass, None), run("r2", Verdict::Fail, Some("failover: lost = [7]"))],
            passed: 1,
            figures: phases.iter().map(figure).collect(),
        }
    }

    #[test]
    fn a_series_is_a_table_with_the_runs_that_did_not_pass() {
        let page =
            series(&series_of("s", "2", &[("proxy_up", 5_000), (WHOLE, 6_000)]), &Templates::builtin(), Lang::En);
        insta::assert_snapshot!(page.unwrap().replace(format::NBSP, " "), @r"
        # Series s: passed 1 / 2, did not pass 50 %

        | Check | Path | Phase | n | min | median | p95 | max |
        | --- | --- | --- | --- | --- | --- | --- | --- |
        | failover/failover | through HAProxy | waiting for HAProxy checks | 2 | 5 s | 5 s | 5.1 s | 5.1 s |
        | failover/failover | through HAProxy | whole outage | 2 | 6 s | 6 s | 6.1 s | 6.1 s |

        Did not pass:

        - r2 fail: failover: lost = [7]
        ");
    }

    #[test]
    fn a_comparison_is_a_table_and_a_picture_of_both() {
        let (a, b) = (
            series_of("labrun-agent", "2", &[("proxy_up", 5_000), (WHOLE, 6_000)]),
            series_of("Patroni", "1", &[(WHOLE, 9_000)]),
        );
        let seen = compare(&a, &b);
        let page = comparison(&seen, &Templates::builtin(), Lang::En, "c.svg").unwrap().replace(format::NBSP, " ");
        for line in ["| Setting: rise | 2 | 1 |", "| passed | 1 / 2 | 1 / 2 |"] {
            assert!(page.contains(line), "{page}");
        }
        assert!(page.contains("| whole outage | 6 s (6 s – 6.1 s) | 9 s (9 s – 9.1 s) |"), "{page}");
        assert!(page.contains("| waiting for HAProxy checks | 5 s (5 s – 5.1 s) | — |"), "{page}");
        let picture = comparison_picture(&seen, &Templates::builtin(), Lang::En).unwrap();
        assert!(
            picture.contains("labrun-agent") && picture.contains("Patroni") && picture.contains("lr-phase-proxy_up")
        );
        assert!(picture.contains(">waiting for HAProxy checks</text>"), "the legend");
    }
}
