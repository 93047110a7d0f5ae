//! labrun's sessions with the model. They understand only the statements of `survival` and `application`.

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::time::Duration;

use async_trait::async_trait;
use tokio::time::{Instant, sleep};

use super::cluster::{Cluster, Table};
use super::connection::{Connection, Shared};
use super::sessions;
use crate::world::{Dial, Session};
use labrun_lab::model::ClientsStep;
use labrun_observe::{Room, SqlError, SqlOutput};

/// Far slower than a real write, which keeps the histories short and the tests quick.
const WRITE_TIME: Duration = Duration::from_millis(200);

pub struct Wire {
    pub cluster: Shared,
    /// The address of each PostgreSQL node.
    pub addresses: Vec<SocketAddr>,
}

struct OwnSession {
    connection: Connection,
    address: SocketAddr,
}

#[async_trait]
impl Dial for Wire {
    async fn open(&self, at: &str, limit: Duration) -> Result<Box<dyn Session>, SqlError> {
        let connection = Connection::open(&self.cluster, at, "labrun", limit).await?;
        Ok(Box::new(OwnSession { address: self.addresses[connection.server], connection }))
    }
}

#[async_trait]
impl Session for OwnSession {
    async fn run_within(&self, statements: &str, _: Room) -> Result<SqlOutput, SqlError> {
        let connection = &self.connection;
        if statements.starts_with("INSERT") {
            return self.write(number_after("VALUES (", statements)).await;
        }
        if statements.contains("CREATE TABLE") {
            return connection.commit(Table::Other, 0, false).await.map(|()| SqlOutput::default());
        }

        connection.reach().await?;
        if statements.contains("idle in transaction") {
            return Ok(output(column(sessions::end_open_transactions(connection).await)));
        }
        Ok(output(select(&mut connection.cluster.now(), connection.server, statements)))
    }
}

impl OwnSession {
    async fn write(&self, id: u64) -> Result<SqlOutput, SqlError> {
        sleep(WRITE_TIME).await;
        self.connection.commit(Table::OfLabrun, id, false).await?;

        let mut cluster = self.connection.cluster.now();
        if id == 10 && cluster.design.changes_leader_early {
            cluster.switch_over(1);
        }
        let wal_file = format!("{:08X}0000000000000003", cluster.servers[self.connection.server].timeline);
        Ok(output(vec![vec![self.address.ip().to_string(), self.address.port().to_string(), wal_file]]))
    }
}

fn select(cluster: &mut Cluster, place: usize, statement: &str) -> Vec<Vec<String>> {
    let server = &cluster.servers[place];
    let in_recovery = if server.is_primary { "f" } else { "t" }.to_owned();

    if statement.starts_with("SELECT id FROM labrun_") {
        if let Some(first) = server.rows.iter().find(|row| row.table == Table::OfLabrun) {
            cluster.first_read.get_or_insert((Instant::now(), first.serial));
        }
        return column(cluster.visible_ids(place, Table::OfLabrun));
    }
    if statement.starts_with("SELECT id FROM (") {
        let wanted = number_after("id >= ", statement)..number_after("id < ", statement);
        return column(cluster.visible_ids(place, Table::Orders).into_iter().filter(|id| wanted.contains(id)));
    }
    if statement.contains("pg_last_wal_receive_lsn") {
        return column([server.rows.len()]);
    }
    if statement.starts_with("SELECT pg_is_in_recovery(),") {
        return vec![vec![in_recovery, server.name.clone()]];
    }
    if statement == ClientsStep::QUERY {
        return clients(cluster, place, &in_recovery);
    }
    if statement.contains("labrun_row") {
        let lines = cluster.visible_ids(place, Table::Lines);
        return column(cluster.visible_ids(place, Table::Orders).into_iter().filter(|id| !lines.contains(id)));
    }
    if statement.contains("pg_locks") {
        return sessions::locks_and_last_statements(cluster, place);
    }
    if statement.contains("current_setting('labrun.pulses')") {
        return column(sessions::pulses(cluster, place));
    }
    if statement.contains("SyncRep") {
        return waiting_clients(cluster, place, statement.contains("pg_terminate_backend"));
    }

    // The others only ask whether the server answers, or collect evidence.
    Vec::new()
}

fn clients(cluster: &Cluster, place: usize, in_recovery: &str) -> Vec<Vec<String>> {
    let mut counts: BTreeMap<&str, u64> = BTreeMap::new();
    for backend in cluster.backends.values() {
        if backend.server == place && backend.client != "labrun" && backend.is_open() {
            *counts.entry(backend.client).or_default() += 1;
        }
    }

    let mut rows = Vec::new();
    for (client, count) in counts {
        rows.push(["shop", "shop", client, &count.to_string(), in_recovery].map(str::to_owned).to_vec());
    }
    rows
}

fn waiting_clients(cluster: &mut Cluster, place: usize, are_ended: bool) -> Vec<Vec<String>> {
    let mut clients = Vec::new();
    for backend in cluster.backends.values_mut() {
        let is_waiting = backend.waiting.is_some() && !backend.is_ended_by_server;
        if backend.server == place && backend.client != "labrun" && is_waiting {
            clients.push(backend.client);
            backend.is_ended_by_server = are_ended;
        }
    }
    column(clients)
}

fn number_after(words: &str, statement: &str) -> u64 {
    let (_, rest) = statement.split_once(words).unwrap();
    rest.split(|c: char| !c.is_ascii_digit()).next().unwrap().parse().unwrap()
}

fn column(values: impl IntoIterator<Item = impl ToString>) -> Vec<Vec<String>> {
    values.into_iter().map(|value| vec![value.to_string()]).collect()
}

fn output(rows: Vec<Vec<String>>) -> SqlOutput {
    let cell = |text: String| Some(text).filter(|text| !text.is_empty());
    let rows: Vec<Vec<Option<String>>> = rows.into_iter().map(|row| row.into_iter().map(cell).collect()).collect();
    SqlOutput { count: rows.len() as u64, rows, ..SqlOutput::default() }
}
