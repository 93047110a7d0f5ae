//! A step with a model: runs the model, takes the file's queries, and says what the best of them is worth.

use std::sync::Arc;
use std::time::Duration;

use labrun_homework::rows::LARGEST;
use labrun_homework::server::{StudentCopy, TimedOutput};
use labrun_homework::task::{Finding, Model, Task};
use labrun_homework::{headings, is_query};
use labrun_lab::model::{SqlStep, Step};
use labrun_lab::steps::ModelQuery;
use labrun_lab::{Text, expr, text};
use labrun_observe::sql::{Login, database};
use serde_json::json;
use tokio::time::Instant;

use super::super::limit::{Limit, TRY_LIMIT};
use super::super::{ActionResult, CheckEnv, Trouble};
use super::connection::Superuser;
use super::reading::{FileRun, Reading};
use super::results::Results;
use super::send::Failure;
use super::task_result::TaskResult;
use super::{Request, file};

/// The time of each statement in a file, unless the model is slow. It then gets that many times the model's.
const STATEMENT_TIME: Duration = Duration::from_secs(10);
const TIMES_THE_MODEL: u32 = 10;

/// One attempt of such a step.
pub(super) struct TaskStep<'a> {
    pub whole: &'a Step,
    pub step: &'a SqlStep,
    pub request: &'a Request,
    /// The student's file.
    pub path: &'a str,
    pub shows_notices: bool,
    pub env: &'a CheckEnv<'a>,
    pub limit: &'a Limit,
}

impl TaskStep<'_> {
    /// The result, unless no session can be opened for the file.
    pub async fn run(&self, written: &ModelQuery) -> Result<Result<ActionResult, Failure>, Trouble> {
        let (model, time_of_model) = self.model(written).await?;
        let statement_time = STATEMENT_TIME.max(time_of_model * TIMES_THE_MODEL);

        let known = self.known_run(statement_time);
        let is_first = known.is_none();
        let run = match known {
            Some(run) => run,
            None => match self.run_file(&model, statement_time).await? {
                Ok(run) => run,
                Err(failure) => return Ok(Err(failure)),
            },
        };

        let homework = self.env.world.homework();
        let credentials = self.request.login.applied_to(self.env.world.deployment().credentials());
        let dial = self.env.world.dial();
        let task = Task {
            model: &model,
            place: homework.and_then(|homework| homework.place_of(self.path, self.env.scope_name)),
            answers: &run.answers,
            user: &credentials.superuser,
            database: database(&credentials),
            copy: homework.and_then(|homework| homework.copy()),
            server: &Superuser { dial: &*dial, at: &self.request.at, limit: self.limit },
            end: Instant::now() + self.limit.left(),
        };
        let finding = task.best_query().await;
        if finding.as_ref().is_some_and(Finding::is_unfinished) {
            return Err(Trouble::Infra(text!(
                "запрос возвращает нужные строки, но на проверку на других данных не хватило времени",
                "the query has the model's rows, but there was no time to try it on other data"
            )));
        }

        let result = TaskResult { step: self, task: &task, run: &run, finding, is_first };
        result.unless_unknown().map(|()| Ok(result.of_step()))
    }

    /// The instructor's query, and the time that it has taken. Whatever goes wrong with it is no mistake of the student.
    async fn model(&self, written: &ModelQuery) -> Result<(Model, Duration), Trouble> {
        let context = self.env.context();
        let text = expr::render(&written.run, &context)?;
        let no_value =
            || Err(text!("у одного из шаблонов в `model` нет значения", "a template in `model` has no value"));
        let options = written.options(&context).unwrap_or_else(no_value).map_err(Trouble::Unsupported)?;
        let copy = self.env.world.homework().and_then(|homework| homework.copy());
        if let Some(copy) = copy
            && !is_query(&text)
        {
            copy.note_outside_change();
        }

        let shared = copy.and_then(StudentCopy::shared);
        let ran = match shared.and_then(|shared| shared.output_of(&text)) {
            Some(known) => known,
            None => Arc::new(self.run_model(&text).await?),
        };
        if let Some(shared) = shared {
            shared.keep_output(&text, &ran);
        }
        let model = Model::new(&text, &ran.output, &options).map_err(Trouble::Unsupported)?;
        Ok((model, ran.time))
    }

    async fn run_model(&self, text: &str) -> Result<TimedOutput, Trouble> {
        let began = Instant::now();
        // It gets only a part of the step's time, because a step that ends without a result fails.
        let time = self.limit.time / 3;
        let login = Login { database: self.request.login.database.clone(), user: None, password: None };
        let answer = match self.env.world.dial().open_as(&self.request.at, &login, time.min(TRY_LIMIT)).await {
            Ok(session) => {
                Failure::of(session.run_until(text, LARGEST, Box::pin(self.limit.reached_within(time))).await, time)
            }
            Err(error) => Err(Failure::NotSent(error)),
        };
        let output = answer.map_err(|failure| {
            let why =
                text!("запрос преподавателя не выполнен: {failure}", "the instructor's query has failed: {failure}");
            let is_invalid = failure.refusal().is_some_and(|(sqlstate, _)| sqlstate.starts_with("42"));
            if is_invalid { Trouble::Unsupported(why) } else { Trouble::Infra(why) }
        })?;
        Ok(TimedOutput { output, time: began.elapsed() })
    }

    /// What is equal for steps that run a file in the same way. `None` if this step needs a run of its own.
    fn key(&self) -> Option<String> {
        let SqlStep { once, session, sessions, allow_text, allow_missing_semicolons, .. } = self.step;
        if !once || session.is_some() || sessions.is_some() || self.whole.repeat.is_some() {
            return None;
        }
        let Request { at, login, .. } = self.request;
        Some(json!([self.path, at, login, allow_text, allow_missing_semicolons, self.shows_notices]).to_string())
    }

    /// The run of an earlier task, unless this task gives more time to a statement that had too little there.
    fn known_run(&self, statement_time: Duration) -> Option<Arc<FileRun>> {
        let run = self.env.file_runs.get(&self.key()?)?;
        let was_hurried = run.statement_time * 2 < statement_time && run.answers.all.iter().any(|it| it.is_late);
        if was_hurried { None } else { Some(run) }
    }

    async fn run_file(
        &self,
        model: &Model,
        statement_time: Duration,
    ) -> Result<Result<Arc<FileRun>, Failure>, Trouble> {
        let homework = self.env.world.homework();
        let has_copy = homework.is_some_and(|homework| homework.copy().is_some());
        let mut reading = Reading::new(model, has_copy, statement_time);
        let results = Results::new(self.path, self.shows_notices);
        let ran = Box::pin(file::run(self.step, self.request, results, Some(&mut reading), self.env, self.limit));
        let results = match ran.await? {
            Ok(results) => results,
            Err(failure) => return Ok(Err(failure)),
        };

        let Reading { mut answers, gap, is_reusable, .. } = reading;
        let tasks = homework.map_or_default(|homework| homework.tasks_in(self.path));
        headings::assign(&self.request.statement, &mut answers.all, &tasks);
        let gap = gap.or_else(|| too_many_queries(answers.has_more));
        let run = Arc::new(FileRun { results, answers, gap, statement_time });

        if !is_reusable {
            self.env.file_runs.forget();
        } else if let Some(key) = self.key() {
            self.env.file_runs.keep(key, Arc::clone(&run));
        }
        Ok(Ok(run))
    }
}

fn too_many_queries(has_more: bool) -> Option<Text> {
    has_more.then(|| text!("в файле слишком много запросов для labrun", "the file has too many queries for labrun"))
}
