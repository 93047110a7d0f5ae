//! An output folder on a Windows drive under WSL, where `chmod` has no effect.

use std::path::Path;
use std::process::Command;

use crate::support::{CommandResult, Sandbox, run_folders};

struct Mount<'a>(&'a Path);

impl Drop for Mount<'_> {
    fn drop(&mut self) {
        let _ = Command::new("umount").arg("--lazy").arg(self.0).status();
    }
}

#[test]
#[ignore = "needs root and bindfs"]
fn postgres_starts_with_its_data_elsewhere() {
    let sandbox = Sandbox::new();
    let drive = sandbox.dir().join("c");
    std::fs::create_dir(&drive).unwrap();
    let mounted = Command::new("bindfs").args(["--chmod-ignore", "--perms=0777"]).args([&drive, &drive]).output();
    CommandResult::of(mounted.unwrap()).ends(0);
    let _mount = Mount(&drive);
    let output = drive.join("output");
    let labrun = |args: &[&str]| CommandResult::of(sandbox.command_in(&output, args).output().unwrap());
    let deployed = labrun(&["deploy", "transactions", "--no-publish"]);
    let elsewhere = run_folders(&output);
    labrun(&["destroy", "--all"]).ends(0);
    deployed.ends(0);
    assert!(matches!(&elsewhere[..], [folder] if !folder.exists()), "{elsewhere:?}");
}
