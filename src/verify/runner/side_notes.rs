//! What the steps of a check do not ask about: services that have ended, and workloads without a success.

use serde_json::json;

use super::ActiveRun;
use super::check::CheckRun;
use crate::steps::service_ends::ServiceWatch;
use crate::{Observation, TypedResult};
use labrun_deploy::BackendKind;
use labrun_lab::model::{StepAction, Topology};
use labrun_lab::results::ExecResult;
use labrun_lab::{Check, Text, text};
use labrun_record::application::Ending;
use labrun_record::assessment::{Assessment, Finding, Waiver};
use labrun_record::{Fact, Source, texts};

/// Begins to watch the services, unless a step of the check reports their ends itself.
pub(super) async fn watch_services(check: &Check, run: &ActiveRun<'_>) -> ServiceWatch {
    if check.check.steps.iter().any(|step| matches!(step.action, StepAction::Application(_))) {
        return ServiceWatch::default();
    }
    ServiceWatch::begin(run.world, &run.faults).await
}

impl CheckRun<'_> {
    /// Records a fact for each service that has ended by itself during the check, and assesses these ends.
    pub(super) async fn assess_endings(&self, services: &ServiceWatch) -> Assessment {
        let mut assessment = Assessment::default();
        for ending in services.endings(self.run.world).await {
            self.record_ending(&ending);

            let check = &self.check.id;
            let node = &ending.node;
            let seen = text!("во время проверки `{check}` {}", "during the check `{check}`, {}", ending.text());
            if !self.claims_that_it_runs(node) {
                assessment.add_outside_claim(seen);
                continue;
            }

            let line = format!("accept_ends: [{node}]");
            let is_accepted = self.run.lab.get().lab.file.accept_ends.contains(node);
            let waiver = if is_accepted { Waiver::Given(line) } else { Waiver::Possible(line) };
            let repair = text!(
                "его снова запустил только labrun; причину покажет `labrun logs {node}`",
                "only labrun has started it again; `labrun logs {node}` shows the cause"
            );
            assessment.add_finding(Finding { seen, repair: Some(repair), waiver });
        }
        assessment
    }

    fn record_ending(&self, ending: &Ending) {
        let observation = Observation {
            node: Some(ending.node.clone()),
            role: None,
            source: Source::Step { action: Ending::ACTION.to_owned(), command: None },
            output: ending.text().en().to_owned(),
            value: json!(ending),
            typed: TypedResult::Other,
        };
        let recorder = &self.run.recorder;
        recorder.observed(&format!("{}/{}", self.name, Ending::ACTION), recorder.now_ms(), observation);
    }

    /// Whether the check's requests depend on the service, so that they succeed only because labrun restarts it.
    fn claims_that_it_runs(&self, service: &str) -> bool {
        // A project has its own restart policy, which is a part of what is tested. It can also have jobs that must end.
        if self.run.partial_credit || self.run.world.deployment().kind() == BackendKind::Attached {
            return false;
        }

        let scope = format!("{}/", self.name);
        let mut facts = self.run.recorder.facts();
        facts.retain(|fact| fact.scope.starts_with(&scope));
        if facts.iter().any(|fact| may_end_on_purpose(fact, service)) {
            return false;
        }

        let lab = self.run.lab.get();
        let requests = facts.iter().filter(|fact| matches!(fact.source, Source::Http { .. } | Source::Workload { .. }));
        let asked = requests.filter_map(|fact| fact.node.as_deref()).collect();
        with_needed_nodes(asked, &lab.lab.file.topology).contains(&service)
    }
}

/// labrun does not know what a command or an edit is meant to do.
fn may_end_on_purpose(fact: &Fact, service: &str) -> bool {
    let is_on_service = fact.node.as_deref() == Some(service);
    match fact.source {
        Source::Exec { .. } => {
            is_on_service || fact.result::<ExecResult>().is_some_and(|exec| exec.to.as_deref() == Some(service))
        }
        Source::Edit { .. } => is_on_service,
        _ => false,
    }
}

fn with_needed_nodes<'a>(mut pending: Vec<&'a str>, topology: &'a Topology) -> Vec<&'a str> {
    let mut all = Vec::new();
    while let Some(name) = pending.pop() {
        if !all.contains(&name) {
            all.push(name);
            pending.extend(topology.nodes.get(name).into_iter().flat_map(|node| node.needs()).map(String::as_str));
        }
    }
    all
}

/// The reason why the check with the scope `name` did not pass, with the errors of its workloads that had no success.
pub(super) fn with_workload_errors(mut reason: Text, name: &str, run: &ActiveRun<'_>) -> Text {
    for (workload, error) in run.workloads.errors_without_success(name) {
        let error = run.recorder.masked(error.replace(char::is_control, " "));
        let quote = text!(
            "у нагрузки `{workload}` не было ни одного успеха, самая частая ошибка: «{error}»",
            "the workload `{workload}` had no success, and mostly got “{error}”"
        );
        reason = texts::and(reason, "; ", &quote);
    }
    reason
}
