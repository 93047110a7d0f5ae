//! Validates names: their characters and their uniqueness.

use std::collections::HashMap;

use super::Meaning;
use crate::Text;
use crate::clusters::STANDBY_LEADER;
use crate::diagnostic::Code;
use crate::model::{FORMAT, LabFile, Node, Topology};
use crate::pooler;
use crate::text;

/// The roles that steps can target.
pub const ROLES: [&str; 9] =
    ["leader", "sync_standby", "replica", "proxy", pooler::ROLE, "dcs", "dcs_leader", "dcs_follower", STANDBY_LEADER];
/// The roles that cannot be the name of a node in a lab with a whole cluster. (A node's name has no underscores.)
pub fn reserved_roles() -> impl Iterator<Item = &'static str> {
    ROLES.into_iter().filter(|role| ![pooler::ROLE, STANDBY_LEADER].contains(role))
}

/// Whether the topology has a node with this name although steps mean something else by it.
pub(super) fn is_taken_by_role(name: &str, topology: &Topology) -> bool {
    let Some(node) = topology.nodes.get(name) else { return false };
    match name {
        ALL => true,
        "leader" | "replica" => topology.postgres_nodes().next().is_some(),
        // A check is also validated without its lab, and then these names never mean PostgreSQL.
        "proxy" | "dcs" if matches!(node, Node::Postgres(_)) => true,
        "proxy" => topology.nodes.values().any(|node| matches!(node, Node::Haproxy(_))),
        "dcs" => topology.dcs().is_some(),
        _ => false,
    }
}

/// The additional target of `heal`. It cannot be used as a node name.
pub const ALL: &str = "all";
/// The maximum length of a name, which is that of a host name (RFC 1123).
const LONGEST: usize = 63;

impl Meaning<'_> {
    pub(super) fn format(&mut self, given: &str, key: &str) {
        if given != FORMAT {
            let place = self.value(&[key]);
            let message = text!(
                "указан формат `{given}`, а этот labrun поддерживает `{FORMAT}`",
                "the format is `{given}`, but this labrun supports `{FORMAT}`"
            );
            self.error(Code::WrongFormat, message, place)
                .with_help(text!("напишите `{key}: {FORMAT}`", "write `{key}: {FORMAT}`"));
        }
    }

    pub(super) fn names(&mut self, lab: &LabFile) {
        self.format(&lab.lab, "lab");
        self.host_name(&lab.name, &["name"], &text!("имя лабораторной", "the lab's name"));
        for name in lab.topology.nodes.keys() {
            let path = ["topology", "nodes", name];
            self.host_name(name, &path, &text!("имя узла", "a node's name"));
            if is_taken_by_role(name, &lab.topology) {
                let place = self.key(&path);
                self.error(
                    Code::BadName,
                    text!(
                        "`{name}` — это роль, так нельзя назвать узел",
                        "`{name}` is a role and cannot be the name of a node"
                    ),
                    place,
                )
                .with_help(text!(
                    "назовите узел иначе, например `{name}-1`",
                    "choose another name, such as `{name}-1`"
                ));
            }
        }
        self.members(lab);
        let parts: Vec<_> = lab.parts.iter().map(|part| part.id.as_str()).collect();
        self.ids("parts", &parts);
        let questions: Vec<_> = lab.questions.iter().map(|question| question.id.as_str()).collect();
        self.ids("questions", &questions);
    }

    /// Checks a name that is also used as a host name.
    fn host_name(&mut self, name: &str, path: &[&str], what: &Text) {
        let inner = |c: char| c.is_ascii_lowercase() || c.is_ascii_digit() || c == '-';
        let ends = |c: char| c.is_ascii_lowercase() || c.is_ascii_digit();
        let sound = name.chars().all(inner)
            && name.starts_with(|c: char| c.is_ascii_lowercase())
            && name.ends_with(ends)
            && name.len() <= LONGEST;
        if !sound {
            // A node's name is a key, the lab's is a value.
            let place = if path.len() > 1 { self.key(path) } else { self.value(path) };
            self.error(
                Code::BadName,
                text!("`{name}` не подходит как {what}", "`{name}` is not valid as {what}"),
                place,
            )
            .with_help(text!(
                "допустимы до {LONGEST} строчных латинских букв, цифр и дефисов; первый знак — буква",
                "use up to {LONGEST} lower-case letters, digits and dashes, and start with a letter"
            ));
        }
    }

    /// Checks member names. They must be unique, and valid as ZooKeeper keys and slot names.
    fn members(&mut self, lab: &LabFile) {
        let mut seen: HashMap<String, &str> = HashMap::new();
        for (name, node) in &lab.topology.nodes {
            let Node::Postgres(postgres) = node else { continue };
            let member = postgres.member.as_deref().unwrap_or(name);
            let place = self.value(&["topology", "nodes", name, "member"]);
            let fits = |c: char| c.is_ascii_alphanumeric() || matches!(c, '-' | '_' | '.');
            if member.is_empty() || !member.chars().all(fits) || member.len() > LONGEST {
                self.error(
                    Code::BadName,
                    text!(
                        "`{member}` не подходит как имя узла в кластере",
                        "`{member}` is not valid as a member's name"
                    ),
                    place.clone(),
                )
                .with_help(text!(
                    "допустимы латинские буквы, цифры, дефисы, подчёркивания и точки",
                    "use letters, digits, dashes, underscores and dots"
                ));
            }
            // Patroni ignores case when it compares member names in the sync key.
            if let Some(other) = seen.insert(member.to_lowercase(), name) {
                let message = text!(
                    "имя в кластере `{member}` задано для двух узлов: {other} и {name}",
                    "`{member}` is the member name of both {other} and {name}"
                );
                self.error(Code::Twice, message, place).with_help(text!(
                    "имена узлов в кластере не должны повторяться",
                    "member names must be unique within a cluster"
                ));
            }
        }
    }

    /// Checks the `id`s of a list.
    fn ids(&mut self, list: &str, ids: &[&str]) {
        let mut seen: HashMap<&str, usize> = HashMap::new();
        for (index, id) in ids.iter().enumerate() {
            let at = index.to_string();
            let place = self.value(&[list, &at, "id"]);
            self.id(id, place.clone());
            let first = *seen.entry(id).or_insert(index);
            if first < index {
                let before = self.value(&[list, &first.to_string(), "id"]);
                self.error(
                    Code::Twice,
                    text!("имя `{id}` в списке `{list}` встречается дважды", "`{id}` is used twice in `{list}`"),
                    place,
                )
                .with_label(text!("второй раз", "second use"))
                .with_place(before, text!("первый раз", "first use"));
            }
        }
    }

    /// Checks a name that expressions and commands use.
    pub(crate) fn id(&mut self, id: &str, place: std::ops::Range<usize>) {
        let inner = |c: char| c.is_ascii_lowercase() || c.is_ascii_digit() || matches!(c, '-' | '_');
        if !id.starts_with(|c: char| c.is_ascii_lowercase()) || !id.chars().all(inner) || id.len() > LONGEST {
            self.error(Code::BadName, text!("`{id}` — недопустимое имя", "`{id}` is not a valid name"), place)
                .with_help(text!(
                    "допустимы строчные латинские буквы, цифры, дефисы и подчёркивания; первый знак — буква",
                    "use lower-case letters, digits, dashes and underscores, and start with a letter"
                ));
        }
    }
}
