//! Tests that a finding is an error only if nothing in the project can prevent the failure.

use crate::tests::cases::{COMPOSE, DOCKERFILE, Edit, PATRONI, warnings, written};

const ERROR: &[bool] = &[false];
const WARNING: &[bool] = &[true];
const NOTHING: &[bool] = &[];

/// Checks the severities of the findings with a text, for a project with the `common` edits and those of each case.
#[track_caller]
fn assert_severities(text: &str, common: &[Edit], cases: &[(&[Edit], &[bool])]) {
    for (edits, expected) in cases {
        let mut found = warnings(&written("etcd", &[common, edits].concat()), text);
        found.dedup();
        assert_eq!(found, *expected, "{edits:?}");
    }
}

fn readme(text: &'static str) -> Edit {
    ("README.md", "", text)
}

/// Adds services before the proxy, or keys to it. The text ends with, or starts with, the proxy's line.
fn at_proxy(text: &'static str) -> Edit {
    (COMPOSE, "  proxy:\n", text)
}

#[test]
fn a_missing_file_is_a_warning_if_a_step_can_create_it() {
    let mount = (COMPOSE, "      - first-data:", "      - ./conf/node1.yml:/etc/patroni.yml\n      - first-data:");
    let playbook = ("site.yml", "", "- hosts: all\n  tasks:\n  - template: {src: a.j2, dest: conf/node1.yml}\n");
    let init = at_proxy(
        "  init: {image: alpine, volumes: ['./conf:/out']}\n  \
         web: {image: nginx, depends_on: {init: {condition: service_completed_successfully}}}\n  proxy:\n",
    );
    assert_severities(
        "uses conf/node1.yml",
        &[mount],
        &[
            (&[readme("node1.yml has the settings.\n")], ERROR),
            (&[("make.sh", "", "envsubst < a >\"conf/node$i.yml\"\n")], WARNING),
            (&[("make.sh", "", "envsubst < a > conf/proxy$i.yml\nenvsubst < a > /etc/node$i.yml\n")], ERROR),
            (&[readme("python3 generate.py\n")], WARNING),
            (&[readme("app/config.py has the settings.\npython3 setup.py sdist\n")], ERROR),
            (&[readme("Создаём node1.yml.\nI created node1.yml.\n")], ERROR),
            (&[readme("Создайте node1.yml.\n")], WARNING),
            (&[readme("Copy patroni.yml to conf/node1.yml, and change the name.\n")], WARNING),
            (&[playbook], WARNING),
            (&[init], WARNING),
        ],
    );
    assert_severities(
        "no file patroni/Dockerfile",
        &[at_proxy("  web: {build: patroni}\n  proxy:\n")],
        &[
            (&[readme("git clone https://example.org/ann/patroni-lab.git\n")], ERROR),
            (&[readme("1. Create a Dockerfile.\n2. python3 setup.py\n")], ERROR),
            (&[readme("Download the Dockerfile of Patroni.\n")], WARNING),
            (&[readme("git clone https://example.org/patroni/patroni.git\n")], WARNING),
            (&[(COMPOSE, "{build: patroni}", "{build: patroni, image: 'ghcr.io/ann/web:1.2'}")], WARNING),
        ],
    );
    let needs = at_proxy("  web: {image: nginx, env_file: web.env}\n  proxy:\n");
    assert_severities("web.env", &[needs], &[(&[], ERROR), (&[readme("./setup.py\n")], WARNING)]);
}

#[test]
fn a_service_that_the_instructions_never_start_gets_warnings() {
    assert_severities(
        "cannot be built",
        &[at_proxy("  web: {build: gone}\n  proxy:\n")],
        &[
            (&[readme("docker compose up -d proxy\n")], WARNING),
            (&[readme("docker compose up -d proxy\ndocker compose up -d\n")], ERROR),
            (&[readme("docker compose up -d proxy web\n")], ERROR),
            (&[readme("docker compose up -d store\n")], ERROR),
        ],
    );
}

#[test]
fn the_instructions_can_replace_a_default() {
    assert_severities(
        "published by both",
        &[at_proxy("  a: {image: nginx, ports: ['80:80']}\n  b: {image: nginx, ports: ['${B:-80}:80']}\n  proxy:\n")],
        &[
            (&[("up.sh", "", "export B=81\ndocker compose up\n")], WARNING),
            (&[readme("B=$(free-port) docker compose up\n")], WARNING),
            (&[readme("B=80 docker compose up\n")], ERROR),
            (&[readme("docker compose up\n")], ERROR),
        ],
    );
}

#[test]
fn a_file_that_never_starts_alone_is_checked_with_the_other_one() {
    let mounts = "services:\n  first: &a {volumes: ['./patroni.yml:/etc/patroni.yml']}\n  second: *a\n";
    let both = readme("docker compose -f compose.yaml -f dev.yaml up\n");
    assert_severities(
        "is not copied",
        &[(DOCKERFILE, "COPY --chown=postgres patroni.yml /etc/patroni.yml\n", ""), ("dev.yaml", "", mounts)],
        &[(&[both], NOTHING), (&[both, readme("docker compose up\n")], ERROR)],
    );
}

#[test]
fn what_compose_accepts_is_not_rejected() {
    let networks = (COMPOSE, "", "networks: {edge: {external: true}, own: {}}\n");
    let over = |text| ("compose.override.yaml", "", text);
    let common = ("common.yml", "", "defaults: &a {image: nginx}\nservices: {base: {<<: *a}}\n");
    let port = (COMPOSE, "127.0.0.1::", "<HOST_IP>:5000:");
    let own = at_proxy("  web: {image: nginx, networks: [own]}\n  proxy:\n");
    assert_severities(
        "Compose rejects",
        &[networks],
        &[
            (&[over("services:\n  first:\n  proxy:\n    ports:\n")], NOTHING),
            (&[over("services:\n  proxy:\n    environment:\n")], ERROR),
            (&[own, over("services:\n  web:\n    networks: !reset []\n    network_mode: host\n")], NOTHING),
            (&[own, over("services:\n  web:\n    network_mode: host\n")], ERROR),
            (&[common, at_proxy("  web: {extends: {file: common.yml, service: base}}\n  proxy:\n")], NOTHING),
            (
                &[at_proxy(
                    "  web: {image: nginx, restart: '${A:-}', network_mode: '${B:-}', networks: [own]}\n  proxy:\n",
                )],
                NOTHING,
            ),
            (&[port, readme("Replace <HOST_IP>.\n")], NOTHING),
            (&[port], ERROR),
        ],
    );
    let fixed = at_proxy("  web: {image: nginx, networks: {edge: {ipv4_address: 10.9.0.5}}}\n  proxy:\n");
    let variable = at_proxy("  web: {image: nginx, volumes: ['./a/${NODE:?}/b:/a']}\n  proxy:\n");
    let inner = (COMPOSE, "{external: true}", "{}");
    assert_severities(
        "does not start",
        &[networks],
        &[(&[fixed], NOTHING), (&[variable], NOTHING), (&[fixed, inner], ERROR)],
    );
}

#[test]
fn a_stack_ignores_some_keys() {
    let wrong = at_proxy(
        "  a: {image: nginx, container_name: same, depends_on: [gone], restart: never}\n  \
         b: {image: nginx, container_name: same}\n  proxy:\n",
    );
    let stack = readme("docker stack deploy -c compose.yaml db\n");
    assert_severities("Compose rejects", &[wrong], &[(&[], ERROR), (&[stack], WARNING)]);
}

#[test]
fn a_mapping_has_only_one_merge_key() {
    let nested = "  a:\n    <<: *a\n    labels:\n      <<: *b\n  b:\n    <<: *a\n  proxy:\n";
    let twice = "  a:\n    <<: *a\n    labels:\n      c: d\n\n    <<: *b\n  proxy:\n";
    let anchors = (COMPOSE, "services:", "x-a: &a {image: nginx}\nx-b: &b {user: ann}\nservices:");
    assert_severities("`<<` appears twice", &[anchors], &[(&[at_proxy(nested)], NOTHING), (&[at_proxy(twice)], ERROR)]);
}

#[test]
fn only_containers_on_one_host_compete_for_a_port() {
    let two = at_proxy("  a: {image: nginx, ports: ['80:80']}\n  b: {image: caddy, ports: ['80:81']}\n  proxy:\n");
    let with = |keys| (COMPOSE, "image: nginx", keys);
    let in_swarm = (COMPOSE, "'80:81']", "{target: 80, published: 80, mode: host}], deploy: {placement: {}}");
    let replaced = ("compose.override.yaml", "", "services:\n  b:\n    ports: !override ['81:81']\n");
    assert_severities(
        "published by both",
        &[two],
        &[
            (&[], ERROR),
            (&[with("image: nginx, deploy: {replicas: 0}")], WARNING),
            (&[with("image: nginx, network_mode: host")], WARNING),
            (&[in_swarm], WARNING),
            (&[replaced], NOTHING),
            (&[readme("docker compose up proxy b\n")], WARNING),
            (&[(COMPOSE, "'80:8", "'0:8")], NOTHING),
            (&[(COMPOSE, "'80:81'", "'81:81', '81:81'")], NOTHING),
        ],
    );
    let only = |port| (COMPOSE, "127.0.0.1::5000", port);
    assert_severities("nothing listens", &[], &[(&[only("5432:5432")], ERROR), (&[only("8404:8404")], WARNING)]);
}

#[test]
fn separate_networks_can_be_intended() {
    let apart = at_proxy("  proxy:\n    networks: [far]\n");
    let third = at_proxy(
        "  third:\n    build: .\n    command: patroni /etc/patroni.yml\n    networks: [far]\n    \
         environment: {PATRONI_NAME: third, PATRONI_POSTGRESQL_CONNECT_ADDRESS: 'third:5432'}\n  proxy:\n",
    );
    let shared = (COMPOSE, "  store:\n    image", "  store:\n    networks: [default, far]\n    image");
    let other = (COMPOSE, "services:\n", "services:\n  other: {image: nginx, networks: {far: {aliases: [dcs]}}}\n");
    let alias = (COMPOSE, "  store:\n    image", "  store:\n    networks: {default: {aliases: [dcs]}}\n    image");
    assert_severities(
        "no common network",
        &[(COMPOSE, "", "networks: {far: {}}\n")],
        &[
            (&[apart], ERROR),
            (&[apart, readme("docker network connect lab_default proxy\n")], WARNING),
            (
                &[apart, at_proxy("  router: {image: alpine, command: ip route add 10.0.0.0/8 dev eth0}\n  proxy:\n")],
                WARNING,
            ),
            (&[third, shared], ERROR),
            (&[third, shared, (COMPOSE, "{PATRONI_NAME", "{PATRONI_SCOPE: other, PATRONI_NAME")], NOTHING),
            (&[other, (PATRONI, "store:2379", "other:2379")], ERROR),
            (&[other, (PATRONI, "store:2379", "store:2379,other:2379")], WARNING),
            (&[other, alias, (PATRONI, "store:2379", "dcs:2379")], NOTHING),
        ],
    );
}

#[test]
fn the_order_of_the_start_is_not_always_known() {
    let slow = at_proxy(
        "  slow: {image: alpine}\n  proxy:\n    depends_on: {slow: {condition: service_completed_successfully}}\n",
    );
    assert_severities(
        "cannot resolve that name",
        &[(COMPOSE, "    depends_on:\n      - first\n      - second\n", "")],
        &[
            (&[], ERROR),
            (&[slow], WARNING),
            (&[readme("docker compose restart proxy\n")], WARNING),
            (&[(COMPOSE, "haproxy:2.4", "ann/haproxy:1")], WARNING),
        ],
    );
}

#[test]
fn a_health_check_can_pass_in_another_way() {
    let common = [
        (COMPOSE, "    build: .\n", "    build: .\n    healthcheck: {test: 'TEST'}\n"),
        (COMPOSE, "- first\n      - second\n", "first: &a {condition: service_healthy}\n      second: *a\n"),
    ];
    let test = |command| (COMPOSE, "TEST", command);
    let curl = (DOCKERFILE, "python3-venv", "python3-venv curl");
    let socket = (PATRONI, "  bin_dir", "  parameters: {unix_socket_directories: /tmp}\n  bin_dir");
    let api = (COMPOSE, "- ETCD_NAME", "- ETCDCTL_API=2\n      - ETCD_NAME");
    assert_severities(
        "never becomes healthy",
        &common,
        &[
            (&[test("curl -f localhost:8008/health;")], ERROR),
            (&[test("curl -f localhost:8008/health || exit 1; pg_isready")], ERROR),
            (&[test("curl -f localhost:8008/health && exit 0; pg_isready")], WARNING),
            (&[curl, test("curl -f localhost:8008/primary || exit 1")], ERROR),
            (&[curl, test("curl -f localhost:8008/primary && exit 0; curl -f localhost:8008/replica")], WARNING),
            (&[curl, test("curl -fi localhost:8008/ | grep HTTP")], WARNING),
            (&[socket, test("pg_isready")], ERROR),
            (&[socket, test("pg_isready"), (COMPOSE, "build: .", "build: .\n    env_file: own.env")], WARNING),
            (&[socket, test("PGHOST=/tmp pg_isready")], NOTHING),
            (&[socket, test("pg_isready -qh localhost")], NOTHING),
            (&[test("pg_isready"), api], ERROR),
            (&[test("pg_isready"), api, (COMPOSE, "v3.5.21", "v3.6.1")], NOTHING),
        ],
    );
}

#[test]
fn patroni_can_come_from_a_script_or_an_unknown_image() {
    let script = "entrypoint: [sh, /start.sh], volumes: ['./start.sh:/start.sh']";
    for (keys, expected) in [
        ("image: 'postgres:15'".to_owned(), ERROR),
        ("image: 'ann/postgres-ha:15'".to_owned(), WARNING),
        (format!("image: 'postgres:15', {script}"), WARNING),
    ] {
        let dir = tempfile::tempdir().unwrap();
        let text = format!("services:\n  store: {{image: 'zookeeper:3.9'}}\n  node: {{{keys}}}\n");
        std::fs::write(dir.path().join(COMPOSE), text).unwrap();
        std::fs::write(dir.path().join("start.sh"), "apt-get install -y patroni\n").unwrap();
        assert_eq!(warnings(&dir, "PostgreSQL without Patroni"), expected, "{keys}");
    }
}

#[test]
fn the_build_command_matters_only_if_compose_does_not_build_the_image() {
    let builder = at_proxy("  builder: {build: ., image: 'ann/db:1'}\n  proxy:\n");
    assert_severities(
        "the build command fails",
        &[(COMPOSE, "build: .", "image: ann/db:1"), readme("docker build -f db.Dockerfile -t ann/db:1 .\n")],
        &[(&[], WARNING), (&[builder], NOTHING)],
    );
}
