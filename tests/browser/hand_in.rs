//! `labrun report --format pdf`, with a real browser.

use std::fs;
use std::process::Command;

use crate::fixture;
use crate::support::CommandResult;

pub fn is_printed() {
    let dir = tempfile::tempdir().unwrap();
    fs::write(dir.path().join("run.json"), serde_json::to_vec(&fixture::passed()).unwrap()).unwrap();
    let to = dir.path().join("Отчёт #1, 100%");
    let mut labrun = Command::new(env!("CARGO_BIN_EXE_labrun"));
    labrun.arg("report").arg(dir.path()).args(["--lang", "ru", "--format", "pdf", "--to"]).arg(&to);
    CommandResult::of(labrun.output().unwrap()).ends(0);

    let pdf = String::from_utf8_lossy(&fs::read(to.join("report.pdf")).unwrap()).into_owned();
    let pages = pdf.matches("/Type /Page\n").count();
    // A page with an error of the browser would be only one.
    assert!((8..=12).contains(&pages), "{pages} pages");
    let mut files: Vec<_> = fs::read_dir(&to).unwrap().map(|entry| entry.unwrap().file_name()).collect();
    files.sort();
    assert_eq!(files, [".labrun-report", "README.md", "by-hand.md", "evidence.md", "images", "report.pdf"]);
}
