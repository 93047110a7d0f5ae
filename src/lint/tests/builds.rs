//! Tests of the rules for what a build installs and leaves in an image, with the projects of `cases`.

use super::cases::{COMPOSE, DOCKERFILE, Edit, PATRONI, SYSTEM_PIP, VENV, assert_cases};

const fn packages(names: &'static str) -> Edit {
    (DOCKERFILE, "python3-venv", names)
}

const fn line(text: &'static str) -> Edit {
    (DOCKERFILE, "USER postgres", text)
}

#[test]
fn installations_fail_as_certainly_as_the_shell_and_the_packages_say() {
    let [a, b, c] = SYSTEM_PIP;
    let source = (DOCKERFILE, "psycopg2-binary", "psycopg2");
    let path = "python3 -m venv /opt/patroni\nENV PATH=/opt/patroni/bin:/usr/lib/postgresql/15/bin:$PATH\nRUN pip";
    let wheel = (DOCKERFILE, "pip3 install", "pip3 install --break-system-packages -U wheel");
    assert_cases(
        "etcd",
        &[
            (&[packages("python3-venv openjdk-17-jre")], &["warning LR0722 … `default-jre`"]),
            (&[packages("python3-venv openjdk-21-jre")], &[]),
            (&[packages("python3-venv; apt-get install -y netcat; true")], &["warning LR0722 … `netcat`"]),
            (&[(DOCKERFILE, VENV, path)], &[]),
            (&[a, b, c, wheel], &["warning LR0722 … cannot replace the wheel"]),
            (&[source, packages("python3-venv gcc libpq-dev")], &["warning LR0722 … python3-dev"]),
            (&[source, packages("python3-venv gcc libpq-dev python3-dev")], &[]),
        ],
    );
    assert!(
        crate::images::package_names::not_in_alpine("postgresql-client-16")
            .unwrap()
            .help
            .contains("postgresql16-client")
    );
    assert!(crate::images::package_names::not_in_alpine("postgresql-client").is_none());
}

#[test]
fn users_must_exist_and_have_free_numbers() {
    assert_cases(
        "etcd",
        &[
            (&[line("USER keeper\nRUN true\nUSER postgres")], &["warning LR0722 … user keeper"]),
            (&[line("RUN useradd keeper\nUSER keeper\nRUN true\nUSER postgres")], &[]),
            (&[line("RUN useradd -u 999 keeper\nUSER postgres")], &["warning LR0722 … 999"]),
        ],
    );
}

#[test]
fn an_image_leaves_the_data_directory_empty() {
    let inside = line("USER postgres\nRUN mkdir -p -m 700 /var/lib/postgresql/data/pgdata/archive");
    let beside = line("USER postgres\nRUN mkdir -p /var/lib/postgresql/data/archive");
    assert_cases("etcd", &[(&[inside], &["warning LR0722 … pgdata/archive"]), (&[beside], &[])]);
}

#[test]
fn a_volume_over_a_folder_that_the_image_lacks_belongs_to_root() {
    let edits = [
        line(""),
        (PATRONI, "/var/lib/postgresql/data/pgdata", "/data"),
        (COMPOSE, "first-data:/var/lib/postgresql/data", "first-data:/data"),
        (COMPOSE, "second-data:/var/lib/postgresql/data", "second-data:/data"),
    ];
    assert_cases(
        "etcd",
        &[(
            &edits,
            &["error LR0722 … runs as root", "warning LR0722 … belongs to root", "warning LR0722 … wider permissions"],
        )],
    );
}

#[test]
fn the_context_is_the_root_for_a_build() {
    let (known, unknown) = (line("COPY ../haproxy.cfg /\nUSER postgres"), line("COPY ../a.cfg /\nUSER postgres"));
    assert_cases("etcd", &[(&[known], &[]), (&[unknown], &["LR0722 … sees nothing above"])]);
}

#[test]
fn patroni_must_be_where_its_user_finds_it() {
    let no_path = (DOCKERFILE, "ENV PATH", "ENV OTHER");
    let activated = (DOCKERFILE, "/opt/patroni/bin/pip", ". /opt/patroni/bin/activate && pip");
    let [a, b, c] = SYSTEM_PIP;
    let of_root = (DOCKERFILE, "pip3 install", "pip3 install --user --break-system-packages");
    assert_cases(
        "etcd",
        &[
            (&[activated], &[]),
            (&[activated, no_path], &["warning LR0722 … /opt/patroni/bin is not in `PATH`"]),
            (&[(DOCKERFILE, "/opt/patroni", "/root/env")], &["warning LR0722 … in /root"]),
            (&[a, b, c, of_root], &["warning LR0722 … in /root"]),
        ],
    );
}

#[test]
fn pip_needs_the_names_of_pypi() {
    let named = |name| [(DOCKERFILE, "psycopg2-binary", name)];
    assert_cases(
        "etcd",
        &[
            (&named("psycopg2-binary yaml"), &["warning LR0722 … `PyYAML`"]),
            (&named("psycopg2-binary patroni==3.4.0"), &["warning LR0722 … no Patroni 3.4.0"]),
            (&named("psycopg2-binary patroni==4.0.4"), &[]),
        ],
    );
}

#[test]
fn names_and_tags_that_were_never_published_are_reported() {
    let service = |text| [(COMPOSE, "  proxy:\n", text)];
    let unpublished = ["warning LR0722 … no such name or tag"];
    assert_cases(
        "etcd",
        &[
            (&service("  x:\n    image: grafana\n  proxy:\n"), &unpublished),
            (&service("  x:\n    image: kibana\n  proxy:\n"), &unpublished),
            (&service("  x:\n    image: kibana:8.15.0\n  proxy:\n"), &[]),
            (&service("  x:\n    image: postgres:16-buster\n    command: psql\n  proxy:\n"), &unpublished),
        ],
    );
}

#[test]
fn the_images_that_the_instructions_build_are_checked() {
    let service = |text| (COMPOSE, "  proxy:\n", text);
    let (app, built) = (
        service("  x:\n    image: shop/app\n  proxy:\n"),
        ("up.sh", "", "docker build -t shop/app -f app.Dockerfile .\n"),
    );
    let file = |text| ("app.Dockerfile", "", text);
    let broken = file("FROM debian:12\nRUN apk add curl\n");
    assert_cases(
        "etcd",
        &[
            (&[app, built, broken], &["warning LR0722 … has no `apk`"]),
            (&[app, built, file("FROM bitnami/etcd\n")], &["warning LR0722 … can no longer be pulled"]),
            (&[app, built, file("FROM debian:12\nCOPY a.txt /\n")], &["warning LR0722 … has no a.txt"]),
            (&[app, built, file("FROM ubuntu:14.04\nRUN apt-get update\n")], &[]),
            (&[app, broken], &[]),
            (&[built, broken], &[]),
        ],
    );
}

#[test]
fn a_dockerfile_for_kubernetes_is_not_guessed() {
    let dir = super::cases::written(
        "etcd",
        &[(COMPOSE, "build: .", "image: patroni"), (DOCKERFILE, "apt-get update && ", "")],
    );
    std::fs::create_dir(dir.path().join("kubernetes")).unwrap();
    std::fs::rename(dir.path().join(DOCKERFILE), dir.path().join("kubernetes/Dockerfile")).unwrap();
    let found = crate::lint_project(dir.path(), &[], &|_| Default::default()).unwrap();
    assert!(found.findings.iter().filter_map(|one| one.file.as_ref()).all(|file| !file.name.contains("kubernetes")));
    assert!(found.skipped.iter().all(|note| !note.contains("as if built")));
}

#[test]
fn apt_needs_current_versions_and_asks_only_about_further_packages() {
    assert_cases(
        "etcd",
        &[
            (&[packages("python3-venv curl=7.88.1-10+deb12u5")], &["warning LR0722 … built for bookworm"]),
            (&[packages("python3-venv jq=1.6-2.1")], &["warning LR0722 … is pinned to 1.6-2.1"]),
            (&[packages("python3-venv jq=1.6-2.1"), (DOCKERFILE, "postgres:15", "postgres:15-bookworm")], &[]),
            (&[packages("python3-venv jq=1.*")], &[]),
            (&[line("RUN apt-get install less unzip\nUSER postgres")], &[]),
            (&[line("RUN apt-get install less vim\nUSER postgres")], &["warning LR0722 … confirmation"]),
        ],
    );
}

#[test]
fn curl_follows_and_fails_only_with_its_options() {
    let (curl, run) = (packages("python3-venv curl"), |text| (DOCKERFILE, "ENV PATH", text));
    assert_cases(
        "etcd",
        &[
            (&[curl, run("RUN curl -LO https://dl.min.io/mc\nENV PATH")], &["warning … saves the error page"]),
            (&[curl, run("RUN curl -fLO https://dl.min.io/mc\nENV PATH")], &["warning … cannot be built"]),
            (
                &[curl, run("RUN curl https://github.com/a/b/releases/download/c | tar xz\nENV PATH")],
                &["warning … redirects"],
            ),
            (&[curl, run("RUN curl -sL https://github.com/a/b/releases/download/c | tar xz\nENV PATH")], &[]),
        ],
    );
}

#[test]
fn a_list_has_no_operators() {
    let list = (DOCKERFILE, "", "CMD [\"sleep\", \"5\", \"&&\", \"patroni\", \"/etc/patroni.yml\"]\n");
    let used = (COMPOSE, "    command: patroni /etc/patroni.yml\n", "");
    assert_cases("etcd", &[(&[list, used], &["warning LR0722 … a plain argument"]), (&[list], &[])]);
}

#[test]
fn the_folder_of_a_package_has_the_right_mode() {
    let edits = [
        (DOCKERFILE, "postgres:15", "shop/base"),
        (PATRONI, "/var/lib/postgresql/data/pgdata", "/var/lib/pgsql/17/data"),
        (COMPOSE, "/var/lib/postgresql/data", "/var/lib/pgsql/17/data"),
    ];
    assert_cases("etcd", &[(&edits, &[])]);
}

#[test]
fn images_with_extensions_have_their_own_distributions() {
    let (app, file) = ((COMPOSE, "  proxy:\n", "  x:\n    build: {dockerfile: x.Dockerfile}\n  proxy:\n"), |text| {
        ("x.Dockerfile", "", text)
    });
    assert_cases(
        "etcd",
        &[
            (
                &[app, file("FROM timescale/timescaledb:latest-pg16\nRUN apt-get update\nCMD psql\n")],
                &["warning … has no `apt-get`"],
            ),
            (
                &[
                    app,
                    file(
                        "FROM postgis/postgis:17-3.5\nRUN apt-get update && apt-get install -y python3-pip && pip install --break-system-packages a\nCMD psql\n",
                    ),
                ],
                &["warning … this version of pip", "warning … out of support"],
            ),
            (
                &[
                    app,
                    file(
                        "FROM postgis/postgis:18-3.6\nRUN apt-get update && apt-get install -y python3-pip && pip install --break-system-packages a\nCMD psql\n",
                    ),
                ],
                &[],
            ),
        ],
    );
}

#[test]
fn a_build_must_be_that_of_the_image() {
    let used = (COMPOSE, "  proxy:\n", "  x:\n    image: grafana\n  proxy:\n");
    let other = |text| ("other.yaml", "", text);
    let private = (COMPOSE, "build: .", "image: 10.0.0.1:5000/patroni:1");
    assert_cases(
        "etcd",
        &[
            (&[used, other("services:\n  a:\n    build: .\n    image: grafana\n")], &["note"]),
            (
                &[used, other("services:\n  a:\n    build: .\n  b:\n    image: grafana\n")],
                &["warning … no such name", "note"],
            ),
            (
                &[private, ("README.md", "", "docker build -t <registry>/patroni:<version> .\n")],
                &["note … as if built"],
            ),
        ],
    );
}
