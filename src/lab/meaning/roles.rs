//! Validates the roles of services: their definitions, and their names in conditions.

use std::collections::HashSet;

use super::Meaning;
use super::check::CheckSource;
use super::names::{ALL, ROLES};
use super::scope::OwnScope;
use crate::diagnostic::{Code, Diagnostic, did_you_mean, listed, nearest};
use crate::model::{LabFile, Mistake, RoleGroup, Step, StepAction, Topology};
use crate::types::{Type, field, nodes};
use crate::{Text, expr, text};

impl Meaning<'_> {
    pub(super) fn roles(&mut self, lab: &LabFile) {
        let topology = &lab.topology;
        let (mut nodes, mut roles) = (HashSet::new(), HashSet::new());
        for (index, group) in topology.roles.iter().enumerate() {
            let path = ["topology", "roles", &index.to_string()];
            let mistakes = [in_nodes(group, topology, &mut nodes), in_roles(group, topology, &mut roles)];
            mistakes.into_iter().flatten().for_each(|mistake| self.mistake(&path, mistake));
            let own = vec![
                ("to", addressee(group, topology)),
                ("nodes", nodes::nodes()),
                ("vars", Type::names(lab.vars.keys())),
            ];
            self.values(&group.argv.clone().into(), &[&path[..], &["argv"]].concat(), &OwnScope { own, outer: None });
        }
    }

    /// Checks each `roles.NAME` in the `roles` steps of a check.
    pub(super) fn named_roles(&mut self, source: &CheckSource, topology: &Topology) {
        let known: Vec<&str> = topology.own_roles().chain([RoleGroup::DOWN, RoleGroup::UNKNOWN]).collect();
        let lists = [("steps", &source.check.steps), ("finally", &source.check.finally)];
        let steps = lists.into_iter().flat_map(|(list, steps)| steps.iter().enumerate().map(move |step| (list, step)));
        let asks = |step: &Step| matches!(step.action, StepAction::Roles(_)) && !topology.roles.is_empty();
        for (list, (index, step)) in steps.filter(|(_, (_, step))| asks(step)) {
            for (clause, key, expression) in expressions(step) {
                let names = expr::check_expression(expression).unwrap_or_default();
                let named = names.iter().filter_map(|name| name.trim_start_matches("result.").strip_prefix("roles."));
                for role in named.filter_map(|rest| rest.split('.').next()).filter(|role| !known.contains(role)) {
                    let finding = Diagnostic::error(Code::UnknownName, no_role(role));
                    self.in_check(source, &[list, &index.to_string(), clause, &key], finding, &choices(role, &known));
                }
            }
        }
    }
}

/// The expressions of a step about its result, each with its two keys.
fn expressions(step: &Step) -> impl Iterator<Item = (&'static str, String, &str)> {
    let clauses = [("require", &step.require), ("expect", &step.expect), ("never", &step.never)].into_iter();
    let conditions = clauses
        .flat_map(|(clause, all)| all.iter().enumerate().map(move |(at, it)| (clause, at.to_string(), it.as_str())));
    conditions.chain(step.capture.iter().map(|(name, it)| ("capture", name.clone(), it.as_str())))
}

/// The type of `to`, with the ports that all services of the group have.
fn addressee(group: &RoleGroup, topology: &Topology) -> Type {
    let services = || topology.service_nodes().filter(|(name, _)| group.has(name)).map(|(_, node)| node);
    let Some(first) = services().next() else { return nodes::addressee() };
    let ports = first.ports.keys().filter(|port| services().all(|node| node.ports.contains_key(*port)));
    Type::record([
        field("name", Type::Text, ""),
        field("address", Type::Text, ""),
        field("ports", Type::names(ports), ""),
    ])
}

fn in_nodes<'g>(group: &'g RoleGroup, topology: &Topology, seen: &mut HashSet<&'g str>) -> Vec<Mistake> {
    let services: Vec<&str> = topology.service_nodes().map(|(name, _)| name).collect();
    let unknown = |keys: &[&str], node: &str| {
        let message = text!("в этой лабораторной нет сервиса `{node}`", "this lab has no service `{node}`");
        (!services.contains(&node)).then(|| Mistake::new(Code::UnknownTarget, keys, message, choices(node, &services)))
    };
    let mut found = Vec::from_iter(Mistake::in_command(&["argv"], &group.argv));
    for (index, node) in group.of.iter().enumerate() {
        let keys = ["of", &index.to_string()];
        found.extend(unknown(&keys, node));
        if !seen.insert(node) {
            let message = text!("роли `{node}` описаны дважды", "the roles of `{node}` are defined twice");
            let help = text!("укажите каждый сервис один раз", "list each service once");
            found.push(Mistake::new(Code::Twice, &keys, message, help));
        }
    }
    found.extend(group.on.as_ref().and_then(|on| unknown(&["on"], on)));
    let mut names = group.argv.iter().filter_map(|word| expr::check_template(word).ok()).flatten();
    if group.on.is_some() && group.of.len() > 1 && !names.any(|name| name.split('.').next() == Some("to")) {
        let message = text!("для всех сервисов команда одна и та же", "the command is the same for all services");
        let help = text!("передайте ей `{{{{ to.address }}}}`", "pass it `{{{{ to.address }}}}`");
        found.push(Mistake::new(Code::UnknownValue, &["argv"], message, help));
    }
    for (key, is_empty) in [("of", group.of.is_empty()), ("matches", group.matches.is_empty())] {
        let message = text!("в `{key}` ничего нет", "`{key}` is empty");
        let help = text!("укажите хотя бы один сервис и одну роль", "name at least one service and one role");
        found.extend(is_empty.then(|| Mistake::new(Code::UnknownValue, &[key], message, help)));
    }
    found
}

fn in_roles<'g>(group: &'g RoleGroup, topology: &Topology, seen: &mut HashSet<&'g str>) -> Vec<Mistake> {
    let mut found = Vec::new();
    for (role, pattern) in &group.matches {
        let keys = ["matches", role.as_str()];
        found.extend(Mistake::in_output_pattern(&keys, pattern));
        let is_plain = |c: char| c.is_ascii_lowercase() || c.is_ascii_digit() || c == '_';
        let is_free =
            ["leader", "primary", "replica"].contains(&role.as_str()) && topology.postgres_nodes().next().is_none();
        let is_built_in =
            ROLES.iter().chain(&[ALL, "primary", RoleGroup::DOWN, RoleGroup::UNKNOWN]).any(|name| name == role);
        let message = if !role.starts_with(|c: char| c.is_ascii_lowercase()) || !role.chars().all(is_plain) {
            text!("`{role}` не подходит как имя роли", "`{role}` is not valid as the name of a role")
        } else if topology.nodes.contains_key(role) {
            text!("`{role}` — имя и узла, и роли", "`{role}` is the name of both a node and a role")
        } else if is_built_in && !is_free {
            text!("имя `{role}` использует сам labrun", "labrun itself uses the name `{role}`")
        } else if !seen.insert(role) {
            text!("роль `{role}` описана дважды", "the role `{role}` is defined twice")
        } else {
            continue;
        };
        let help = text!(
            "выберите другое имя из строчных латинских букв, цифр и подчёркиваний",
            "choose another name of lower-case letters, digits and underscores"
        );
        found.push(Mistake::new(Code::BadName, &keys, message, help).at_key());
    }
    if let Some(single) = group.single.as_ref().filter(|single| !group.matches.contains_key(*single)) {
        let known: Vec<&str> = group.matches.keys().map(String::as_str).collect();
        found.push(Mistake::new(Code::UnknownName, &["single"], no_role(single), choices(single, &known)));
    }
    found
}

fn no_role(role: &str) -> Text {
    text!("роли `{role}` нет в `matches`", "`matches` has no role `{role}`")
}

fn choices(given: &str, known: &[&str]) -> Text {
    let all = || text!("есть такие имена: {}", "available: {}", listed(known.iter().copied()));
    nearest(given, known.iter().copied()).map_or_else(all, did_you_mean)
}
