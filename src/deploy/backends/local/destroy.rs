//! Removes a local deployment, using its state file or, if that is lost, its folder.
//!
//! Everything except `runs/` is removed. Processes are killed, because their data is removed as well. Only PostgreSQL
//! gets SIGQUIT first, so that it releases its shared memory. The state file is removed last, so that an interrupted
//! `destroy` can be repeated.

use labrun_lab::{Text, localized, text};
use std::io::ErrorKind;
use std::path::{Path, PathBuf};
use std::time::Duration;

use labrun_supervise::{pids_in, processes_in, read_private};
use nix::sys::signal::Signal;

use super::processes::{is_postgres, is_postmaster};
use super::{node, run_dir, shared_memory, supervisor};
use crate::deployment::layout::CERTIFICATES;
use crate::paths::name_of;
use crate::state_file::STATE_FILE;
use crate::{DeployError, Deployment, LocalPlacement, Placement, Progress};
use labrun_operation::atomic_file::UNFINISHED_PREFIX;
use labrun_operation::file_error::FileAct;
use labrun_operation::launched::VOLUME;
use labrun_operation::wait::{Answer, until};

/// The time limit for PostgreSQL's immediate shutdown. After that it is killed, and labrun removes its shared memory.
const QUIT_LIMIT: Duration = Duration::from_secs(2);
/// The time limit for the kernel to release the locks of killed processes.
const RELEASE_LIMIT: Duration = Duration::from_secs(5);
/// The other entries of a deployment's folder, apart from `nodes/`, `runs/` and the lock. The state file comes last.
const OWN: [&str; 8] = [
    "project",
    CERTIFICATES,
    run_dir::BIN,
    "faults.jsonl",
    "step.sock",
    "step.log",
    // The unfinished state file of an older version.
    ".deployment.json.new",
    STATE_FILE,
];

/// What is known about a deployment to remove.
#[derive(Debug, Clone)]
pub struct Remains {
    name: String,
    dir: PathBuf,
    run_dirs: Vec<PathBuf>,
}

impl Remains {
    /// Reads it from a valid state.
    pub fn of(deployment: &Deployment) -> Remains {
        let mut remains = Remains::in_folder(&deployment.dir);
        remains.name.clone_from(&deployment.name);
        if let Placement::Local(LocalPlacement { run_dir, .. }) = &deployment.placement
            && run_dir::is_ours(run_dir)
            && !remains.run_dirs.contains(run_dir)
        {
            remains.run_dirs.push(run_dir.clone());
        }
        remains
    }

    /// Determines it from the folder `dir`, without a state file.
    pub fn in_folder(dir: &Path) -> Remains {
        let run_dirs = std::iter::once(dir.to_owned()).chain(run_dir::of_origin(dir)).collect();
        Remains { name: name_of(dir), dir: dir.to_owned(), run_dirs }
    }

    /// Whether there is anything to remove.
    pub fn exist(&self) -> bool {
        let nodes = |run_dir: &PathBuf| run_dir::nodes_of(run_dir);
        self.run_dirs.len() > 1
            || self.run_dirs.iter().map(nodes).any(|nodes| nodes.exists() || !pids_in(&nodes).is_empty())
            || OWN.iter().any(|name| self.dir.join(name).exists())
            || !unfinished_files(&self.dir).is_empty()
    }
}

/// What a labrun has left that was killed while it wrote the state file. These files have the passwords, too.
fn unfinished_files(dir: &Path) -> Vec<PathBuf> {
    let entries = std::fs::read_dir(dir).into_iter().flatten().flatten();
    entries.map(|entry| entry.path()).filter(|path| name_of(path).starts_with(UNFINISHED_PREFIX)).collect()
}

/// Removes the deployment, checks that nothing is left, and returns a list of what was removed.
pub async fn take_down(remains: &Remains, progress: &dyn Progress) -> Result<Vec<String>, DeployError> {
    let mut removed = Vec::new();
    for run_dir in &remains.run_dirs {
        let nodes = run_dir::nodes_of(run_dir);
        let processes = end_processes(&nodes, progress).await?;
        if processes > 0 {
            removed.push(counted(processes));
        }
        if are_locked(&nodes).await {
            let left = text!(
                "серверы в {} ещё работают, но отсюда не видны; возможно, они работают в контейнере",
                "servers in {} are still running, but are not visible from here; they may run in a container",
                nodes.display()
            );
            return Err(DeployError::Left { deployment: remains.name.clone(), left });
        }
        let segments: usize = supervisor::folders_in(&nodes).iter().map(|node| shared_memory::remove_left(node)).sum();
        if segments > 0 {
            removed.push(localized!(
                "сегменты общей памяти убитых серверов: {segments}",
                "{segments} shared memory segments of killed servers"
            ));
        }
        remove(&nodes, &mut removed)?;
        if *run_dir != remains.dir {
            remove(run_dir, &mut removed)?;
        }
    }
    prove(remains)?;
    for file in unfinished_files(&remains.dir) {
        remove(&file, &mut removed)?;
    }
    for name in OWN {
        remove(&remains.dir.join(name), &mut removed)?;
    }
    Ok(removed)
}

/// Ends the processes of a deployment whose folder `dir` was deleted or moved to another file system while they were
/// running. Returns what was ended, as text.
pub async fn end_orphans(dir: &Path, progress: &dyn Progress) -> Result<Vec<String>, DeployError> {
    let nodes = run_dir::nodes_of(dir);
    // Processes in a container can use a folder with the same path that still exists there.
    let is_deleted = |pid: i32| {
        let cwd = read_private(pid, || std::fs::read_link(format!("/proc/{pid}/cwd")));
        cwd.is_ok_and(|cwd| cwd.to_string_lossy().ends_with(" (deleted)"))
    };
    if nodes.exists() || !pids_in(&nodes).into_iter().all(is_deleted) {
        return Ok(Vec::new());
    }
    let processes = end_processes(&nodes, progress).await?;
    Ok((processes > 0)
        .then(|| localized!("{} в {}", "{} of {}", counted(processes), dir.display()))
        .into_iter()
        .collect())
}

fn counted(processes: usize) -> String {
    let english = if processes == 1 { "1 process".to_owned() } else { format!("{processes} processes") };
    localized!("процессы: {processes}", "{english}")
}

/// Whether processes that are not visible here hold the nodes' pidfiles. The kernel releases the locks of a killed
/// process a moment after the process has disappeared.
async fn are_locked(nodes: &Path) -> bool {
    let released = until::<(), (), _, _, _>(
        RELEASE_LIMIT,
        |_, _| (),
        || async { if supervisor::any_locks(nodes) { Answer::NotYet(Text::default()) } else { Answer::Done(()) } },
    );
    released.await.is_err()
}

/// Ends all processes below `nodes` and returns their number.
async fn end_processes(nodes: &Path, progress: &dyn Progress) -> Result<usize, DeployError> {
    let all = processes_in(nodes);
    if all.is_empty() {
        return Ok(0);
    }
    progress.routine_stage(&localized!("завершаются {}", "ending {}", counted(all.len())));
    for node in supervisor::folders_in(nodes) {
        shared_memory::note(&node, &pids_in(&node));
    }
    // First kill the processes that would restart others. Then let PostgreSQL shut down.
    for process in all.iter().filter(|process| !is_postgres(process.pid)) {
        supervisor::signal(process.pid, Signal::SIGKILL)?;
    }
    for process in all.iter().filter(|process| is_postmaster(process.pid)) {
        supervisor::signal(process.pid, Signal::SIGQUIT)?;
        // A frozen process does not handle signals.
        supervisor::signal(process.pid, Signal::SIGCONT)?;
    }
    let gone = until::<(), (), _, _, _>(
        QUIT_LIMIT,
        |left, _| progress.waiting(left),
        || async {
            match pids_in(nodes).len() {
                0 => Answer::Done(()),
                left => Answer::NotYet(text!("ещё работают процессы: {left}", "{left} processes are still running")),
            }
        },
    );
    // Kill the remaining processes.
    let _ = gone.await;
    supervisor::kill_all(nodes).await?;
    Ok(all.len())
}

fn remove(path: &Path, removed: &mut Vec<String>) -> Result<(), DeployError> {
    match std::fs::symlink_metadata(path) {
        Err(error) if error.kind() == ErrorKind::NotFound => return Ok(()),
        Ok(meta) if meta.is_dir() => node::remove_tree(path)?,
        _ => std::fs::remove_file(path).map_err(DeployError::io(FileAct::Remove, path))?,
    }
    // The launcher's volume has no path on the user's computer.
    if !path.starts_with(VOLUME) {
        removed.push(path.display().to_string());
    } else if path.parent() == Some(Path::new(VOLUME)) {
        removed.push(localized!("данные узлов в томе Docker", "the nodes' data in Docker's volume"));
    }
    Ok(())
}

/// Checks that no process is left in the folders. Ports and locks are then free as well.
fn prove(remains: &Remains) -> Result<(), DeployError> {
    let processes = remains.run_dirs.iter().flat_map(|run_dir| processes_in(&run_dir::nodes_of(run_dir)));
    let left: Vec<_> =
        processes.map(|process| text!("процесс {} ({})", "process {} ({})", process.pid, process.command)).collect();
    if left.is_empty() {
        return Ok(());
    }
    Err(DeployError::Left { deployment: remains.name.clone(), left: Text::join(&left, "; ") })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::backends::containers::client::Quiet;

    #[tokio::test]
    async fn an_unfinished_state_file_is_removed() {
        let dir = tempfile::tempdir().unwrap();
        let unfinished = dir.path().join(format!("{UNFINISHED_PREFIX}a1b2c3"));
        std::fs::write(&unfinished, "{").unwrap();

        let remains = Remains::in_folder(dir.path());
        assert!(remains.exist());
        take_down(&remains, &Quiet).await.unwrap();
        assert!(!unfinished.exists());
    }
}
