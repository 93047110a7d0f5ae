//! What a check does not ask about, but its reader must know: services that have ended, and workloads without a success.

use serde_json::json;

use super::ActiveRun;
use crate::Observation;
use crate::steps::service_ends::ServiceWatch;
use labrun_lab::model::StepAction;
use labrun_lab::{Check, Text, text};
use labrun_record::application::Ending;
use labrun_record::{Source, texts};

/// Begins to watch the services, unless a step of the check reports their ends itself.
pub(super) async fn watch_services(check: &Check, run: &ActiveRun<'_>) -> ServiceWatch {
    if check.check.steps.iter().any(|step| matches!(step.action, StepAction::Application(_))) {
        return ServiceWatch::default();
    }
    ServiceWatch::begin(run.world, &run.faults).await
}

/// Records a fact for each service that has ended during the check with the scope `name`.
pub(super) async fn record_endings(services: &ServiceWatch, name: &str, run: &ActiveRun<'_>) {
    for ending in services.endings(run.world).await {
        let observation = Observation {
            node: Some(ending.node.clone()),
            role: None,
            source: Source::Step { action: Ending::ACTION.to_owned(), command: None },
            output: ending.text().en().to_owned(),
            value: json!(ending),
        };
        run.recorder.observed(&format!("{name}/{}", Ending::ACTION), run.recorder.now_ms(), observation);
    }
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
