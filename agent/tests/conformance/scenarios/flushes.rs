//! Files that must survive a power loss.

use serde_json::json;

use crate::harness::disk::SlowDisk;
use crate::harness::wait::ensure;
use crate::harness::{Stage, until};

/// The first promise of failsafe mode is answered after its file and its folder were flushed. A renewal does not wait for
/// the disk.
pub async fn promise_is_flushed(stage: &Stage) {
    let mut cluster = stage.cluster(2).dcs(json!({"failsafe_mode": true})).prepared();
    let disk = SlowDisk::of(&mut cluster.nodes[1]);
    cluster.start().await;
    let node = &cluster[1];
    node.answers("/failsafe", 200).await;
    let call = json!({"name": "pg1", "conn_url": "postgres://x", "api_url": "http://x", "slots": {}});
    let file = node.dir.join(".data.labrun-failsafe");
    disk.record_flushes();
    disk.stall();
    let ask = async {
        assert_eq!(node.call("POST", "/failsafe", &call).await.body, "Accepted");
        let flushed = disk.flushed();
        assert!(flushed.contains(&file) && flushed.contains(&node.dir), "only these were flushed: {flushed:?}");
    };
    let resume = async {
        until("the promise is written", async || ensure(file.exists(), || "there is no file".into())).await;
        node.answers("/replica", 200).await;
        disk.resume();
    };
    tokio::join!(ask, resume);
    disk.stall();
    assert_eq!(node.call("POST", "/failsafe", &call).await.body, "Accepted");
    disk.resume();
}

/// After a power loss, a primary must still wait for the standbys that the sync key names.
pub async fn synchronous_standbys_are_flushed(stage: &Stage) {
    let mut cluster = stage.cluster(2).dcs(json!({"synchronous_mode": true})).prepared();
    let disk = SlowDisk::of(&mut cluster.nodes[0]);
    cluster[0].start();
    cluster.leads(0).await;
    disk.record_flushes();
    cluster[1].start();
    cluster.synchronous(0, &[1]).await;
    let (flushed, data) = (disk.flushed(), cluster[0].data());
    let mut since_the_file = flushed.iter().skip_while(|path| **path != data.join("postgresql.labrun-new"));
    assert!(since_the_file.any(|path| *path == data), "only these were flushed: {flushed:?}");
}
