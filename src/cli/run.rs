//! `labrun run`: deploys, verifies and writes a report, once or several times.

use std::path::Path;

use futures_util::future::poll_immediate;

use super::decision::{Decision, Intent};
use super::verify::{What, code};
use super::{CliError, Globals, deploy, exit, output, replication, report, series};
use labrun_deploy::{Deployed, Deployment, RUN_COMMAND, Unready, destroy, destroy_locked, location, state};
use labrun_lab::{Loaded, locale, localized};
use labrun_operation::stop;
use labrun_record::series::Series;
use labrun_report::Templates;
use labrun_verify::{Blocked, Options, Verified};

/// Deploy a lab, verify it and write a report.
#[derive(Debug, clap::Args)]
pub struct Args {
    #[command(flatten)]
    pub deploy: deploy::Args,
    #[command(flatten)]
    pub what: What,
    /// Run the lab N times, each time on a new deployment, and show how the outages vary and how many runs passed. A
    /// deployment that already exists is left alone.
    #[arg(long, value_name = "N", default_value_t = 1, value_parser = clap::value_parser!(u32).range(1..))]
    pub repeat: u32,
    /// Remove the deployment with its data at the end, if this command has created it. Its runs are kept.
    #[arg(long, env = "LABRUN_CLEAN", hide_env_values = true)]
    clean: bool,
    /// Like --clean if all checks pass; otherwise keep the deployment for inspection.
    #[arg(long)]
    clean_on_success: bool,
}

/// A finished run and its deployment.
struct Once {
    verified: Verified,
    deployment: String,
    /// Whether the deployment still exists.
    is_kept: bool,
}

impl Args {
    pub fn intent(&self) -> Intent {
        if self.repeat > 1 { Intent::Series } else { Intent::Run }
    }

    pub async fn run(self, globals: &Globals) -> Result<u8, CliError> {
        let (loaded, decision) = self.deploy.decide(globals, self.intent())?;
        let loaded = self.what.with_checks(loaded)?;
        if let Some(result) = self.deploy.rehearsal(globals, &loaded, &decision) {
            return result;
        }
        if self.repeat > 1 {
            return self.repeated(globals, &loaded, &decision).await;
        }
        let Once { verified, deployment, is_kept } = self.once(globals, &loaded, &decision).await?;
        let code = code(&verified);
        if code == exit::OK
            && !globals.json
            && let Some(hint) = way_to_report_with_patroni(&loaded)
        {
            output::message!("{hint}");
        }
        if is_kept && !globals.json {
            let option = globals.name_option(&deployment);
            let left = if code == exit::OK {
                localized!("Развёртывание продолжает работать", "The deployment is still running")
            } else {
                localized!(
                    "Развёртывание оставлено, чтобы можно было разобраться",
                    "The deployment was kept for inspection"
                )
            };
            output::message!(
                "{}",
                localized!(
                    "{left}: labrun status{option}; удалить его вместе с данными: labrun destroy{option}",
                    "{left}: labrun status{option}; to remove it with its data: labrun destroy{option}"
                )
            );
        }
        Ok(code)
    }

    async fn once(&self, globals: &Globals, loaded: &Loaded, decision: &Decision) -> Result<Once, CliError> {
        let clean = self.clean || self.deploy.clean_on_failure;
        let deploy = deploy::Args { clean_on_failure: clean, ..self.deploy.clone() };
        // Hold the lock until the report is written, so that no other command changes the deployment.
        let Deployed { deployment, lock, already, unready, edit } =
            deploy.deploy(globals, loaded, decision, RUN_COMMAND, self.what.verbosity.stages(globals)).await?;
        if let (Some(ms), false, false) = (deployment.ready_after_ms, already, globals.json) {
            output::message!("{}", deploy::ready(&deployment, Some(ms)));
        }
        if unready.is_none()
            && !globals.json
            && let Some(mode) = replication::line(&deployment).await
        {
            output::message!("{}", localized!("репликация: {mode}", "replication: {mode}"));
        }
        let verified = self.verify(globals, loaded, &deployment, unready.as_ref()).await;
        let has_passed = verified.as_ref().is_ok_and(|verified| code(verified) == exit::OK);
        let is_unwanted = self.clean || (self.clean_on_success && has_passed) || (unready.is_some() && clean);
        // A deployment that was there before can have the user's data.
        let existed = edit.is_some();
        if is_unwanted && existed {
            let name = &deployment.name;
            output::message!(
                "{}",
                localized!(
                    "примечание: развёртывание {name} существовало до этой команды, поэтому не удаляется",
                    "note: the deployment {name} existed before this command, so it is not removed"
                )
            );
        }
        let is_kept = !is_unwanted || existed;
        let removed = match is_kept {
            true => Ok(()),
            false => destroy_locked(&deployment.dir, lock, &self.what.verbosity.stages(globals)).await.map(drop),
        };
        // The first error is the cause.
        let verified = verified?;
        removed?;
        Ok(Once { verified, deployment: deployment.name, is_kept })
    }

    /// Runs the checks and writes the report. A lab whose cluster is not ready gets a verdict and a report, too.
    async fn verify(
        &self,
        globals: &Globals,
        loaded: &Loaded,
        deployment: &Deployment,
        unready: Option<&Unready>,
    ) -> Result<Verified, CliError> {
        let options = Options { blocked: unready.map(Blocked::from), ..Options::default() };
        let verified = self.what.verify(globals, loaded, deployment, options).await?;
        let templates = Templates::of(loaded.report_library())?;
        let written = report::write(&verified.run, &verified.dir, locale::lang(), &templates)?;
        report::print_paths(globals, &written)?;
        report::summarise(&verified.run, locale::lang())?;
        Ok(verified)
    }

    /// Each run has its own deployment; the last one keeps running, unless `--clean` is set.
    async fn repeated(mut self, globals: &Globals, loaded: &Loaded, decision: &Decision) -> Result<u8, CliError> {
        let globals = &self.beside_existing(globals, decision);
        let (mut runs, mut last) = (Vec::new(), None);
        // A request to stop must also be noticed between two runs.
        let mut request = std::pin::pin!(stop::requested());
        let mut stopped = false;
        for number in 1..=self.repeat {
            if !globals.json {
                output::message!("{}", localized!("\nпрогон {number} из {}", "\nrun {number} of {}", self.repeat));
            }
            if let Some(name) = last.take() {
                self.remove(globals, name).await?;
            }
            stopped = poll_immediate(&mut request).await.is_some();
            if stopped {
                break;
            }
            match self.once(globals, loaded, decision).await {
                Ok(Once { verified, deployment, is_kept }) => {
                    stopped = verified.interrupted;
                    runs.push(verified.run);
                    last = is_kept.then_some(deployment);
                    if stopped {
                        break;
                    }
                }
                // Keep the results of the runs that have finished.
                Err(error) if runs.is_empty() => return Err(error),
                Err(error) => {
                    self.finish(globals, &runs)?;
                    return Err(error);
                }
            }
        }
        let verdict = self.finish(globals, &runs)?;
        Ok(if stopped { exit::INTERRUPTED } else { verdict })
    }

    /// A series beside an existing deployment leaves no second one, for which later commands would need `--name`.
    fn beside_existing(&mut self, globals: &Globals, decision: &Decision) -> Globals {
        let Decision { name, beside: Some(kept), .. } = decision else { return globals.clone() };
        output::message!(
            "{}",
            localized!(
                "примечание: {kept} уже развёрнут и останется как есть; серия использует временное развёртывание {name} без \
                 публикации портов",
                "note: {kept} is already deployed and stays as it is; the series uses the temporary deployment {name}, \
                 without published ports"
            )
        );
        self.clean = true;
        let mut globals = globals.clone();
        globals.name = Some(name.clone());
        globals
    }

    async fn remove(&self, globals: &Globals, name: String) -> Result<(), CliError> {
        let progress = self.what.verbosity.stages(globals);
        let removed = destroy(&globals.output, &name, "labrun run", &progress).await;
        progress.finish();
        removed?;
        Ok(())
    }

    /// Stores and prints the series, and returns its exit code.
    fn finish(&self, globals: &Globals, runs: &[labrun_record::Run]) -> Result<u8, CliError> {
        let Some(first) = runs.first() else { return Ok(exit::INTERRUPTED) };
        let series = Series::of(&first.id, runs);
        let dir = state::dir_of(&globals.output, &first.deployment)?;
        let page = series::keep(&series, &dir, locale::lang())?;
        match globals.json {
            true => output::json(&series)?,
            false => {
                let text = std::fs::read_to_string(&page);
                output::print(&format!("\n{}", text.unwrap_or_default()))?;
                output::message!("{}", localized!("серия: {}", "series: {}", output::path(&page)));
            }
        }
        Ok(exit::of_verdict(series.verdict()))
    }
}

/// `run` starts the nodes without the lab's compose project, but a course that asks about that project wants its report.
fn way_to_report_with_patroni(loaded: &Loaded) -> Option<String> {
    let lab = &loaded.lab.file;
    let asks_about_compose = lab.questions.iter().any(|question| question.experiment.is_some());
    if !asks_about_compose || lab.topology.dcs().is_none() {
        return None;
    }

    let (mut export, mut check) = ("labrun export compose my-project".to_owned(), "labrun check my-project".to_owned());
    if loaded.source != deploy::USUAL_LAB {
        let source = location::quoted(Path::new(&loaded.source));
        export += &format!(" {source}");
        check += &format!(" --lab {source}");
    }
    Some(localized!(
        "Отчёт с контейнерами и настоящим Patroni (его требует большинство курсов):\n  {export}\n  {check}",
        "For the report with containers and the real Patroni, which most courses demand:\n  {export}\n  {check}"
    ))
}
