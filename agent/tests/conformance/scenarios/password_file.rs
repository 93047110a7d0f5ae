//! A machine with two clusters of one user, of which only one has been switched to labrun-agent. Neither sets `pgpass`.

use std::time::Duration;

use serde_json::json;

use crate::harness::wait::{ensure, holds};
use crate::harness::{Cluster, Program, Stage, until};

const LOOP_WAIT: Duration = Duration::from_secs(5);

/// Patroni overwrites the file with its own line whenever it finds another one.
pub async fn password_file_shared_with_patroni(stage: &Stage) {
    let pgpass = stage.folder("home").join("pgpass");
    let shared = json!({"postgresql": {"pgpass": pgpass}});
    let times = json!({"loop_wait": LOOP_WAIT.as_secs()});
    // With the default of 5 s, it would depend on chance which version of the file PostgreSQL meets.
    let one_attempt = json!({"postgresql": {"parameters": {"wal_retrieve_retry_interval": "1h"}}});

    let switched = stage.cluster(2).with(shared.clone()).dcs(times.clone()).started().await;
    switched.patch_config(0, one_attempt).await;
    switched.shows(1, "show wal_retrieve_retry_interval", "1h").await;
    let with_patroni = stage.cluster(2).named("second", "ot").with(shared).dcs(times).prepared();
    for node in &with_patroni.nodes {
        node.use_program(Program::Patroni);
    }
    with_patroni.start().await;

    let has_only_patronis_line = async || {
        let text = std::fs::read_to_string(&pgpass).unwrap();
        let is_patronis = text.starts_with(&format!("{}:", with_patroni[0].address)) && text.lines().count() == 1;
        ensure(is_patronis, || format!("it has {} lines", text.lines().count()))
    };
    let loaded = switched[1].value("select pg_conf_load_time()").await.unwrap();
    for _ in 0..3 {
        until("Patroni overwrites the file", has_only_patronis_line).await;
        streams_after_a_lost_connection(&switched).await;
        streams_after_a_lost_connection(&with_patroni).await;
    }

    // Patroni would answer each change of the file with a reload.
    until("Patroni overwrites the file", has_only_patronis_line).await;
    holds(LOOP_WAIT * 2, "the file is left alone while both standbys stream", has_only_patronis_line).await;
    assert_eq!(switched[1].value("select pg_conf_load_time()").await, Ok(loaded), "PostgreSQL was reloaded");
}

async fn streams_after_a_lost_connection(cluster: &Cluster) {
    let former = cluster[0].value("select pid, pg_terminate_backend(pid) from pg_stat_replication").await.unwrap();
    cluster.shows(0, &format!("select state from pg_stat_replication where pid <> {former}"), "streaming").await;
}
