//! A project for a newer version of a program has no mistake for that reason.

use super::cases::{COMPOSE, DOCKERFILE, Edit, HAPROXY, PATRONI, assert_cases, linted, written};

const fn image(text: &'static str) -> Edit {
    (COMPOSE, "image: haproxy:2.4", text)
}

#[test]
fn an_unknown_keyword_of_haproxy_is_an_error_only_in_a_version_that_the_tables_cover() {
    let unknown = (HAPROXY, "retries 2", "option quantum-retries");
    assert_cases(
        "etcd",
        &[
            (&[unknown, image("image: haproxy:3.5")], &["error LR0722 … does not start"]),
            (&[unknown, image("image: haproxy:3.6")], &["warning LR0722 … a newer version may accept it"]),
            (&[unknown, image("image: haproxy")], &["warning LR0722 … a newer version may accept it"]),
            (&[(HAPROXY, "roundrobin", "round-robin"), image("image: haproxy")], &["error LR0722 … `round-robin`"]),
        ],
    );
}

#[test]
fn a_check_can_have_a_section_of_its_own() {
    let moved = [
        (HAPROXY, "    option httpchk GET /primary\n    http-check expect status 200\n", ""),
        (HAPROXY, "default-server ", "default-server healthcheck primary "),
        (HAPROXY, "", "healthcheck primary\n    type httpchk GET /primary\n"),
    ];
    let with = |version| [&moved[..], &[image(version)]].concat();
    assert_cases(
        "etcd",
        &[(&with("image: haproxy:3.4"), &[]), (&with("image: haproxy:3.2"), &["error LR0722 … needs version 3.4"])],
    );
}

#[test]
fn an_unknown_key_of_compose_is_an_error_only_if_it_is_misspelled_or_misplaced() {
    assert_cases(
        "etcd",
        &[
            (&[image("image: haproxy:2.4\n    umask: '0027'")], &[]),
            (&[(COMPOSE, "", "jobs:\n  report: {image: debian, triggers: {manual: true}}\n")], &[]),
            (&[image("image: haproxy:2.4\n    hibernate: true")], &["warning LR0726 … a newer version may accept it"]),
            (&[image("image: haproxy:2.4\n    restrat: always")], &["error LR0726 … `restrat`"]),
            (&[image("image: haproxy:2.4\n    interval: 5s")], &["error LR0726 … `interval`"]),
        ],
    );
}

#[test]
fn the_settings_of_patroni_5_are_read_but_not_those_of_labrun_agent() {
    let dynamic = |text| (PATRONI, "  dcs:\n", text);
    assert_cases(
        "etcd",
        &[
            (&[(PATRONI, "", "site: east\n"), dynamic("  dcs:\n    synchronous_cross_site: any\n")], &[]),
            (&[dynamic("  dcs:\n    takeover_after: 2\n")], &["LR0705 only labrun-agent"]),
        ],
    );
    let project = written("etcd", &[dynamic("  dcs:\n    takeover_aftr: 2\n")]);
    let help = linted(project.path()).findings.remove(0).help.unwrap();
    assert!(!help.en().contains("takeover"), "{help:?}");
}

#[test]
fn postgres_19_is_known_to_protect_its_python() {
    let outside = (DOCKERFILE, "python3 -m venv /opt/patroni && /opt/patroni/bin/pip", "pip3");
    let found = |base| {
        let project =
            written("etcd", &[outside, (DOCKERFILE, "python3-venv", "python3-pip"), (DOCKERFILE, "postgres:15", base)]);
        Vec::from_iter(linted(project.path()).findings.into_iter().map(|finding| finding.code))
    };
    assert_eq!(found("postgres:19"), found("postgres:18"));
    assert_ne!(found("postgres:19"), found("postgres:99"));
}
