//! Only what a container runs makes a setting unknown, and a note says so.

use super::cases::{COMPOSE, DOCKERFILE, Edit, HAPROXY, PATRONI, SCRIPT, assert_cases};

const WRONG_STORE: Edit = (PATRONI, "store:2379", "stor:2379");
const FOUND: &str = "error LR0710 `stor` is not a service";

#[test]
fn a_readme_and_a_script_that_no_container_runs_change_nothing() {
    let missing = (COMPOSE, "./haproxy.cfg", "./absent.cfg");
    let readme = ("README.md", "", "Create it: `cp a.cfg absent.cfg`, then `docker compose up -d first`.\n");
    assert_cases(
        "etcd",
        &[
            (&[WRONG_STORE, ("show.sh", "", "echo \"==> patroni.yml\"\nsed -i s/a/b/ patroni.yml\n")], &[FOUND]),
            (&[missing, readme], &["error LR0720 … absent.cfg"]),
        ],
    );
}

#[test]
fn a_start_script_is_either_harmless_or_makes_the_settings_unknown() {
    let unknown = "note the settings of `first`, `second` were not checked: the script start.sh";
    for (script, expected) in [
        ("echo '==> /etc/patroni.yml'; chmod 700 /data; exec patroni /etc/patroni.yml", FOUND),
        ("envsubst </etc/patroni.yml >/tmp/a.yml; patroni /tmp/a.yml", FOUND),
        ("sed -i s/a/b/ /etc/patroni.yml; patroni /etc/patroni.yml", unknown),
        ("echo a >>/etc/patroni.yml; patroni /etc/patroni.yml", unknown),
        ("A=$(configure); patroni /etc/patroni.yml", unknown),
        ("/start.sh", "note … the script start.sh"),
    ] {
        assert_cases("etcd", &[(&[WRONG_STORE, SCRIPT[0], SCRIPT[1], ("start.sh", "", script)], &[expected])]);
    }
}

#[test]
fn a_build_and_a_variable_can_make_a_setting_unknown() {
    assert_cases(
        "etcd",
        &[
            (
                &[WRONG_STORE, (DOCKERFILE, "", "RUN sed -i s/a/b/ /etc/patroni.yml\n")],
                &["note … a `RUN` in Dockerfile"],
            ),
            (&[(COMPOSE, "first:5432", "${HOST}:5432")], &["note some settings of `first` … variables"]),
        ],
    );
}

#[test]
fn a_quoted_text_is_no_command_and_a_handled_failure_no_error() {
    assert_cases(
        "etcd",
        &[
            (&[(DOCKERFILE, "", "RUN echo 'a; apk add b; apt-key add c'\n")], &[]),
            (&[(DOCKERFILE, "", "RUN apt-key add c || true\n")], &[]),
            (&[(DOCKERFILE, "", "RUN echo a; apt-key add c\n")], &["error LR0722 … apt-key"]),
        ],
    );
}

#[test]
fn a_step_outside_of_the_project_makes_an_error_a_warning() {
    let published = (COMPOSE, "build: .", "build: .\n    image: shop/node");
    assert_cases(
        "etcd",
        &[
            (&[published, (DOCKERFILE, "", "RUN apt-key add c\n")], &["warning LR0722 … apt-key"]),
            (&[(HAPROXY, "inter 1s", "inter ${TIME}")], &["warning LR0722 HAProxy does not start"]),
        ],
    );
}
