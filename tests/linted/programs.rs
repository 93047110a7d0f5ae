//! Asks Compose, HAProxy and Patroni about the variants of their files.

use std::fs;
use std::path::PathBuf;
use std::process::{Command, Stdio};

use super::outcomes::{Outcomes, Stage};
use super::variants::{self, Variant};
use crate::attached::project::compose;
use crate::editing::lab::patroni;
use crate::support::postgres_bin;

/// The number of tests that divide the variants among them. Compose 1 needs twenty minutes for all.
pub const PARTS: usize = 6;

fn succeeds(command: &mut Command) -> bool {
    command.stdin(Stdio::null()).output().is_ok_and(|output| output.status.success())
}

fn python() -> PathBuf {
    patroni().with_file_name("python")
}

pub fn missing() -> Option<&'static str> {
    let has_all =
        python().exists() && succeeds(Command::new("haproxy").arg("-v")) && succeeds(compose().arg("version"));
    (!has_all).then_some("Compose, HAProxy or Patroni is not installed")
}

/// HAProxy resolves the names of its servers when it checks a file, and these exist only in the project's network.
fn without_names(text: &str) -> String {
    let line = |line: &str| match line.split_whitespace().collect::<Vec<_>>()[..] {
        ["server", _, address, ..] => {
            line.replacen(&format!(" {}:", address.split(':').next().unwrap()), " 127.0.0.1:", 1) + "\n"
        }
        _ => format!("{line}\n"),
    };
    text.lines().map(line).collect()
}

pub fn compare(part: usize) {
    let is_in_part = |name: &str| name.bytes().map(usize::from).sum::<usize>() % PARTS + 1 == part;
    let (mut all, dir) = (variants::all(), tempfile::tempdir().unwrap());
    all.retain(|variant| is_in_part(&variant.name));
    let path = |place: usize| dir.path().join(format!("{place}.yml")).display().to_string();
    let of_patroni = || all.iter().enumerate().filter(|(_, variant)| variant.file == "patroni.yml");
    // As in the project's image, Patroni must find programs in the folder of version 15 and in no other.
    fs::create_dir(dir.path().join("15")).unwrap();
    std::os::unix::fs::symlink(postgres_bin(), dir.path().join("15/bin")).unwrap();
    for (place, variant) in of_patroni() {
        fs::write(path(place), variant.text.replace("/usr/lib/postgresql", dir.path().to_str().unwrap())).unwrap();
    }
    let script = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/linted/validate.py");
    let mut validate = Command::new(python());
    validate.arg(script).env("PATH", dir.path());
    let output = validate.args(of_patroni().map(|(place, _)| path(place))).output().unwrap();
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
    let invalid = String::from_utf8(output.stdout).unwrap();
    let is_rejected = |(place, variant): &(usize, &Variant)| match variant.file {
        "patroni.yml" => invalid.lines().any(|line| line == path(*place)),
        "haproxy.cfg" => {
            fs::write(path(*place), without_names(&variant.text)).unwrap();
            !succeeds(Command::new("haproxy").args(["-c", "-f", &path(*place)]))
        }
        "compose.yaml" | "" => {
            !succeeds(compose().args(["-p", "linted", "config", "-q"]).current_dir(variant.write().path()))
        }
        _ => false,
    };
    let rejected: Vec<_> =
        all.iter().enumerate().filter(is_rejected).map(|(_, variant)| (variant.name.as_str(), false)).collect();
    // Compose 1 accepts some files that later versions reject, such as those with a key twice.
    let version = compose().args(["version", "--short"]).output().unwrap().stdout;
    Outcomes::compare(Stage::Program, &rejected, |name| is_in_part(name) && !version.starts_with(b"1."));
}
