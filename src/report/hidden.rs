//! The run as students see it: without the steps, expressions and facts of checks that they do not have.

use std::borrow::Cow;

use labrun_lab::model::Text;
use labrun_lab::text;
use labrun_record::{CheckResult, Run, Verdict};

/// The run without the details of hidden checks. Their titles, verdicts, points and hints remain.
pub fn for_students(run: &Run) -> Cow<'_, Run> {
    if run.checks_from.is_none() {
        return Cow::Borrowed(run);
    }
    let mut run = run.clone();
    run.templates = None;
    let mut scopes = Vec::new();
    for part in &mut run.parts {
        for check in part.checks.iter_mut().filter(|check| check.hidden) {
            let reason = reason(check);
            if part.reason == check.reason {
                part.reason.clone_from(&reason);
            }
            (check.reason, check.diagnosis) = (reason, None);
            check.params.clear();
            check.captures.clear();
            check.steps.clear();
            check.notes.iter_mut().for_each(Vec::clear);
            scopes.push(format!("{}/{}/", part.id, check.id));
        }
    }
    run.facts.retain(|fact| !scopes.iter().any(|scope| fact.scope.starts_with(scope)));
    let facts = &run.facts;
    run.outages.retain(|outage| facts.iter().any(|fact| fact.id == outage.fact));
    for question in &mut run.lab.questions {
        question.accept.clear();
        question.matches = None;
    }
    Cow::Owned(run)
}

/// Why a check did not pass, in the words of its author: the hint or the title of the step.
fn reason(check: &CheckResult) -> Option<Text> {
    let is_harmless = matches!(check.verdict, Verdict::Pass | Verdict::Skipped | Verdict::InfraError);
    if is_harmless {
        return check.reason.clone();
    }
    let failed = check.steps.iter().find(|step| step.verdict != Verdict::Pass);
    let hint = failed.and_then(|step| step.hint.clone());
    let title = || failed.map(|step| step.title.clone()).filter(|title| *title != Text::default());
    Some(hint.or_else(title).unwrap_or_else(|| text!("проверка не пройдена", "the check did not pass")))
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::outputs::example;

    #[test]
    fn nothing_of_a_hidden_check_is_left_but_its_authors_words() {
        let mut run = example::run();
        run.checks_from = Some("instructor".to_owned());
        let secret = Text::Same("expected `secret == 1`, but secret = 2".to_owned());
        let part = &mut run.parts[1];
        part.reason = Some(secret.clone());
        let check = &mut part.checks[0];
        (check.hidden, check.reason) = (true, Some(secret.clone()));
        let diagnosis = json!({"summary": "secret", "quotes": [], "places": [], "origin": "node"});
        check.diagnosis = serde_json::from_value(diagnosis).expect("a diagnosis");
        check.params.insert("table".to_owned(), json!("secret"));
        check.captures.insert("x".to_owned(), json!("secret"));
        let step = json!({
            "id": "look", "title": "The rows are there", "action": "sql", "verdict": "fail", "reason": labrun_lab::Bilingual(&secret),
            "hint": "look at the log", "deadline": null, "facts": ["F1"], "span_ms": [0, 1],
        });
        check.steps = vec![serde_json::from_value(step).expect("a step")];
        let fact = json!({
            "id": "F1", "scope": format!("{}/{}/look", part.id, check.id), "at_ms": 0, "took_ms": 1, "node": null,
            "role": null, "source": {"kind": "cluster"}, "output": "secret", "value": {},
        });
        run.facts = vec![serde_json::from_value(fact).expect("a fact")];
        let shown = for_students(&run);
        let text = serde_json::to_string(&*shown).expect("JSON");
        assert!(!text.contains("secret"), "{text}");
        assert_eq!(shown.parts[1].reason, Some(Text::Same("look at the log".to_owned())));
        assert_eq!((shown.parts[1].checks[0].verdict, shown.parts[1].checks[0].points), (Verdict::Fail, (0, 1)));
        assert_eq!(shown.parts[2].reason, run.parts[2].reason, "other checks are complete");
    }
}
