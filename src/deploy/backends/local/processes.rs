//! Finds and signals the processes of a node's process groups.

use std::path::Path;

use labrun_supervise::{Status, parent, pids_in, read_private};
use nix::sys::signal::Signal;

use super::supervisor;
use crate::{DeployError, ProcessGroup, ProcessSignal, Processes};

/// Returns the processes of `group` of the node in `dir`.
pub fn processes(dir: &Path, group: ProcessGroup) -> Processes {
    let all = pids_in(dir);
    let pids: Vec<i32> = match group {
        ProcessGroup::Node => all,
        ProcessGroup::Postgres => all.into_iter().filter(|pid| is_postgres(*pid)).collect(),
        ProcessGroup::Postmaster => all.into_iter().filter(|pid| is_postmaster(*pid)).collect(),
        ProcessGroup::Agent => {
            let agent = Status::read(dir).and_then(|status| status.service_pid);
            all.into_iter().filter(|pid| Some(*pid) == agent).collect()
        }
    };
    let stopped = pids.iter().filter(|pid| is_stopped(**pid)).count();
    Processes { pids, stopped }
}

/// Signals the processes of `group`. Processes that no longer exist are ignored.
pub fn signal(dir: &Path, group: ProcessGroup, signal: ProcessSignal) -> Result<(), DeployError> {
    let which = match signal {
        ProcessSignal::Kill => Signal::SIGKILL,
        ProcessSignal::Stop => Signal::SIGSTOP,
        ProcessSignal::Continue => Signal::SIGCONT,
    };
    processes(dir, group).pids.into_iter().try_for_each(|pid| supervisor::signal(pid, which))
}

/// Whether a process belongs to PostgreSQL.
pub fn is_postgres(pid: i32) -> bool {
    read_private(pid, || std::fs::read_link(format!("/proc/{pid}/exe")))
        .is_ok_and(|exe| exe.file_name().is_some_and(|name| name.to_string_lossy().starts_with("postgres")))
}

/// PostgreSQL's main process: the one whose parent does not belong to PostgreSQL.
pub fn is_postmaster(pid: i32) -> bool {
    is_postgres(pid) && !parent(pid).is_some_and(is_postgres)
}

/// Whether it is stopped by a signal or a debugger.
fn is_stopped(pid: i32) -> bool {
    matches!(labrun_supervise::state(pid), Some('T' | 't'))
}

#[cfg(test)]
mod tests {
    use labrun_lab::Text;
    use std::process::Command;

    use super::*;
    use labrun_operation::wait::{Answer, until};

    #[tokio::test]
    async fn all_processes_of_a_node_are_stopped_and_resumed() {
        let dir = tempfile::tempdir().unwrap();
        let mut child = Command::new("sleep").arg("60").current_dir(dir.path()).spawn().unwrap();
        for (sent, stopped) in [
            (ProcessSignal::Stop, 1),
            (ProcessSignal::Stop, 1),
            (ProcessSignal::Continue, 0),
            (ProcessSignal::Continue, 0),
        ] {
            signal(dir.path(), ProcessGroup::Node, sent).unwrap();
            let seen = until::<(), (), _, _, _>(
                std::time::Duration::from_secs(60),
                |_, _| (),
                || async {
                    let now = processes(dir.path(), ProcessGroup::Node);
                    if now.pids.len() == 1 && now.stopped == stopped {
                        Answer::Done(())
                    } else {
                        Answer::NotYet(Text::default())
                    }
                },
            );
            seen.await.unwrap();
        }
        assert_eq!(processes(dir.path(), ProcessGroup::Postgres), Processes::default());
        signal(dir.path(), ProcessGroup::Node, ProcessSignal::Kill).unwrap();
        child.wait().unwrap();
    }
}
