//! Finds a deployment by its output folder and name, and checks that it belongs to that folder.

pub mod location;
pub mod lock;
pub mod missing;

use std::path::{Path, PathBuf};

pub use crate::paths::name_of;
pub use crate::state_file::{STATE_FILE, write};
use crate::{DeployError, Deployment, Placement, state_file};
use labrun_operation::file_error::FileAct;
use labrun_operation::launched;
use location::Location;

const LONGEST_NAME: usize = 40;
/// The folder of the runs in the deployment's folder.
const RUNS: &str = "runs";

/// The folder of the deployment `name`. The name is checked, because it becomes part of a path. A renamed folder that
/// contains a state file or runs can have any name.
pub fn dir_of(output: &Path, name: &str) -> Result<PathBuf, DeployError> {
    let is_there = || {
        let folder = output.join(name);
        Path::new(name).file_name() == Some(name.as_ref())
            && (folder.join(STATE_FILE).exists() || folder.join(RUNS).is_dir())
    };
    check_name(name).or_else(|error| if is_there() { Ok(()) } else { Err(error) })?;
    let absolute = std::path::absolute(output).map_err(DeployError::io(FileAct::Find, output))?;
    // Use the real path, by which processes are found.
    Ok(absolute.canonicalize().unwrap_or(absolute).join(name))
}

/// Checks that a new deployment can have this name.
pub fn check_name(name: &str) -> Result<(), DeployError> {
    let good = |c: char| c.is_ascii_lowercase() || c.is_ascii_digit() || c == '-';
    if name.is_empty() || name.starts_with('-') || name.len() > LONGEST_NAME || !name.chars().all(good) {
        return Err(DeployError::BadName { name: name.to_owned() });
    }
    Ok(())
}

/// The deployment in `dir`, if there is one, for commands that change it. A copied or moved folder is an error.
pub fn read(dir: &Path) -> Result<Option<Deployment>, DeployError> {
    let Some((deployment, location)) = locate(dir)? else { return Ok(None) };
    check_installation(&deployment, dir)?;
    location::check_here(&location, dir)?;
    Ok(Some(deployment))
}

/// The state file in `dir` as it was written, wherever its deployment is.
pub fn stored(dir: &Path) -> Result<Option<Deployment>, DeployError> {
    Ok(state_file::read(dir)?.map(|(deployment, _)| deployment))
}

/// Outside the launcher's container, the nodes in it would look stopped and their data deleted.
pub(crate) fn check_installation(deployment: &Deployment, dir: &Path) -> Result<(), DeployError> {
    match &deployment.placement {
        Placement::Local(placement) if placement.is_in_launcher() && launched::get().is_none() => {
            Err(DeployError::OtherInstallation { dir: dir.to_owned(), is_in_launcher: true })
        }
        _ => Ok(()),
    }
}

/// The deployment of the state file in `dir`, for commands that only read. For a moved folder, the paths are updated;
/// for a copy, the original is returned.
pub fn look(dir: &Path) -> Result<Option<(Deployment, Location)>, DeployError> {
    let located = locate(dir)?;
    Ok(located.map(|(deployment, location)| match location {
        Location::Moved { .. } | Location::Uncertain { .. } => (location::moved_to(deployment, dir), location),
        Location::Here | Location::Elsewhere { .. } => (deployment, location),
    }))
}

/// The unchanged state in `dir`, and the location of its deployment.
pub fn locate(dir: &Path) -> Result<Option<(Deployment, Location)>, DeployError> {
    let Some((deployment, written_in)) = state_file::read(dir)? else { return Ok(None) };
    let location = Location::of(&deployment, written_in, dir);
    Ok(Some(match deployment.placement {
        // The folder of an attached cluster contains only the state file and the runs, which work in any folder.
        Placement::Attached(_) => (location::moved_to(deployment, dir), location),
        Placement::Local(_) | Placement::Docker(_) => (deployment, location),
    }))
}

/// Names of the deployments in `output`, sorted.
pub fn names(output: &Path) -> Vec<String> {
    let folders = std::fs::read_dir(output).into_iter().flatten().flatten();
    let mut names: Vec<String> = folders
        .filter(|folder| folder.path().join(STATE_FILE).exists())
        .filter_map(|folder| folder.file_name().into_string().ok())
        .collect();
    names.sort();
    names
}

/// The selected name: the requested one, or the only existing deployment.
pub fn choose(output: &Path, name: Option<&str>) -> Result<String, DeployError> {
    let mut names = names(output);
    match (name, names.len()) {
        (Some(name), _) => Ok(name.to_owned()),
        (None, 1) => Ok(names.remove(0)),
        (None, 0) => {
            Err(DeployError::NoDeployment { name: None, output: output.to_owned(), known: missing::advice(output) })
        }
        (None, _) => Err(DeployError::Several { output: output.to_owned(), names: names.join(", ") }),
    }
}

/// The deployment with this name, or the only existing one, for commands that change it.
pub fn find(output: &Path, name: Option<&str>) -> Result<Deployment, DeployError> {
    let name = choose(output, name)?;
    let deployment = read(&dir_of(output, &name)?)?.ok_or_else(|| missing(output, &name))?;
    crate::consent::check_deployment(&deployment)?;
    Ok(deployment)
}

/// The selected deployment for commands that only read; see [`look`].
pub fn find_to_look(output: &Path, name: Option<&str>) -> Result<(Deployment, Location), DeployError> {
    let name = choose(output, name)?;
    let dir = dir_of(output, &name)?;
    let (deployment, location) = look(&dir)?.ok_or_else(|| missing(output, &name))?;
    check_installation(&deployment, &dir)?;
    Ok((deployment, location))
}

/// The error for a deployment that does not exist.
pub fn missing(output: &Path, name: &str) -> DeployError {
    let known = missing::advice(output);
    DeployError::NoDeployment { name: Some(name.to_owned()), output: output.to_owned(), known }
}
