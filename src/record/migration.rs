//! Brings a stored run of an earlier version into today's form. `read_run` calls it, so no other code knows the old forms.

use std::sync::Arc;

use serde_json::Value;

use crate::{CheckResult, Fact, Run, Source};
use labrun_lab::model::named_steps;
use labrun_lab::results::survival;

/// Adds what the version that stored the run did not know. A run of today stays as it is.
pub fn to_current_form(run: &mut Run) {
    mark_assumed_settings(run);
    for check in run.parts.iter_mut().flat_map(|part| &mut part.checks) {
        borrow_definitions(check);
    }
    for fact in &mut run.facts {
        add_cases(fact);
        mark_needless_start(fact);
    }
}

/// The first versions, which also stored no definitions, stored labrun's defaults as the settings of a cluster without files.
fn mark_assumed_settings(run: &mut Run) {
    let mut steps = run.parts.iter().flat_map(|part| &part.checks).flat_map(|check| &check.steps);
    let has_definitions = steps.any(|step| step.definition.is_some());
    let has_files = run.backend != "attached" || !run.project.is_empty();
    if has_definitions || has_files || !run.timing.assumed.is_empty() {
        return;
    }

    run.timing.assumed = ["inter", "fall", "rise", "timeout check"].map(str::to_owned).to_vec();
    run.timing.other.clear();
}

/// A step without a definition borrows the one with the same name and action from the included check.
fn borrow_definitions(check: &mut CheckResult) {
    if check.steps.iter().all(|step| step.definition.is_some()) {
        return;
    }
    let Some(included) = labrun_lab::included_check(&check.uses) else { return };
    let included = labrun_lab::check_as_run(&Arc::new(included), &check.params);

    for step in check.steps.iter_mut().filter(|step| step.definition.is_none()) {
        let mut all = named_steps(&included.steps, "").chain(named_steps(&included.finally, "finally-"));
        let same = all.find(|(other, id)| *id == step.id && other.action.kind() == step.action);
        step.borrowed_definition = same.map(|(same, _)| Box::new(same.clone()));
    }
}

/// The step `survival` once tried one case for each loss, and stored only `losses`.
fn add_cases(fact: &mut Fact) {
    if !matches!(&fact.source, Source::Step { action, .. } if action == survival::ACTION) {
        return;
    }
    let Value::Object(result) = &mut fact.value else { return };
    let has_cases = result.get("cases").and_then(Value::as_array).is_some_and(|cases| !cases.is_empty());
    if !has_cases && let Some(losses) = result.get("losses").cloned() {
        result.insert("cases".to_owned(), losses);
    }
}

/// Up to 0.5.0, only the output of a `start` said that it had found its nodes running.
fn mark_needless_start(fact: &mut Fact) {
    if matches!(fact.source, Source::Fault { .. })
        && fact.output.ends_with("it was already running")
        && let Value::Object(result) = &mut fact.value
    {
        result.insert("was_running".to_owned(), Value::Bool(true));
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    fn fact_of(action: &str, value: Value) -> Fact {
        Fact {
            id: String::new(),
            scope: String::new(),
            at_ms: 0,
            took_ms: 0,
            node: None,
            role: None,
            source: Source::Step { action: action.to_owned(), command: None },
            output: String::new(),
            value,
            transcript: None,
        }
    }

    fn migrated(action: &str, value: Value) -> Value {
        let mut fact = fact_of(action, value);
        add_cases(&mut fact);
        fact.value
    }

    #[test]
    fn the_losses_of_an_old_survival_are_its_cases() {
        assert_eq!(migrated(survival::ACTION, json!({"losses": [1]}))["cases"], json!([1]));
        assert_eq!(migrated(survival::ACTION, json!({"losses": [1], "cases": [2, 3]}))["cases"], json!([2, 3]));
        assert_eq!(migrated("clients", json!({"losses": [1]})), json!({"losses": [1]}));
    }

    #[test]
    fn an_old_start_says_in_its_output_that_it_was_needless() {
        for (output, was_running) in [("start a: it was already running", true), ("start a: took effect", false)] {
            let source = Source::Fault { fault: "start".to_owned(), command: String::new() };
            let mut fact = Fact { source, output: output.to_owned(), ..fact_of("", json!({})) };
            mark_needless_start(&mut fact);
            assert_eq!(fact.fault().unwrap().was_running, was_running);
        }
    }
}
