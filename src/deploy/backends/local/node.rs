//! A node's folder.
//!
//! ```text
//! nodes/<node>/          0700, owned by the user that the node runs as
//!   <rendered files>     zoo.cfg, postgres0.yml, haproxy.cfg, …
//!   certificates/        in a lab with certificates
//!   node.json            what the supervisor runs; written last, so that its presence means that the folder is complete
//!   service.log          the service's output (and service.log.1, service.log.start: see `logs`)
//!   supervisor.pid       locked while the supervisor is running
//!   supervisor.json      the status of the service
//!   supervisor.log       the supervisor's output
//!   data/                the service's data
//! ```

use std::fs::{DirBuilder, File, OpenOptions, Permissions};
use std::io::{ErrorKind, Write};
use std::os::unix::fs::{DirBuilderExt, OpenOptionsExt, PermissionsExt};
use std::path::{Component, Path, PathBuf};

use nix::fcntl::OFlag;
use nix::unistd::User;

use super::folder::NodeFolder;
use super::service;
use crate::backends::certificates;
use crate::{DeployError, Deployment};
use labrun_lab::on_disk::LargeFile;
use labrun_lab::text;
use labrun_operation::file_error::FileAct;
use labrun_topology::{ConfigFile, NodePlan};

/// The file that describes what the supervisor runs.
pub const SPEC_FILE: &str = "node.json";
/// The supervisor's log.
pub const SUPERVISOR_LOG: &str = "supervisor.log";

/// Creates the folder of a stopped node, or updates its files. Its data stays.
pub fn install(deployment: &Deployment, node: &NodePlan) -> Result<(), DeployError> {
    let (deployed, placement) = (deployment.known(&node.name)?, super::place_of(deployment)?);
    let user = super::user::known(placement.user.as_deref())?;
    let folder = NodeFolder { dir: super::dir_of(deployed)?, user: user.as_ref() };
    super::network::admit(deployment, &placement.nodes_dir(), node.address)?;
    make_private(folder.dir, folder.user)?;
    for file in node.files.iter().chain(&certificates::of_node(deployment, node)?) {
        match LargeFile::content(&node.large_files, &file.path).map_err(DeployError::io(FileAct::Read, &file.path))? {
            Some(content) => folder.write_content(file, &content)?,
            None => folder.write(file)?,
        }
    }
    for volume in node.process.iter().flat_map(|process| &process.volumes) {
        let shared = placement.nodes_dir().join(&volume.folder);
        make_private(&shared, folder.user)?;
        if let Some(link) = &volume.link {
            folder.link(link, &shared)?;
        }
    }
    let content = serde_json::to_string_pretty(&service::spec(node, deployed, folder.dir, placement)?)
        .map_err(|error| DeployError::process(text!("записать node.json", "write node.json"), error))?;
    folder.write(&ConfigFile { path: SPEC_FILE.to_owned(), content, secret: true })
}

/// Creates a folder that only the nodes' user can enter, unless it exists.
fn make_private(dir: &Path, user: Option<&User>) -> Result<(), DeployError> {
    match DirBuilder::new().mode(0o700).create(dir) {
        Err(error) if error.kind() != ErrorKind::AlreadyExists => Err(DeployError::io(FileAct::Create, dir)(error)),
        _ => user.map_or(Ok(()), |user| own(dir, user)),
    }
}

/// Writes rendered files below `dir`. Their paths come from a lab and must not point outside `dir`.
pub fn write_files(files: &[ConfigFile], dir: &Path) -> Result<(), DeployError> {
    for file in files {
        let inside = Path::new(&file.path).components().all(|part| matches!(part, Component::Normal(_)));
        if !inside || file.path.is_empty() {
            return Err(DeployError::process(
                text!("записать `{}`", "write `{}`", file.path),
                text!("путь ведёт за пределы папки узла", "the path points outside the node's folder"),
            ));
        }
        let path = dir.join(&file.path);
        if let Some(parent) = path.parent() {
            let made = DirBuilder::new().recursive(true).mode(0o755).create(parent);
            made.map_err(DeployError::io(FileAct::Create, parent))?;
        }
        write_file(&path, &file.content, file.mode())?;
    }
    Ok(())
}

fn write_file(path: &Path, content: &str, mode: u32) -> Result<(), DeployError> {
    let written = (|| {
        let mut file = OpenOptions::new().write(true).create(true).truncate(true).mode(mode).open(path)?;
        file.set_permissions(Permissions::from_mode(mode))?;
        file.write_all(content.as_bytes())
    })();
    written.map_err(DeployError::io(FileAct::Write, path))
}

pub fn own(path: &Path, user: &User) -> Result<(), DeployError> {
    std::os::unix::fs::lchown(path, Some(user.uid.as_raw()), Some(user.gid.as_raw()))
        .map_err(DeployError::io(FileAct::ChangeOwner, path))
}

/// Opens the supervisor's log for appending. Symbolic links are not followed, because the node can write to the folder.
pub fn supervisor_log(dir: &Path, user: Option<&User>) -> Result<File, DeployError> {
    let path = dir.join(SUPERVISOR_LOG);
    let mut options = OpenOptions::new();
    options.append(true).create(true).mode(0o600).custom_flags(OFlag::O_NOFOLLOW.bits());
    let file = options.open(&path).map_err(DeployError::io(FileAct::Open, &path))?;
    if let Some(user) = user {
        let given = std::os::unix::fs::fchown(&file, Some(user.uid.as_raw()), Some(user.gid.as_raw()));
        given.map_err(DeployError::io(FileAct::ChangeOwner, &path))?;
    }
    Ok(file)
}

/// The last `lines` lines of a log; empty if there is no log.
pub fn tail(path: &Path, lines: usize) -> String {
    const MOST: u64 = 256 << 10;
    let read = || {
        use std::io::{Read, Seek, SeekFrom};
        let mut file = super::config::open(path)?;
        let length = file.metadata()?.len();
        file.seek(SeekFrom::Start(length.saturating_sub(MOST)))?;
        let mut bytes = Vec::new();
        file.take(MOST).read_to_end(&mut bytes)?;
        std::io::Result::Ok(String::from_utf8_lossy(&bytes).into_owned())
    };
    let text = read().unwrap_or_default();
    let all = Vec::from_iter(text.lines());
    all[all.len().saturating_sub(lines)..].join("\n")
}

/// Removes a folder with its contents; no error if it does not exist. Retries, because a process that is ending can
/// still create files in it.
pub fn remove_tree(dir: &Path) -> Result<(), DeployError> {
    match std::fs::remove_dir_all(dir) {
        Err(error) if error.kind() != ErrorKind::NotFound => Err(DeployError::io(FileAct::Remove, dir)(error)),
        _ => Ok(()),
    }
}

/// The folder of the node `name`.
pub fn dir_of(nodes_dir: &Path, name: &str) -> PathBuf {
    nodes_dir.join(name)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn file(path: &str, secret: bool) -> ConfigFile {
        ConfigFile { path: path.to_owned(), content: "x".to_owned(), secret }
    }

    #[test]
    fn secrets_are_private_and_paths_cannot_point_outside_the_folder() {
        let dir = tempfile::tempdir().unwrap();
        write_files(&[file("a/open", false), file("secret", true)], dir.path()).unwrap();
        let mode = |path: &str| std::fs::metadata(dir.path().join(path)).unwrap().permissions().mode() & 0o777;
        assert_eq!((mode("a/open"), mode("secret")), (0o644, 0o600));
        for path in ["../out", "/etc/out", "a/../../out", ""] {
            assert!(write_files(&[file(path, false)], dir.path()).is_err(), "{path}");
        }
    }

    #[test]
    fn a_link_in_place_of_the_supervisors_log_is_not_followed() {
        let dir = tempfile::tempdir().unwrap();
        let victim = dir.path().join("victim");
        std::fs::write(&victim, "").unwrap();
        std::os::unix::fs::symlink(&victim, dir.path().join(SUPERVISOR_LOG)).unwrap();
        assert!(supervisor_log(dir.path(), None).is_err());
    }

    #[test]
    fn a_tail_is_the_last_lines() {
        let dir = tempfile::tempdir().unwrap();
        let log = dir.path().join("log");
        std::fs::write(&log, "a\nb\nc\n").unwrap();
        assert_eq!(tail(&log, 2), "b\nc");
        assert_eq!(tail(&dir.path().join("none"), 2), "");
    }
}
