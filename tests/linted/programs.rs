//! Asks Compose, HAProxy and Patroni about the variants of their files.

use std::fs;
use std::path::Path;
use std::process::{Command, Stdio};

use super::outcomes::{Outcomes, Stage};
use super::variants::{self, Variant};

const PYTHON: &str = "/opt/labrun-patroni/bin/python";

fn succeeds(command: &mut Command) -> bool {
    command.stdin(Stdio::null()).output().is_ok_and(|output| output.status.success())
}

/// The program in `LABRUN_COMPOSE`, or else the installed Compose.
pub fn compose() -> Command {
    Command::new(std::env::var_os("LABRUN_COMPOSE").unwrap_or_else(|| "docker-compose".into()))
}

pub fn missing() -> Option<&'static str> {
    let has_files = [PYTHON, "/usr/lib/postgresql/15/bin"].iter().all(|path| Path::new(path).exists());
    let has_all = has_files && succeeds(Command::new("haproxy").arg("-v")) && succeeds(compose().arg("--version"));
    (!has_all).then_some("Compose, HAProxy, Patroni or PostgreSQL 15 is not installed")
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

pub fn compare() {
    let (all, dir) = (variants::all(), tempfile::tempdir().unwrap());
    let path = |place: usize| dir.path().join(format!("{place}.yml")).display().to_string();
    let of_patroni = || all.iter().enumerate().filter(|(_, variant)| variant.file == "patroni.yml");
    of_patroni().for_each(|(place, variant)| fs::write(path(place), &variant.text).unwrap());
    let script = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/linted/validate.py");
    let output = Command::new(PYTHON).arg(script).args(of_patroni().map(|(place, _)| path(place))).output().unwrap();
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
    Outcomes::compare(Stage::Program, &rejected, !version.starts_with(b"1."));
}
