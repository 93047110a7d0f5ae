//! Validates how a lab uses checks: their names, their parameters, and the nodes that they need.

use std::cell::OnceCell;
use std::collections::{HashMap, HashSet};

use indexmap::IndexMap;
use serde_json::Value;

use super::Meaning;
use super::check::CheckSource;
use super::scope::{Captured, ParamScope, PerWriteScope};
use crate::clusters::{self, STANDBY_LEADER};
use crate::diagnostic::{Code, did_you_mean, listed, nearest};
use crate::entry_points;
use crate::expr::infer::Scope;
use crate::library::Library;
use crate::model::{CheckFile, CheckUse, DcsKind, LabFile, Needs, Node, Step, Topology, named_steps};
use crate::types::{Surroundings, Type, workload};
use crate::valid::Check;
use crate::valid::resolve::{Resolved, Unresolved};
use crate::{pooler, text};

/// The checks that a lab uses, by name; `None` for a check that exists but is not valid.
pub type Checks = IndexMap<String, Option<CheckSource>>;

/// The names that are known where a check is used.
struct Uses<'a> {
    lab: &'a LabFile,
    checks: &'a Checks,
    /// The lab's values.
    vars: Type,
    /// The captures of earlier checks.
    captured: Captured,
    /// The workloads that earlier checks started. They keep running until a check stops them.
    workloads: HashSet<&'a str>,
    /// The number of PostgreSQL, HAProxy, DCS and PgBouncer nodes that each check needs. A lab can use a check many times.
    needs: HashMap<*const CheckFile, [usize; 4]>,
    /// The checks whose targets are validated.
    seen: HashSet<&'a str>,
    /// Whether the checks run on the cluster that the lab describes.
    is_as_described: bool,
    /// The number of PostgreSQL, HAProxy, DCS and PgBouncer nodes.
    has: [usize; 4],
    /// The names of the existing checks, read when first needed.
    known: OnceCell<Vec<String>>,
}

impl Meaning<'_> {
    pub(super) fn uses(
        &mut self,
        lab: &LabFile,
        library: &Library,
        (checks, resolved): (&Checks, &[Vec<Resolved>]),
        has_own_topology: bool,
    ) {
        let count = |kind: fn(&Node) -> bool| lab.topology.nodes.values().filter(|node| kind(node)).count();
        let has = [
            count(|node| matches!(node, Node::Postgres(_))),
            count(|node| matches!(node, Node::Haproxy(_))),
            count(|node| node.dcs().is_some()),
            // A node of another kind can have the name of the role.
            count(|node| matches!(node, Node::Pgbouncer(_)))
                .max(usize::from(lab.topology.nodes.contains_key(pooler::ROLE))),
        ];
        let mut uses = Uses {
            lab,
            checks,
            vars: Type::names(lab.vars.keys()),
            captured: Captured::default(),
            workloads: HashSet::new(),
            needs: HashMap::new(),
            seen: HashSet::new(),
            is_as_described: has_own_topology && lab.expects.is_none(),
            has,
            known: OnceCell::new(),
        };
        for (part, (written, resolved)) in lab.parts.iter().zip(resolved).enumerate() {
            for (index, used) in written.checks.iter().zip(resolved).enumerate() {
                let (part, index) = (part.to_string(), index.to_string());
                let path = ["parts", &part, "checks", &index];
                // A part with `steps` is itself the use of its check.
                let path = if self.tree.find(&path).is_some() { &path[..] } else { &path[..2] };
                self.one_use(used, path, library, &mut uses);
            }
        }
    }

    fn one_use<'a>(
        &mut self,
        (used, resolved): (&'a CheckUse, &Resolved),
        path: &[&str],
        library: &Library,
        uses: &mut Uses<'a>,
    ) {
        let id = used.id.as_ref().unwrap_or(&used.uses);
        let place = self.value(&[path, &[if used.id.is_some() { "id" } else { "use" }]].concat());
        if used.id.is_some() {
            self.id(id, place.clone());
        }
        let Some(found) = uses.checks.get(&used.uses) else {
            let known = uses.known.get_or_init(|| library.names("checks", ".yaml").unwrap_or_default());
            self.unknown_check(used, path, known);
            return;
        };
        // The mistakes of an invalid check are reported separately.
        let Some(source) = found else {
            uses.captured.add(id, None);
            return;
        };
        self.params(used, &source.check, path, uses);
        self.figures(&used.figures, source, path);
        if uses.seen.insert(&used.uses) {
            self.targets(source, &uses.lab.topology);
            let steps = source.check.steps.iter().chain(&source.check.finally);
            let started = workload::started(steps.map(|step| &step.action));
            uses.workloads.extend(started.into_iter().map(|start| start.name.as_str()));
            self.stopped_workloads(source, &uses.workloads);
        }
        match resolved {
            Ok(resolved) => {
                self.resolved_steps(&resolved.check, source, path, uses);
                if uses.is_as_described {
                    self.assumptions(resolved, source, path);
                    self.survival_and_targets(&resolved.check, &uses.lab.topology, path);
                }
                self.application(&resolved.check, &uses.lab.topology, path);
            }
            Err(why) => self.unresolved(why, &source.check, path),
        }
        if uses.captured.contains(id) {
            self.error(Code::Twice, text!("две проверки называются `{id}`", "two checks have the name `{id}`"), place)
                .with_help(text!("задайте одной из них другой `id:`", "give one of them a different `id:`"));
        }
        uses.captured.add(id, Some(&source.captures));
    }

    /// Validates the steps that the parameters leave.
    fn resolved_steps(&mut self, check: &Check, source: &CheckSource, path: &[&str], uses: &mut Uses<'_>) {
        let (file, name) = (&check.check, source.written_name());
        let needs = *uses.needs.entry(std::sync::Arc::as_ptr(file)).or_insert_with(|| {
            let most = |most: [usize; 4], one: [usize; 4]| std::array::from_fn(|kind| most[kind].max(one[kind]));
            file.steps.iter().chain(&file.finally).map(|step| needed(step, &uses.lab.topology)).fold([0; 4], most)
        });
        self.needed_kinds(name, path, needs, uses);
        for (param, value) in check.known_params() {
            let choices = || file.params[&param].choices.iter().map(String::as_str);
            let value = value.as_str().map_or_else(|| value.to_string(), str::to_owned);
            if choices().next().is_some() && !choices().any(|choice| choice == value) {
                let message = text!("`{param}` не может быть `{value}`", "`{param}` cannot be `{value}`");
                let help = text!("возможны: {}", "it can be {}", listed(choices()));
                self.error(Code::UnknownValue, message, self.value(&[path, &["with", &param]].concat()))
                    .with_help(help);
            }
        }
        let mut ids = HashSet::new();
        let variants = named_steps(&file.steps, "").filter(|(step, _)| step.id.is_some() && step.when.is_some());
        if let Some(id) = variants.map(|(_, id)| id).find(|id| !ids.insert(id.clone())) {
            let message = text!(
                "с этими параметрами в проверке `{name}` остаётся несколько шагов `{id}`",
                "with these parameters, the check `{name}` has several steps `{id}`"
            );
            self.error(Code::Twice, message, self.value(&[path, &["use"]].concat())).with_help(text!(
                "выбор между ними должны делать параметры, известные до запуска",
                "parameters that are known before the run must choose between them"
            ));
        }
    }

    fn unresolved(&mut self, why: &Unresolved, check: &CheckFile, path: &[&str]) {
        let place = self.value(&[path, &["use"]].concat());
        match why {
            Unresolved::NoCheck => {}
            Unresolved::Invalid(param, error) => {
                let message = text!(
                    "у параметра `{param}` нет значения: {}",
                    "the parameter `{param}` has no value: {}",
                    error.message
                );
                self.error(Code::BadExpression, message, place).with_help(text!(
                    "вместе с `topology` и `given` шаблон может использовать только `vars`",
                    "beside `topology` and `given`, a template can only use `vars`"
                ));
            }
            Unresolved::Missing(names) => {
                for (name, param) in check.params.iter().filter(|(name, _)| names.contains(name)) {
                    let about = &param.about;
                    let message = text!(
                        "для проверки `{}` нужен параметр `{name}`",
                        "the check `{}` requires the parameter `{name}`",
                        check.name
                    );
                    self.error(Code::MissingParam, message, place.clone()).with_help(text!(
                        "напишите `with: {{{name}: …}}`. Описание: {about}",
                        "write `with: {{{name}: …}}`. Description: {about}"
                    ));
                }
            }
        }
    }

    fn unknown_check(&mut self, used: &CheckUse, path: &[&str], names: &[String]) {
        let help = match nearest(&used.uses, names.iter().map(String::as_str)) {
            Some(near) => did_you_mean(near),
            None => text!(
                "создайте checks/{}.yaml в папке лабораторной или используйте одну из имеющихся: {}",
                "create checks/{}.yaml in the lab's folder, or use one of {}",
                used.uses,
                listed(names.iter().map(String::as_str))
            ),
        };
        let place = self.value(&[path, &["use"]].concat());
        self.error(Code::UnknownCheck, text!("проверки `{}` нет", "there is no check `{}`", used.uses), place)
            .with_help(help);
    }

    fn params(&mut self, used: &CheckUse, check: &CheckFile, path: &[&str], uses: &Uses<'_>) {
        for (name, value) in &used.with {
            let at = [path, &["with", name]].concat();
            if !check.params.contains_key(name) {
                let place = self.key(&at);
                let names = || check.params.keys().map(String::as_str);
                let help = match nearest(name, names()) {
                    Some(near) => did_you_mean(near),
                    None if check.params.is_empty() => text!("у неё нет параметров", "it has no parameters"),
                    None => text!("её параметры: {}", "its parameters are {}", listed(names())),
                };
                self.error(
                    Code::UnknownParam,
                    text!(
                        "у проверки `{}` нет параметра `{name}`",
                        "the check `{}` has no parameter `{name}`",
                        check.name
                    ),
                    place,
                )
                .with_help(help);
            }
            let around = Surroundings { vars: uses.vars.clone(), checks: uses.captured.is() };
            let scope = ParamScope { around: &around };
            if check.params.get(name).is_some_and(|param| param.per_write) {
                self.values(value, &at, &PerWriteScope(scope));
            } else {
                self.values(value, &at, &scope);
            }
        }
    }

    /// Checks all strings in a value as templates.
    pub(super) fn values(&mut self, value: &Value, path: &[&str], scope: &dyn Scope) {
        match value {
            Value::String(text) => {
                let place = self.value(path);
                self.template(text, place, scope);
            }
            Value::Array(items) => {
                for (index, item) in items.iter().enumerate() {
                    self.values(item, &[path, &[&index.to_string()]].concat(), scope);
                }
            }
            Value::Object(map) => {
                map.iter().for_each(|(key, item)| self.values(item, &[path, &[key.as_str()]].concat(), scope));
            }
            _ => {}
        }
    }

    /// Checks that the topology has the kinds of nodes that the check needs.
    fn needed_kinds(&mut self, name: &str, path: &[&str], needs: [usize; 4], uses: &Uses<'_>) {
        let dcs = uses.lab.topology.dcs().unwrap_or(DcsKind::Zookeeper);
        let kinds = ["postgres", "haproxy", dcs.word(), "pgbouncer"];
        for ((kind, needed), has) in kinds.into_iter().zip(needs).zip(uses.has) {
            // Without agents, roles need no store, and `plain_steps` reports the steps that do.
            if has < needed && !(kind == dcs.word() && uses.lab.topology.is_plain()) {
                let place = self.value(&[path, &["use"]].concat());
                let message = match needed {
                    1 => text!(
                        "для проверки `{name}` нужен узел `kind: {kind}`, а в топологии его нет",
                        "the check `{name}` needs a node of kind `{kind}`, but the topology has {has}"
                    ),
                    _ => text!(
                        "для проверки `{name}` нужно узлов `kind: {kind}`: {needed}, а в топологии их {has}",
                        "the check `{name}` needs {needed} nodes of kind `{kind}`, but the topology has {has}"
                    ),
                };
                self.error(Code::MissingKind, message, place)
                    .with_help(text!("добавьте узел `kind: {kind}`", "add a node of kind `{kind}`"));
            }
        }
    }
}

/// The number of PostgreSQL, HAProxy, DCS and PgBouncer nodes that a step needs.
fn needed(step: &Step, topology: &Topology) -> [usize; 4] {
    let is = |role: &str, on: &str| entry_points::split(on).map_or(on, |(node, _)| node) == role;
    let targets = step.action.targets();
    let is_own = |on: &str| topology.nodes.contains_key(on) || topology.group_with(on).is_some();
    let role = targets.first().filter(|(_, on)| !is_own(on) && !topology.has_only_own_roles());
    let by_role = match role.map(|(_, on)| clusters::split(on).0) {
        Some("leader" | STANDBY_LEADER) => [1, 0, 1, 0],
        Some("sync_standby" | "replica") => [2, 0, 1, 0],
        Some(on) if is("proxy", on) => [0, 1, 0, 0],
        Some(on) if is(pooler::ROLE, on) => [0, 0, 0, 1],
        Some("dcs" | "dcs_leader") => [0, 0, 1, 0],
        Some("dcs_follower") => [0, 0, 2, 0],
        _ => [0; 4],
    };
    let Needs { postgres, haproxy, dcs, pgbouncer } = step.action.properties().needs;
    let by_action = [postgres, haproxy, dcs, pgbouncer];
    std::array::from_fn(|kind| by_role[kind].max(by_action[kind]))
}
