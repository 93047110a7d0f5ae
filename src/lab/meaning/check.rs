//! Validates a check on its own: its names, the expressions of its steps, and whether it can fail at all.

use std::borrow::Cow;
use std::collections::HashMap;
use std::sync::Arc;

use super::Meaning;
use super::names::{ALL, ROLES};
use super::scope::{Captures, OwnScope, ParamScope, RESERVED, StepScope};
use crate::diagnostic::{Code, File};
use crate::expr;
use crate::expr::infer::Scope;
use crate::model::{CheckFile, DescribedCondition, Param, Step, StepAction, StepCondition, WorkloadStart};
use crate::text;
use crate::types::{Field, Surroundings, Type, workload};
use crate::yaml::Node;

/// A parsed check with its locations.
#[derive(Debug, Clone)]
pub struct CheckSource {
    /// The check.
    pub check: Arc<CheckFile>,
    /// Its file.
    pub file: Arc<File>,
    /// Its tree.
    pub tree: Arc<Node>,
    /// The types of its captured values.
    pub captures: Type,
}

impl CheckSource {
    /// Its name as the author knows it: that of its file, or the `id` of its part.
    pub fn written_name(&self) -> &str {
        self.tree.get("id").and_then(Node::text).unwrap_or(&self.check.name)
    }
}

/// What the steps of a check can read, in addition to captured values and results.
struct Shared<'a> {
    around: &'a Surroundings,
    params: Type,
    workloads: Vec<&'a WorkloadStart>,
    counts: Type,
}

impl Shared<'_> {
    fn scope<'s>(&'s self, captures: &'s Captures, result: Option<&'s Type>) -> StepScope<'s> {
        StepScope { around: self.around, params: &self.params, workload: &self.counts, captures, result }
    }
}

impl Meaning<'_> {
    /// Validates what only a check in its own file has.
    pub(super) fn check_file(&mut self, check: &CheckFile, name: &str) {
        self.format(&check.check, "check");
        if check.name != name {
            let place = self.value(&["name"]);
            self.error(
                Code::BadName,
                text!(
                    "проверка называется `{}`, а её файл — `{name}.yaml`",
                    "the check is named `{}`, but its file `{name}.yaml`",
                    check.name
                ),
                place,
            )
            .with_help(text!("дайте им одинаковые имена", "use the same name for both"));
        }
        let place = self.value(&["name"]);
        self.id(&check.name, place);
    }

    /// Validates a check, and returns the types of its captured values.
    pub(super) fn check(&mut self, check: &CheckFile, around: &Surroundings) -> Type {
        self.check_texts(check, around);
        self.written_assumptions(check, around);
        self.sessions(check);
        if !check.steps.iter().any(Step::expects_something) {
            let place = self.key(&["steps"]);
            self.error(
                Code::Vacuous,
                text!(
                    "у этой проверки нет ожиданий, поэтому она всегда будет пройдена",
                    "this check has no expectations, so it can never fail"
                ),
                place,
            )
            .with_help(text!(
                "добавьте в шаг `expect` или ожидание `until`",
                "add an `expect` or a wait `until` to a step"
            ));
        }
        for (param, Param { default, .. }) in &check.params {
            default.iter().for_each(|value| self.values(value, &["params", param, "default"], &ParamScope { around }));
        }
        let actions = || check.steps.iter().chain(&check.finally).map(|step| &step.action);
        let workloads = workload::started(actions());
        let (params, counts) = (Type::names(check.params.keys()), workload::counts(&workloads));
        let shared = Shared { around, params, workloads, counts };
        let mut captures = Captures::new();
        // Whether all steps with each name have a `when`.
        let mut ids: HashMap<&str, bool> = HashMap::new();
        for (list, steps) in [("steps", &check.steps), ("finally", &check.finally)] {
            for (index, step) in steps.iter().enumerate() {
                let at = index.to_string();
                self.step(&shared, step, &[list, &at], &mut captures);
                if let Some(id) = &step.id {
                    let place = self.value(&[list, &at, "id"]);
                    self.id(id, place.clone());
                    let is_variant = step.when.is_some() && list == "steps";
                    if ids.insert(id, is_variant).is_some_and(|was_variant| !was_variant || !is_variant) {
                        self.error(
                            Code::Twice,
                            text!("два шага называются `{id}`", "two steps are named `{id}`"),
                            place,
                        );
                    }
                }
            }
        }
        Type::record(captures.into_iter().map(|(name, is)| (Cow::Owned(name), Field::of(is))))
    }

    fn step(&mut self, shared: &Shared<'_>, step: &Step, path: &[&str], captures: &mut Captures) {
        let before = shared.scope(captures, None);
        if let Some(when) = &step.when {
            let place = self.value(&[path, &["when"]].concat());
            self.expression(when, place, &before);
        }
        for (keys, when) in step.condition_whens() {
            let keys = Vec::from_iter(keys.iter().map(String::as_str));
            self.expression(when, self.value(&[path, &keys, &["when"]].concat()), &before);
        }
        let properties = step.action.properties();
        for (keys, value) in step.action.options(&[properties.targets, properties.templates].concat()) {
            let own = step.action.own_values(keys.last().copied().unwrap_or_default());
            self.values(&value, &[path, &keys].concat(), &OwnScope { own, outer: Some(&before) });
        }
        self.template_text(&step.title, &[path, &["title"]].concat(), &before);
        let (result, action) = (step.result(&shared.workloads), [path, &[step.action.kind()]].concat());
        step.action.mistakes().into_iter().for_each(|mistake| self.mistake(&action, mistake));
        for (keys, condition) in step.action.conditions() {
            let place = self.value(&[&action[..], &keys].concat());
            self.constants(condition, &place);
            self.hidden_captures(condition, &place, captures, &result);
            self.expression(condition, place, &shared.scope(captures, Some(&result)));
        }
        if let StepAction::Wait(wait) = &step.action {
            for (key, now) in wait.until.iter().filter_map(|(key, condition)| Some((key, condition.now()?))) {
                let place = self.value(&[&action[..], &["until", key, "now"]].concat());
                self.expression(now, place, &shared.scope(captures, Some(&result)));
            }
        }
        for (list, conditions) in [("require", &step.require), ("expect", &step.expect), ("never", &step.never)] {
            for (index, condition) in conditions.iter().enumerate() {
                let (index, is_plain) = (index.to_string(), matches!(condition, StepCondition::Plain(_)));
                let place = self.value(&[path, &[list, &index], if is_plain { &[] } else { &["holds"] }].concat());
                self.constants(condition.as_str(), &place);
                self.own_capture(condition.as_str(), &place, step);
                let purpose = if list == "never" { crate::expr::Purpose::Never } else { crate::expr::Purpose::Expect };
                self.forbidden_entry(condition.as_str(), &place, purpose);
                self.hidden_captures(condition.as_str(), &place, captures, &result);
            }
        }
        for (name, expression) in step.capture.iter().filter(|(name, expression)| *name != expression.trim()) {
            self.hidden_captures(expression, &self.value(&[path, &["capture", name]].concat()), captures, &result);
        }
        self.captures(shared, step, path, &result, captures);
        self.modes(step, path);
        self.slips(step, path);
        let after = shared.scope(captures, Some(&result));
        for (list, conditions) in [("require", &step.require), ("expect", &step.expect), ("never", &step.never)] {
            for (index, condition) in conditions.iter().enumerate() {
                self.condition(condition, &[path, &[list, &index.to_string()]].concat(), &after);
            }
        }
        if let Some(hint) = &step.hint {
            self.template_text(hint, &[path, &["hint"]].concat(), &after);
        }
        if let Some(proves) = &step.proves {
            self.template_text(proves, &[path, &["proves"]].concat(), &shared.scope(captures, None));
            if !step.expects_something() {
                let place = self.key(&[path, &["proves"]].concat());
                let message = text!(
                    "у этого шага нет ожиданий, поэтому он ничего не доказывает",
                    "this step has no expectations, so it proves nothing"
                );
                self.error(Code::Vacuous, message, place).with_help(text!(
                    "добавьте в шаг `expect` или уберите `proves`",
                    "add an `expect` to the step, or remove `proves`"
                ));
            }
        }
    }

    fn condition(&mut self, condition: &StepCondition, path: &[&str], scope: &StepScope<'_>) {
        match condition {
            StepCondition::Plain(holds) => drop(self.expression(holds, self.value(path), scope)),
            StepCondition::Described(described) => self.described(described, path, scope),
        }
    }

    pub(super) fn described(&mut self, described: &DescribedCondition, path: &[&str], scope: &dyn Scope) {
        for (key, expression) in [("holds", Some(&described.holds)), ("now", described.now.as_ref())] {
            if let Some(expression) = expression {
                self.expression(expression, self.value(&[path, &[key]].concat()), scope);
            }
        }
        for (key, text) in [("ru", &described.ru), ("en", &described.en)] {
            if let Some(text) = text {
                self.template(text, self.value(&[path, &[key]].concat()), scope);
            }
        }
    }

    /// The time options must fit each other and the action.
    fn modes(&mut self, step: &Step, path: &[&str]) {
        let repeatable = step.action.is_repeatable();
        let mut wrong = Vec::new();
        if step.during.is_some() && step.within.is_some() {
            wrong.push((
                "during",
                text!(
                    "`during` и `within` нельзя указать вместе: `during` проверяет условие всё время, `within` ждёт \
                     его выполнения",
                    "`during` and `within` cannot be used together: `during` checks all the time, `within` waits"
                ),
            ));
        }
        if step.during.is_some() && step.expect.is_empty() && step.never.is_empty() {
            wrong.push((
                "during",
                text!("с `during` нужен `expect` или `never`", "`during` requires an `expect` or a `never`"),
            ));
        }
        if !step.never.is_empty() && step.during.is_none() {
            wrong.push((
                "never",
                text!(
                    "с `never` нужен `during`: он задаёт, сколько времени проверять",
                    "`never` requires a `during`, which sets how long to check"
                ),
            ));
        }
        if step.stable_for.is_some() && step.within.is_none() {
            wrong.push((
                "stable_for",
                text!(
                    "со `stable_for` нужен `within`: он задаёт предельное время",
                    "`stable_for` requires a `within`, which sets the time limit"
                ),
            ));
        }
        for (key, written) in [("during", step.during.is_some()), ("stable_for", step.stable_for.is_some())] {
            if written && !repeatable {
                wrong.push((
                    key,
                    text!(
                        "это действие выполняется один раз, поэтому проверять его повторно нельзя",
                        "this action runs only once, so it cannot be checked repeatedly"
                    ),
                ));
            }
        }
        let can_repeat = match &step.action {
            StepAction::Sql(sql) => !sql.blocks && !sql.awaits,
            other => matches!(other, StepAction::Http(_) | StepAction::Exec(_)),
        };
        if step.repeat.is_some() && !can_repeat {
            wrong.push((
                "repeat",
                text!(
                    "`repeat` возможен только с `http`, `exec` и с `sql` без `blocks` и `await`",
                    "`repeat` works only with `http`, `exec`, and `sql` without `blocks` or `await`"
                ),
            ));
        }
        if step.credit.is_some_and(|credit| credit == 0 || credit > 100) {
            wrong.push((
                "credit",
                text!(
                    "`credit` — процент баллов проверки, от 1 до 100",
                    "`credit` is a percentage of the check's points, from 1 to 100"
                ),
            ));
        }
        for (key, words) in wrong {
            let place = self.key(&[path, &[key]].concat());
            self.error(Code::Modes, words, place);
        }
    }

    fn captures(&mut self, shared: &Shared<'_>, step: &Step, path: &[&str], result: &Type, captures: &mut Captures) {
        for (name, expression) in &step.capture {
            let at = [path, &["capture", name]].concat();
            let place = self.value(&at);
            let is = self.expression(expression, place, &shared.scope(captures, Some(result)));
            let key = self.key(&at);
            let plain = |c: char| c.is_ascii_lowercase() || c.is_ascii_digit() || c == '_';
            if !name.starts_with(|c: char| c.is_ascii_lowercase()) || !name.chars().all(plain) {
                self.error(
                    Code::BadName,
                    text!(
                        "`{name}` не подходит как имя сохранённого значения",
                        "`{name}` is not a valid name for a captured value"
                    ),
                    key,
                )
                .with_help(text!(
                    "используйте строчные латинские буквы, цифры и подчёркивания",
                    "use lower-case letters, digits and underscores"
                ));
            } else if RESERVED.contains(&name.as_str()) {
                self.error(
                    Code::BadName,
                    text!("`{name}` — имя встроенного значения", "`{name}` is the name of a built-in value"),
                    key,
                )
                .with_help(text!(
                    "выберите другое имя для сохранённого значения",
                    "choose another name for the captured value"
                ));
            }
            // The step may not run, so an earlier value with this name can remain.
            let is = captures.get(name).cloned().map_or(is.clone(), |earlier| earlier.or(is));
            captures.insert(name.clone(), is);
        }
    }
}

/// Whether `on` is the name of a node, and not a role or an expression.
pub fn names_node(on: &str) -> bool {
    !expr::is_template(on) && !ROLES.contains(&on) && on != ALL
}
