//! Tests for start scripts and health checks: what a shell really runs, how templates are filled in, and endless waits.

use super::cases::{COMPOSE, DOCKERFILE, Edit, NO_ADDRESS, PATRONI, SCRIPT, reports, warnings, written};

const START: &str = "exec patroni /etc/patroni.yml\n";
const TOOLS: Edit = (DOCKERFILE, "python3-venv", "python3-venv gettext-base curl");
const NO_NAMES: Edit = (COMPOSE, "PATRONI_NAME", "NODE");

/// Checks that a finding has the text, or that there is none if it is empty. The script is for bash with `set -e`,
/// unless it has a first line.
#[track_caller]
fn assert_found(edits: &[Edit], script: &str, expected: &str) {
    let dir = written("etcd", &[if script.is_empty() { &[][..] } else { &SCRIPT }, edits].concat());
    let head = if script.starts_with("#!") { "" } else { "#!/bin/bash\nset -e\n" };
    std::fs::write(dir.path().join("start.sh"), format!("{head}{script}")).unwrap();
    let found = crate::lint_project(dir.path(), &[], &|_| Default::default()).unwrap().findings;
    let found = found.iter().filter(|one| !one.message.contains("single etcd"));
    let found: String =
        found.map(|one| format!("{}: {}\n", if one.warning { "warning" } else { "error" }, one.message)).collect();
    assert!(found.contains(expected) && found.is_empty() == expected.is_empty(), "{edits:?}\n{script}\n{found}");
}

#[test]
fn only_a_failure_that_the_shell_notices_stops_a_script() {
    for lines in [
        "run() {\ngosu postgres \"$@\"\n}",
        "curl store && echo up",
        "! nc -z localhost 5432",
        "curl store | head -1",
        "curl store &",
        "while nc -z localhost 5432; do sleep 1; done",
        "echo \"usage:\npatroni\ncurl localhost\n\"",
        "for file in $MORE; do\ncurl -O $file\ndone",
        "set +o errexit\ncurl store",
        "set +xe\ncurl store",
        "patroni /etc/patroni.yml\ncurl store",
    ] {
        assert_found(&[], &format!("{lines}\n{START}"), "");
    }
    for lines in [
        "run() {\n  true\n}\ncurl store",
        "true && curl store",
        "set -o pipefail\ncurl store | head -1",
        "echo \"it's\" # isn't\ncurl store",
        "#!/bin/bash\nset -o errexit\ncurl store",
    ] {
        assert_found(&[], &format!("{lines}\n{START}"), "error: start.sh does not get to its end");
    }
    assert_found(&[], &format!("if [ -z \"$DEBUG\" ]; then\n  {START}fi\ncurl store\n"), "warning: start.sh probably");
    assert_found(&[(COMPOSE, "command: /", "command: bash /")], &format!("#!/bin/bash -e\ncurl store\n{START}"), "");
    assert_found(&[(COMPOSE, "patroni /etc/patroni.yml", "sh -c 'curl a && echo; patroni /etc/patroni.yml'")], "", "");
    assert_found(&[], ". /etc/profile\nexec patroni\n", "warning: start.sh probably fails: Patroni starts without");
    assert_found(&[], "export PATRONI_SCOPE=shop\nexec patroni\n", "");
}

#[test]
fn a_start_that_does_not_reach_patroni_is_reported() {
    assert_found(&[], "mkdir -p /tmp/a\necho ready\n", "ends without starting Patroni");
    assert_found(&[], "exec patroni -c /etc/patroni.yml\n", "no option `-c`");
    let root = [(DOCKERFILE, "USER postgres\n", "")];
    assert_found(&root, "exec su postgres -c patroni /etc/patroni.yml\n", "runs only `patroni`");
    assert_found(&root, "exec su postgres -c \"/opt/patroni/bin/patroni /etc/patroni.yml\"\n", "");
    let command = |text| [(COMPOSE, "patroni /etc/patroni.yml", text)];
    assert_found(&command("[patroni /etc/patroni.yml]"), "", "no program `patroni …`");
    assert_found(&command(">\n      sh -c 'mkdir /tmp/a\n      patroni /etc/patroni.yml'"), "", "arguments of `mkdir`");
}

#[test]
fn a_wait_without_an_end_is_reported() {
    for (test, expected) in [
        ("curl http://store:2379/health", ""),
        ("curl http://store:12379/health", "port 12379"),
        ("curl http://${STORE:-etcd}:2379/health", "no such service"),
        ("curl http://localhost:2379/health", "own container"),
        ("curl -sf http://store:2379/v2/keys", "API v2"),
        ("curl -s http://store:2379/v2/keys", ""),
        ("pg_isready -h $NODE", "only starts after it"),
        ("pg_isready -h proxy -p 5000", "only starts after it"),
    ] {
        let node = (COMPOSE, "PATRONI_NAME: first", "PATRONI_NAME: first\n      NODE: first");
        assert_found(&[TOOLS, node], &format!("until {test}; do\n  sleep 1\ndone\n{START}"), expected);
    }
    assert_found(&[], &format!("#!/bin/sh\nuntil echo > /dev/tcp/store/2379; do sleep 1; done\n{START}"), "needs bash");
}

#[test]
fn a_template_must_be_filled_in_and_used() {
    let fill = "envsubst < /etc/patroni.yml > /tmp/p.yml";
    for (name, lines, expected) in [
        ("name: ${NODE}\n", fill.to_owned(), ""),
        ("name: ${ME}\n", format!("ME=$(hostname)\n{fill}"), "does not export `ME`"),
        ("name: ${ME}\n", format!("ME=$(hostname)\nexport ME\n{fill}"), ""),
        ("name: ${ME}\n", format!("set -a\nME=$(hostname)\n{fill}"), ""),
        ("name: $(hostname)\n", fill.to_owned(), "does not fill in"),
        ("name: ${NODE}\n", fill.replace(" <", " '$OTHER' <"), "not in its list"),
        ("name: ${NODE}\n", fill.replace(" <", " '${NODE}' <"), ""),
        ("name: ${NODE}\n", fill.replace("/tmp/p", "/tmp/q"), "writes /tmp/q.yml, but Patroni gets /tmp/p.yml"),
        ("name: ${NODE}\n", fill.replace("/etc/patroni", "/tmp/p"), "empties /tmp/p.yml"),
        ("name: _ME_\n", "sed 's/_ME_/$NODE/' /etc/patroni.yml > /tmp/p.yml".to_owned(), "single quotes"),
        ("name: _ME_\n", "sed 's/_ME_/'$NODE'/' /etc/patroni.yml > /tmp/p.yml".to_owned(), ""),
    ] {
        assert_found(&[TOOLS, NO_NAMES, (PATRONI, "", name)], &format!("{lines}\nexec patroni /tmp/p.yml\n"), expected);
    }
    let settings = include_str!("../../../tests/projects/working/etcd/patroni.yml");
    for (end, settings, expected) in [
        ("END", settings.to_owned(), ""),
        ("'END'", settings.to_owned(), "is in quotes"),
        ("END", settings.replace("  bin_dir", "   bin_dir"), "is not YAML"),
    ] {
        let script = format!("cat > /tmp/p.yml <<{end}\nname: ${{NODE}}\n{settings}END\nexec patroni /tmp/p.yml\n");
        assert_found(&[NO_NAMES], &script, expected);
    }
    assert_found(&[(PATRONI, "data/pgdata", "data/${NODE}")], "", "warning: Patroni does not replace");
}

#[test]
fn a_harmless_line_does_not_hide_a_mistake() {
    let message = "echo \"[patroni-entrypoint] starting\" >&2";
    for line in [message, "echo a > $HOME/.pgpass", "date >> \"$LOG_FILE\"", "python3 -c \"import socket\""] {
        assert_found(&[(PATRONI, "store:", "stroe:")], &format!("{line}\n{START}"), "error: `stroe`");
    }
    assert_found(&[(PATRONI, "store:", "stroe:")], &format!("echo a > $CONFIG\n{START}"), "warning: `stroe`");
}

#[test]
fn a_health_check_or_an_order_can_work_in_another_way() {
    let check = |test| [(COMPOSE, "[CMD, etcdctl, endpoint, health]", test), (COMPOSE, "v3.5.21", "v3.4.13")];
    for test in
        ["curl localhost:2379; exit 0", "curl localhost:2379 | cat", "curl localhost:2379 || etcdctl version || exit 1"]
    {
        assert_found(&check(test), "", "");
    }
    assert_found(&check("[CMD, curl, localhost, '||', exit, '1']"), "", "`||` is a plain argument");
    let [failing, old] = check("curl localhost:2379 || exit 1");
    assert_found(&[failing, old], "", "error: `store` never");
    let optional = (COMPOSE, "service_healthy", "service_healthy\n        required: false");
    assert_found(&[failing, old, optional], "", "warning: `store` can work");
    let needs = "    depends_on:\n      - first\n      - second\n";
    assert_found(&[(COMPOSE, needs, "    links: [first, second]\n")], "", "");
    assert_found(
        &[(COMPOSE, needs, ""), ("README.md", "", "docker compose up -d proxy\n")],
        "",
        "warning: `proxy` can",
    );
}

#[test]
fn envsubst_fills_in_a_quoted_document() {
    let has_it = |command: &str| {
        let dir = written("etcd", &[SCRIPT[0], SCRIPT[1], NO_ADDRESS]);
        let document = "scope: a\nrestapi:\n  listen: 0.0.0.0:8008\npostgresql:\n  connect_address: ${OWN}\n";
        let script = format!("#!/bin/sh\n{command} > /tmp/p.yml <<'END'\n{document}END\nexec patroni /tmp/p.yml\n");
        std::fs::write(dir.path().join("start.sh"), script).unwrap();
        !warnings(&dir, "is in quotes").is_empty()
    };
    assert!(has_it("cat") && !has_it("envsubst"));
}

#[test]
fn a_split_command_has_no_syntax_error() {
    let command = |text| [(COMPOSE, "patroni /etc/patroni.yml", text)];
    assert!(!reports(&command("sh -c until true; do sleep 1; done"), "syntax error"));
    assert!(reports(&command("sh -c 'until true; sleep 1'"), "syntax error"));
}

#[test]
fn messages_quote_no_passwords_from_commands() {
    let script = |text| vec![SCRIPT[0], SCRIPT[1], TOOLS, ("start.sh", "", text)];
    let by_hand = vec![
        (COMPOSE, "build: .", "image: own-patroni"),
        ("prepare.sh", "", "docker build --build-arg KEY=hunter2 -t own-patroni .\n"),
    ];
    for (edits, expected) in [
        (script("#!/bin/sh\nuntil curl http://hunter2@gone/; do sleep 1; done\npatroni /etc/patroni.yml\n"), "`gone`"),
        (
            script("#!/bin/sh\nsed 's/A/hunter2@$B/' /etc/patroni.yml > /tmp/p.yml\npatroni /tmp/p.yml\n"),
            "single quotes",
        ),
        (vec![(COMPOSE, "patroni /etc/patroni.yml", "[patroni --password hunter2]")], "no program"),
        (by_hand, "must be built"),
    ] {
        let found = crate::lint_project(written("etcd", &edits).path(), &[], &|_| Default::default()).unwrap();
        let text: String = found.findings.into_iter().map(|one| one.message + &one.help.unwrap_or_default()).collect();
        assert!(text.contains(expected) && !text.contains("hunter2"), "{text}");
    }
}
