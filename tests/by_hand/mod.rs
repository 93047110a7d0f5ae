//! The commands under "The same by hand" in the report of every included lab, pasted into bash as a student would.

mod expected;

use std::fs::{self, File};
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

use labrun::lab::library::builtin_labs;
use labrun::lab::model::Lang;
use labrun::record::Run;
use labrun::report::{Templates, read_run, render};
use libtest_mimic::Trial;
use regex::Regex;

use crate::attached::project::{LOST_LAYER, compose_words, docker, missing, with_base_images};

/// It needs two versions of PostgreSQL, and Debian and Ubuntu have only one.
const NEEDS_CONTAINERS: &str = "major-upgrade";
/// The starts of the paragraphs before the blocks that a student pastes.
const INTRODUCTIONS: [&str; 3] = ["To repeat the lab by hand", "The same by hand", "At the end, remove"];
/// A folder that keeps the run, the script and the output of each lab. A run that is already there is used again.
const KEEP: &str = "LABRUN_BY_HAND_KEEP";
/// The time limits of one `until` and of all commands, in seconds.
const PATIENCE: &str = "240";
const LIMIT: &str = "1300";

pub fn trials() -> Vec<Trial> {
    let is_ignored = missing().is_some();
    let trial = |lab| crate::trial(format!("by_hand::{lab}"), move || can_be_repeated(lab));
    builtin_labs().map(|lab| trial(lab).with_ignored_flag(is_ignored)).collect()
}

fn can_be_repeated(lab: &str) {
    with_base_images();
    let temporary = tempfile::Builder::new().prefix("labrun-by-hand-").tempdir().unwrap();
    let kept = std::env::var_os(KEEP).map_or_else(|| temporary.path().to_owned(), |dir| PathBuf::from(dir).join(lab));
    let run = passed(lab, &kept);
    let commands = blocks(&render(&run, Lang::En, &Templates::builtin()).unwrap().by_hand);

    let is_note =
        |line: &&str| ["# NOT POSSIBLE", "# DIFFERENT", "# The command has"].iter().any(|it| line.starts_with(it));
    let (notes, wanted): (Vec<&str>, _) = (commands.lines().filter(is_note).collect(), expected::notes(lab));
    let is_wanted = |(note, wanted): (&&str, &&str)| note.contains(wanted);
    assert!(notes.len() == wanted.len() && notes.iter().zip(wanted).all(is_wanted), "{notes:#?}");

    let project = Project { prefix: format!("byhand{}{}", std::process::id(), lab.replace('-', "")) };
    let output = project.paste(&commands, &run, temporary.path(), &kept);
    let mut rest = output.as_str();
    for pattern in expected::results(lab) {
        let found = Regex::new(pattern).unwrap().find(rest);
        rest = &rest[found.unwrap_or_else(|| panic!("no `{pattern}` in:\n{rest}")).end()..];
    }
    for what in ["container", "network", "volume"] {
        assert_eq!(project.all(what), Vec::<String>::new(), "the last block leaves a {what}");
    }
}

/// A run of the lab that has passed.
fn passed(lab: &str, kept: &Path) -> Run {
    if !kept.join("run.json").exists() {
        let keep = |run: PathBuf| {
            fs::create_dir_all(kept).unwrap();
            for file in ["history.jsonl", "run.json"].into_iter().filter(|file| run.join(file).exists()) {
                fs::copy(run.join(file), kept.join(file)).unwrap();
            }
        };
        if lab == NEEDS_CONTAINERS {
            let sandbox = crate::docker::support::Sandbox::new();
            sandbox.labrun(&sandbox.words("run", lab, &sandbox.offset())).ends(0);
            keep(sandbox.output.join(&sandbox.name).join("runs/latest"));
        } else {
            let sandbox = crate::support::Sandbox::new();
            sandbox.labrun(&["run", lab, "--no-publish", "--clean-on-success"]).ends(0);
            keep(sandbox.output.join(lab).join("runs/latest"));
        }
    }
    read_run(kept).unwrap()
}

/// The blocks of a report that a student pastes, in order.
fn blocks(markdown: &str) -> String {
    let mut lines = markdown.lines();
    let mut all = String::new();
    while lines.any(|line| INTRODUCTIONS.iter().any(|start| line.starts_with(start))) {
        let fence = lines.find_map(|line| line.strip_suffix("bash")).expect("a block");
        all.extend(lines.by_ref().take_while(|line| *line != fence).map(|line| format!("{line}\n")));
    }
    all
}

/// What the commands create. It is removed even if they fail.
struct Project {
    prefix: String,
}

impl Project {
    /// Runs the commands in `folder`, and returns their output. Each must succeed.
    fn paste(&self, commands: &str, run: &Run, folder: &Path, kept: &Path) -> String {
        let (script, log) = (kept.join("script.sh"), kept.join("output.txt"));
        fs::write(&script, format!("{}\n{commands}", include_str!("shell.sh"))).unwrap();
        let names = run.nodes.iter().map(|node| node.name.as_str()).chain(["lab-client", "lab-network"]);
        let output = File::create(&log).unwrap();
        let mut bash = Command::new("timeout");
        bash.args([LIMIT, "bash"]).arg(&script).current_dir(folder).env("PREFIX", &self.prefix);
        bash.env("NAMES", names.collect::<Vec<_>>().join(" ")).env("PATIENCE", PATIENCE);
        bash.env("LOST_LAYER", LOST_LAYER.join("|"));
        bash.env("LABRUN", env!("CARGO_BIN_EXE_labrun")).env("COMPOSE", compose_words().join(" "));
        let status = bash.stdin(Stdio::null()).stdout(output.try_clone().unwrap()).stderr(output).status().unwrap();
        let output = String::from_utf8_lossy(&fs::read(&log).unwrap()).into_owned();
        if !status.success() {
            for container in self.all("container") {
                let log = Command::new("docker").args(["logs", "--timestamps", "--tail=150", &container]).output();
                let log = log.unwrap();
                println!("{container}:\n{}", String::from_utf8_lossy(&[log.stdout, log.stderr].concat()));
            }
            panic!("{output}\n{status}");
        }
        output
    }

    /// The names of its containers, networks, volumes or images.
    fn all(&self, what: &str) -> Vec<String> {
        let options: &[&str] = match what {
            "container" => &["--all", "--format={{.Names}}"],
            "image" => &["--format={{.Repository}}"],
            _ => &["--format={{.Name}}"],
        };
        let is_own = |name: &String| name.strip_prefix(&self.prefix).is_some_and(|rest| rest.starts_with(['-', '_']));
        docker(&[&[what, "ls"], options].concat()).into_iter().filter(is_own).collect()
    }
}

impl Drop for Project {
    fn drop(&mut self) {
        for name in self.all("container") {
            docker(&["rm", "--force", "--volumes", &name]);
        }
        for what in ["network", "volume", "image"] {
            for name in self.all(what) {
                docker(&[what, "rm", &name]);
            }
        }
    }
}
