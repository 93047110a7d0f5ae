//! Progress on stderr: one changing line on a terminal, otherwise plain lines.

use labrun_lab::localized;
use std::sync::Mutex;
use std::time::{Duration, Instant};

use console::Term;
use indicatif::{ProgressBar, ProgressStyle};

use super::{Globals, output};
use labrun_deploy::Progress;
use labrun_verify::terminal::one_line;

/// The time without a line after which the status is printed, if stderr is not a terminal.
const QUIET: Duration = Duration::from_secs(5);
/// The same for brief output, which only has to show that labrun is still working.
const BRIEF_QUIET: Duration = Duration::from_secs(60);
/// The columns for the spinner and the time.
const MARGIN: usize = 7;

/// Shows the progress of an operation.
pub struct ProgressDisplay {
    form: Form,
    is_brief: bool,
}

enum Form {
    /// One changing line on a terminal.
    Moving(ProgressBar),
    /// Plain lines, with the time of the last one.
    Plain(Mutex<Option<Instant>>),
    /// No output, because of `--json`.
    Silent,
}

impl ProgressDisplay {
    /// Keeps a line for every stage, in the form that suits stderr.
    pub fn new(globals: &Globals) -> ProgressDisplay {
        ProgressDisplay::start(globals, false)
    }

    /// Keeps no lines for routine stages.
    pub fn brief(globals: &Globals) -> ProgressDisplay {
        ProgressDisplay::start(globals, true)
    }

    fn start(globals: &Globals, is_brief: bool) -> ProgressDisplay {
        if globals.json {
            return ProgressDisplay { form: Form::Silent, is_brief };
        }
        let bar = ProgressBar::new_spinner();
        if bar.is_hidden() {
            return ProgressDisplay { form: Form::Plain(Mutex::new(is_brief.then(Instant::now))), is_brief };
        }
        let style = if globals.colors_err() {
            "{spinner:.cyan} {elapsed:>3.dim} {msg}"
        } else {
            "{spinner} {elapsed:>3} {msg}"
        };
        // The template is a valid constant; the default style would also do.
        bar.set_style(ProgressStyle::with_template(style).unwrap_or_else(|_| ProgressStyle::default_spinner()));
        bar.enable_steady_tick(Duration::from_millis(100));
        ProgressDisplay { form: Form::Moving(bar), is_brief }
    }

    /// Shows what is happening now.
    pub fn status(&self, text: &str) {
        self.show(text, "…");
    }

    /// `label` begins a plain line.
    fn show(&self, text: &str, label: &str) {
        match &self.form {
            Form::Moving(bar) => {
                let width = output::width(&Term::stderr()).unwrap_or(usize::MAX);
                bar.set_message(one_line(text, width.saturating_sub(MARGIN)));
            }
            Form::Plain(last) => {
                let Ok(mut last) = last.lock() else { return };
                let quiet = if self.is_brief { BRIEF_QUIET } else { QUIET };
                if last.is_none_or(|last| last.elapsed() >= quiet) {
                    output::message!("  {label} {text}");
                    *last = Some(Instant::now());
                }
            }
            Form::Silent => {}
        }
    }

    /// Removes the changing line.
    pub fn finish(&self) {
        if let Form::Moving(bar) = &self.form {
            bar.finish_and_clear();
        }
    }
}

impl Drop for ProgressDisplay {
    fn drop(&mut self) {
        self.finish();
    }
}

impl Progress for ProgressDisplay {
    fn stage(&self, text: &str) {
        match &self.form {
            Form::Moving(bar) => {
                bar.println(format!("· {text}"));
                bar.set_message(String::new());
            }
            Form::Plain(last) => {
                output::message!("{text}");
                if let Ok(mut last) = last.lock() {
                    *last = Some(Instant::now());
                }
            }
            Form::Silent => {}
        }
    }

    fn routine_stage(&self, text: &str) {
        if self.is_brief { self.status(text) } else { self.stage(text) }
    }

    fn waiting(&self, not_yet: &str) {
        self.show(not_yet, &localized!("ожидание:", "waiting:"));
    }
}
