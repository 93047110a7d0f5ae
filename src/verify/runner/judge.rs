//! Decides the verdict of an attempt of a step. A pure function of the attempt, the step and the values for expressions.

use indexmap::IndexMap;
use serde_json::Value;

use super::outcome::answer_of;
use crate::Trouble;
use crate::TypedResult;
use crate::attempt::{ActionResult, Attempt, Reply};
use crate::conditions::{self, Assertion, Clause, UnmetCondition, first_unmet};
use crate::scope::Scope;
use labrun_lab::expr;
use labrun_lab::model::{Lang, Step, StepAction, Text, WorkloadStep};
use labrun_record::{Verdict, texts};

/// The result of an attempt.
#[derive(Debug, Clone, PartialEq)]
pub struct Ruling {
    /// The verdict.
    pub verdict: Verdict,
    /// The reason, unless it passed.
    pub reason: Option<Text>,
    /// Whether the reason is only an expression with its values, which says less than a hint.
    pub is_expression: bool,
    /// The step's hint.
    pub hint: Option<Text>,
    /// The expression that decided against it, with its values.
    pub condition: Option<Text>,
    /// A short reason, shown while the step is waiting.
    pub words: Text,
    /// The captured values, as far as they exist.
    pub captures: IndexMap<String, Value>,
    /// The expression that decided against it, as it is written.
    pub expression: Option<String>,
}

/// Decides the verdict of an attempt of `step`. `workload` contains the counts of the workloads.
pub fn rule(step: &Step, attempt: &Attempt, scope: &Scope, workload: &Value) -> Ruling {
    let mut captures = IndexMap::new();
    let judged = weigh(step, attempt, scope, workload, &mut captures);
    let Err(Objection { verdict, reason, words, condition }) = judged else {
        return Ruling {
            verdict: Verdict::Pass,
            reason: None,
            is_expression: false,
            hint: None,
            condition: None,
            words: Text::default(),
            captures,
            expression: None,
        };
    };
    let is_expression = verdict == Verdict::Fail && condition.as_ref().is_some_and(|it| it.evidence.is_none());
    let for_students = condition.as_ref().and_then(|it| it.for_students.clone()).filter(|_| scope.is_graded);
    let expression = condition.as_ref().map(|it| it.expression.clone());
    let (words, condition) = condition.map_or((words, None), |it| (it.waiting, it.evidence));
    let (reason, condition) = for_students.map_or((reason, condition), |reason| (texts::unproved(reason), None));
    let hint = hint(step, attempt, scope, workload, &captures);
    Ruling { verdict, reason: Some(reason), is_expression, hint, condition, words, captures, expression }
}

/// The places in [`Step::assertions`] of all that an answer has violated. A node that does not answer violates none.
pub fn violated(step: &Step, attempt: &Attempt, scope: &Scope, workload: &Value) -> Vec<usize> {
    let Ok(seen) = attempt else { return Vec::new() };
    let result = &seen.observation.value;
    if seen.caveat.is_some() || seen.reply == Reply::Silence {
        return Vec::new();
    }
    let mut captures = IndexMap::new();
    capture(step, seen, scope, workload, &mut captures);
    let context = own_context(step, scope, &captures, workload, result);
    let own = step.expect.len() + step.never.len();
    let assertions = step.assertions();
    // `expect_body` is a pattern and no expression. It comes last.
    let has_pattern = matches!(&step.action, StepAction::Http(http) if http.expect_body.is_some());
    let place_of_pattern = has_pattern.then(|| assertions.len() - 1);
    let is_violated = |(place, expression): &(usize, String)| {
        if Some(*place) == place_of_pattern {
            let TypedResult::Response(response) = &seen.observation.typed else { return false };
            return seen.unmet.is_some() && response.status.is_some_and(|status| status < 400);
        }
        let clause = if (step.expect.len()..own).contains(place) { Clause::Never } else { Clause::Expect };
        // After an error, the fields that the step's own conditions read are empty.
        let is_readable = seen.unmet.is_none() || *place >= own;
        let condition = expression.as_str().into();
        let assertion = Assertion::of(clause, &condition, "").about(answer_of(step, seen, scope));
        is_readable && conditions::is_violated(&assertion, &context)
    };
    assertions.into_iter().enumerate().filter(is_violated).map(|(place, _)| place).collect()
}

/// Why an attempt does not pass.
struct Objection {
    verdict: Verdict,
    reason: Text,
    /// The reason without the words that say what it means for the verdict.
    words: Text,
    condition: Option<Box<UnmetCondition>>,
}

impl Objection {
    fn new(verdict: Verdict, words: Text) -> Objection {
        let reason = if verdict == Verdict::Inconclusive { texts::unproved(words.clone()) } else { words.clone() };
        Objection { verdict, reason, words, condition: None }
    }

    /// `verdict` applies if the condition has a value.
    fn of(condition: UnmetCondition, verdict: Verdict) -> Objection {
        let verdict = if condition.is_unknown { Verdict::Inconclusive } else { verdict };
        let objection = Objection::new(verdict, condition.reason.clone());
        Objection { condition: Some(Box::new(condition)), ..objection }
    }
}

fn weigh(
    step: &Step,
    attempt: &Attempt,
    scope: &Scope,
    workload: &Value,
    captures: &mut IndexMap<String, Value>,
) -> Result<(), Objection> {
    // A step with requirements but no expectations is only a precondition, so it cannot fail.
    let is_precondition = !step.require.is_empty() && !step.expects_something();
    let if_unmet = if is_precondition { Verdict::Inconclusive } else { Verdict::Fail };
    let seen = attempt.as_ref().map_err(|trouble| match trouble {
        Trouble::NotThere(words) => Objection::new(if_unmet, words.clone()),
        Trouble::Absent(words) => Objection::new(Verdict::Fail, words.clone()),
        Trouble::NoValue(words) | Trouble::Unsupported(words) => Objection::new(Verdict::Inconclusive, Text::of(words)),
        Trouble::Infra(words) => Objection::new(Verdict::InfraError, texts::infra(words)),
    })?;
    let not_captured = capture(step, seen, scope, workload, captures);
    if let Some(unmet) = &seen.unmet {
        let verdict = if unmet.is_undefined { Verdict::Inconclusive } else { if_unmet };
        return Err(Objection {
            condition: unmet.condition.clone().map(Box::new),
            ..Objection::new(verdict, unmet.text())
        });
    }
    let context = own_context(step, scope, captures, workload, &seen.observation.value);
    for (clause, conditions, verdict) in [
        (Clause::Require, &step.require, Verdict::Inconclusive),
        (Clause::Expect, &step.expect, Verdict::Fail),
        (Clause::Never, &step.never, Verdict::Fail),
    ] {
        let answer = answer_of(step, seen, scope);
        let assertions = conditions.iter().map(|it| Assertion::of(clause, it, step.action.kind()).about(answer));
        if let Some(unmet) = first_unmet(assertions, &context) {
            // A false condition says more about the system than the missing captured value that it causes.
            return Err(Objection::of(not_captured.filter(|_| unmet.is_unknown).unwrap_or(unmet), verdict));
        }
    }
    not_captured.map_or(Ok(()), |missing| Err(Objection::of(missing, if_unmet)))
}

/// Captures all values that exist, and returns the error of the first one that does not.
fn capture(
    step: &Step,
    seen: &ActionResult,
    scope: &Scope,
    workload: &Value,
    captures: &mut IndexMap<String, Value>,
) -> Option<UnmetCondition> {
    let (result, answer, mut failed) = (&seen.observation.value, answer_of(step, seen, scope), None);
    for (name, expression) in &step.capture {
        let context = context(scope, captures, workload, result);
        match conditions::value(expression, &context) {
            Ok(value) => {
                captures.insert(name.clone(), value);
            }
            Err(_) => failed = failed.or_else(|| Some(conditions::not_captured(name, expression, &context, answer))),
        }
    }
    failed
}

/// The context of a step's expressions, which already includes its captured values.
fn context(scope: &Scope, captures: &IndexMap<String, Value>, workload: &Value, result: &Value) -> Value {
    let mut scope = scope.clone();
    scope.captures.extend(captures.clone());
    scope.with_result(workload, result)
}

/// The same for the step's conditions. If a value could not be captured, they must not use one that an earlier step
/// captured with the same name.
fn own_context(
    step: &Step,
    scope: &Scope,
    captures: &IndexMap<String, Value>,
    workload: &Value,
    result: &Value,
) -> Value {
    let mut scope = scope.clone();
    scope.captures.retain(|name, _| !step.capture.contains_key(name));
    context(&scope, captures, workload, result)
}

/// The step's hint; left out if it is empty, or one of its values does not exist.
fn hint(
    step: &Step,
    attempt: &Attempt,
    scope: &Scope,
    workload: &Value,
    captures: &IndexMap<String, Value>,
) -> Option<Text> {
    let hint = step.hint.as_ref()?;
    // Without statistics, the lists of servers are empty, which a hint would present as HAProxy's answer.
    let is_unanswered = attempt.as_ref().is_ok_and(|seen| seen.unmet.is_some());
    let lacks_statistics = matches!(step.action, StepAction::Haproxy(_)) && is_unanswered;
    let nothing = Value::Object(serde_json::Map::new());
    let result = attempt.as_ref().ok().filter(|_| !lacks_statistics).map_or(&nothing, |seen| &seen.observation.value);
    let context = context(scope, captures, workload, result);
    let rendered = |lang| expr::message(hint.get(lang), &context).ok().filter(|text| !text.trim().is_empty());
    Some(Text::new(rendered(Lang::Ru)?, rendered(Lang::En)?))
}

/// The name of the workload that the step evaluates, if any.
pub fn judged_workload(step: &Step) -> Option<&str> {
    match &step.action {
        StepAction::Workload(WorkloadStep::Stop(name)) => Some(name),
        _ => None,
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use labrun_lab::results::Truncation;

    use super::*;
    use crate::Observation;
    use crate::conditions::truncated;
    use labrun_record::Source;

    fn step(more: Value) -> Step {
        let mut step = json!({"cluster": {}});
        step.as_object_mut().unwrap().extend(more.as_object().unwrap().clone());
        serde_json::from_value(step).unwrap()
    }

    fn seen(value: Value, unmet: Option<&str>) -> Attempt {
        let observation = Observation {
            node: None,
            role: None,
            source: Source::Cluster,
            output: String::new(),
            value,
            typed: TypedResult::Other,
        };
        Ok(ActionResult {
            reply: Default::default(),
            answer: None,
            caveat: None,
            observation,
            unmet: unmet.map(|words| Text::of(words).into()),
        })
    }

    fn ruled(step: &Step, attempt: &Attempt) -> (Verdict, String) {
        let ruling = rule(step, attempt, &Scope::default(), &json!({}));
        (ruling.verdict, ruling.reason.map(|text| text.get(Lang::En).to_owned()).unwrap_or_default())
    }

    fn hinted(step: &Step, attempt: &Attempt) -> Option<String> {
        let hint = rule(step, attempt, &Scope::default(), &json!({})).hint;
        hint.map(|hint| hint.get(Lang::En).to_owned())
    }

    #[test]
    fn an_unmet_expectation_fails_with_the_observed_value() {
        let step =
            step(json!({"expect": ["count == 3"], "hint": {"ru": "мало: {{ count }}", "en": "few: {{ count }}"}}));
        assert_eq!(ruled(&step, &seen(json!({"count": 3}), None)).0, Verdict::Pass);
        assert_eq!(
            ruled(&step, &seen(json!({"count": 2}), None)),
            (Verdict::Fail, "expected `count == 3`, but count = 2".to_owned())
        );
        assert_eq!(hinted(&step, &seen(json!({"count": 2}), None)).as_deref(), Some("few: 2"));
        assert_eq!(hinted(&step, &seen(json!({"count": 3}), None)), None);
        let conditional = Step { hint: Some(Text::Same("{% if count %}few{% endif %}".into())), ..step };
        assert_eq!(hinted(&conditional, &seen(json!({"count": 0}), None)), None);
    }

    #[test]
    fn an_unmet_requirement_precedes_expectations_and_is_inconclusive() {
        let step = step(json!({"require": ["alive == 2"], "expect": ["up == 1"]}));
        let (verdict, reason) = ruled(&step, &seen(json!({"alive": 1, "up": 1}), None));
        assert_eq!(verdict, Verdict::Inconclusive);
        assert!(reason.contains("`alive == 2` is required, but alive = 1"), "{reason}");
        assert_eq!(ruled(&step, &seen(json!({"alive": 2, "up": 2}), None)).0, Verdict::Fail);
    }

    #[test]
    fn an_expression_without_a_value_never_passes_and_never_fails() {
        let (verdict, reason) = ruled(&step(json!({"expect": ["missing == 1"]})), &seen(json!({}), None));
        assert_eq!(verdict, Verdict::Inconclusive, "{reason}");
        let capturing = step(json!({"capture": {"x": "missing"}, "expect": ["true"]}));
        assert_eq!(ruled(&capturing, &seen(json!({}), None)).0, Verdict::Inconclusive);
    }

    #[test]
    fn in_grading_a_response_without_an_expected_field_is_wrong_and_gets_no_advice() {
        let graded = |mut step: Value, reply| {
            step["http"] = json!({"on": "app", "path": "/"});
            let step = serde_json::from_value(step).unwrap();
            let seen = seen(json!({"json": {"health": "ok"}}), None).map(|seen| ActionResult { reply, ..seen });
            let scope = Scope { is_graded: true, ..Scope::default() };
            let ruling = rule(&step, &seen, &scope, &json!({}));
            assert!(!ruling.reason.unwrap().en().contains("is defined"));
            (ruling.verdict, violated(&step, &seen, &scope, &json!({})).len())
        };
        let field = json!(["json.state == 'ok'"]);
        assert_eq!(graded(json!({"expect": field}), Reply::Answer), (Verdict::Fail, 1));
        assert_eq!(graded(json!({"capture": {"id": "json.id"}}), Reply::Answer), (Verdict::Fail, 0));
        assert_eq!(graded(json!({"expect": field}), Reply::Silence), (Verdict::Inconclusive, 0));
        assert_eq!(graded(json!({"require": field}), Reply::Answer), (Verdict::Inconclusive, 0));
        assert_eq!(graded(json!({"expect": ["json.debug != 1"]}), Reply::Answer), (Verdict::Inconclusive, 0));
    }

    #[test]
    fn a_count_comes_with_what_was_counted_and_a_forbidden_text_with_its_line() {
        let count = step(
            json!({"expect": [{"holds": "members | selectattr('primary') | list | length == 1", "en": "one primary"}]}),
        );
        let members = json!({"members": [{"node": "a", "primary": false}, {"node": "b", "primary": false}]});
        assert_eq!(ruled(&count, &seen(members, None)).1, "expected: one primary; observed: 0 (none of a, b)");
        let output = json!({"stdout": format!("{}\nCOLOUR=green\nB=2", "A=1\n".repeat(100))});
        let reason = ruled(&step(json!({"expect": ["'COLOUR' not in stdout"]})), &seen(output, None)).1;
        assert!(reason.ends_with("stdout = \"… COLOUR=green …\""), "{reason}");
    }

    #[test]
    fn a_missing_captured_value_does_not_hide_unmet_conditions() {
        let nobody = seen(json!({"leader": null, "rows": []}), None);
        let asked = json!({"capture": {"first": "rows[0].id"}, "require": ["leader == 'a'"], "expect": ["first == 1"]});
        let (verdict, reason) = ruled(&step(asked), &nobody);
        assert_eq!(verdict, Verdict::Inconclusive);
        assert!(reason.contains("`leader == 'a'` is required"), "{reason}");
        let asked = json!({"capture": {"first": "rows[0].id"}, "expect": ["rows | length == 1"]});
        let (verdict, reason) = ruled(&step(asked), &nobody);
        assert_eq!(verdict, Verdict::Fail, "{reason}");
        assert!(reason.contains("expected `rows | length == 1`"), "{reason}");
    }

    #[test]
    fn a_requirement_with_a_missing_captured_value_reports_it() {
        let asked = json!({"capture": {"first": "rows[0].id"}, "require": ["first == 1", "alive == 2"]});
        let one_alive = seen(json!({"rows": [], "alive": 1}), None);
        assert!(
            ruled(&step(asked.clone()), &one_alive).1.contains("`alive == 2` is required"),
            "an unmet requirement comes first"
        );
        let (verdict, reason) = ruled(&step(asked), &seen(json!({"rows": [], "alive": 2}), None));
        assert_eq!(verdict, Verdict::Inconclusive);
        assert!(reason.contains("the value `first` is not known"), "{reason}");
    }

    #[test]
    fn a_missing_value_is_not_replaced_by_an_earlier_one_with_the_same_name() {
        let scope = Scope { captures: IndexMap::from([("first".to_owned(), json!(7))]), ..Scope::default() };
        let asked = step(json!({"capture": {"first": "rows[0].id"}, "expect": ["first == 1"]}));
        let ruling = rule(&asked, &seen(json!({"rows": []}), None), &scope, &json!({}));
        assert_eq!(ruling.verdict, Verdict::Inconclusive, "{:?}", ruling.reason);
    }

    #[test]
    fn an_unexpected_result_of_the_action_precedes_expressions() {
        let fails = step(json!({"expect": ["true"]}));
        assert_eq!(ruled(&fails, &seen(json!({}), Some("connection refused"))).0, Verdict::Fail);
        let precondition = step(json!({"require": ["true"]}));
        assert_eq!(ruled(&precondition, &seen(json!({}), Some("connection refused"))).0, Verdict::Inconclusive);
        let act_only = step(json!({}));
        assert_eq!(ruled(&act_only, &seen(json!({}), Some("connection refused"))).0, Verdict::Fail);
    }

    #[test]
    fn each_kind_of_error_has_its_verdict() {
        let step = step(json!({"expect": ["true"]}));
        let not_there = Err(Trouble::NotThere(Text::of("no node holds the leader key")));
        assert_eq!(ruled(&step, &not_there), (Verdict::Fail, "no node holds the leader key".to_owned()));
        assert_eq!(ruled(&step, &Err(Trouble::Infra("disk full".into()))).0, Verdict::InfraError);
        assert_eq!(ruled(&step, &Err(Trouble::NoValue("`x`".into()))).0, Verdict::Inconclusive);
    }

    #[test]
    fn captured_values_are_available_in_their_own_step_and_after_a_failure() {
        let step = step(json!({"capture": {"twice": "count * 2"}, "expect": ["twice == 7"]}));
        let ruling = rule(&step, &seen(json!({"count": 3}), None), &Scope::default(), &json!({}));
        assert_eq!((ruling.verdict, &ruling.captures["twice"]), (Verdict::Fail, &json!(6)));
    }

    #[test]
    fn an_expression_that_needs_a_truncated_part_is_inconclusive() {
        let result = json!({"rows": [[1], [2]], "count": 9});
        let part = Ok(ActionResult {
            reply: Default::default(),
            answer: None,
            caveat: None,
            unmet: None,
            observation: Observation {
                node: None,
                role: None,
                source: Source::Cluster,
                output: String::new(),
                value: truncated::note(result, "rows", Truncation::items(2, 9)),
                typed: TypedResult::Other,
            },
        });
        for expect in ["[3] not in rows", "[3] in rows"] {
            let (verdict, reason) = ruled(&step(json!({"expect": [expect]})), &part);
            assert_eq!(verdict, Verdict::Inconclusive, "{reason}");
            assert!(reason.contains("is truncated (2 of 9 items)"), "{reason}");
        }
        assert_eq!(ruled(&step(json!({"never": ["[3] in rows"]})), &part).0, Verdict::Inconclusive);
        assert_eq!(ruled(&step(json!({"capture": {"all": "rows"}})), &part).0, Verdict::Inconclusive);
        assert_eq!(ruled(&step(json!({"expect": ["rows | length == 9", "count == 9"]})), &part).0, Verdict::Pass);
        assert_eq!(ruled(&step(json!({"expect": ["rows | length == 2"]})), &part).0, Verdict::Fail);
        let (verdict, reason) = ruled(&step(json!({"expect": ["rows | sort == [[1], [2]]"]})), &part);
        assert!(verdict == Verdict::Fail && reason.ends_with("rows is 9 instead of 2"), "{reason}");
    }

    #[test]
    fn only_an_answer_violates_conditions_and_it_can_violate_several() {
        let step = step(json!({"expect": ["count == 1", "count > 1", "count == 3"], "never": ["count == 2"]}));
        let places = |value, unmet| violated(&step, &seen(value, unmet), &Scope::default(), &json!({}));
        assert_eq!(places(json!({"count": 2}), None), [0, 2, 3]);
        let refused = seen(json!({"count": 0}), None).map(|seen| ActionResult { reply: Reply::Silence, ..seen });
        assert_eq!(violated(&step, &refused, &Scope::default(), &json!({})), [0; 0]);
        assert_eq!(places(json!({"count": 0}), Some("exit code 1")), [0; 0]);
    }

    #[test]
    fn a_hint_that_cannot_be_rendered_is_left_out() {
        let step = step(json!({"expect": ["count == 1"], "hint": "see {{ missing }}"}));
        assert_eq!(ruled(&step, &seen(json!({"count": 2}), None)).1, "expected `count == 1`, but count = 2");
        assert_eq!(hinted(&step, &seen(json!({"count": 2}), None)), None);
    }

    #[test]
    fn only_a_step_with_an_expectation_proves_something() {
        assert!(!step(json!({"require": ["true"], "capture": {"a": "1"}})).expects_something());
        assert!(step(json!({"expect": ["true"]})).expects_something());
        let sql: Step =
            serde_json::from_value(json!({"sql": {"on": "replica", "run": "x", "expect_error": "25006"}})).unwrap();
        assert!(sql.expects_something());
    }

    #[test]
    fn a_hint_does_not_quote_statistics_that_were_not_read() {
        let step = json!({"haproxy": {}, "expect": ["up == ['a']"], "hint": "up: {{ up | join(', ') or 'none' }}"});
        let step = serde_json::from_value(step).unwrap();
        let hints = [None, Some("refused")].map(|unmet| hinted(&step, &seen(json!({"up": []}), unmet)));
        assert_eq!(hints, [Some("up: none".to_owned()), None]);
    }
}
