//! Tests for the servers, variables and options in haproxy.cfg.

use crate::nodes::certainty_tests::assert_doubted;
use crate::tests::cases::{COMPOSE, DOCKERFILE, Edit, HAPROXY, PATRONI, reports, warnings, written};

const SWARM: Edit = (COMPOSE, "", "networks:\n  default: {driver: overlay}\n");

#[test]
fn rejected_options_are_reported() {
    let pairs = [
        ("    option tcplog all\n", "    option tcplog\n"),
        ("    tcp-request delay 5s\n", "    tcp-request inspect-delay 5s\n"),
        ("    tcp-check send GET /primary\n", "    tcp-check send GET\\ /primary\n"),
        ("    tcp-check expect string is up\n", "    tcp-check expect string up\n"),
        ("    http-check expect !state 503\n", "    http-check expect !status 503\n"),
        ("    tcp-check expect status 200\n", "    tcp-check expect string 200\n"),
        ("    server first first:5432\n", "    server-template first 2 first:5432\n"),
        ("    tcp-check send-binary 000\n", "    tcp-check send-binary 0000\n"),
        ("    default-server init-addr dns\n", "    default-server init-addr libc,none\n"),
        ("    default-server weight 300\n", "    default-server weight 256\n"),
        ("    option external-check\n", "    option external-check\nglobal\n    external-check\n"),
        ("frontend a\n    bind *:443 ssl\n", "frontend a\n    bind *:443\n"),
    ];
    for (wrong, right) in pairs {
        assert!(reports(&[(HAPROXY, "", wrong)], "does not start"), "{wrong}");
        assert!(!reports(&[(HAPROXY, "", right)], "does not start"), "{right}");
    }
}

#[test]
fn every_answer_has_the_word_master() {
    assert!(reports(&[(HAPROXY, "status 200", "string master")], "postmaster_start_time"));
    let both = (HAPROXY, "status 200", "status 200\n    http-check expect string master");
    assert!(!reports(&[both], "the health check"));
}

#[test]
fn poolers_need_the_checks_of_their_nodes() {
    let poolers = (
        COMPOSE,
        "services:\n",
        "services:\n  pool-first: {image: edoburu/pgbouncer, environment: {DB_HOST: first}}\n  \
         pool-second: {image: edoburu/pgbouncer, environment: {DB_HOST: second}}\n",
    );
    let servers = [poolers, (HAPROXY, " first:", " pool-first:"), (HAPROXY, " second:", " pool-second:")];
    let with = |edits: &[Edit], text| reports(&[&servers, edits].concat(), text);
    assert!(with(&[], "runs only PgBouncer"));
    assert!(!with(&[(HAPROXY, "check port", "check addr first port")], "PgBouncer"));
    assert!(with(&[(HAPROXY, "option httpchk GET /primary", "")], "replicas' PgBouncers"));
}

#[test]
fn names_in_a_swarm_must_lead_to_single_nodes() {
    let scaled = (COMPOSE, "  first:\n", "  first:\n    deploy: {replicas: 3}\n");
    assert!(reports(&[SWARM, scaled], "one address for all nodes"));
    assert!(!reports(&[scaled], "one address for all nodes"));
    assert!(reports(&[SWARM, (HAPROXY, " second:", " other:")], "leads to no node"));
    assert!(!reports(&[SWARM, (HAPROXY, " second:", " shop_second:")], "leads to no node"));
}

#[test]
fn variables_must_reach_the_proxy() {
    let (address, text) = ((HAPROXY, " second:", " ${NODE}:"), "does not get the variable `NODE`");
    let variables = (COMPOSE, "haproxy:2.4", "haproxy:2.4\n    environment: {NODE: second, PORT: 8008}");
    assert!(reports(&[address], text));
    assert!(!reports(&[address, variables], text));
    assert!(reports(&[variables, (HAPROXY, "port 8008", "port ${PORT}")], "only in double quotes"));
    assert!(!reports(&[variables, (HAPROXY, "port 8008", "port \"${PORT}\"")], "only in double quotes"));
}

#[test]
fn a_script_does_not_excuse_a_wrong_port() {
    let script = [
        (DOCKERFILE, "", "COPY --chmod=755 start.sh /\n"),
        (COMPOSE, "command: patroni /etc/patroni.yml", "command: /start.sh"),
        (
            "start.sh",
            "",
            "#!/bin/sh\nexport PATRONI_POSTGRESQL_LISTEN=$(hostname):5432\nexec patroni /etc/patroni.yml\n",
        ),
    ];
    let with = |port| reports(&[&script[..], &[(HAPROXY, "second:5432", port)]].concat(), "wrong port");
    assert!(with("second:5433") && !with("second:6432"));
}

#[test]
fn spilo_can_run_a_pooler() {
    let edits = [
        (COMPOSE, "build: .\n    command: patroni /etc/patroni.yml", "image: ghcr.io/zalando/spilo-16:3.3-p3"),
        (HAPROXY, ":5432", ":6432"),
    ];
    let pooler = (COMPOSE, "PATRONI_NAME: first", "PGBOUNCER_CONFIGURATION: text");
    assert!(reports(&edits, "wrong port") && !reports(&[edits[0], edits[1], pooler], "wrong port"));
}

#[test]
fn nothing_fills_a_new_volume() {
    let volume = (COMPOSE, "./haproxy.cfg:/usr/local/etc/haproxy/haproxy.cfg:ro", "settings:/usr/local/etc/haproxy");
    assert!(reports(&[volume, (COMPOSE, "", "  settings:\n")], "does not find its configuration"));
    assert!(!reports(&[volume, (COMPOSE, "", "  settings: {external: true}\n")], "does not find its configuration"));
}

#[test]
fn each_shared_port_is_reported() {
    let more = (HAPROXY, "", "listen a\n    bind *:7000\nlisten b\n    bind *:5000\n");
    assert!(reports(&[more], "port 7000") && reports(&[more], "port 5000"));
}

#[test]
fn a_check_that_is_not_fully_known_gets_a_warning() {
    let port = (HAPROXY, "default-server", "default-server port \"${REST}\"");
    assert_doubted("not the port of the REST API", &[(HAPROXY, " port 8008", "")], &[&[port]]);
    assert_doubted("fails on every node", &[(HAPROXY, "/primary", "/none")], &[&[(HAPROXY, "/none", "\"/${ROLE}\"")]]);
    let steps = "    http-check send uri /primary\n    http-check expect status 200\n    http-check connect\n    \
                 http-check send uri /health\n    http-check expect";
    assert_doubted(
        "also passes on replicas",
        &[(HAPROXY, "/primary", "/health"), (HAPROXY, "inter 1s", "inter \"${TIME}\"")],
        &[
            &[(HAPROXY, "roundrobin", "first")],
            &[(HAPROXY, "", "    use-server first if TRUE\n")],
            &[(HAPROXY, "    http-check expect", steps)],
        ],
    );
    assert!(!reports(&[(HAPROXY, "", "    server spare second:5432 disabled\n")], "has no health check"));
}

#[test]
fn another_file_or_tool_can_supply_a_name() {
    let other = ("compose.more.yaml", "", "services:\n  third: {image: redis}\n");
    let mark = (HAPROXY, "third:", "__THIRD__:");
    assert_doubted("is not a service", &[(HAPROXY, "second:", "third:")], &[&[other], &[mark]]);
    assert_doubted("is not a service", &[(PATRONI, "store:", "third:")], &[&[other]]);
    assert_doubted("unknown option", &[(HAPROXY, "rise 1", "MORE")], &[&[(HAPROXY, "MORE", "@MORE@")]]);
}

#[test]
fn the_file_can_be_made_or_repaired() {
    let missing = (COMPOSE, "./haproxy.cfg:", "./made.cfg:");
    let playbook = ("site.yml", "", "- hosts: all\n  tasks:\n    - template: {src: a.j2, dest: made.cfg}\n");
    assert_doubted("has no such file", &[missing], &[&[playbook], &[("README.md", "", "python3 generate.py\n")]]);
    let built = [
        (COMPOSE, "image: haproxy:2.4", "build: {dockerfile: Dockerfile.proxy}"),
        (COMPOSE, "    volumes:\n      - ./haproxy.cfg:/usr/local/etc/haproxy/haproxy.cfg:ro\n", ""),
        ("Dockerfile.proxy", "", "FROM haproxy:2.4\nUSER root\nCOPY haproxy.cfg /usr/local/etc/haproxy/haproxy.cfg\n"),
        (HAPROXY, "", "    retries 3"),
    ];
    let repair = ("Dockerfile.proxy", "", "RUN sed -i '$a\\' /usr/local/etc/haproxy/haproxy.cfg\n");
    assert_doubted("no line break", &built, &[&[repair]]);
}

#[test]
fn lines_must_have_a_known_form() {
    let pairs = [
        (
            "http-request use-service metrics if { path /m }",
            "http-request use-service prometheus-exporter if { path /m }",
        ),
        ("http-request respond 200", "http-request lua.respond 200"),
        ("http-request return status 200 string up", "http-request return content-type text/plain string up hdr A b"),
        ("http-request set-header A b c", "http-request set-header A b if TRUE"),
        ("http-request set-header A \"b", "http-request set-header A \"it's\""),
        ("tcp-request connection deny", "tcp-request connection reject"),
        ("tcp-request connection track-sc0 src", "stick-table type ip size 1k\n tcp-request connection track-sc0 src"),
        ("bind *:7001 mode tcp", "bind *:7001 name other tfo"),
        ("option tcpka on", "option tcpka"),
        ("retry-on all", "retry-on conn-failure 503"),
        ("timeout client 30d", "timeout client 24d"),
        ("maxconn 1 000", "maxconn {{ limit }}"),
        ("acl writes sql_query INSERT", "acl writes dst_port 5000"),
        ("acl writes req.payload(0,6) -m regex INSERT", "acl writes req.payload(0,6) -m reg INSERT"),
        ("acl up nbsrv(leader) > 0", "acl up nbsrv(leader) gt 0"),
        ("monitor fail if { nbsrv(leaders) eq 0 }", "monitor fail if { nbsrv(leader) eq 0 }"),
        ("stats admin if ALWAYS", "stats admin if LOCALHOST OR TRUE"),
        (
            "option tcp-check\n tcp-check send a\n tcp-check connect",
            "option tcp-check\n tcp-check connect\n tcp-check send a",
        ),
    ];
    let with = |line: &str| {
        let text = format!("listen other\n mode http\n bind *:7002\n {line}\n");
        reports(&[(HAPROXY, "", text.leak())], "does not start")
    };
    for (wrong, right) in pairs {
        assert!(with(wrong), "{wrong}");
        assert!(!with(right), "{right}");
    }
}

#[test]
fn continued_lines_are_reported_once() {
    let split = (HAPROXY, " check port", " \\\n        check \\\n        port");
    assert_eq!(warnings(&written("etcd", &[split]), "does not start"), [false]);
    assert!(reports(&[split], "does not continue a line"));
}

#[test]
fn a_proxy_and_a_node_cannot_share_a_port_of_the_host() {
    let node = (COMPOSE, "  first:\n", "  first:\n    network_mode: host\n");
    let proxy = (COMPOSE, "  proxy:\n", "  proxy:\n    network_mode: host\n");
    let (bind, text) = ((HAPROXY, "*:5000", "127.0.0.1:5432"), "both listen on port 5432");
    assert!(reports(&[node, proxy, bind], text));
    assert!(!reports(&[proxy, bind], text) && !reports(&[node, bind], text) && !reports(&[node, proxy], text));
}
