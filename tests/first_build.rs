//! The build of `make run` has its own settings (scripts/first-build.toml).

use std::process::Command;

use libtest_mimic::Trial;

use crate::support::{CommandResult, Sandbox};

pub fn trials() -> Vec<Trial> {
    crate::trials("first_build", None, [("it_runs_the_reference_lab_and_the_lab_about_tls", build_and_run)])
}

fn build_and_run() {
    let sandbox = Sandbox::new();
    let target = sandbox.dir().join("target");
    // Through rustup, which keeps the toolchain for dependencies that name another one.
    let mut cargo = Command::new("cargo");
    cargo.args(["build", "--config", "scripts/first-build.toml", "--locked", "--bin", "labrun", "--target-dir"]);
    assert!(cargo.arg(&target).current_dir(env!("CARGO_MANIFEST_DIR")).status().unwrap().success());

    for lab in ["ha-postgres", "tls"] {
        let arguments = ["run", lab, "--no-publish", "--clean-on-success"];
        let mut labrun = sandbox.command_of(&target.join("debug/labrun"), &sandbox.output, &arguments);
        CommandResult::of(labrun.output().unwrap()).ends(0);
    }
}
