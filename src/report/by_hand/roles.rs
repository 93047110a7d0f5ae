//! The commands for the roles of services, and for workloads of commands.
//!
//! In a repetition, another node can win an election. So each node with roles is a variable, and two variables exchange
//! their values when a role has gone to another node than in the run.

use serde_json::{Value, json};

use super::nodes::address_variable;
use super::script::{placeholder, until, word, words};
use super::values::Origin;
use super::{Done, Writer};
use crate::markdown::slug;
use labrun_lab::localized;
use labrun_lab::model::{RoleGroup, Span, WorkloadCommands, WorkloadStart};
use labrun_lab::results::{ExecResult, RolesResult, StartedCommands};
use labrun_record::Source;

fn variable(node: &str) -> String {
    format!("node_{}", slug(node).replace('-', "_"))
}

/// The name of a workload in functions and files.
fn label(workload: &str) -> String {
    format!("workload_{}", slug(workload).replace('-', "_"))
}

/// The node that the option `to` of a step has selected.
fn addressee(done: &Done<'_>) -> Option<String> {
    match &done.fact.source {
        Source::Fault { .. } => done.fact.fault()?.to.into_iter().next(),
        Source::Operation { .. } => done.fact.operation()?.to,
        Source::Workload { .. } => done.fact.result::<StartedCommands>()?.to,
        _ => done.fact.result::<ExecResult>()?.to,
    }
}

impl Writer<'_> {
    /// Replaces the nodes with roles by their variables. The first check defines these, and the function `role_of`.
    pub(super) fn begin_roles(&mut self) -> Option<()> {
        let groups = &self.run.lab.topology.roles;
        let members = || groups.iter().flat_map(|group| group.of.iter().map(move |node| (group, node)));
        if !groups.is_empty() && !std::mem::replace(&mut self.roles.are_defined, true) {
            let mut cases = String::new();
            for (group, node) in members() {
                let command = self.words_for(&group.argv, Some((node, node)))?;
                let (on, patterns) = (self.nodes.container(group.on.as_ref().unwrap_or(node)), group.matches.iter());
                let patterns = words(patterns.flat_map(|(role, pattern)| [role, pattern]));
                let seconds = group.limit().as_secs_f64();
                cases +=
                    &format!("    {}) role_in \"$(answer_of {on} {seconds} {command})\" {patterns} ;;\n", word(node));
            }
            self.script.note(&localized!(
                "Роль может достаться не тому узлу, что в прогоне, поэтому узлы названы переменными.",
                "A role can go to another node than in the run, so variables name the nodes."
            ));
            let all: Vec<String> = members().map(|(_, node)| format!("{}={}", variable(node), word(node))).collect();
            self.script.run(all.join(" "));
            self.script.run(format!("role_of() {{\n  case $1 in\n{cases}  esac\n}}"));
        }
        self.nodes.variables.extend(members().map(|(_, node)| (node.clone(), variable(node))));
        Some(())
    }

    /// The words of a command. `to` is the node that it is meant for, with the text for its host.
    pub(super) fn words_for(&mut self, argv: &[String], to: Option<(&str, &str)>) -> Option<String> {
        let outer = self.values.clone();
        if let Some((node, host)) = to {
            let to = json!({"name": host, "address": host, "ports": self.nodes.layout()[node]["ports"]});
            self.values.set("to", Origin::Fixed, Some(to));
        }
        let argv: Option<Vec<String>> = argv.iter().map(|template| self.text(template)).collect();
        self.values = outer;
        argv.map(words)
    }

    /// Finds the nodes for the roles that a step names.
    pub(super) fn find_targets(&mut self, done: &Done<'_>) {
        for (keys, role) in done.step.action.targets() {
            let node = if keys.ends_with(&["to"]) { addressee(done) } else { done.fact.node.clone() };
            if let Some(node) = node.filter(|_| self.run.lab.topology.group_with(&role).is_some()) {
                self.wait_for_role(&role, &[node]);
            }
        }
    }

    /// Waits for the roles that the step's conditions are about, and shows all roles.
    pub(super) fn roles_step(&mut self, done: &Done<'_>) -> Option<()> {
        let result = done.fact.result::<RolesResult>()?;
        for role in self.run.lab.topology.own_roles().chain([RoleGroup::DOWN]) {
            if done.mentions(&format!("roles.{role}")) || done.mentions(&format!("'{role}'")) {
                self.wait_for_role(role, result.roles.get(role).map_or(&[], Vec::as_slice));
            }
        }
        self.wait_for_commands(done);
        self.script.run(format!("show_roles {}", words(result.role_of.keys())));
        Some(())
    }

    fn wait_for_role(&mut self, role: &str, holders: &[String]) {
        for node in holders {
            let Some(group) = self.run.lab.topology.group_of(node) else { continue };
            // A node with a fault must keep its variable, and so must one that is about to hand over its role.
            let former = self.roles.holders.get(role);
            let can_swap =
                |other: &&String| !holders.contains(other) && self.is_reachable(other) && former != Some(*other);
            let others = group.of.iter().filter(|_| self.is_reachable(node)).filter(can_swap);
            let variables = words([node].into_iter().chain(others).map(|node| variable(node)));
            self.script.run(until(&format!("takes_role {} {variables}", word(role))));
            if group.is_single(role) && holders.len() == 1 {
                self.roles.holders.insert(role.to_owned(), node.clone());
            }
            for node in &group.of {
                self.script
                    .assign(&address_variable(node), &format!("\"$(address_of {})\"", self.nodes.container(node)));
            }
        }
    }

    /// Defines the functions of a workload, and starts one client.
    pub(super) fn start_commands(
        &mut self,
        start: &WorkloadStart,
        commands: &WorkloadCommands,
        done: &Done<'_>,
    ) -> Option<()> {
        let (name, on) = (label(&start.name), self.nodes.container(done.fact.node.as_deref()?));
        let started = done.fact.result::<StartedCommands>()?;
        let (first, host) = (started.to.as_deref(), placeholder("to"));
        let to = first.map(|node| (node, host.as_str()));
        let role = self.text(commands.to.as_deref().unwrap_or_default())?;
        let find = match self.run.lab.topology.group_with(&role) {
            Some(group) => format!("to=$(next_with_role {} \"${{to:-}}\" {})", word(&role), words(&group.of)),
            None => format!("to={}", word(&first.map(|node| self.nodes.host(node)).unwrap_or_default())),
        };
        let (list, outer) = (self.words_for(&commands.list, to)?, self.values.clone());
        self.values.set("id", Origin::Variable, Some(Value::from(1)));
        let write = self.words_for(&commands.write, to);
        self.values = outer;
        let limit = start.give_up.map_or(2.0, |Span(limit)| limit.as_secs_f64());
        let tests = [("", &commands.acknowledged), ("! ", &commands.rejected)].into_iter();
        let tests = tests.filter_map(|(not, pattern)| Some(format!(" &&\n  {not}matches {}", word(pattern.as_ref()?))));
        let tests: String = tests.collect();
        self.script.run(format!("{name}_find() {{ {find}; }}"));
        self.script.run(format!("{name}_write() {{ run_in {on} timeout {limit} {}{tests}; }}", write?));
        self.script.run(format!("{name}_list() {{ docker exec {on} {list}; }}"));
        if let Some(prepare) = &commands.prepare {
            let prepare = self.words_for(prepare, to)?;
            self.script.run(format!("{name}_find && run_in {on} {prepare}"));
        }
        self.script.run(format!("start_writer {name}"));
        self.writers.insert(start.name.clone());
        Some(())
    }

    /// Waits for the workloads of commands that the conditions of a step are about.
    pub(super) fn wait_for_commands(&mut self, done: &Done<'_>) {
        for name in &self.writers {
            for (fields, function) in
                [(["rejected", "indeterminate"], "wait_for_failure"), (["acked", "last_by"], "wait_for_ids")]
            {
                if fields.iter().any(|field| done.mentions(&format!("workload.{name}.commands.{field}"))) {
                    self.script.run(format!("{function} {}", label(name)));
                }
            }
        }
    }

    pub(super) fn stop_commands(&mut self, name: &str) -> Option<()> {
        self.writers.take(name).map(|name| self.script.run(format!("stop_writer {}", label(&name))))
    }
}
