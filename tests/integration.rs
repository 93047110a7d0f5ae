//! Tests of the `labrun` program and of its crates together, most of them on real servers.

mod broken_labs;
mod check_files;
#[path = "common/command_result.rs"]
mod command_result;
mod compatibility;
mod deploy;
mod disk;
mod examples;
mod grade;
mod growth;
mod lab_cli;
mod misspelled;
mod own_lab;
mod own_project;
mod packages;
mod pyyaml;
#[path = "common/quotes.rs"]
mod quotes;
mod report;
#[path = "common/shapes.rs"]
mod shapes;
#[path = "common/support.rs"]
mod support;
#[path = "common/translated.rs"]
mod translated;
#[path = "attached/variants.rs"]
#[allow(dead_code, reason = "only the edits are used here")]
mod variants;
mod verify;
#[path = "common/whole_report.rs"]
mod whole_report;
