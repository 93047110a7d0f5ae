//! Pairs for entry points, start scripts and instructions.

use super::*;

#[test]
fn no_shell_reads_the_list_of_an_entry_point() {
    let script = ("start.sh", "", "#!/bin/sh\nexec \"$@\"\n");
    assert_pairs(
        &[NO_COMMAND, SCRIPT[0], script, (DOCKERFILE, "", "ENTRYPOINT §\n")],
        &[
            (r#"["patroni /etc/patroni.yml"]"#, "patroni /etc/patroni.yml", "there is no program"),
            (r#"["patroni", "$FILE"]"#, "patroni $FILE", "name of a variable"),
            (r#"["start.sh"]"#, "[\"start.sh\"]\nCOPY start.sh /usr/bin/", "is not in `PATH`"),
            (r#"["/start.sh"]"#, "[\"/start.sh\"]\nCMD [\"patroni\", \"/etc/patroni.yml\"]", "but gets none"),
            (
                r#"["/usr/bin/tini", "--", "patroni", "/etc/patroni.yml"]"#,
                "[\"tini\", \"patroni\"]\nRUN apt-get install -y tini",
                "no `tini`",
            ),
        ],
    );
}

#[test]
fn a_start_script_leaves_the_database_to_patroni_and_fits_its_image() {
    let script = ("start.sh", "", "#!/bin/sh\nset -e\n§\nexec patroni /etc/patroni.yml\n");
    assert_pairs(
        &[SCRIPT[0], SCRIPT[1], script, (DOCKERFILE, "postgres:15", "postgres:15-bookworm")],
        &[
            ("psql -c 'SELECT 1'", "psql -h other -c 'SELECT 1'", "runs before Patroni"),
            (
                "initdb -D $PGDATA/pgdata",
                "if [ $PATRONI_NAME = first ]; then initdb -D $PGDATA/pgdata; fi",
                "its own database",
            ),
            ("set -o pipefail", "set -u", "no `pipefail`"),
            (
                "exec /usr/bin/patroni /etc/patroni.yml",
                "exec /opt/patroni/bin/patroni /etc/patroni.yml",
                "does not exist",
            ),
        ],
    );
    assert_pairs(
        &[SCRIPT[0], SCRIPT[1], script, (DOCKERFILE, "postgres:15", "postgres:15-alpine")],
        &[("IP=$(hostname -I)", "IP=$(hostname -i)", "has no `-I`")],
    );
    assert_pairs(
        &[SCRIPT[0], SCRIPT[1], script, (PATRONI, "/15/", "/14/")],
        &[("echo a >> \"$HOME/.ssh/config\"", "echo a >> \"$FILE\"", "has PostgreSQL 15")],
    );
    assert_pairs(
        &[
            SCRIPT[0],
            script,
            (COMPOSE, "  proxy:\n", "  etcd: {build: ., entrypoint: /start.sh, command: etcd}\n  proxy:\n"),
        ],
        &[("", "if [ \"$1\" = etcd ]; then exec \"$@\"; fi", "instead of etcd")],
    );
}

#[test]
fn an_unknown_value_in_a_template_hides_no_mistake_beside_it() {
    let script = "#!/bin/sh\nfor f in /run/secrets/*; do export \"$f\"=\"$(cat $f)\"; done\nexport IP=$(hostname -i)\n\
                  envsubst < /etc/patroni.yml > /tmp/p.yml\nexec patroni /tmp/p.yml\n";
    let list = (COMPOSE, "PATRONI_POSTGRESQL_CONNECT_ADDRESS:", "LIST: \"'a','b'\"\n      OWN:");
    assert_pairs(
        &[SCRIPT[0], SCRIPT[1], ("start.sh", "", script), list, (PATRONI, "  data_dir", "§\n  data_dir")],
        &[
            ("     connect_address: ${IP}:5432", "  connect_address: ${IP}:5432", "is not YAML"),
            ("  connect_address: ${IP}:5439", "  connect_address: ${IP}:5432", "has another port"),
            ("  other: ${LIST}", "  other: [${LIST}]", "is not YAML"),
        ],
    );
}

#[test]
fn services_beside_the_cluster_need_their_files_and_folders() {
    let files = [
        ("a.Dockerfile", "", "FROM alpine\nCOPY run.sh /\n"),
        ("run.sh", "", "#!/bin/sh\n"),
        (COMPOSE, "  proxy:\n", "  app: {§}\n  proxy:\n"),
    ];
    assert_pairs(
        &files,
        &[
            (
                "build: {dockerfile: a.Dockerfile}, command: /run.sh",
                "build: {dockerfile: a.Dockerfile}, command: sh /run.sh",
                "not executable",
            ),
            (
                "image: prom/prometheus, volumes: [./gone:/prometheus]",
                "image: prom/prometheus, volumes: [./gone:/prometheus], user: root",
                "belongs to root",
            ),
            (
                "image: a, volumes: [./run.sh:/a:ro], command: sh -c 'chmod +x /a && /a'",
                "image: a, volumes: [./run.sh:/a], command: sh -c 'chmod +x /a && /a'",
                "stops at `chmod`",
            ),
        ],
    );
}

#[test]
fn the_documented_start_decides_what_is_wrong() {
    assert_pairs(
        &[(COMPOSE, "ETCD_NAME=store", "A=$(date)"), ("README.md", "", "docker §\n")],
        &[("stack deploy -c compose.yaml a", "compose up", "is not a variable")],
    );
    assert_pairs(
        &[("certs.sh", "", "#!/bin/sh\n"), ("README.md", "", "Start:\n§\n")],
        &[("./certs.sh\ndocker compose up", "docker compose up\n./certs.sh", "is not executable")],
    );
    assert_pairs(
        &[(COMPOSE, "build: .", "image: patroni"), ("README.md", "", "docker build -t patroni§\n")],
        &[("", " .", "has no folder")],
    );
}

#[test]
fn a_foreign_image_gets_its_file_only_where_it_is_mounted() {
    let mount = (COMPOSE, "/postgresql/data\n", "/postgresql/data\n      - ./patroni.yml:/§/patroni.yml\n");
    assert_pairs(&[(COMPOSE, "build: .", "image: ongres/patroni"), mount], &[("config", "etc", "in its container")]);
}

#[test]
fn only_a_swarm_fills_in_the_number_of_a_task() {
    let name = (COMPOSE, "  first:\n", "  first:\n    hostname: db{{.Task.Slot}}\n");
    assert_pairs(
        &[name, ("README.md", "", "docker §\n")],
        &[("compose up", "stack deploy -c compose.yaml a", "only a swarm")],
    );
}

#[test]
fn a_node_in_an_official_image_is_checked_like_a_built_one() {
    let image = (COMPOSE, "build: .", "image: postgres:§");
    let mount = (COMPOSE, "/postgresql/data\n", "/postgresql/data\n      - ./patroni.yml:/etc/patroni.yml\n");
    let start = (
        COMPOSE,
        "command: patroni /etc/patroni.yml",
        "command: sh -c 'pip install patroni && patroni /etc/patroni.yml'",
    );
    assert_pairs(
        &[image, mount, start],
        &[("15-alpine", "15", "has no programs"), ("15@sha256:12ab", "15", "64 digits")],
    );
    let plain = [(COMPOSE, "build: .", "image: postgres:15"), NO_COMMAND, (COMPOSE, "PATRONI_", "OWN_"), mount];
    let shared = (PATRONI, "restapi:\n", "name: first\nrestapi:\n  connect_address: first:8008\n");
    assert!(reports(&[&plain[..], &[shared]].concat(), "the same member name"));
}

#[test]
fn an_entry_point_in_one_item_does_not_show_its_password() {
    let entry = (COMPOSE, "command: patroni /etc/patroni.yml", "entrypoint: ['URL=pg://a:hidden@b/patroni patroni']");
    assert!(!reports(&[entry], "hidden"));
}

#[test]
fn patroni_needs_the_result_of_its_template() {
    let script = "#!/bin/sh\nIN=/etc/patroni.yml\nOUT=/tmp/a.yml\nenvsubst <$IN >$OUT\n§\n";
    let message = "writes /tmp/a.yml, but Patroni gets /etc/patroni.yml";
    assert_pairs(
        &[SCRIPT[0], SCRIPT[1], ("start.sh", "", script)],
        &[
            ("patroni $IN", "patroni $IN --validate-config\npatroni $OUT", message),
            ("ls $OUT\npatroni $IN", "cat $OUT >$IN\npatroni $IN", message),
        ],
    );
}

#[test]
fn a_copy_of_a_certificate_fills_in_no_variables() {
    let edits = [
        SCRIPT[0],
        SCRIPT[1],
        (PATRONI, "scope: shop", "scope: ${SCOPE}"),
        ("start.sh", "", "#!/bin/sh\ncp § \"$TO\"\nexec patroni /etc/patroni.yml\n"),
    ];
    assert_pairs(&edits, &[("/certs/a.crt", "/other.yml", "`scope` stays as it is written")]);
}

#[test]
fn a_launcher_shows_that_a_list_of_packages_has_patroni() {
    let edits = [
        (DOCKERFILE, "\"patroni[etcd3,zookeeper]\"", "-r requirements.txt"),
        (COMPOSE, "PATRONI_", "OWN_"),
        (COMPOSE, "patroni /etc/patroni.yml", "§"),
    ];
    assert_pairs(&edits, &[("postgres", "python3 /start-patroni.py", "PostgreSQL without Patroni")]);
}
