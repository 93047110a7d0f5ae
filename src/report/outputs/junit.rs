//! JUnit XML: a test suite for each part, and a test case for each check, or for each fault of an application.

use std::fmt::Write;

use super::faults::{self, FaultTest};
use super::{has_points, line};
use crate::application::{log_lines, log_title};
use crate::picture::svg::escape;
use labrun_lab::model::Lang;
use labrun_record::run::PartResult;
use labrun_record::{CheckResult, Run, Verdict};

struct Test {
    class: String,
    name: String,
    took_ms: u64,
    verdict: Verdict,
    reason: String,
    points: Option<(u32, u32)>,
    /// The figures and log lines of a fault.
    output: Vec<String>,
}

/// The run as JUnit XML.
pub fn junit(run: &Run, lang: Lang) -> String {
    let suites: Vec<Vec<Test>> = run.parts.iter().map(|part| tests_of(part, run, lang)).collect();
    let mut xml = String::from("<?xml version=\"1.0\" encoding=\"UTF-8\"?>\n");
    let _ = writeln!(
        xml,
        "<testsuites name=\"{}\" {} time=\"{}\">",
        escape(&format!("{} {}", run.lab.name, run.id)),
        counts(suites.iter().flatten()),
        seconds(run.took_ms)
    );
    for (part, tests) in run.parts.iter().zip(&suites) {
        write_suite(&mut xml, run, part, tests);
    }
    xml.push_str("</testsuites>\n");
    xml
}

fn tests_of(part: &PartResult, run: &Run, lang: Lang) -> Vec<Test> {
    let mut tests = Vec::new();
    for check in &part.checks {
        let class = format!("{}.{}", part.id, check.id);
        // In an assignment, the points belong to the whole check.
        let of_faults = if has_points(run) { Vec::new() } else { faults::of_check(run, check) };
        tests.extend(of_faults.iter().map(|fault| test_of_fault(fault, &class, lang)));
        if faults::explain(&of_faults, check) {
            continue;
        }

        tests.push(Test {
            class,
            name: format!("{}: {}", check.id, line(Some(&check.title), lang)),
            took_ms: took_ms(check),
            verdict: check.verdict,
            reason: line(check.reason.as_ref(), lang),
            points: has_points(run).then_some(check.points),
            output: Vec::new(),
        });
    }
    tests
}

fn test_of_fault(fault: &FaultTest, class: &str, lang: Lang) -> Test {
    let mut output = vec![fault.figures_line(lang)];
    output.extend(fault.notes.iter().map(|note| line(Some(note), lang)));
    for log in &fault.case.logs {
        output.push(log_title(log).get(lang).to_owned());
        output.extend(log_lines(log, lang).lines().map(|line| format!("  {line}")));
    }
    output.retain(|line| !line.is_empty());

    Test {
        class: class.to_owned(),
        name: format!("{}: {}", fault.id(), fault.case.title().get(lang)),
        took_ms: fault.case.took_ms.unwrap_or(0),
        verdict: fault.verdict,
        reason: line(fault.reason.as_ref(), lang),
        points: None,
        output,
    }
}

fn took_ms(check: &CheckResult) -> u64 {
    check.span_ms.1.saturating_sub(check.span_ms.0)
}

fn write_suite(xml: &mut String, run: &Run, part: &PartResult, tests: &[Test]) {
    let _ = writeln!(
        xml,
        "  <testsuite name=\"{}\" {} time=\"{}\" timestamp=\"{}\">",
        escape(&part.id),
        counts(tests),
        seconds(part.checks.iter().map(took_ms).sum()),
        escape(&run.started)
    );
    for test in tests {
        write_test(xml, test);
    }
    xml.push_str("  </testsuite>\n");
}

fn write_test(xml: &mut String, test: &Test) {
    let class = escape(&test.class);
    let name = escape(&test.name);
    let _ = writeln!(xml, "    <testcase classname=\"{class}\" name=\"{name}\" time=\"{}\">", seconds(test.took_ms));
    if let Some((reached, of)) = test.points {
        let _ = writeln!(
            xml,
            "      <properties><property name=\"points\" value=\"{reached}\"/><property name=\"points_of\" value=\"{of}\"/></properties>"
        );
    }

    // GitLab shows only the text of the element, others only the attribute.
    let why = escape(&test.reason);
    let output: Vec<String> = test.output.iter().map(|line| escape(line)).collect();
    let details = [std::slice::from_ref(&why), &output].concat().join("\n");
    let _ = match test.verdict {
        Verdict::Pass if output.is_empty() => Ok(()),
        Verdict::Pass => writeln!(xml, "      <system-out>{}</system-out>", output.join("\n")),
        Verdict::Skipped => writeln!(xml, "      <skipped message=\"{why}\"/>"),
        Verdict::InfraError => writeln!(xml, "      <error type=\"infra_error\" message=\"{why}\">{details}</error>"),
        other => writeln!(xml, "      <failure type=\"{}\" message=\"{why}\">{details}</failure>", other.word()),
    };
    xml.push_str("    </testcase>\n");
}

fn counts<'t>(tests: impl IntoIterator<Item = &'t Test>) -> String {
    let verdicts: Vec<Verdict> = tests.into_iter().map(|test| test.verdict).collect();
    let of = |wanted: &[Verdict]| verdicts.iter().filter(|verdict| wanted.contains(verdict)).count();
    format!(
        "tests=\"{}\" failures=\"{}\" errors=\"{}\" skipped=\"{}\"",
        verdicts.len(),
        of(&[Verdict::Fail, Verdict::Inconclusive]),
        of(&[Verdict::InfraError]),
        of(&[Verdict::Skipped])
    )
}

fn seconds(ms: u64) -> String {
    format!("{}.{:03}", ms / 1000, ms % 1000)
}

#[cfg(test)]
mod tests {
    use super::super::example;
    use super::*;

    #[test]
    fn the_xml_is_well_formed_and_has_an_element_for_every_verdict() {
        let xml = junit(&example::run(), Lang::En);
        let mut reader = quick_xml::Reader::from_str(&xml);
        while !matches!(reader.read_event().expect("well-formed"), quick_xml::events::Event::Eof) {}
        assert!(xml.contains(r#"tests="5" failures="2" errors="1" skipped="1" time="12.340""#), "{xml}");
        for element in [
            r#"<failure type="fail" message="why &lt;fail&gt; &amp; &quot;so&quot; more">why &lt;fail&gt; &amp; &quot;so&quot; more</failure>"#,
            r#"<failure type="inconclusive""#,
            r#"<skipped message="why"#,
            r#"<error type="infra_error""#,
            r#"<testcase classname="part.check-pass" name="check-pass: A title" time="2.500">"#,
        ] {
            assert!(xml.contains(element), "{element} in {xml}");
        }
    }

    #[test]
    fn a_drill_has_no_points() {
        assert!(junit(&example::run(), Lang::En).contains("points"));
        let drill = Run { drill: Some(Default::default()), ..example::run() };
        assert!(!junit(&drill, Lang::En).contains("points"));
    }
}
