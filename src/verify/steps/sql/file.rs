//! Runs a student's file one statement at a time, and continues after errors, as `psql -f` does.

use std::sync::Arc;

use super::super::limit::{Limit, TRY_LIMIT};
use super::super::{StepEnv, Trouble};
use super::model::Model;
use super::other_data::Author;
use super::results::{Lines, Results};
use super::script::{Item, RowUse, Script, Statement};
use super::semicolons::{Parser, SYNTAX_ERROR};
use super::send::{Failure, KEPT, MAX_SESSIONS, open};
use super::words::is_query;
use super::{Request, query_of, server_limits};
use crate::world::Session;
use labrun_deploy::GiveUp;
use labrun_lab::model::SqlStep;
use labrun_lab::results::{ErrorCause, Query};
use labrun_lab::{Text, text};
use labrun_observe::sql::{GivenUp, Login, database};
use labrun_observe::{Room, SqlOutput};
use labrun_record::sql_file::Search;

const UNDEFINED_FILE: &str = "58P01";

/// Why the rest of a file is not run.
enum Stop {
    /// The results have the error.
    Error,
    /// A query has the model's rows, which nothing after it can change.
    Match,
    Trouble(Trouble),
}

/// One run of a file.
struct Execution<'a, 'limit> {
    request: &'a Request,
    env: &'a StepEnv<'a>,
    limit: &'a Limit,
    /// All statements share the step's time.
    deadline: &'a mut GiveUp<'limit>,
    user: &'a str,
    session: Arc<dyn Session>,
    /// The second session, once a statement has needed it.
    parser: Option<Box<dyn Session>>,
    /// The server's major version.
    version: Option<u32>,
    allows_missing_semicolons: bool,
    script: Script<'a>,
    model: Option<&'a mut Model>,
    results: &'a mut Results,
}

/// The results of the file, unless no session can be opened for it.
pub(super) async fn run(
    step: &SqlStep,
    request: &Request,
    mut results: Results,
    env: &StepEnv<'_>,
    limit: &Limit,
) -> Result<Result<Results, Failure>, Trouble> {
    let mut model = None;
    if let Some(written) = &step.model {
        let (prepared, search) = Model::run(written, request, env, limit).await?;
        model = Some(prepared);
        results.search = Some(search);
    }

    let credentials = request.login.applied_to(env.world.deployment().credentials());
    let user = credentials.superuser.as_str();
    let mut deadline: GiveUp<'_> = Box::pin(limit.reached());
    for _ in 0..step.sessions.unwrap_or(1).clamp(1, MAX_SESSIONS) {
        let session = match limit.unless_stopped(open(request, env, limit)).await? {
            Ok(session) => session,
            Err(error) => return Ok(Err(Failure::NotSent(error))),
        };
        results.database = database(&credentials).to_owned();
        let mut script = Script::new(&request.statement);
        script.allows_text = step.allow_text;
        let mut execution = Execution {
            request,
            env,
            limit,
            deadline: &mut deadline,
            user,
            session,
            parser: None,
            version: None,
            allows_missing_semicolons: step.allow_missing_semicolons,
            script,
            model: model.as_mut(),
            results: &mut results,
        };
        let end = execution.run().await;
        results.text_lines = execution.into_text_lines();
        results.end_session();
        match end {
            _ if results.has_match() => break,
            Ok(()) => {}
            Err(Stop::Error | Stop::Match) => break,
            Err(Stop::Trouble(trouble)) => return Err(trouble),
        }
    }
    Ok(Ok(results))
}

impl Execution<'_, '_> {
    fn into_text_lines(self) -> Vec<usize> {
        self.script.text_lines
    }

    async fn run(&mut self) -> Result<(), Stop> {
        self.script.variables.set("USER", Some(self.user));
        self.begin_session();
        while let Some(item) = self.script.next() {
            match item {
                Item::Statement(statement, rows) => self.statements(statement, &rows).await?,
                _ if self.results.has_match() => return Err(Stop::Match),
                Item::Connect { database, user } => self.connect(database, user).await?,
                Item::Mistake(why) => self.mistake(&why)?,
                Item::Unsupported(why) => return Err(self.unsupported(&why)),
            }
        }
        Ok(())
    }

    fn begin_session(&mut self) {
        self.script.variables.set("DBNAME", Some(&self.results.database));
        self.script.variables.set("ENCODING", Some("UTF8"));

        let settings = self.session.remarks().settings;
        self.script.has_backslash_escapes = settings.has_backslash_escapes;
        if let Some((major, minor)) = settings.version {
            self.version = Some(major);
            self.script.variables.set("SERVER_VERSION_NAME", Some(&format!("{major}.{minor}")));
            self.script.variables.set("SERVER_VERSION_NUM", Some(&format!("{major}{minor:04}")));
        }
    }

    /// `None` if this text cannot be several statements, or the server gives no second session.
    async fn parser_for(&mut self, statement: &Statement) -> Option<Parser<'_>> {
        statement.possible_starts().first()?;
        if self.parser.is_none() {
            self.parser = self.env.world.dial().open_as(&self.request.at, &self.request.login, TRY_LIMIT).await.ok();
        }
        Some(Parser { session: self.parser.as_deref()?, limit: self.limit, allows_text: self.script.allows_text })
    }

    /// Runs the text up to a semicolon.
    async fn statements(&mut self, text: Statement, rows: &RowUse) -> Result<(), Stop> {
        if server_limits::is_newer_dump_setting(text.without_comments(), self.version) {
            return Ok(());
        }
        let parts = if self.allows_missing_semicolons
            && let Some(parser) = self.parser_for(&text).await
        {
            parser.split(&text).await
        } else {
            vec![text]
        };

        let Some((last, earlier)) = parts.split_last() else { return Ok(()) };
        self.results.add_missing_semicolons(parts.iter().skip(1).map(Statement::first_line));
        for part in earlier {
            self.send(part, &RowUse::Result, part.last_line()).await?;
        }
        self.statement(last, rows).await
    }

    async fn cause(&mut self, statement: &Statement, failure: &Failure) -> Option<ErrorCause> {
        let (sqlstate, message) = failure.refusal()?;
        if sqlstate == SYNTAX_ERROR
            && let Some(parser) = self.parser_for(statement).await
            && let Some(cut) = parser.next_cut(statement, 0).await
            && cut.follows_valid_statement
        {
            return Some(ErrorCause::Semicolon { next_line: statement.line_at(cut.at) });
        }
        server_limits::cause(message, statement.without_comments(), self.version)
    }

    fn unsupported(&self, why: &Text) -> Stop {
        Stop::Trouble(Trouble::Unsupported(text!("{}:{}: {why}", self.results.file, self.script.line())))
    }

    fn mistake(&mut self, why: &Text) -> Result<(), Stop> {
        self.results.add_mistake(self.script.line(), why);
        self.after_error()
    }

    fn after_error(&self) -> Result<(), Stop> {
        if self.results.interruption.is_some() || self.script.variables.is_on("ON_ERROR_STOP") {
            return Err(Stop::Error);
        }
        Ok(())
    }

    async fn statement(&mut self, statement: &Statement, rows: &RowUse) -> Result<(), Stop> {
        let output = self.send(statement, rows, self.script.line()).await?;
        let Some(output) = output.filter(|output| !output.columns.is_empty()) else { return Ok(()) };
        match (rows, &output.rows[..]) {
            (RowUse::Result, _) => {}
            _ if output.left_out > 0 => {
                return Err(self.unsupported(&text!(
                    "результат для \\gset или \\gexec слишком велик для labrun",
                    "the result for \\gset or \\gexec is too large for labrun"
                )));
            }
            (RowUse::Variables { prefix }, [row]) => {
                for (column, cell) in output.columns.iter().zip(row) {
                    self.script.variables.set(&format!("{prefix}{column}"), cell.as_deref());
                }
            }
            (RowUse::Variables { .. }, _) => {
                self.mistake(&text!("для \\gset нужна ровно одна строка", "\\gset needs exactly one row"))?;
            }
            (RowUse::Statements, all) => {
                for text in Vec::from_iter(all.iter().flatten().flatten()) {
                    let generated = Statement::generated(text, self.script.line());
                    self.send(&generated, &RowUse::Result, self.script.line()).await?;
                }
            }
        }
        Ok(())
    }

    /// Sends a statement and records its end. `None` if it has failed, and the file continues.
    async fn send(
        &mut self,
        statement: &Statement,
        rows: &RowUse,
        last_line: usize,
    ) -> Result<Option<SqlOutput>, Stop> {
        let data = statement.has_copy_data().then(|| self.script.take_copy_data());
        if self.results.has_match() {
            return self.look_for_better_query(statement, rows).await.map(|()| None);
        }
        self.session.offer_copy_data(data);
        let mut answer = self.ask(statement.written()).await;
        self.session.offer_copy_data(None);
        let remarks = self.session.remarks();
        let mut lines = Lines { place: statement.first_line(), last: last_line };
        if remarks.has_asked_for_data {
            lines.place = remarks.data_line.map_or(lines.place, |line| last_line.saturating_add(line));
            lines.last = self.script.line();
        } else if let Some(position) = remarks.position {
            lines.place = statement.line_of(position);
        }
        self.script.has_backslash_escapes = remarks.settings.has_backslash_escapes;
        // The file is already decoded, whatever it says about itself.
        if remarks.settings.has_other_encoding && answer.is_ok() {
            answer = self.ask("SET client_encoding = 'UTF8'").await.and(answer);
        }
        let refusal = answer.as_ref().err().and_then(Failure::refusal);
        if statement.begins_with("copy") && refusal.is_some_and(|(sqlstate, _)| sqlstate == UNDEFINED_FILE) {
            return Err(self.unsupported(&text!(
                "для COPY нужен файл, которого нет на сервере лабораторной",
                "COPY needs a file that the lab's server does not have"
            )));
        }
        self.set_status(refusal, answer.as_ref().map_or(0, |output| output.count));
        if let Ok(output) = &mut answer {
            if *rows == RowUse::Result {
                self.compare(statement, output).await?;
            }
            // Only the comparison needs more rows than a result keeps.
            let all = std::mem::take(output);
            output.append(all, KEPT);
        }
        self.results.add_statement(statement, &answer, &remarks, *rows == RowUse::Result);
        match answer {
            Ok(_) if self.is_search_finished() => Err(Stop::Match),
            Ok(output) => Ok(Some(output)),
            Err(failure) => {
                let cause = self.cause(statement, &failure).await;
                self.results.add_failure(lines, failure, cause);
                self.after_error().map(|()| None)
            }
        }
    }

    async fn compare(&mut self, statement: &Statement, output: &SqlOutput) -> Result<(), Stop> {
        let (Some(model), Some(search)) = (&mut self.model, &mut self.results.search) else { return Ok(()) };
        if output.columns.is_empty() {
            return Ok(());
        }
        let query = Query { line: statement.first_line(), ..query_of(statement.without_comments(), output) };
        let author = Author { session: &*self.session, user: self.user, database: &self.results.database };
        Box::pin(model.compare(search, query, &author, self.env, self.limit)).await.map_err(Stop::Trouble)
    }

    fn is_search_finished(&self) -> bool {
        self.results.search.as_ref().is_some_and(Search::is_finished)
    }

    /// A query has the model's rows, but differs on other data. It can be that of another task, with the right one below it.
    /// The step has passed already, so the rest of the file must change no data and no other result.
    async fn look_for_better_query(&mut self, statement: &Statement, rows: &RowUse) -> Result<(), Stop> {
        if *rows != RowUse::Result || !is_query(statement.written()) {
            return Ok(());
        }

        let give_up = Box::pin(self.limit.reached_within(self.limit.left() / 4));
        match self.session.run_until(statement.written(), self.result_limit(), give_up).await {
            Ok(Ok(output)) => self.compare(statement, &output).await?,
            Ok(Err(_)) => {}
            Err(_) => return Err(Stop::Match),
        }
        let is_late = self.limit.left() < self.limit.time / 3;
        if is_late || self.is_search_finished() { Err(Stop::Match) } else { Ok(()) }
    }

    fn result_limit(&self) -> Room {
        self.model.as_ref().map_or(KEPT, |model| model.result_limit)
    }

    async fn ask(&mut self, statement: &str) -> Result<SqlOutput, Failure> {
        let outcome = self.session.run_until(statement, self.result_limit(), Box::pin(&mut *self.deadline)).await;
        Failure::of(outcome, self.limit.elapsed().min(self.limit.time))
    }

    /// Sets the variables in which psql describes the last statement.
    fn set_status(&mut self, refusal: Option<(&str, &str)>, count: u64) {
        let variables = &mut self.script.variables;
        variables.set("ERROR", Some(&refusal.is_some().to_string()));
        variables.set("SQLSTATE", Some(refusal.map_or("00000", |(sqlstate, _)| sqlstate)));
        variables.set("ROW_COUNT", Some(&count.to_string()));
        if let Some((sqlstate, message)) = refusal {
            variables.set("LAST_ERROR_SQLSTATE", Some(sqlstate));
            variables.set("LAST_ERROR_MESSAGE", Some(message));
        }
    }

    async fn connect(&mut self, database: Option<String>, user: Option<String>) -> Result<(), Stop> {
        if user.is_some_and(|user| user != self.user) {
            return Err(self.unsupported(&text!(
                "\\connect не может сменить пользователя: файл выполняет `{}`",
                "\\connect cannot change the user: the file runs as `{}`",
                self.user
            )));
        }
        if self.request.session.is_some() {
            return Err(self.unsupported(&text!(
                "\\connect не может заменить сеанс, который нужен другим шагам",
                "\\connect cannot replace a session that other steps need"
            )));
        }
        let database = database.unwrap_or_else(|| self.results.database.clone());
        let (dial, login) =
            (self.env.world.dial(), Login { database: Some(database.clone()), ..self.request.login.clone() });
        let opened = tokio::select! {
            biased;
            () = &mut *self.deadline => Err(Failure::GivenUp(GivenUp::Cancelled, self.limit.time)),
            opened = dial.open_as(&self.request.at, &login, TRY_LIMIT) => opened.map_err(Failure::NotSent),
        };
        match opened {
            Ok(session) => {
                (self.session, self.results.database) = (Arc::from(session), database);
                self.begin_session();
                Ok(())
            }
            // psql also stops here, so that the rest does not run in the wrong database.
            Err(failure) => {
                self.results.add_failure(Lines::single(self.script.line()), failure, None);
                Err(Stop::Error)
            }
        }
    }
}
