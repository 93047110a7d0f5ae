//! Says what the files of a compose project certainly show, without starting it.
//!
//! `labrun-compose` parses the project once, `context` selects what of it is known, and each rule in [`RULES`] is a
//! function of that. `docs/contributors/linter.md` shows how to add one.

mod component;
mod context;
mod copied_service;
mod expected;
mod facts;
mod finding;
mod hba;
mod lookalikes;
mod notes;
mod ports;
mod problem;
pub mod reference;
mod routes;
mod rule;
mod rules;
mod settings;
mod stores;
mod syntax;
#[cfg(test)]
mod tests;
mod typos;

use std::borrow::Cow;
use std::collections::HashMap;
use std::path::Path;

use labrun_compose::Submission;
use labrun_compose::files::{self, Read, Unread};
use labrun_compose::member::Member;
use labrun_locale::{Lang, Text, text};
use labrun_yaml::diagnostic::{Code, Diagnostic};

pub use component::{Component, components};
use context::Context;
pub use context::PortHolders;
pub use expected::Expected;
pub use finding::{Finding, Severity};
pub use rule::{Effect, Rule};
pub use rules::RULES;

/// The result.
#[derive(Debug, Clone)]
pub struct Lint {
    /// The findings: errors, then what can stop the project, then advice.
    pub findings: Vec<Finding>,
    /// The number of files that were read.
    pub files: usize,
    /// Notes about what was not read or not checked, with the reasons.
    pub skipped: Vec<Text>,
}

impl Lint {
    /// Whether there are errors. Warnings do not count.
    pub fn has_errors(&self) -> bool {
        self.findings.iter().any(Finding::is_error)
    }
}

/// Reads and checks any project. `compose_files` are paths in the folder; without any, Compose's rules select them.
pub fn lint_project(dir: &Path, compose_files: &[String], holders: PortHolders<'_>) -> Result<Lint, Diagnostic> {
    let read = files::read_selected(dir, compose_files)?;
    if let Some(path) = compose_files.iter().find(|path| read.files.iter().all(|file| file.name != **path)) {
        let unread = read.unread.iter().find(|one| one.path == *path).and_then(Unread::finding);
        let message = text!("в {} нет файла compose {path}", "{} has no compose file {path}", dir.display());
        let help = text!(
            "файл должен лежать в папке проекта, а его имя — заканчиваться на .yml или .yaml",
            "the file must be in the project's folder, and its name must end with .yml or .yaml"
        );
        return Err(unread.unwrap_or_else(|| Diagnostic::error(Code::Unreadable, message).advice(help)));
    }
    Ok(lint(&read, &parse(&read, dir, true)?, None, holders))
}

/// Reads and checks a project for a lab, and returns the project, too. An error means that there is nothing to check.
pub fn lint_for_lab(dir: &Path, expected: &Expected) -> Result<(Lint, Submission), Diagnostic> {
    let read = files::read(dir)?;
    let submission = parse(&read, dir, expected.has_patroni)?;
    // Whether a port of this machine is in use says nothing about the project.
    let found = lint(&read, &submission, Some(expected), &|_| HashMap::new());
    Ok((found, submission))
}

/// The findings about a project that is already parsed, in the current language.
pub fn diagnostics(submission: &Submission) -> Vec<Diagnostic> {
    let found = apply_rules(&Context::new(&as_started(submission), None, &|_| HashMap::new()));
    found.findings.iter().map(|finding| finding.diagnostic()).collect()
}

fn parse(read: &Read, dir: &Path, has_patroni: bool) -> Result<Submission, Diagnostic> {
    let submission = Submission::read(read);
    let has_something = submission.compose.is_some()
        || (has_patroni && !submission.members.is_empty())
        || !submission.broken.is_empty()
        || !submission.other_compose_files.is_empty()
        || submission.unread.iter().any(|one| one.finding().is_some());
    if has_something {
        return Ok(submission);
    }
    if !has_patroni {
        let message = text!("в {} нет файла compose", "{} contains no compose file", dir.display());
        return Err(Diagnostic::error(Code::ServiceMissing, message));
    }
    let message = text!(
        "в {} нет ни файла compose, ни файла настроек Patroni",
        "{} contains neither a compose file nor a configuration file of Patroni",
        dir.display()
    );
    Err(Diagnostic::error(Code::PartMissing, message).advice(text!(
        "укажите папку, в которой лежат docker-compose.yml, Dockerfile, postgres0.yml и haproxy.cfg",
        "use the folder that contains docker-compose.yml, the Dockerfile, postgres0.yml and haproxy.cfg"
    )))
}

fn lint(read: &Read, submission: &Submission, lab: Option<&Expected>, holders: PortHolders<'_>) -> Lint {
    let check = |version: &Submission| apply_rules(&Context::new(&as_started(version), lab, holders));
    let mut found = check(submission);
    lookalikes::explain(&mut found.findings, read, |version| check(version).findings);
    typos::explain(&mut found.findings, read, |version| check(version).findings);
    found
}

/// The project with unknown values for the variables that its start scripts set. Only the linter needs that: `import` and
/// `--attach` do better with the values in the files than with none.
fn as_started(submission: &Submission) -> Cow<'_, Submission> {
    if !submission.members.iter().any(Member::has_late_variables) {
        return Cow::Borrowed(submission);
    }
    let mut started = submission.clone();
    started.members.iter_mut().for_each(Member::open_late_variables);
    Cow::Owned(started)
}

fn apply_rules(context: &Context) -> Lint {
    let of_rule =
        |rule: &'static Rule| (rule.check)(context).into_iter().map(move |problem| Finding::new(rule, problem));
    let mut findings: Vec<_> = RULES.iter().flat_map(of_rule).collect();
    let key = |finding: &Finding| {
        let place = finding.location().map(|(file, span)| (file.name.clone(), span.start));
        (finding.severity(), finding.rule.effect, place, finding.rule.name, finding.message(Lang::En).to_owned())
    };
    findings.sort_by_cached_key(key);
    // Several nodes can have the same file.
    findings.dedup_by_key(|finding| key(finding));
    Lint { findings, files: context.files().count(), skipped: notes::of(context) }
}
