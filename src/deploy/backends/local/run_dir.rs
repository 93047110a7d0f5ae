//! The folder that contains the nodes' folders, and a copy of labrun-agent if the nodes cannot run the installed one.
//!
//! The nodes' folders are in the deployment's folder if the nodes' user can access it. If root deploys, the nodes run
//! as another user, who cannot access, for example, a folder below /root. And on Windows' drives
//! under WSL, files have no modes, without which PostgreSQL does not start. Then labrun uses a run folder in another
//! place, owned by the user who deploys, with an unpredictable name. The state file records it before it is created. Its file `origin`
//! contains the deployment's folder, so that `destroy` can find it without a state file.
//!
//! ```text
//! /var/tmp/labrun-<deployment>-<random>/
//!   origin              the deployment's folder
//!   bin/labrun-agent    a copy, if the nodes' user cannot run the installed one; a link to labrun, if no separate
//!                       agent is installed
//!   nodes/<node>/
//! ```

use std::fs::{DirBuilder, Permissions};
use std::io::ErrorKind;
use std::os::unix::ffi::OsStringExt;
use std::os::unix::fs::{DirBuilderExt, MetadataExt, PermissionsExt, symlink};
use std::path::{Path, PathBuf};

use nix::unistd::{Uid, User, setfsuid};

use super::{place_of, user};
use crate::deployment::NODES;
use crate::{DeployError, Deployment};
use labrun_lab::text;
use labrun_operation::file_error::FileAct;
use labrun_operation::launched;
use labrun_supervise::ports::Holder;

/// The places for run folders. The first accessible one is used. Data in /var/tmp survives a restart of the machine.
const ELSEWHERE: [&str; 2] = ["/var/tmp", "/tmp"];
const PREFIX: &str = "labrun-";
const ORIGIN: &str = "origin";
/// The folder of the agent that belongs to the deployment.
pub const BIN: &str = "bin";
/// Other users can access their own folder inside, but cannot list the contents.
const PASSABLE: u32 = 0o711;

/// In the launcher's container, only the volume outlasts the container.
fn bases() -> &'static [&'static str] {
    if launched::get().is_some() { &[launched::VOLUME] } else { &ELSEWHERE }
}

/// Chooses the folder for the nodes of the deployment in `dir`, which must exist. A run folder in another place is not
/// created yet.
pub fn choose(dir: &Path, user: Option<&User>) -> Result<PathBuf, DeployError> {
    if launched::get().is_none() && keeps_modes(dir) {
        let Some(user) = user else { return Ok(dir.to_owned()) };
        let meta = std::fs::metadata(dir).map_err(DeployError::io(FileAct::ReadMetadata, dir))?;
        let passable = Permissions::from_mode(meta.mode() & 0o7777 | PASSABLE);
        std::fs::set_permissions(dir, passable).map_err(DeployError::io(FileAct::Open, dir))?;
        if user::can_enter(Some(user), dir) {
            return Ok(dir.to_owned());
        }
    }
    let name = dir.file_name().unwrap_or_default().to_string_lossy();
    let elsewhere = bases().iter().map(Path::new).find(|base| user::can_enter(user, base));
    let base = elsewhere.ok_or_else(|| DeployError::BadUser {
        user: user.map_or_else(|| Uid::effective().to_string(), |user| user.name.clone()),
        why: text!(
            "ему недоступны ни {}, ни {}",
            "it can access neither {} nor {}",
            dir.display(),
            bases().join(" nor ")
        ),
    })?;
    let random = getrandom::u64().map_err(|error| {
        DeployError::process(text!("выбрать имя папки узлов", "choose a name for the nodes' folder"), error)
    })?;
    Ok(base.join(format!("{PREFIX}{name}-{random:016x}")))
}

/// False if a folder inside cannot be closed to other users. Other errors are left to those who write there.
fn keeps_modes(dir: &Path) -> bool {
    let probe = dir.join(".modes");
    if std::fs::create_dir_all(&probe).is_err() {
        return true;
    }
    let changed = std::fs::set_permissions(&probe, Permissions::from_mode(0o700));
    let mode = changed.and_then(|()| std::fs::metadata(&probe)).map(|meta| meta.mode() & 0o777);
    let _ = std::fs::remove_dir(&probe);
    matches!(mode, Ok(0o700))
}

/// Creates the run folder, `nodes/` and the copy of labrun-agent, unless they exist.
pub fn make(deployment: &Deployment, installed_agent: &Path) -> Result<(), DeployError> {
    let placement = place_of(deployment)?;
    let run_dir = &placement.run_dir;
    if *run_dir != deployment.dir {
        make_dir(run_dir, PASSABLE)?;
        let origin = run_dir.join(ORIGIN);
        std::fs::write(&origin, deployment.dir.as_os_str().as_encoded_bytes())
            .map_err(DeployError::io(FileAct::Write, origin))?;
    }
    make_dir(&placement.nodes_dir(), PASSABLE)?;
    let (agent, bin) = (&placement.programs.agent, bin(run_dir));
    make_dir(&bin, PASSABLE)?;
    // Under this name, the agent is patronictl.
    let link = bin.join("patronictl");
    if !link.is_symlink() {
        symlink(agent, &link).map_err(DeployError::io(FileAct::Write, &link))?;
    }
    if *agent == own_agent(run_dir) && !agent.exists() {
        // Write it atomically, in case labrun is killed.
        let fresh = bin.join("labrun-agent.new");
        let _ = std::fs::remove_file(&fresh);
        if user::can_run(user::known(placement.user.as_deref())?.as_ref(), installed_agent) {
            symlink(installed_agent, &fresh).map_err(DeployError::io(FileAct::Write, &fresh))?;
        } else {
            std::fs::copy(installed_agent, &fresh).map_err(DeployError::io(FileAct::Write, &fresh))?;
            std::fs::set_permissions(&fresh, Permissions::from_mode(0o755))
                .map_err(DeployError::io(FileAct::Open, &fresh))?;
        }
        std::fs::rename(&fresh, agent).map_err(DeployError::io(FileAct::Write, agent))?;
    }
    Ok(())
}

/// The path of labrun-agent for the nodes: the installed one if their user can run it and it has the right name.
pub fn agent_for(user: Option<&User>, installed: &Path, run_dir: &Path) -> PathBuf {
    let is_labrun = std::env::current_exe().is_ok_and(|labrun| labrun == installed);
    if user::can_run(user, installed) && !is_labrun { installed.to_owned() } else { own_agent(run_dir) }
}

/// The folder of the deployment's own programs.
pub fn bin(run_dir: &Path) -> PathBuf {
    run_dir.join(BIN)
}

fn own_agent(run_dir: &Path) -> PathBuf {
    run_dir.join(BIN).join(labrun_formats::AGENT)
}

/// Finds run folders whose `origin` is the deployment in `dir`. Only folders owned by the current user are trusted.
pub fn of_origin(dir: &Path) -> Vec<PathBuf> {
    let own = |path: &Path| {
        std::fs::symlink_metadata(path).is_ok_and(|meta| meta.is_dir() && meta.uid() == owner_of_new_files())
    };
    let folders = bases().iter().filter_map(|base| std::fs::read_dir(base).ok()).flatten().flatten();
    folders
        .filter(|folder| folder.file_name().to_str().is_some_and(|name| name.starts_with(PREFIX)))
        .map(|folder| folder.path())
        .filter(|path| own(path))
        .filter(|path| origin(path).is_some_and(|origin| origin == dir))
        .collect()
}

/// The deployment's folder, if `run_dir` is in another place.
pub fn origin(run_dir: &Path) -> Option<PathBuf> {
    Some(std::ffi::OsString::from_vec(std::fs::read(run_dir.join(ORIGIN)).ok()?).into())
}

/// The folder of the deployment, if the process is the supervisor of a local node. That runs in the node's folder.
pub fn deployment_of_process(holder: &Holder) -> Option<PathBuf> {
    let node = labrun_supervise::working_dir(holder.pid).filter(|_| holder.command.contains(" supervise "))?;
    let run_dir = node.parent().filter(|nodes| nodes.ends_with(NODES))?.parent()?;
    Some(origin(run_dir).unwrap_or_else(|| run_dir.to_owned()))
}

/// Whether [`choose`] could have created `path`. `destroy` removes nothing else outside the deployment's folder.
pub fn is_ours(path: &Path) -> bool {
    let name = path.file_name().and_then(|name| name.to_str()).unwrap_or_default();
    let base = path.parent().unwrap_or(Path::new(""));
    name.starts_with(PREFIX) && bases().iter().any(|elsewhere| base == Path::new(elsewhere))
}

fn make_dir(dir: &Path, mode: u32) -> Result<(), DeployError> {
    match DirBuilder::new().mode(mode).create(dir) {
        // Set the mode explicitly, because of the umask.
        Ok(()) => {
            std::fs::set_permissions(dir, Permissions::from_mode(mode)).map_err(DeployError::io(FileAct::Open, dir))
        }
        Err(error) if error.kind() == ErrorKind::AlreadyExists => match std::fs::symlink_metadata(dir) {
            Ok(meta) if meta.is_dir() && meta.uid() == owner_of_new_files() => Ok(()),
            _ => Err(DeployError::io(FileAct::Create, dir)(error)),
        },
        Err(error) => Err(DeployError::io(FileAct::Create, dir)(error)),
    }
}

/// In a container of the launcher, root can create files for the user.
fn owner_of_new_files() -> u32 {
    // With an invalid number, the call only returns the current one.
    setfsuid(Uid::from_raw(u32::MAX)).as_raw()
}

/// The folder `nodes/` of a run folder.
pub fn nodes_of(run_dir: &Path) -> PathBuf {
    run_dir.join(NODES)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_run_folders_are_recognized() {
        assert!(is_ours(Path::new("/var/tmp/labrun-lab-0123456789abcdef")));
        for other in ["/var/tmp", "/var/tmp/other", "/home/labrun-x", "/var/tmp/labrun-x/..", "/"] {
            assert!(!is_ours(Path::new(other)), "{other}");
        }
    }

    #[test]
    #[ignore = "needs root"]
    fn an_inaccessible_output_folder_leads_to_a_run_folder() {
        let user = user::choose(None).unwrap().unwrap();
        let closed = tempfile::tempdir().unwrap();
        std::fs::set_permissions(closed.path(), Permissions::from_mode(0o700)).unwrap();
        let dir = closed.path().join("lab");
        std::fs::create_dir(&dir).unwrap();
        let elsewhere = choose(&dir, Some(&user)).unwrap();
        assert!(is_ours(&elsewhere), "{}", elsewhere.display());
        assert!(elsewhere.file_name().unwrap().to_str().unwrap().starts_with("labrun-lab-"));
        assert_ne!(elsewhere, choose(&dir, Some(&user)).unwrap(), "the name is predictable");
        std::fs::set_permissions(closed.path(), Permissions::from_mode(0o755)).unwrap();
        assert_eq!(choose(&dir, Some(&user)).unwrap(), dir);
    }
}
