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

/// Since PostgreSQL 17, logical consumers wait for the slot of the synchronous standby. Older versions go on without that.
pub async fn synchronized_standby_slots(stage: &Stage) {
    let dynamic = json!({"synchronous_mode": true, "manage_synchronized_standby_slots": true});
    let cluster = stage.cluster(2).dcs(dynamic).started().await;
    cluster.synchronous(0, &[1]).await;
    let has_it = cluster[0].value("select current_setting('server_version_num')::int >= 170000").await.unwrap() == "t";
    let slots_are = async |slots: &str| {
        let show = "select current_setting('synchronized_standby_slots', true)";
        cluster.shows(0, show, if has_it { slots } else { "" }).await;
    };
    slots_are("pg2").await;

    cluster.edit_config(json!({"manage_synchronized_standby_slots": false})).await;
    slots_are("").await;
    cluster.edit_config(json!({"manage_synchronized_standby_slots": true})).await;
    slots_are("pg2").await;
    cluster[1].stop().await;
    cluster.synchronous(0, &[]).await;
    slots_are("").await;
}
