//! Tests with the working projects in `tests/projects/working`, each with a mistake or in another form.

use std::fs;
use std::path::Path;

use crate::*;

pub(crate) use crate::rule::Edit;

pub(crate) const COMPOSE: &str = "compose.yaml";
pub(crate) const PATRONI: &str = "patroni.yml";
pub(crate) const HAPROXY: &str = "haproxy.cfg";
pub(crate) const DOCKERFILE: &str = "Dockerfile";

pub(crate) fn written(project: &str, edits: &[Edit]) -> tempfile::TempDir {
    let dir = tempfile::tempdir().unwrap();
    let source = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../tests/projects/working").join(project);
    for name in [COMPOSE, PATRONI, HAPROXY, DOCKERFILE] {
        fs::copy(source.join(name), dir.path().join(name)).unwrap();
    }
    for (name, from, to) in edits {
        if name == from {
            fs::rename(dir.path().join(name), dir.path().join(to)).unwrap();
            continue;
        }
        let text = fs::read_to_string(dir.path().join(name)).unwrap_or_default();
        assert!(text.contains(from), "{name} has no `{from}`");
        fs::write(dir.path().join(name), if from.is_empty() { text + to } else { text.replace(from, to) }).unwrap();
    }
    dir
}

/// A result in English.
pub(crate) struct Linted {
    pub findings: Vec<Diagnostic>,
    pub skipped: Vec<String>,
}

pub(crate) fn linted(dir: &Path) -> Linted {
    in_english(lint_project(dir, &[], &|_| HashMap::new()).unwrap())
}

fn in_english(found: Lint) -> Linted {
    Linted {
        findings: found.findings.iter().map(|one| one.diagnostic()).collect(),
        skipped: found.skipped.iter().map(|note| note.get(Lang::En).to_owned()).collect(),
    }
}

/// The findings as `error CODE message: help`, except the one about the single server, and then the notes.
fn printed(found: &Linted) -> Vec<String> {
    let line = |one: &Diagnostic| {
        let severity = if one.warning { "warning" } else { "error" };
        format!(
            "{severity} {} {}: {}",
            one.code,
            one.message,
            one.help.as_ref().map(labrun_locale::Text::en).unwrap_or_default()
        )
    };
    let findings = found.findings.iter().filter(|one| one.code != Code::OneZookeeper).map(line);
    findings.chain(found.skipped.iter().map(|note| format!("note {note}"))).collect()
}

/// Each finding must have all parts of one expected line, which `…` separates. Each of those must be a finding or a note.
#[track_caller]
pub(crate) fn assert_cases(project: &str, cases: &[(&[Edit], &[&str])]) {
    let fits = |line: &str, expected: &str| expected.split(" … ").all(|part| line.contains(part));
    let mut wrong = Vec::new();
    for (number, (edits, expected)) in cases.iter().enumerate() {
        let lines = printed(&linted(written(project, edits).path()));
        let are_expected =
            lines.iter().all(|line| line.starts_with("note ") || expected.iter().any(|one| fits(line, one)));
        if !are_expected || !expected.iter().all(|one| lines.iter().any(|line| fits(line, one))) {
            wrong.push(format!("case {number}: {edits:?}\n  expected {expected:?}\n  found {lines:?}"));
        }
    }
    assert!(wrong.is_empty(), "{}", wrong.join("\n"));
}

/// Whether the project with etcd has a finding with this text after the edits, whatever else it has.
pub(crate) fn reports(edits: &[Edit], text: &str) -> bool {
    let found = linted(written("etcd", edits).path());
    found.findings.iter().any(|finding| finding.message.en().contains(text))
}

/// For each finding with this text, whether it is a warning.
pub(crate) fn warnings(dir: &tempfile::TempDir, text: &str) -> Vec<bool> {
    let found = linted(dir.path());
    found.findings.iter().filter(|one| one.message.en().contains(text)).map(|one| one.warning).collect()
}

pub(crate) const VENV: &str = "python3 -m venv /opt/patroni && /opt/patroni/bin/pip";
pub(crate) const SYSTEM_PIP: [Edit; 3] =
    [(DOCKERFILE, "python3-venv", "python3-pip"), (DOCKERFILE, VENV, "pip3"), (DOCKERFILE, "ENV PATH", "ENV OTHER")];
pub(crate) const SCRIPT: [Edit; 2] = [
    (DOCKERFILE, "", "COPY --chmod=755 start.sh /\n"),
    (COMPOSE, "command: patroni /etc/patroni.yml", "command: /start.sh"),
];

#[test]
fn images_that_cannot_be_built_or_cannot_run_postgres_are_errors() {
    let [a, b, c] = SYSTEM_PIP;
    let python = (DOCKERFILE, "postgres:15", "python:3.12-bookworm");
    assert_cases(
        "etcd",
        &[
            (&SYSTEM_PIP, &["error LR0722 … externally-managed-environment"]),
            (&[a, b, c, (DOCKERFILE, "pip3 install", "pip3 install --break-system-packages")], &[]),
            (&[(DOCKERFILE, "update && ", "update\n    && ")], &["error LR0722 … is not an instruction"]),
            (&[(DOCKERFILE, "", "RUN <<END\necho done\nEND\n")], &[]),
            (&[(DOCKERFILE, "", "COPY init.sql /\n")], &["error LR0722 … has no init.sql"]),
            (&[(DOCKERFILE, "USER postgres\n", "")], &["error LR0722 … runs as root"]),
            (&[(DOCKERFILE, "postgres:15", "postgres:15-buster")], &["error LR0722 the image cannot be built"]),
            (&[(DOCKERFILE, "USER postgres\n", ""), (COMPOSE, "build: .", "build: .\n    user: postgres")], &[]),
            (
                &[python, (DOCKERFILE, "python3-venv", "postgresql-client && install -d /var/lib/postgresql/data")],
                &["error LR0722 … no PostgreSQL server"],
            ),
            (
                &[
                    (COMPOSE, "build: .", "image: postgres:15"),
                    (COMPOSE, "    command: patroni /etc/patroni.yml\n", ""),
                ],
                &["error LR0722 the image of … has no Patroni"],
            ),
        ],
    );
}

#[test]
fn data_directories_must_be_separate_and_writable() {
    assert_cases(
        "etcd",
        &[
            (&[(COMPOSE, "- second-data", "- first-data")], &["error LR0729"]),
            (&[(COMPOSE, "- first-data", "- ./data/first")], &["warning LR0722 … named volume"]),
            (&[(PATRONI, "/data/pgdata", "/data"), (DOCKERFILE, "USER", "RUN chmod 700 $PGDATA\nUSER")], &[]),
        ],
    );
}

#[test]
fn what_a_script_can_change_is_only_noted() {
    let [copy, run] = SCRIPT;
    let loopback = (PATRONI, "0.0.0.0:5432", "127.0.0.1:5432");
    let template = (PATRONI, "store:2379", "${STORE}");
    let placeholder = (HAPROXY, "first:5432", "FIRST_NODE:5432");
    let plain = ("start.sh", "", "#!/bin/sh\nexec patroni /etc/patroni.yml\n");
    assert_cases(
        "etcd",
        &[
            (&[copy, run, plain, loopback], &["error LR0711 … loopback"]),
            (
                &[
                    copy,
                    run,
                    ("start.sh", "", "export PATRONI_POSTGRESQL_LISTEN=*:5432\npatroni /etc/patroni.yml\n"),
                    loopback,
                ],
                &[],
            ),
            (&[copy, run, plain, template], &["error LR0728 … PATRONI_ETCD3_HOSTS"]),
            (
                &[
                    copy,
                    run,
                    ("start.sh", "", "gosu postgres patroni /etc/patroni.yml\n"),
                    (DOCKERFILE, "USER postgres\n", ""),
                ],
                &[],
            ),
            (
                &[copy, run, ("start.sh", "", "supervisord -c /patroni.conf\n"), (DOCKERFILE, "USER postgres\n", "")],
                &[],
            ),
            (&[placeholder], &["error LR0704"]),
        ],
    );
}

#[test]
fn what_is_outside_the_project_is_only_noted() {
    assert_cases(
        "etcd",
        &[
            (
                &[
                    (COMPOSE, "haproxy:2.4", "example/patroni\n    command: haproxy"),
                    (COMPOSE, "./haproxy.cfg:", "./other:"),
                    (HAPROXY, " first:", " 127.0.0.1:"),
                ],
                &["note haproxy.cfg was not checked"],
            ),
            (&[(COMPOSE, "build: .", "build: .\n    env_file: .env")], &["error LR0726 … no file .env"]),
            (
                &[(COMPOSE, "build: .", "build: .\n    env_file: .env"), (".env.example", "", "A=1\n")],
                &["warning LR0726 … must be created"],
            ),
        ],
    );
}

#[test]
fn settings_without_effect_are_warnings_with_harmless_advice() {
    let sockets = "      password: secret\n    parameters:\n      unix_socket_directories: '.'\n";
    assert_cases(
        "etcd",
        &[
            (
                &[(
                    PATRONI,
                    "    postgresql:\n      use_pg_rewind: true\n      parameters:\n        max",
                    "  postgresql:\n    use_pg_rewind: true\n    parameters:\n      max",
                )],
                &["warning LR0705 … indent this block by one more level, so that it is under `bootstrap.dcs`"],
            ),
            (&[(PATRONI, "      password: secret\n", sockets)], &["warning LR0705 … delete these lines"]),
            (
                &[(PATRONI, "max_connections: 50", "wal_level:\n          max_connections: 50")],
                &["warning LR0728 … a single value"],
            ),
            (&[(PATRONI, "secret", "%(PASSWORD)s")], &["error LR0103 … `%`"]),
            (&[(PATRONI, "ttl: 20", "ttl: 15")], &["warning LR0707 Patroni raises ttl from 15 to 20"]),
            (
                &[(COMPOSE, "PATRONI_NAME: first", "PATRONI_NAME: first\n      PATRONI_TTL: 30")],
                &["warning LR0705 … `PATRONI_TTL`"],
            ),
            (&[(PATRONI, "secret", "${PASSWORD}")], &["warning LR0728 … PATRONI_SUPERUSER_PASSWORD"]),
            (&[(PATRONI, "", "tags:\n  nosync: false\n")], &["warning LR0705 … appears twice"]),
            (&[(PATRONI, "", "watchdog: {mode: required}\n")], &["error LR0714 … no watchdog"]),
        ],
    );
}

#[test]
fn only_the_pool_for_writes_must_lead_to_the_leader() {
    let reads =
        (HAPROXY, "", "listen reads\n    bind *:5001\n    server a first:5432 check\n    server b second:5432 check\n");
    let plain = (HAPROXY, "    option httpchk GET /primary\n", "");
    let role =
        (HAPROXY, "/primary\n    http-check expect status 200", "/patroni\n    http-check expect rstring role.*master");
    assert_cases(
        "etcd",
        &[
            (&[reads], &[]),
            (&[reads, (HAPROXY, "", "    server c 127.0.0.1:5000 check backup\n")], &[]),
            (&[reads, plain], &["error LR0701 … `leader` … add the line `option httpchk`"]),
            (&[role, (DOCKERFILE, "zookeeper]", "zookeeper]==3.3.2")], &[]),
            (&[(HAPROXY, "timeout client 30m", "timeout client 30s")], &["warning LR0727 … 30 s"]),
            (&[(HAPROXY, "timeout client 30m", "timeout client 30s\n    timeout tunnel 1h")], &[]),
            (&[(COMPOSE, "::5000", "::5432")], &["error LR0717"]),
            (&[(COMPOSE, "::5000\"", "::5000\"\n      - 5001:5001")], &["warning LR0717"]),
        ],
    );
}

#[test]
fn only_an_order_that_does_harm_is_reported() {
    let early = (COMPOSE, "    depends_on:\n      - first\n      - second\n", "");
    assert_cases(
        "etcd",
        &[
            (&[early], &["error LR0730 `proxy` starts before `first`"]),
            (&[early, (COMPOSE, "haproxy:2.4", "haproxy:2.4\n    restart: always")], &[]),
            (&[early, (HAPROXY, "inter 1s", "init-addr libc,none")], &[]),
        ],
    );
    assert_cases("zookeeper", &[(&[], &[]), (&[early], &["warning LR0730 `proxy` can start before"])]);
}

#[test]
fn the_servers_of_the_store_must_start_and_form_one_cluster() {
    let second = "  other:\n    image: zookeeper:3.9\n  first:\n";
    assert_cases(
        "zookeeper",
        &[
            (
                &[(COMPOSE, "  first:\n", second), (PATRONI, "- store:2181", "- store:2181\n    - other:2181")],
                &["error LR0710 … two leaders"],
            ),
            (
                &[(COMPOSE, "ZOOKEEPER_CLIENT_PORT", "ZOOKEEPER_TICK_TIME")],
                &["error LR0722 … requires `ZOOKEEPER_CLIENT_PORT`"],
            ),
        ],
    );
    assert_cases(
        "etcd",
        &[
            (&[(COMPOSE, "ETCD_NAME=store", "ETCD_NAME=other")], &["error LR0722 … is not in `initial-cluster`"]),
            (
                &[(COMPOSE, "    healthcheck:", "    command: etcd --name store\n    healthcheck:")],
                &["error LR0722 … both a flag and a variable"],
            ),
            (
                &[(COMPOSE, "http://0.0.0.0:2380", "http://store:2380")],
                &["error LR0722 … `0.0.0.0` instead of the name"],
            ),
            (&[(COMPOSE, "ETCD_NAME=store", "ETCD_NAME=s${NUMBER: 1}")], &["error LR0726 … ${NAME:-value}"]),
        ],
    );
}

#[test]
fn compose_files_with_other_names_are_checked_together_when_they_are_named() {
    let dir = written("etcd", &[(PATRONI, "scope: shop\n", "")]);
    let text = fs::read_to_string(dir.path().join(COMPOSE)).unwrap();
    let (store, nodes) = text.split_once("  first:\n").unwrap();
    fs::write(dir.path().join("store.yaml"), store).unwrap();
    fs::write(dir.path().join("nodes.yaml"), format!("services:\n  first:\n{nodes}")).unwrap();
    fs::remove_file(dir.path().join(COMPOSE)).unwrap();
    let lines = |files: &[String]| printed(&in_english(lint_project(dir.path(), files, &|_| HashMap::new()).unwrap()));
    let unnamed = lines(&[]);
    assert!(unnamed.len() == 1 && unnamed[0].contains("`labrun lint -f nodes.yaml -f store.yaml`"), "{unnamed:?}");
    let named = lines(&["store.yaml".to_owned(), "nodes.yaml".to_owned()]);
    assert!(named.len() == 1 && named[0].starts_with("error LR0728 patroni.yml has no `scope`"), "{named:?}");
}

#[test]
fn a_missing_proxy_is_an_error_only_for_a_lab() {
    let dir = written("etcd", &[(COMPOSE, "haproxy:2.4", "nginx"), (COMPOSE, "./haproxy.cfg:", "./other:")]);
    fs::remove_file(dir.path().join(HAPROXY)).unwrap();

    assert!(printed(&linted(dir.path()))[0].starts_with("warning LR0721"));
    assert!(
        printed(&in_english(lint_for_lab(dir.path(), &Expected::default()).unwrap().0))[0].starts_with("error LR0721")
    );
}
