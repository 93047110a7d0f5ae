//! `labrun step` sends a request to the deployment's session of step-by-step mode and prints the response. The session
//! is a separate process, which the first `labrun step` starts (see `verify::stepping`).

mod responses;

use std::fs::File;
use std::process::Stdio;
use std::time::Duration;

use tokio::process::{Child, Command};

use self::responses::{ResponsePrinter, next_steps};
use super::target::{Held, Selection, Target};
use super::verify::{OtherChecks, cancel_on_request};
use super::{CliError, Globals, exit, gate, output};
use labrun_deploy::{BackendKind, state};
use labrun_drill::DrillError;
use labrun_drill::gate::{Consent, Stakes};
use labrun_lab::model::{Span, Text};
use labrun_lab::{locale, localized, text};
use labrun_operation::stop;
use labrun_operation::wait::{Answer, Unmet, until};
use labrun_verify::stepping::protocol::{self, Connection, Message, Outcome, Request};
use labrun_verify::stepping::{serve, show};
use labrun_verify::summary::summary;
use labrun_verify::world::live::Live;
use labrun_verify::{cancellation, check, runner};

/// The file with the session's stderr output, in the deployment's folder.
pub const LOG: &str = "step.log";
/// The time limit for starting a session.
const START_LIMIT: Duration = Duration::from_secs(20);
/// How long a session waits for a request by default.
const PATIENCE: Duration = Duration::from_secs(3600);

/// Run a lab step by step.
#[derive(Debug, Clone, clap::Args)]
pub struct Args {
    #[command(flatten)]
    pub target: Target,
    #[command(flatten)]
    checks: OtherChecks,
    /// Show the next step without running it.
    #[arg(long, visible_alias = "explain", conflicts_with_all = ["again", "to", "all", "quit"])]
    dry_run: bool,
    /// Repeat the step that did not pass, or with CHECK, restart that check.
    #[arg(long, value_name = "CHECK", num_args = 0..=1, conflicts_with_all = ["to", "all", "quit"])]
    again: Option<Option<String>>,
    /// Continue to a part, a check or CHECK/STEP, or to the first step that does not pass.
    #[arg(long, value_name = "STEP", conflicts_with_all = ["all", "quit"])]
    to: Option<String>,
    /// Continue to the end, or to the first step that does not pass.
    #[arg(long, conflicts_with = "quit")]
    all: bool,
    /// End step-by-step mode: stop the clients, undo faults and store the run.
    #[arg(long)]
    quit: bool,
    /// End step-by-step mode automatically after this time without a request.
    #[arg(long, value_name = "TIME", default_value = "60m", value_parser = |text: &str| Span::try_from(text.to_owned()))]
    patience: Span,
    /// Run as the session's process.
    #[arg(long, hide = true)]
    serve: bool,
    /// A note to show at the start of the session, as JSON.
    #[arg(long, hide = true, value_parser = |text: &str| serde_json::from_str::<Text>(text))]
    note: Vec<Text>,
}

impl Args {
    pub async fn run(self, globals: &Globals) -> Result<u8, CliError> {
        if self.serve {
            return self.run_session(globals).await;
        }
        let selection = Selection::resolve(globals, self.target.attach.as_ref()).await?;
        if !self.quit {
            // If the folder was moved after the start of the session, the session can be ended, but not continued.
            state::read(&selection.dir)?;
        }
        let there = protocol::connect(&selection.dir)
            .await
            .map_err(io(localized!("подключиться к пошаговому режиму", "connect to the session")))?;
        let connection = match there {
            Some(connection) => {
                if (self.target.lab.is_some() || self.checks.checks.is_some()) && !globals.json {
                    output::message!(
                        "{}",
                        localized!(
                            "примечание: сеанс продолжается с той лабораторией, с которой начат; закончить его: \
                             --quit",
                            "note: the session continues with the lab from its start; end it with --quit"
                        )
                    );
                }
                connection
            }
            None if self.quit => return Err(CliError::NoSession(selection.name)),
            None if self.dry_run => return self.show_first(globals).await,
            None => {
                let held = self.hold(globals).await?;
                if let Some(stakes) = self.stakes(&held) {
                    gate::pass(globals, &held.deployment, stakes, "labrun step").await?;
                }
                self.begin(globals, held).await?
            }
        };
        self.ask(globals, &selection, connection).await
    }

    /// The options of `labrun step` without arguments.
    fn usual() -> Args {
        Args {
            target: Target { lab: None, attach: None, consent: Consent::default() },
            checks: OtherChecks { checks: None },
            dry_run: false,
            again: None,
            to: None,
            all: false,
            quit: false,
            patience: Span(PATIENCE),
            serve: false,
            note: Vec::new(),
        }
    }

    fn request(&self) -> Request {
        match (&self.again, &self.to) {
            (Some(check), _) => Request::Again(check.clone()),
            (None, Some(target)) => Request::To(target.clone()),
            (None, None) if self.all => Request::All,
            (None, None) if self.quit => Request::Quit,
            (None, None) if self.dry_run => Request::Show,
            (None, None) => Request::Step,
        }
    }

    /// Prepares the start of a session, and checks in advance whether it can start.
    async fn hold(&self, globals: &Globals) -> Result<Held, CliError> {
        let mut held = self.target.hold(globals, "labrun step").await?;
        held.loaded = self.checks.with_checks(held.loaded)?;
        check(&held.loaded, &*held.deployment.backend()).await?;
        held.print_notes(globals, locale::lang());
        Ok(held)
    }

    /// Shows the first step without starting a session.
    async fn show_first(&self, globals: &Globals) -> Result<u8, CliError> {
        let Held { deployment, loaded, .. } = self.hold(globals).await?;
        let backend = deployment.backend();
        let world = Live::new(backend.as_ref());
        if let Some(step) = runner::first(&loaded, &world).await {
            match globals.json {
                true => output::json(&Message::Shown(Box::new(step)))?,
                false => output::print(&show::show(&step, loaded.lab.file.language(locale::lang())))?,
            }
        }
        Ok(exit::OK)
    }

    /// What a session can damage, if labrun did not start the cluster.
    fn stakes(&self, held: &Held) -> Option<Stakes> {
        if held.deployment.kind() != BackendKind::Attached {
            return None;
        }
        Some(Stakes::new(held.loaded.lab.damage(None), self.target.consent))
    }

    /// Starts a session for the page of `labrun watch --open`, which cannot ask the user.
    async fn begin_unasked(&self, globals: &Globals) -> Result<Connection, CliError> {
        let held = self.hold(globals).await?;
        if let Some(stakes) = self.stakes(&held) {
            let stakes = stakes.in_attached(&held.deployment, |_| ()).await?;
            if stakes.needs_agreement() {
                return Err(DrillError::NotAgreed { command: "labrun step", options: stakes.agreeing_options() }.into());
            }
        }
        self.begin(globals, held).await
    }

    /// Starts the session's process, which takes the lock.
    async fn begin(&self, globals: &Globals, held: Held) -> Result<Connection, CliError> {
        let Held { deployment, notes, lock, .. } = held;
        if !globals.json {
            output::message!(
                "{}",
                globals.suggest(&localized!(
                    "начинается пошаговый режим; закончить его: labrun step --quit",
                    "starting step-by-step mode; to end it: labrun step --quit"
                ))
            );
        }
        drop(lock);
        let selection = Selection { name: deployment.name, dir: deployment.dir };
        let mut child = self
            .spawn(globals, &selection, &notes)
            .map_err(io(localized!("начать пошаговый режим", "start the session")))?;
        let reached = until::<Connection, String, _, _, _>(
            START_LIMIT,
            |_, _| (),
            || {
                let ended = child.try_wait();
                async {
                    match (protocol::connect(&selection.dir).await, ended) {
                        (Ok(Some(connection)), _) => Answer::Done(connection),
                        (_, Ok(Some(status))) => {
                            Answer::Never(localized!("процесс завершился ({status})", "it ended with {status}"))
                        }
                        _ => Answer::NotYet(text!(
                            "процесс ещё не принимает подключения",
                            "it does not accept connections yet"
                        )),
                    }
                }
            },
        );
        reached.await.map_err(|unmet| {
            let log = std::fs::read_to_string(selection.dir.join(LOG)).unwrap_or_default();
            let why = match unmet {
                Unmet::Never(why) => why,
                Unmet::TimedOut { last, .. } => last.to_string(),
            };
            CliError::SessionFailed(format!("{why}\n{}", log.trim_end()).trim_end().to_owned())
        })
    }

    fn spawn(&self, globals: &Globals, selection: &Selection, notes: &[Text]) -> std::io::Result<Child> {
        let log = File::create(selection.dir.join(LOG))?;
        let mut command = Command::new(std::env::current_exe()?);
        command.arg("step").args(&self.target.lab).args(["--serve", "--lang", locale::lang().code()]);
        command.args(["--patience", &self.patience.to_string(), "--name", &selection.name]);
        if let Some(checks) = &self.checks.checks {
            command.args(["--checks", checks]);
        }
        for note in notes {
            command.arg("--note").arg(serde_json::to_string(&labrun_lab::Bilingual(note))?);
        }
        command.arg("--output").arg(std::path::absolute(&globals.output)?);
        command.stdin(Stdio::null()).stdout(Stdio::null()).stderr(log);
        // Ctrl-C in this terminal must not reach the session.
        command.process_group(0).spawn()
    }

    async fn run_session(self, globals: &Globals) -> Result<u8, CliError> {
        let Held { deployment, loaded, interpreter, lock, .. } = self.target.hold(globals, "labrun step").await?;
        let loaded = self.checks.with_checks(loaded)?;
        let (canceller, cancel) = cancellation();
        let (from_outside, requested) = cancellation();
        let listening = cancel_on_request(from_outside);
        let canceller = std::sync::Arc::new(canceller);
        let passing_on = tokio::spawn({
            let canceller = std::sync::Arc::clone(&canceller);
            async move {
                requested.cancelled().await;
                canceller.cancel();
            }
        });
        let with = serve::SessionSettings { patience: self.patience.0, notes: self.note, interpreter };
        let verified = serve::serve(&loaded, &deployment, lock, with, (canceller, cancel)).await;
        passing_on.abort();
        listening.abort();
        Ok(super::verify::code(&verified?))
    }

    /// Sends the request and prints the responses. Ctrl-C ends the session cleanly.
    async fn ask(&self, globals: &Globals, selection: &Selection, mut connection: Connection) -> Result<u8, CliError> {
        let request = self.request();
        connection
            .send(&request)
            .await
            .map_err(io(localized!("передать запрос в пошаговый режим", "send a request to the session")))?;
        let quiet = matches!(request, Request::To(_) | Request::All | Request::Quit);
        let mut printer = ResponsePrinter::new(globals, locale::lang(), quiet);
        let stop = stop::requested();
        tokio::pin!(stop);
        let mut stopping = false;
        loop {
            let message = tokio::select! {
                message = connection.receive::<Message>() => message.map_err(io(localized!(
                    "прочитать ответ пошагового режима",
                    "read the session's response")))?,
                () = &mut stop, if !stopping => {
                    stopping = true;
                    output::message!("{}", localized!(
                        "\nостановка: изменения на узлах отменяются, прогон записывается",
                        "\nstopping: what was done to the nodes is undone and the run is stored"));
                    quit(selection).await?;
                    continue;
                }
            };
            let Some(message) = message else { return Err(crashed(globals)) };
            printer.print(&message)?;
            if let Message::Outcome(outcome) = message {
                return self.ended(globals, selection, outcome, stopping);
            }
        }
    }

    fn ended(&self, globals: &Globals, selection: &Selection, outcome: Outcome, stopped: bool) -> Result<u8, CliError> {
        let option = globals.name_option(&selection.name);
        match outcome {
            Outcome::Waits { verdict, step, failed } => {
                if !globals.json {
                    output::print(&next_steps(&step, failed, &option, locale::lang()))?;
                }
                Ok(verdict.map_or(exit::OK, exit::of_verdict))
            }
            Outcome::Ended { dir, verdict, early } => {
                if !globals.json {
                    let run = labrun_report::read_run(&dir)?;
                    let lang = run.lab.language(locale::lang());
                    output::paragraphs(&format!("\n{}\n", summary(&run, lang, globals.colors_out()).trim_end()))?;
                    output::message!("{}", localized!("прогон: {}", "run: {}", output::path(&dir)));
                    output::message!(
                        "{}",
                        localized!("написать отчёт: labrun report{option}", "write its report: labrun report{option}")
                    );
                }
                Ok(match (stopped, early && self.quit) {
                    (true, _) => exit::INTERRUPTED,
                    (false, true) => exit::OK,
                    (false, false) => exit::of_verdict(verdict),
                })
            }
            Outcome::Refused { why } => Err(CliError::Refused(globals.suggest(why.get(locale::lang())))),
            Outcome::Broken { why } => Err(CliError::SessionFailed(why)),
        }
    }
}

/// Sends a request to the session and returns its result, without printing the responses. If there is no session, a request
/// for a step starts one.
pub async fn request(globals: &Globals, request: Request) -> Result<Outcome, CliError> {
    let selection = Selection::resolve(globals, None).await?;
    let there = protocol::connect(&selection.dir)
        .await
        .map_err(io(localized!("подключиться к пошаговому режиму", "connect to the session")))?;
    let mut connection = match there {
        Some(connection) => connection,
        None if request == Request::Quit => return Err(CliError::NoSession(selection.name)),
        None => Args::usual().begin_unasked(globals).await?,
    };
    connection
        .send(&request)
        .await
        .map_err(io(localized!("передать запрос в пошаговый режим", "send a request to the session")))?;
    loop {
        let message = connection
            .receive::<Message>()
            .await
            .map_err(io(localized!("прочитать ответ пошагового режима", "read the session's response")))?;
        match message {
            Some(Message::Outcome(outcome)) => return Ok(outcome),
            Some(_) => {}
            None => return Err(crashed(globals)),
        }
    }
}

fn crashed(globals: &Globals) -> CliError {
    let why = localized!(
        "процесс пошагового режима убит или аварийно завершился; отменить его сбои: labrun heal",
        "the session was killed or crashed; to undo its faults: labrun heal"
    );
    CliError::SessionFailed(globals.suggest(&why))
}

/// Ends the session.
async fn quit(selection: &Selection) -> Result<(), CliError> {
    let connection = protocol::connect(&selection.dir)
        .await
        .map_err(io(localized!("подключиться к пошаговому режиму", "connect to the session")))?;
    match connection {
        Some(mut connection) => connection
            .send(&Request::Quit)
            .await
            .map_err(io(localized!("передать запрос в пошаговый режим", "send a request to the session"))),
        None => Ok(()),
    }
}

fn io(what: String) -> impl Fn(std::io::Error) -> CliError {
    move |source| CliError::Io { what: what.clone(), source }
}
