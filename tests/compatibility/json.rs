//! The shapes of `--json`, for everything that needs no container engine.

use std::fs;
use std::io::{BufRead, BufReader};
use std::process::{Command, Stdio};

use super::stored::unpack;
use crate::shapes::{self, LANGUAGES, Shapes};
use crate::support::{CommandResult, Sandbox};

const PROJECT: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/projects/reference");

/// A user who adds `--json` to each command, and has no container engine.
struct User<'a> {
    sandbox: Sandbox,
    lang: &'static str,
    shapes: &'a mut Shapes,
}

fn in_both_languages(group: &'static str, commands: impl Fn(&mut User<'_>)) {
    let mut shapes = Shapes::new(group);
    for lang in LANGUAGES {
        commands(&mut User { sandbox: Sandbox::new(), lang, shapes: &mut shapes });
    }
    shapes.compare();
}

impl User<'_> {
    /// Write `~` for a space inside a word.
    fn command(&self, words: &str) -> Command {
        let mut command =
            self.sandbox.command_of(&shapes::program(), &self.sandbox.output, &["--json", "--lang", self.lang]);
        command.args(words.split(' ').map(|word| word.replace('~', " ")));
        command.env("DOCKER_HOST", format!("unix://{}/no.sock", self.sandbox.dir().display()));
        command
    }

    fn run(&self, words: &str) -> CommandResult {
        CommandResult::of(self.command(words).output().unwrap())
    }

    #[track_caller]
    fn pin(&mut self, commands: &[&str]) {
        self.pin_when("", commands);
    }

    #[track_caller]
    fn pin_when(&mut self, situation: &str, commands: &[&str]) {
        for words in commands {
            let result = self.run(words);
            self.shapes.add(&format!("{words}{situation}"), &result);
        }
    }

    fn copy_project(&self, to: &str) {
        let target = self.sandbox.dir().join(to);
        fs::create_dir_all(target.parent().unwrap()).unwrap();
        assert!(Command::new("cp").arg("-r").arg(PROJECT).arg(target).status().unwrap().success());
    }

    fn edit(&self, file: &str, from: &str, to: &str) {
        let path = self.sandbox.dir().join(file);
        let text = fs::read_to_string(&path).unwrap();
        assert!(text.contains(from), "{file} has no `{from}`");
        fs::write(path, text.replacen(from, to, 1)).unwrap();
    }
}

#[test]
fn of_commands_for_files() {
    in_both_languages("files", |user| {
        user.pin(&["labs", "labs ha-postgres", "faults", "explain LR0105", "explain store-server-count"]);
        user.pin(&["init mine --from minimal", "init ci --ci", "validate mine", "steps ha-postgres", "quiz"]);
        user.pin(&["mutate nginx-tls --list", "export compose exported", "doctor mine"]);
        user.edit("mine/lab.yaml", "points:", "pionts:");
        user.pin_when(" (broken)", &["validate mine", "deploy mine", "run mine", "doctor mine"]);

        user.copy_project("class/right");
        user.copy_project("class/wrong");
        user.edit("class/wrong/docker-compose.yml", "hostname: zoo", "privileged: true");
        user.edit("class/wrong/haproxy.cfg", "option httpchk", "option httpchk GET /health");
        user.pin(&["lint class/right", "lint class/wrong", "import class/right --to imported"]);
        user.pin(&["check class/right", "check class/wrong", "grade class --lint-only --to marks"]);

        unpack("2552d10", user.sandbox.dir());
        user.pin(&["report 2552d10/run", "report 2552d10/run --to hand-in", "recheck 2552d10/run"]);
        user.pin(&["compare 2552d10/run 2552d10/run", "grade --merge 2552d10/marks --to merged"]);
    });
}

#[test]
#[ignore = "slow"]
fn of_the_live_page() {
    in_both_languages("page", |user| {
        user.run("init mine --from minimal").ends(0);
        user.run("deploy mine --no-publish").ends(0);
        let mut server = user.command("watch --open").env("BROWSER", "true").stdout(Stdio::piped()).spawn().unwrap();
        let mut lines = BufReader::new(server.stdout.take().unwrap()).lines();
        let mut out = String::new();
        while serde_json::from_str::<serde_json::Value>(&out).is_err() {
            out += &lines.next().unwrap().unwrap();
        }
        assert!(Command::new("kill").arg(server.id().to_string()).status().unwrap().success());
        let code = server.wait().unwrap().code().unwrap_or(-1);
        user.shapes.add("watch --open", &CommandResult { code, out, err: String::new() });
        user.run("destroy").ends(0);
    });
}

#[test]
fn of_exported_templates() {
    in_both_languages("templates", |user| {
        user.run("init mine --from minimal").ends(0);
        user.pin(&["export template report mine", "export template none mine"]);
    });
}

#[test]
fn of_errors() {
    in_both_languages("errors", |user| {
        fs::write(user.sandbox.dir().join("file"), "").unwrap();
        user.pin(&[
            "labs none",
            "explain none",
            "init file",
            "validate none",
            "steps none",
            "quiz none",
            "mutate none",
        ]);
        user.pin(&["export compose file", "import none --to lab", "lint none", "check none", "grade none --to marks"]);
        user.pin(&["report none", "recheck none", "compare none none", "images", "drill none.yml", "verify", "step"]);
        user.pin(&[
            "status",
            "watch",
            "logs db",
            "sql select",
            "exec db -- true",
            "config",
            "heal",
            "destroy --name none",
        ]);
        user.pin(&["stop db", "start db", "kill db", "restart db", "fault pause db"]);
    });
}

#[test]
#[ignore = "slow"]
fn of_a_cluster() {
    in_both_languages("cluster", |user| {
        user.pin(&[
            "deploy ha-postgres --no-publish",
            "status",
            "watch --looks 1",
            "sql select~1~as~one",
            "sql select~none",
        ]);
        user.pin(&["exec leader -- true", "exec leader -- false", "config", "config set ttl=31"]);
        user.pin(&["step --dry-run", "step", "step --quit", "verify"]);
        user.pin(&["fault pause haproxy", "heal", "restart haproxy", "kill haproxy"]);
        user.pin_when(" (without the proxy)", &["status"]);
        user.pin(&["start haproxy", "stop zoo"]);
        user.pin(&["destroy"]);
    });
}

#[test]
#[ignore = "slow"]
fn of_whole_runs() {
    in_both_languages("runs", |user| {
        user.run("init mine --from minimal").ends(0);
        user.pin(&["run mine --clean", "run mine --repeat 2", "mutate nginx-tls --only root-for-alias"]);
        user.edit("mine/lab.yaml", "first == 1", "first == 2");
        user.pin_when(" (failing)", &["run mine", "verify", "step --all", "step --quit", "report"]);
        user.run("destroy").ends(0);

        user.pin(&["init course --course"]);
        fs::create_dir_all(user.sandbox.dir().join("class/ann")).unwrap();
        fs::rename(user.sandbox.dir().join("course/students"), user.sandbox.dir().join("class/ann")).unwrap();
        user.pin(&["grade class --course course/instructor/labs/01-ha-postgres --to marks"]);
    });
}

#[test]
fn every_command_has_a_success_and_a_failure() {
    let groups = fs::read_dir(shapes::file("any").parent().unwrap()).unwrap();
    let all: String = groups.map(|group| fs::read_to_string(group.unwrap().path()).unwrap()).collect();
    let cases: Vec<_> =
        all.split_inclusive('\n').filter(|line| !line.starts_with("  ") || line.starts_with("  exit ")).collect();
    let page = include_str!("../../docs/reference/commands.md").split("<!-- end of the list -->").next().unwrap();
    let mut missing = Vec::new();
    for command in page.split("| `labrun ").skip(1).filter_map(|row| row.split('`').next()) {
        for succeeds in [true, false] {
            let fits = |case: &[&str]| {
                case[0].split_whitespace().next() == Some(command) && (case[1] == "  exit 0\n") == succeeds
            };
            if !cases.chunks(2).any(fits) {
                missing.push(format!("{command} {}", if succeeds { "succeeds" } else { "fails" }));
            }
        }
    }
    // `faults` cannot fail, and the others print the same with `--json`.
    missing.retain(|case| {
        !["faults fails", "logs succeeds", "schema", "completions"].iter().any(|it| case.starts_with(it))
    });
    assert_eq!(missing, [""; 0]);
}
