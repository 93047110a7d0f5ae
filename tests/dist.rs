//! `make dist` and `make dist-test`: each file of a release is installed in a clean container and used there.

use std::process::Command;

use libtest_mimic::Trial;

use crate::docker::support::{Sandbox, engine_answers};

/// The image from which `labrun images build` makes the others. It needs no registry.
const BASE: &str = "labrun/debian:bookworm";

pub fn trials() -> Vec<Trial> {
    let missing = (!engine_answers()).then_some("no container engine answers");
    crate::trials("dist", missing, [("every_file_of_a_release_can_be_installed_and_used", build_and_install)])
}

fn build_and_install() {
    let _images = Sandbox::new();
    for script in ["scripts/dist.sh", "scripts/dist/test.sh"] {
        let mut command = Command::new("sh");
        command.arg(script).current_dir(env!("CARGO_MANIFEST_DIR"));
        // An optimised build alone would take longer than a share of the tests may.
        for (variable, default) in [("LABRUN_DIST_PROFILE", "dev"), ("LABRUN_DIST_BASE", BASE)] {
            command.env(variable, std::env::var_os(variable).unwrap_or(default.into()));
        }
        assert!(command.status().unwrap().success(), "{script} has failed");
    }
}
