//! What the commands that run checks print meanwhile: a line for each check, or with `--verbose` for each step.

use std::io;

use console::Term;

use super::progress::ProgressDisplay;
use super::{Globals, output};
use labrun_deploy::Progress;
use labrun_lab::model::Lang;
use labrun_record::run::QUESTIONS;
use labrun_record::{Event, Stamped};
use labrun_verify::terminal::{Style, named, verdict_line};
use labrun_verify::{Consumer, Terminal};

/// How much progress to print.
#[derive(Debug, Clone, Copy, Default, clap::Args)]
pub struct Verbosity {
    /// Print every step, instead of one line for each check.
    #[arg(long, short)]
    verbose: bool,
}

impl Verbosity {
    /// Shows the stages before and after the checks.
    pub fn stages(self, globals: &Globals) -> ProgressDisplay {
        if self.verbose { ProgressDisplay::new(globals) } else { ProgressDisplay::brief(globals) }
    }

    /// Shows the checks on stderr.
    pub fn checks(self, globals: &Globals, lang: Lang) -> Box<dyn Consumer> {
        let style = Style { lang, colours: globals.colors_err(), width: output::width(&Term::stderr()) };
        match self.verbose {
            true => Box::new(Terminal::new(io::stderr(), style)),
            false => Box::new(CheckLines { globals: globals.clone(), style, running: None }),
        }
    }
}

/// Prints a line for each check. Reasons and outages are left to the summary.
struct CheckLines {
    globals: Globals,
    style: Style,
    running: Option<RunningCheck>,
}

struct RunningCheck {
    id: String,
    heading: String,
    began_ms: u64,
    progress: ProgressDisplay,
}

impl Consumer for CheckLines {
    fn receive(&mut self, Stamped { event, at_ms, .. }: &Stamped) -> io::Result<()> {
        let lang = self.style.lang;
        match (event, &self.running) {
            (Event::CheckStarted { check, title, .. }, _) => {
                let title = named(title, check, lang);
                let heading = if title == *check { title } else { format!("{check}: {title}") };
                let progress = ProgressDisplay::brief(&self.globals);
                progress.status(&heading);
                self.running = Some(RunningCheck { id: check.clone(), heading, began_ms: *at_ms, progress });
            }
            (Event::StepStarted { scope, title }, Some(check)) => {
                let step = named(title, scope.rsplit('/').next().unwrap_or(scope), lang);
                check.progress.status(&format!("{}: {step}", check.id));
            }
            (Event::Waiting { not_yet, .. }, Some(check)) => check.progress.status(not_yet.get(lang)),
            (Event::Progress { text, .. }, Some(check)) => check.progress.stage(text.get(lang)),
            (Event::CheckFinished { part, verdict, reason, .. }, Some(check)) => {
                let line = verdict_line(*verdict, at_ms.saturating_sub(check.began_ms), &check.heading, self.style);
                self.running = None;
                output::message!("{line}");
                // The summary does not list the experiments of the questions.
                if let Some(reason) = reason.as_ref().filter(|_| part == QUESTIONS) {
                    output::message!("  {}", reason.get(lang));
                }
            }
            _ => {}
        }
        Ok(())
    }
}
