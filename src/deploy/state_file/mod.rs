//! Reads and writes the state file. It is replaced atomically.

pub mod older;

use std::io::ErrorKind;
use std::os::unix::fs::MetadataExt;
use std::path::Path;

use serde::{Deserialize, Serialize};

use crate::deployment::STATE_FORMAT;
use crate::{DeployError, Deployment};
use labrun_lab::{Text, text};
use labrun_operation::atomic_file::{self, Access};
use labrun_operation::file_error::FileAct;

/// The state file's name in the deployment's folder.
pub const STATE_FILE: &str = "deployment.json";

/// A folder, whatever its path: a move within a file system keeps it, a copy has another one.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct FolderId {
    device: u64,
    inode: u64,
}

impl FolderId {
    /// The folder at this path; links are followed.
    pub fn of(dir: &Path) -> Option<FolderId> {
        let meta = std::fs::metadata(dir).ok()?;
        Some(FolderId { device: meta.dev(), inode: meta.ino() })
    }
}

/// The content of the file: the deployment, and the folder in which the file was written.
#[derive(Serialize)]
struct Content<'a> {
    #[serde(flatten)]
    deployment: &'a Deployment,
    written_in: Option<FolderId>,
}

/// Writes the state file atomically, so that there is always a complete old or new one.
pub fn write(deployment: &Deployment) -> Result<(), DeployError> {
    write_in(&deployment.dir, deployment)
}

/// Writes the state file to `dir`, to which the deployment's folder was moved.
pub fn write_in(dir: &Path, deployment: &Deployment) -> Result<(), DeployError> {
    let path = dir.join(STATE_FILE);
    let content = Content { deployment: &deployment.for_disk(), written_in: FolderId::of(dir) };
    let text = serde_json::to_vec_pretty(&content)
        .map_err(|error| DeployError::process(text!("записать файл состояния", "write the state file"), error))?;
    atomic_file::replace(&path, &text, Access::Mode(0o600)).map_err(DeployError::io(FileAct::Write, path))
}

/// Reads the state file in `dir`, if there is one, with the folder in which it was written. The deployment can be in
/// another folder, so commands use [`crate::state`] instead.
pub fn read(dir: &Path) -> Result<Option<(Deployment, Option<FolderId>)>, DeployError> {
    let path = dir.join(STATE_FILE);
    let text = match std::fs::read(&path) {
        Ok(text) => text,
        Err(error) if matches!(error.kind(), ErrorKind::NotFound | ErrorKind::NotADirectory) => return Ok(None),
        Err(error) => return Err(DeployError::io(FileAct::Read, path)(error)),
    };
    let bad = |why: Text| DeployError::BadState { path: path.clone(), why };
    let deployment: Deployment = serde_json::from_slice(&text).map_err(|error| bad(Text::of(&error)))?;
    if deployment.format != STATE_FORMAT {
        return Err(bad(text!(
            "формат файла — {}, а этот labrun поддерживает {STATE_FORMAT}",
            "its format is {}, this labrun supports {STATE_FORMAT}",
            deployment.format
        )));
    }
    let written_in = older::written_in(&text).map_err(|error| bad(Text::of(&error)))?;
    deployment.register_stored();
    Ok(Some((deployment, written_in)))
}
