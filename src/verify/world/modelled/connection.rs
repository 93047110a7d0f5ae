//! A session with a server of the model, directly or through a proxy.

use std::sync::{Arc, Mutex, MutexGuard};
use std::time::Duration;

use tokio::time::{sleep, timeout};

use super::cluster::{Backend, Cluster, Row, SessionState, Table};
use labrun_lab::Text;
use labrun_observe::SqlError;

const LOOK_EVERY: Duration = Duration::from_millis(250);
/// An error takes its time, so that clients do not spin.
const ERROR_TIME: Duration = Duration::from_millis(300);
pub const PAUSE_IN_TRANSACTION: Duration = Duration::from_millis(40);

/// The cluster, for all tasks of a test.
#[derive(Clone)]
pub struct Shared(pub Arc<Mutex<Cluster>>);

impl Shared {
    /// Its state at this moment.
    pub fn now(&self) -> MutexGuard<'_, Cluster> {
        let mut cluster = self.0.lock().unwrap();
        cluster.advance();
        cluster
    }
}

pub struct Connection {
    pub cluster: Shared,
    pub server: usize,
    id: u64,
    client: &'static str,
    limit: Duration,
}

enum Link {
    Works,
    /// Neither an answer nor an error comes.
    Silent,
    Broken,
}

impl Connection {
    /// `limit` applies to this and to each statement.
    pub async fn open(
        cluster: &Shared,
        at: &str,
        client: &'static str,
        limit: Duration,
    ) -> Result<Connection, SqlError> {
        sleep(Duration::from_millis(5)).await;
        let Some((id, server)) = add_backend(&mut cluster.now(), at, client) else {
            sleep(ERROR_TIME).await;
            return Err(broken());
        };

        let connection = Connection { cluster: cluster.clone(), server, id, client, limit };
        connection.reach().await?;
        Ok(connection)
    }

    fn link(&self, cluster: &Cluster) -> Link {
        let backend = &cluster.backends[&self.id];
        let server = &cluster.servers[self.server].name;
        if backend.is_closed_by_proxy {
            return Link::Broken;
        }
        if backend.entry.is_some_and(|entry| cluster.is_cut(&cluster.entries[entry].proxy, server)) {
            return Link::Silent;
        }
        if backend.is_ended_by_server {
            return Link::Broken;
        }
        if cluster.hung.contains(server) { Link::Silent } else { Link::Works }
    }

    /// Waits until the server gets a statement.
    pub async fn reach(&self) -> Result<(), SqlError> {
        self.until(|_| true).await?;
        self.change(|state| state.statements += 1);
        Ok(())
    }

    fn change(&self, change: impl FnOnce(&mut SessionState)) {
        change(&mut self.cluster.now().backends.get_mut(&self.id).unwrap().state);
    }

    /// Runs a statement in a transaction, which stays open.
    pub async fn run_in_transaction(&self, statement: &'static str) -> Result<(), SqlError> {
        self.reach().await?;
        self.change(|state| state.open_after = Some(statement));
        sleep(PAUSE_IN_TRANSACTION).await;
        self.change(|state| state.open_after = None);
        Ok(())
    }

    /// Commits an order with its line.
    pub async fn commit_with_line(&self, id: u64, has_key: bool) -> Result<(), SqlError> {
        self.reach().await?;
        self.append(Table::Lines, id, has_key);
        self.commit(Table::Orders, id, has_key).await
    }

    /// A standby refuses this.
    pub async fn listen(&self) -> Result<(), SqlError> {
        self.commit(Table::Other, 0, false).await?;
        self.change(|state| state.listens_since = Some(state.statements));
        Ok(())
    }

    /// Takes the one advisory lock of the model. Its only user has no rival but its own former sessions.
    pub async fn lock(&self) -> Result<(), SqlError> {
        self.reach().await?;
        self.change(|state| state.has_lock = true);
        Ok(())
    }

    async fn until(&self, is_met: impl Fn(&Cluster) -> bool) -> Result<(), SqlError> {
        let waiting = async {
            loop {
                let link = {
                    let cluster = self.cluster.now();
                    match self.link(&cluster) {
                        Link::Works if !is_met(&cluster) => Link::Silent,
                        link => link,
                    }
                };
                match link {
                    Link::Works => return Ok(()),
                    Link::Silent => sleep(LOOK_EVERY).await,
                    Link::Broken => {
                        sleep(ERROR_TIME).await;
                        return Err(broken());
                    }
                }
            }
        };
        let late = SqlError::TimedOut { address: ([127, 0, 0, 1], 5432).into(), ms: self.limit.as_millis() };
        timeout(self.limit, waiting).await.unwrap_or(Err(late))
    }

    /// Stores a row. With `has_key`, one that exists is not stored again.
    pub async fn commit(&self, table: Table, id: u64, has_key: bool) -> Result<(), SqlError> {
        self.reach().await?;
        let Some(position) = self.append(table, id, has_key) else {
            sleep(ERROR_TIME).await;
            let message = "cannot execute INSERT in a read-only transaction".to_owned();
            return Err(SqlError::Refused { sqlstate: "25006".to_owned(), message });
        };

        self.until(|cluster| cluster.is_confirmed(self.server, position)).await?;
        self.cluster.now().backends.get_mut(&self.id).unwrap().waiting = None;
        Ok(())
    }

    /// Returns the commit's place in the WAL, or `None` on a standby.
    fn append(&self, table: Table, id: u64, has_key: bool) -> Option<usize> {
        let mut cluster = self.cluster.now();
        let serial = cluster.next_serial();
        let server = &mut cluster.servers[self.server];
        if !server.is_primary {
            if self.client != "labrun" {
                server.log +=
                    "ERROR:  cannot execute INSERT in a read-only transaction\nSTATEMENT:  INSERT INTO orders\n";
            }
            return None;
        }

        let exists = has_key && server.rows.iter().rev().take(2_000).any(|row| row.table == table && row.id == id);
        server.rows.push(Row { serial, table: if exists { Table::Other } else { table }, id });
        let position = server.rows.len() - 1;
        cluster.backends.get_mut(&self.id).unwrap().waiting = Some(serial);
        cluster.replicate();
        Some(position)
    }
}

impl Drop for Connection {
    fn drop(&mut self) {
        if let Ok(mut cluster) = self.cluster.0.lock() {
            cluster.backends.remove(&self.id);
        }
    }
}

/// The id of the new session and its server, unless the connection is refused.
fn add_backend(cluster: &mut Cluster, at: &str, client: &'static str) -> Option<(u64, usize)> {
    cluster.connections += u64::from(client != "labrun");
    let entry = cluster.entries.iter().position(|entry| entry.address == at);
    let server = match entry {
        Some(entry) if cluster.down.contains(&cluster.entries[entry].proxy) => return None,
        Some(entry) => cluster.entries[entry].choose()?,
        None => cluster.place(at)?,
    };
    if !cluster.is_running(server) {
        return None;
    }

    let id = cluster.next_serial();
    let backend = Backend {
        server,
        entry,
        client,
        waiting: None,
        is_ended_by_server: false,
        is_closed_by_proxy: false,
        state: SessionState::default(),
    };
    cluster.backends.insert(id, backend);
    Some((id, server))
}

fn broken() -> SqlError {
    SqlError::Broken { address: ([127, 0, 0, 1], 5432).into(), why: Text::Same("the connection was closed".to_owned()) }
}
