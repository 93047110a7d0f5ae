//! Sends one request to an agent's REST API.

use std::collections::BTreeSet;
use std::time::Duration;

use serde_json::{Map, Value, json};

use super::http::{admitted, output, response_of, unmet, url};
use super::target::{self, Target};
use super::{ActionResult, Attempt, CheckEnv, Reply, Trouble, bounded};
use crate::terminal::one_line;
use crate::{Observation, TypedResult};
use labrun_lab::expr;
use labrun_lab::model::{OperateStep, Operation, Text};
use labrun_lab::results::OperateResult;
use labrun_lab::text;
use labrun_observe::http::{Answer, rejection};
use labrun_record::Source;
use labrun_record::texts::{and, without_error_page};

/// The longest body in a fact, in characters.
const MAX_OUTPUT: usize = 20_000;
/// The same in the reason of a verdict.
const MAX_REASON: usize = 300;

/// Whether the step itself judges a rejected login. A drill looks at the status, but never expects that.
fn expects_rejection(wanted: Option<u16>, asked: &BTreeSet<String>, is_drill: bool) -> bool {
    wanted.map_or(!is_drill && asked.contains("status"), |status| matches!(status, 401 | 403))
}

pub(super) async fn run(step: &OperateStep, asked: &BTreeSet<String>, env: &CheckEnv<'_>, limit: Duration) -> Attempt {
    let context = env.context();
    let target = target::resolve(&expr::render(&step.on, &context)?, env.world).await?;
    let to = match &step.to {
        Some(to) => Some(target::resolve(&expr::render(to, &context)?, env.world).await?),
        None => None,
    };
    if to.as_ref().is_some_and(|to| to.node == target.node) {
        return Err(Trouble::NotThere(text!(
            "переключение с {0} на {0} невозможно",
            "a switchover from {} to itself is impossible",
            target.node
        )));
    }
    let set = step.set.as_ref().map(|set| expr::eval_all(&Value::Object(set.clone()), &context)).transpose()?;
    let body = body(step.operation, &target, to.as_ref(), set);
    let (method, path) = step.operation.call();
    let at_us = env.recorder.now_us();
    if takes_the_leader_away(step.operation, &target) {
        env.faults.mark(step.operation.word(), &target.node, at_us, env.workloads);
    }
    let answer = env.world.operate(&target.node, step.operation, &body, limit).await;
    let expects_rejection = expects_rejection(step.expect_status, asked, env.world.deployment().is_drill());
    let answer = answer.or_else(|error| rejection(&error).filter(|_| expects_rejection).ok_or(error));
    admitted(&answer)?;
    let url = url(&target.node, path, env);
    let took_ms = (env.recorder.now_us() - at_us) / 1000;
    let result = OperateResult {
        response: response_of(&target.node, &answer),
        operation: step.operation.word().to_owned(),
        role: target.role.clone(),
        member: target.member,
        to: to.map(|to| to.node),
        at: at_us / 1000,
        took_ms,
    };
    Ok(ActionResult {
        reply: Reply::Answer,
        answer: None,
        caveat: None,
        unmet: unmet(step.expect_status, asked, &answer).map(|text| with_reason(text, answer.as_ref().ok()).into()),
        observation: Observation {
            output: bounded(&output(&answer), MAX_OUTPUT),
            value: json!(result),
            typed: TypedResult::Response(Box::new(result.response)),
            node: Some(target.node),
            role: target.role,
            source: Source::Operation {
                operation: step.operation.word().to_owned(),
                method: method.to_owned(),
                url,
                body: body.to_string(),
            },
        },
    })
}

/// Adds why the agent refused.
fn with_reason(text: Text, answer: Option<&Answer>) -> Text {
    let refusal = answer.filter(|answer| answer.status >= 400 && answer.json().is_none());
    match refusal
        .map(|answer| one_line(&without_error_page(&answer.body), MAX_REASON))
        .filter(|reason| !reason.is_empty())
    {
        Some(reason) => and(text, ": ", &Text::Same(reason)),
        None => text,
    }
}

/// The request body. The REST API uses member names.
fn body(operation: Operation, on: &Target, to: Option<&Target>, set: Option<Value>) -> Value {
    let member = |target: &Target| target.member.clone().unwrap_or_else(|| target.node.clone());
    match operation {
        Operation::Switchover => {
            let mut body = Map::from_iter([("leader".to_owned(), json!(member(on)))]);
            body.extend(to.map(|to| ("candidate".to_owned(), json!(member(to)))));
            Value::Object(body)
        }
        Operation::Restart | Operation::Reload => json!({}),
        // Without `force`, an agent refuses this while it tries to start PostgreSQL on damaged data or a full disk.
        Operation::Reinitialize => json!({"force": true}),
        Operation::Configure => set.unwrap_or_else(|| json!({})),
    }
}

/// Whether the operation interrupts writes, so that it is the cause of the following outage.
fn takes_the_leader_away(operation: Operation, target: &Target) -> bool {
    match operation {
        Operation::Switchover => true,
        Operation::Restart => target.role.as_deref() == Some("leader"),
        Operation::Reinitialize | Operation::Configure | Operation::Reload => false,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn target(node: &str, role: &str) -> Target {
        let (role, member) = (Some(role.to_owned()), Some(format!("m-{node}")));
        Target { role, member, ..Target::without_role(node.to_owned()) }
    }

    #[test]
    fn requests_use_member_names() {
        let (a, b) = (target("a", "leader"), target("b", "replica"));
        assert_eq!(body(Operation::Switchover, &a, Some(&b), None), json!({"leader": "m-a", "candidate": "m-b"}));
        assert_eq!(body(Operation::Switchover, &a, None, None), json!({"leader": "m-a"}));
        assert_eq!(body(Operation::Restart, &a, None, None), json!({}));
        let set = json!({"postgresql": {"parameters": {"max_connections": 120}}});
        assert_eq!(body(Operation::Configure, &a, None, Some(set.clone())), set);
    }

    #[test]
    fn only_operations_on_the_leader_cause_an_outage() {
        let (leader, replica) = (target("a", "leader"), target("b", "replica"));
        assert!(takes_the_leader_away(Operation::Switchover, &leader));
        assert!(takes_the_leader_away(Operation::Restart, &leader));
        assert!(!takes_the_leader_away(Operation::Restart, &replica));
        assert!(!takes_the_leader_away(Operation::Configure, &leader));
    }

    #[test]
    fn a_step_that_checks_the_status_gets_a_rejection() {
        let (nothing, status) = (BTreeSet::new(), BTreeSet::from(["status".to_owned()]));
        assert!(expects_rejection(Some(401), &nothing, false) && expects_rejection(None, &status, false));
        assert!(!expects_rejection(None, &nothing, false) && !expects_rejection(None, &status, true));
    }
}
