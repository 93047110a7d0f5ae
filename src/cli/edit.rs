//! What `deploy` says and does around the edit of an existing deployment.

use serde_json::json;

use super::{CliError, Globals, exit, output};
use labrun_deploy::edit::{Difference, Step, bullets, refusal};
use labrun_deploy::{DeployError, Deployment, Edit, Existing, Lock, Progress, Request, preview, state};
use labrun_lab::localized;
use labrun_verify::faults::heal::heal;
use labrun_verify::faults::journal::Journal;
use labrun_verify::world::live::Live;

fn name_of<'a>(request: &Request<'a>) -> &'a str {
    request.name.unwrap_or(&request.loaded.lab.file.name)
}

/// `--dry-run`. The exit code says whether the edit can be applied.
pub fn print_preview(globals: &Globals, request: &Request<'_>) -> Result<u8, CliError> {
    let (name, found) = (name_of(request), preview(request)?);
    let (exists, replaces) = (found.is_some(), found.is_some() && request.existing == Existing::Replace);
    let mut edit = found.unwrap_or_default();
    if replaces || !exists {
        let nodes = request.loaded.lab.file.topology.nodes.keys();
        edit = Edit {
            differences: edit.differences,
            steps: nodes.map(|node| Step::Add { node: node.clone() }).collect(),
            ..Edit::default()
        };
    }
    if !edit.obstacles.is_empty() {
        edit.steps.clear();
        edit.restarts.clear();
    }
    if globals.json {
        output::json(&json!({"deployment": name, "exists": exists, "replaces": replaces, "edit": edit}))?;
        return Ok(if edit.obstacles.is_empty() { exit::OK } else { exit::DIFFERS });
    }
    if edit.is_empty() {
        output::line(&localized!("{name} соответствует лабораторной", "{name} matches the lab"))?;
    }
    if edit.unfinished {
        output::line(&localized!(
            "Прошлая правка применена не до конца.",
            "An earlier edit was not applied completely."
        ))?;
    }
    if !edit.differences.is_empty() {
        let list = bullets(&Vec::from_iter(edit.differences.iter().map(Difference::text)));
        output::line(&localized!("Отличия от развёртывания:\n{list}", "Differences from the deployment:\n{list}"))?;
    }
    if !edit.obstacles.is_empty() {
        return Err(refusal(name, &edit.obstacles).into());
    }
    let removal =
        replaces.then(|| labrun_lab::text!("удалить {name} со всеми данными", "remove {name} with all its data"));
    let steps = Vec::from_iter(removal.into_iter().chain(edit.actions()));
    if !steps.is_empty() {
        output::line(&localized!("Что сделает deploy:\n{}", "deploy would:\n{}", bullets(&steps)))?;
    }
    Ok(exit::OK)
}

/// Prints nothing, and fails as `deploy` would if the edit cannot be applied.
pub fn check(request: &Request<'_>) -> Result<u8, CliError> {
    match preview(request)? {
        Some(edit) if !edit.obstacles.is_empty() && request.existing != Existing::Replace => {
            Err(refusal(name_of(request), &edit.obstacles).into())
        }
        _ => Ok(exit::OK),
    }
}

/// A deployment with a fault is not ready, even if all its nodes answer. An edit also needs nodes that answer, and the fault of a
/// removed node could never be undone.
pub async fn undo_faults(request: &Request<'_>, progress: &dyn Progress) -> Result<(), DeployError> {
    let dir = state::dir_of(request.output, name_of(request))?;
    let has_faults = Journal::of(&dir).pending().is_ok_and(|faults| !faults.is_empty());
    if !has_faults || request.existing == Existing::Replace {
        return Ok(());
    }
    let _lock = Lock::take(&dir, request.command)?;
    let is_accepted = preview(request)?.is_some_and(|edit| edit.obstacles.is_empty());
    let Some(deployment) = state::read(&dir)?.filter(|_| is_accepted) else { return Ok(()) };
    labrun_deploy::consent::check_deployment(&deployment)?;
    for healed in heal(&Live::new(&*deployment.backend())).await.into_iter().flatten() {
        let fault = healed.entry.spec.words();
        progress.stage(&match healed.trouble {
            None => localized!("отменено: {fault}", "undone: {fault}"),
            Some(why) => {
                localized!("сбой `{fault}` не удаётся отменить: {why}", "fault `{fault}` cannot be undone: {why}")
            }
        });
    }
    Ok(())
}

/// The removed nodes whose data is kept.
pub fn kept_data(deployment: &Deployment) -> Vec<&str> {
    deployment.edits.retired.iter().map(|node| node.name.as_str()).collect()
}

pub fn note_kept_data(globals: &Globals, deployment: &Deployment) {
    let nodes = kept_data(deployment).join(", ");
    if !nodes.is_empty() && !globals.json {
        let note = localized!(
            "примечание: данные убранных узлов ({nodes}) сохранены; чтобы удалить их, добавьте --delete-data",
            "note: the data of removed nodes ({nodes}) is kept; to delete it, add --delete-data"
        );
        output::message!("{note}");
    }
}
