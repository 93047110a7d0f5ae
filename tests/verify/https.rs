//! A service with certificates from the lab's authority.

use std::fs;
use std::os::unix::fs::PermissionsExt;

use labrun::lab::model::Lang;
use labrun::record::Verdict;

use super::builtin::passed;
use crate::support::Sandbox;

#[test]
fn the_lab_verifies_nginx_with_its_authority_and_exports_new_keys() {
    let (sandbox, run) = passed("nginx-tls");
    assert!(run.parts[0].checks[0].proves.get(Lang::En).ends_with("The lab's authority has signed it."));
    assert!(!serde_json::to_string(&run).unwrap().contains("PRIVATE KEY"));
    let project = sandbox.dir().join("project");
    sandbox.labrun(&["export", "compose", project.to_str().unwrap(), "nginx-tls"]).ends(0);
    assert_eq!(project.join("web/certificates/sites.key").metadata().unwrap().permissions().mode() & 0o077, 0);
}

#[test]
#[ignore = "slow"]
fn any_issuer_accepts_a_self_signed_certificate_but_not_an_expired_one() {
    for (certificate, step, reason) in
        [("days: 9, self_signed: true", "red-signed", "not signed by a trusted CA"), ("days: -1", "red", "has expired")]
    {
        let sandbox = Sandbox::new();
        let lab = sandbox.dir().join("mine");
        sandbox.labrun(&["init", lab.to_str().unwrap(), "--from", "nginx-tls"]).ends(0);
        let text = fs::read_to_string(lab.join("lab.yaml")).unwrap();
        fs::write(lab.join("lab.yaml"), text.replace("days: 90", certificate)).unwrap();
        sandbox.labrun(&["run", lab.to_str().unwrap(), "--no-publish", "--clean", "--lang", "en"]).ends(1);
        let run = labrun::report::read_run(&sandbox.output.join("mine/runs/latest")).unwrap();
        let last = run.parts[0].checks[0].steps.last().unwrap();
        assert!(last.id == step && last.reason.as_ref().unwrap().get(Lang::En).contains(reason), "{last:?}");
        assert!(run.parts[1..].iter().all(|part| part.verdict == Verdict::Pass), "one mistake costs one part");
    }
}
