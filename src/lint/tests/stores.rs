//! Tests of the rules for the servers of etcd and ZooKeeper.

use super::cases::{COMPOSE, Edit, PATRONI, assert_cases};

const fn command(text: &'static str) -> Edit {
    (COMPOSE, "v3.5.21\n", text)
}

#[test]
fn values_that_etcd_rejects_are_errors() {
    assert_cases(
        "etcd",
        &[
            (&[command("v3.5.21\n    command: etcd --enable-v2 -data-dir /data --log-level=warn\n")], &[]),
            (&[(COMPOSE, "http://store:2379", "http://store:2379/")], &["error LR0722 … end with its port"]),
            (&[(COMPOSE, "http://store:2379", "http://store:12379")], &["LR0711 … `store:12379`"]),
        ],
    );
}

#[test]
fn a_downloaded_etcd_can_have_the_old_api() {
    let built =
        (COMPOSE, "image: quay.io/coreos/etcd:v3.5.21", "build: {dockerfile: etcd.Dockerfile}\n    command: etcd");
    let file = (
        "etcd.Dockerfile",
        "",
        "FROM buildpack-deps\nENV V=3.3.13\nRUN curl -L https://github.com/coreos/etcd/releases/download/v${V}/etcd.tar.gz | tar xz -C /bin\n",
    );
    assert_cases("etcd", &[(&[built, file, (PATRONI, "etcd3:", "etcd:")], &["warning LR0724 … obsolete"])]);
}

#[test]
fn a_server_of_zookeeper_must_be_in_its_list() {
    let official = (COMPOSE, "confluentinc/cp-zookeeper:7.7.1", "zookeeper:3.9");
    let list = (
        COMPOSE,
        "ZOOKEEPER_CLIENT_PORT: 2181",
        "ZOO_SERVERS: server.1=store:2888:3888;2181 server.2=zoo:2888:3888;2181",
    );
    assert_cases(
        "zookeeper",
        &[
            (&[official, list], &["error LR0722 … `zoo` is not a service"]),
            (&[official, list, (COMPOSE, "server.1", "server.3")], &["error LR0722 … number 1 is not in"]),
        ],
    );
}

#[test]
fn unusual_commands_of_etcd_are_accepted() {
    let computed = "v3.4.13\n    command: sh -c \"etcd --advertise-client-urls http://$$(hostname -i):2379\"\n";
    assert_cases(
        "etcd",
        &[
            (&[(COMPOSE, "URLS=http://store:2379", "URLS=http://localhost:2379")], &[]),
            (&[(COMPOSE, "URLS=http://store:2379", "URLS=http://127.0.0.1:2379")], &["error LR0711"]),
            (&[command("v3.5.21\n    command: etcd -enable-pprof -data-dir /data\n")], &[]),
            (&[command(computed), (COMPOSE, "      - ETCD_ADVERTISE_CLIENT_URLS=http://store:2379\n", "")], &[]),
        ],
    );
}

#[test]
fn flags_of_etcd_are_read_and_corrected_as_flags() {
    let old = (PATRONI, "etcd3:", "etcd:");
    let disabled = (COMPOSE, "v3.5.21\n", "v3.5.21\n    command: etcd --enable-v2=false\n");
    let flag = (COMPOSE, "v3.5.21\n", "v3.5.21\n    command: etcd --advertise-client-urls http://0.0.0.0:2379\n");
    let no_variable = (COMPOSE, "      - ETCD_ADVERTISE_CLIENT_URLS=http://store:2379\n", "");
    assert_cases(
        "etcd",
        &[
            (&[old, disabled], &["error LR0724 the API v2 is disabled in etcd 3.5, but Patroni uses it"]),
            (&[flag, no_variable], &["error LR0711 … `--advertise-client-urls=http://store:2379`"]),
        ],
    );
}

#[test]
fn each_image_of_zookeeper_has_its_own_list_of_servers() {
    let list = |line| (COMPOSE, "    environment:\n      ZOOKEEPER_CLIENT", line);
    let official = |line| {
        [(COMPOSE, "confluentinc/cp-zookeeper:7.7.1", "zookeeper:3.9"), (COMPOSE, "ZOOKEEPER_CLIENT_PORT: 2181", line)]
    };
    let invalid = ["error LR0722 … needs this form"];
    assert_cases(
        "zookeeper",
        &[
            (&official("ZOO_SERVERS: server.1=store:2888:3888;2181"), &[]),
            (&official("ZOO_SERVERS: store:2888:3888;2181"), &invalid),
            (&official("ZOO_SERVERS: server.1=store:2888:3888;2181,server.2=b.example:2888:3888;2181"), &invalid),
            (
                &[list(
                    "    environment:\n      ZOOKEEPER_SERVERS: store:2888:3888;b.example:2888:3888\n      ZOOKEEPER_CLIENT",
                )],
                &[],
            ),
            (
                &[list(
                    "    environment:\n      ZOOKEEPER_SERVERS: store:2888:3888,b.example:2888:3888\n      ZOOKEEPER_CLIENT",
                )],
                &invalid,
            ),
            (
                &[list("    environment:\n      ZOOKEEPER_SERVERS: a:2888:3888;b:2888:3888\n      ZOOKEEPER_CLIENT")],
                &["error LR0722 … `a` is not a service"],
            ),
        ],
    );
}
