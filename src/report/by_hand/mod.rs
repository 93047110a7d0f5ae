//! "The same by hand": commands for bash that repeat a run on its compose project, where Patroni is the agent.
//!
//! They follow from the definitions of the steps and from their facts. Every step that changed something in the run becomes
//! commands, or a note that says why it cannot: [`Writer::step`] has the kinds of steps, [`faults`] all faults, and a
//! step for which they return no result gets the note.

mod clients;
mod expressions;
mod faults;
mod functions;
mod nodes;
mod preparation;
mod roles;
mod script;
mod services;
mod settings;
mod sql;
mod steps;
mod values;
mod waits;

use std::collections::{BTreeMap, BTreeSet};

use serde_json::{Value, json};

use self::expressions::Expressions;
use self::nodes::{Nodes, address_variable};
use self::script::{Script, is_variable_name, word};
use self::values::{Origin, Values};
use crate::evidence::Evidence;
use crate::redact;
use labrun_lab::model::{EntryPointsStep, Lang, Step, StepAction, WorkloadStep};
use labrun_lab::results::{EntryPointsResult, SettingResult};
use labrun_lab::{locale, localized};
use labrun_record::{CheckResult, Fact, Run, StepResult, Verdict, definition};

/// The commands of a check. Each item is one command or comment.
#[derive(Debug, Clone, Default)]
pub struct Commands {
    /// What all checks need; only the first check has it.
    pub preparation: Vec<String>,
    pub steps: Vec<String>,
    /// Only the last check has it.
    pub clean_up: Vec<String>,
}

/// The commands by the ids of the part and the check.
pub type ByCheck = BTreeMap<(String, String), Commands>;

/// The commands of all checks. There are none if the run has no compose project with its nodes.
pub fn of(evidence: &Evidence, lang: Lang) -> ByCheck {
    let run = evidence.run();
    let Some(nodes) = Nodes::of(run, evidence.project()) else { return ByCheck::new() };
    locale::within(lang, || {
        let mut writer = Writer::new(evidence, nodes);
        let checks = run.parts.iter().flat_map(|part| part.checks.iter().map(move |check| (part, check)));
        let all = checks.map(|(part, check)| {
            (
                (part.id.clone(), check.id.clone()),
                Commands { steps: writer.check(&part.id, check), ..Commands::default() },
            )
        });
        let mut all: Vec<_> = all.filter(|(_, commands)| !commands.steps.is_empty()).collect();
        let lines: Vec<&str> = all.iter().flat_map(|(_, commands)| &commands.steps).map(String::as_str).collect();
        let (preparation, clean_up) = preparation::around(&lines, run, &writer.nodes);
        if let Some((_, first)) = all.first_mut() {
            first.preparation = preparation;
        }
        if let Some((_, last)) = all.last_mut() {
            last.clean_up = clean_up;
        }
        all.into_iter().collect()
    })
}

/// A step that has run.
struct Done<'d> {
    step: &'d Step,
    result: &'d StepResult,
    fact: &'d Fact,
}

impl Done<'_> {
    fn has_passed(&self) -> bool {
        self.result.verdict == Verdict::Pass
    }

    /// The conditions that were true.
    fn conditions(&self) -> Vec<&str> {
        let mut all: Vec<&str> = self.step.require.iter().chain(&self.step.expect).map(|it| it.as_str()).collect();
        all.extend(self.step.action.conditions().into_iter().map(|(_, holds)| holds));
        all.retain(|_| self.has_passed());
        all
    }

    fn mentions(&self, text: &str) -> bool {
        self.conditions().iter().any(|condition| condition.contains(text))
    }

    /// Whether labrun repeated the action until it passed.
    fn has_waited(&self) -> bool {
        self.has_passed() && self.step.within.is_some() && self.step.action.is_repeatable()
    }
}

/// Writes the commands of the checks in their order, and tracks what they have done to the cluster.
struct Writer<'r> {
    evidence: &'r Evidence,
    run: &'r Run,
    nodes: Nodes<'r>,
    secrets: Vec<String>,
    faults: Vec<faults::Active>,
    roles: waits::Roles,
    workloads: BTreeMap<String, clients::Workload>,
    /// The running workloads of commands.
    writers: BTreeSet<String>,
    edits: settings::Edits,
    // The rest belongs to the current check.
    script: Script,
    values: Values,
    sessions: BTreeSet<String>,
}

impl<'r> Writer<'r> {
    fn new(evidence: &'r Evidence, nodes: Nodes<'r>) -> Self {
        Writer {
            evidence,
            run: evidence.run(),
            nodes,
            secrets: redact::secrets(&evidence.run().project),
            faults: Vec::new(),
            roles: waits::Roles::default(),
            workloads: BTreeMap::new(),
            writers: BTreeSet::new(),
            edits: settings::Edits::default(),
            script: Script::default(),
            values: Values::default(),
            sessions: BTreeSet::new(),
        }
    }

    fn check(&mut self, part: &str, check: &CheckResult) -> Vec<String> {
        self.values = Values::new(self.run, check, self.nodes.layout());
        self.roles.may_have_changed();
        if check.steps.iter().any(|step| step.borrowed_definition.is_some()) {
            self.script.note(&localized!(
                "Прогон записан ранней версией labrun. Команды взяты из нынешней встроенной проверки с тем же именем.",
                "An earlier version of labrun recorded this run. The commands are from today's included check of this name."
            ));
        }
        if !check.steps.is_empty() {
            self.begin_roles();
        }
        for node in &self.run.nodes {
            let address = format!("\"$(address_of {})\"", self.nodes.container(&node.name));
            self.script.assign(&address_variable(&node.name), &address);
        }
        let mut abandoned = crate::sessions::abandoned(self.run, part, check).peekable();
        for result in &check.steps {
            let is_earlier = |fact: &&Fact| result.facts.iter().any(|id| (fact.id.len(), &fact.id) < (id.len(), id));
            while let Some(fact) = abandoned.next_if(is_earlier) {
                self.cancel(fact);
            }
            self.titled_step(result);
        }
        self.script.title(&localized!("Конец проверки", "The end of the check"));
        abandoned.for_each(|fact| self.cancel(fact));
        self.restart_for_dcs_settings();
        for session in std::mem::take(&mut self.sessions) {
            self.script.run(format!("end_session {}", word(&session)));
        }
        self.nodes.variables.clear();
        std::mem::take(&mut self.script).finish()
    }

    fn titled_step(&mut self, result: &StepResult) {
        let title = result.title.get(locale::lang());
        self.script.title(if title.is_empty() { &result.id } else { title });
        if result.verdict != Verdict::Pass {
            self.script.note(&localized!("В прогоне этот шаг не пройден.", "This step did not pass in the run."));
            // Its action was not carried out.
            if result.facts.is_empty() {
                return;
            }
        }
        let (step, fact) = (definition::of(result), result.facts.last().and_then(|id| self.evidence.fact(id)));
        let done = step.as_ref().zip(fact).map(|(step, fact)| Done { step, result, fact });
        if done.as_ref().and_then(|done| self.step(done)).is_none() {
            self.script.note(&localized!(
                "НЕЛЬЗЯ ПОВТОРИТЬ ВРУЧНУЮ: в прогоне и в проекте нет всего, что нужно для команды этого шага.",
                "NOT POSSIBLE BY HAND: the run and the project lack something that the command of this step needs."
            ));
        }
        if let Some(done) = done {
            self.capture(&done);
        }
    }

    /// Writes the commands of a step. None if that is not possible.
    fn step(&mut self, done: &Done<'_>) -> Option<()> {
        if let Some(seconds) = done.result.deadline.as_ref().filter(|_| done.step.during.is_some()) {
            self.script.run(format!("sleep {}", seconds.0.div_ceil(1000)));
            self.roles.may_have_changed();
        }
        self.find_targets(done);
        match &done.step.action {
            StepAction::Sql(sql) => self.sql(sql, done),
            StepAction::Http(http) => self.http(http, done),
            StepAction::Dcs(_) => self.key(done),
            StepAction::Haproxy(_) => self.statistics(done),
            StepAction::Cluster(_) | StepAction::Wait(_) => self.cluster(done),
            StepAction::EntryPoints(_) => {
                let tested = done.fact.result::<EntryPointsResult>()?.tested;
                self.on_each(tested.iter().map(|point| &point.name), EntryPointsStep::QUERY)
            }
            StepAction::Setting(setting) => {
                let found = done.fact.result::<SettingResult>()?.found;
                self.on_each(found.iter().map(|setting| &setting.node), &setting.statement())
            }
            StepAction::Roles(_) => self.roles_step(done),
            StepAction::Exec(exec) => self.exec(exec, done),
            StepAction::Edit(edit) => self.edit(edit, done),
            StepAction::Logs(logs) => self.logs(logs, done),
            StepAction::Fault(fault) => self.fault_step(fault, done),
            StepAction::Operate(operate) => self.operate(operate, done),
            StepAction::Chaos(_) => self.chaos(done),
            StepAction::Workload(WorkloadStep::Start(start)) => self.start_clients(start, done),
            StepAction::Workload(WorkloadStep::Stop(name)) => {
                self.stop_commands(name).or_else(|| self.stop_clients(name, done))
            }
            #[allow(unreachable_patterns, reason = "a new kind of step needs no commands")]
            other => {
                let kind = other.kind();
                self.script.note(&localized!(
                    "НЕЛЬЗЯ ПОВТОРИТЬ ВРУЧНУЮ: у labrun нет команды для шага `{kind}`.",
                    "NOT POSSIBLE BY HAND: labrun has no command for the step `{kind}`."
                ));
                Some(())
            }
        }
    }

    /// Keeps the values that a step captures.
    fn capture(&mut self, done: &Done<'_>) {
        let result = self.with_host_names(done.fact);
        for (name, expression) in &done.step.capture {
            let word = match &done.step.action {
                StepAction::Sql(sql) if sql.sessions.is_some() => None,
                StepAction::Sql(_) | StepAction::Exec(_) => {
                    Expressions { values: &self.values, result: &result }.word(expression)
                }
                // A repetition can have more failovers than the run, or fewer.
                _ if expression.trim() == "cluster.timeline" => self.timeline(done),
                _ => None,
            };
            let fixed: &[&str] = match &done.step.action {
                // The project has the same dynamic configuration as the run.
                StepAction::Http(http) if http.path == "/config" => &["node", "body", "json"],
                _ => &["node", "member", "to", "role", "roles", "role_of", "cluster", "proxy"],
            };
            let is_fixed = expression.trim() != "cluster.timeline" && self.values.is_fixed(expression, &result, fixed);
            let origin = match word.filter(|_| is_variable_name(name)) {
                _ if is_fixed => Origin::Fixed,
                Some(word) => {
                    self.script.assign(name, &word);
                    Origin::Variable
                }
                None => Origin::Unknown,
            };
            self.values.set(name, origin, self.values.recorded(expression, &result));
        }
    }

    /// A step's result, with the members' addresses in the project.
    fn with_host_names(&self, fact: &Fact) -> Value {
        let Some(mut result) = fact.cluster() else { return fact.value.clone() };
        for member in &mut result.cluster.members {
            if let Some(node) = self.nodes.get(&member.node) {
                member.connect = Some(format!("{}:{}", node.name, node.service.ports().0));
            }
        }
        // Only the members are replaced, so that a field which the run lacks stays unknown.
        let mut value = fact.value.clone();
        value["cluster"]["members"] = json!(result.cluster.members);
        value
    }

    /// Fills the templates in a value, and masks the secrets in it.
    fn fill(&mut self, template: &Value) -> Option<Value> {
        let mut filled = self.values.fill(template)?;
        if !filled.to_replace.is_empty() {
            let names = filled.to_replace.into_iter().collect::<Vec<_>>().join(", ");
            self.script.note(&localized!(
                "В команде стоят значения из прогона ({names}). Замените их своими.",
                "The command has values of the run ({names}). Replace them with your own."
            ));
        }
        redact::mask_texts(&mut filled.value, &self.secrets);
        Some(filled.value)
    }

    /// The same for a text.
    fn text(&mut self, template: &str) -> Option<String> {
        Some(match self.fill(&template.into())? {
            Value::String(text) => text,
            other => other.to_string(),
        })
    }
}
