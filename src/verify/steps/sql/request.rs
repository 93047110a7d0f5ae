//! The statement of a step with the values of its templates, its target and its login.

use serde_json::Value;

use super::super::target::{self, Target};
use super::super::{CheckEnv, Trouble, bounded};
use crate::{Observation, TypedResult};
use labrun_homework::script::Script;
use labrun_homework::unread;
use labrun_lab::model::{Action, SqlStep};
use labrun_lab::{expr, text};
use labrun_observe::sql::Login;
use labrun_record::{Source, SqlClient, SqlStage};

/// The longest table or file in a fact, in characters.
const MAX_OUTPUT: usize = 20_000;

pub(crate) struct Request {
    pub statement: String,
    /// The student's file that it is from.
    pub file: Option<String>,
    /// The target as it is written.
    pub on: String,
    pub target: Target,
    /// The node or entry point to connect to.
    pub at: String,
    /// The same as facts name it.
    via: String,
    pub session: Option<String>,
    pub login: Login,
}

fn handed_in(path: &str, env: &CheckEnv<'_>) -> Result<String, Trouble> {
    match env.world.deployment().plan.project.iter().find(|file| file.path == path) {
        Some(file) if Script::new(&file.content).next().is_none() => {
            if unread::mentions_query(&file.content) {
                return Err(Trouble::Unsupported(text!(
                    "все запросы в файле {path} стоят в комментариях, поэтому они не выполнялись",
                    "all queries of the file {path} stand in a comment, so they were not run"
                )));
            }
            Err(Trouble::Absent(text!("в файле {path} нет ни одного запроса", "the file {path} has no statements")))
        }
        Some(file) => Ok(file.content.clone()),
        None => Err(Trouble::Absent(text!("в работе нет файла {path}", "the submission has no file {path}"))),
    }
}

impl Request {
    /// From now on, the run hides the step's password.
    pub(super) async fn of(step: &SqlStep, env: &CheckEnv<'_>) -> Result<Request, Trouble> {
        let context = env.context();
        let fill = |text: &Option<String>| text.as_ref().map(|text| expr::render(text, &context)).transpose();
        env.recorder.hide(step.secrets(&|text| expr::render(text, &context).unwrap_or_default()));
        let file = fill(&step.file)?;
        let statement = match &file {
            Some(path) => handed_in(path, env)?,
            None => fill(&step.run)?.unwrap_or_default(),
        };
        if step.run.is_some() && statement.trim().is_empty() {
            return Err(Trouble::NoValue(text!("запрос пуст", "the statement is empty")));
        }
        let mut login =
            Login { database: fill(&step.database)?, user: fill(&step.user)?, password: fill(&step.password)? };
        let (target, at) = target::resolve_session(&expr::render(&step.on, &context)?, env.world).await?;
        if let Some(name) = &step.session
            && let Some(first) = env.sessions.login(name, &at)
        {
            let differs = |now: &Option<String>, then: &Option<String>| now.is_some() && now != then;
            if differs(&login.database, &first.database) || differs(&login.user, &first.user) {
                return Err(Trouble::NoValue(text!(
                    "сеанс `{name}` уже открыт с другим `user` или `database`",
                    "the session `{name}` was opened with another `user` or `database`"
                )));
            }
            if env.sessions.has(|waiting| waiting.request.session == step.session && waiting.request.at == at) {
                return Err(Trouble::NoValue(text!(
                    "в сеансе `{name}` ещё не получен результат запроса с `blocks`; для этого нужен шаг с `await`",
                    "the session `{name}` still has a statement with `blocks`; it needs a step with `await` first"
                )));
            }
            login = first;
        }
        let via = match env.world.deployment().proxy().filter(|proxy| proxy.name == target.node) {
            Some(proxy) => at.replacen(&proxy.name, "proxy", 1),
            None => at.clone(),
        };
        Ok(Request { statement, file, on: step.on.clone(), target, at, via, session: step.session.clone(), login })
    }

    pub(super) fn observation(&self, stage: SqlStage, output: &str, value: Value, typed: TypedResult) -> Observation {
        let Login { database, user, password } = self.login.clone();
        let client =
            SqlClient { session: self.session.clone(), database, user, has_password: password.is_some(), stage };
        // The run has the whole file among those of the project.
        let statement = bounded(self.statement.trim(), if self.file.is_some() { MAX_OUTPUT } else { usize::MAX });
        Observation {
            output: bounded(output, MAX_OUTPUT),
            value,
            typed,
            node: Some(self.target.node.clone()),
            role: self.target.role.clone(),
            source: Source::Sql { statement, via: self.via.clone(), client },
        }
    }
}
