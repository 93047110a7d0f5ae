//! `labrun grade`.

use std::path::{Path, PathBuf};
use std::time::Duration;

use serde_json::json;

use super::deploy::USUAL_LAB;
use super::verify::cancel_on_request;
use super::{CliError, Globals, exit, output};
use labrun_deploy::BackendKind;
use labrun_grade::course::{self, Course};
use labrun_grade::mark::cause::CauseKind;
use labrun_grade::mark::{Outcome, Points, Status};
use labrun_grade::review::Tally;
use labrun_grade::run::Place;
use labrun_grade::run::admission::Jobs;
use labrun_grade::{
    Changed, GradeError, Grading, Options, Partition, Report, Results, corrections, create_private_folder, grade,
    merge, total,
};
use labrun_lab::model::Lang;
use labrun_lab::{locale, localized};
use labrun_lint::Expected;
use labrun_verify::cancellation;

/// Grade the submissions of a course: check the files, run each cluster with the checks, and write marks and feedback.
///
/// Results that exist already are kept, so an interrupted call can be repeated.
#[derive(Debug, clap::Args)]
pub struct Args {
    /// The folder or archive with the submissions, as downloaded from Moodle, Canvas, Gradescope or Classroom 50.
    #[arg(value_name = "SUBMISSIONS", required_unless_present = "merge")]
    submissions: Option<PathBuf>,
    /// The lab that students have [default: ha-postgres]
    #[arg(long, value_name = "LAB", default_value = USUAL_LAB, hide_default_value = true)]
    pub lab: String,
    /// The instructor's lab, with hidden checks and accepted answers.
    #[arg(long, value_name = "LAB")]
    pub checks: Option<String>,
    /// Grade the labs of a course: the instructor's folder that `labrun init --course` created, or one of the labs in it.
    #[arg(long, value_name = "DIR", conflicts_with_all = ["lab", "checks", "lint_only", "merge", "backend"])]
    pub course: Option<PathBuf>,
    /// The folder for the results.
    #[arg(long, value_name = "DIR")]
    to: PathBuf,
    /// The grade sheet that you exported from Moodle or Canvas. The completed one is written to upload/.
    #[arg(long, value_name = "CSV")]
    sheet: Option<PathBuf>,
    /// The title of its column for the marks, if there are several.
    #[arg(long, value_name = "TITLE", requires = "sheet")]
    column: Option<String>,
    /// The members of teams: the groups that you exported from Canvas, or a table with the columns `team` and `student`
    /// [default: the column Group of Moodle's sheet]
    #[arg(long, value_name = "CSV", requires = "sheet")]
    teams: Option<PathBuf>,
    /// The separator in marks.csv, course.csv and points.csv. Excel expects a semicolon where numbers have a decimal comma
    /// [default: `;` in Russian, otherwise `,`]
    #[arg(long, value_name = "SIGN", value_parser = [",", ";"])]
    separator: Option<String>,
    /// Only check the files. The marks then only show whether there are mistakes.
    #[arg(long)]
    pub lint_only: bool,
    /// Grade only a part of the submissions: 2/5 is every fifth one, beginning with the second [default: from the variables of
    /// a Slurm array or of GitLab's `parallel`]
    #[arg(long, value_name = "I/N")]
    partition: Option<Partition>,
    /// Grade this student again, given by name or folder. Can be repeated.
    #[arg(long, value_name = "WHO")]
    again: Vec<String>,
    /// Replace marks that change, also your own in the sheet. Without this option, they are only shown.
    #[arg(long)]
    replace: bool,
    /// Run this many clusters at the same time [default: as many as the free processor time and memory allow]
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u16).range(1..=64))]
    jobs: Option<u16>,
    /// The time limit of a run, in minutes.
    #[arg(long, value_name = "MINUTES", default_value_t = 15, value_parser = clap::value_parser!(u64).range(1..=1440))]
    limit: u64,
    /// Where clusters run: docker (in the containers of the project) or local (no image is built) [default: docker]
    #[arg(long, value_name = "BACKEND")]
    pub backend: Option<BackendKind>,
    /// Also run the submissions that labrun cannot keep from this computer's services.
    #[arg(long, conflicts_with_all = ["course", "lint_only", "merge"])]
    trust: bool,
    /// Combine the results of several machines instead.
    #[arg(long, value_name = "DIR", num_args = 1.., conflicts_with_all = ["submissions", "again", "partition", "lint_only"])]
    pub merge: Vec<PathBuf>,
}

impl Args {
    pub async fn run(self, globals: &Globals) -> Result<u8, CliError> {
        let partition = match self.partition {
            Some(partition) => partition,
            None if !self.merge.is_empty() => Partition::ALL,
            None => Partition::of_job(|name| std::env::var(name).ok(), Partition::stored(&self.to))?,
        };
        create_private_folder(&self.to).map_err(GradeError::with_advice_for_results)?;
        partition.store(&self.to).map_err(GradeError::with_advice_for_results)?;
        let has_semicolon = self.separator.as_ref().map_or(locale::lang() == Lang::Ru, |sign| sign == ";");
        let options = Options {
            submissions: self.submissions.clone().unwrap_or_default(),
            to: self.to.clone(),
            sheet: self.sheet.clone(),
            column: self.column.clone(),
            teams: self.teams.clone(),
            separator: if has_semicolon { b';' } else { b',' },
            partition,
            again: self.again.clone(),
            replace: self.replace,
            jobs: self.jobs.map_or(Jobs::ByLoad, |jobs| Jobs::Fixed(jobs.into())),
            limit: Duration::from_secs(self.limit * 60),
            in_containers: self.backend != Some(BackendKind::Local),
            is_trusted: self.trust,
            expected: labrun_lab::for_projects(&self.lab)
                .and_then(|lab| labrun_lab::load(&lab))
                .map(|lab| Expected::for_lab(&lab.lab))
                .unwrap_or_default(),
            lang: locale::lang(),
        };
        if !self.merge.is_empty() {
            let results = merge(&self.merge, &options).map_err(GradeError::with_advice_for_results)?;
            print_notices(&results);
            let missing = results.missing();
            if !missing.is_empty() {
                let names = missing.iter().map(|name| name.as_str()).collect::<Vec<_>>().join(", ");
                output::message!("{}", localized!("без результата: {names}", "without a result: {names}"));
            }
            let is_incomplete = !missing.is_empty();
            let report = Report { results, ..Report::default() };
            match globals.json {
                true => output::json(&summary(&report))?,
                false => print(&report, &self.to)?,
            }
            return Ok(if is_incomplete { exit::INCONCLUSIVE } else { code(&report) });
        }
        if let Some(folder) = &self.course {
            return self.grade_labs(folder, &options, globals).await;
        }
        let course = match self.lint_only {
            true => None,
            false => Some(Course::load(&self.lab, self.checks.as_deref())?),
        };
        let report = graded(&options, course.as_ref(), globals).await?;
        match globals.json {
            true => output::json(&summary(&report))?,
            false => print(&report, &self.to)?,
        }
        Ok(code(&report))
    }

    /// Grades one lab after the other, each in its own folder, and writes the points of the whole course.
    async fn grade_labs(&self, folder: &Path, options: &Options, globals: &Globals) -> Result<u8, CliError> {
        let (mut summaries, mut worst) = (serde_json::Map::new(), exit::OK);
        let mut labs = course::labs(folder).into_iter();
        for lab in labs.by_ref() {
            let name = name_of_lab(&lab);
            let course = Course::of_lab(&lab)?;
            let options = Options { to: self.to.join(&name), ..options.clone() };
            if !globals.json {
                output::message!("\n{name}");
            }
            let report = graded(&options, Some(&course), globals).await?;
            if !globals.json {
                print(&report, &options.to)?;
            }
            summaries.insert(name, summary(&report));
            worst = worst.max(code(&report));
            if report.is_interrupted {
                break;
            }
        }
        let not_begun: Vec<String> = labs.map(|lab| name_of_lab(&lab)).collect();
        if !not_begun.is_empty() {
            let names = not_begun.join(", ");
            output::message!(
                "{}",
                localized!("до этих лабораторных проверка не дошла: {names}", "these labs were not reached: {names}")
            );
        }

        total::write(&self.to, options.separator).map_err(GradeError::with_advice_for_results)?;
        match globals.json {
            true => output::json(&summaries)?,
            false => output::line(&output::path(&self.to.join(total::TOTAL)).to_string())?,
        }
        Ok(worst)
    }
}

/// The name of a lab's folder in a course. That of `.` is the name of the real folder.
fn name_of_lab(lab: &Path) -> String {
    let real = lab.canonicalize().unwrap_or_else(|_| lab.to_owned());
    real.file_name().unwrap_or_default().to_string_lossy().into_owned()
}

/// Grades the submissions of one lab until the user interrupts it.
async fn graded(options: &Options, course: Option<&Course>, globals: &Globals) -> Result<Report, CliError> {
    let (canceller, cancel) = cancellation();
    let listening = cancel_on_request(canceller);
    let shown = GradingPrinter { is_silent: globals.json, lang: locale::lang() };
    let report = Box::pin(grade(options, course, &shown, &cancel)).await;
    listening.abort();
    let report = report.map_err(GradeError::with_advice_for_results)?;
    print_notices(&report.results);
    Ok(report)
}

/// Names the guessed encodings of the instructor's tables. No guess is safe, so `--json` does not silence this.
fn print_notices(results: &Results) {
    for notice in &results.notices {
        output::message!("{}", notice.get(locale::lang()));
    }
}

fn print(report: &Report, to: &Path) -> Result<(), CliError> {
    let outcomes = &report.results.outcomes;
    if !report.changed.is_empty() {
        let title = match report.is_replaced {
            true => localized!("изменённые оценки:", "changed marks:"),
            false => localized!(
                "эти оценки изменились бы; чтобы заменить их, повторите команду с --replace:",
                "these marks would change; to replace them, repeat the command with --replace:"
            ),
        };
        output::message!("{title}");
        for Changed { student, from, to, provisional } in &report.changed {
            output::message!("  {student}: {} → {}", mark(*from, None), mark(*to, *provisional));
        }
    }
    if !report.results.replaced_in_sheet.is_empty() {
        output::message!("{}", localized!("заменены в таблице оценок:", "replaced in the grade sheet:"));
        for mark in &report.results.replaced_in_sheet {
            output::message!("  {}: {} → {}", mark.student, mark.in_sheet, mark.of_labrun);
        }
    }
    if !report.dropped.is_empty() {
        let names = report.dropped.join(", ");
        output::message!(
            "{}",
            localized!(
                "больше нет среди работ, а потому и в таблицах (их папки сохранены): {names}",
                "no longer among the submissions, and so not in the tables (their folders are kept): {names}"
            )
        );
    }
    print_review(&report.results);
    print_decisions(&report.results, to);
    print_not_reached(report);
    output::line(&counts(report))?;
    if report.results.lab.is_some() {
        for line in Tally::of(outcomes, &report.results.review).lines() {
            output::line(line.get(locale::lang()))?;
        }
    }
    output::line(&output::path(&to.join("overview.html")).to_string())
}

/// The line that says how far the class is.
fn counts(report: &Report) -> String {
    let outcomes = &report.results.outcomes;
    let all = report.results.count();
    let graded = outcomes.iter().filter(|outcome| outcome.points.is_some()).count();
    let attention = outcomes.iter().filter(|outcome| outcome.needs_person()).count();
    let mut line = localized!(
        "работ: {all}, с оценкой: {graded}, требуют внимания: {attention}",
        "{all} submissions, {graded} with a mark, {attention} need attention"
    );

    if let count @ 1.. = report.results.not_graded.len() {
        line += &localized!(", ещё не проверены: {count}", ", {count} not graded yet");
    }
    if let count @ 1.. = report.not_regraded.len() {
        line += &localized!(", ещё не перепроверены: {count}", ", {count} not graded again yet");
    }
    if report.is_interrupted {
        line += &localized!("; чтобы продолжить, повторите команду", "; repeat the command to continue");
    }
    line
}

/// The students whom an interrupted call has not reached.
fn print_not_reached(report: &Report) {
    // A merge has named its missing students already.
    if !report.is_interrupted {
        return;
    }

    let not_graded: Vec<&str> = report.results.not_graded.iter().map(|it| it.student.as_str()).collect();
    if !not_graded.is_empty() {
        let names = not_graded.join(", ");
        output::message!("{}", localized!("ещё не проверены: {names}", "not graded yet: {names}"));
    }
    if !report.not_regraded.is_empty() {
        let names = report.not_regraded.join(", ");
        output::message!(
            "{}",
            localized!(
                "ещё не перепроверены, в таблицах прежние результаты: {names}",
                "not graded again yet, so the tables have their earlier results: {names}"
            )
        );
    }
}

/// The causes that have cost most, unless the instructor has decided about them.
fn print_review(results: &Results) {
    const LARGEST: usize = 5;
    let losses = results.review.iter().filter(|group| group.cause.kind != CauseKind::Doubtful);
    let open: Vec<_> = losses.filter(|group| !group.is_decided()).collect();
    if !open.is_empty() {
        output::message!("{}", localized!("за что потеряны баллы:", "where points were lost:"));
    }
    for group in open.iter().take(LARGEST) {
        output::message!("  {}", group.summary().get(locale::lang()).replace(char::is_control, " "));
    }
    if open.len() > LARGEST {
        output::message!(
            "  {}",
            localized!(
                "других причин в overview.html: {}",
                "further causes in overview.html: {}",
                open.len() - LARGEST
            )
        );
    }

    for item in &results.unused_decisions {
        output::message!(
            "{}",
            localized!(
                "строка `{item}` в points.csv не учтена: ни у одной из этих работ нет такой причины",
                "the row `{item}` in points.csv does not count: none of these submissions has that cause"
            )
        );
    }
}

/// What the instructor has to do.
fn print_decisions(results: &Results, to: &Path) {
    for outcome in results.outcomes.iter().filter(|outcome| outcome.needs_person()) {
        output::message!("{}: {}", outcome.student, outcome.why(locale::lang()));
    }
    let unread: usize = results.outcomes.iter().map(|outcome| outcome.unread.len()).sum();
    if unread > 0 {
        let file = to.join(corrections::FILE);
        let file = output::path(&file);
        output::message!(
            "{}",
            localized!(
                "ответов, которые нужно прочитать: {unread}; впишите баллы в {file} и повторите команду",
                "answers to read: {unread}; enter their points in {file}, and repeat the command"
            )
        );
    }
    if let Some(workbook) = corrections::workbook(to) {
        let (workbook, file) = (output::path(&workbook), corrections::FILE);
        output::message!(
            "{}",
            localized!(
                "{workbook} не читается; учтены только баллы из {file}",
                "{workbook} is not read; only the points in {file} count"
            )
        );
    }
    let copies = results.same_answers.len() + results.same_run.len();
    if copies > 0 {
        output::message!(
            "{}",
            localized!(
                "совпадений между работами: {copies}; они перечислены в overview.html",
                "matches between submissions: {copies}; overview.html lists them"
            )
        );
    }
}

fn mark(points: Option<Points>, provisional: Option<Points>) -> String {
    match (points, provisional) {
        (Some(Points { reached, of }), _) => format!("{reached}/{of}"),
        (None, Some(Points { reached, of })) => localized!("пока {reached}/{of}", "{reached}/{of} so far"),
        (None, None) => "—".to_owned(),
    }
}

fn summary(report: &Report) -> serde_json::Value {
    let change = |changed: &Changed| json!({"student": changed.student, "from": changed.from, "to": changed.to, "provisional": changed.provisional});
    json!({
        "results": report.results.outcomes,
        "changed": report.changed.iter().map(change).collect::<Vec<_>>(),
        "review": report.results.review,
        "tally": Tally::of(&report.results.outcomes, &report.results.review),
        "replaced": report.is_replaced,
        "kept_in_sheet": report.results.kept_in_sheet,
        "replaced_in_sheet": report.results.replaced_in_sheet,
        "missing": report.results.missing(),
        "interrupted": report.is_interrupted,
        "not_graded": report.results.not_graded,
        "not_regraded": report.not_regraded,
    })
}

/// Marks that are missing or would change need a decision. Answers that are only to be read are no failure of the call.
fn code(report: &Report) -> u8 {
    let is_open = report.results.outcomes.iter().any(|outcome| outcome.status == Status::Open)
        || !report.results.conflicts.is_empty()
        || !report.results.kept_in_sheet.is_empty();
    match () {
        () if report.is_interrupted => exit::INTERRUPTED,
        () if is_open || (!report.changed.is_empty() && !report.is_replaced) => exit::INCONCLUSIVE,
        () => exit::OK,
    }
}

struct GradingPrinter {
    is_silent: bool,
    /// A running verification selects English for everything else.
    lang: Lang,
}

impl GradingPrinter {
    fn message(&self, message: impl FnOnce() -> String) {
        if !self.is_silent {
            output::message!("{}", locale::within(self.lang, message));
        }
    }
}

impl Grading for GradingPrinter {
    fn place(&self, place: &Place) {
        self.message(|| match place {
            Place::Local => localized!(
                "кластеры запускаются без контейнеров: Dockerfile и файл compose проверяются только по тексту",
                "the clusters run without containers; Dockerfiles and compose files are only checked as text"
            ),
            Place::Containers(_) => localized!("кластеры запускаются в контейнерах", "the clusters run in containers"),
        });
    }

    fn started(&self, student: &str) {
        self.message(|| localized!("{student}: кластер запускается", "{student}: starting the cluster"));
    }

    fn finished(&self, outcome: &Outcome, left: usize) {
        let (student, mark) =
            (&outcome.student, locale::within(self.lang, || mark(outcome.points, outcome.provisional)));
        self.message(|| localized!("{student}: {mark} (осталось: {left})", "{student}: {mark} ({left} left)"));
    }
}
