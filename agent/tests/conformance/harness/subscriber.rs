//! Another PostgreSQL that subscribes to a table of the cluster, and needs a millisecond for each row.

use std::net::Ipv4Addr;
use std::process::Command;

use serde_json::{Value, json};

use super::process::{self, Running};
use super::wait::{LIMIT, ensure};
use super::{Cluster, Node, Stage, machine, sql, until};

/// The name of the table, the publication and the slot.
pub const FEED: &str = "feed";

const TABLE: &str = "create table feed (batch int, payload text)";
/// On a busy machine, many short sleeps would take several times as long.
const SLOW: &str = "create sequence applied; \
    create function slow() returns trigger language plpgsql as 'begin perform pg_sleep(0.05) where nextval(''public.applied'') % 50 = 0; return new; end'; \
    create trigger slow before insert on feed for each row execute function slow(); \
    alter table feed enable always trigger slow";
const BATCHES: &str = "select batch, count(*) from feed group by batch order by batch";

/// The dynamic configuration with which all nodes have the slot.
pub fn permanent_slot() -> Value {
    let slots = json!({FEED: {"type": "logical", "database": "postgres", "plugin": "pgoutput"}});
    json!({"slots": slots, "postgresql": {"parameters": {"wal_level": "logical"}}})
}

pub struct Subscriber {
    address: Ipv4Addr,
    _server: Running,
}

impl Subscriber {
    /// It streams from whichever node is the primary.
    pub async fn start(stage: &Stage, cluster: &Cluster, leader: usize) -> Subscriber {
        let hosts: Vec<_> = cluster.nodes.iter().map(|node| node.address.to_string()).collect();
        Subscriber::through(&hosts.join(","), stage, cluster, leader).await
    }

    /// `hosts` may be the folder of a Unix socket.
    pub async fn through(hosts: &str, stage: &Stage, cluster: &Cluster, leader: usize) -> Subscriber {
        let (dir, address, leader) = (stage.folder("subscriber"), stage.next_address(), &cluster[leader]);
        let mut initdb = Command::new(machine::postgres_bin().join("initdb"));
        initdb.current_dir(&dir).args(["-D", "data", "-U", sql::SUPERUSER, "-A", "trust", "--locale=C", "--no-sync"]);
        let created = process::run(initdb, LIMIT).await;
        assert_eq!(created.code, Some(0), "{created:?}");
        let mut server = Command::new(machine::postgres_bin().join("postgres"));
        server.args(["-D", "data", "-F", "-k", "", "-h", &address.to_string(), "--shared_buffers=16MB"]);
        server.args(["--wal_retrieve_retry_interval=1s", "--dynamic_shared_memory_type=mmap"]);
        let subscriber = Subscriber { address, _server: Running::start(server, &dir, &dir.join("postgres.log")) };
        until("the subscriber runs", async || sql::rows(address, "select 1").await).await;

        leader.execute(&format!("{TABLE}; create publication {FEED} for table feed")).await;
        let slot = format!("from pg_replication_slots where slot_name = '{FEED}'");
        let create =
            format!("select pg_create_logical_replication_slot('{FEED}', 'pgoutput') where not exists (select {slot})");
        leader.execute(&create).await;
        let password = sql::SUPERUSER_PASSWORD;
        let subscription = format!(
            "create subscription {FEED} \
             connection 'host={hosts} target_session_attrs=primary user=postgres password={password} dbname=postgres' \
             publication {FEED} with (create_slot = false, copy_data = false)"
        );
        for statement in [TABLE, SLOW, &subscription] {
            sql::rows(address, statement).await.unwrap();
        }
        publish(leader, 0, 1).await;
        subscriber.catches_up(leader).await;
        subscriber
    }

    /// It applies no row until this session is dropped.
    pub async fn block(&self) -> tokio_postgres::Client {
        let session = sql::connect(self.address, sql::PORT, LIMIT).await.unwrap();
        session.batch_execute("begin; lock table feed").await.unwrap();
        session
    }

    /// Waits until it has every row of `leader`. After a failover it may get some twice.
    pub async fn catches_up(&self, leader: &Node) {
        let counts =
            |rows: Vec<Vec<String>>| rows.into_iter().map(|row| (row[0].clone(), row[1].parse::<u64>().unwrap()));
        let promised: Vec<_> = counts(leader.rows(BATCHES).await.unwrap()).collect();
        until("the subscriber has all rows", async || {
            let found: Vec<_> = counts(sql::rows(self.address, BATCHES).await?).collect();
            let has =
                |(batch, rows): &(String, u64)| found.iter().any(|(other, count)| other == batch && count >= rows);
            let missing: Vec<_> = promised.iter().filter(|batch| !has(batch)).collect();
            ensure(missing.is_empty(), || format!("it lacks these batches and their rows: {missing:?}"))
        })
        .await;
    }

    /// The position up to which it asks for no changes again.
    pub async fn position(&self) -> String {
        sql::rows(self.address, "select remote_lsn from pg_replication_origin_status")
            .await
            .unwrap()
            .remove(0)
            .remove(0)
    }
}

/// Commits rows of 1 kB in one transaction.
pub async fn publish(leader: &Node, batch: u64, rows: u64) {
    let insert = format!("insert into feed select {batch}, repeat('x', 1000) from generate_series(1, {rows})");
    sql::connect(leader.address, sql::PORT, LIMIT).await.unwrap().batch_execute(&insert).await.unwrap();
}
