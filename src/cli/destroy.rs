//! `labrun destroy`.

use std::path::Path;

use super::progress::ProgressDisplay;
use super::{CliError, Globals, exit, output};
use labrun_deploy::{BackendKind, DeployError, Lock, destroy, state};
use labrun_lab::model::Text;
use labrun_lab::{locale, localized};
use labrun_verify::faults::heal::{self, heal};
use labrun_verify::stepping::protocol;
use labrun_verify::world::live::Live;

/// Remove a deployment with its processes and data; runs are kept.
#[derive(Debug, clap::Args)]
pub struct Args {
    /// Remove all deployments in the output folder.
    #[arg(long, conflicts_with = "name")]
    pub all: bool,
}

impl Args {
    pub async fn run(self, globals: &Globals) -> Result<u8, CliError> {
        let mut result = self.remove(globals).await;
        if let Err(CliError::Deploy(DeployError::NoDeployment { output, known, .. })) = &mut result {
            *known = state::missing::advice_for_removal(output);
        }
        result
    }

    async fn remove(self, globals: &Globals) -> Result<u8, CliError> {
        let names = match self.all {
            true => state::names(&globals.output),
            false => vec![state::choose(&globals.output, globals.name.as_deref())?],
        };
        let mut done = Vec::new();
        let mut failed: Option<DeployError> = None;
        for name in names {
            let dir = state::dir_of(&globals.output, &name)?;
            // A session of step-by-step mode holds the lock until it is ended.
            protocol::end(&dir).await.map_err(|source| CliError::Io {
                what: localized!("закончить пошаговый режим", "end step-by-step mode"),
                source,
            })?;
            for note in leave(&dir).await {
                output::message!("{}", localized!("примечание: {}", "note: {}", note.get(locale::lang())));
            }
            let progress = ProgressDisplay::new(globals);
            let removed = destroy(&globals.output, &name, "labrun destroy", &progress).await;
            progress.finish();
            match removed {
                Ok(removed) => done.push(print_removed(globals, &name, removed)?),
                // Continue with the others. Errors are printed as they occur, and the last one becomes the command's
                // error.
                Err(error) => {
                    if let Some(earlier) = failed.replace(error) {
                        output::message!("{:?}", globals.shown(earlier));
                    }
                }
            }
        }
        if globals.json {
            output::json(&done)?;
        }
        failed.map_or(Ok(exit::OK), |error| Err(error.into()))
    }
}

/// Restores an attached cluster, which is not removed: undoes the faults that a killed labrun left. Faults that cannot
/// be undone are reported, but do not prevent the removal.
async fn leave(dir: &Path) -> Vec<Text> {
    let theirs = state::read(dir).ok().flatten().filter(|there| there.kind() == BackendKind::Attached);
    // If another command holds the lock, the removal fails later and reports this.
    let (Some(deployment), Ok(_lock)) = (theirs, Lock::take(dir, "labrun destroy")) else { return Vec::new() };
    let backend = deployment.backend();
    let mut notes = heal::notes(heal(&Live::new(backend.as_ref())).await);
    notes.extend(labrun_attach::tidy(&deployment).await);
    notes
}

fn print_removed(globals: &Globals, name: &str, removed: Vec<String>) -> Result<serde_json::Value, CliError> {
    let runs = state::dir_of(&globals.output, name)?.join("runs");
    let kept = runs.exists().then_some(runs);
    if !globals.json {
        let mut text = localized!("{name} удалён:\n", "{name} is removed:\n");
        text.extend(removed.iter().map(|what| format!("  - {what}\n")));
        if let Some(runs) = &kept {
            let runs = output::path(runs);
            text += &localized!("Его прогоны сохранены в {runs}\n", "Its runs were kept in {runs}\n");
        }
        output::print(&text)?;
    }
    let kept = kept.map(|runs| runs.display().to_string());
    Ok(serde_json::json!({"deployment": name, "removed": removed, "runs": kept}))
}
