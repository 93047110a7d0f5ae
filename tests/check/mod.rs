//! `labrun check` from the container image, as on a computer that has only Docker Desktop.

mod causes;
mod image;
mod russian_page;

use std::fs;
use std::io::{BufRead, BufReader};
use std::os::unix::fs::MetadataExt;
use std::process::{Child, Command, Stdio};

use libtest_mimic::Trial;
use nix::sys::signal::{Signal, kill};
use nix::unistd::Pid;

use crate::attached::project::{CommandResult, Project, docker, missing, with_base_images};
use crate::tested_image::IMAGE;
use image::{Desktop, SOCKET};

const COMMAND: &str =
    "\ndocker run --rm -it -v /var/run/docker.sock:/var/run/docker.sock -v \"${PWD}:/work\" labrun check\n";

pub fn trials() -> Vec<Trial> {
    let tests: [(&str, fn()); 12] = [
        ("a_stop_that_ends_in_a_kill_and_a_failed_rewind_are_named", causes::killed_stop_and_failed_rewind),
        ("a_missing_mode_is_named_before_the_build_and_needs_one_run", causes::missing_mode),
        ("nodes_in_the_network_of_another_service_get_all_points", causes::shared_network),
        ("the_exported_project_gets_all_points_in_the_job_of_a_repository", all_points),
        ("a_wrong_health_check_is_named_and_a_running_copy_is_not_disturbed", beside_a_running_copy),
        ("a_failed_build_and_a_service_that_ends_are_explained", no_start),
        ("a_proxy_that_does_not_start_costs_only_the_checks_that_need_it", no_proxy),
        ("nothing_is_left_after_an_interruption", interrupted),
        ("without_the_socket_or_the_folder_the_complete_command_is_shown", incomplete_command),
        ("every_command_works_in_the_students_folder", other_commands),
        ("the_steps_of_a_build_get_the_proxy", proxy),
        ("the_commands_of_the_russian_page_print_what_it_quotes", russian_page::its_commands_print_what_it_quotes),
    ];
    crate::trials("check", missing(), tests)
}

/// A step of a Dockerfile after which psql needs 6 s for the write after the fault, as on a busy laptop.
const SLOW_PSQL: &str = r#"
RUN printf '%s\n' '#!/bin/sh' 'case "$*" in *HAProxy/2*) sleep 6 ;; esac' 'exec /usr/bin/psql "$@"' \
    >/opt/patroni-venv/bin/psql && chmod 755 /opt/patroni-venv/bin/psql
"#;

fn all_points() {
    let desktop = Desktop::exported();
    desktop.edit("Dockerfile", "\nUSER", &format!("{SLOW_PSQL}\nUSER"));
    desktop.as_on_windows();
    desktop.labrun(&["init", "--ci", "."]).ends(0);
    let mut job = Command::new("sh");
    job.arg(desktop.folder().join(".labrun/check.sh")).args(["--author", "Анна Иванова", "--group", "M3301"]);
    let result = CommandResult::of(job.env("LABRUN_IMAGE", IMAGE).stdin(Stdio::null()).output().unwrap()).ends(0);
    assert!(result.out.contains("would give 5 of 5 points"), "{}", result.all());
    assert!(result.err.contains("building an image"), "{}", result.err);
    let readme = desktop.folder().join("report/README.md");
    let report = fs::read_to_string(&readme).unwrap();
    assert!(report.contains("Анна Иванова") && report.contains("FROM postgres:15\n"), "{report}");
    assert!(!report.contains("labrun-check"), "the student's containers have other names:\n{report}");
    assert_eq!(readme.metadata().unwrap().uid(), desktop.folder().metadata().unwrap().uid());
    for of_start in ["![The services right after the start]", "binding to port"] {
        assert!(report.contains(of_start), "{report}");
    }
    assert!(report.contains("![A row written through HAProxy after the fault"), "{report}");

    // The image keeps no run, and has no browser.
    fs::write(&readme, report + "\nMy own conclusion.\n").unwrap();
    let printed = desktop.labrun(&["report", "--to", "report", "--format", "pdf"]).ends(0);
    assert!(printed.out.contains("open report/report.html"), "{}", printed.all());
    assert!(fs::read_to_string(readme.with_file_name("report.html")).unwrap().contains("My own conclusion."));
}

fn beside_a_running_copy() {
    let (desktop, mut running) = (Desktop::exported(), Project::new(None));
    // The other tests have built this one.
    fs::copy(desktop.folder().join("Dockerfile"), running.folder().join("Dockerfile")).unwrap();
    running.up().ends(0);
    let name = format!("{}-pg-master", running.name);
    let state = || docker(&["inspect", "--format", "{{.Id}} {{.State.Running}} {{.State.StartedAt}}", &name]);
    let before = state();
    for file in fs::read_dir(running.folder()).unwrap().flatten() {
        fs::copy(file.path(), desktop.folder().join(file.file_name())).unwrap();
    }
    desktop.edit("haproxy.cfg", "option httpchk", "option httpchk GET /health");
    let result = desktop.labrun(&["check"]).ends(1);
    assert!(result.out.contains("haproxy.cfg:") && result.out.contains("error LR0701"), "{}", result.all());
    assert!(result.out.contains("2 of 5 points"), "{}", result.all());
    // One instruction, and no right setting beside the wrong one.
    let report = fs::read_to_string(desktop.folder().join("report/README.md")).unwrap();
    for text in [&result.out, &report] {
        assert_eq!(text.matches("replace line ").count(), 1, "{text}");
        assert!(!text.contains("`/primary` does") && !text.contains("connections through haproxy"), "{text}");
    }
    assert_eq!(state(), before);
    assert!(running.states().iter().all(|state| state.ends_with(" running")), "{:?}", running.states());
}

fn no_start() {
    let desktop = Desktop::exported();
    desktop.edit("Dockerfile", "\nUSER", "\nRUN chmod 600 /no-such-file\nUSER");
    let result = desktop.labrun(&["check"]).ends(1);
    assert!(result.out.contains("cannot access '/no-such-file'"), "{}", result.all());
    assert_eq!(result.err.matches("building an image").count(), 1, "{}", result.err);
    assert!(result.out.contains("0 of 5 points"), "{}", result.out);

    // Only root can read the files then, and Patroni runs as postgres.
    desktop.edit("Dockerfile", "600 /no-such-file", "000 /postgres0.yml /postgres1.yml");
    // On an overloaded machine, this failure gives no points at all instead of 0.
    let result = desktop.labrun(&["check"]);
    assert!(result.code != 0 && result.out.contains("pg-master has ended"), "{}", result.all());
    assert!(result.out.contains("Permission denied: '/postgres0.yml'"), "{}", result.out);
}

fn no_proxy() {
    let desktop = Desktop::exported();
    desktop.edit("haproxy.cfg", "option httpchk", "option httpcheck");
    let result = desktop.labrun(&["check"]).ends(1);
    assert!(result.out.contains("haproxy has ended"), "{}", result.all());
    assert!(result.out.contains("unknown option 'httpcheck'"), "{}", result.all());
    assert!(result.out.contains("2 of 5 points"), "{}", result.all());
}

/// Starts a check and waits until it prints these words.
fn check_until(desktop: &Desktop, words: &str) -> Child {
    let mut child = desktop.command(&["check"]).stderr(Stdio::piped()).spawn().unwrap();
    let mut lines = BufReader::new(child.stderr.take().unwrap()).lines().map(Result::unwrap);
    assert!(lines.any(|line| line.contains(words)), "labrun has ended without `{words}`");
    std::thread::spawn(move || lines.count());
    child
}

fn interrupted() {
    let desktop = Desktop::exported();
    for words in ["building an image", "starting the containers", "Replication"] {
        let mut child = check_until(&desktop, words);
        if words == "Replication" {
            assert!(desktop.labrun(&["check"]).ends(5).err.contains("LR0913"));
            assert_ne!(desktop.started(), Vec::<String>::new());
            // These copies would stay after a kill.
            let linted = desktop.labrun(&["lint"]).ends(0).all();
            assert!(!linted.contains("output/"), "{linted}");
        }
        kill(Pid::from_raw(child.id() as i32), Signal::SIGINT).unwrap();
        assert_eq!(child.wait().unwrap().code(), Some(130), "{words}");
        assert_eq!(desktop.started(), Vec::<String>::new(), "{words}");
        assert!(!desktop.folder().join("report").exists() && !desktop.folder().join("output").exists());
    }
}

fn incomplete_command() {
    let desktop = Desktop::exported();
    let folder = format!("{}:/work", desktop.folder().display());
    for (mount, code, exit) in [(folder.as_str(), "LR0910", 4), (SOCKET, "LR0911", 2)] {
        let output = Command::new("docker").args(["run", "--rm", "-v", mount, IMAGE, "check"]).output().unwrap();
        let result = CommandResult::of(output).ends(exit);
        assert!(result.err.contains(code) && result.err.contains(COMMAND), "{}", result.err);
    }
}

fn other_commands() {
    let desktop = Desktop::exported();
    desktop.as_on_windows();
    desktop.labrun(&["--lang", "en", "lint"]).ends(0);
    desktop.labrun(&["export", "compose", "exported"]).ends(0);
    // A folder may have the name of a command.
    desktop.labrun(&["init", "check", "--from", "minimal"]).ends(0);
    desktop.labrun(&["run", "check"]).ends(0);
    desktop.labrun(&["report", "--to", "hand-in"]).ends(0);
    let owner = |path: &str| desktop.folder().join(path).metadata().expect(path).uid();
    for path in
        ["exported/Dockerfile", "check/lab.yaml", "output", "output/check/runs/latest/run.json", "hand-in/README.md"]
    {
        assert_eq!(owner(path), owner("."), "{path}");
    }
}

/// No step downloads anything, so nothing connects to this proxy.
fn proxy() {
    with_base_images();
    let dir = tempfile::tempdir().unwrap();
    let labrun = |words: &str| {
        let mut command = Command::new(env!("CARGO_BIN_EXE_labrun"));
        command.args(words.split(' ')).current_dir(dir.path()).env("HTTPS_PROXY", "http://127.0.0.1:9");
        CommandResult::of(command.stdin(Stdio::null()).output().unwrap())
    };
    labrun("export compose class/ann").ends(0);
    let dockerfile = "FROM postgres:15\nRUN echo \"proxy=($HTTPS_PROXY)\" >&2; false\n";
    fs::write(dir.path().join("class/ann/Dockerfile"), dockerfile).unwrap();
    let graded = labrun("grade class --to marks").all();
    let marks = fs::read_to_string(dir.path().join("marks/marks.json")).expect(&graded);
    assert!(marks.contains("proxy=()") && !marks.contains("127.0.0.1:9"), "{marks}");
    let checked = labrun("check class/ann").all();
    assert!(checked.contains("proxy=(http://127.0.0.1:9)"), "{checked}");
}
