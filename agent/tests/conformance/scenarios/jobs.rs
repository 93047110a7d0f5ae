//! Slow tasks: the agent remains responsive.

use std::time::Duration;

use serde_json::json;

use crate::harness::network::{self, Network};
use crate::harness::wait::{ensure, holds};
use crate::harness::{Stage, until};

/// Copying the leader takes very long. During that time the node reports its state in the DCS and in the REST API, for
/// longer than loop_wait. If the agent is stopped, the copy is aborted completely.
pub async fn slow_copy(stage: &Stage) {
    let begun = stage.path().join("begun");
    let copy = stage.path().join("copy.sh");
    // A single process, because Patroni does not end the child processes of a script.
    stage.script(&copy, &format!("#!/bin/sh\ntouch {}\nexec sleep 600\n", begun.display()));
    let slow = json!({"postgresql": {"create_replica_methods": ["slow"], "slow": {"command": copy}}});
    let cluster = stage.cluster(2).node(1, slow).prepared();
    cluster[0].start();
    cluster.leads(0).await;
    cluster[1].start();
    until("the copy has started", async || ensure(begun.exists(), || "not yet".to_owned())).await;
    let creating = async || {
        let member = cluster.member(1).await?["state"].clone();
        ensure(member == "creating replica", || format!("its member key contains {member}"))?;
        let state = cluster[1].status().await?["state"].clone();
        ensure(state == "creating replica", || format!("its REST API reports {state}"))?;
        let code = cluster[1].code("/liveness").await?;
        ensure(code == 200, || format!("/liveness answers {code}"))
    };
    until("the node reports that it is creating a replica", creating).await;
    holds(Duration::from_secs(8), "the node reports that it is creating a replica", creating).await;
    cluster[1].stop().await;
    cluster.leads(0).await;
}

/// The leader's machine is lost during a copy, and closes no connection. The copy ends, and is made from the next leader.
pub async fn source_of_a_copy_is_lost(stage: &Stage) {
    let network = Network::new().unwrap();
    let slow = serde_json::json!({"postgresql": {"basebackup": [{"max-rate": "2M"}]}});
    let cluster = stage.cluster(3).node(2, slow).with_network(Some(&network)).prepared();
    cluster[0].start();
    cluster.leads(0).await;
    cluster[1].start();
    cluster.streams(1).await;
    cluster[2].start();
    cluster.shows(0, "select count(*) from pg_stat_progress_basebackup where backup_streamed > 0", "1").await;
    network.cut(&network::between(&[cluster[0].party()], &[cluster[2].party()]));
    cluster.lose_leader(0).await;
    cluster[2].logs("copying the data of pg2", 1).await;
    cluster.streams(2).await;
}
