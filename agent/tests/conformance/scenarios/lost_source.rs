//! The source of pg_rewind or of a copy hangs, while its machine still answers TCP.

use std::path::PathBuf;
use std::time::Duration;

use nix::sys::signal::Signal;
use serde_json::json;

use super::data_steps::{diverge, rejoins, script};
use crate::harness::wait::{ensure, holds};
use crate::harness::{Cluster, Stage, process, until};

const LOST: &str = "does not answer, and another node is the leader";
/// Longer than `ttl`.
const LONG: Duration = Duration::from_secs(25);

/// pg2 leads, pg3 streams, and pg1 has begun a pg_rewind that waits until the returned file is removed.
async fn rewinding(stage: &Stage) -> (Cluster, PathBuf) {
    let gate = stage.folder("gate").join("closed");
    let wait = format!("touch {0}; while [ -e {0} ]; do sleep 0.2; done", gate.display());
    let wrapper = script(stage, "rewind.sh", &format!("case $1 in -D) {wait};; esac\nexec pg_rewind \"$@\""));
    let yaml = json!({"bin_name": {"pg_rewind": wrapper}, "remove_data_directory_on_rewind_failure": true});
    let cluster = stage.cluster(3).node(0, json!({"postgresql": yaml})).prepared();
    start_two(&cluster).await;
    diverge(&cluster, 0, 1).await;
    cluster[2].start();
    cluster.streams(2).await;
    cluster[0].start();
    until("pg_rewind has begun", async || ensure(gate.exists(), String::new)).await;
    (cluster, gate)
}

async fn start_two(cluster: &Cluster) {
    cluster[0].start();
    cluster.leads(0).await;
    cluster[1].start();
    cluster.streams(1).await;
}

/// pg_rewind fails when another node has taken over, and a copy of that one replaces the data.
pub async fn source_of_a_rewind_hangs(stage: &Stage) {
    let (cluster, gate) = rewinding(stage).await;
    process::signal_all(&cluster[1].dir, Signal::SIGSTOP);
    std::fs::remove_file(gate).unwrap();
    cluster.leads(2).await;
    cluster[0].logs("copying the data of pg3", 1).await;
    rejoins(&cluster, 0).await;
    assert!(cluster[0].log().contains(LOST));
}

/// The same for pg_basebackup.
pub async fn source_of_a_copy_hangs(stage: &Stage) {
    let cluster = stage.cluster(3).node(2, json!({"postgresql": {"basebackup": [{"max-rate": "2M"}]}})).prepared();
    start_two(&cluster).await;
    cluster[2].start();
    cluster.shows(0, "select count(*) from pg_stat_progress_basebackup where backup_streamed > 0", "1").await;
    cluster.caught_up(1, 0).await;
    process::signal_all(&cluster[0].dir, Signal::SIGSTOP);
    cluster.leads(1).await;
    cluster[2].logs("copying the data of pg2", 1).await;
    cluster.streams(2).await;
    assert!(cluster[2].log().contains(LOST));
}

/// A slow pg_rewind goes on while its source answers, even if that no longer leads.
pub async fn slow_rewind_from_a_living_source(stage: &Stage) {
    let (cluster, gate) = rewinding(stage).await;
    for (old, new) in [(1, 2), (2, 1)] {
        let request = json!({"leader": cluster[old].name, "candidate": cluster[new].name});
        cluster[old].call("POST", "/switchover", &request).await;
        cluster.leads(new).await;
        cluster.streams(old).await;
        holds(LONG, "pg_rewind goes on", async || ensure(!cluster[0].log().contains(LOST), String::new)).await;
    }
    std::fs::remove_file(gate).unwrap();
    rejoins(&cluster, 0).await;
    let log = cluster[0].log();
    assert!(log.contains("rewound to the timeline") && !log.contains("making a new copy"));
}
