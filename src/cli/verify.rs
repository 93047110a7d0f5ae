//! `labrun verify`.

use std::io::{self, Stdout};

use tokio::task::JoinHandle;

use super::target::{Held, Target};
use super::verbosity::Verbosity;
use super::{CliError, Globals, exit, gate, output};
use labrun_attach::AttachError;
use labrun_deploy::{BackendKind, Deployment};
use labrun_drill::gate::Stakes;
use labrun_lab::{Loaded, locale, localized};
use labrun_operation::stop;
use labrun_record::Stamped;
use labrun_verify::summary::summary;
use labrun_verify::{Canceller, Consumer, JsonLines, Options, Verified, VerifyError, cancellation, check, verify};

/// Run the checks, with real faults and a workload.
#[derive(Debug, Clone, clap::Args)]
pub struct Args {
    #[command(flatten)]
    pub target: Target,
    #[command(flatten)]
    pub what: What,
}

/// Which parts to verify, and how much to print.
#[derive(Debug, Clone, clap::Args)]
pub struct What {
    /// Run only this part.
    #[arg(long, value_name = "PART")]
    pub only: Option<String>,
    #[command(flatten)]
    pub checks: OtherChecks,
    #[command(flatten)]
    pub verbosity: Verbosity,
}

/// The checks of another lab.
#[derive(Debug, Clone, clap::Args)]
pub struct OtherChecks {
    /// Use the parts, checks and questions of another lab, which students do not have. The topology and the answers are
    /// still those of the lab itself.
    #[arg(long, value_name = "LAB")]
    pub checks: Option<String>,
}

impl OtherChecks {
    /// The lab with the checks of `--checks`.
    pub fn with_checks(&self, loaded: Loaded) -> Result<Loaded, CliError> {
        match &self.checks {
            Some(source) => Ok(labrun_lab::with_checks_of(loaded, source)?),
            None => Ok(loaded),
        }
    }
}

impl Args {
    pub async fn run(self, globals: &Globals) -> Result<u8, CliError> {
        let mut held = self.target.hold(globals, "labrun verify").await?;
        if let Some(mismatch) = held.mismatch.take().filter(|_| self.what.refuses_mismatch(&held.loaded)) {
            return Err(AttachError::Mismatch(mismatch).into());
        }
        held.print_notes(globals, locale::lang());
        let Held { deployment, loaded, notes, lock: _held, .. } = held;
        let loaded = self.what.with_checks(loaded)?;
        if deployment.kind() == BackendKind::Attached {
            // Nobody should agree to a plan that cannot run.
            check(&loaded, &*deployment.backend()).await?;
            let damage = loaded.lab.damage(self.what.only.as_deref());
            gate::pass(globals, &deployment, Stakes::new(damage, self.target.consent), "labrun verify").await?;
        }
        let options = Options { notes, ..Options::default() };
        let verified = self.what.verify(globals, &loaded, &deployment, options).await?;
        tell_where(globals, &deployment, &verified);
        Ok(code(&verified))
    }
}

fn tell_where(globals: &Globals, deployment: &Deployment, verified: &Verified) {
    if !globals.json {
        let option = globals.name_option(&deployment.name);
        output::message!("{}", localized!("прогон: {}", "run: {}", output::path(&verified.dir)));
        output::message!(
            "{}",
            localized!("написать отчёт: labrun report{option}", "write its report: labrun report{option}")
        );
    }
}

impl What {
    fn refuses_mismatch(&self, loaded: &Loaded) -> bool {
        self.only.is_none() && self.checks.checks.is_none() && loaded.lab.file.attach.refuse_mismatch
    }

    /// The lab with the checks of `--checks`.
    pub fn with_checks(&self, loaded: Loaded) -> Result<Loaded, CliError> {
        self.checks.with_checks(loaded)
    }

    /// Runs the checks, with progress on stderr and the summary on stdout. With `--json`, every event goes to stdout.
    pub async fn verify(
        &self,
        globals: &Globals,
        loaded: &Loaded,
        deployment: &Deployment,
        options: Options,
    ) -> Result<Verified, VerifyError> {
        let lang = loaded.lab.file.language(locale::lang());
        let (canceller, cancel) = cancellation();
        let listening = cancel_on_request(canceller);
        let options = Options { only: self.only.clone(), ..options };
        let printer: Box<dyn Consumer> = match globals.json {
            true => Box::new(Printed(JsonLines::new(std::io::stdout()))),
            false => self.verbosity.checks(globals, lang),
        };
        let verified = verify(loaded, &*deployment.backend(), &options, vec![printer], cancel).await;
        listening.abort();
        if let (Ok(verified), false) = (&verified, globals.json) {
            // A closed pipe does not change the result of the run.
            let _ =
                output::paragraphs(&format!("\n{}\n", summary(&verified.run, lang, globals.colors_out()).trim_end()));
        }
        verified
    }
}

/// Prints events as JSON. If the reader has gone, the run ends like after Ctrl-C (see [`stop::requested`]). That is not a
/// failure of this machine.
struct Printed(JsonLines<Stdout>);

impl Consumer for Printed {
    fn receive(&mut self, event: &Stamped) -> io::Result<()> {
        match self.0.receive(event) {
            Err(error) if error.kind() == io::ErrorKind::BrokenPipe => Ok(()),
            received => received,
        }
    }
}

/// The first request to stop ends the run cleanly. The second one ends labrun immediately; `labrun destroy` then cleans
/// up.
pub fn cancel_on_request(canceller: Canceller) -> JoinHandle<()> {
    // A running verification selects English.
    let stopping = localized!(
        "\nостановка: сбои отменяются, прогон записывается; чтобы выйти сразу, нажмите Ctrl-C ещё раз",
        "\nstopping: undoing faults and storing the run; press Ctrl-C again to exit immediately"
    );
    tokio::spawn(async move {
        stop::requested().await;
        output::message!("{stopping}");
        canceller.cancel();
        stop::insisted().await;
        std::process::exit(i32::from(exit::INTERRUPTED));
    })
}

/// The exit code of a run.
pub fn code(verified: &Verified) -> u8 {
    if verified.interrupted { exit::INTERRUPTED } else { exit::of_verdict(verified.run.verdict) }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_mismatch_stops_only_a_whole_lab_that_asks_for_it() {
        let mut lab = labrun_lab::load("builtin:ha-postgres").unwrap();
        let what = |only: Option<&str>, checks: Option<&str>| What {
            only: only.map(str::to_owned),
            checks: OtherChecks { checks: checks.map(str::to_owned) },
            verbosity: Verbosity::default(),
        };
        assert!(what(None, None).refuses_mismatch(&lab));
        assert!(!what(Some("setup"), None).refuses_mismatch(&lab));
        assert!(!what(None, Some("other")).refuses_mismatch(&lab));
        lab.source = "own".to_owned();
        assert!(what(None, None).refuses_mismatch(&lab));
        lab.lab.file.attach.refuse_mismatch = false;
        assert!(!what(None, None).refuses_mismatch(&lab));
    }
}
