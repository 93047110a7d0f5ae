//! The instructor decides on `overview.html`, which is opened as a file.

use std::fs;
use std::path::Path;
use std::process::Command;

use serde_json::{Value, json};

use super::devtools::Browser;
use crate::support::CommandResult;

const HOSTILE: &str = "</script><script>document.title = 'run'</script>";

/// The stored result of a student with one check of two points.
fn result(student: &str, kind: &str) -> Value {
    let (verdict, reached) = if kind == "doubtful" { ("pass", 2) } else { ("fail", 0) };
    let points = json!({"reached": reached, "of": 2});
    let check = json!({
        "id": "task", "title": "Task", "verdict": verdict, "reason": HOSTILE, "hint": null, "points": points,
        "hidden": false, "cause": {"kind": kind, "title": "A cause"},
        "work": {"place": "solution.sql:1", "text": HOSTILE, "errors": [], "is_visible": true},
    });
    json!({
        "format": "labrun-result/v1", "folder": student, "student": student, "identity": {"system": "name"},
        "upload": student, "late": false, "status": "graded", "points": points, "project": "", "attention": [],
        "notes": [], "details": [], "mistakes": [], "checks": [check], "answers": [], "outages": [], "attempts": [],
        "basis": {"files": "", "checks": "", "rules": "", "place": "containers"},
    })
}

/// Writes the pages again, and returns the marks.
fn publish(marks: &Path) -> Value {
    let mut labrun = Command::new(env!("CARGO_BIN_EXE_labrun"));
    labrun.args(["grade", "--lang", "en", "--json", "--merge"]).arg(marks).arg("--to").arg(marks);
    let printed: Value = serde_json::from_str(&CommandResult::of(labrun.output().unwrap()).ends(0).out).unwrap();
    printed["results"].as_array().unwrap().iter().map(|result| result["points"]["reached"].clone()).collect()
}

pub fn saves_decisions(program: &Path) {
    let dir = tempfile::tempdir().unwrap();
    let marks = dir.path().join("marks");
    let outcomes =
        [result("anna", "wrong"), result("boris", "wrong"), result("vera", "doubtful"), result("yuri", "not_run")];
    for outcome in &outcomes {
        let folder = marks.join(outcome["folder"].as_str().unwrap());
        fs::create_dir_all(&folder).unwrap();
        fs::write(folder.join("result.json"), outcome.to_string()).unwrap();
    }
    let all = json!({
        "format": "labrun-marks/v1", "lab": "Lab", "maximum": 2, "outcomes": outcomes,
        "all": ["anna", "boris", "vera", "yuri"], "ignored": [], "not_in_sheet": [], "without": [], "same_run": [],
    });
    fs::write(marks.join("marks.json"), all.to_string()).unwrap();
    let earlier = "student;item;points;maximum;comment;answer;note;folder;version\nyuri;adjustment;1;;\"поздно; но \"\"да\"\"\"\n";
    fs::write(marks.join("points.csv"), earlier).unwrap();
    assert_eq!(publish(&marks), json!([0, 0, 2, 1]));

    let mut browser = Browser::start(program);
    browser.download_to(dir.path());
    browser.open(&format!("file://{}", marks.join("overview.html").display()), (1100, 900));
    browser.click("all");
    browser.click_on("document.querySelector('[name=comment]')");
    browser.type_text("верно; \"почти\"");
    browser.click_on("document.querySelector('.members summary')");
    browser.click_on("document.querySelectorAll('.members [value=\"50%\"]')[1]");
    browser.click_on("document.querySelectorAll('.group')[2].querySelector('[value=\"0\"]')");
    browser.until("document.querySelector('#unsaved').innerText === 'Unsaved decisions: 3'");
    browser.click("Save points.csv");
    let saved = dir.path().join("points.csv");
    crate::support::until("points.csv is saved", || saved.exists());

    fs::rename(saved, marks.join("points.csv")).unwrap();
    assert_eq!(publish(&marks), json!([2, 1, 0, 1]));
    let feedback = |student: &str| fs::read_to_string(marks.join(student).join("feedback.html")).unwrap();
    assert!(feedback("anna").contains(">accepted<") && feedback("anna").contains("верно; &quot;почти&quot;"));
    assert!(feedback("yuri").contains("поздно; но &quot;да&quot;"));
    assert_eq!(browser.value("document.title"), "Results of the course");
    assert_eq!(browser.errors, Vec::<String>::new());
}
