//! A cluster that starts to use TLS while it is running.

use crate::verify::builtin::passed;
use labrun::lab::model::Lang;
use labrun::record::Source;
use labrun::report::{Templates, render};

#[test]
#[ignore = "slow"]
fn tls_is_enabled_under_load_and_an_expired_certificate_is_detected() {
    let (sandbox, run) = passed("tls");
    let request = run.facts.iter().find(|fact| fact.scope == "rest/tls-rest/switchover").unwrap();
    assert!(matches!(&request.source, Source::Operation { url, .. } if url.starts_with("https://")), "{request:?}");
    assert!(!serde_json::to_string(&run).unwrap().contains("PRIVATE KEY"));
    let report = crate::whole_report::whole(&render(&run, Lang::En, &Templates::builtin()).unwrap());
    for command in ["etcdctl --endpoints=https://", "curl -s -X POST --insecure https://", "curl -s -X POST http://"] {
        assert!(report.contains(command), "{command} in {report}");
    }
    let before = run.facts.iter().find(|fact| fact.scope.ends_with("tls-store/old-lease")).unwrap();
    assert!(matches!(before.source, Source::Dcs { tls: false, .. }), "{before:?}");
    sandbox.assert_nothing_left();
}
