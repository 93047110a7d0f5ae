//! labrun's statements about what the sessions of an application do and hold.

use std::collections::BTreeMap;
use std::time::Duration;

use tokio::time::{Instant, sleep};

use super::cluster::{Backend, Cluster};
use super::connection::{Connection, PAUSE_IN_TRANSACTION};

const SEARCH_TIME: Duration = Duration::from_secs(3);
const NOTIFICATIONS: u64 = 6;
const ENDS_PER_STATEMENT: u64 = 4;

fn of_application(cluster: &mut Cluster, place: usize) -> impl Iterator<Item = (&u64, &mut Backend)> {
    let all = cluster.backends.iter_mut();
    all.filter(move |(_, backend)| backend.server == place && backend.client != "labrun" && backend.is_open())
}

/// An empty cell is NULL.
pub fn locks_and_last_statements(cluster: &mut Cluster, place: usize) -> Vec<Vec<String>> {
    let mut rows = Vec::new();
    for (pid, Backend { client, state, .. }) in of_application(cluster, place) {
        let listens = if state.listens_since == Some(state.statements) { "t" } else { "f" };
        let key = if state.has_lock { "1" } else { "" };
        rows.push([&pid.to_string(), "shop", "shop", client, listens, key].map(str::to_owned).to_vec());
    }
    rows
}

/// Each notification wakes the listeners once.
pub fn pulses(cluster: &mut Cluster, place: usize) -> Vec<String> {
    let mut lines = Vec::new();
    for (pid, Backend { state, .. }) in of_application(cluster, place) {
        for round in 0..NOTIFICATIONS {
            let sleeps = if state.listens_since.is_some() { round } else { 0 };
            lines.push(format!("{round},{pid},{sleeps},{}", state.statements));
        }
    }
    lines
}

/// Returns the numbers of ended sessions, of statements before them, and of commits that it has seen apart from those.
pub async fn end_open_transactions(connection: &Connection) -> [u64; 3] {
    let began = Instant::now();
    let mut ends: BTreeMap<&str, u64> = BTreeMap::new();
    while began.elapsed() < SEARCH_TIME {
        sleep(PAUSE_IN_TRANSACTION / 2).await;
        for (_, backend) in of_application(&mut connection.cluster.now(), connection.server) {
            let Some(statement) = backend.state.open_after else { continue };
            let count = ends.entry(statement).or_default();
            if *count < ENDS_PER_STATEMENT {
                *count += 1;
                backend.is_ended_by_server = true;
            }
        }
    }
    [ends.values().sum(), ends.len() as u64, 0]
}
