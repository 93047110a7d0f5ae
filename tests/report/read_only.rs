//! What is done with a run whose folder cannot be written to.

use std::fs;
use std::path::Path;
use std::process::{Command, Output};

use super::fixture;

/// A run's folder in which no report can be written. Permissions do not keep root out: a file stands where a folder is needed.
fn read_only_run() -> tempfile::TempDir {
    let dir = tempfile::tempdir().expect("a folder");
    let run = serde_json::to_vec(&fixture::passed()).expect("JSON");
    fs::write(dir.path().join("run.json"), run).expect("written");
    for name in ["images", "facts", "project"] {
        fs::write(dir.path().join(name), "").expect("written");
    }
    dir
}

fn labrun(args: &[&str], dir: &Path) -> (Option<i32>, String, String) {
    let mut command = Command::new(env!("CARGO_BIN_EXE_labrun"));
    let output: Output = command.args(args).current_dir(dir).env("NO_COLOR", "1").output().expect("labrun runs");
    let text = |bytes| String::from_utf8(bytes).expect("UTF-8");
    (output.status.code(), text(output.stdout), text(output.stderr))
}

#[test]
fn a_format_that_is_only_printed_needs_no_writable_folder() {
    let run = read_only_run();
    for (format, begins) in [("tap", "TAP version"), ("junit", "<?xml"), ("github", "#")] {
        let (code, out, err) = labrun(&["report", "./", "--format", format], run.path());
        assert_eq!(code, Some(0), "{format}: {err}");
        assert!(out.starts_with(begins), "{format}: {out}");
        assert_eq!(err, "", "{format}");
    }
}

#[test]
fn a_format_that_is_only_printed_writes_no_report() {
    let dir = tempfile::tempdir().expect("a folder");
    fs::write(dir.path().join("run.json"), serde_json::to_vec(&fixture::passed()).expect("JSON")).expect("written");
    for format in ["tap", "junit", "github", "gradescope", "prairielearn"] {
        let (code, _, err) = labrun(&["report", "./", "--format", format], dir.path());
        assert_eq!(code, Some(0), "{format}: {err}");
        assert_eq!(fs::read_dir(dir.path()).expect("listed").count(), 1, "{format}");
    }
}

#[test]
fn a_report_that_cannot_be_written_says_what_to_do() {
    let run = read_only_run();
    let (code, out, err) = labrun(&["report", "./"], run.path());
    assert_eq!((code, out.as_str()), (Some(4), ""), "{err}");
    for part in ["LR0603", "cannot write", "labrun report FOLDER", "--format tap"] {
        assert!(err.contains(part), "{part} in {err}");
    }
}

#[test]
fn a_comparison_is_printed_where_its_files_cannot_be_written() {
    let run = read_only_run();
    fs::write(run.path().join("output"), "").expect("written");
    let (code, out, err) = labrun(&["compare", "./", "./run.json", "--lang", "en"], run.path());
    assert_eq!(code, Some(0), "{err}");
    assert!(out.contains("The settings are the same."), "{out}");
    assert!(err.contains("--to DIR"), "{err}");
    let (code, out, err) = labrun(&["compare", "./", "./run.json", "--to", "output/here"], run.path());
    assert_eq!(code, Some(4), "what was asked for was not written: {err}");
    assert!(!out.is_empty() && err.contains("LR0603"), "{err}");
}
