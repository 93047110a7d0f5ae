//! Reloads of the REST API's certificates that go wrong.

use nix::sys::signal::Signal;
use serde_json::json;

use crate::harness::wait::ensure;
use crate::harness::{Authority, Stage, until};

const OK: &str = "HTTP/1.0 200 OK";

/// The API keeps its certificate while a file is unusable. The next reload applies a renewed one, together with another
/// change of the configuration.
pub async fn rest_tls_survives_a_bad_reload(stage: &Stage) {
    let authority = Authority::new(&stage.folder("tls")).await;
    let files = json!({"restapi": {"certfile": authority.file("node.crt"), "keyfile": authority.file("node.key")}});
    let cluster = stage.cluster(1).with(files).prepared();
    let node = &cluster[0];
    authority.sign(&[node.address.to_string()]).await;
    cluster.start().await;

    let bundle = authority.file("bundle.crt");
    std::fs::write(&bundle, "no certificate").unwrap();
    node.reconfigure(&json!({"restapi": {"cafile": bundle, "verify_client": "optional"}}));
    node.signal(Signal::SIGHUP);
    node.logs("bundle.crt", 1).await;
    assert_eq!(authority.ask(node, "GET /primary", false).await, OK);

    let renewed = Authority::new(&stage.folder("tls/renewed")).await;
    renewed.sign(&[node.address.to_string()]).await;
    for (from, to) in [("node.crt", "node.crt"), ("node.key", "node.key"), ("ca.crt", "bundle.crt")] {
        std::fs::copy(renewed.file(from), authority.file(to)).unwrap();
    }
    node.reconfigure(&json!({"tags": {"noloadbalance": true}}));
    node.signal(Signal::SIGHUP);
    until("the renewed certificate is used", async || {
        let line = renewed.ask(node, "GET /primary", true).await;
        ensure(line == OK, || line)
    })
    .await;
}

/// The metrics show when the certificate expires, which is in two days.
pub async fn certificate_expiry_is_a_metric(stage: &Stage) {
    let authority = Authority::new(&stage.folder("tls")).await;
    let files = json!({"restapi": {"certfile": authority.file("node.crt"), "keyfile": authority.file("node.key")}});
    let cluster = stage.cluster(1).with(files).prepared();
    authority.sign(&[cluster[0].address.to_string()]).await;
    cluster.start().await;

    let metrics = authority.whole_answer(&cluster[0], "GET /metrics", false).await;
    let line = metrics.lines().find(|line| line.starts_with("patroni_restapi_certificate_expiry{")).expect(&metrics);
    let expiry: f64 = line.rsplit(' ').next().unwrap().parse().unwrap();
    let days = (expiry - jiff::Timestamp::now().as_second() as f64) / 86_400.0;
    assert_eq!(days.round(), 2.0, "{line}");
}
