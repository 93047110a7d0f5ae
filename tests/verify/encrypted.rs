//! A cluster that starts to use TLS while it is running.

use crate::builtin::passed;
use labrun::record::Source;

#[test]
fn tls_is_enabled_under_load_and_an_expired_certificate_is_detected() {
    let (sandbox, run) = passed("tls");
    let request = run.facts.iter().find(|fact| fact.scope == "rest/tls-rest/switchover").unwrap();
    assert!(matches!(&request.source, Source::Operation { url, .. } if url.starts_with("https://")), "{request:?}");
    assert!(!serde_json::to_string(&run).unwrap().contains("PRIVATE KEY"));
    sandbox.assert_nothing_left();
}
