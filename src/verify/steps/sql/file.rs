//! Runs a student's file one statement at a time, and continues after errors, as `psql -f` does.

use std::sync::Arc;

use super::super::limit::{Limit, TRY_LIMIT};
use super::super::{CheckEnv, Trouble};
use super::Request;
use super::connection::StepSession;
use super::reading::Reading;
use super::results::{Lines, Results};
use super::send::{Failure, KEPT, MAX_SESSIONS, open};
use crate::world::Session;
use labrun_deploy::GiveUp;
use labrun_homework::answers::Settings;
use labrun_homework::script::{Item, RowUse, Script, Statement};
use labrun_homework::semicolons::{Parser, SYNTAX_ERROR};
use labrun_homework::server::COPY;
use labrun_homework::{error_causes, parts};
use labrun_lab::model::SqlStep;
use labrun_lab::results::ErrorCause;
use labrun_lab::{Text, text};
use labrun_observe::SqlOutput;
use labrun_observe::sql::{GivenUp, Login, Remarks, database};

const UNDEFINED_FILE: &str = "58P01";

/// Why the rest of a file is not run.
enum Stop {
    /// The results have the error.
    Error,
    /// labrun does not do what the file asks for.
    Unsupported(Text),
}

/// One run of a file.
struct Execution<'a, 'limit, 'model> {
    step: &'a SqlStep,
    request: &'a Request,
    env: &'a CheckEnv<'a>,
    limit: &'a Limit,
    /// All statements share the step's time.
    deadline: &'a mut GiveUp<'limit>,
    user: &'a str,
    /// The login for the student's copy of the database, if the file runs in one.
    in_copy: Option<&'a Login>,
    session: Arc<dyn Session>,
    /// The second session, once a statement has needed it.
    parser: Option<StepSession<'a>>,
    /// The server's major version.
    version: Option<u32>,
    script: Script<'a>,
    /// Whether the last statement has failed.
    has_failed: bool,
    /// For a step with a model.
    reading: Option<&'a mut Reading<'model>>,
    results: &'a mut Results,
}

/// The results of the file, unless no session can be opened for it.
pub(super) async fn run(
    step: &SqlStep,
    request: &Request,
    mut results: Results,
    mut reading: Option<&mut Reading<'_>>,
    env: &CheckEnv<'_>,
    limit: &Limit,
) -> Result<Result<Results, Failure>, Trouble> {
    let credentials = request.login.applied_to(env.world.deployment().credentials());
    let copy = env.world.homework().and_then(|homework| homework.copy());
    let in_copy = copy.map(|_| Login { database: Some(COPY.to_owned()), ..request.login.clone() });
    results.limits_each_statement = reading.is_some();

    let mut deadline: GiveUp<'_> = Box::pin(limit.reached());
    for _ in 0..step.sessions.unwrap_or(1).clamp(1, MAX_SESSIONS) {
        let opened = match &in_copy {
            Some(login) => {
                let dial = env.world.dial();
                limit.unless_stopped(dial.open_as(&request.at, login, TRY_LIMIT)).await?.map(Arc::from)
            }
            None => limit.unless_stopped(open(request, env, limit)).await?,
        };
        let session = match opened {
            Ok(session) => session,
            Err(error) => return Ok(Err(Failure::NotSent(error))),
        };

        results.database = database(&credentials).to_owned();
        let mut execution = Execution {
            step,
            request,
            env,
            limit,
            deadline: &mut deadline,
            user: &credentials.superuser,
            in_copy: in_copy.as_ref(),
            session,
            parser: None,
            version: None,
            script: Script::default(),
            has_failed: false,
            reading: reading.as_deref_mut(),
            results: &mut results,
        };
        let end = execution.run_parts().await;
        drop(execution);
        results.end_session();
        match end {
            Ok(()) => {}
            Err(Stop::Error) => break,
            Err(Stop::Unsupported(why)) => return Err(Trouble::Unsupported(why)),
        }
    }
    Ok(Ok(results))
}

impl<'a> Execution<'a, '_, '_> {
    /// Runs the student's files and cells one after another, or else the one file.
    async fn run_parts(&mut self) -> Result<(), Stop> {
        let text = self.request.statement.as_str();
        let parts = if self.step.allow_text { parts::split(text) } else { Vec::new() };
        self.results.sources = parts.iter().map(|(part, _)| part.clone()).collect();
        self.results.text_lines.clear();
        if parts.is_empty() {
            return self.run(Script::new(text)).await;
        }

        for (part, text) in parts {
            match self.run(Script::below(part.lines_above, text)).await {
                // One file's `ON_ERROR_STOP` says nothing about the next one.
                Err(Stop::Error) if self.results.interruption.is_none() => {}
                end => end?,
            }
            // Neither must its failed transaction. Outside of one, this is only a warning.
            if std::mem::take(&mut self.has_failed) {
                let _ = self.ask("ROLLBACK").await;
            }
        }
        Ok(())
    }

    async fn run(&mut self, script: Script<'a>) -> Result<(), Stop> {
        self.script = script;
        self.script.allows_text = self.step.allow_text;
        self.script.variables.set("USER", Some(self.user));
        self.begin_session();

        let mut end = Ok(());
        while end.is_ok()
            && let Some(item) = self.script.next()
        {
            end = match item {
                Item::Statement(statement, rows) => self.statements(statement, &rows).await,
                Item::Connect { database, user } => self.connect(database, user).await,
                Item::Mistake(why) => self.mistake(&why),
                Item::Unsupported(why) => Err(self.unsupported(&why)),
            };
            // The queries below it can still be right.
            if let (Err(Stop::Unsupported(why)), Some(reading)) = (&end, &mut self.reading) {
                reading.gap.get_or_insert_with(|| why.clone());
                end = Ok(());
            }
        }
        self.results.text_lines.append(&mut self.script.text_lines);
        end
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
            let login = self.in_copy.unwrap_or(&self.request.login);
            let session = self.env.world.dial().open_as(&self.request.at, login, TRY_LIMIT).await.ok()?;
            self.parser = Some(StepSession { session, limit: self.limit });
        }
        Some(Parser { session: self.parser.as_ref()?, allows_text: self.script.allows_text })
    }

    /// Runs the text up to a semicolon.
    async fn statements(&mut self, text: Statement, rows: &RowUse) -> Result<(), Stop> {
        if error_causes::is_newer_dump_setting(text.without_comments(), self.version) {
            return Ok(());
        }
        let parts = if self.step.allow_missing_semicolons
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

    /// The cause of a failure, with its line if the server's position is another one.
    async fn cause(&mut self, statement: &Statement, failure: &Failure) -> Option<(ErrorCause, Option<usize>)> {
        let (sqlstate, message) = failure.refusal()?;
        if let Some((cause, line)) = error_causes::invisible_character(statement) {
            return Some((cause, Some(line)));
        }
        if sqlstate == SYNTAX_ERROR
            && let Some(parser) = self.parser_for(statement).await
            && let Some(cut) = parser.next_cut(statement, 0).await
            && cut.follows_valid_statement
        {
            return Some((ErrorCause::Semicolon { next_line: statement.line_at(cut.at) }, None));
        }

        let of_rights = self.reading.as_ref().and_then(|reading| reading.answers.cause(message));
        let cause = error_causes::cause(message, statement.without_comments(), self.version).or(of_rights)?;
        Some((cause, None))
    }

    fn unsupported(&self, why: &Text) -> Stop {
        Stop::Unsupported(text!("{}: {why}", self.results.place(self.script.line())))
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
        if !self.is_wanted(statement)? {
            return Ok(None);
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
        self.has_failed = answer.is_err();
        if *rows == RowUse::Result {
            self.read(statement, &answer, &remarks).await;
        }
        if let Ok(output) = &mut answer {
            // Only the comparison needs more rows than a result keeps.
            let all = std::mem::take(output);
            output.append(all, KEPT);
        }
        self.results.add_statement(statement, &answer, &remarks, *rows == RowUse::Result);
        match answer {
            Ok(output) => Ok(Some(output)),
            Err(failure) => {
                let (cause, line) = self.cause(statement, &failure).await.unzip();
                lines.place = line.flatten().unwrap_or(lines.place);
                self.results.add_failure(lines, failure, cause);
                self.after_error().map(|()| None)
            }
        }
    }

    /// Whether a step with a model runs this statement. It keeps a part of its time for the comparison.
    fn is_wanted(&mut self, statement: &Statement) -> Result<bool, Stop> {
        let Some(reading) = &mut self.reading else { return Ok(true) };
        if self.limit.is_stopped() || self.limit.left() < self.limit.time / 4 {
            let place = self.results.place(statement.first_line());
            reading.gap.get_or_insert(text!(
                "{place}: на остаток файла не хватило времени",
                "{place}: there was no time for the rest of the file"
            ));
            return Err(Stop::Error);
        }
        Ok(!reading.skips(statement))
    }

    /// Gives a statement's end to the tasks.
    async fn read(&mut self, statement: &Statement, answer: &Result<SqlOutput, Failure>, remarks: &Remarks) {
        let Some(reading) = &mut self.reading else { return };
        let output = match answer {
            Ok(output) => output,
            Err(failure) => return reading.add_failure(statement, failure),
        };
        let has_rows = !output.columns.is_empty();
        reading.add_success(statement, remarks.tag.as_deref().unwrap_or_default(), has_rows);
        if !has_rows {
            return;
        }

        // Before the query, this would take the snapshot of a transaction that has yet to choose its isolation.
        if reading.settings.is_none() {
            let query = Settings::query();
            let asked = self.session.run_until(&query, KEPT, Box::pin(self.limit.reached_within(TRY_LIMIT))).await;
            reading.settings = asked.ok().and_then(Result::ok).map(Settings::of);
        }
        reading.add_rows(statement, output, &self.results.database);
    }

    async fn ask(&mut self, statement: &str) -> Result<SqlOutput, Failure> {
        let Some(reading) = &self.reading else {
            let outcome = self.session.run_until(statement, KEPT, Box::pin(&mut *self.deadline)).await;
            return Failure::of(outcome, self.limit.elapsed().min(self.limit.time));
        };
        let time = reading.statement_time.min(self.limit.left() * 2 / 3);
        let give_up = Box::pin(self.limit.reached_within(time));
        Failure::of(self.session.run_until(statement, reading.answers.room(), give_up).await, time)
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
        // Whatever a student calls the database, there is only the copy. All others are shared with the class.
        let database = match (self.in_copy, database) {
            (None, Some(named)) => named,
            _ => self.results.database.clone(),
        };
        let in_named = Login { database: Some(database.clone()), ..self.request.login.clone() };
        let login = self.in_copy.unwrap_or(&in_named);
        let dial = self.env.world.dial();
        let opened = tokio::select! {
            biased;
            () = &mut *self.deadline => Err(Failure::GivenUp(GivenUp::Cancelled, self.limit.time)),
            opened = dial.open_as(&self.request.at, login, TRY_LIMIT) => opened.map_err(Failure::NotSent),
        };
        match opened {
            Ok(session) => {
                (self.session, self.results.database) = (Arc::from(session), database);
                self.begin_session();
                if let Some(reading) = &mut self.reading {
                    reading.settings = None;
                }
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
