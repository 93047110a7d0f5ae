//! What the steps of a lab can damage for good. On a cluster that labrun did not start, the user has to agree to it first.

mod statements;
#[cfg(test)]
mod tests;

use std::collections::BTreeMap;
use std::sync::LazyLock;

use regex::{Captures, Regex};
use serde_json::Value;

use crate::faults::FaultKind;
use crate::topology::{Node, Topology};
use crate::{Text, expr, text};
pub(crate) use statements::{of_statements, of_table};

/// One value in a template.
static VALUE: LazyLock<Regex> = LazyLock::new(|| Regex::new(r"(?s)\{\{.*?\}\}").expect("a valid pattern"));

/// Something that a step can do and labrun cannot undo, the gravest first.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Damage {
    /// The data of a node is deleted.
    Data,
    /// A standby becomes a primary, and no agent makes the old primary follow it.
    Promotion,
    /// The leader can change or crash.
    Failover,
    /// A server is stopped or cut off for a while.
    Interruption,
    /// Settings, or keys in the store, are changed.
    Configuration,
    /// SQL that can change more than labrun's own tables.
    Statements,
    /// A program, whose effect labrun does not know.
    Program,
    /// An HTTP request that is meant to change something.
    Request,
    /// Tables named `labrun_*` are written. labrun drops them, so they harm only those who get a copy of all changes.
    OwnTables,
}

impl Damage {
    /// What a failure of the leader can do.
    pub const OF_FAILOVER: [Damage; 2] = [Damage::Failover, Damage::Interruption];

    /// Its line in the plan.
    pub fn text(self) -> Text {
        match self {
            Damage::Data => text!("Данные узла удаляются.", "The data of a node is deleted."),
            Damage::Promotion => text!(
                "Реплика повышается. Репликация не возобновится, и останутся два основных сервера.",
                "A standby is promoted. Replication does not resume, and two primaries remain."
            ),
            Damage::Failover => text!(
                "Лидер может смениться или упасть. Нереплицированные записи и строки нежурналируемых таблиц пропадут.",
                "The leader can change or crash. Writes that were not replicated and the rows of unlogged tables are lost."
            ),
            Damage::Interruption => text!(
                "Работа серверов прерывается. Транзакции их клиентов обрываются, а данные в памяти могут пропасть.",
                "Servers are interrupted. Their clients' transactions are aborted, and data in memory can be lost."
            ),
            Damage::Configuration => {
                text!("Меняются настройки или ключи в хранилище.", "Settings or keys in the store are changed.")
            }
            Damage::Statements => text!(
                "Выполняется SQL, который может изменить ваши данные.",
                "SQL is run that can change your own data."
            ),
            Damage::Program => text!(
                "На узлах запускаются программы, которые могут изменить там что угодно.",
                "Programs are run on the nodes, and can change anything there."
            ),
            Damage::Request => text!(
                "Отправляются HTTP-запросы, которые могут изменить ваши данные.",
                "HTTP requests are sent that can change your own data."
            ),
            Damage::OwnTables => text!(
                "Создаются таблицы labrun_*; в конце labrun их удаляет.",
                "Tables named labrun_* are created, which labrun drops at the end."
            ),
        }
    }

    /// What a fault can do. `spares_leader` is whether it is known to hit neither a possible leader nor the store.
    pub fn of_fault(kind: FaultKind, spares_leader: bool) -> Vec<Damage> {
        if !kind.hits() {
            return Vec::new();
        }

        let mut damage = vec![Damage::Interruption];
        if !spares_leader {
            damage.push(Damage::Failover);
        }
        if kind == FaultKind::Recreate {
            damage.push(Damage::Data);
        }
        damage
    }
}

/// What is known about a step before the run.
pub struct Known<'a> {
    pub(crate) topology: &'a Topology,
    pub(crate) values: Value,
}

impl Known<'_> {
    /// Fills a template. Values that only an earlier step provides stay as they are written.
    pub(crate) fn fill(&self, template: &str) -> String {
        if let Ok(filled) = expr::render(template, &self.values) {
            return filled;
        }
        let filled = VALUE.replace_all(template, |value: &Captures<'_>| {
            expr::render(&value[0], &self.values).unwrap_or_else(|_| value[0].to_owned())
        });
        filled.into_owned()
    }

    /// Whether a fault of this role or node leaves the leader and its store alone.
    pub(crate) fn spares_leader(&self, target: &str) -> bool {
        if self.topology.postgres_nodes().next().is_none() {
            return true;
        }
        match self.topology.nodes.get(target) {
            Some(node) => matches!(node, Node::Service(_) | Node::Haproxy(_) | Node::Pgbouncer(_) | Node::Dns(_)),
            None => matches!(target, "replica" | "sync_standby" | "proxy" | "pooler"),
        }
    }
}

/// The kinds of damage, each with the checks that can do it.
pub type Damages = BTreeMap<Damage, Vec<String>>;
