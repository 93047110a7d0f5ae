//! Tests that are found at run time, or that need something which a machine may not have: a container engine or a browser.
//! Without it they are reported as ignored, which the standard harness cannot decide at run time.

mod answers;
mod attached;
mod browser;
mod by_hand;
mod check;
#[path = "common/command_result.rs"]
mod command_result;
#[path = "grade/solutions.rs"]
mod course_solutions;
mod dist;
mod docker;
mod drill;
mod editing;
mod first_build;
#[path = "report/fixture/mod.rs"]
#[allow(dead_code, reason = "shared with the tests of reports")]
mod fixture;
mod launcher;
mod linted;
mod mutants;
mod newest;
#[path = "common/portable.rs"]
mod portable;
#[path = "common/quotes.rs"]
mod quotes;
#[path = "common/shapes.rs"]
mod shapes;
#[path = "common/support.rs"]
#[allow(dead_code, reason = "shared with the tests of deployments")]
mod support;
#[path = "common/tested_image.rs"]
mod tested_image;

use std::process::ExitCode;

use libtest_mimic::Trial;

fn main() -> ExitCode {
    let groups = [
        answers::trials,
        attached::trials,
        browser::trials,
        by_hand::trials,
        check::trials,
        course_solutions::trials,
        dist::trials,
        docker::trials,
        drill::trials,
        editing::trials,
        first_build::trials,
        launcher::trials,
        linted::trials,
        mutants::trials,
        newest::trials,
    ];
    labrun_test_runner::run("conditional", groups.iter().flat_map(|trials| trials()).collect()).unwrap()
}

/// The tests of a group. They are ignored if `missing` says what the machine lacks.
fn trials<const N: usize>(group: &str, missing: Option<&str>, tests: [(&str, fn()); N]) -> Vec<Trial> {
    if let Some(missing) = missing {
        eprintln!("{missing}: {N} tests of `{group}` are skipped");
    }
    tests.map(|(name, test)| trial(format!("{group}::{name}"), test).with_ignored_flag(missing.is_some())).into()
}

fn trial(name: String, test: impl FnOnce() + Send + 'static) -> Trial {
    Trial::test(name, move || {
        test();
        Ok(())
    })
}
