//! `labrun grade`, as an instructor uses it.

mod answers;
mod course;
mod files;
mod labs;
mod local;
mod obstacles;
mod sheets;

use std::path::Path;
use std::process::{Command, Stdio};

use serde_json::Value;

use crate::command_result::CommandResult;

/// Runs `labrun grade` without the variables of a CI job, which select a part of the submissions.
fn grade(submissions: &Path, to: &Path, options: &[&str]) -> CommandResult {
    CommandResult::of(command(submissions, to, options).output().unwrap())
}

fn command(submissions: &Path, to: &Path, options: &[&str]) -> Command {
    let mut command = Command::new(env!("CARGO_BIN_EXE_labrun"));
    command.args(["grade", "--lang", "en", "--to"]).arg(to).arg(submissions).args(options);
    for name in ["CI_NODE_INDEX", "CI_NODE_TOTAL", "SLURM_ARRAY_TASK_ID"] {
        command.env_remove(name);
    }
    command.stdin(Stdio::null());
    command
}

/// The results in `marks.json`.
fn marks(to: &Path) -> Vec<Value> {
    let text = std::fs::read(to.join("marks.json")).unwrap();
    let marks: Value = serde_json::from_slice(&text).unwrap();
    marks["outcomes"].as_array().unwrap().clone()
}
