//! Tests of the rules for the servers of etcd, ZooKeeper and Consul.

use super::cases::{COMPOSE, DOCKERFILE, Edit, PATRONI, assert_cases};

const fn variables(text: &'static str) -> Edit {
    (COMPOSE, "      - ETCD_NAME=store\n", text)
}

const fn command(text: &'static str) -> Edit {
    (COMPOSE, "v3.5.21\n", text)
}

const fn peers(text: &'static str) -> Edit {
    (COMPOSE, "CLUSTER=store=http://store:2380", text)
}

#[test]
fn values_that_etcd_rejects_are_errors() {
    assert_cases(
        "etcd",
        &[
            (&[command("v3.5.21\n    command: etcd --enable-v2 true\n")], &["error LR0722 … `true` is not a flag"]),
            (&[command("v3.5.21\n    command: [etcd, --data-dir /data]\n")], &["error LR0722 … is not a flag"]),
            (&[command("v3.5.21\n    command: etcd --enable-v2 -data-dir /data --log-level=warn\n")], &[]),
            (&[(COMPOSE, "http://store:2379", "http://store:2379/")], &["error LR0722 … end with its port"]),
            (
                &[variables("      - ETCD_NAME=store\n      - ETCD_ELECTION_TIMEOUT=5s\n")],
                &["error LR0722 … without a unit"],
            ),
            (
                &[variables("      - ETCD_NAME=store\n      - ETCD_HEARTBEAT_INTERVAL=500\n")],
                &["error LR0722 … at least 2500"],
            ),
            (
                &[variables("      - ETCD_NAME=store\n      - ETCD_ENABLE_V2=\"true\"\n")],
                &["error LR0722 … `enable-v2`"],
            ),
            (
                &[peers("CLUSTER=a=http://a.example:2380, store=http://store:2380")],
                &["error LR0722 … remove the spaces"],
            ),
            (&[peers("CLUSTER=store=http://store:2380,a=http://store:2380")], &["error LR0722 … its own address"]),
            (&[variables(""), peers("CLUSTER_TOKEN=a")], &["error LR0722 … without `name`"]),
            (
                &[(COMPOSE, "http://0.0.0.0:2380", "https://0.0.0.0:2380")],
                &["error LR0722 … `peer-cert-file`", "warning LR0722 … different protocols"],
            ),
            (&[(COMPOSE, "http://store:2379", "http://store:12379")], &["LR0711 … `store:12379`"]),
        ],
    );
}

#[test]
fn servers_of_etcd_must_fit_together() {
    let other = (
        COMPOSE,
        "  first:\n",
        "  other:\n    image: quay.io/coreos/etcd:v3.5.21\n    command: etcd --name other --listen-client-urls http://0.0.0.0:2379 --advertise-client-urls http://other:2379 --listen-peer-urls http://0.0.0.0:2380 --initial-cluster other=http://other:2380,store=http://store:2380\n  first:\n",
    );
    let both = peers("CLUSTER=store=http://store:2380,other=http://other:2380");
    let folder = command("v3.5.21\n    volumes: ['./etcd:/data']\n");
    let data = [
        variables("      - ETCD_NAME=store\n      - ETCD_DATA_DIR=/data\n"),
        (COMPOSE, "--name other", "--name other --data-dir /data"),
    ];
    assert_cases(
        "etcd",
        &[
            (&[other, both], &[]),
            (&[other], &["warning LR0722 … differs from that of `store`"]),
            (
                &[other, both, (COMPOSE, "=http://0.0.0.0:2380", "=http://0.0.0.0:2381")],
                &["warning LR0722 … port 2380"],
            ),
            (&[other, both, folder, data[0], data[1]], &["warning LR0722 … same data folder"]),
            (&[(COMPOSE, "0.0.0.0:2380", "10.0.0.7:2380")], &["warning LR0722 … 10.0.0.7"]),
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
fn consul_must_elect_a_leader_and_be_reached() {
    let with = |edit: Edit| {
        [
            (
                COMPOSE,
                "confluentinc/cp-zookeeper:7.7.1\n    environment:\n      ZOOKEEPER_CLIENT_PORT: 2181",
                "hashicorp/consul:1.21\n    command: agent -server -bootstrap-expect=1 -client=0.0.0.0",
            ),
            (PATRONI, "zookeeper:\n  hosts:\n    - store:2181", "consul:\n  host: store:8500"),
            (DOCKERFILE, "zookeeper", "consul"),
            edit,
        ]
    };
    assert_cases(
        "zookeeper",
        &[
            (&with((PATRONI, "", "")), &["note"]),
            (&with((PATRONI, "store:8500", "consul:8500")), &["warning LR0710 … `consul` is not", "note"]),
            (&with((PATRONI, "store:8500", "store:8501")), &["warning LR0710 … port 8501", "note"]),
            (&with((COMPOSE, " -client=0.0.0.0", "")), &["warning LR0710 … loopback", "note"]),
            (&with((COMPOSE, "expect=1", "expect=3")), &["warning LR0710 … waits for 3", "note"]),
            (&with((COMPOSE, " -bootstrap-expect=1", "")), &["warning LR0710 … no server has", "note"]),
        ],
    );
}

#[test]
fn unusual_commands_of_etcd_are_accepted() {
    let computed = "v3.4.13\n    command: sh -c \"etcd --advertise-client-urls http://$$(hostname -i):2379\"\n";
    assert_cases(
        "etcd",
        &[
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
    let built =
        (COMPOSE, "image: quay.io/coreos/etcd:v3.5.21", "build: {dockerfile: etcd.Dockerfile}\n    command: etcd");
    let source = ("etcd.Dockerfile", "", "FROM example/go\nARG ETCD_VERSION=v2.3.7\nRUN fetch-etcd $ETCD_VERSION\n");
    assert_cases(
        "etcd",
        &[
            (&[old, disabled], &["error LR0724 … disabled in etcd 3.5 … `--enable-v2=true`"]),
            (&[flag, no_variable], &["error LR0711 … `--advertise-client-urls=http://store:2379`"]),
            (&[old, built, source], &[]),
        ],
    );
}

#[test]
fn servers_in_an_unknown_image_must_know_each_other() {
    let other = (
        COMPOSE,
        "  first:\n",
        "  other:\n    image: example/tools\n    command: etcd --listen-client-urls http://0.0.0.0:2379 --advertise-client-urls http://other:2379\n  first:\n",
    );
    let alone = (COMPOSE, "quay.io/coreos/etcd:v3.5.21", "example/tools\n    command: etcd --data-dir /data");
    let both = (PATRONI, "store:2379", "store:2379,other:2379");
    assert_cases(
        "etcd",
        &[(&[other, alone, both], &["warning LR0710 … does not know the other"]), (&[other, alone], &[])],
    );
}

#[test]
fn consul_takes_its_cluster_from_the_command() {
    let with = |agent| {
        [
            (COMPOSE, "confluentinc/cp-zookeeper:7.7.1\n    environment:\n      ZOOKEEPER_CLIENT_PORT: 2181", agent),
            (PATRONI, "zookeeper:\n  hosts:\n    - store:2181", "consul:\n  host: store:8500"),
            (DOCKERFILE, "zookeeper", "consul"),
        ]
    };
    assert_cases(
        "zookeeper",
        &[
            (
                &with(
                    "hashicorp/consul:1.21\n    volumes: [/consul/config]\n    environment: [CONSUL_RETRY_JOIN=a.example]",
                ),
                &["warning LR0710 … does not read `CONSUL_RETRY_JOIN`", "note"],
            ),
            (&with("hashicorp/consul:1.21\n    environment: [CONSUL_BIND_INTERFACE=eth0]"), &["note"]),
        ],
    );
}

#[test]
fn etcd_accepts_only_its_own_words_and_each_port_once() {
    assert_cases(
        "etcd",
        &[
            (
                &[variables("      - ETCD_NAME=store\n      - ETCD_LOG_LEVEL=warning\n")],
                &["error LR0722 … `log-level` … warn,"],
            ),
            (&[variables("      - ETCD_NAME=store\n      - ETCD_LOG_LEVEL=WARN\n")], &[]),
            (&[command("v3.5.21\n    command: etcd --auto-compaction-mode=daily\n")], &["error LR0722 … periodic"]),
            (&[(COMPOSE, "0.0.0.0:2379", "0.0.0.0:2379,http://127.0.0.1:2379")], &["warning LR0722 … port 2379 twice"]),
            (&[(COMPOSE, "0.0.0.0:2380", "0.0.0.0:2379")], &["warning LR0722 … port 2379 twice"]),
            (&[(COMPOSE, "0.0.0.0:2379", "0.0.0.0:2379,http://127.0.0.1:4001")], &[]),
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
