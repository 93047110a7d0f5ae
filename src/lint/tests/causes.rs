//! A finding points at the line that has to change.

use super::cases::{COMPOSE, Edit, HAPROXY, PATRONI, written};
use crate::*;

/// The findings that are no mere advice, as `file:line: message`.
fn problems(dir: &Path) -> Vec<String> {
    let findings = lint_for_lab(dir, &Expected::default()).unwrap().0.findings;
    let line = |finding: &Finding| {
        let (file, span) = finding.location().unwrap();
        format!("{}:{}: {}", file.name, file.position(span.start).0, finding.message(Lang::En))
    };
    findings.iter().filter(|finding| finding.severity() != Severity::Advice).map(line).collect()
}

#[test]
fn what_a_typo_makes_missing_is_blamed_on_the_typo() {
    let cases: [Edit; 4] = [
        (PATRONI, "\npostgresql:", "\npostgrsql:"),
        (PATRONI, "username: replicator", "usernme: replicator"),
        (HAPROXY, "default-server", "default-sever"),
        (PATRONI, "etcd3:", "etd3:"),
    ];
    for edit @ (file, _, wrong) in cases {
        let dir = written("etcd", &[edit]);
        let text = std::fs::read_to_string(dir.path().join(file)).unwrap();
        let line = text.lines().position(|line| line.contains(wrong.trim())).unwrap() + 1;
        let found = problems(dir.path());
        assert!(!found.is_empty() && found.iter().all(|it| it.starts_with(&format!("{file}:{line}:"))), "{found:?}");
    }
}

#[test]
fn a_cyrillic_letter_is_named_wherever_it_breaks_a_name() {
    let cases: [(Edit, &str); 4] = [
        ((PATRONI, "replication replicator", "replication repli\u{441}ator"), "patroni.yml:22:"),
        ((PATRONI, "username: replicator", "username: repli\u{441}ator"), "patroni.yml:31:"),
        ((COMPOSE, "NAME: first\n", "NAME: first\n      PATRONI_SCOPE: sh\u{43e}p\n"), "compose.yaml:20:"),
        ((HAPROXY, "second:5432", "se\u{441}ond:5432"), "haproxy.cfg:"),
    ];
    for (edit, place) in cases {
        let found = problems(written("etcd", &[edit]).path());
        let is_right = |line: &String| line.starts_with(place) && line.contains("a Cyrillic");
        assert!(!found.is_empty() && found.iter().all(is_right), "{place} {found:?}");
    }
}

#[test]
fn a_harmless_cyrillic_letter_is_not_blamed() {
    let edits = [(PATRONI, "scope: shop", "scope: sh\u{43e}p"), (PATRONI, "hosts: store", "hosts: absent")];
    let found = problems(written("etcd", &edits).path()).concat();
    assert!(found.starts_with("patroni.yml:7:") && !found.contains("Cyrillic"), "{found}");
}

#[test]
fn a_copied_service_is_told_to_start_its_own_file() {
    let dir = written("etcd", &[]);
    let shared = std::fs::read_to_string(dir.path().join(PATRONI)).unwrap();
    let mut compose = std::fs::read_to_string(dir.path().join(COMPOSE)).unwrap();
    for name in ["first", "second"] {
        let own = [8008, 5432].iter().fold(format!("name: {name}\n{shared}"), |text, port| {
            text.replace(&format!(":{port}\n"), &format!(":{port}\n  connect_address: {name}:{port}\n"))
        });
        std::fs::write(dir.path().join(format!("{name}.yml")), own).unwrap();
        compose = compose.replace(&format!("- {name}-data:/var/lib/postgresql/data"), "- .:/conf");
    }
    let compose = compose.replace("PATRONI_", "OTHER_").replace("/etc/patroni.yml", "/conf/first.yml");
    std::fs::write(dir.path().join(COMPOSE), compose).unwrap();

    let expected = "compose.yaml:29: `second` starts with the file first.yml of `first`, and second.yml is unused";
    assert_eq!(problems(dir.path()), [expected]);
}

#[test]
fn synchronous_settings_are_demanded_only_for_a_lab_that_needs_them() {
    let count = |needs_sync_standby, edits: &[Edit]| {
        let lab = Expected { needs_sync_standby, ..Expected::default() };
        let findings = lint_for_lab(written("etcd", edits).path(), &lab).unwrap().0.findings;
        findings.iter().filter(|finding| finding.rule.code == Code::NotSynchronous).count()
    };
    assert_eq!(count(true, &[(PATRONI, "ttl: 20", "synchronous_mode: tru")]), 1);
    let quorum = (PATRONI, "ttl: 20", "synchronous_mode: quorum");
    let no_wait = (PATRONI, "max_connections: 50", "synchronous_commit: 'off'");
    assert_eq!(
        [count(false, &[]), count(true, &[]), count(true, &[quorum]), count(true, &[quorum, no_wait])],
        [0, 1, 0, 1]
    );
}

#[test]
fn a_node_in_the_network_of_another_service_is_reached_by_that_name() {
    let shared = "  first: {image: 'debian:12', command: sleep infinity}\n  node:\n    network_mode: service:first\n";
    assert_eq!(problems(written("etcd", &[(COMPOSE, "  first:\n", shared)]).path()), [""; 0]);
}
