//! Starts, stops and queries a node's supervisor, and signals all processes of a node.

use std::path::{Path, PathBuf};
use std::process::Stdio;
use std::time::Duration;

use labrun_supervise::pidfile::{self, PID_FILE, Pidfile};
use labrun_supervise::{LastExit, STATUS_FILE, State, Status, pids_in};
use nix::errno::Errno;
use nix::sys::signal::{Signal, kill};
use nix::unistd::{Pid, User};

use labrun_supervise::Spec;
use tokio::io::AsyncWriteExt;

use super::node::{self, SPEC_FILE};
use super::shared_memory;
use crate::{DeployError, NodeStatus};
use labrun_lab::{Text, text};
use labrun_operation::file_error::FileAct;
use labrun_operation::wait::{Answer, until};

/// The time limit for a supervisor to lock its pidfile and start its service.
const START_LIMIT: Duration = Duration::from_secs(10);
/// The time limit for killed processes to disappear. Normally the kernel ends them immediately.
const KILL_LIMIT: Duration = Duration::from_secs(20);

/// Starts the supervisor of the node in `dir`, unless it is running. It gets `spec` instead of the file in that folder.
pub async fn start(
    dir: &Path,
    agent: &Path,
    user: Option<&User>,
    env: &[(String, String)],
    spec: Option<&Spec>,
) -> Result<(), DeployError> {
    if held(dir)?.is_some() {
        return Ok(());
    }
    // End processes that a killed supervisor left, because nothing manages them.
    kill_all(dir).await?;
    // The status that a killed supervisor left must not be taken for that of the new one.
    let old = dir.join(STATUS_FILE);
    match std::fs::remove_file(&old) {
        Err(error) if error.kind() != std::io::ErrorKind::NotFound => {
            return Err(DeployError::io(FileAct::Remove, &old)(error));
        }
        _ => {}
    }
    let what = || text!("запустить супервизор узла {}", "start the supervisor of {}", dir.display());
    let log = node::supervisor_log(dir, user)?;
    let errors = log.try_clone().map_err(|error| DeployError::process(what(), error))?;
    // If labrun runs as root, the supervisor also starts as root and then changes to the node's user.
    let mut command = tokio::process::Command::new(agent);
    let source = if spec.is_some() { PathBuf::from("/proc/self/fd/0") } else { dir.join(SPEC_FILE) };
    command.arg("supervise").arg(source).current_dir(dir).env_clear().envs(env.iter().cloned());
    command.stdin(spec.map_or_else(Stdio::null, |_| Stdio::piped())).stdout(log).stderr(errors);
    let text = serde_json::to_vec(&spec).map_err(|error| DeployError::process(what(), error))?;
    let mut child = command.spawn().map_err(|error| DeployError::process(what(), error))?;
    if let Some(mut input) = child.stdin.take() {
        // If the supervisor has already ended, its log says why.
        let _ = input.write_all(&text).await;
    }
    let begun = until(
        START_LIMIT,
        |_, _| (),
        || {
            let ended = child.try_wait();
            let begun = held(dir);
            async move {
                match (begun, ended) {
                    (Err(error), _) => Answer::Never(error),
                    (Ok(Some(_)), _) if Status::read(dir).is_some() => Answer::Done(()),
                    (_, Ok(Some(status))) => {
                        let why = text!(
                            "он завершился ({status}): {}",
                            "it ended with {status}: {}",
                            node::tail(&dir.join(node::SUPERVISOR_LOG), 5)
                        );
                        Answer::Never(DeployError::process(what(), why))
                    }
                    _ => Answer::NotYet(text!(
                        "супервизор ещё не заблокировал свой pid-файл",
                        "the supervisor has not locked its pidfile yet"
                    )),
                }
            }
        },
    );
    begun.await.map_err(|unmet| match unmet {
        labrun_operation::wait::Unmet::Never(error) => error,
        timed_out => DeployError::process(what(), timed_out),
    })
}

/// The supervisor's pid, if it is running.
pub fn held(dir: &Path) -> Result<Option<i32>, DeployError> {
    let path = dir.join(PID_FILE);
    match pidfile::read(&path).map_err(DeployError::io(FileAct::Read, &path))? {
        // The node's user can write this file, so check that the process belongs to the node.
        Pidfile::HeldBy(pid) => Ok(Some(pid).filter(|pid| pids_in(dir).contains(pid))),
        Pidfile::NotExist | Pidfile::NotHeld => Ok(None),
    }
}

/// Whether a supervisor runs in the folder of any node in `nodes`. Its working directory follows a move of the folder, and a
/// copy has no supervisor.
pub fn any_in(nodes: &Path) -> bool {
    folders_in(nodes).iter().any(|dir| held(dir).is_ok_and(|pid| pid.is_some()))
}

/// Whether a process holds the pidfile of any node in `nodes`, also one that is not visible here because it runs in a
/// container.
pub fn any_locks(nodes: &Path) -> bool {
    let pidfiles = folders_in(nodes).into_iter().map(|dir| pidfile::read(&dir.join(PID_FILE)));
    pidfiles.into_iter().any(|pidfile| matches!(pidfile, Ok(Pidfile::HeldBy(_))))
}

/// The folders in `dir`.
pub fn folders_in(dir: &Path) -> Vec<PathBuf> {
    let entries = std::fs::read_dir(dir).into_iter().flatten().flatten();
    entries.map(|entry| entry.path()).filter(|path| path.is_dir()).collect()
}

/// Tells the supervisor to stop the service cleanly, and waits until all processes of the node have ended. The
/// supervisor kills a service that does not stop in time; after `limit`, all remaining processes are killed.
pub async fn stop(dir: &Path, limit: Duration) -> Result<(), DeployError> {
    if let Some(pid) = held(dir)? {
        signal(pid, Signal::SIGTERM)?;
        let gone = until::<(), (), _, _, _>(
            limit,
            |_, _| (),
            || async { if pids_in(dir).is_empty() { Answer::Done(()) } else { Answer::NotYet(Text::default()) } },
        );
        let _ = gone.await;
    }
    kill_all(dir).await
}

/// Kills all processes of the node. This is repeated until none is left, because a process can fork in the meantime.
pub async fn kill_all(dir: &Path) -> Result<(), DeployError> {
    shared_memory::note(dir, &pids_in(dir));
    let gone = until::<(), DeployError, _, _, _>(
        KILL_LIMIT,
        |_, _| (),
        || async {
            let left = pids_in(dir);
            if left.is_empty() {
                return Answer::Done(());
            }
            match kill_together(&left) {
                Ok(()) => {
                    Answer::NotYet(text!("ещё работают процессы {}", "processes {} are still running", listed(&left)))
                }
                Err(error) => Answer::Never(error),
            }
        },
    );
    gone.await.map_err(|unmet| match unmet {
        labrun_operation::wait::Unmet::Never(error) => error,
        timed_out => DeployError::process(text!("убить все процессы в {}", "kill all of {}", dir.display()), timed_out),
    })
}

/// No process may see another one end: an agent's guard, for example, would shut PostgreSQL down.
fn kill_together(pids: &[i32]) -> Result<(), DeployError> {
    let stopped = pids.iter().try_for_each(|pid| signal(*pid, Signal::SIGSTOP));
    // The newest come first, because the kernel resumes a stopped process group when its parent ends.
    let results = Vec::from_iter(pids.iter().rev().map(|pid| signal(*pid, Signal::SIGKILL)));
    results.into_iter().chain([stopped]).collect()
}

/// Stops all processes of the node with SIGSTOP. This is repeated until all are stopped, because a process can fork in
/// the meantime.
pub async fn freeze(dir: &Path) -> Result<(), DeployError> {
    let frozen = until::<(), DeployError, _, _, _>(
        KILL_LIMIT,
        |_, _| (),
        || async {
            let going: Vec<_> = pids_in(dir).into_iter().filter(|pid| !is_stopped(*pid)).collect();
            match going.iter().try_for_each(|pid| signal(*pid, Signal::SIGSTOP)) {
                Ok(()) if going.is_empty() => Answer::Done(()),
                Ok(()) => Answer::NotYet(text!(
                    "ещё не остановлены процессы {}",
                    "processes {} are not stopped yet",
                    listed(&going)
                )),
                Err(error) => Answer::Never(error),
            }
        },
    );
    frozen.await.map_err(|unmet| match unmet {
        labrun_operation::wait::Unmet::Never(error) => error,
        timed_out => {
            DeployError::process(text!("заморозить все процессы в {}", "freeze all of {}", dir.display()), timed_out)
        }
    })
}

/// Resumes all processes of the node with SIGCONT.
pub fn thaw(dir: &Path) -> Result<(), DeployError> {
    pids_in(dir).iter().try_for_each(|pid| signal(*pid, Signal::SIGCONT))
}

/// Whether a process is stopped (`T`) or a zombie, so that it does not run.
fn is_stopped(pid: i32) -> bool {
    matches!(labrun_supervise::state(pid), None | Some('T' | 't' | 'Z' | 'X'))
}

/// Signals a process; no error if it no longer exists.
pub fn signal(pid: i32, signal: Signal) -> Result<(), DeployError> {
    match kill(Pid::from_raw(pid), signal) {
        Ok(()) | Err(Errno::ESRCH) => Ok(()),
        Err(errno) => {
            Err(DeployError::process(text!("послать {signal} процессу {pid}", "send {signal} to process {pid}"), errno))
        }
    }
}

/// Returns the status of the node's service.
pub fn status(dir: &Path) -> Result<NodeStatus, DeployError> {
    let supervised = held(dir)?.is_some();
    let status = Status::read(dir).filter(|_| supervised);
    Ok(match status {
        Some(Status { state: State::Running | State::Stopping, service_pid: Some(pid), restarts, .. }) => {
            if is_stopped(pid) { NodeStatus::Frozen } else { NodeStatus::Running { pid: pid.unsigned_abs(), restarts } }
        }
        Some(status) => {
            NodeStatus::Failing { last_exit: describe(status.last_exit.as_ref()), restarts: status.restarts }
        }
        None if pids_in(dir).is_empty() => NodeStatus::Stopped,
        None => NodeStatus::Failing {
            last_exit: text!(
                "его супервизор завершился, но некоторые процессы ещё работают",
                "its supervisor ended, but some processes are still running"
            ),
            restarts: 0,
        },
    })
}

fn describe(exit: Option<&LastExit>) -> Text {
    match exit {
        Some(LastExit { signal: Some(signal), at, .. }) => {
            text!("завершён сигналом {signal} в {at}", "killed by {signal} at {at}")
        }
        Some(LastExit { code: Some(code), at, .. }) => {
            text!("код завершения {code} в {at}", "exit code {code} at {at}")
        }
        _ => text!("ещё не запускался", "not started yet"),
    }
}

fn listed(pids: &[impl ToString]) -> String {
    pids.iter().map(ToString::to_string).collect::<Vec<_>>().join(", ")
}

#[cfg(test)]
mod tests {
    use std::io::Read;

    use super::*;

    #[tokio::test]
    async fn no_process_can_react_to_the_kill_of_another_one() {
        let dir = tempfile::tempdir().unwrap();
        // Each reader reports that it is ready, and then that its writer has ended.
        let script = "for n in $(seq 50); do sleep 60 | { printf r; read line; printf e; } & done; wait";
        let mut shell = std::process::Command::new("setsid");
        let mut shell = shell.args(["sh", "-c", script]).current_dir(&dir).stdout(Stdio::piped()).spawn().unwrap();
        shell.stdout.as_mut().unwrap().read_exact(&mut [0; 50]).unwrap();
        kill_all(dir.path()).await.unwrap();
        assert_eq!(shell.wait_with_output().unwrap().stdout, b"");
    }
}
