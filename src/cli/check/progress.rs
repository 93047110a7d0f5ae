//! The progress of `labrun check` on stderr: the stages, the latest line of a build, and the checks.

use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Mutex, PoisonError};

use crate::progress::ProgressDisplay;
use crate::verbosity::Verbosity;
use crate::{Globals, output};
use labrun_deploy::Progress;
use labrun_diagnosis::Diagnosis;
use labrun_grade::run::{RunProgress, Stage};
use labrun_lab::model::Lang;
use labrun_lab::{Text, locale, localized};
use labrun_verify::Consumer;

/// The most characters of a build's line that are shown beside the spinner.
const WIDTH: usize = 68;

pub struct CheckProgress {
    globals: Globals,
    verbosity: Verbosity,
    /// A running verification selects English for everything else.
    lang: Lang,
    /// The changing line. The checks have their own.
    line: Mutex<Option<ProgressDisplay>>,
    has_ended_once: AtomicBool,
}

impl CheckProgress {
    pub fn new(globals: &Globals, verbosity: Verbosity) -> CheckProgress {
        let (line, has_ended_once) = Default::default();
        CheckProgress { globals: globals.clone(), verbosity, lang: locale::lang(), line, has_ended_once }
    }

    /// Removes the changing line.
    pub fn finish(&self) {
        self.line.lock().unwrap_or_else(PoisonError::into_inner).take();
    }

    fn begin(&self, stage: &str) {
        let shown = self.verbosity.stages(&self.globals);
        shown.stage(stage);
        *self.line.lock().unwrap_or_else(PoisonError::into_inner) = Some(shown);
    }
}

impl std::fmt::Debug for CheckProgress {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("CheckProgress").finish_non_exhaustive()
    }
}

impl RunProgress for CheckProgress {
    fn repeats(&self, reason: &Text) {
        self.finish();
        if !self.globals.json {
            output::message!("\n{}", reason.get(self.lang));
        }
    }

    fn stage(&self, stage: Stage) {
        self.finish();
        locale::within(self.lang, || {
            if self.has_ended_once.swap(stage == Stage::Removal, Ordering::Relaxed) && !self.globals.json {
                let again = localized!(
                    "одного этого запуска мало для оценки, поэтому проект запускается ещё раз",
                    "this run alone does not decide the mark, so the project is started again"
                );
                output::message!("\n{again}");
            }
            match stage {
                Stage::Build => self.begin(&localized!("сборка образа", "building an image")),
                Stage::Start => self.begin(&localized!("запуск контейнеров", "starting the containers")),
                Stage::Checks => {}
                Stage::Removal => self.begin(&localized!("завершение", "cleaning up")),
            }
        });
    }

    fn output(&self, line: &str) {
        if let Some(shown) = &*self.line.lock().unwrap_or_else(PoisonError::into_inner) {
            locale::within(self.lang, || shown.waiting(&line.trim().chars().take(WIDTH).collect::<String>()));
        }
    }

    fn error(&self, found: &Diagnosis) {
        if !self.globals.json {
            // A changing line is written again with its next state.
            let clear = if console::Term::stderr().is_term() { "\r\x1b[K" } else { "" };
            output::message!("{clear}{}", labrun_verify::terminal::one_line(found.brief().get(self.lang), 4 * WIDTH));
        }
    }

    fn consumers(&self) -> Vec<Box<dyn Consumer>> {
        if self.globals.json { Vec::new() } else { vec![self.verbosity.checks(&self.globals, self.lang)] }
    }
}
