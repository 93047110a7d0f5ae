//! What `labrun grade` does if the machine lacks something.

use std::fs;
use std::path::Path;

use crate::command_result::CommandResult;
use crate::grade::course::{reference, write_files};
use crate::grade::{command, grade, marks};

/// Grades as if Docker were stopped.
fn without_engine(submissions: &Path, to: &Path, options: &[&str]) -> CommandResult {
    let socket = format!("unix://{}", to.join("stopped.sock").display());
    CommandResult::of(command(submissions, to, options).env("DOCKER_HOST", socket).output().unwrap())
}

#[test]
fn without_an_engine_no_project_gets_a_mark() {
    let (dir, to) = (tempfile::tempdir().unwrap(), tempfile::tempdir().unwrap());
    write_files(&dir.path().join("anna"), &reference());
    let error = without_engine(dir.path(), to.path(), &[]).ends(4).err;
    assert!(error.contains("LR0904") && error.contains("--backend local"), "{error}");
    assert!(!to.path().join("marks.csv").exists() && !to.path().join("anna/result.json").exists());
}

#[test]
fn what_starts_no_container_needs_no_engine() {
    let (dir, to) = (tempfile::tempdir().unwrap(), tempfile::tempdir().unwrap());
    write_files(&dir.path().join("anna"), &reference());
    without_engine(dir.path(), &to.path().join("files"), &["--lint-only"]).ends(0);

    // A submission without a project is decided by its files.
    let empty = tempfile::tempdir().unwrap();
    write_files(&empty.path().join("bo"), &vec![("README.md".to_owned(), "later".to_owned())]);
    without_engine(empty.path(), &to.path().join("empty"), &[]).ends(3);
    assert_eq!(marks(&to.path().join("empty"))[0]["status"], "open");
}

#[test]
fn a_result_that_cannot_be_written_gets_the_advice_of_grade() {
    let (dir, to) = (tempfile::tempdir().unwrap(), tempfile::tempdir().unwrap());
    write_files(&dir.path().join("anna"), &reference());
    fs::create_dir_all(to.path().join("marks.csv/in-the-way")).unwrap();
    let error = grade(dir.path(), to.path(), &["--lint-only"]).ends(4).err;
    assert!(error.contains("--to DIR") && !error.contains("labrun report"), "{error}");
}
