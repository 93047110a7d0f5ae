//! The commands that replace a workload: clients that write, and the count of their lost writes.

use super::script::{until, word};
use super::{Done, Writer};
use crate::markdown::slug;
use labrun_lab::entry_points::{self, takes_writes};
use labrun_lab::model::{FaultKind, Span, WorkloadStart};
use labrun_lab::{localized, pooler};

/// The most clients of a path that are processes of their own. If there are more, pgbench runs all but one.
const MOST_PROCESSES: u32 = 16;
/// The time limit of a write in a workload that sets none, in seconds.
const GIVE_UP: u64 = 2;
/// The seconds that a client needs to pass over a node that does not answer.
const CONNECT: u64 = 3;
/// The id of a row is the time of its write, so that the acknowledged ids also show the pauses.
const COLUMNS: &str = "id bigint DEFAULT extract(epoch FROM clock_timestamp()) * 1e6";

/// The clients of a workload.
#[derive(Debug)]
pub struct Workload {
    /// The word for its table.
    table: String,
    paths: Vec<Path>,
}

/// A path on which clients write.
#[derive(Debug)]
struct Path {
    name: String,
    /// The name of its clients in the commands.
    label: String,
    /// The word for its address.
    address: String,
}

impl Writer<'_> {
    pub(super) fn start_clients(&mut self, start: &WorkloadStart, done: &Done<'_>) -> Option<()> {
        if let Some(commands) = &start.commands {
            return self.start_commands(start, commands, done);
        }
        if let Some(http) = &start.http {
            let request = self.request(http, done)?;
            self.script.note(&localized!(
                "Клиенты labrun повторяют этот запрос и считают неудачи. Эта команда отправляет его один раз.",
                "labrun's clients repeat this request and count the failures. This command sends it once."
            ));
            self.script.run(format!("request {} {request} || true", http.expect_status.unwrap_or(200)));
            self.workloads.insert(start.name.clone(), Workload { table: String::new(), paths: Vec::new() });
            return Some(());
        }
        let table = self.text(&start.table)?;
        let direct = self.direct_address(&start.clusters)?;
        let recorded = done.fact.started_workload().map(|started| started.paths).filter(|paths| !paths.is_empty());
        let mut paths = Vec::new();
        for name in recorded.unwrap_or_else(|| start.paths.clone()) {
            let topology = &self.run.lab.topology;
            let via = entry_points::node_in_path(topology, &name).unwrap_or(&name);
            let point = entry_points::find(topology, via);
            if point.is_some_and(|point| !point.is_main() && point.selects().is_some_and(|path| !takes_writes(path))) {
                continue;
            }
            let address = match WorkloadStart::entry_points_of(via, topology) {
                Some(points) if !points.is_empty() => self.first_writable(&points)?,
                None if via != "direct" => word(&self.nodes.sql_address(via)?),
                _ => direct.clone(),
            };
            paths.push(Path { label: slug(&format!("{} {name}", start.name)), name, address });
        }
        let is_routed =
            |path: &Path| pooler::of_path(&self.run.lab.topology, &path.name).is_some_and(|it| it.is_routed());
        if paths.iter().any(is_routed) && self.nodes.had_labrun_agent() {
            self.script.note(&localized!(
                "ОТЛИЧИЕ ОТ ПРОГОНА: Patroni не ждёт, пока labrun-agent route приостановит PgBouncer, поэтому при \
                 переключении его клиенты могут получить ошибки.",
                "DIFFERENT FROM THE RUN: Patroni does not wait until labrun-agent route has paused PgBouncer, so its \
                 clients can get errors during a switchover."
            ));
        }
        if start.readers > 0 {
            self.script.note(&localized!(
                "Эти клиенты только пишут. Чтения проверяет только labrun.",
                "These clients only write. Only labrun checks reads."
            ));
        }
        let create = format!("DROP TABLE IF EXISTS {table}; CREATE TABLE {table} ({COLUMNS})");
        self.script.run(format!("sql {direct} {}", word(&create)));
        let (table, limit) = (word(&table), start.give_up.map_or(GIVE_UP, |Span(limit)| limit.as_secs()) + CONNECT);
        let processes = if start.clients > MOST_PROCESSES { 1 } else { start.clients };
        for Path { label, address, .. } in &paths {
            self.script.run(format!("start_clients {label} {processes} {address} {table} {limit}"));
            if start.clients > processes {
                let (more, ms) = (start.clients - processes, start.every.map_or(100, |Span(every)| every.as_millis()));
                self.script.run(format!("add_clients {label} {more} {address} {table} {ms}"));
            }
        }
        paths.retain(|_| processes > 0);
        self.workloads.insert(start.name.clone(), Workload { table, paths });
        Some(())
    }

    /// The word for the first node that accepts writes in these clusters.
    fn direct_address(&self, clusters: &[String]) -> Option<String> {
        let first = [self.nodes.scope(self.nodes.first_postgres()?).to_owned()];
        let clusters = if clusters.is_empty() { &first[..] } else { clusters };
        let mut nodes: Vec<&str> = clusters.iter().flat_map(|scope| self.nodes.members(scope)).collect();
        // A standby cluster can have been promoted.
        let others: Vec<&str> =
            self.nodes.postgres().filter(|node| self.is_standby_site(node) && !nodes.contains(node)).collect();
        nodes.extend(others);
        self.first_writable(&nodes)
    }

    /// The word for the first of these nodes or entry points that accepts writes.
    fn first_writable(&self, nodes: &[impl AsRef<str>]) -> Option<String> {
        let hosts: Vec<String> =
            nodes.iter().map(|node| self.nodes.sql_address(node.as_ref())).collect::<Option<_>>()?;
        Some(word(&format!("{}/?target_session_attrs=read-write", hosts.join(","))))
    }

    fn is_standby_site(&self, node: &str) -> bool {
        self.nodes.settings(node)["bootstrap"]["dcs"]["standby_cluster"].is_object()
    }

    /// Waits for more writes of the workloads that the conditions of a step are about.
    pub(super) fn wait_for_writes(&mut self, done: &Done<'_>) {
        // Clients that connect directly stay with a frozen leader, which waits for its standby.
        let is_frozen = self.nodes.postgres().any(|node| self.has_fault(node, &[FaultKind::Freeze]));
        for (name, workload) in &self.workloads {
            let is_named = |path: &&Path| {
                let names = [format!("workload.{name}.{}.", path.name), format!("workload.{name}['{}']", path.name)];
                names.iter().any(|name| done.mentions(name)) && !(is_frozen && path.name == "direct")
            };
            for path in workload.paths.iter().filter(is_named) {
                self.script.run(format!("wait_for_writes {}", path.label));
            }
        }
    }

    pub(super) fn stop_clients(&mut self, name: &str, done: &Done<'_>) -> Option<()> {
        let Workload { table, paths } = self.workloads.get(name)?;
        paths.iter().for_each(|path| self.script.run(format!("stop_clients {}", path.label)));
        let is_expected = |condition: &str| done.conditions().contains(&condition);
        for path in paths {
            // The first path leads to the current leader even if a frozen one still answers.
            let count = format!("count_writes {} {} {table}", path.label, paths.first()?.address);
            self.script.run(if done.has_passed() { until(&count) } else { count });
            if is_expected("lost == []") {
                self.script.run("check [ \"$(cell 1 2)\" -eq 0 ]");
            } else if is_expected("lost_count > 0") && paths.len() == 1 {
                self.script.run("check [ \"$(cell 1 2)\" -gt 0 ]");
            }
        }
        Some(())
    }
}
