//! What differs for a workload that runs commands.

use super::WorkloadStart;
use crate::steps::prelude::*;
use crate::text;
use crate::topology::node_values::addressee;
use crate::{clusters, expr};

/// Each client keeps a shell open, and starts a process for every write.
const MOST_CLIENTS: u32 = 16;

/// How a workload writes an id, and how it lists the stored ones. Each word of a command is a template.
#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct WorkloadCommands {
    /// The node on which the commands run. It must keep running.
    pub on: String,
    /// The node or the role of a service that they are meant for; they can use its `to.name`, `to.address` and `to.ports`.
    /// A client stays with a node until a write is not acknowledged, and then takes the next one with the role.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub to: Option<String>,
    /// The command that runs first, to create the table or to remove the ids of an earlier run.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub prepare: Option<Vec<String>>,
    /// The command that stores the number `id`.
    pub write: Vec<String>,
    /// A regular expression for the output of an acknowledged write [default: the exit code 0 is enough].
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub acknowledged: Option<String>,
    /// A regular expression for the output of a write that certainly had no effect. Any other failure has an unknown outcome.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub rejected: Option<String>,
    /// The command that prints the stored ids, and nothing else.
    pub list: Vec<String>,
}

impl WorkloadCommands {
    pub(super) fn properties() -> Properties {
        Properties {
            targets: &["start/commands/on", "start/commands/to"],
            templates: &["start/commands/prepare", "start/commands/write", "start/commands/list"],
            runs_once: true,
            ..default()
        }
    }

    pub(super) fn own_values(&self, key: &str) -> Vec<(&'static str, Type)> {
        let to = (self.to.is_some() && !["on", "to"].contains(&key)).then(|| ("to", addressee()));
        to.into_iter().chain((key == "write").then_some(("id", Type::Number))).collect()
    }

    pub(super) fn preview(&self, start: &WorkloadStart, fill: Fill<'_>) -> Preview {
        let (name, clients, ms) = (&start.name, start.clients, start.interval().as_millis());
        let summary = text!(
            "запускает нагрузку `{name}`: каждый клиент (их {clients}) запускает эту программу каждые {ms} мс; нагрузка \
                 продолжается и между командами",
            "starts workload `{name}`: each client ({clients} in all) runs this program every {ms} ms; it continues \
                 between commands"
        );
        let write: Vec<String> = self.write.iter().map(|word| fill(word)).collect();
        let options = json!({"workload": name, "write": write, "clients": clients, "every_ms": u64::try_from(ms).ok()});
        Preview::new(summary, json!({"start": options}), Some(write.join(" ")))
    }

    /// Clients follow only the roles of services.
    pub(super) fn mistake_in(&self, topology: &crate::topology::Topology) -> Option<Mistake> {
        let has_postgres = topology.postgres_nodes().next().is_some();
        let to = self.to.as_ref().filter(|to| has_postgres && clusters::ROLES.contains(&clusters::split(to).0))?;
        let message = text!(
            "команды не могут следовать за ролью PostgreSQL `{to}`",
            "commands cannot follow the role `{to}` of PostgreSQL"
        );
        let help = text!("назовите узел или используйте `paths: [direct]`", "name a node, or use `paths: [direct]`");
        Some(Mistake::new(Code::UnknownTarget, &["start", "commands", "to"], message, help))
    }

    pub(super) fn mistakes(&self, start: &WorkloadStart) -> Vec<Mistake> {
        let mut found = super::requests::without_sql(start, "commands");
        let at = |key| ["start", "commands", key];
        for (key, argv) in
            [("prepare", self.prepare.as_ref()), ("write", Some(&self.write)), ("list", Some(&self.list))]
        {
            found.extend(argv.and_then(|argv| Mistake::in_command(&at(key), argv)));
        }
        for (key, pattern) in [("acknowledged", &self.acknowledged), ("rejected", &self.rejected)] {
            found.extend(pattern.as_ref().and_then(|pattern| Mistake::in_output_pattern(&at(key), pattern)));
        }
        if self.write.iter().all(|word| expr::check_template(word).is_ok_and(|names| !names.contains("id"))) {
            let message = text!("команда не записывает `id`", "the command does not write `id`");
            let help = text!("вставьте `{{{{ id }}}}` в одно из её слов", "put `{{{{ id }}}}` into one of its words");
            found.push(Mistake::new(Code::UnknownValue, &at("write"), message, help));
        }
        if start.clients > MOST_CLIENTS {
            let message = text!(
                "у нагрузки из команд не больше {MOST_CLIENTS} клиентов",
                "a workload of commands has at most {MOST_CLIENTS} clients"
            );
            let help = text!("уменьшите `clients`", "use fewer `clients`");
            found.push(Mistake::new(Code::TooLarge, &["start", "clients"], message, help));
        }
        if start.http.is_some() {
            let message =
                text!("`commands` и `http` нельзя указать вместе", "`commands` and `http` cannot be used together");
            let help = text!("запустите две нагрузки", "start two workloads");
            found.push(Mistake::new(Code::UnknownValue, &["start", "http"], message, help).at_key());
        }
        found
    }
}
