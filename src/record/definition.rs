//! The definitions of the steps of a run: what their checks asked for. Facts only say what was observed.

use serde::Deserialize;
use serde_json::Value;

use super::StepResult;
use labrun_lab::model::Step;

/// A step as a run stores it: without its texts, its unused keys and its passwords.
pub fn stored(step: &Step) -> Option<Value> {
    let mut step = step.clone();
    step.action.mask();
    for condition in step.require.iter_mut().chain(&mut step.expect).chain(&mut step.never) {
        *condition = condition.as_str().into();
    }
    let kind = step.action.kind();
    let Ok(Value::Object(mut keys)) = serde_json::to_value(step) else { return None };
    let is_unused = |value: &Value| match value {
        Value::Array(items) => items.is_empty(),
        Value::Object(keys) => keys.is_empty(),
        other => other.is_null(),
    };
    keys.retain(|key, value| {
        key == kind || !["id", "title", "hint", "credit"].contains(&key.as_str()) && !is_unused(value)
    });
    Some(Value::Object(keys))
}

/// The definition of a step: its own, or else the one that it has borrowed.
pub fn of(step: &StepResult) -> Option<Step> {
    match &step.definition {
        Some(definition) => Step::deserialize(definition).ok(),
        None => step.borrowed_definition.as_deref().cloned(),
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use labrun_lab::library::builtin_files;

    #[test]
    fn every_included_step_can_be_read_back() {
        for (path, _) in builtin_files("checks/").filter(|(path, _)| path.ends_with(".yaml")) {
            let file =
                labrun_lab::included_check(path.trim_start_matches("checks/").trim_end_matches(".yaml")).expect(path);
            for step in file.steps.iter().chain(&file.finally) {
                let read = Step::deserialize(stored(step).unwrap()).unwrap_or_else(|error| panic!("{path}: {error}"));
                assert_eq!(json!(read.action), json!(step.action), "{path}");
                assert_eq!(json!(read.expect), json!(step.expect.iter().map(|it| it.as_str()).collect::<Vec<_>>()));
                assert_eq!((&read.capture, read.within), (&step.capture, step.within));
            }
        }
    }

    #[test]
    fn passwords_are_not_stored() {
        let step = json!({"edit": {"on": "leader", "set": {"etcd3": {"username": "anna", "password": "hunter2"}}}});
        let text = stored(&Step::deserialize(step).unwrap()).unwrap().to_string();
        assert!(text.contains("anna") && !text.contains("hunter2"), "{text}");
    }
}
