//! Copies files into a container. A bind mount would require them on the engine's machine.

use crate::DeployError;
use crate::control::no_file;
use labrun_engine::container::Container;
use labrun_operation::file_error::FileAct;
use labrun_topology::ConfigFile;

/// A file for a container: its path, its content and its mode.
pub type File<'a> = (&'a str, &'a [u8], u32);

/// The user and the group of root.
pub const ROOT: (u64, u64) = (0, 0);

/// Copies files, and gives them to this user and group.
pub async fn put(container: &Container<'_>, files: &[File<'_>], (user, group): (u64, u64)) -> Result<(), DeployError> {
    let Some((first, ..)) = files.first() else { return Ok(()) };
    let mut archive = tar::Builder::new(Vec::new());
    for (at, content, mode) in files {
        let mut header = tar::Header::new_gnu();
        header.set_size(content.len() as u64);
        header.set_mode(*mode);
        header.set_uid(user);
        header.set_gid(group);
        let added = archive.append_data(&mut header, at.trim_start_matches('/'), *content);
        added.map_err(DeployError::io(FileAct::Pack, at))?;
    }
    let packed = archive.into_inner().map_err(DeployError::io(FileAct::Pack, first))?;
    Ok(container.upload(packed).await?)
}

/// Copies files next to a node's configuration file. They get the same owner, whose number depends on the image.
pub async fn put_beside(
    container: &Container<'_>,
    (node, config): (&str, &str),
    files: &[ConfigFile],
) -> Result<(), DeployError> {
    let owner = container.owner(&format!("/{config}")).await.ok_or_else(|| no_file(node, config))?;
    let mode = |file: &ConfigFile| if file.secret { 0o600 } else { 0o644 };
    let files: Vec<_> = files.iter().map(|file| (file.path.as_str(), file.content.as_bytes(), mode(file))).collect();
    put(container, &files, owner).await
}
