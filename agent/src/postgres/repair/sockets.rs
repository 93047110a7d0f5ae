//! Lock files of Unix sockets. PostgreSQL replaces one only if it names a process that does not exist. After a power cut
//! the file can be empty or have garbage, and after a reboot another process can have that number.

use std::io::ErrorKind;
use std::path::Path;
use std::time::Duration;

use nix::sys::signal::kill;
use nix::unistd::Pid;
use tokio::fs;
use tokio::net::UnixStream;

use crate::postgres::datadir::with_suffix;
use crate::postgres::presence::{self, Presence};

/// A server that is just starting fills its lock file within this time.
const FILLING: Duration = Duration::from_millis(500);

/// Removes the socket's lock file if PostgreSQL would refuse it although no server owns it.
pub(super) async fn unlock(socket: &Path, data_dir: &Path) {
    let lock = with_suffix(socket, ".lock");
    let Ok(found) = fs::read(&lock).await else { return };
    let text = String::from_utf8_lossy(&found);
    let mut lines = text.lines();
    let pid = lines.next().and_then(|line| line.parse().ok()).filter(|pid| *pid > 0);
    let problem = match pid {
        None => {
            tokio::time::sleep(FILLING).await;
            "the lock named no process, and nothing listens on its socket"
        }
        Some(pid) => {
            let is_ours =
                lines.next().is_some_and(|dir| Path::new(dir).canonicalize().ok() == data_dir.canonicalize().ok());
            if !is_ours || kill(Pid::from_raw(pid), None).is_err() || presence::of(data_dir) != Presence::Absent {
                return;
            }
            "the lock was left by a PostgreSQL of this node that has ended"
        }
    };
    let refusal = UnixStream::connect(socket).await.err().map(|error| error.kind());
    let is_unused = matches!(refusal, Some(ErrorKind::NotFound | ErrorKind::ConnectionRefused));
    if is_unused && fs::read(&lock).await.is_ok_and(|now| now == found) {
        super::report(&lock, problem, fs::remove_file(&lock).await);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn only_a_lock_that_no_server_owns_is_removed() {
        let dir = tempfile::tempdir().unwrap();
        let (socket, lock) = (dir.path().join("s"), dir.path().join("s.lock"));
        let stays = async |text: &str| {
            std::fs::write(&lock, text).unwrap();
            unlock(&socket, dir.path()).await;
            lock.exists()
        };
        let ours = format!("{}\n{}\n", std::process::id(), dir.path().display());
        assert!(!stays("\0\0\0").await && !stays(&ours).await);
        assert!(stays(&format!("{}\n/another/cluster\n", std::process::id())).await);
        let _server = tokio::net::UnixListener::bind(&socket).unwrap();
        assert!(stays(&ours).await);
    }
}
