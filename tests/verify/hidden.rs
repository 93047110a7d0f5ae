//! An instructor's checks on a student's lab.

use std::fs;

use labrun::record::Verdict;

use crate::support::Sandbox;
use crate::verify::run::{LAB, newest, run, verdicts};

fn lab(name: &str) -> String {
    format!("{}/tests/verify/labs/{name}", env!("CARGO_MANIFEST_DIR"))
}

#[test]
#[ignore = "slow"]
fn a_report_for_students_shows_hidden_checks_without_their_expressions() {
    let sandbox = Sandbox::new();
    let args = ["run", &lab("student"), "--checks", &lab("instructor"), "--no-publish", "--name", LAB, "--lang", "ru"];
    let result = sandbox.labrun(&args).ends(1);
    assert!(result.out.contains("points: 2/4"), "{}", result.out);
    let results = run(&sandbox);
    assert_eq!(verdicts(&results), [("table", Verdict::Fail)]);
    let verdicts: Vec<Verdict> = results.parts[0].checks.iter().map(|check| check.verdict).collect();
    assert_eq!(verdicts, [Verdict::Pass, Verdict::Fail]);

    // The lab is in English, whatever the user's language.
    let folder = newest(&sandbox);
    let report = fs::read_to_string(folder.join("report.en.md")).expect("a report in English");
    for part in ["every book has an ISBN", "```text\n5432\n```", "<b>nothing</b>", "graded by hand"] {
        assert!(report.contains(part), "{part} in {report}");
    }
    let secret = |text: &str| text.contains("information_schema") || text.contains("'isbn'");
    for file in [
        "report.en.md",
        "evidence.en.md",
        "by-hand.en.md",
        "report.en.html",
        "report.md",
        "junit.xml",
        "results.tap",
        "summary.md",
    ] {
        assert!(!secret(&fs::read_to_string(folder.join(file)).expect(file)), "{file}");
    }
    for fact in fs::read_dir(folder.join("facts")).expect("facts") {
        assert!(!secret(&fs::read_to_string(fact.expect("a fact").path()).expect("text")));
    }
    sandbox.labrun(&["report", "--complete"]).ends(0);
    assert!(secret(&fs::read_to_string(folder.join("complete/evidence.en.md")).expect("a complete report")));
    sandbox.labrun(&["destroy"]).ends(0);
}
