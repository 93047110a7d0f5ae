//! Pairs for Dockerfiles.

use super::*;

#[test]
fn one_command_of_a_build_does_not_excuse_another() {
    assert_pairs(
        &[START, SCRIPT[1], (DOCKERFILE, "USER", "§\nUSER")],
        &[
            (
                "COPY start.sh /\nRUN chown -R postgres /opt && chmod 755 /opt",
                "COPY start.sh /\nRUN chmod +x /*.sh",
                "not executable",
            ),
            (
                "COPY start.sh /opt/\nRUN chmod +x /opt/start.sh",
                "COPY start.sh /opt/\nRUN mv /opt/start.sh /",
                "no such file",
            ),
            ("RUN tar xf etcd-v3.tgz && mv etcd /usr/bin/", "RUN tar xf scripts.tgz", "no such file"),
            (
                "COPY start.sh /start.sh\nRUN chmod +x /usr/bin/start.sh",
                "COPY start.sh /usr/bin\nRUN chmod +x /usr/bin/start.sh",
                "not in the image yet",
            ),
            ("RUN git clone a && if true; then ls; fi", "RUN git clone a || true", "`git` is not installed"),
            (
                "RUN echo postgresql | apt-key add - && lsb_release",
                "RUN apt-get install -y lsb-release && lsb_release",
                "`lsb_release` is not",
            ),
        ],
    );
    let pip = (DOCKERFILE, "RUN pip3", "RUN §; pip3");
    assert_pairs(
        &[&SYSTEM_PIP[..], &[pip, (DOCKERFILE, "-binary", "-binary && export PATH=/go:$PATH")]].concat(),
        &[("true", "export PATH=/opt/own/bin", "externally-managed")],
    );
}

#[test]
fn a_build_needs_its_folders_its_programs_and_valid_instructions() {
    assert_pairs(
        &[(DOCKERFILE, "postgres:15", "postgres:15-bookworm"), (DOCKERFILE, "", "§\n")],
        &[
            ("RUN mkdir /srv/archive", "RUN mkdir /tmp/archive", "may not write to /srv"),
            ("RUN touch /opt/wal/a", "RUN touch /opt/wal/a || true", "/opt/wal is not in the image"),
            ("RUN set -eo pipefail && ls", "RUN set -e && ls", "no `pipefail`"),
            ("RUN ls && \\\nRUN ls", "RUN ls && \\\n ls", "has become a command"),
            ("EXPOSE 5432, 8008", "EXPOSE 5432 8008", "commas"),
            (
                "RUN dos2unix /etc/patroni.yml",
                "RUN apt-get install -y dos2unix && dos2unix /etc/patroni.yml",
                "`dos2unix` is not",
            ),
            ("RUN pip install git+https://a/b", "RUN pip install https://a/b", "`git` is not"),
            ("ARG V=v3\nRUN ls a/releases/download/v$V", "ARG V=3\nRUN ls a/releases/download/v$V", "`v` twice"),
        ],
    );
    assert_pairs(
        &[
            (COMPOSE, "  proxy:\n", "  app: {build: {dockerfile: a.Dockerfile}}\n  proxy:\n"),
            ("a.Dockerfile", "", "FROM §\n"),
        ],
        &[
            ("ubuntu:22.04\nRUN apt-key add a", "postgres:15-bookworm\nRUN apt-key add a", "`gpg` is not"),
            ("rockylinux:9\nRUN dnf install -y curl", "rockylinux:8\nRUN dnf install -y curl", "curl-minimal"),
            (
                "rockylinux:8\nRUN dnf install -y postgresql16-server",
                "rockylinux:9\nRUN dnf install -y postgresql16-server",
                "dnf does not",
            ),
            (
                "almalinux:9\nRUN dnf install -y postgresql16-devel",
                "almalinux:9\nRUN dnf install -y --enablerepo=crb postgresql16-devel",
                "dnf does not",
            ),
            (
                "almalinux:9\nRUN dnf install -y patroni",
                "almalinux:9\nRUN dnf install -y epel-release && dnf install -y patroni",
                "dnf does not",
            ),
            ("rockylinux", "rockylinux:9", "cannot be pulled"),
            ("haproxy:stable", "haproxy:lts", "cannot be pulled"),
            ("quay.io/coreos/etcd", "quay.io/coreos/etcd:v3.5.9", "cannot be pulled"),
            ("confluentinc/cp-zookeeper:7.5", "confluentinc/cp-zookeeper:7.5.0", "cannot be pulled"),
        ],
    );
}

#[test]
fn a_comment_or_a_download_can_say_what_an_image_has() {
    let other = (
        "b.Dockerfile",
        "",
        "FROM postgres:14\nRUN apt-get update && apt-get install -y patroni\nCOPY patroni.yml /etc/\n",
    );
    assert_pairs(
        &[other, (COMPOSE, "build: .", "image: patroni"), (COMPOSE, "", "# docker build -f § -t patroni .\n")],
        &[("b.Dockerfile", "Dockerfile", "has PostgreSQL 14")],
    );
    let etcd = ("e.Dockerfile", "", "FROM alpine\nRUN wget https://github.com/etcd-io/etcd/releases/§/a\n");
    assert_pairs(
        &[etcd, (COMPOSE, ETCD, "build: {dockerfile: e.Dockerfile}"), (PATRONI, "etcd3:", "etcd:")],
        &[("latest", "download/v3.5.9", "has no API v2")],
    );
}

#[test]
fn the_other_commands_of_a_run_that_edits_the_settings_hide_nothing() {
    assert_pairs(
        &[(DOCKERFILE, "USER", "RUN sed -i s/shop/lab/ /etc/patroni.yml && §\nUSER"), (PATRONI, "/15/", "/14/")],
        &[("ls /usr/bin/confd", "sed -i /bin_dir/d /etc/patroni.yml", "has PostgreSQL 15")],
    );
    assert_pairs(
        &[(DOCKERFILE, "postgres:15", "rockylinux:9"), (COMPOSE, "/etc/patroni.yml", "/§/patroni.yml")],
        &[("config", "etc", "in its container")],
    );
}

#[test]
fn other_forms_of_a_copy_or_of_chmod_count() {
    assert_pairs(
        &[(DOCKERFILE, "/etc/patroni.yml\n", "/tmp/patroni.yml\nRUN §\n")],
        &[
            ("cp /tmp/patroni.yml /opt/.", "cp /tmp/patroni.yml /etc/.", "in its container"),
            ("chmod 644 /tmp/patroni.yml", "cp -t /etc /tmp/patroni.yml", "in its container"),
        ],
    );
    assert_pairs(
        &[START, SCRIPT[1], (DOCKERFILE, "USER", "COPY start.sh /\nRUN [\"chmod\", \"+x\", \"§\"]\nUSER")],
        &[("/opt", "/start.sh", "not executable")],
    );
}

#[test]
fn an_image_that_is_built_by_hand_needs_its_dockerfile_and_its_command() {
    let dir = written(
        "etcd",
        &[
            (COMPOSE, "build: .", "image: patroni:latest"),
            (COMPOSE, "  proxy:\n", "  load: {image: load-maker}\n  proxy:\n"),
            ("README.md", "", "docker build -t patroni .\n"),
        ],
    );
    let has = |text| !warnings(&dir, text).is_empty();
    assert!(!has("has no file Dockerfile") && !has("`load-maker`"));
    std::fs::remove_file(dir.path().join(DOCKERFILE)).unwrap();
    assert!(has("has no file Dockerfile"));
    std::fs::create_dir(dir.path().join("load-maker")).unwrap();
    std::fs::write(dir.path().join("load-maker/Dockerfile"), "FROM alpine\n").unwrap();
    assert!(has("`load-maker`"));
}

#[test]
fn the_repository_of_postgresql_needs_its_key() {
    let start = "§\nRUN echo 'deb http://apt.postgresql.org/pub/repos/apt bookworm-pgdg main' >>/etc/apt/sources.list";
    let with_key = "debian:12\nADD https://www.postgresql.org/a.asc /etc/apt/trusted.gpg.d/";
    assert_pairs(
        &[(DOCKERFILE, "postgres:15", start)],
        &[("debian:12", with_key, "has no key"), ("python:3.12-bookworm", "postgres:15-bookworm", "has no key")],
    );
}

#[test]
fn the_usual_compose_file_shows_how_an_image_is_built() {
    let dir = written(
        "etcd",
        &[
            (COMPOSE, "build: .", "build: {dockerfile: Dockerfile.plain}\n    image: shop-db"),
            ("Dockerfile.plain", "", "FROM postgres:15\n"),
            ("more.yml", "", "services:\n  third: {image: shop-db, command: patroni /etc/patroni.yml}\n"),
        ],
    );
    let found = crate::lint_project(dir.path(), &["more.yml".to_owned()], &|_| Default::default()).unwrap();
    assert!(found.skipped.iter().any(|note| note.contains("as if built from Dockerfile.plain")), "{:?}", found.skipped);
}

#[test]
fn the_syntax_of_each_target_is_checked() {
    let edits = [
        (DOCKERFILE, "FROM postgres:15", "FROM postgres:15 AS one"),
        (DOCKERFILE, "", "FROM one\nRUN if true; then ls; §\n"),
        (COMPOSE, "first:\n    build: .", "first:\n    build: {target: one}"),
    ];
    assert_pairs(&edits, &[("", "fi", "syntax error")]);
}

#[test]
fn compose_names_an_image_only_after_a_service_that_builds_it() {
    assert_pairs(
        &[(COMPOSE, "  proxy:\n", "  web: {image: shop_§}\n  proxy:\n")],
        &[("chat", "first", "in no public registry")],
    );
}

#[test]
fn a_dockerfile_outside_the_project_can_add_flags_to_etcd() {
    let edits = [
        (COMPOSE, ETCD, "build: {dockerfile: §}\n    command: etcd --data-dir /tmp/a"),
        (COMPOSE, "ETCD_ADVERTISE_CLIENT", "OWN"),
        ("Dockerfile.etcd", "", "FROM debian:12\n"),
    ];
    assert_pairs(&edits, &[("Dockerfile.etcd", "../other/Dockerfile", "advertise-client-urls is missing")]);
}
