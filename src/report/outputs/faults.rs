//! The faults of the step `application`, each as a test of its own.

use labrun_lab::model::Lang;
use labrun_lab::results::application::Case;
use labrun_lab::{Text, text};
use labrun_record::application::{assess_case, table};
use labrun_record::assessment::Note;
use labrun_record::{CheckResult, Run, Verdict};

/// One fault with its result.
pub(super) struct FaultTest {
    pub case: Case,
    pub verdict: Verdict,
    /// Why it is no pass, with the remedies.
    pub reason: Option<Text>,
    /// The findings that the lab accepts.
    pub notes: Vec<Text>,
    /// The headings and the cells of its row in the table, without the fault and the findings.
    pub figures: Vec<(Text, Text)>,
}

impl FaultTest {
    /// Its name in labs, with the round if it is a repetition.
    pub fn id(&self) -> String {
        match self.case.round {
            Some(round @ 2..) => format!("{}-{round}", self.case.fault.word()),
            _ => self.case.fault.word().to_owned(),
        }
    }

    /// The figures that it has, in one line.
    pub fn figures_line(&self, lang: Lang) -> String {
        let known = self.figures.iter().filter(|(_, cell)| !cell.get(lang).is_empty());
        let pairs: Vec<Text> = known.map(|(heading, cell)| text!("{heading}: {cell}")).collect();
        Text::join(&pairs, "; ").get(lang).to_owned()
    }
}

/// The faults that this check has tried, or was to try.
pub(super) fn of_check(run: &Run, check: &CheckResult) -> Vec<FaultTest> {
    let is_own = |id: &String| check.steps.iter().any(|step| step.facts.contains(id));
    let mut tests = Vec::new();
    for application in run.facts.iter().filter(|fact| is_own(&fact.id)).filter_map(|fact| fact.application()) {
        let table = table(&application);
        for (case, row) in application.cases.iter().zip(table.rows) {
            let assessment = assess_case(case, &application);
            let mut figures: Vec<(Text, Text)> = table.header.iter().cloned().zip(row.cells).skip(1).collect();
            figures.pop();
            tests.push(FaultTest {
                case: case.clone(),
                verdict: assessment.verdict(),
                reason: assessment.reason(),
                notes: assessment.notes().into_iter().map(Note::into_text).collect(),
                figures,
            });
        }
    }

    // A stored run keeps its verdict, even if today's rules would give another one.
    if check.verdict == Verdict::Pass && !explain(&tests, check) {
        return Vec::new();
    }
    tests
}

/// Whether these faults give the check's verdict. If not, something else has decided it, and the check is a test, too.
pub(super) fn explain(tests: &[FaultTest], check: &CheckResult) -> bool {
    !tests.is_empty() && Verdict::all(tests.iter().map(|test| test.verdict)) == check.verdict
}

#[cfg(test)]
mod tests {
    use super::super::{example, github, junit};
    use super::*;
    use crate::Templates;
    use labrun_lab::model::ApplicationFault;
    use labrun_lab::results::application::{ACTION, Application, Finding, FindingKind, LogLine, ServiceLog};
    use serde_json::json;

    /// Its switchover has failed, and its partition has passed.
    fn run() -> Run {
        let passed = Case {
            took_ms: Some(41_500),
            cluster_back_ms: Some(26_300),
            application_back_ms: Some(26_400),
            is_back: true,
            connections_per_s: Some(17),
            ..Case::new(ApplicationFault::Partition)
        };
        let line = LogLine { text: "ERROR: <read-only> transaction".into(), count: 12 };
        let failed = Case {
            findings: vec![Finding::new(FindingKind::StaysOnStandby, "4 sessions stay".into())],
            logs: vec![ServiceLog { node: "web".into(), lines: vec![line] }],
            ..Case::new(ApplicationFault::Switchover)
        };
        let result = Application { cases: vec![failed, passed], ..Application::default() };
        let fact = json!({
            "id": "f1", "scope": "part/check-fail/faults", "at_ms": 0, "took_ms": 0, "output": "", "value": result,
            "source": labrun_record::Source::Step { action: ACTION.into(), command: None },
        });
        let step = json!({"id": "faults", "action": ACTION, "verdict": "fail", "facts": ["f1"], "title": "Faults", "reason": null, "span_ms": [0, 0]});

        let mut run = example::run();
        run.lab.questions.clear();
        run.lab.title_page = None;
        run.lab.submission = None;
        run.parts.retain(|part| part.verdict == Verdict::Fail);
        run.parts[0].checks[0].uses = ACTION.into();
        run.parts[0].checks[0].steps = vec![serde_json::from_value(step).unwrap()];
        run.facts = vec![serde_json::from_value(fact).unwrap()];
        run
    }

    fn assert_has(text: &str, phrases: &[&str]) {
        for phrase in phrases {
            assert!(text.contains(phrase), "{phrase}: {text}");
        }
        assert!(!text.to_lowercase().contains("points"), "{text}");
    }

    #[test]
    fn junit_has_a_test_for_each_fault_with_its_times_and_its_remedy() {
        let phrases = [
            r#"tests="2" failures="1""#,
            r#"name="partition: silent partition" time="41.500""#,
            "<system-out>cluster back: 26.3 s; application back: 26.4 s; connects/s: 17",
            r#"message="4 sessions stay; close a connection after the error 25006"#,
            "ERROR: &lt;read-only&gt; transaction  [12 times]",
        ];
        assert_has(&junit::junit(&run(), Lang::En), &phrases);
    }

    #[test]
    fn a_check_that_fails_for_another_reason_stays_a_test() {
        let mut run = run();
        run.parts[0].checks[0].verdict = Verdict::InfraError;
        assert_has(&junit::junit(&run, Lang::En), &[r#"tests="3" failures="1" errors="1""#]);
    }

    #[test]
    fn the_summary_and_the_report_have_the_table_the_remedy_and_the_log() {
        let phrases =
            ["| silent partition | 26.3 s | 26.4 s |", "close a connection after", "ERROR: <read-only> transaction"];
        assert_has(&github::summary(&run(), Lang::En), &phrases);

        let report = crate::render(&run(), Lang::En, &Templates::builtin()).unwrap();
        assert!(report.failures.is_empty(), "{:?}", report.failures);
        assert_has(&report.markdown, &phrases);
    }
}
