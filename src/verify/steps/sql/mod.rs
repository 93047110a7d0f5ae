//! Runs SQL on a role or a node, or through the proxy.

mod connection;
mod file;
mod reading;
mod request;
mod results;
mod send;
mod task;
mod task_result;
mod waiting;

use std::collections::BTreeSet;

use serde_json::json;

pub(crate) use self::reading::FileRuns;
pub(super) use self::request::Request;
use self::results::Results;
use self::send::{Failure, send};
use self::task::TaskStep;
pub(crate) use self::waiting::abandon;
use super::limit::Limit;
use super::{ActionResult, Attempt, CheckEnv, Reply, Trouble, Unmet};
use crate::conditions::words::mentions;
use crate::{Observation, TypedResult};
use labrun_homework::rows::typed_rows;
use labrun_lab::locale::english;
use labrun_lab::model::{SqlStep, Step, Text};
use labrun_lab::results::{Partial, SqlResult, Truncation};
use labrun_lab::text;
use labrun_observe::sql::Remarks;
use labrun_observe::{SqlOutput, table};
use labrun_record::SqlStage;
use labrun_record::texts::and;

pub(super) async fn run(
    step: &SqlStep,
    whole: &Step,
    asked: &BTreeSet<String>,
    env: &CheckEnv<'_>,
    limit: &Limit,
) -> Attempt {
    let shows_notices = mentions(whole, "notices");
    if step.blocks {
        return waiting::block(step, shows_notices, env, limit).await;
    }
    let (stage, (request, ending)) = if step.awaits {
        (SqlStage::Awaited, waiting::finish(step, env, limit).await?)
    } else {
        let request = limit.unless_stopped(Request::of(step, env)).await??;
        let ending = match &request.file {
            None => send(step, &request, env, limit).await?,
            Some(path) => {
                let seen = match &step.model {
                    Some(model) => {
                        let task = TaskStep { whole, step, request: &request, path, shows_notices, env, limit };
                        Box::pin(task.run(model)).await?
                    }
                    None => {
                        let results = Results::new(path, shows_notices);
                        let ran = Box::pin(file::run(step, &request, results, None, env, limit)).await?;
                        ran.map(|results| results.of_step(step, asked, &request))
                    }
                };
                match seen {
                    Ok(seen) => return Ok(seen),
                    Err(failure) => Ending { answer: Err(failure), remarks: Remarks::default() },
                }
            }
        };
        (SqlStage::Whole, (request, ending))
    };
    let caveat = ending.answer.as_ref().err().and_then(|failure| failure.caveat(step, &request.statement));
    let unmet = unmet(step, asked, &ending.answer).map(Unmet::from);
    if unmet.is_some() {
        ending.admitted(&request, env)?;
    }
    let mut observation = ending.observation(&request, stage, shows_notices);
    if step.file.is_some() {
        let result = Results::default().with_answer(ending.result(&request), true);
        observation.value = json!(result);
        observation.typed = TypedResult::SqlFile(Box::new(result));
    }
    Ok(ActionResult { answer: None, caveat, observation, unmet, reply: ending.reply() })
}

/// The end of a statement, with the server's remarks.
struct Ending {
    answer: Result<SqlOutput, Failure>,
    remarks: Remarks,
}

impl Ending {
    fn reply(&self) -> Reply {
        self.answer.as_ref().err().map_or(Reply::Answer, Failure::reply)
    }

    /// A login that was given to labrun says nothing about the cluster. That of a compose project or of a step does.
    fn admitted(&self, request: &Request, env: &CheckEnv<'_>) -> Result<(), Trouble> {
        let is_given = env.world.deployment().has_given_logins() && request.login.user.is_none();
        match self.answer.as_ref().err().and_then(Failure::error) {
            Some(error) if is_given && error.is_about_access() => Err(Trouble::Infra(Text::of(error))),
            _ => Ok(()),
        }
    }

    fn observation(&self, request: &Request, stage: SqlStage, shows_notices: bool) -> Observation {
        let output = match (&self.answer, &self.remarks.tag) {
            (Ok(result), Some(tag)) if result.columns.is_empty() => tag.clone(),
            _ => output(&request.statement, &self.answer),
        };
        let output = with_notices(output, &self.remarks, shows_notices);
        let stage = if matches!(self.answer, Err(Failure::NotSent(_))) { SqlStage::NotSent } else { stage };
        let result = self.result(request);
        request.observation(stage, &output, json!(result), TypedResult::Sql(Box::new(result)))
    }

    fn result(&self, request: &Request) -> SqlResult {
        result(&request.target.node, &self.answer, &self.remarks)
    }
}

/// Most notices are noise, as after `DROP TABLE IF EXISTS`, so the output has them only if the step reads them.
fn with_notices(output: String, remarks: &Remarks, are_shown: bool) -> String {
    if are_shown { [remarks.lines(), vec![output]].concat().join("\n") } else { output }
}

/// The messages of the notices. `partial` gets a note if there were more.
fn notices(remarks: &Remarks, partial: &mut Partial) -> Vec<String> {
    if remarks.left_out > 0 {
        let kept = remarks.notices.len() as u64;
        partial.insert("notices".to_owned(), Truncation::items(kept, kept + remarks.left_out));
    }
    remarks.notices.iter().map(|(_, message)| message.clone()).collect()
}

fn unmet(step: &SqlStep, asked: &BTreeSet<String>, answer: &Result<SqlOutput, Failure>) -> Option<Text> {
    match (&step.expect_error, answer) {
        (Some(wanted), Err(failure)) if failure.refusal().is_some_and(|(sqlstate, _)| wanted == sqlstate) => None,
        (Some(wanted), Ok(_)) => Some(text!(
            "ожидался SQLSTATE {wanted}, но PostgreSQL принял запрос",
            "expected SQLSTATE {wanted}, but PostgreSQL accepted the statement"
        )),
        (Some(wanted), Err(error)) => {
            let expected = text!("ожидался SQLSTATE {wanted}, получено", "expected SQLSTATE {wanted}, got");
            Some(and(expected, ": ", &Text::of(error)))
        }
        (None, Ok(_)) => None,
        (None, Err(failure))
            if failure.refusal().is_some() && (asked.contains("sqlstate") || asked.contains("error")) =>
        {
            None
        }
        (None, Err(error)) => Some(Text::of(error)),
    }
}

fn output(statement: &str, answer: &Result<SqlOutput, Failure>) -> String {
    match answer {
        Ok(output) => table::result(statement, output),
        Err(failure @ Failure::GivenUp(..)) => english(failure),
        Err(failure) => match failure.refusal() {
            Some((sqlstate, message)) => format!("ERROR:  {sqlstate}: {message}"),
            None => format!("connection failed: {}", english(failure)),
        },
    }
}

fn result(node: &str, answer: &Result<SqlOutput, Failure>, remarks: &Remarks) -> SqlResult {
    let mut result = SqlResult { node: node.to_owned(), ..SqlResult::default() };
    match answer {
        Ok(output) => {
            result.rows = typed_rows(output);
            result.columns = output.columns.clone();
            result.count = output.count;
            result.first = result.rows.first().and_then(|row| row.first()).cloned().unwrap_or_default();
            result.partial = omitted_rows(output);
        }
        Err(failure) => {
            let (sqlstate, message) = failure.refusal().unzip();
            result.sqlstate = sqlstate.map(str::to_owned);
            result.error = Some(message.map_or_else(|| english(failure), str::to_owned));
        }
    }
    result.notices = notices(remarks, &mut result.partial);
    result
}

fn omitted_rows(output: &SqlOutput) -> Partial {
    let mut partial = Partial::new();
    if output.left_out > 0 {
        let kept = output.rows.len() as u64;
        partial.insert("rows".to_owned(), Truncation::items(kept, kept + output.left_out));
        // If no row was stored, the first value is unknown too.
        if kept == 0 {
            partial.insert("first".to_owned(), Truncation::items(0, 1));
        }
    }
    partial
}

/// Says anew whether a result lacks rows, after they were replaced.
fn note_omitted_rows(result: &mut SqlResult) {
    let kept = result.rows.len() as u64;
    result.partial.retain(|field, _| field != "rows" && field != "first");
    if kept < result.count {
        result.partial.insert("rows".to_owned(), Truncation::items(kept, result.count));
    }
}

#[cfg(test)]
mod tests {
    use serde_json::Value;

    use super::*;
    use crate::conditions::truncated;
    use labrun_lab::model::Lang;
    use labrun_observe::SqlError;

    fn value(node: &str, answer: &Result<SqlOutput, Failure>) -> Value {
        json!(result(node, answer, &Remarks::default()))
    }

    fn step(expect_error: Option<&str>) -> SqlStep {
        let expect_error = expect_error.map(str::to_owned);
        SqlStep { expect_error, ..SqlStep::default() }
    }

    fn refused(sqlstate: &str) -> Result<SqlOutput, Failure> {
        Err(Failure::Sent(SqlError::Refused { sqlstate: sqlstate.into(), message: "cannot execute INSERT".into() }))
    }

    fn broken() -> Result<SqlOutput, Failure> {
        Err(Failure::NotSent(SqlError::Broken { address: ([127, 0, 0, 1], 5432).into(), why: "refused".into() }))
    }

    #[test]
    fn only_the_expected_error_is_accepted() {
        let nothing = BTreeSet::new();
        assert_eq!(unmet(&step(Some("25006")), &nothing, &refused("25006")), None);
        assert!(
            unmet(&step(Some("25006")), &nothing, &refused("42P01"))
                .unwrap()
                .get(Lang::En)
                .contains("expected SQLSTATE 25006")
        );
        assert!(
            unmet(&step(Some("25006")), &nothing, &Ok(SqlOutput::default()))
                .unwrap()
                .get(Lang::En)
                .contains("accepted the statement")
        );
        assert!(
            unmet(&step(Some("25006")), &nothing, &broken()).is_some(),
            "a broken connection is not the expected error"
        );
    }

    #[test]
    fn an_sql_error_is_a_failure_unless_the_step_checks_it() {
        let asked = BTreeSet::from(["sqlstate".to_owned()]);
        assert!(unmet(&step(None), &BTreeSet::new(), &refused("25006")).is_some());
        assert_eq!(unmet(&step(None), &asked, &refused("25006")), None);
        assert!(unmet(&step(None), &asked, &broken()).is_some());
    }

    #[test]
    fn a_server_that_is_not_ready_has_not_answered() {
        let replies =
            [refused("42601"), refused("28P01"), refused("57P03"), broken()].map(|it| it.unwrap_err().reply());
        assert_eq!(replies, [Reply::Answer, Reply::Answer, Reply::Silence, Reply::Silence]);
    }

    #[test]
    fn omitted_rows_are_noted_and_counted() {
        let output = |rows: Vec<Vec<Option<String>>>| SqlOutput { rows, count: 9, left_out: 7, ..SqlOutput::default() };
        let some = value("b", &Ok(output(vec![vec![Some("1".into())], vec![Some("2".into())]])));
        assert_eq!(
            (&some["count"], &some["partial"]),
            (&json!(9), &json!({"rows": {"kept": 2, "of": 9, "unit": "items"}}))
        );
        let none = value("b", &Ok(output(vec![])));
        assert!(truncated::judged("first is none", &none).is_err(), "the first row is too large, not missing");
        assert!(value("b", &Ok(SqlOutput::default())).get("partial").is_none());
    }

    #[test]
    fn a_rejected_statement_has_every_field_of_a_result() {
        let value = value("b", &refused("25006"));
        assert_eq!(value["sqlstate"], "25006");
        assert_eq!((&value["first"], &value["count"], &value["rows"]), (&Value::Null, &json!(0), &json!([])));
    }
}
