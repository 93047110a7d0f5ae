//! `destroy` removes everything of a deployment except its runs, even if the deployment is incomplete.

use std::io::ErrorKind;
use std::path::Path;

use crate::backends::containers;
use crate::backends::local::{Remains, end_orphans, take_down};
use crate::state::location;
use crate::{DeployError, Deployment, Location, Lock, Phase, Placement, Progress, state, state_file};
use labrun_lab::{Text, text};
use labrun_operation::file_error::FileAct;

/// Removes the deployment `name` in `output`, and returns a list of what was removed. Its state file can be missing or
/// invalid.
pub async fn destroy(
    output: &Path,
    name: &str,
    command: &str,
    progress: &dyn Progress,
) -> Result<Vec<String>, DeployError> {
    let dir = state::dir_of(output, name)?;
    if !Remains::in_folder(&dir).exist() && containers::lost(&dir, name).await.is_none() {
        return Err(state::missing(output, name));
    }
    // Processes can still be running after the folder was deleted.
    std::fs::create_dir_all(&dir).map_err(DeployError::io(FileAct::Create, &dir))?;
    let lock = Lock::take(&dir, command)?;
    destroy_locked(&dir, lock, progress).await
}

/// Removes a deployment whose lock is already held.
pub async fn destroy_locked(dir: &Path, lock: Lock, progress: &dyn Progress) -> Result<Vec<String>, DeployError> {
    let removed = match state::locate(dir) {
        Ok(Some((deployment, location))) => remove_located(deployment, &location, dir, progress).await?,
        Ok(None) | Err(DeployError::BadState { .. }) => {
            let mut removed = containers::remove_lost(dir, &state::name_of(dir), progress).await?;
            removed.extend(take_down(&Remains::in_folder(dir), progress).await?);
            removed
        }
        Err(error) => return Err(error),
    };
    lock.remove()?;
    match std::fs::remove_dir(dir) {
        // Keep the runs, and a symbolic link to the folder.
        Err(error) if matches!(error.kind(), ErrorKind::DirectoryNotEmpty | ErrorKind::NotADirectory) => Ok(removed),
        Err(error) if error.kind() != ErrorKind::NotFound => Err(DeployError::io(FileAct::Remove, dir)(error)),
        _ => Ok(removed),
    }
}

/// Removes a deployment, even if its folder was moved, but never from a copy of its folder.
async fn remove_located(
    mut deployment: Deployment,
    location: &Location,
    dir: &Path,
    progress: &dyn Progress,
) -> Result<Vec<String>, DeployError> {
    state::check_installation(&deployment, dir)?;
    match location {
        Location::Here | Location::Moved { .. } => {}
        Location::Uncertain { from } => {
            if let Some(outside) = outside(&deployment) {
                return Err(location::unclear(dir, from, outside));
            }
        }
        Location::Elsewhere { .. } => location::check_here(location, dir)?,
    }
    deployment.phase = Phase::Destroying;
    // A full disk must not prevent the removal.
    let _ = state_file::write_in(dir, &deployment);
    let (Location::Moved { from } | Location::Uncertain { from }) = location else {
        return deployment.backend().destroy(progress).await;
    };
    let mut removed = end_orphans(from, progress).await?;
    let deployment = location::moved_to(deployment, dir);
    removed.extend(deployment.backend().destroy(progress).await?);
    Ok(removed)
}

/// The parts of a deployment outside its folder. Every copy of the state file refers to them.
fn outside(deployment: &Deployment) -> Option<Text> {
    match &deployment.placement {
        Placement::Local(placement) => {
            let is_outside = !placement.run_dir.starts_with(&deployment.dir) && placement.run_dir.exists();
            is_outside.then(|| text!("его узлы в {}", "its nodes in {}", placement.run_dir.display()))
        }
        Placement::Docker(placement) => Some(text!("контейнеры в {}", "the containers of {}", placement.project)),
        Placement::Attached(_) => None,
    }
}
