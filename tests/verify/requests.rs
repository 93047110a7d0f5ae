//! `http` steps and a workload of requests, against HAProxy as the only node of a lab.

use std::fs;
use std::path::{Path, PathBuf};

use labrun::record::Run;

use crate::support::Sandbox;

/// The password and the ticket, as they are written and as they are sent.
const SECRETS: [&str; 4] = ["sesame", "YW5uYTpvcGVuIHNlc2FtZQ", "ticket-4242", "wrong-one"];

/// A copy of the lab, with a new certificate for its node.
fn lab(sandbox: &Sandbox) -> PathBuf {
    let (from, lab) =
        (Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/verify/labs/requests"), sandbox.dir().join("lab"));
    for file in ["lab.yaml", "checks/requests.yaml", "checks/outage.yaml", "files/haproxy.cfg"] {
        fs::create_dir_all(lab.join(file).parent().unwrap()).unwrap();
        fs::copy(from.join(file), lab.join(file)).unwrap();
    }
    fs::create_dir_all(lab.join("templates/report/checks")).unwrap();
    for lang in ["en", "ru"] {
        fs::write(lab.join(format!("templates/report/checks/outage.{lang}.md.j2")), "{{ outage_picture() }}").unwrap();
    }
    let server = rcgen::generate_simple_self_signed(["web".to_owned()]).unwrap();
    fs::write(lab.join("files/ca.crt"), server.cert.pem()).unwrap();
    fs::write(lab.join("files/server.pem"), server.cert.pem() + &server.signing_key.serialize_pem()).unwrap();
    lab
}

#[test]
#[ignore = "slow"]
fn requests_reach_a_service_and_their_outage_is_measured_without_showing_secrets() {
    let sandbox = Sandbox::new();
    let lab = lab(&sandbox);
    sandbox.labrun(&["deploy", lab.to_str().unwrap(), "--no-publish"]).ends(0);
    let terminal = sandbox.labrun(&["verify", "--lang", "en"]).ends(0).all();
    sandbox.labrun(&["report", "--lang", "en"]).ends(0);
    let rechecked = sandbox.labrun(&["recheck"]).ends(0).all();
    let folder = sandbox.output.join("requests/runs/latest");
    let read = |file: &str| fs::read_to_string(folder.join(file)).unwrap();
    let report = ["report", "by-hand", "evidence"].map(|name| read(&format!("{name}.en.md"))).concat();

    for text in [read("run.json"), read("events.jsonl"), read("history.jsonl"), report.clone(), terminal.clone()] {
        assert_eq!(text.lines().find(|line| SECRETS.iter().any(|secret| line.contains(secret))), None);
    }
    for shown in
        ["-X PUT", "/echo?q=up%20%3D%3D%201%20%26%20more", r#"--data-raw '{"count":2}'"#, "--cacert files/ca.crt"]
    {
        assert!(report.contains(shown), "{shown}");
    }

    let run: Run = serde_json::from_str(&read("run.json")).unwrap();
    let [outage] = &run.outages[..] else { panic!("{:?}", run.outages) };
    assert!(outage.is_http() && outage.closed && !outage.unhurt && outage.fault == "kill", "{outage:?}");
    assert!(terminal.contains("HTTP requests failed") && report.contains("Failed HTTP requests"), "{terminal}");
    let picture = read("images/web-outage-outage.en.svg");
    assert!(picture.contains("waiting for a successful request") && picture.contains("SIGKILL web"), "{picture}");
    for text in [&terminal, &report, &rechecked] {
        let is_about_sql = |line: &&str| ["writes", "stored rows", "election"].iter().any(|word| line.contains(word));
        assert_eq!(text.lines().filter(|line| !line.contains("export compose")).find(is_about_sql), None);
    }

    // A certificate for another name, and a body that does not match.
    let check = lab.join("checks/requests.yaml");
    let written = fs::read_to_string(&check).unwrap();
    for (from, to, reason) in [
        ("{ca: files/ca.crt}", "{ca: files/ca.crt, host: shop}", "certificate is not for the name shop"),
        ("expect_body: tls 1", "expect_body: tls 0", "the body does not match `tls 0`"),
    ] {
        fs::write(&check, written.replace(from, to)).unwrap();
        let failed = sandbox.labrun(&["verify", "--lang", "en"]).ends(1).all();
        assert!(failed.contains(reason), "{failed}");
    }
    sandbox.labrun(&["destroy"]).ends(0);
}
