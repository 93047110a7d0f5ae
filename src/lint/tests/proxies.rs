//! Tests of the rules for HAProxy's words, addresses and versions.

use super::cases::{COMPOSE, Edit, HAPROXY, assert_cases};

const fn global(text: &'static str) -> Edit {
    (HAPROXY, "    maxconn 100\n", text)
}

const fn stats(text: &'static str) -> Edit {
    (HAPROXY, "    stats uri /\n", text)
}

const fn more(text: &'static str) -> Edit {
    (HAPROXY, "", text)
}

const fn image(text: &'static str) -> Edit {
    (COMPOSE, "image: haproxy:2.4", text)
}

#[test]
fn the_words_after_a_keyword_are_checked() {
    let reason = (HAPROXY, "status 200", "status 200 OK");
    assert_cases(
        "etcd",
        &[
            (&[global("    log global\n")], &["error LR0722 … `global` is not valid"]),
            (&[global("    ; limits\n")], &["error LR0722 … unknown keyword `;`"]),
            (&[global("    daemon off\n")], &["error LR0722 … unexpected word `off`"]),
            (&[reason], &["error LR0722 … unexpected word `OK`"]),
            (&[reason, image("image: haproxy:2.0")], &[]),
            (&[stats("    stats admin if true\n")], &["error LR0722 … `true` is not defined"]),
            (&[stats("    acl own src 10.0.0.1\n    stats admin if own or !{ path /a } TRUE\n")], &[]),
            (&[stats("    http-request deny if { path /a}\n")], &["error LR0722 … not closed"]),
            (&[(HAPROXY, "retries 2", "stats admin if TRUE")], &["error LR0722 … without a name"]),
            (&[more("resolvers docker\n    nameserver dns 127.0.0.11\n")], &["error LR0722 … 127.0.0.11:53"]),
            (&[more("    default-server verify no\n")], &["error LR0722 … after `verify`"]),
            (
                &[(HAPROXY, "    http-check e", "    http-check send uri /primary HTTP/1.1\n    http-check e")],
                &["error LR0722 … `HTTP/1.1`"],
            ),
        ],
    );
}

#[test]
fn the_version_decides_what_is_accepted() {
    let (host, headers) =
        ((HAPROXY, "/primary", "/primary HTTP/1.1 db"), (HAPROXY, "/primary", "/primary HTTP/1.1\\r\\nHost:\\ db"));
    assert_cases(
        "etcd",
        &[
            (&[host], &["error LR0722 … headers"]),
            (&[host, image("image: haproxy:3.2")], &[]),
            (&[headers], &[]),
            (&[headers, image("image: haproxy:3.0")], &["error LR0722 … headers"]),
        ],
    );
}

#[test]
fn a_preferred_server_makes_a_wrong_check_a_warning() {
    let none = (HAPROXY, "default-server", "default-server init-addr none");
    let resolved = (HAPROXY, "default-server", "default-server resolvers dns");
    assert_cases(
        "etcd",
        &[
            (&[none, resolved, more("resolvers dns\n    nameserver a 127.0.0.11:53\n")], &[]),
            (
                &[(HAPROXY, "/primary", "/health"), (HAPROXY, "second:5432", "second:5432 backup")],
                &["warning LR0701 … main server"],
            ),
        ],
    );
}

#[test]
fn a_disabled_section_may_lead_anywhere() {
    let lines = "    disabled\n    use_backend leader if FALSE\n    stats enable";
    assert_cases("etcd", &[(&[(HAPROXY, "    stats enable", lines)], &[])]);
}

#[test]
fn sessions_and_health_checks_use_the_protocol_of_their_server() {
    let second = |options: &'static str| (HAPROXY, "second:5432 check", options);
    let default = more("    default-server send-proxy-v2\n    server again second:5432 check port 8008\n");
    assert_cases(
        "etcd",
        &[
            (&[second("second:5432 ssl verify none check")], &["error LR0704 … with `ssl`"]),
            (&[second("second:5432 ssl verify none alpn postgresql check")], &[]),
            (&[default], &["error LR0704 … with `send-proxy-v2`"]),
            (&[default, (HAPROXY, "again second:5432", "again second:5432 no-send-proxy-v2")], &[]),
            (&[more("    default-server send-proxy\n")], &[]),
            (&[second("second:5432 check-ssl verify none check")], &["error LR0702 … no certificate"]),
            (&[more("    server tls second:5432 check check-ssl verify none port 8008\n")], &[]),
        ],
    );
}
