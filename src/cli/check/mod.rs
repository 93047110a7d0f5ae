//! `labrun check`.

mod progress;
mod result;

use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use super::deploy::USUAL_LAB;
use super::verbosity::Verbosity;
use super::verify::cancel_on_request;
use super::{CliError, Globals, exit, hand_in, output};
use labrun_grade::check::OwnProject;
use labrun_grade::course::Course;
use labrun_grade::relevant_mistakes;
use labrun_lab::{library, locale, localized};
use labrun_record::Verdict;
use labrun_report::hand_in::{ensure_replaceable, save_logs};
use labrun_report::{Templates, read_run};
use labrun_verify::summary::summary;
use labrun_verify::{VerifyError, cancellation, store};
use progress::CheckProgress;

/// Start and verify your own compose project, and write the report to hand in.
///
/// Finds mistakes in the files, builds the images, starts a copy of the project, runs the lab's checks, and removes the
/// copy. The points are those that `labrun grade` gives for these checks. Your running containers are not disturbed.
#[derive(Debug, clap::Args)]
pub struct Args {
    /// The folder with your compose project, or with the files that the lab asks for.
    #[arg(default_value = ".", value_name = "DIR")]
    dir: PathBuf,
    /// The lab with the checks [default: ha-postgres]
    #[arg(long, value_name = "LAB", default_value = USUAL_LAB, hide_default_value = true)]
    pub lab: String,
    /// The folder for the report. Files that you have changed are never overwritten [default: report, in the project]
    #[arg(long, value_name = "DIR")]
    to: Option<PathBuf>,
    #[command(flatten)]
    names: hand_in::Names,
    /// Also print the report, with Chromium, Chrome or Edge.
    #[arg(long, value_name = "FORMAT", value_parser = ["pdf"])]
    format: Option<String>,
    /// The time limit of a run with its downloads and builds, in minutes.
    #[arg(long, value_name = "MINUTES", default_value_t = 60, value_parser = clap::value_parser!(u64).range(1..=1440))]
    limit: u64,
    /// Leave the copy running, to look into it.
    #[arg(long)]
    keep: bool,
    /// Only remove the copy that --keep has left.
    #[arg(long, conflicts_with = "keep")]
    remove: bool,
    #[command(flatten)]
    verbosity: Verbosity,
}

impl Args {
    pub async fn run(self, globals: &Globals) -> Result<u8, CliError> {
        let (course, lang) = (Course::load(&self.lab, None)?, locale::lang());
        let templates = match library::find(&self.lab) {
            Ok(found) => Templates::of(&found.library)?,
            Err(_) => Templates::builtin(),
        };
        let to = self.to.clone().unwrap_or_else(|| self.dir.join("report"));
        if !self.remove {
            ensure_replaceable(&to)?;
        }

        let (canceller, cancel) = cancellation();
        let listening = cancel_on_request(canceller);
        let project = OwnProject::read(&self.dir, &globals.output, &course)?;
        let runs = project.runs();
        let progress = Arc::new(CheckProgress::new(globals, self.verbosity));
        if self.remove {
            project.remove_copy(progress).await?;
            return Ok(exit::OK);
        }
        if !globals.json {
            result::findings(project.mistakes(), lang).lines().for_each(|line| output::message!("{line}"));
        }
        let limit = Duration::from_secs(self.limit * 60);
        let outcome = project.grade(&course, limit, self.keep, progress.clone(), &cancel).await;
        progress.finish();
        listening.abort();
        let Some((mut outcome, kept)) = outcome? else { return Ok(exit::INTERRUPTED) };

        let mut run = outcome.run.as_ref().map(|run| read_run(&runs.join(run))).transpose()?;
        result::keep_one_remedy(&mut outcome, run.as_mut());
        let mistakes = relevant_mistakes(&outcome, run.as_ref());
        if let Some(run) = run.as_mut().filter(|run| run.verdict != Verdict::Pass) {
            run.mistakes = result::for_report(&mistakes);
            store::amend(&runs.join(&run.id), run).map_err(VerifyError::from)?;
        }
        if !globals.json {
            let table = run.as_ref().map(|run| summary(run, lang, globals.colors_out()) + "\n");
            output::paragraphs(&format!("\n{}", result::conclusion(&outcome, &mistakes, table, lang)))?;
        }
        let saved = run.map(|run| self.names.write(&to, &run, &templates, self.format.is_some())).transpose()?;
        let logs = outcome.attempts.last().and_then(|attempt| attempt.logs.as_ref());
        let logs = logs.map(|logs| save_logs(&to, &runs.join(logs))).transpose()?;
        for copied in outcome.attempts.iter().flat_map(|attempt| &attempt.logs) {
            let _ = std::fs::remove_dir_all(runs.join(copied));
        }
        runs.ancestors().take(3).for_each(labrun_operation::output_folder::remove_if_unused);
        if !globals.json {
            output::print(&result::where_to_look(&outcome, logs.as_deref(), &kept))?;
        }
        match (globals.json, &saved) {
            (true, _) => {
                let report = saved.as_ref().map(hand_in::paths);
                output::json(
                    &serde_json::json!({ "result": outcome, "report": report, "logs": logs, "containers": kept }),
                )?;
            }
            (false, Some(saved)) => hand_in::print_paths(globals, saved)?,
            (false, None) => output::line(&localized!("отчёт не написан", "no report was written"))?,
        }
        Ok(result::code(&outcome))
    }
}
