//! Waits for the end of any process, including those that are not our children, with a pidfd in tokio's reactor.
//!
//! This needs `unsafe`, because tokio cannot verify that a file descriptor stays open while it is registered.

use std::os::fd::OwnedFd;
use std::time::Duration;

use rustix::process::{Pid, PidfdFlags, pidfd_open};
use tokio::io::Interest;
use tokio::io::unix::AsyncFd;

use super::Error;

/// The pause after an error of the reactor.
const PAUSE: Duration = Duration::from_millis(100);

/// A handle of a process, which stays unique if its pid is reused.
#[derive(Debug)]
pub struct PidFd(AsyncFd<OwnedFd>);

impl PidFd {
    /// `None` if the process no longer exists.
    pub fn open(pid: i32) -> Result<Option<PidFd>, Error> {
        let fd = match Pid::from_raw(pid).map(|pid| pidfd_open(pid, PidfdFlags::empty())) {
            Some(Ok(fd)) => fd,
            Some(Err(error)) if super::postmaster::is_alive(pid) => {
                return Err(Error::Other(format!("cannot watch process {pid}: {error}")));
            }
            _ => return Ok(None),
        };
        // SAFETY: the descriptor is open, owned only by the AsyncFd, and closed only when that is dropped. An OwnedFd
        // always returns the same descriptor.
        let registered = unsafe { AsyncFd::register_with_interest(fd, Interest::READABLE) };
        let watched = registered.map_err(|error| Error::Other(format!("cannot watch a process: {error}")))?;
        Ok(Some(PidFd(watched)))
    }

    /// Resolves when the process may have ended. Readiness can be reported by mistake, so check, and call this again if
    /// necessary.
    pub async fn may_have_ended(&self) {
        match self.0.readable().await {
            Ok(mut ready) => ready.clear_ready(),
            Err(_) => tokio::time::sleep(PAUSE).await,
        }
    }
}

/// Resolves when the process has ended or is a zombie. If it cannot be watched, it is checked regularly.
pub async fn end_of(pid: i32) {
    let watched = PidFd::open(pid).ok().flatten();
    while super::postmaster::is_alive(pid) {
        match &watched {
            Some(process) => process.may_have_ended().await,
            None => tokio::time::sleep(PAUSE).await,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn the_end_of_any_process_is_noticed_and_ended_processes_are_not_waited_for() {
        let mut child = std::process::Command::new("sleep").arg("60").spawn().unwrap();
        let pid = child.id() as i32;
        let end = tokio::spawn(end_of(pid));
        tokio::task::yield_now().await;
        child.kill().unwrap();
        end.await.unwrap();
        child.wait().unwrap();
        end_of(pid).await;
        assert!(PidFd::open(pid).unwrap().is_none());
    }
}
