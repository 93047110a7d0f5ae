//! Replication slots that PostgreSQL has invalidated.

use serde_json::json;

use crate::harness::wait::ensure;
use crate::harness::{Stage, until};

/// A slot that has exceeded `max_slot_wal_keep_size` reserves no WAL any more, so the leader creates it again.
pub async fn lost_slots_are_replaced(stage: &Stage) {
    let slots = json!({
        "backup": {"type": "physical"},
        "changes": {"type": "logical", "database": "postgres", "plugin": "test_decoding"},
    });
    let parameters = json!({"wal_level": "logical", "max_slot_wal_keep_size": "16MB", "wal_keep_size": "16MB"});
    let dcs = json!({"slots": slots, "postgresql": {"parameters": parameters}});
    let cluster = stage.cluster(2).dcs(dcs).started().await;
    let leader = &cluster[0];
    let usable = "select string_agg(slot_name, ',' order by slot_name) from pg_replication_slots \
                  where wal_status <> 'lost'";
    cluster.shows(0, usable, "backup,changes,pg2").await;
    cluster[1].stop().await;

    leader.execute("create table ledger (n int)").await;
    until("PostgreSQL has invalidated the slots", async || {
        leader.execute("insert into ledger values (1); select pg_switch_wal()").await;
        leader.execute("checkpoint").await;
        let log = leader.log();
        let is_invalidated = |slot: &&str| log.contains(&format!("slot \"{slot}\""));
        ensure(["backup", "changes", "pg2"].iter().all(is_invalidated), || "not all of them".to_owned())
    })
    .await;
    cluster.shows(0, usable, "backup,changes,pg2").await;
}
