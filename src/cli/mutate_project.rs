//! `labrun mutate LAB --project SOLUTION`.

use std::path::Path;
use std::sync::OnceLock;
use std::time::Duration;

use super::verify::cancel_on_request;
use super::{CliError, Globals, exit, output};
use labrun_grade::course::Course;
use labrun_grade::mark::Outcome;
use labrun_grade::mutate::{
    Change, ChangeKind, Effect, Experiment, Findings, LeftOut, Mutating, Omission, SOLUTION, mutate,
};
use labrun_grade::run::Place;
use labrun_grade::run::admission::Jobs;
use labrun_grade::{Grading, Options, Partition};
use labrun_lab::model::Lang;
use labrun_lab::{locale, localized};
use labrun_lint::Expected;
use labrun_verify::cancellation;

/// The time limit of a run, as in `labrun grade`.
const LIMIT: Duration = Duration::from_secs(15 * 60);
/// The most files that are named for one reason. `--json` has all.
const MOST_NAMED: usize = 20;

/// The options for a project.
#[derive(Debug, clap::Args)]
#[group(skip)]
pub struct Args {
    /// With --project: the number of changes to try.
    #[arg(long, value_name = "N", default_value_t = 20, requires = "project", value_parser = clap::value_parser!(u16).range(1..=1000))]
    runs: u16,
    /// With --project: the number that selects the changes.
    #[arg(long, value_name = "N", default_value_t = 1, requires = "project")]
    seed: u64,
    /// With --project: the instructor's lab, with hidden checks.
    #[arg(long, value_name = "LAB", requires = "project")]
    checks: Option<String>,
}

impl Args {
    pub async fn run(&self, lab: &str, solution: &Path, jobs: Option<u8>, globals: &Globals) -> Result<u8, CliError> {
        let course = Course::load(lab, self.checks.as_deref())?;
        let dir = globals.output.join(format!("mutate-{}", course.name()));
        let (solution, output) = (solution.to_owned(), globals.output.clone());
        let experiment = Experiment { solution, dir: dir.clone(), output, seed: self.seed, runs: self.runs.into() };
        let options = Options {
            submissions: Default::default(),
            to: Default::default(),
            sheet: None,
            column: None,
            teams: None,
            separator: b',',
            partition: Partition::ALL,
            again: Vec::new(),
            replace: true,
            jobs: jobs.map_or(Jobs::ByLoad, |jobs| Jobs::Fixed(jobs.into())),
            limit: LIMIT,
            in_containers: true,
            // The solution is the user's own.
            is_trusted: true,
            expected: Expected::default(),
            lang: locale::lang(),
        };
        let (canceller, cancel) = cancellation();
        let listening = cancel_on_request(canceller);
        let shown = Printer { is_silent: globals.json, lang: locale::lang(), changes: OnceLock::new() };
        let findings = Box::pin(mutate(&experiment, &options, &course, &shown, &cancel)).await;
        listening.abort();
        let findings = findings?;
        match globals.json {
            true => output::json(&findings)?,
            false => output::print(&described(&findings, &course.visible().source, &dir))?,
        }
        let has_kept = findings.changes.iter().any(|tried| tried.effect == Effect::Kept);
        Ok(match () {
            () if findings.is_interrupted => exit::INTERRUPTED,
            () if has_kept || !findings.never_false.is_empty() => exit::CHECK_FAILED,
            () => exit::OK,
        })
    }
}

fn described(findings: &Findings, lab: &str, dir: &Path) -> String {
    if findings.is_interrupted {
        return localized!("прервано; та же команда продолжит работу\n", "interrupted; the same command continues\n");
    }
    let with = |effect| Vec::from_iter(findings.changes.iter().filter(|tried| tried.effect == effect));
    let changes =
        |effect| Vec::from_iter(with(effect).iter().map(|it| format!("{} ({})", change(&it.change), it.name)));
    let conditions = |is_reached: bool| {
        Vec::from_iter(findings.never_false.iter().filter(|it| it.is_reached == is_reached).map(|it| {
            let place = it.line.map(|line| format!("{lab}:{line}: ")).unwrap_or_default();
            format!("{place}{}/{}: {}", it.check, it.step, labrun_lab::expr::brief(&it.condition))
        }))
    };
    let mut text = String::new();
    for (title, lines) in [
        (
            localized!(
                "Эти изменения сохранили все баллы. Если какое-то из них — ошибка, лабораторной не хватает проверки:",
                "These changes kept all points. If one of them is a mistake, the lab lacks a check:"
            ),
            changes(Effect::Kept),
        ),
        (localized!("Эти изменения остались без оценки:", "These changes got no mark:"), changes(Effect::Undecided)),
        (
            localized!(
                "Эти условия остались истинными, хотя их значения менялись. Проверьте, могут ли они быть ложными:",
                "These conditions stayed true although their values changed. Check that they can be false:"
            ),
            conditions(true),
        ),
        (
            localized!(
                "Эти условия ещё не испытаны: изменения их не затронули. Увеличьте --runs или внесите ошибку вручную:",
                "These conditions are not tested yet, because no change reached them. Raise --runs, or make the mistake by hand:"
            ),
            conditions(false),
        ),
        (localized!("Эти файлы не изменяются:", "These files are left out:"), left_out(&findings.left_out)),
    ] {
        if !lines.is_empty() {
            text += &format!("\n{title}\n  {}\n", lines.join("\n  "));
        }
    }
    let (all, lost, conditions) = (findings.changes.len(), with(Effect::Lost).len(), findings.conditions);
    let (shown, page) = (conditions - findings.never_false.len(), dir.join("marks/overview.html"));
    text + &localized!(
        "\nизменений с потерей баллов: {lost} из {all}; условий, которые были ложными: {shown} из {conditions}\n{}\n",
        "\n{lost} of {all} changes lost points; {shown} of {conditions} conditions were false at least once\n{}\n",
        output::path(&page)
    )
}

/// A line for each reason.
fn left_out(all: &[LeftOut]) -> Vec<String> {
    let name = |one: &LeftOut| match one.up_to_line {
        Some(line) => localized!("{} до строки {line}", "{} up to line {line}", one.file),
        None => one.file.clone(),
    };
    let mut lines = Vec::new();
    for (reason, why) in [
        (
            Omission::BeforeDownload,
            localized!("могут повлиять на то, что скачивает сборка", "could change what a build downloads"),
        ),
        (
            Omission::Document,
            localized!("документы, примеры, ключи и lock-файлы", "documents, examples, keys and lock files"),
        ),
        (Omission::NoSmallText, localized!("слишком велики или не в UTF-8", "too large, or not in UTF-8")),
        (Omission::TooMany, localized!("сверх предела числа файлов", "beyond the limit on files")),
    ] {
        let mut names = Vec::from_iter(all.iter().filter(|one| one.reason == reason).map(name));
        if names.len() > MOST_NAMED {
            let more = names.split_off(MOST_NAMED).len();
            names.push(localized!("и ещё {more}", "and {more} more"));
        }
        if !names.is_empty() {
            lines.push(format!("{why}: {}", names.join(", ")));
        }
    }
    lines
}

fn change(Change { kind, file, line, before, after, .. }: &Change) -> String {
    let what = match (kind, after) {
        (ChangeKind::Idle, _) => localized!("сервис {before} ничего не делает", "the service {before} does nothing"),
        (_, Some(after)) => format!("`{before}` → `{after}`"),
        (_, None) => localized!("удалено `{before}`", "deleted `{before}`"),
    };
    format!("{file}:{line}: {what}")
}

struct Printer {
    is_silent: bool,
    /// A running verification selects English for everything else.
    lang: Lang,
    /// With the names of their folders.
    changes: OnceLock<Vec<(String, Change)>>,
}

impl Printer {
    fn say(&self, line: impl FnOnce() -> String) {
        if !self.is_silent {
            output::message!("{}", locale::within(self.lang, line));
        }
    }
}

impl Mutating for Printer {
    fn selecting(&self, possible: usize) {
        self.say(|| {
            localized!(
                "решение получает все баллы; идёт выбор изменений (всего возможно: {possible})",
                "the solution gets all points; selecting from {possible} possible changes"
            )
        });
    }

    fn selected(&self, changes: &[(String, Change)]) {
        let count = self.changes.get_or_init(|| changes.to_vec()).len();
        self.say(|| {
            localized!(
                "оцениваются копии, по одному изменению в каждой: {count}",
                "grading copies with one change each: {count}"
            )
        });
    }
}

impl Grading for Printer {
    fn place(&self, _: &Place) {}

    fn started(&self, name: &str) {
        if name == SOLUTION {
            self.say(|| localized!("проверяется решение", "checking the solution"));
        }
    }

    fn finished(&self, outcome: &Outcome, left: usize) {
        if let Some((_, made)) = self.changes.get().into_iter().flatten().find(|(name, _)| *name == outcome.folder) {
            let mark = outcome.points.map_or("—".to_owned(), |it| format!("{}/{}", it.reached, it.of));
            self.say(|| localized!("{mark}  {} (осталось: {left})", "{mark}  {} ({left} left)", change(made)));
            if outcome.points.is_none() {
                self.say(|| localized!("   оценки нет: {}", "   no mark: {}", outcome.why(self.lang)));
            }
        }
    }
}
