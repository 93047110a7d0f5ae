//! `make dist` and `make dist-test`: each file of a release is installed in a clean container and used there.

use std::process::Command;
use std::sync::{Mutex, PoisonError};

use libtest_mimic::Trial;

use crate::docker::support::{build_base_image, engine_answers};

/// The image from which `labrun images build` makes the others. It needs no registry.
const BASE: &str = "labrun/debian:bookworm";

pub fn trials() -> Vec<Trial> {
    let missing = (!engine_answers()).then_some("no container engine answers");
    // Together they would take longer than a share of the tests may.
    let tests: [(&str, fn()); 3] = [
        ("the_archive_and_the_agents_package_work", || build_and_install(&["tarball", "agent"])),
        ("the_package_runs_a_lab_and_the_ci_job_of_a_course", || build_and_install(&["labrun", "course"])),
        ("the_container_image_runs_labs", || build_and_install(&["image"])),
    ];
    crate::trials("dist", missing, tests)
}

/// `parts` are the arguments of scripts/dist/test.sh.
fn build_and_install(parts: &[&str]) {
    // They all write to target/dist, and `cargo test` runs them on several threads.
    static DIST: Mutex<()> = Mutex::new(());
    let _only_one = DIST.lock().unwrap_or_else(PoisonError::into_inner);
    build_base_image();
    for (script, arguments) in [("scripts/dist.sh", &[][..]), ("scripts/dist/test.sh", parts)] {
        let mut command = Command::new("sh");
        command.arg(script).args(arguments).current_dir(env!("CARGO_MANIFEST_DIR"));
        command.env("LABRUN_DIST_IMAGE", if parts.contains(&"image") { "yes" } else { "no" });
        // Compressing a program that is not optimised would take minutes.
        command.env("DPKG_DEB_COMPRESSOR_LEVEL", "1");
        // An optimised build alone would take most of a share's time.
        for (variable, default) in [("LABRUN_DIST_PROFILE", "dev"), ("LABRUN_DIST_BASE", BASE)] {
            command.env(variable, std::env::var_os(variable).unwrap_or(default.into()));
        }
        assert!(command.status().unwrap().success(), "{script} has failed");
    }
}
