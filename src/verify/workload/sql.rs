//! Starts a workload whose clients send SQL.

use std::sync::Arc;
use std::time::Duration;

use serde_json::json;
use tokio::task::JoinHandle;

use super::client::{Client, Schedule, Shared};
use super::identity::Identities;
use super::kept::KeptSession;
use super::paths::{WorkloadPath, resolve};
use super::seeker::Seeker;
use super::statement::{self, Addresses, Tag};
use super::{TABLE_LIMIT, Workloads, give_up, shown};
use crate::attempt::target::writable;
use crate::attempt::{ActionResult, Attempt, Reply, StepEnv, target};
use crate::world::{Dial, World};
use crate::{Cancel, Observation, Trouble, TypedResult};
use labrun_lab::model::WorkloadStart;
use labrun_lab::results::{StartedSql, StartedWorkload};
use labrun_lab::{Text, expr, text};
use labrun_record::Source;
use labrun_record::history::Action;

/// The default time limit for opening a session, unless that of an operation is shorter.
const CONNECT: Duration = Duration::from_secs(1);

/// The clients that stand for those of an application: the path `clients`, and any that keep their sessions.
pub struct Outsiders {
    /// Opens their sessions.
    pub dial: Arc<dyn Dial>,
    pub sessions: Vec<KeptSession>,
}

/// The workloads that fill one table, one after another.
#[derive(Debug, Clone)]
pub struct TableUse {
    tag: Tag,
    /// The highest id that they have sent. While it is 0, a workload begins with an empty table.
    pub last_id: u64,
}

impl TableUse {
    /// Before the first workload.
    pub(crate) fn new() -> TableUse {
        TableUse { tag: Tag::unique(), last_id: 0 }
    }
}

impl Workloads {
    /// Prepares the table on the leader and starts the clients.
    pub async fn start_sql(
        &self,
        start: &WorkloadStart,
        outsiders: Outsiders,
        table_use: TableUse,
        env: &StepEnv<'_>,
    ) -> Attempt {
        let table = expr::render(&start.table, &env.context)?;
        if !statement::is_table_name(&table) {
            let words = "is not a valid table name (at most 53 lower-case letters, digits and `_`)";
            return Err(Trouble::NoValue(text!("`{table}` {words}")));
        }
        let has_only_sessions = start.paths.is_empty() && !outsiders.sessions.is_empty();
        let resolved =
            if has_only_sessions { Vec::new() } else { resolve(start, env.world.deployment(), env.topology)? };

        let TableUse { tag, last_id } = table_use;
        let preparation = match last_id {
            0 => statement::prepare(&table, &tag, start.registers()),
            _ => statement::create_if_missing(&table, &tag),
        };
        create_table(start, &table, &preparation, env).await?;

        let output = shown::started(start, &table, &resolved, (start.interval(), give_up(start)));
        let mut paths: Vec<String> = resolved.iter().map(|path| path.name.clone()).collect();
        paths.extend(outsiders.sessions.iter().map(KeptSession::path));
        let workload = StartedWorkload { name: start.name.clone(), paths: paths.clone() };
        let value = json!(StartedSql { workload, table: table.clone() });

        let planned = planned_clients(start, &resolved);
        let count = u32::try_from(planned.len() + outsiders.sessions.len()).unwrap_or(u32::MAX);
        self.begin(&start.name, &table, paths, last_id, env, |record, cancel| {
            let shared = Shared {
                table: table.clone(),
                tag,
                registers: start.registers(),
                schedule: Schedule { every: start.interval(), clients: count },
                give_up: give_up(start),
                connect: start.connect.map_or_else(|| CONNECT.min(give_up(start)), |span| span.0),
                dial: env.world.dial(),
                addresses: Addresses::of(env.world.deployment()),
                record,
            };
            spawn_clients(start, planned, outsiders, &Arc::new(shared), &cancel, env)
        })?;

        let source = Source::Workload { name: start.name.clone() };
        let observation = Observation { node: None, role: None, source, output, value, typed: TypedResult::Other };
        Ok(ActionResult { reply: Reply::Answer, answer: None, caveat: None, observation, unmet: None })
    }
}

async fn create_table(start: &WorkloadStart, table: &str, statements: &str, env: &StepEnv<'_>) -> Result<(), Trouble> {
    let leader = match start.clusters.first() {
        Some(cluster) => target::resolve(&format!("leader@{cluster}"), env.world).await?,
        None => writable(env.world).await?,
    };
    let session = env.world.dial().open(&leader.node, TABLE_LIMIT).await;
    let session = session.map_err(|error| Trouble::NotThere(Text::of(error)))?;

    match session.run(statements).await {
        Ok(_) => Ok(()),
        Err(error) => Err(Trouble::NotThere(text!(
            "таблицу {table} на {} создать не удалось: {error}",
            "table {table} could not be created on {}: {error}",
            leader.node
        ))),
    }
}

/// The ids in a table of workloads, each as often as it is stored.
pub async fn stored_ids(table: &str, node: &str, world: &dyn World) -> Result<Vec<u64>, Text> {
    let read = async { world.dial().open(node, TABLE_LIMIT).await?.run(&statement::read_back(table)).await };
    let output = read.await.map_err(|error| {
        text!("{table} не удалось прочитать с {node}: {error}", "{table} could not be read on {node}: {error}")
    })?;

    let ids: Option<Vec<u64>> = output.rows.iter().map(|row| row.first()?.as_deref()?.parse().ok()).collect();
    ids.ok_or_else(|| {
        text!("в {table} есть строки, записанные не нагрузкой", "{table} contains rows that no workload wrote")
    })
}

/// The path and the action of each client, the writers first.
fn planned_clients(start: &WorkloadStart, paths: &[WorkloadPath]) -> Vec<(WorkloadPath, Action)> {
    let mut planned = Vec::new();
    for (action, count) in [(Action::Write, start.clients), (Action::Read, start.readers)] {
        for _ in 0..count {
            let usable = paths.iter().filter(|path| !path.is_read_only || action == Action::Read);
            planned.extend(usable.map(|path| (path.clone(), action)));
        }
    }
    planned
}

fn spawn_clients(
    start: &WorkloadStart,
    planned: Vec<(WorkloadPath, Action)>,
    outsiders: Outsiders,
    shared: &Arc<Shared>,
    cancel: &Cancel,
    env: &StepEnv<'_>,
) -> Vec<JoinHandle<Result<(), Text>>> {
    let nodes = env.world.deployment().postgres_nodes().map(|node| node.name.clone());
    let identities = Arc::new(Identities::new(env.world.dial(), nodes.collect()));

    let mut clients = Vec::new();
    let mut number = 0;
    for (WorkloadPath { name: path, nodes, .. }, action) in planned {
        number += 1;
        let shared = Arc::clone(shared);
        let identities = Arc::clone(&identities);
        // All paths must name the servers in the same way.
        if start.has_entries() {
            clients.push(tokio::spawn(Seeker { number, path, targets: nodes, shared, identities }.run(cancel.clone())));
        } else {
            let dial = Arc::clone(if path == WorkloadStart::CLIENTS { &outsiders.dial } else { &shared.dial });
            let client = Client { number, path, nodes, action, dial, shared, identities };
            clients.push(tokio::spawn(client.run(cancel.clone())));
        }
    }

    for session in outsiders.sessions {
        number += 1;
        let client = Client {
            number,
            path: session.path(),
            nodes: session.addresses,
            action: Action::Write,
            dial: Arc::clone(&outsiders.dial),
            shared: Arc::clone(shared),
            identities: Arc::clone(&identities),
        };
        clients.push(tokio::spawn(client.keep_session(session.time_limit, cancel.clone())));
    }
    clients
}
