//! A logical slot that begins before the oldest WAL of a standby.

use serde_json::json;

use crate::harness::Stage;

/// The standby says so while it cannot get that WAL. Then it fetches it, and the consumer misses nothing.
pub async fn logical_slot_on_a_new_standby(stage: &Stage) {
    let slots = json!({"reader": {"type": "logical", "database": "postgres", "plugin": "test_decoding"}});
    let dcs = json!({"slots": slots, "postgresql": {"parameters": {"wal_level": "logical"}}});
    let own = json!({
        "bootstrap": {"initdb": [{"wal-segsize": "1"}, "no-sync"]},
        "postgresql": {"authentication": {"rewind": {"username": "rewinder", "password": "secret"}}},
    });
    let cluster = stage.cluster(2).dcs(dcs).with(own).prepared();
    cluster[0].start();
    cluster.shows(0, "select count(confirmed_flush_lsn) from pg_replication_slots", "1").await;
    cluster[0].execute("create table unread (id int)").await;
    let before_rows = cluster[0].value("select pg_current_wal_lsn()").await.unwrap();
    for _ in 0..3 {
        cluster[0].execute("insert into unread select generate_series(1, 3000); select pg_switch_wal()").await;
    }
    let right = "execute on function pg_ls_dir(text, boolean, boolean)";
    cluster[0].execute(&format!("revoke {right} from rewinder")).await;
    cluster[1].start();
    cluster[1].logs("the logical slot reader would be unreadable", 1).await;
    cluster[0].execute(&format!("grant {right} to rewinder")).await;
    cluster[1].logs("now has all WAL that the logical slot reader needs", 1).await;

    // WAL that is missing when the consumer moves on is fetched too, without another copy of the slot.
    let of_slot = |what: &str| format!("select {what} from pg_replication_slots where slot_name = 'reader'");
    let oldest = cluster[0].value(&of_slot("pg_walfile_name(restart_lsn)")).await.unwrap();
    std::fs::remove_file(cluster[1].data().join("pg_wal").join(oldest)).unwrap();
    cluster[0].execute(&format!("select pg_replication_slot_advance('reader', '{before_rows}')")).await;
    cluster.shows(1, &of_slot("confirmed_flush_lsn"), &before_rows).await;
    assert_eq!(cluster[1].log().matches("copied logical slots").count(), 1);

    // The second standby needs WAL of two timelines.
    let rows = "select count(*) from pg_logical_slot_peek_changes('reader', null, null) where data ~ 'INSERT'";
    for (old, new) in [(0, 1), (1, 0)] {
        cluster.ready().await;
        let answer = cluster[old].call("POST", "/switchover", &json!({"leader": cluster[old].name})).await;
        assert_eq!(answer.status, 200, "{}", answer.body);
        cluster.leads(new).await;
        assert_eq!(cluster[new].value(rows).await.unwrap(), "9000");
        if old == 0 {
            cluster.ready().await;
            super::data_steps::reinitialize(&cluster, 0, super::data_steps::forced()).await;
            cluster[0].logs("now has all WAL that the logical slot reader needs", 1).await;
        }
    }
}
