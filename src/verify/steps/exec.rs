//! Runs a program on a node, without a shell.

use std::collections::BTreeSet;

use serde_json::json;

use super::limit::Limit;
use super::{ActionResult, Attempt, Caveat, CheckEnv, Reply, Trouble, Unmet, bounded, target};
use crate::attempt::output::failure;
use crate::conditions::words::mentions;
use crate::deadlines::shown;
use crate::{Observation, TypedResult};
use labrun_deploy::{ExecOutput, NodeStatus, ProgramEnd};
use labrun_lab::model::{ExecStep, Step, Text};
use labrun_lab::results::{ExecResult, Partial, Truncation};
use labrun_lab::{expr, localized, text};
use labrun_record::Source;
use labrun_record::texts::and;

/// The longest output in a fact, in characters.
const MAX_OUTPUT: usize = 20_000;

pub(super) async fn run(
    step: &ExecStep,
    whole: &Step,
    asked: &BTreeSet<String>,
    env: &CheckEnv<'_>,
    limit: &Limit,
) -> Attempt {
    let mut context = env.context();
    let selector = expr::render(&step.on, &context)?;
    let to = limit.unless_stopped(target::address(step.to.as_deref(), &mut context, env.world)).await??;
    let argv = step.argv.iter().map(|word| expr::render(word, &context)).collect::<Result<Vec<_>, _>>()?;
    let target = limit.unless_stopped(target::resolve(&selector, env.world)).await??;
    let mut waited = limit.time;
    let give_up = Box::pin(async {
        limit.reached().await;
        waited = limit.elapsed().min(limit.time);
    });
    let end = match env.world.exec(&target.node, &argv, give_up).await {
        Ok(end) => end,
        // A student's container that was never built, or has ended, is no failure of the machine.
        Err(_) if env.scope.is_graded && matches!(env.world.status(&target.node).await, Ok(NodeStatus::Stopped)) => {
            return Err(Trouble::NotThere(text!("узел {} не работает", "{} is not running", target.node)));
        }
        Err(error) => return Err(Trouble::Infra(text!("{} on {}: {error}", argv.join(" "), target.node))),
    };
    let (program, node) = (argv.first().map_or("", String::as_str), &target.node);
    let late = |then: Text| {
        let words =
            text!("программа `{program}` не завершилась за {}", "`{program}` did not end within {}", shown(waited));
        Some(Unmet::from(and(words, " ", &then)))
    };
    let (unmet, ran) = match end {
        ProgramEnd::Killed(ran) => {
            (late(text!("и была остановлена", "and was killed")), ExecOutput { code: None, ..ran })
        }
        ProgramEnd::Lost => {
            (late(text!("и, возможно, ещё работает", "and may still be running")), ExecOutput::default())
        }
        // With `code == 127`, a step tests that a program is missing.
        ProgramEnd::Exited(ran)
            if ran.start_error().is_some() && !mentions(whole, "127") && !mentions(whole, "126") =>
        {
            let words = Text::each(|_| {
                let why = ran.start_error().unwrap_or_default();
                localized!(
                    "команду `{program}` не удалось выполнить на {node}: {why}",
                    "the command `{program}` could not be run on {node}: {why}"
                )
            });
            (Some(Unmet { is_undefined: true, ..words.into() }), ran)
        }
        ProgramEnd::Exited(ran) => (failure(&ran).filter(|_| !asked.contains("code")).map(Unmet::from), ran),
    };
    let caveat = ran.code.is_none().then_some(Caveat::Unanswered);
    let output = [ran.stdout.trim_end(), ran.stderr.trim_end()]
        .iter()
        .filter(|text| !text.is_empty())
        .copied()
        .collect::<Vec<_>>();
    let output = bounded(&output.join("\n"), MAX_OUTPUT) + &omitted(&ran);
    let result = result(&target.node, ran, to);
    Ok(ActionResult {
        reply: if caveat.is_some() { Reply::Silence } else { Reply::Answer },
        answer: Some(result.stdout.clone()),
        caveat,
        unmet,
        observation: Observation {
            output,
            value: json!(result),
            typed: TypedResult::Exec(Box::new(result)),
            node: Some(target.node),
            role: target.role,
            source: Source::Exec { argv },
        },
    })
}

/// The result, with a note if an output was truncated.
fn result(node: &str, ran: ExecOutput, to: Option<String>) -> ExecResult {
    let mut partial = Partial::new();
    for (name, text, left_out) in [("stdout", &ran.stdout, ran.left_out.0), ("stderr", &ran.stderr, ran.left_out.1)] {
        if left_out > 0 {
            let kept = text.len() as u64;
            partial.insert(name.to_owned(), Truncation::bytes(kept, kept + left_out));
        }
    }
    ExecResult { code: ran.code, stdout: ran.stdout, stderr: ran.stderr, node: node.to_owned(), to, partial }
}

/// A note about bytes that were not stored.
fn omitted(ran: &ExecOutput) -> String {
    match ran.left_out.0 + ran.left_out.1 {
        0 => String::new(),
        bytes => format!("\n… {bytes} more bytes omitted …"),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::conditions::truncated;

    #[test]
    fn a_truncated_output_is_not_evaluated_as_complete() {
        let ran = |left_out| ExecOutput { code: Some(0), stdout: "ready".into(), stderr: String::new(), left_out };
        let cut = json!(result("a", ran((7, 0)), None));
        assert_eq!(cut["partial"], json!({"stdout": {"kept": 5, "of": 12, "unit": "bytes"}}));
        assert!(truncated::judged("'error' not in stdout", &cut).is_err());
        assert!(truncated::judged("stderr == ''", &cut).is_ok());
        assert_eq!(omitted(&ran((7, 0))), "\n… 7 more bytes omitted …");
        assert!(json!(result("a", ran((0, 0)), None)).get("partial").is_none());
    }
}
