//! Validates the settings of PostgreSQL without an agent, and reports everything in such a lab that would need one.

use std::collections::HashMap;

use serde_json::{Map, Value};

use crate::diagnostic::{Code, Diagnostic};
use crate::kinds::postgres::{self, AgentKind, PostgresNode};
use crate::meaning::{Checks, Meaning};
use crate::model::{FaultKind, Node, StepAction, Topology};
use crate::{Text, clusters, settings, text};

const DEFAULTS: [&str; 3] = ["topology", "defaults", "postgres"];
/// The keys that only nodes without an agent have, and those that only nodes with one have.
const PLAIN_KEYS: [&str; 7] = ["parameters", "pg_hba", "superuser", "replication", "standby_of", "empty", "cluster"];
const AGENT_KEYS: [&[&str]; 4] = [&["patroni"], &["disk"], &["version"], &["publish", "rest"]];
/// The parameters that depend on the backend. Directives such as `include` would name files of the machine.
const OWN: [&str; 10] = [
    "listen_addresses",
    "port",
    "unix_socket_directories",
    "cluster_name",
    "data_directory",
    "hba_file",
    "config_file",
    "include",
    "include_dir",
    "include_if_exists",
];

impl Meaning<'_> {
    /// Validates the topology's PostgreSQL nodes if one of them has no agent, and otherwise that they have no such settings.
    pub(crate) fn plain_postgres(&mut self, topology: &Topology) {
        let nodes = topology.postgres_nodes().map(|(name, _)| ["topology", "nodes", name]);
        let places: Vec<[&str; 3]> = std::iter::once(DEFAULTS).chain(nodes).collect();
        if !topology.is_plain() {
            for path in places.iter().flat_map(|place| PLAIN_KEYS.map(|key| [&place[..], &[key]].concat())) {
                self.only_without_agent(&path);
            }
            return;
        }
        let of_nodes = places.iter().flat_map(|place| AGENT_KEYS.map(|keys| [&place[..], keys].concat()));
        // Services can use certificates, but these nodes get none.
        let certificates = topology.service_nodes().next().is_none().then_some("certificates");
        for path in
            of_nodes.chain(["backups", "upgrade"].into_iter().chain(certificates).map(|key| vec!["topology", key]))
        {
            self.only_with_agent(&path);
        }
        self.plain_defaults(topology);
        let mut primaries = HashMap::new();
        for (name, node) in topology.postgres_nodes() {
            self.parameters(&node.parameters, &["topology", "nodes", name]);
            if settings::agent(&topology.defaults, node) != AgentKind::None {
                self.has_agent(name);
            } else if let Some(upstream) = &node.standby_of {
                self.upstream(topology, (name, node), upstream);
            } else if let Some(first) =
                (!node.empty).then(|| primaries.insert(clusters::of_node(topology, node), name)).flatten()
            {
                self.second_primary(first, name);
            }
            if let Some(cluster) = &node.cluster {
                self.id(cluster, self.value(&["topology", "nodes", name, "cluster"]));
            }
        }
        self.proxies(topology);
    }

    fn only_without_agent(&mut self, path: &[&str]) {
        let Some(key) = path.last().filter(|_| self.tree.find(path).is_some()) else { return };
        let message = text!("`{key}` действует только с `agent: none`", "`{key}` only applies with `agent: none`");
        self.error(Code::Misplaced, message, self.key(path)).with_help(text!(
            "узел с агентом настраивают в `patroni`",
            "a node with an agent has its settings under `patroni`"
        ));
    }

    fn only_with_agent(&mut self, path: &[&str]) {
        let Some(key) = path.last().filter(|_| self.tree.find(path).is_some()) else { return };
        let message = text!("`{key}` нельзя использовать с `agent: none`", "`{key}` cannot be used with `agent: none`");
        self.error(Code::Misplaced, message, self.key(path)).with_help(match *key {
            "patroni" => text!(
                "без агента есть настройки `parameters`, `pg_hba`, `superuser` и `replication`",
                "without an agent, the settings are `parameters`, `pg_hba`, `superuser` and `replication`"
            ),
            _ => text!("уберите эту настройку или используйте агента", "remove it, or use an agent"),
        });
    }

    fn has_agent(&mut self, name: &str) {
        let message = text!(
            "у `{name}` есть агент, а у других узлов PostgreSQL его нет",
            "`{name}` has an agent, but other PostgreSQL nodes have none"
        );
        self.error(Code::UnknownValue, message, self.value(&["topology", "nodes", name, "agent"])).with_help(text!(
            "агент не учитывает серверы, которыми не управляет; напишите `agent: none` в `defaults.postgres`",
            "an agent ignores servers that it does not manage; write `agent: none` under `defaults.postgres`"
        ));
    }

    fn second_primary(&mut self, first: &str, name: &str) {
        let message = text!(
            "`{first}` и `{name}` оба были бы основными серверами одного кластера",
            "`{first}` and `{name}` would both be primaries of the same cluster"
        );
        self.error(Code::MissingKey, message, self.key(&["topology", "nodes", name])).with_help(text!(
            "напишите `standby_of: {first}` для реплики, `empty: true` для узла без данных или `cluster: ИМЯ` для независимого сервера",
            "write `standby_of: {first}` for a standby, `empty: true` for a node without data, or `cluster: NAME` for an \
             independent server"
        ));
    }

    fn upstream(&mut self, topology: &Topology, (name, node): (&str, &PostgresNode), upstream: &str) {
        let has_data = |other: &PostgresNode| {
            !other.empty && clusters::of_node(topology, other) == clusters::of_node(topology, node)
        };
        let (message, help) = if node.empty {
            (
                text!("узел не может быть и пустым, и репликой", "a node cannot be both empty and a standby"),
                text!("уберите `empty` или `standby_of`", "remove `empty` or `standby_of`"),
            )
        } else if !topology.postgres_nodes().any(|(other, it)| other == upstream && other != name && has_data(it)) {
            (
                text!(
                    "`{name}` не может скопировать данные с `{upstream}`",
                    "`{name}` cannot copy the data of `{upstream}`"
                ),
                text!(
                    "укажите другой узел PostgreSQL того же кластера, без `empty`",
                    "name another PostgreSQL node of the same cluster that is not `empty`"
                ),
            )
        } else if !node.needs.iter().any(|need| need == upstream) {
            (
                text!(
                    "`{upstream}` должен запускаться раньше, чем `{name}`",
                    "`{upstream}` must start before `{name}`"
                ),
                text!("добавьте `needs: [{upstream}]`", "add `needs: [{upstream}]`"),
            )
        } else {
            return;
        };
        self.error(Code::UnknownValue, message, self.value(&["topology", "nodes", name, "standby_of"])).with_help(help);
    }

    fn plain_defaults(&mut self, topology: &Topology) {
        let defaults = &topology.defaults.postgres;
        self.parameters(&defaults.parameters, &DEFAULTS);
        for (index, line) in defaults.pg_hba.iter().flatten().enumerate() {
            self.single_line(line, &[&DEFAULTS[..], &["pg_hba", &index.to_string()]].concat());
        }
        let users = postgres::plain::credentials(defaults);
        for (key, login) in [("superuser", &defaults.superuser), ("replication", &defaults.replication)] {
            let Some(login) = login else { continue };
            let path = |field| [&DEFAULTS[..], &[key, field]].concat();
            if !is_identifier(&login.username) || users.superuser == users.replication {
                let message =
                    text!("`{}` нельзя использовать как имя", "`{}` cannot be used as a name", login.username);
                self.error(Code::BadName, message, self.value(&path("username"))).with_help(text!(
                    "двум пользователям нужны разные имена из латинских букв, цифр и `_`",
                    "the two users need different names of Latin letters, digits and `_`"
                ));
            }
            self.single_line(&login.password, &path("password"));
        }
    }

    fn parameters(&mut self, parameters: &Map<String, Value>, place: &[&str]) {
        for (name, value) in parameters {
            let path = [place, &["parameters", name]].concat();
            if OWN.contains(&name.to_lowercase().as_str()) {
                let message = text!("лабораторная не может задать `{name}`", "a lab cannot set `{name}`");
                self.error(Code::OwnSetting, message, self.key(&path)).with_help(text!(
                    "адреса, пути и имя узла задаёт labrun; уберите эту настройку",
                    "labrun sets the addresses, the paths and the name of a node; remove it"
                ));
            } else if !name.split('.').all(is_identifier) {
                let message = text!("`{name}` — не имя параметра", "`{name}` is not the name of a parameter");
                self.error(Code::BadName, message, self.key(&path)).with_help(text!(
                    "напишите, например, `wal_level: logical`",
                    "write, for example, `wal_level: logical`"
                ));
            } else if value.is_array() || value.is_object() {
                self.single_line("", &path);
            } else if let Some(text) = value.as_str().filter(|text| !text.is_empty()) {
                self.single_line(text, &path);
            }
        }
    }

    fn single_line(&mut self, text: &str, path: &[&str]) {
        if text.is_empty() || text.contains(char::is_control) {
            let message = text!("здесь нужен текст из одной строки", "this must be a text of one line");
            self.error(Code::WrongType, message, self.value(path))
                .with_help(text!("напишите значение в кавычках", "write the value in quotes"));
        }
    }

    /// HAProxy recognizes the leader only by the answer of its agent.
    fn proxies(&mut self, topology: &Topology) {
        let leads_to_postgres = |node: &Node| matches!(node, Node::Haproxy(_));
        for (name, _) in topology.nodes.iter().filter(|(_, node)| leads_to_postgres(node)) {
            let message = text!(
                "HAProxy узнаёт роли у REST API агентов, а с `agent: none` его нет",
                "HAProxy asks the agents' REST API for the roles, and there is none with `agent: none`"
            );
            self.error(Code::MissingKind, message, self.key(&["topology", "nodes", name])).with_help(text!(
                "подключайте клиентов напрямую (`paths: [direct]`) или используйте агента",
                "let clients connect directly (`paths: [direct]`), or use an agent"
            ));
        }
    }

    /// Reports the steps that cannot work without agents.
    pub(crate) fn plain_steps(&mut self, topology: &Topology, checks: &Checks) {
        for source in checks.values().flatten().filter(|_| topology.is_plain()) {
            for (list, steps) in [("steps", &source.check.steps), ("finally", &source.check.finally)] {
                for (index, step) in steps.iter().enumerate() {
                    if let Some((finding, help)) = mistake(&step.action, topology) {
                        self.in_check(source, &[list, &index.to_string(), step.action.kind()], finding, &help);
                    }
                }
            }
        }
    }
}

/// What is wrong with a step in a lab without agents, and what to do.
fn mistake(action: &StepAction, topology: &Topology) -> Option<(Diagnostic, Text)> {
    let targets = action.targets();
    let on = targets.first().map_or("", |(_, on)| clusters::split(on).0);
    let is_postgres =
        topology.nodes.get(on).map_or(clusters::ROLES.contains(&on), |node| matches!(node, Node::Postgres(_)));
    let by_sql = || text!("роли показывают шаги `cluster` и `sql`", "the steps `cluster` and `sql` show the roles");
    let by_faults = || {
        text!("используйте шаги `fault` с `stop`, `kill` или `hang`", "use `fault` steps with `stop`, `kill` or `hang`")
    };
    let (what, help) = match action {
        StepAction::Exec(exec) if is_postgres || crate::expr::is_template(on) => return start_without_log(&exec.argv),
        StepAction::Operate(_) => (
            "operate",
            text!(
                "запустите `pg_ctl promote` или `pg_ctl reload` шагом `exec`",
                "run `pg_ctl promote` or `pg_ctl reload` in an `exec` step"
            ),
        ),
        StepAction::Edit(_) if is_postgres => {
            ("edit", text!("выполните `ALTER SYSTEM` шагом `sql`", "run `ALTER SYSTEM` in an `sql` step"))
        }
        StepAction::Http(_) if is_postgres => ("http", by_sql()),
        StepAction::Dcs(_) => ("dcs", by_sql()),
        StepAction::Survival(_) => ("survival", by_faults()),
        StepAction::Application(_) => ("application", by_faults()),
        StepAction::Chaos(_) => ("chaos", by_faults()),
        // The step itself reports a node that does not support its fault.
        StepAction::Fault(fault) if fault.kind == FaultKind::Freeze && !topology.nodes.contains_key(on) => {
            ("freeze", by_faults())
        }
        _ if on == clusters::STANDBY_LEADER
            || on.starts_with("dcs") && topology.dcs().is_none() && !topology.nodes.contains_key(on) =>
        {
            (on, by_sql())
        }
        _ => return None,
    };
    let message = text!(
        "для `{what}` нужен агент, а в этой лабораторной `agent: none`",
        "`{what}` needs an agent, but this lab has `agent: none`"
    );
    Some((Diagnostic::error(Code::MissingKind, message), help))
}

/// A server that `pg_ctl` starts without a log keeps the output of the step open.
fn start_without_log(argv: &[String]) -> Option<(Diagnostic, Text)> {
    let has = |wanted: fn(&str) -> bool| argv.iter().any(|word| wanted(word));
    let starts = argv.first()?.ends_with("pg_ctl") && has(|word| matches!(word, "start" | "restart"));
    (starts && !has(|word| word.starts_with("-l") || word.starts_with("--log"))).then(|| {
        let message = text!(
            "без `--log` сервер пишет в вывод этого шага, и шаг не закончится",
            "without `--log`, the server writes to the output of this step, which would never end"
        );
        let help = text!(
            "добавьте `--log=server.log`: этот файл ведёт в журнал узла",
            "add `--log=server.log`, which leads to the node's log"
        );
        (Diagnostic::error(Code::MissingKey, message), help)
    })
}

fn is_identifier(name: &str) -> bool {
    name.starts_with(|c: char| c.is_ascii_alphabetic() || c == '_')
        && name.chars().all(|c| c.is_ascii_alphanumeric() || c == '_')
}

#[cfg(test)]
mod tests {
    use crate::validate;

    const PRIMARY: &str = "a: {kind: postgres}";
    const STEP: &str = "sql: {on: leader, run: SELECT 1}";

    /// The findings about a lab with these defaults, nodes and step.
    fn findings(defaults: &str, nodes: &str, step: &str) -> String {
        let lab = format!(
            "lab: labrun/v1\nname: mine\ntitle: Mine\nlang: en\ntopology:\n  defaults: {{postgres: {{{defaults}}}}}\n  \
             nodes: {{{nodes}}}\nparts: [{{id: first, title: First, checks: [{{use: mine}}]}}]\n"
        );
        let check = format!(
            "check: labrun/v1\nname: mine\ntitle: Mine\nproves: It works.\nsteps:\n  - {step}\n  \
             - {{cluster: {{}}, expect: [cluster.leader == 'a']}}\n"
        );
        let dir = tempfile::tempdir().unwrap();
        std::fs::create_dir(dir.path().join("checks")).unwrap();
        std::fs::write(dir.path().join("lab.yaml"), lab).unwrap();
        std::fs::write(dir.path().join("checks/mine.yaml"), check).unwrap();
        let found = validate(&dir.path().display().to_string()).diagnostics;
        found.iter().map(|finding| finding.message.en()).collect::<Vec<_>>().join("\n")
    }

    #[test]
    fn settings_that_cannot_work_are_reported() {
        assert_eq!(findings("agent: none, parameters: {TimeZone: UTC, x.y: ''}", PRIMARY, STEP), "");
        for (setting, expected) in [
            ("patroni: {scope: x}", "`patroni` cannot be used with `agent: none`"),
            ("parameters: {Port: 1}", "a lab cannot set `Port`"),
            ("parameters: {'a b': 1}", "is not the name of a parameter"),
            ("parameters: {a: \"x\\nport = 1\"}", "one line"),
            ("parameters: {a: [1]}", "one line"),
            ("pg_hba: [\"a\\nb\"]", "one line"),
            ("superuser: {username: 'a\"b', password: x}", "cannot be used as a name"),
            ("replication: {username: postgres, password: x}", "cannot be used as a name"),
        ] {
            let found = findings(&format!("agent: none, {setting}"), PRIMARY, STEP);
            assert!(found.contains(expected), "{setting}: {found}");
        }
        assert!(findings("pg_hba: [x]", PRIMARY, STEP).contains("`pg_hba` only applies with `agent: none`"));
    }

    #[test]
    fn a_cluster_has_one_primary_and_no_agent() {
        let with = |node: &str| findings("agent: none", &format!("{PRIMARY}, b: {{{node}}}"), STEP);
        for node in ["empty: true", "standby_of: a, needs: [a]", "cluster: other"] {
            assert_eq!(with(&format!("kind: postgres, {node}")), "");
        }
        for (node, expected) in [
            ("kind: postgres", "would both be primaries"),
            ("kind: postgres, agent: labrun", "`b` has an agent"),
            ("kind: postgres, standby_of: a", "`a` must start before `b`"),
            ("kind: postgres, standby_of: b", "cannot copy the data of `b`"),
            ("kind: postgres, standby_of: a, empty: true", "both empty and a standby"),
            ("kind: postgres, empty: true, publish: {rest: 8008}", "`rest` cannot be used"),
            ("kind: haproxy", "HAProxy asks the agents' REST API"),
        ] {
            assert!(with(node).contains(expected), "{node}: {}", with(node));
        }
    }

    #[test]
    fn steps_that_need_an_agent_are_reported() {
        for (step, expected) in [
            ("operate: {do: restart, on: a}", "`operate` needs an agent"),
            ("fault: {do: freeze, on: leader}", "`freeze` needs an agent"),
            ("chaos: {duration: 5s, mix: {stop: 1}}", "`chaos` needs an agent"),
            ("dcs: {get: leader}", "`dcs` needs an agent"),
            ("fault: {do: stop, on: dcs}", "`dcs` needs an agent"),
            ("http: {on: leader, path: /primary}", "`http` needs an agent"),
            ("edit: {on: a, set: {x: 1}}", "`edit` needs an agent"),
            ("exec: {on: a, argv: [pg_ctl, restart]}", "would never end"),
        ] {
            let found = findings("agent: none", PRIMARY, step);
            assert!(found.contains(expected), "{step}: {found}");
        }
    }
}
