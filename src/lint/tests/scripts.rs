//! A start script hides only the settings that it can change.

use super::cases::{COMPOSE, DOCKERFILE, Edit, PATRONI, SCRIPT, assert_cases, written};
use crate::{Expected, lint_for_lab};

const SHORT_LEASE: Edit = (PATRONI, "ttl: 20", "ttl: 10");
const FOUND: &str = "warning LR0707 Patroni raises ttl";
const PARTLY: &str = "note some settings of `first`, `second` were not checked: the script start.sh";
const UNKNOWN: &str = "note the settings of `first`, `second` were not checked: the script start.sh";

#[track_caller]
fn assert_script(script: &'static str, edits: &[Edit], expected: &[&str]) {
    let edits = [&[SCRIPT[0], SCRIPT[1], ("start.sh", "", script)], edits].concat();
    assert_cases("etcd", &[(&edits, expected)]);
}

#[test]
fn a_script_that_leaves_the_file_alone_hides_nothing_in_it() {
    for script in [
        "export PATRONI_NAME=$(hostname | cut -d. -f1)\nexec patroni /etc/patroni.yml",
        "IP=$(ip a | awk '/inet/ {print $2}' | sed 's/x//')\nPATRONI_RESTAPI_CONNECT_ADDRESS=$IP:8008 patroni /etc/patroni.yml",
        "log() { local text=$1; echo \"$text\" | tee -a /tmp/start.log; }\nlog start; patroni /etc/patroni.yml",
        "i=0; until nc -z store 2379; do i=$((i+1)); [[ $i -gt 9 || -f /stop ]] && exit 1; done; patroni /etc/patroni.yml",
        "case $ROLE in a|b) sleep 1;; *) rm -f $PGDATA/postmaster.pid;; esac; patroni /etc/patroni.yml",
        "install -d -m 700 /data; cp /certs/a.key /tmp/a.key; echo a > ~/.pgpass; patroni /etc/patroni.yml",
        "FILE=${FILE:-/etc/patroni.yml}; trap 'kill $!' TERM; cron; patroni \"$FILE\" & wait",
    ] {
        assert_script(script, &[SHORT_LEASE], &[FOUND]);
    }
}

#[test]
fn the_arguments_of_a_script_can_be_those_of_patroni() {
    let command = (COMPOSE, "command: /start.sh", "command: /start.sh /etc/patroni.yml");
    assert_script("mkdir -p /data; exec patroni \"$@\"", &[SHORT_LEASE, command], &[FOUND]);
}

#[test]
fn a_script_that_can_reach_the_file_or_any_variable_hides_everything() {
    for script in [
        "FILE=/etc/patroni.yml; sed -Ei s/a/b/ $FILE; patroni $FILE",
        "edit() { sed -i s/a/b/ \"$1\"; }; edit /etc/patroni.yml; patroni /etc/patroni.yml",
        "cp -r /other/. /etc; patroni /etc/patroni.yml",
        "cat /a | tee /etc/patroni.yml; patroni /etc/patroni.yml",
        "echo 'host all all all md5' >> $PGDATA/pg_hba.conf; patroni /etc/patroni.yml",
        "find /etc -name '*.yml' -exec sed -i s/a/b/ {} +; patroni /etc/patroni.yml",
        ". /run/secrets/env; patroni /etc/patroni.yml",
        "export $(cat /run/secrets/env); patroni /etc/patroni.yml",
        "export PATRONI_${STORE}_HOSTS=a; patroni /etc/patroni.yml",
        "export PATRONI_CONFIGURATION=$TEXT; patroni",
        "[ -n \"$ZOO\" ] && export PATRONI_ZOOKEEPER_HOSTS=$ZOO; patroni /etc/patroni.yml",
        "(sleep 9; curl -XPATCH -d @/a localhost:8008/config) & patroni /etc/patroni.yml",
        "(sleep 9; patronictl edit-config -s ttl=30 --force) & patroni /etc/patroni.yml",
    ] {
        assert_script(script, &[SHORT_LEASE], &[UNKNOWN]);
    }
}

#[test]
fn a_setting_whose_variable_the_script_sets_is_not_judged() {
    let wrong_store = (PATRONI, "store:2379", "stor:2379");
    for script in [
        "export PATRONI_ETCD3_HOSTS=store; patroni /etc/patroni.yml",
        ": ${PATRONI_ETCD3_HOSTS:=store}; export PATRONI_ETCD3_HOSTS; patroni /etc/patroni.yml",
        "set -a; read -r PATRONI_ETCD3_HOSTS </a; patroni /etc/patroni.yml",
        "exec env PATRONI_ETCD3_HOSTS=store patroni /etc/patroni.yml",
    ] {
        assert_script(script, &[wrong_store, SHORT_LEASE], &[FOUND, PARTLY]);
        assert_script(script, &[(PATRONI, "etcd3:\n  hosts: store:2379\n", "")], &[PARTLY]);
    }
    let same_name = (COMPOSE, "PATRONI_NAME: second", "PATRONI_NAME: first");
    assert_script("export PATRONI_NAME=$HOSTNAME; patroni /etc/patroni.yml", &[same_name], &[PARTLY]);
}

#[test]
fn a_program_beside_patroni_can_have_its_own_port() {
    let port = (COMPOSE, "build: .", "build: .\n    ports: ['9187']");
    assert_script("postgres_exporter & patroni /etc/patroni.yml", &[port], &[]);
    assert_script("patroni /etc/patroni.yml", &[port], &["nothing listens on port 9187"]);
}

#[test]
fn a_variable_of_the_image_selects_the_file() {
    let image = (DOCKERFILE, "", "ENV FILE=/etc/patroni.yml\n");
    assert_script("patroni ${FILE:-/etc/absent.yml}", &[image], &[]);
    assert_script("patroni ${FILE:-/etc/absent.yml}", &[], &["error LR0720 … reads /etc/absent.yml"]);
}

#[test]
fn an_asynchronous_cluster_is_found_behind_a_script() {
    let script = ("start.sh", "", "export PATRONI_NAME=$HOSTNAME\nexec patroni /etc/patroni.yml\n");
    let project = written("etcd", &[SCRIPT[0], SCRIPT[1], script]);
    let lab = Expected { needs_sync_standby: true, ..Expected::default() };
    let (found, _) = lint_for_lab(project.path(), &lab).unwrap();
    assert!(found.findings.iter().any(|finding| finding.rule.name == "not-synchronous"));
}
