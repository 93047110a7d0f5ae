//! The scenario `route_agrees_with_a_twin` compares these rules with a real HAProxy.

use super::*;

const OK: &str = "HTTP/1.0 200 OK\r\nServer: x\r\n\r\n{\"role\": \"primary\"}";
const UNAVAILABLE: &str = "HTTP/1.0 503 Service Unavailable\r\n\r\n{\"role\": \"replica\", \"location\": 3200}";

/// The check of the server `b/a1`. In `text`, a semicolon ends a line.
fn of_file(text: &str) -> Result<HealthCheck, Unsupported> {
    let running = RunningServer {
        section: "b".into(),
        name: "a1".into(),
        address: "10.0.0.1".parse().ok(),
        port: Some(5432),
        check_port: Some(8008),
        is_checked: true,
        ..RunningServer::default()
    };
    HealthCheck::of(&running, &Sections::read(&text.replace(';', "\n"), "ROLE_OF=x\nROLE=replica\n"))
}

fn of(lines: &str) -> Result<HealthCheck, Unsupported> {
    of_file(&format!("backend b;{lines};server a1 a:5432 check port 8008"))
}

fn request(check: Result<HealthCheck, Unsupported>) -> String {
    check.unwrap().request.replace("connection: close", "").replace("\r\n", " ").trim().to_owned()
}

#[test]
fn each_line_replaces_the_parts_of_the_request_that_it_names() {
    for (lines, expected) in [
        ("option httpchk", "OPTIONS / HTTP/1.0"),
        ("option httpchk GET /a;option httpchk /b", "OPTIONS /b HTTP/1.0"),
        ("option httpchk GET /a;http-check send uri /b ver HTTP/1.1 hdr Host h", "GET /b HTTP/1.1 Host: h"),
        ("http-check send meth GET uri /b;option httpchk /a", "GET /a HTTP/1.0"),
        ("option tcp-check;option httpchk HEAD /a;option log-health-checks", "HEAD /a HTTP/1.0"),
        ("option httpchk GET \"/${ROLE}?lag=${LAG-1MB}\"", "GET /replica?lag=1MB HTTP/1.0"),
    ] {
        assert_eq!(request(of(lines)), expected, "{lines}");
    }
}

#[test]
fn a_line_of_a_section_replaces_all_inherited_ones() {
    let defaults = "defaults d;option httpchk GET /a;http-check expect string nothing;defaults;option pgsql-check";
    let with = |lines: &str| of_file(&format!("{defaults};backend b from d;{lines};server a1 a check"));
    assert_eq!(with("http-check disable-on-404").unwrap().passes(OK.as_bytes()), Some(false));
    assert_eq!(with("option httpchk GET /b").unwrap().passes(OK.as_bytes()), Some(true));
    assert_eq!(request(with("http-check send uri /b")), "OPTIONS /b HTTP/1.0");
    assert_eq!(with("http-check expect status 200"), Err(Unsupported::NoRequest));
    assert_eq!(of_file(&format!("{defaults};backend b;server a1 a check")), Err(Unsupported::NoRequest));
}

#[test]
fn answers_are_judged_by_all_expectations() {
    let by_hand = "option tcp-check;tcp-check send GET\\ /\\ HTTP/1.0\\r\\n;tcp-check send \\r\\n;tcp-check expect";
    let http = "option httpchk GET /;http-check expect";
    for (start, expect, on_leader, on_replica, is_for_leader) in [
        (http, "status 200", true, false, true),
        (http, "status 200-299,503", true, true, false),
        (http, "! rstatus ^5", true, false, true),
        (http, "comment x rstatus ^200$", true, false, true),
        (http, "string replica", false, true, false),
        (http, "! rstring replica", true, false, false),
        (http, "string Server", false, false, false),
        (http, "status 200;http-check expect string replica", false, false, true),
        (by_hand, "string 200\\ OK", true, false, true),
        (by_hand, "string 200", true, true, false),
    ] {
        let check = of(&format!("{start} {expect}")).unwrap();
        let found = (check.passes(OK.as_bytes()), check.passes(UNAVAILABLE.as_bytes()), check.is_for_leader());
        assert_eq!(found, (Some(on_leader), Some(on_replica), is_for_leader), "{expect}");
    }
    let negated = of(&format!("{http} ! string replica")).unwrap();
    assert_eq!(negated.passes(b"HTTP/1.0 200 OK\r\n\r\n"), Some(false), "it has no body");
    for uncertain in ["", "SSH-2.0\r\n\r\n", "HTTP/1.1 404 Not Found\r\n\r\nx", &OK.repeat(400)] {
        assert_eq!(negated.passes(uncertain.as_bytes()), None);
    }
    assert!(!of("option httpchk GET /replica?x=/").unwrap().is_for_leader());
}

#[test]
fn a_check_uses_the_tls_of_sessions_only_if_it_goes_to_the_same_place() {
    let tls = |lines: &str, options: &str| {
        let global = "global;ca-base /ca;ssl-server-verify none";
        of_file(&format!("{global};backend b;option httpchk;{lines};server a1 a check {options}")).unwrap().tls
    };
    assert_eq!(tls("", "ssl"), Some(Tls::default()));
    assert_eq!([tls("", "ssl port 1"), tls("default-server check-ssl", "no-check-ssl")], [None, None]);
    assert_eq!([tls("http-check connect", "check-ssl"), tls("", "cookie ssl")], [None, None]);
    let name = Some("pg".to_owned());
    let verified = Tls { verifies: true, ca_file: Some("/ca/a.crt".into()), name, certificate: Some("/c.pem".into()) };
    assert_eq!(tls("http-check connect ssl sni pg", "verify required ca-file a.crt crt /c.pem"), Some(verified));
}

#[test]
fn the_address_of_connect_replaces_that_of_the_server() {
    let address = |lines: &str| of(&format!("option httpchk;{lines}")).unwrap().address.to_string();
    assert_eq!([address(""), address("http-check connect addr ::1 port 9")], ["10.0.0.1:8008", "[::1]:9"]);
}

#[test]
fn a_template_stands_for_its_numbered_servers() {
    let with = |line: &str| of_file(&format!("backend b;option httpchk;server-template {line} pg:5432 check"));
    assert!(with("a 3").is_ok() && with("a 0-1").is_ok());
    assert_eq!([with("a 2-3"), with("a1 1")], [Err(Unsupported::Missing), Err(Unsupported::Missing)]);
}

#[test]
fn what_is_not_understood_is_refused() {
    for (lines, reason) in [
        ("http-check expect rstring prim.*", "`expect rstring`"),
        ("http-check expect rstatus 2", "`expect rstatus`"),
        ("http-check expect hdr name x", "`expect hdr`"),
        ("http-check expect error-status L7OKC status 200", "`expect error-status`"),
        ("http-check expect status 503", "another status"),
        ("http-check send uri-lf /%s", "`send uri-lf`"),
        ("http-check send hdr Host %s", "`send hdr"),
        ("http-check send meth POST uri /restart", "not one GET"),
        ("http-check expect status 200;http-check connect port 6432", "not one GET"),
        ("http-check connect port var(check.port)", "`connect port`"),
        ("http-check connect send-proxy", "`connect send-proxy`"),
        ("default-server check-send-proxy", "`check-send-proxy`"),
        ("default-server of-a-later-version", "`of-a-later-version`"),
        ("option httpchk \"/$UNSET\"", "unknown variable"),
        ("http-check expect string \\x41", "escape sequence"),
        (".if defined(A);option httpchk /replica;.endif", "`.if`"),
        ("option external-check", "not one GET"),
        ("option tcp-check;tcp-check send GET\\ /\\ HTTP/1.0\\r\\n\\r\\n", "not one GET"),
    ] {
        let refused = of(&format!("option httpchk;{lines}")).unwrap_err().to_string();
        assert!(refused.contains(reason), "{lines}: {refused}");
    }
    assert!(of("option httpchk;.if defined(A);maxconn 1;.endif;default-server send-proxy").is_ok());
    assert!(of_file("backend b;option httpchk;server a1 a check send-proxy").is_err());
}
