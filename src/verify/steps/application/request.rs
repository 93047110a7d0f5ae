//! A request to an application, over HTTP or as a command, and the meaning of its answer.

use std::sync::Arc;
use std::time::Duration;

use regex::Regex;
use serde_json::Value;

use crate::steps::{StepEnv, Trouble, bounded, http, target};
use labrun_deploy::{Backend, Reply, Shell};
use labrun_lab::locale::english;
use labrun_lab::model::{ApplicationRequest, HttpStep};
use labrun_lab::{Text, expr};
use labrun_observe::ObserveError;
use labrun_observe::http::{Answer, Call, Failure};
use labrun_record::history::{Outcome, Server};
use labrun_record::outage::clients::NO_ANSWER;

/// The time limit of a request. After it, the outcome is unknown.
pub(super) const REQUEST_LIMIT: Duration = Duration::from_secs(5);
/// How much of an error's body or output is kept, in characters.
const LONGEST_ERROR: usize = 160;

pub(super) struct Request {
    /// The node that gets it, or runs it.
    pub node: String,
    /// The values of its templates, except `id`.
    context: Value,
    form: Form,
}

enum Form {
    /// `first` is the call for some id. All others go to the same address.
    Http {
        step: Box<HttpStep>,
        first: Call,
        body: Option<Regex>,
    },
    Command {
        argv: Vec<String>,
        backend: Arc<dyn Backend>,
    },
}

impl Request {
    /// From now on, the run hides the secrets of the request.
    pub async fn prepare(written: &ApplicationRequest, env: &StepEnv<'_>) -> Result<Request, Trouble> {
        let mut context = env.context();
        context["id"] = 1.into();
        let node = target::resolve(&expr::render(written.on(), &context)?, env.world).await?.node;

        let form = match written {
            ApplicationRequest::Http(step) => {
                let http::Prepared { call, pattern, .. } = http::prepare_with(step, &context, env).await?;
                Form::Http { step: step.clone(), first: call, body: pattern }
            }
            ApplicationRequest::Command(command) => {
                env.recorder.hide(secrets_in_command(&command.argv));
                Form::Command { argv: command.argv.clone(), backend: Arc::from(env.world.deployment().backend()) }
            }
        };
        Ok(Request { node, context, form })
    }

    /// Sends it once. A client keeps its `shell` between commands. The error says why nothing could be sent.
    pub async fn send(&self, id: u64, shell: &mut Option<Shell>) -> Result<Outcome, Text> {
        let mut context = self.context.clone();
        context["id"] = id.into();

        match &self.form {
            Form::Http { step, first, body } => {
                let filled = step.filled(&context).map_err(Text::of)?;
                let own = filled.sent_headers();
                let mut headers = first.headers.clone();
                headers.retain(|(name, _)| own.iter().all(|(other, _)| other != name));
                headers.extend(own);

                let call = Call { path: filled.path_and_query(), headers, body: filled.payload(), ..first.clone() };
                Ok(outcome_of_http(call.send(REQUEST_LIMIT).await, step.expect_status, body.as_ref()))
            }
            Form::Command { argv, backend } => {
                let words: Result<Vec<String>, _> = argv.iter().map(|word| expr::render(word, &context)).collect();
                let shell = shell.get_or_insert_with(|| Shell::new(Arc::clone(backend), &self.node));
                Ok(match shell.run(&words.map_err(Text::of)?, REQUEST_LIMIT).await {
                    Ok(Reply::Exited { code: 0, .. }) => acknowledged(),
                    Ok(Reply::Exited { code, output }) => unknown(with_details(format!("exit code {code}"), &output)),
                    Ok(Reply::TimedOut) => no_answer(),
                    Ok(Reply::Lost) => unknown("the command's result was not received".to_owned()),
                    // The application's node may have ended, which is a finding.
                    Err(why) => unknown(why.en().to_owned()),
                })
            }
        }
    }
}

/// After a status from 500, the row may be stored or not: the application may not know that itself.
/// The passwords in pairs, in URLs, and in the `--user NAME:PASSWORD` of programs such as curl.
fn secrets_in_command(argv: &[String]) -> Vec<String> {
    let mut secrets = labrun_lab::kinds::service::secrets_in_text(&argv.join(" "));
    for pair in argv.windows(2).filter(|pair| pair[0] == "-u" || pair[0] == "--user") {
        secrets.extend(pair[1].split_once(':').map(|(_, password)| password.to_owned()));
    }
    secrets
}

fn outcome_of_http(
    answer: Result<Answer, Failure>,
    expected_status: Option<u16>,
    expected_body: Option<&Regex>,
) -> Outcome {
    let Answer { status, body, .. } = match answer {
        Ok(answer) => answer,
        Err(Failure { error: ObserveError::TimedOut { .. }, .. }) => return no_answer(),
        Err(Failure { error, was_connected: true }) => return unknown(english(error)),
        Err(Failure { error, .. }) => {
            return Outcome::Rejected { sqlstate: "connect".to_owned(), error: english(error) };
        }
    };

    let has_status = expected_status.map_or((200..400).contains(&status), |expected| status == expected);
    let error = with_details(format!("status {status}"), &body);
    match status {
        _ if has_status && expected_body.is_none_or(|pattern| pattern.is_match(&body)) => acknowledged(),
        400..500 => Outcome::Rejected { sqlstate: status.to_string(), error },
        _ => unknown(error),
    }
}

fn acknowledged() -> Outcome {
    Outcome::Acked { by: Server { node: String::new(), timeline: None, standby: false }, value: None }
}

fn unknown(why: String) -> Outcome {
    Outcome::Indeterminate { why }
}

fn no_answer() -> Outcome {
    unknown(format!("{NO_ANSWER} {} s", REQUEST_LIMIT.as_secs()))
}

/// A page of HTML says no more than its status.
fn with_details(summary: String, details: &str) -> String {
    let words: Vec<&str> = details.split_whitespace().take(LONGEST_ERROR).collect();
    if words.first().is_none_or(|first| first.starts_with('<')) {
        return summary;
    }
    format!("{summary}: {}", bounded(&words.join(" "), LONGEST_ERROR).replace(char::is_control, " "))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_passwords_in_a_command_are_found() {
        let argv = ["curl", "-u", "anna:first-word", "http://app/?token=second-word"].map(str::to_owned);
        assert_eq!(secrets_in_command(&argv), ["second-word", "first-word"]);
    }

    #[test]
    fn only_a_status_from_400_to_499_is_a_certain_rejection() {
        let outcome = |status, body: &str| {
            let answer = Answer { status, headers: Default::default(), body: body.to_owned() };
            outcome_of_http(Ok(answer), None, Regex::new("^(ok|no)").ok().as_ref())
        };
        assert_eq!(outcome(201, "ok"), acknowledged());
        assert!(matches!(outcome(409, "no"), Outcome::Rejected { .. }));
        assert_eq!(outcome(503, "no\n database"), unknown("status 503: no database".to_owned()));
        assert_eq!(outcome(200, "<html>"), unknown("status 200".to_owned()));
    }
}
