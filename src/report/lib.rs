//! The report: a pure function of a `Run`, in Russian or English, as Markdown with pictures and as a single HTML page.
//!
//! Every sentence about the run names its facts and links to them in the evidence; a sentence whose facts are
//! missing is left out ([`functions`]). Files in a run's folder:
//! ```text
//! report.md                the report in the language requested last
//! report.<lang>.md         the report in each language
//! evidence.<lang>.md       every fact, and the steps
//! by-hand.<lang>.md        the commands that repeat the lab
//! report.<lang>.html       all three as a self-contained page without scripts
//! junit.xml, results.tap   the results for other programs; summary.md for a GitHub job
//! images/<name>.<lang>.svg the pictures
//! facts/<id>.txt           the output of each fact; facts/SHA256SUMS has the checksums
//! project/                 the lab as a compose project
//! ```
//! [`hand_in`] writes the same report with a student's name into another folder.

mod application;
mod by_hand;
mod captured;
mod commands;
mod context;
mod diagram;
mod draw;
mod drill;
mod evidence;
mod figures;
mod files;
pub mod format;
pub mod functions;
pub mod hand_in;
mod hidden;
mod html;
mod key_figures;
pub mod live;
mod markdown;
mod names;
pub mod outputs;
pub mod pages;
mod picture;
mod project_commands;
mod prune;
mod questions;
pub mod redact;
mod render;
mod required;
mod roles;
mod sentences;
mod sessions;
mod settings;
mod shown;
mod siblings;
mod stored;
mod survival;
mod templates;
mod words;
mod write;

use labrun_lab::localized;
use std::path::{Path, PathBuf};

pub use functions::Withheld;
pub use hidden::for_students;
pub use render::{Report, render};
pub use stored::{find_run, read_run, read_series};
pub use templates::Templates;
pub use write::{Written, put, write};

/// Markdown as HTML. Markup in the text is escaped.
pub fn to_html(markdown: &str) -> String {
    html::body(markdown, &[])
}

/// Why a report could not be written.
#[derive(Debug, thiserror::Error, miette::Diagnostic)]
pub enum ReportError {
    /// A template has an error.
    #[error("{}", localized!("шаблон {name}, строка {line}: {message}", "template {name}, line {line}: {message}"))]
    #[diagnostic(
        code(LR0601),
        help(
            "{}", localized!(
                "свои шаблоны лабораторной хранятся в папке `templates/` рядом с её lab.yaml; если удалить оттуда \
                 файл, labrun возьмёт встроенный шаблон", "a lab's own templates are in `templates/` beside its lab.yaml; if you remove a file there, labrun uses its built-in template"
        ))
    )]
    Template {
        /// Its path below `templates/`.
        name: String,
        /// The line, or 0 if it is unknown.
        line: usize,
        /// What is wrong.
        message: String,
    },
    /// A template beside the lab cannot be used.
    #[error("{message}")]
    #[diagnostic(code(LR0602))]
    Unreadable {
        /// What is wrong.
        message: String,
        /// What to do.
        #[help]
        advice: Option<String>,
    },
    /// There is no such run.
    #[error("{}", localized!("прогон {wanted} не найден: {known}", "run {wanted} was not found: {known}"))]
    #[diagnostic(code(LR0604))]
    NoRun {
        /// The requested run, and where labrun looked for it.
        wanted: String,
        /// The runs that exist.
        known: String,
    },
    /// A run cannot be read.
    #[error("{}", localized!("{} — неверный файл прогона: {why}", "{} is not a valid run: {why}", path.display()))]
    #[diagnostic(
        code(LR0605),
        help(
            "{}", localized!(
                "labrun никогда не оставляет прогон записанным наполовину; файл изменён вручную или записан другой \
                 версией labrun", "labrun never leaves a half-written run; the file was edited, or written by a different version of labrun"
        ))
    )]
    BadRun {
        /// The file.
        path: PathBuf,
        /// Why not.
        why: String,
    },
    /// The run has no grade.
    #[error("{}", localized!("у прогона нет оценки: {why}", "the run has no grade: {why}"))]
    #[diagnostic(
        code(LR0606),
        help(
            "{}", localized!(
                "проверка не смогла решить, или помешала сама машина; студент не должен терять из-за этого баллы: \
                 запустите лабораторную ещё раз", "a check could not decide, or the machine failed; a student must not lose points because of that: run the \
                 lab again"
        ))
    )]
    NoGrade {
        /// The check, and why it has no result.
        why: String,
    },
    /// The format needs a variable that only a grading job has.
    #[error("{}", localized!("не задана переменная {}", "the variable {} is not set", .0))]
    #[diagnostic(
        code(LR0607),
        help("{}", localized!("этот формат доступен только в задании Classroom 50", "this format is only available in a job of Classroom 50"))
    )]
    NoJob(&'static str),
    /// The report to hand in would replace the student's work.
    #[error("{}", localized!(
        "отчёт не записан: в папке {} есть файлы, которые написал или изменил не labrun: {}",
        "the report was not written: {} has files that labrun did not write, or that were changed since: {}",
        folder.display(), files.join(", ")
    ))]
    #[diagnostic(
        code(LR0608),
        help("{}", localized!(
            "укажите в `--to` другую папку или переименуйте эти файлы",
            "name another folder with `--to`, or rename these files"
        ))
    )]
    WouldOverwrite {
        /// The folder of the report.
        folder: PathBuf,
        /// The files in it.
        files: Vec<String>,
    },
    /// No browser has printed the report to hand in.
    #[error("{}", localized!("отчёт записан, но без PDF: {why}", "the report was written, but not its PDF: {why}"))]
    #[diagnostic(
        code(LR0609),
        help("{}", localized!(
            "откройте {} в любом браузере, нажмите Ctrl+P (на Mac ⌘P) и выберите «Сохранить как PDF»",
            "open {} in any browser, press Ctrl+P (⌘P on a Mac) and choose “Save as PDF”",
            page.display()
        ))
    )]
    NotPrinted {
        /// The report as an HTML page.
        page: PathBuf,
        /// Why not.
        why: String,
    },
    /// A run of an earlier version needs the templates of its lab.
    #[error("{}", localized!(
        "отчёт не записан: в прогоне нет шаблонов лабораторной `{lab}`, а сама она не найдена",
        "the report was not written: the run lacks the templates of the lab `{lab}`, and that lab was not found"
    ))]
    #[diagnostic(code(LR0610), help("{}", localized!("укажите её папку в `--lab`", "name its folder with `--lab`")))]
    NoLab {
        /// Its name.
        lab: String,
    },
    /// A file could not be written.
    #[error("{}", localized!("не удалось записать {}: {source}", "cannot write {}: {source}", path.display()))]
    #[diagnostic(
        code(LR0603),
        help(
            "{}", localized!(
                "освободите место на диске или разрешите запись в папку; если прогон лежит в папке, доступной только \
                 для чтения, скопируйте её и составьте отчёт по копии: `labrun report ПАПКА`; `labrun report --format \
                 tap` (или `junit`, `github`) не записывает файлов", "free space on the disk or make the folder writable; if the run is in a read-only folder, copy it and use the \
             copy: `labrun report FOLDER`; `labrun report --format tap` (or `junit`, `github`) writes no files"
        ))
    )]
    Unwritable {
        /// The file.
        path: PathBuf,
        /// Why not.
        source: std::io::Error,
    },
    /// A file could not be read.
    #[error("{}", localized!("не удалось прочитать {}: {source}", "cannot read {}: {source}", path.display()))]
    #[diagnostic(
        code(LR0603),
        help("{}", localized!("проверьте свободное место и права доступа и составьте отчёт ещё раз: labrun report", 
            "check the free space and the permissions, then write the report again: labrun report"))
    )]
    Io {
        /// The file or folder.
        path: PathBuf,
        /// The cause.
        source: std::io::Error,
    },
}

impl ReportError {
    fn unreadable(path: &Path, source: std::io::Error) -> Self {
        ReportError::Io { path: path.to_owned(), source }
    }

    fn template(name: &str, error: &minijinja::Error) -> Self {
        let message = match error.kind() {
            minijinja::ErrorKind::OutOfFuel => {
                localized!("шаблон выполняется слишком долго", "the template runs too long")
            }
            _ => error.detail().map_or_else(|| error.kind().to_string(), str::to_owned),
        };
        let mut name = error.name().unwrap_or(name).to_owned();
        let (mut line, mut message) = (error.line().unwrap_or(0), message);
        // If an included template fails, the including one wraps its error; the innermost error is the most precise.
        let mut cause = std::error::Error::source(error);
        while let Some(inner) = cause {
            if let Some(inner) = inner.downcast_ref::<minijinja::Error>() {
                name = inner.name().unwrap_or(&name).to_owned();
                line = inner.line().unwrap_or(line);
                message = inner.detail().map_or_else(|| inner.kind().to_string(), str::to_owned);
            }
            cause = inner.source();
        }
        ReportError::Template { name, line, message }
    }
}
