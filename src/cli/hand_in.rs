//! The options of `labrun report` and `labrun check` for the report to hand in.

use std::path::{Path, PathBuf};

use futures_util::FutureExt;

use super::{CliError, Globals, exit, output};
use labrun_lab::{locale, localized};
use labrun_operation::stop;
use labrun_record::Run;
use labrun_report::hand_in::{self, EVIDENCE, Printed, README, Saved};
use labrun_report::{ReportError, Templates, for_students};

#[derive(Debug, clap::Args)]
#[group(id = "hand_in")]
#[command(mut_group("names", |names| names.requires("to")))]
pub struct Args {
    /// Write the report to hand in into this folder: README.md, its pictures, evidence.md and by-hand.md. Files that you have
    /// changed are never overwritten.
    #[arg(long, value_name = "DIR", required_if_eq("format", "pdf"))]
    pub to: Option<PathBuf>,
    #[command(flatten)]
    pub names: Names,
}

#[derive(Debug, clap::Args)]
#[group(id = "names")]
pub struct Names {
    /// Your name, for the title of the report to hand in
    #[arg(long, value_name = "NAME")]
    author: Option<String>,
    /// Your group or class
    #[arg(long, value_name = "NAME")]
    group: Option<String>,
    /// The name of your instructor
    #[arg(long, value_name = "NAME")]
    instructor: Option<String>,
}

impl Names {
    pub fn is_empty(&self) -> bool {
        self.author.is_none() && self.group.is_none() && self.instructor.is_none()
    }

    pub fn write(&self, to: &Path, run: &Run, templates: &Templates, pdf: bool) -> Result<Saved, CliError> {
        let [author, group, instructor] =
            [&self.author, &self.group, &self.instructor].map(|name| Some(name.as_ref()?.trim().to_owned()));
        let (names, lang) = (hand_in::Names { author, group, instructor }, run.lab.language(locale::lang()));
        let report = hand_in::render(&for_students(run), lang, templates, &names)?;
        output::template_failures(&report.failures);
        let saved = hand_in::save(to, &report)?;
        for file in &saved.kept {
            output::message!(
                "{}",
                localized!("примечание: ваши правки в {file} сохранены", "note: your changes to {file} were kept")
            );
        }
        if !report.unanswered.is_empty() && saved.kept.is_empty() {
            let numbers = Vec::from_iter(report.unanswered.iter().map(usize::to_string)).join(", ");
            let file = output::path(&saved.readme);
            let note = localized!(
                "примечание: контрольные вопросы без ответа: {numbers}; причины указаны в {file}, и там же можно дописать ответы",
                "note: control questions without an answer: {numbers}; {file} says why, and you can add your answers there"
            );
            output::message!("{note}");
        }
        Ok(Saved { printed: pdf.then(|| print(|| hand_in::print(to, &report))).transpose()?, ..saved })
    }
}

/// Prints the report in the folder as it is.
pub fn print_saved(to: &Path, templates: &Templates) -> Result<Saved, CliError> {
    let readme = to.join(README);
    let file = output::path(&readme);
    output::message!("{}", localized!("{file} печатается без изменений", "{file} is printed as it is"));
    let printed = print(|| hand_in::print_saved(to, templates))?;
    Ok(Saved { readme, evidence: to.join(EVIDENCE), printed: Some(printed), kept: Vec::new() })
}

/// Prints the PDF. A request to stop waits for the browser, so that its profile does not stay in the student's folder.
fn print(with_browser: impl FnOnce() -> Result<Printed, ReportError>) -> Result<Printed, CliError> {
    let mut requested = std::pin::pin!(stop::requested());
    // The first poll installs the signal handlers.
    let printed = requested.as_mut().now_or_never().is_none().then(with_browser);
    match printed.filter(|_| requested.now_or_never().is_none()) {
        Some(printed) => Ok(printed?),
        None => std::process::exit(i32::from(exit::INTERRUPTED)),
    }
}

pub fn paths(Saved { readme, evidence, printed, kept }: &Saved) -> serde_json::Value {
    let (pdf, page) = match printed {
        Some(Printed::Pdf(pdf)) => (Some(pdf), None),
        Some(Printed::Page(page)) => (None, Some(page)),
        None => (None, None),
    };
    serde_json::json!({ "markdown": readme, "evidence": evidence, "pdf": pdf, "page_to_print": page, "kept": kept })
}

pub fn print_paths(globals: &Globals, saved: &Saved) -> Result<(), CliError> {
    if globals.json {
        return output::json(&paths(saved));
    }
    let line = |path: &Path| localized!("отчёт: {}\n", "report: {}\n", output::path(path));
    let printed = match &saved.printed {
        Some(Printed::Pdf(pdf)) => line(pdf),
        Some(Printed::Page(page)) => localized!(
            "здесь нет браузера: чтобы получить PDF, откройте {} в своём, нажмите Ctrl+P и выберите «Сохранить как PDF»\n",
            "there is no browser here: for a PDF, open {} in yours, press Ctrl+P and choose \"Save as PDF\"\n",
            output::path(page)
        ),
        None => String::new(),
    };
    output::print(&(line(&saved.readme) + &printed))
}
