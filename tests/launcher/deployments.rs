//! Deployments in the launcher's containers.

use std::io::{BufRead, BufReader, Write};
use std::net::TcpListener;
use std::os::unix::process::CommandExt;
use std::process::{Child, Command, Stdio};

use nix::sys::signal::{Signal, kill, killpg};
use nix::unistd::Pid;

use super::student::{Student, free_port, front_page, postgres_answers};
use crate::attached::project::docker;
use crate::support::until;
use crate::tested_image::IMAGE;

const NOTHING: [&str; 0] = [];

fn inspect(container: &str, format: &str) -> String {
    docker(&["inspect", "--format", format, container]).concat()
}

pub fn life() {
    let mut student = Student::new();
    let port = student.create_lab("labrun");
    let deployed = student.run("labrun deploy my --json").ends(0).json();
    assert!(postgres_answers(port));
    let ask = format!(r"exec 3<>/dev/tcp/127.0.0.1/{port}; printf \\0\\0\\0\\10\\4\\322\\26/ >&3; head -c1 <&3");
    assert_eq!(student.run(&format!("bash -c '{ask}'")).out, "N");
    if nix::unistd::Uid::effective().is_root() {
        let stranger = Command::new("bash").args(["-c", &ask]).uid(1).output().unwrap();
        assert_eq!(stranger.stdout, b"", "another user gets an answer");
    }
    until("HAProxy's page is published", || front_page(deployed["statistics"].as_str().unwrap()).contains("HAProxy"));
    student.run(r#"labrun sql "CREATE TABLE notes AS SELECT 'сохранено' AS note""#).ends(0);
    let has_row = |student: &Student| student.run("labrun sql 'TABLE notes'").ends(0).out.contains("сохранено");

    let keeper = student.keeper("my");
    assert_eq!(inspect(&keeper, "{{.HostConfig.CapAdd}} {{.HostConfig.PortBindings}}"), "[] map[]");
    student.run("labrun exec pg-1 -- test -e /var/run/docker.sock").ends(1);

    // Another port needs no new keeper.
    let started = inspect(&keeper, "{{.State.StartedAt}}");
    let other_port = free_port();
    student.run(&format!("sed -i 's/sql: {port}/sql: {other_port}/' my/lab.yaml && labrun deploy my")).ends(0);
    assert!(postgres_answers(other_port) && TcpListener::bind(("127.0.0.1", port)).is_ok());
    assert_eq!(inspect(&keeper, "{{.State.StartedAt}}"), started);

    // A refused edit from another folder stops nothing.
    student
        .run("cp -r my ~/other && sed -i 's/^    pg-2: .*/&\\n    pg-3: {kind: postgres}/' ~/other/lab.yaml")
        .ends(0);
    assert!(student.run("labrun deploy ~/other").ends(7).err.contains("another lab with the same name"));
    assert!(inspect(&keeper, "{{.State.StartedAt}}") == started && has_row(&student));
    let elsewhere = student.run("cd ~/other && labrun destroy").ends(6).err;
    assert!(elsewhere.contains("my was deployed in another folder") && !elsewhere.contains("deploy\n"), "{elsewhere}");

    // Docker stops cleanly, and later loses its power.
    for action in ["stop", "kill"] {
        for container in docker(&["ps", "--quiet", "--filter", &format!("name={keeper}")]) {
            docker(&[action, &container]);
        }
        assert!(student.run("labrun status").out.contains("stopped"));
        student.run("labrun deploy my").ends(0);
        assert!(has_row(&student) && postgres_answers(other_port), "{action}");
    }

    student.image = newer_image(&keeper);
    assert!(student.run("labrun status").ends(0).err.contains("previous image"));
    assert!(student.run("labrun deploy my").ends(0).err.contains("image has changed"));
    assert_eq!(inspect(&keeper, "{{.Config.Image}}"), student.image);
    assert!(has_row(&student));

    student.run("labrun verify && cd / && labrun report --output ~/Мои*/output --to ~/hand-in").ends(0);
    assert!(student.home().join("hand-in/README.md").exists() && student.owns_everything());
    student.run("labrun destroy").ends(0);
    assert_eq!(student.docker_objects("my"), NOTHING);
    docker(&["rmi", &student.image]);
}

/// On macOS, as in WSL, every user of the computer can connect to the published ports. So with other users, they need `--publish`.
pub fn behind_open_ports() {
    let student = Student::new();
    let port = student.create_lab("labrun");
    let uname = student.home().join("bin/uname");
    std::fs::write(&uname, "#!/bin/sh\necho Darwin\n").unwrap();
    std::fs::set_permissions(&uname, std::os::unix::fs::PermissionsExt::from_mode(0o755)).unwrap();
    // The mode stops nobody, as in the folders that Docker Desktop shares.
    student.run("echo made-up >private.txt && chmod 666 private.txt").ends(0);
    std::fs::create_dir(student.home().with_file_name("boris")).unwrap();
    let closed = student.run("labrun deploy my && labrun sql 'SELECT 6 * 7'").ends(0);
    assert!(closed.err.contains("boris") && closed.out.contains("42"), "{}", closed.all());
    assert!(!postgres_answers(port));
    student.run("labrun deploy my --publish").ends(0);
    assert!(postgres_answers(port));

    let file = student.folder().join("private.txt").display().to_string();
    let query = format!("SELECT pg_read_file('{}')", file.replace('\'', "''"));
    std::fs::write(student.folder().join("query.sql"), query).unwrap();
    let refused = student.run("labrun sql --file query.sql; rm -f query.sql").all();
    assert!(refused.contains("Permission denied") && !refused.contains("made-up"), "{refused}");

    student.run("labrun restart pg-2 && labrun deploy my && labrun exec pg-1 -- true").ends(0);
    student.run("labrun verify && labrun report --to hand-in").ends(0);
    assert!(student.owns_everything());
    student.run("labrun destroy").ends(0);
    assert_eq!(student.docker_objects("my"), NOTHING);
}

/// The image under test with the identity of other sources.
fn newer_image(tag: &str) -> String {
    let name = format!("labrun/tested:{tag}");
    let mut build =
        Command::new("docker").args(["build", "--quiet", "--tag", &name, "-"]).stdin(Stdio::piped()).spawn().unwrap();
    write!(build.stdin.take().unwrap(), "FROM {IMAGE}\nRUN echo -n newer >/usr/share/labrun/id").unwrap();
    assert!(build.wait().unwrap().success());
    name
}

/// Starts a command, and returns it with its first line that has these words.
fn start_until(student: &Student, line: &str, words: &str) -> (Child, String) {
    let mut child = student.command(&format!("exec {line} 2>&1")).stdout(Stdio::piped()).spawn().unwrap();
    let mut lines = BufReader::new(child.stdout.take().unwrap()).lines().map(Result::unwrap);
    let found =
        lines.find(|line| line.contains(words)).unwrap_or_else(|| panic!("`{line}` has ended without `{words}`"));
    std::thread::spawn(move || lines.count());
    (child, found)
}

pub fn interaction() {
    let student = Student::new();
    student.create_lab("labrun");
    student.run("labrun deploy my").ends(0);
    let pid = |child: &Child| Pid::from_raw(child.id() as i32);

    assert!(student.run("echo 'SELECT 6 * 7' | labrun sql -").ends(0).out.contains("42"));
    assert_eq!(student.run("echo kept | { labrun sql 'SELECT 1' >/dev/null; cat; }").out, "kept\n");
    let failed = student.run("LANG=ru_RU.UTF-8 ../bin/labrun stop nobody").ends(6);
    assert!(failed.out.is_empty() && failed.err.contains("узла"), "{}", failed.all());
    assert!(student.run("../bin/labrun deploy my").out.contains(" ../bin/labrun verify"));
    let on_terminal = student.run("TERM=xterm script --quiet --return --command 'labrun doctor' /dev/null").ends(0);
    assert!(on_terminal.out.contains("\x1b[32m"), "{}", on_terminal.out);

    student.run("labrun sql --session a 'CREATE TEMP TABLE t ()' && labrun sql --session a 'TABLE t'").ends(0);
    student.run("labrun step").ends(0);
    student.run("labrun verify").ends(5);
    student.run("labrun step --quit");

    // Ctrl-C reaches the whole job, and `kill` only the script.
    let (mut verify, _) = start_until(&student, "labrun verify", "cluster-ready");
    killpg(pid(&verify), Signal::SIGINT).unwrap();
    assert_eq!(verify.wait().unwrap().code(), Some(130));
    let (mut watch, url) = start_until(&student, "labrun watch --open", "http://127.0.0.1:");
    assert!(front_page(&url).contains("pg-1"), "{url}");
    let guessed = front_page(url.trim_start_matches("http://").split('/').next().unwrap());
    assert!(guessed.contains(" 403 "), "{guessed}");
    kill(pid(&watch), Signal::SIGTERM).unwrap();
    assert_eq!(watch.wait().unwrap().code(), Some(0));
    assert_eq!(front_page(&url), "");

    student.run("labrun watch --every 100ms --json | head -1").ends(0);
    let is_watching = || docker(&["top", &student.keeper("my")]).concat().contains("labrun watch");
    until("a command ends with its reader", || !is_watching());
    student.run("labrun destroy").ends(0);
    assert_eq!(student.docker_objects("my"), NOTHING);
}

pub fn leftovers() {
    let student = Student::new();
    student.run("labrun init small --from minimal").ends(0);
    let port = student.create_lab("labrun");
    let taken = TcpListener::bind(("127.0.0.1", port)).unwrap();
    let refused = student.run("labrun deploy my --json --lang ru").ends(4);
    assert_eq!(refused.json()["error"]["code"], "LR0302");
    assert!(refused.err.contains(&format!("порт {port} ")) && refused.err.contains("--port-offset"), "{}", refused.err);
    assert_eq!(student.docker_objects("my"), NOTHING);
    let moved = student.run("labrun run my --output ~/new/output --clean").ends(0);
    assert!(moved.err.contains(&format!("port {port} is in use, so 100 is added")), "{}", moved.err);
    assert!(student.home().join("new/output/.gitignore").exists() && student.owns_everything());
    assert_eq!(student.docker_objects("my"), NOTHING);
    drop(taken);

    let deploy = |name: &str| student.run(&format!("labrun deploy small --no-publish --name {name}")).ends(0);
    let names = ["one", "two", "deleted", "moved"];
    names.into_iter().for_each(|name| drop(deploy(name)));
    student.run("rm -r output/deleted && mv output/moved output/renamed").ends(0);
    let removed = student.run("labrun destroy --all --json").ends(0).json();
    assert_eq!(removed.as_array().unwrap().len(), names.len(), "{removed}");
    assert_eq!(names.map(|name| student.docker_objects(name)).concat(), NOTHING);
}

pub fn special_labs() {
    let student = Student::new();
    student.run("labrun run redis-sentinel --no-publish").ends(0);
    assert!(inspect(&student.keeper("redis-sentinel"), "{{.HostConfig.CapAdd}}").contains("SYS_ADMIN"));
    let again = student.run("labrun run redis-sentinel --no-publish --replace --clean").ends(0);
    assert!(!again.err.contains("Adding the packages"), "{}", again.err);
    assert_eq!(student.docker_objects("redis-sentinel"), NOTHING);
    assert!(student.owns_everything());
}

pub fn in_containers() {
    let student = Student::new();
    student.create_lab("labrun");
    let name = format!("launcher-{}", std::process::id());
    let deployed = student.run(&format!("labrun deploy my --backend docker --name {name}"));
    let session = student.run("labrun sql --session a 'CREATE TEMP TABLE t ()' && labrun sql --session a 'TABLE t'");
    let verified = student.run("labrun verify --only replication");
    student.run("labrun destroy").ends(0);

    [deployed, session, verified].into_iter().for_each(|result| drop(result.ends(0)));
    assert_eq!(docker(&["ps", "--all", "--quiet", "--filter", &format!("name={name}")]), NOTHING);
    assert_eq!(student.docker_objects(".containers"), NOTHING);
}
