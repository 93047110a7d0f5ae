//! The step `workload`.

mod commands;
mod requests;

use std::collections::HashSet;
use std::time::Duration;

pub use self::commands::WorkloadCommands;
use super::HttpStep;
use super::http::WORKLOAD_TEMPLATES;
use super::prelude::*;
use crate::duration::Span;
use crate::entry_points::{self, takes_writes};
use crate::topology::Topology;
use crate::topology::routes::Routes;
use crate::{Text, pooler, text};

/// Start a workload, or stop it and evaluate its history.
#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "lowercase")]
#[schemars(transform = crate::one_of::exactly_one)]
pub enum WorkloadStep {
    /// Start clients. They continue until they are stopped, also during faults.
    Start(WorkloadStart),
    /// Stop the workload, read the stored rows, and evaluate the history.
    Stop(String),
}

/// A workload to start.
#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct WorkloadStart {
    /// Its name, which is used to stop it.
    pub name: String,
    /// The request that the clients send instead of SQL, with the options of an `http` step. The path is called `http`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub http: Option<Box<HttpStep>>,
    /// The commands that the clients run instead of SQL, for any database. The path is called `commands`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub commands: Option<Box<WorkloadCommands>>,
    /// The table to write to. It is created if it does not exist.
    #[serde(default = "table")]
    pub table: String,
    /// The time between the starts of two operations of a client [default: 20ms; 40ms for `commands`].
    #[serde(default)]
    pub every: Option<Span>,
    /// The time limit for an operation. After that, its outcome is indeterminate [default: 2s].
    #[serde(default)]
    pub give_up: Option<Span>,
    /// The time limit for opening a session. If many clients connect at the same time, it takes longer [default: 1s].
    #[serde(default)]
    pub connect: Option<Span>,
    /// The paths of the clients: `proxy`; `proxy:NAME` (another entry point of HAProxy, or another HAProxy node); `proxies`
    /// (all HAProxy nodes in turn, in place of a virtual address); `clients` (the outermost entry points for writes in turn);
    /// `pooler` (the first PgBouncer
    /// node); `pooler:NODE` (another one); `direct` (to the node that accepts writes); `each` (to every PostgreSQL node, with separate clients; these paths have the nodes'
    /// names); `entries` (each of the `entries` of an endpoints file, as the path `entry:NAME`). Clients do not write on an entry point that also leads to standbys.
    #[serde(default)]
    pub paths: Vec<String>,
    /// The clusters whose nodes the path `direct` tries, in this order. The table is created in the first of them
    /// [default: the lab's first cluster].
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub clusters: Vec<String>,
    /// The number of writing clients per path [default: 1].
    #[serde(default = "one")]
    #[schemars(range(max = 1000))]
    pub clients: u32,
    /// The number of reading clients per path, which read the registers [default: 0].
    #[serde(default)]
    #[schemars(range(max = 1000))]
    pub readers: u32,
    /// The number of registers. Every write sets one of them [default: 4 with readers, otherwise 0].
    #[serde(default)]
    #[schemars(range(max = 1024))]
    pub keys: Option<u32>,
}

/// The default number of registers of a workload with readers.
const KEYS: u32 = 4;

impl WorkloadStart {
    /// The possible paths.
    pub const PATHS: [&str; 7] = ["proxy", Self::PROXIES, Self::CLIENTS, "pooler", "direct", "each", Self::ENTRIES];

    /// The path that tries all HAProxy nodes in turn.
    pub const PROXIES: &str = "proxies";
    /// The path that tries the outermost entry points for writes in turn, or the nodes if there are none.
    pub const CLIENTS: &str = "clients";

    /// The entry points of one of these two paths.
    pub fn entry_points_of(path: &str, topology: &Topology) -> Option<Vec<String>> {
        let all = Routes::new(topology);
        let routes = match path {
            Self::PROXIES => all.proxies(),
            Self::CLIENTS => all.for_writes(),
            _ => return None,
        };
        Some(routes.into_iter().map(|route| route.at.clone()).collect())
    }

    /// The path that stands for the entry points of an attached cluster.
    pub const ENTRIES: &str = "entries";

    /// The name of the only path of a workload that sends HTTP requests.
    pub const HTTP_PATH: &str = "http";
    /// The same for a workload that runs commands.
    pub const COMMANDS_PATH: &str = "commands";

    /// A workload with one writing client on each path.
    pub fn of_writers(name: &str, table: &str, paths: &[&str], every: Duration) -> WorkloadStart {
        WorkloadStart {
            name: name.to_owned(),
            http: None,
            commands: None,
            table: table.to_owned(),
            every: Some(Span(every)),
            give_up: None,
            connect: None,
            paths: paths.iter().map(|path| (*path).to_owned()).collect(),
            clusters: Vec::new(),
            clients: 1,
            readers: 0,
            keys: None,
        }
    }

    /// The time between the starts of two operations of a client.
    pub fn interval(&self) -> Duration {
        self.every.map_or(Duration::from_millis(if self.commands.is_some() { 40 } else { 20 }), |span| span.0)
    }

    /// Whether it has the path `entries`.
    pub fn has_entries(&self) -> bool {
        self.paths.iter().any(|path| path == Self::ENTRIES)
    }

    /// The number of its registers.
    pub fn registers(&self) -> u32 {
        self.keys.unwrap_or(if self.readers > 0 { KEYS } else { 0 })
    }
}

fn one() -> u32 {
    1
}

fn table() -> String {
    "labrun_workload".to_owned()
}

impl WorkloadStep {
    fn client_properties(&self) -> Properties {
        let WorkloadStep::Start(start) = self else { return Properties::default() };
        if start.commands.is_some() {
            return WorkloadCommands::properties();
        }
        if start.http.is_some() {
            return Properties {
                targets: &["start/http/on"],
                templates: WORKLOAD_TEMPLATES,
                runs_once: true,
                ..default()
            };
        }
        let leads_to = |role: &str, path: &str| entry_points::split(path).map_or(path, |(node, _)| node) == role;
        let uses = |role: &str| usize::from(start.paths.iter().any(|path| leads_to(role, path)));
        Properties {
            templates: &["start/table"],
            clusters: &["start/clusters"],
            needs: Needs {
                postgres: 1,
                haproxy: uses("proxy").max(uses(WorkloadStart::PROXIES)),
                dcs: 0,
                pgbouncer: uses(pooler::ROLE),
            },
            runs_once: true,
            ..default()
        }
    }
}

impl Action for WorkloadStep {
    fn properties(&self) -> Properties {
        Properties { subject: super::Subject::Speed, reaches_any_node: true, ..self.client_properties() }
    }

    fn damage(&self, known: &Known<'_>) -> Vec<Damage> {
        let WorkloadStep::Start(start) = self else { return Vec::new() };
        if start.commands.is_some() {
            return vec![Damage::Program];
        }
        match &start.http {
            Some(request) => request.damage(known),
            // The table is dropped and created anew.
            None => vec![crate::damage::of_table(&known.fill(&start.table))],
        }
    }

    fn own_values(&self, key: &str) -> Vec<(&'static str, Type)> {
        let WorkloadStep::Start(WorkloadStart { commands: Some(commands), .. }) = self else { return Vec::new() };
        commands.own_values(key)
    }

    fn preview(&self, fill: Fill<'_>) -> Preview {
        match self {
            WorkloadStep::Start(start @ WorkloadStart { commands: Some(commands), .. }) => {
                commands.preview(start, fill)
            }
            WorkloadStep::Start(start) => match &start.http {
                Some(request) => requests::preview(start, request, fill),
                None => start.preview(fill),
            },
            WorkloadStep::Stop(name) => {
                let summary = text!(
                    "останавливает нагрузку `{name}`, читает сохранённые строки, если она их писала, и оценивает историю",
                    "stops workload `{name}`, reads back any stored rows and evaluates the history"
                );
                Preview::new(summary, json!({"stop": {"workload": name}}), None)
            }
        }
    }

    fn mask(&mut self) {
        if let WorkloadStep::Start(WorkloadStart { http: Some(request), .. }) = self {
            request.mask();
        }
    }

    fn secrets(&self, fill: Fill<'_>) -> Vec<String> {
        let WorkloadStep::Start(WorkloadStart { http: Some(request), .. }) = self else { return Vec::new() };
        request.secrets(fill)
    }

    fn mistakes(&self) -> Vec<Mistake> {
        let WorkloadStep::Start(start) = self else { return Vec::new() };
        if let Some(commands) = &start.commands {
            return commands.mistakes(start);
        }
        if let Some(request) = &start.http {
            return requests::mistakes(start, request);
        }
        let mut found = Vec::new();
        let mut wrong = |code, keys: &[&str], message: Text, help: Text| {
            found.push(Mistake::new(code, &[&["start"], keys].concat(), message, help));
        };
        let mut seen = HashSet::new();
        for (index, way) in start.paths.iter().enumerate() {
            let (first, keys) = (seen.insert(way), ["paths", &index.to_string()]);
            let is_entry_point =
                entry_points::split(way).is_some_and(|(node, name)| node == "proxy" && !name.is_empty());
            if !is_entry_point && !pooler::is_path(way) && !WorkloadStart::PATHS.contains(&way.as_str()) {
                let help = match nearest(way, WorkloadStart::PATHS) {
                    Some(near) => did_you_mean(near),
                    None => text!(
                        "используйте `proxy`, `proxy:ИМЯ`, `proxies`, `clients`, `pooler`, `pooler:УЗЕЛ`, `direct` или `each`",
                        "use `proxy`, `proxy:NAME`, `proxies`, `clients`, `pooler`, `pooler:NODE`, `direct` or `each`"
                    ),
                };
                let message =
                    text!("`{way}` — недопустимый путь нагрузки", "`{way}` is not a valid path of a workload");
                wrong(Code::UnknownValue, &keys, message, help);
            } else if !first {
                let help = text!(
                    "число клиентов на каждом пути задаёт `clients:`",
                    "use `clients:` to set the number of clients per path"
                );
                wrong(
                    Code::Twice,
                    &keys,
                    text!("путь `{way}` указан дважды", "the path `{way}` is listed twice"),
                    help,
                );
            }
        }
        if start.paths.is_empty() {
            let help = text!(
                "добавьте хотя бы один из путей `proxy`, `direct` и `each` или запрос `http`",
                "add at least one of `proxy`, `direct` and `each`, or a request under `http`"
            );
            wrong(Code::UnknownValue, &["paths"], text!("у нагрузки нет путей", "the workload has no paths"), help);
        }
        if start.clients + start.readers == 0 {
            let message = text!("у нагрузки нет клиентов", "the workload has no clients");
            let help = text!(
                "задайте число пишущих (`clients`) или читающих (`readers`) клиентов",
                "set the number of writers (`clients`) or readers (`readers`)"
            );
            wrong(Code::UnknownValue, &["clients"], message, help);
        }
        if start.has_entries() && (start.readers > 0 || start.registers() > 0) {
            let message =
                text!("нагрузка с путём `entries` только пишет", "a workload with the path `entries` only writes");
            let help = text!("уберите `readers` и `keys`", "remove `readers` and `keys`");
            wrong(Code::UnknownValue, &["paths"], message, help);
        }
        if start.readers > 0 && start.registers() == 0 {
            let message = text!(
                "читающие клиенты есть, а регистров для чтения нет",
                "there are readers, but no registers to read"
            );
            let help = text!(
                "число регистров задаёт `keys` (по умолчанию 4)",
                "`keys` sets the number of registers (default: 4)"
            );
            wrong(Code::UnknownValue, &["keys"], message, help);
        }
        found
    }

    /// Checks the entry points of HAProxy, and the names of PgBouncer nodes.
    fn mistakes_in(&self, topology: &Topology) -> Vec<Mistake> {
        let WorkloadStep::Start(start) = self else { return Vec::new() };
        if let Some(commands) = &start.commands {
            return Vec::from_iter(commands.mistake_in(topology));
        }
        if let Some(request) = &start.http {
            return requests::in_request(request.mistakes_in(topology));
        }
        let mut found = Vec::new();
        for (index, path) in start.paths.iter().enumerate() {
            let keys = ["start", "paths", &index.to_string()];
            if let Some(node) = pooler::named_in(path) {
                found.extend(pooler::of_path(topology, path).is_none().then(|| unknown_pooler(&keys, node)));
                continue;
            }
            let path = entry_points::node_in_path(topology, path).unwrap_or(path);
            found.extend(Mistake::in_entry_point(&keys, path, topology));
            let point = entry_points::find(topology, path).filter(|point| point.has_role || !point.is_main());
            if start.readers == 0 && point.is_some_and(|point| !point.selects().is_none_or(takes_writes)) {
                let message = text!(
                    "`{path}` ведёт не только к лидеру, поэтому эта нагрузка не может через неё писать",
                    "`{path}` does not lead to the leader only, so this workload cannot write to it"
                );
                let help = text!(
                    "добавьте `readers: 1`: на таком пути нагрузка только читает; или используйте `direct`",
                    "add `readers: 1`: on such a path, a workload only reads; or use `direct`"
                );
                found.push(Mistake { is_warning: true, ..Mistake::new(Code::ProxyCheck, &keys, message, help) });
            }
        }
        found
    }
}

fn unknown_pooler(keys: &[&str], node: &str) -> Mistake {
    let message = text!("в этой лабораторной нет узла PgBouncer `{node}`", "this lab has no PgBouncer node `{node}`");
    let help = text!(
        "добавьте узел `{node}: {{kind: pgbouncer}}` или напишите `pooler`: это первый такой узел",
        "add the node `{node}: {{kind: pgbouncer}}`, or write `pooler` for the first such node"
    );
    Mistake::new(Code::UnknownTarget, keys, message, help)
}

impl WorkloadStart {
    fn preview(&self, fill: Fill<'_>) -> Preview {
        let WorkloadStart { name, clients, readers, .. } = self;
        let (table, paths, ms) = (fill(&self.table), self.paths.join(", "), self.interval().as_millis());
        let summary = text!(
            "запускает нагрузку `{name}`: на каждом пути ({paths}) пишут {clients} и читают {readers}, каждые {ms} мс, \
                 в таблице {table}; нагрузка продолжается и между командами",
            "starts workload `{name}`: on each path ({paths}) {clients} clients write and {readers} read, every {ms} ms, \
                 in table {table}; it continues between commands"
        );
        let options = json!({
            "workload": name, "table": table, "paths": self.paths, "clients": clients, "readers": readers,
            "every_ms": u64::try_from(ms).ok(),
        });
        Preview::new(summary, json!({"start": options}), None)
    }
}
