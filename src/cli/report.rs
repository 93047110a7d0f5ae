//! `labrun report`.

use std::path::{Path, PathBuf};

use super::{CliError, Globals, exit, hand_in, lab_of_run, output};
use labrun_deploy::state;
use labrun_lab::model::Lang;
use labrun_lab::{locale, localized};
use labrun_record::Run;
use labrun_report::{ReportError, Templates, Written, outputs};

/// Write the report of a run.
#[derive(Debug, clap::Args)]
pub struct Args {
    /// Name or folder of the run [default: the newest]
    run: Option<String>,
    /// Print the results in this format on stdout, instead of the paths of the report. The run's folder can then be
    /// read-only. `pdf` instead adds report.pdf to the folder of `--to`.
    #[arg(long, value_name = "FORMAT")]
    format: Option<Format>,
    /// Also write the complete report with the details of hidden checks (`--checks`), to the folder `complete/` of the
    /// run.
    #[arg(long, conflicts_with = "to")]
    complete: bool,
    /// Take the templates from this lab [default: the run's lab if it still exists, otherwise those that the run has stored]
    #[arg(long, value_name = "LAB")]
    lab: Option<String>,
    #[command(flatten)]
    hand_in: hand_in::Args,
}

/// Formats for other programs, and for printing.
#[derive(Debug, Clone, Copy, PartialEq, Eq, clap::ValueEnum)]
enum Format {
    /// The report to hand in, printed by Chromium, Chrome or Edge
    Pdf,
    /// JUnit XML
    Junit,
    /// Test Anything Protocol
    Tap,
    /// Markdown for $GITHUB_STEP_SUMMARY
    Github,
    /// Points for Gradescope: results.json
    Gradescope,
    /// Points for PrairieLearn: results.json
    Prairielearn,
    /// Points for Classroom 50: result.json
    Classroom50,
}

impl Args {
    pub fn run(self, globals: &Globals) -> Result<u8, CliError> {
        let Some(to) = self.report_to_print() else { return self.write_from_run(globals) };
        // `check` in a container keeps no run. Elsewhere, the newest one need not be that of the edited report.
        if folder(globals, None).is_ok() {
            match self.write_from_run(globals) {
                Err(CliError::Report(ReportError::WouldOverwrite { .. })) => {}
                result => return result,
            }
        }
        let templates = match &self.lab {
            Some(lab) => Templates::of(&labrun_lab::load(lab)?.library)?,
            None => Templates::builtin(),
        };
        hand_in::print_paths(globals, &hand_in::print_saved(to, &templates)?)?;
        Ok(exit::OK)
    }

    /// The folder with an existing report, if the command asks for nothing but its PDF.
    fn report_to_print(&self) -> Option<&Path> {
        let to = self.hand_in.to.as_deref()?;
        let only_prints = self.format == Some(Format::Pdf) && self.run.is_none() && self.hand_in.names.is_empty();
        (only_prints && to.join(labrun_report::hand_in::README).is_file()).then_some(to)
    }

    fn write_from_run(&self, globals: &Globals) -> Result<u8, CliError> {
        let folder = folder(globals, self.run.as_deref())?;
        let mut run = labrun_report::read_run(&folder)?;

        // A format for another program is made from the run alone, so it needs no templates and no report.
        let printed_format = self.format.filter(|format| *format != Format::Pdf);
        if printed_format.is_none() || self.hand_in.to.is_some() || self.complete {
            self.write_reports(globals, &mut run, &folder, printed_format.is_none())?;
        }
        if let Some(format) = printed_format {
            print_results(&run, format)?;
        }
        Ok(exit::OK)
    }

    /// Writes the reports that the options ask for. Unless it `prints_paths`, the run's own report is not among them.
    fn write_reports(
        &self,
        globals: &Globals,
        run: &mut Run,
        folder: &Path,
        prints_paths: bool,
    ) -> Result<(), CliError> {
        let found = lab_of_run::templates(run, folder, self.lab.as_deref())?;
        let kept = match found {
            Some(_) => None,
            None => self.without_templates(run, folder)?,
        };
        let templates = found.unwrap_or_else(Templates::builtin);

        if let Some(to) = &self.hand_in.to {
            let saved = self.hand_in.names.write(to, run, &templates, self.format == Some(Format::Pdf))?;
            if prints_paths {
                hand_in::print_paths(globals, &saved)?;
            }
            return Ok(());
        }

        if self.complete {
            write_complete(run, folder, &templates)?;
        }
        if prints_paths {
            let written = match kept {
                Some(kept) => kept,
                None => write(run, folder, locale::lang(), &templates)?,
            };
            print_paths(globals, &written)?;
        }
        Ok(())
    }

    /// The built-in templates could give a worse report than the one that exists, so nothing is replaced. Returns the report
    /// in the run's folder, if there is one.
    fn without_templates(&self, run: &Run, folder: &Path) -> Result<Option<Written>, CliError> {
        let (lang, lab) = (run.lab.language(locale::lang()).code(), run.lab.name.clone());
        let [markdown, html, main] =
            [format!("report.{lang}.md"), format!("report.{lang}.html"), "report.md".to_owned()]
                .map(|it| folder.join(it));
        let kept = main.exists().then_some(Written { markdown, html, main });
        let (built_in, answers) = (Templates::builtin(), run.lab.questions.iter().filter_map(|it| it.answer.as_ref()));
        let lacks_answers =
            answers.into_iter().any(|it| built_in.get(&format!("questions/{it}.{lang}.md.j2")).is_none());
        let others = [self.hand_in.to.clone(), self.complete.then(|| folder.join("complete"))];
        let is_written = others.iter().any(Option::is_some) || (kept.is_none() && self.format.is_none());
        let has_report =
            |dir: &PathBuf| dir.join(labrun_report::hand_in::README).exists() || dir.join("report.md").exists();
        if others.iter().flatten().any(has_report) || (is_written && lacks_answers) {
            return Err(ReportError::NoLab { lab }.into());
        }
        output::message!(
            "{}",
            localized!(
                "примечание: в прогоне нет шаблонов лабораторной `{lab}`, а сама она не найдена, поэтому прежние отчёты не \
                 заменяются; укажите её папку в `--lab`",
                "note: the run lacks the templates of the lab `{lab}`, and that lab was not found, so no earlier report is \
                 replaced; name its folder with `--lab`"
            )
        );
        Ok(kept)
    }
}

/// Writes the report with the details of hidden checks.
fn write_complete(run: &Run, folder: &Path, templates: &Templates) -> Result<(), CliError> {
    let rendered = labrun_report::render(run, run.lab.language(locale::lang()), templates)?;
    let complete = labrun_report::write(&folder.join("complete"), &rendered)?;
    let file = complete.markdown.display();
    output::message!(
        "{}",
        localized!("полный отчёт, не для студентов: {}", "complete report, not for students: {}", file)
    );
    Ok(())
}

/// Prints the results for another program.
fn print_results(run: &Run, format: Format) -> Result<(), CliError> {
    let lang = run.lab.language(locale::lang());
    let run = labrun_report::for_students(run);
    if matches!(format, Format::Gradescope | Format::Classroom50)
        && let Some(why) = outputs::grading::why_without_grade(&run, lang)
    {
        return Err(ReportError::NoGrade { why }.into());
    }

    let printed = match format {
        // It is a file in the folder of `--to`.
        Format::Pdf => return Ok(()),
        Format::Junit => outputs::junit::junit(&run, lang),
        Format::Tap => outputs::tap::tap(&run, lang),
        Format::Github => outputs::github::summary(&run, lang),
        Format::Gradescope => outputs::grading::gradescope(&run, lang),
        Format::Prairielearn => outputs::grading::prairielearn(&run, lang),
        Format::Classroom50 => {
            outputs::grading::classroom50(&run, lang, |name| std::env::var(name).ok()).map_err(ReportError::NoJob)?
        }
    };
    output::print(&printed)
}

/// The folder of the selected run. Runs are kept when their deployment is removed.
pub fn folder(globals: &Globals, wanted: Option<&str>) -> Result<PathBuf, CliError> {
    let found = find(globals, wanted)?;
    // `latest` is a link; return the run itself.
    Ok(found.canonicalize().unwrap_or(found))
}

fn find(globals: &Globals, wanted: Option<&str>) -> Result<PathBuf, CliError> {
    let has_run = |wanted: &str| labrun_operation::folder_link::follow(Path::new(wanted)).join("run.json").is_file();
    if wanted.is_some_and(|wanted| wanted.contains('/') || has_run(wanted)) {
        return find_run(globals, Path::new(""), wanted);
    }
    let names = with_runs(&globals.output);
    let name = match (&globals.name, names.as_slice()) {
        (Some(name), _) | (None, [name]) => name.clone(),
        (None, []) => return find_run(globals, &globals.output, wanted),
        (None, _) => state::choose(&globals.output, None)?,
    };
    find_run(globals, &state::dir_of(&globals.output, &name)?.join("runs"), wanted)
}

fn find_run(globals: &Globals, runs: &Path, wanted: Option<&str>) -> Result<PathBuf, CliError> {
    let complete = |error| match error {
        ReportError::NoRun { wanted, known } => ReportError::NoRun { wanted, known: globals.suggest(&known) },
        other => other,
    };
    Ok(labrun_report::find_run(runs, wanted).map_err(complete)?)
}

/// Renders and writes all files of the report. They do not contain the details of hidden checks. The report exists in all
/// languages of the lab, because its readers may prefer another one than its author; `report.md` is in `lang`.
pub fn write(run: &Run, folder: &Path, lang: Lang, templates: &Templates) -> Result<Written, CliError> {
    let (run, lang) = (&*labrun_report::for_students(run), run.lab.language(lang));
    let rendered = labrun_report::render(run, lang, templates)?;
    output::template_failures(&rendered.failures);
    // A mistake in a template for another language must not cost this report.
    let others = run.lab.languages().iter().filter(|other| **other != lang);
    for other in others.filter_map(|other| labrun_report::render(run, *other, templates).ok()) {
        labrun_report::write(folder, &other)?;
    }
    let written = labrun_report::write(folder, &rendered)?;
    let outputs = [
        ("junit.xml", outputs::junit::junit(run, lang)),
        ("results.tap", outputs::tap::tap(run, lang)),
        ("summary.md", outputs::github::summary(run, lang)),
    ];
    for (name, content) in outputs {
        labrun_report::put(&folder.join(name), content.as_bytes())?;
    }
    Ok(written)
}

/// In a GitHub job, adds the summary to the job's page.
pub fn summarise(run: &Run, lang: Lang) -> Result<(), CliError> {
    let (run, lang) = (&*labrun_report::for_students(run), run.lab.language(lang));
    match std::env::var_os(outputs::github::VARIABLE) {
        Some(path) if !path.is_empty() => outputs::github::append(Path::new(&path), run, lang).map_err(|source| {
            CliError::Io {
                what: localized!("записать сводку задания", "write the job's summary"), source
            }
        }),
        _ => Ok(()),
    }
}

/// Prints the paths of the report.
pub fn print_paths(globals: &Globals, written: &Written) -> Result<(), CliError> {
    match globals.json {
        true => output::json(&serde_json::json!({
            "markdown": written.markdown, "html": written.html, "main": written.main
        })),
        false => {
            let (markdown, html) = (output::path(&written.markdown), output::path(&written.html));
            output::print(&localized!("отчёт: {markdown}\n       {html}\n", "report: {markdown}\n        {html}\n"))
        }
    }
}

/// Names of the deployments that have runs, including removed deployments.
fn with_runs(output: &Path) -> Vec<String> {
    let folders = std::fs::read_dir(output).into_iter().flatten().flatten();
    let having = folders.filter(|folder| folder.path().join("runs").is_dir());
    let mut names: Vec<String> = having.filter_map(|folder| folder.file_name().into_string().ok()).collect();
    names.sort();
    names
}
