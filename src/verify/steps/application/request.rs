//! A request to an application, over HTTP or as a command.

use std::sync::Arc;
use std::time::Duration;

use regex::Regex;
use serde_json::Value;

use super::answer::{Answer, Refusal, Success, with_details};
use crate::attempt::StepEnv;
use crate::attempt::request::{Prepared, prepare};
use crate::steps::{CheckEnv, Trouble, target};
use crate::world::World;
use labrun_deploy::{Backend, Reply, Shell};
use labrun_lab::model::{ApplicationRequest, HttpStep};
use labrun_lab::{Text, expr, text};
use labrun_observe::http::Call;

/// The time limit of a request. After it, the outcome is unknown.
pub(super) const REQUEST_LIMIT: Duration = Duration::from_secs(5);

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
        first: Box<Call>,
        body: Option<Regex>,
        location: Option<String>,
    },
    Command {
        argv: Vec<String>,
        backend: Arc<dyn Backend>,
    },
}

impl Request {
    /// From now on, the run hides the secrets of the request.
    pub async fn prepare(written: &ApplicationRequest, env: &CheckEnv<'_>) -> Result<Request, Trouble> {
        let mut context = env.context();
        context["id"] = 1.into();
        let node = target::resolve(&expr::render(written.on(), &context)?, env.world).await?.node;

        let form = match written {
            ApplicationRequest::Http { step, expect_location } => {
                let with_id = StepEnv { context: context.clone(), ..env.for_action() };
                let Prepared { call, pattern, .. } = prepare(step, &with_id).await?;
                Form::Http {
                    step: step.clone(),
                    first: Box::new(call),
                    body: pattern,
                    location: expect_location.clone(),
                }
            }
            ApplicationRequest::Command(command) => {
                env.recorder.hide(secrets_in_command(&command.argv));
                Form::Command { argv: command.argv.clone(), backend: Arc::from(env.world.deployment().backend()) }
            }
        };
        Ok(Request { node, context, form })
    }

    fn context_for(&self, id: u64) -> Value {
        let mut context = self.context.clone();
        context["id"] = id.into();
        context
    }

    /// Sends it once. A client keeps its `shell` between commands. The error says why nothing could be sent.
    pub async fn send(&self, id: u64, shell: &mut Option<Shell>, world: &dyn World) -> Result<Answer, Text> {
        let context = self.context_for(id);
        match &self.form {
            Form::Http { step, first, body, location } => {
                let filled = step.filled(&context).map_err(Text::of)?;
                let own = filled.sent_headers();
                let mut headers = first.headers.clone();
                headers.retain(|(name, _)| own.iter().all(|(other, _)| other != name));
                headers.extend(own);
                let call =
                    Call { path: filled.path_and_query(), headers, body: filled.payload(), ..Call::clone(first) };

                let location = location.as_ref().map(|it| expr::render(it, &context)).transpose().map_err(Text::of)?;
                let success =
                    Success { status: step.expect_status, body: body.as_ref(), location: location.as_deref() };
                Ok(Answer::of_http(world.send(&self.node, &call, REQUEST_LIMIT).await, &success))
            }
            Form::Command { argv, backend } => {
                let words: Result<Vec<String>, _> = argv.iter().map(|word| expr::render(word, &context)).collect();
                let shell = shell.get_or_insert_with(|| Shell::new(Arc::clone(backend), &self.node));
                Ok(match shell.run(&words.map_err(Text::of)?, REQUEST_LIMIT).await {
                    Ok(Reply::Exited { code: 0, .. }) => Answer::acknowledged(),
                    Ok(Reply::Exited { code, output }) => {
                        Answer::unknown(with_details(format!("exit code {code}"), &output))
                    }
                    Ok(Reply::TimedOut) => Answer::none_in_time(),
                    Ok(Reply::Lost) => Answer::unknown("the command's result was not received".to_owned()),
                    // The application's node may have ended, which is a finding.
                    Err(why) => Answer::unknown(why.en().to_owned()),
                })
            }
        }
    }

    /// The request for this id on one line, without its headers. The caller masks the secrets that the run knows.
    pub fn shown(&self, id: u64) -> String {
        let context = self.context_for(id);
        let words = match &self.form {
            Form::Http { step, .. } => {
                let Ok(request) = step.filled(&context).map(HttpStep::masked) else { return String::new() };
                vec![request.method.word().to_owned(), request.path_and_query(), request.payload().unwrap_or_default()]
            }
            Form::Command { argv, .. } => argv.iter().filter_map(|word| expr::render(word, &context).ok()).collect(),
        };
        words.join(" ").trim_end().replace(char::is_control, " ")
    }

    /// What may help if the application refuses every request in this way.
    pub fn advice(&self, refusal: Option<Refusal>) -> Option<Text> {
        let Form::Http { step, .. } = &self.form else { return None };
        match refusal? {
            Refusal::Redirect => Some(text!(
                "если это перенаправление означает успех, добавьте его адрес в запрос как `expect_location`",
                "if that redirect means success, add its address to the request as `expect_location`"
            )),
            Refusal::Status if step.json.as_ref().is_some_and(|json| json.to_string().contains("\"{{ id }}\"")) => {
                Some(text!(
                    "`\"{{{{ id }}}}\"` отправляет число, а для текста напишите `\"{{{{ id | string }}}}\"`",
                    "`\"{{{{ id }}}}\"` sends a number; for a text, write `\"{{{{ id | string }}}}\"`"
                ))
            }
            Refusal::Status => None,
        }
    }
}

/// The passwords in pairs, in URLs, and in the `--user NAME:PASSWORD` of programs such as curl.
fn secrets_in_command(argv: &[String]) -> Vec<String> {
    let mut secrets = labrun_lab::kinds::service::secrets_in_text(&argv.join(" "));
    for pair in argv.windows(2).filter(|pair| pair[0] == "-u" || pair[0] == "--user") {
        secrets.extend(pair[1].split_once(':').map(|(_, password)| password.to_owned()));
    }
    secrets
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_passwords_in_a_command_are_found() {
        let argv = ["curl", "-u", "anna:first-word", "http://app/?token=second-word"].map(str::to_owned);
        assert_eq!(secrets_in_command(&argv), ["second-word", "first-word"]);
    }
}
