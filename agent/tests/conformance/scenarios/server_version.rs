//! What depends on PostgreSQL's major version. Run it with several values of `LABRUN_PG_BIN`.

use serde_json::json;

use crate::harness::wait::ensure;
use crate::harness::{Stage, until};

/// A stored value counts. Without it, the nodes change to PostgreSQL's own default, even if the primary restarts first. A
/// version that the manual does not list is reported once.
pub async fn defaults_of_the_servers_version(stage: &Stage) {
    let locks = |value: Option<u32>| json!({"postgresql": {"parameters": {"max_locks_per_transaction": value}}});
    let cluster = stage.cluster(2).dcs(locks(Some(40))).started().await;
    let (leader, show) = (&cluster[0], "show max_locks_per_transaction");
    cluster.shows(1, show, "40").await;
    let default =
        leader.value("select boot_val from pg_settings where name = 'max_locks_per_transaction'").await.unwrap();
    cluster.patch_config(0, locks(None)).await;
    until("a restart is pending", async || ensure(leader.status().await?["pending_restart"] == true, String::new))
        .await;
    assert_eq!(leader.call("POST", "/restart", &json!({})).await.status, 200);
    assert_eq!(leader.value(show).await.unwrap(), default);
    assert!(leader.status().await.unwrap()["pending_restart"].is_null());
    cluster.shows(1, show, &default).await;
    cluster.caught_up(1, 0).await;

    let major = leader.value("select current_setting('server_version_num')::int / 10000").await.unwrap();
    let manual = include_str!("../../../../docs/operators/versions.md");
    let is_tested = manual.lines().any(|line| line.starts_with("| PostgreSQL |") && line.contains(&major));
    assert_eq!(leader.log().matches("was not tested with PostgreSQL").count(), usize::from(!is_tested));
}
