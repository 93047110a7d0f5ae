//! Copies a mounted file or folder into a container, with the owners, modes and links that a mount would show.

use std::io::{self, ErrorKind};
use std::path::{Path, PathBuf};

use labrun_engine::container::Container;
use labrun_operation::file_error::FileAct;

use super::mounts::Copied;
use crate::DeployError;

/// An archive is sent when it has this many bytes, so that a large folder does not have to fit into memory.
const PORTION: usize = 32 << 20;

/// `output` is labrun's output folder, which can be inside the project.
pub async fn copy(container: &Container<'_>, copied: &Copied, output: &Path) -> Result<(), DeployError> {
    let mut portions = Portions::new(copied, output).map_err(DeployError::io(FileAct::Read, &copied.source))?;
    while let Some(archive) = portions.next_archive().map_err(DeployError::io(FileAct::Pack, &copied.source))? {
        container.upload(archive).await?;
    }
    Ok(())
}

pub(super) struct Portions {
    /// The paths that are still to be packed: on this machine, and in the archive.
    pending: Vec<(PathBuf, PathBuf)>,
    output: PathBuf,
}

impl Portions {
    pub fn new(copied: &Copied, output: &Path) -> io::Result<Portions> {
        // The engine follows a link that is mounted itself, but none inside a folder.
        let source = copied.source.canonicalize()?;
        let pending = vec![(source, PathBuf::from(copied.target.trim_start_matches('/')))];
        Ok(Portions { pending, output: output.canonicalize()? })
    }

    pub fn next_archive(&mut self) -> io::Result<Option<Vec<u8>>> {
        if self.pending.is_empty() {
            return Ok(None);
        }
        let mut archive = tar::Builder::new(Vec::new());
        archive.follow_symlinks(false);
        archive.sparse(false);
        while archive.get_ref().len() < PORTION
            && let Some((source, target)) = self.pending.pop()
        {
            match self.add(&mut archive, &source, &target) {
                // Such files belong to the user's own containers, which may be running.
                Err(error) if matches!(error.kind(), ErrorKind::PermissionDenied | ErrorKind::NotFound) => {}
                added => added?,
            }
        }
        archive.into_inner().map(Some)
    }

    fn add(&mut self, archive: &mut tar::Builder<Vec<u8>>, source: &Path, target: &Path) -> io::Result<()> {
        let kind = source.symlink_metadata()?.file_type();
        if kind.is_dir() || kind.is_file() || kind.is_symlink() {
            archive.append_path_with_name(source, target)?;
        }

        let is_users_database = source.join("PG_VERSION").exists();
        if kind.is_dir() && !is_users_database && source != self.output {
            for entry in source.read_dir()? {
                let name = entry?.file_name();
                self.pending.push((source.join(&name), target.join(&name)));
            }
        }
        Ok(())
    }
}
