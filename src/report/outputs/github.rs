//! The summary for a GitHub job, written to `$GITHUB_STEP_SUMMARY`.

use std::fs::OpenOptions;
use std::io::Write;
use std::path::Path;

use super::faults::{self, FaultTest};
use super::{checks, has_points, line};
use crate::application::{is_of_application, remarks_and_logs};
use crate::survival::capitalized;
use crate::words::sign;
use crate::{format, markdown};
use labrun_lab::model::Lang;
use labrun_lab::text;
use labrun_record::outage::words;
use labrun_record::{Run, caveats};

/// The environment variable with the path of the file.
pub const VARIABLE: &str = "GITHUB_STEP_SUMMARY";

/// The run as Markdown for the page of a job.
pub fn summary(run: &Run, lang: Lang) -> String {
    let (part, check, took, points) = match lang {
        Lang::Ru => ("Часть", "Проверка", "Заняла", "Баллы"),
        Lang::En => ("Part", "Check", "Took", "Points"),
    };
    let if_graded = |text: String| if has_points(run) { text } else { String::new() };
    let (reached, of) = run.points;
    let total = if_graded(format!(" · {reached}/{of}"));
    let (column, rule) = (if_graded(format!(" {points} |")), if_graded(" --- |".to_owned()));
    let mut text = format!(
        "### {} {}: {} {}{total}\n\n| | {part} | {check} | {took} |{column}\n| --- | --- | --- | --- |{rule}\n",
        cell(&run.lab.name),
        run.id,
        sign(run.verdict),
        run.verdict.word()
    );
    let mut tables = String::new();
    for (part, check) in checks(run) {
        let of_faults = faults::of_check(run, check);
        tables += &table_of_faults(&of_faults, lang);
        let why = line(check.reason.as_ref().filter(|_| !faults::explain(&of_faults, check)), lang);
        let why = if why.is_empty() { String::new() } else { format!(": {}", cell(&why)) };
        let took = format::millis(check.span_ms.1.saturating_sub(check.span_ms.0), lang);
        let (reached, of) = check.points;
        let points = if_graded(format!(" {reached}/{of} |"));
        text.push_str(&format!("| {} | {part} | {}{why} | {took} |{points}\n", sign(check.verdict), cell(&check.id)));
    }
    text += &tables;
    if is_of_application(run) {
        let notes = run.notes.iter().chain(&caveats::of(run)).map(|note| line(Some(note), lang)).collect::<Vec<_>>();
        text.extend(notes.iter().map(|note| format!("\n> {}\n", markdown::with_code_spans(note))));
    }

    let outages = words::of_run(run, lang);
    if !outages.is_empty() {
        text.push_str(&format!("\n```text\n{}\n```\n", outages.join("\n").replace("```", "'''")));
    }
    text
}

/// A row for each fault of an application, and then why each one has not passed.
fn table_of_faults(tests: &[FaultTest], lang: Lang) -> String {
    let Some(first) = tests.first() else { return String::new() };
    let mut header = vec![String::new(), capitalized(text!("сбой", "fault").get(lang))];
    header.extend(first.figures.iter().map(|(heading, _)| capitalized(heading.get(lang))));
    let mut text = format!("\n| {} |\n|{}\n", header.join(" | "), " --- |".repeat(header.len()));
    for test in tests {
        let mut cells = vec![sign(test.verdict).to_owned(), cell(test.case.title().get(lang))];
        cells.extend(test.figures.iter().map(|(_, figure)| cell(figure.get(lang))));
        text += &format!("| {} |\n", cells.join(" | "));
    }

    for test in tests {
        let Some(reason) = &test.reason else { continue };
        text += &format!("\n**{}**\n\n", capitalized(test.case.title().get(lang)));
        text += &remarks_and_logs(&test.case, std::slice::from_ref(reason), lang);
    }
    text
}

/// Escapes text for a table cell.
fn cell(text: &str) -> String {
    text.replace('\\', "\\\\").replace('|', "\\|").replace('<', "&lt;").replace('`', "\\`")
}

/// Appends the summary to the file that GitHub's runner provides.
pub fn append(path: &Path, run: &Run, lang: Lang) -> std::io::Result<()> {
    let mut file = OpenOptions::new().create(true).append(true).open(path)?;
    file.write_all(format!("{}\n", summary(run, lang)).as_bytes())
}

#[cfg(test)]
mod tests {
    use super::super::example;
    use super::*;
    use labrun_record::outage::testing::outage;

    #[test]
    fn every_check_is_a_row_and_existing_content_is_kept() {
        let mut run = example::run();
        run.outages = vec![outage((0, 6_200), Some(10), &[]), outage((0, 80), None, &[])];
        let text = summary(&run, Lang::En);
        assert_eq!(text.matches("unavailable").count(), 1, "a workload without a fault has no outage: {text}");
        assert!(text.contains("the longest pause between writes"), "{text}");
        assert!(text.contains("| part | check-fail: why &lt;fail> & \"so\" more |"), "{text}");
        assert!(text.contains("writes through HAProxy were unavailable for 6.2 s"), "{text}");
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join("summary.md");
        std::fs::write(&path, "before\n").unwrap();
        append(&path, &run, Lang::En).unwrap();
        assert!(std::fs::read_to_string(&path).unwrap().starts_with("before\n### ha-postgres"));
    }

    #[test]
    fn a_drill_has_no_points() {
        let text = summary(&example::run(), Lang::En);
        assert!(
            text.contains(" · 1/4\n") && text.contains("| Took | Points |\n") && text.contains("| 1/1 |\n"),
            "{text}"
        );
        let text = summary(&Run { drill: Some(Default::default()), ..example::run() }, Lang::En);
        assert!(!text.contains("Points") && !text.contains('/'), "{text}");
        assert!(text.lines().skip(2).all(|row| row.matches('|').count() == 5), "{text}");
    }
}
