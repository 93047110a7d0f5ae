//! The deployment's lock. Every command that changes a deployment holds it, so that two commands cannot do this at the
//! same time.
//!
//! The file is `output/<deployment>/lock`. It is locked with flock(2), so the kernel releases the lock when its holder
//! ends for any reason. The file contains `PID COMMAND` of the last holder, which is only valid while the lock is held.
//!
//! The shared folders of Docker Desktop can grant a lock twice. So in the launcher's container, a command also locks a file of
//! that container.

use std::fs::{File, OpenOptions, TryLockError};
use std::hash::{BuildHasher, BuildHasherDefault, DefaultHasher};
use std::io::{ErrorKind, Read, Seek, Write};
use std::os::unix::fs::{MetadataExt, OpenOptionsExt};
use std::path::{Path, PathBuf};
use std::time::Duration;

use nix::fcntl::{Flock, FlockArg};

use crate::DeployError;
pub use crate::error::Holder;
use crate::paths::name_of;
use labrun_operation::file_error::FileAct;
use labrun_operation::launched;

/// The lock's file name in the deployment's folder.
pub const LOCK_FILE: &str = "lock";

/// How often to retry a lock whose holder is unknown, and the time between two tries.
const MOST_TRIES: u32 = 100;
const PAUSE: Duration = Duration::from_millis(5);

/// The lock of a deployment. It is released when dropped.
#[derive(Debug)]
pub struct Lock {
    path: PathBuf,
    file: Flock<File>,
    _in_container: Vec<File>,
}

impl Lock {
    /// Takes the lock of the deployment in `dir` for `command`. If it is held, the error names the holder. The folder
    /// must exist.
    pub fn take(dir: &Path, command: &str) -> Result<Lock, DeployError> {
        let path = dir.join(LOCK_FILE);
        let _in_container = match launched::get() {
            Some(_) => lock_in_container(&launched::private_sockets(), dir)?,
            None => Vec::new(),
        };
        let mut tries = 0;
        loop {
            let mut options = OpenOptions::new();
            options.read(true).write(true).create(true).truncate(false).mode(0o644);
            let file = options.open(&path).map_err(DeployError::io(FileAct::Open, &path))?;
            let mut file = match Flock::lock(file, FlockArg::LockExclusiveNonblock) {
                Ok(file) => file,
                Err((mut file, nix::Error::EWOULDBLOCK)) => {
                    let holder = holder(&mut file);
                    if holder.is_some() || tries == MOST_TRIES {
                        return Err(DeployError::Locked { deployment: name_of(dir), holder });
                    }
                    // The holder has just taken the lock and not written its name yet, or it has just ended.
                    tries += 1;
                    std::thread::sleep(PAUSE);
                    continue;
                }
                Err((_, errno)) => return Err(DeployError::io(FileAct::Lock, &path)(errno.into())),
            };
            // `destroy` can remove the file between opening and locking it. Such a lock protects nothing, so try again.
            let same =
                std::fs::metadata(&path).is_ok_and(|there| file.metadata().is_ok_and(|own| own.ino() == there.ino()));
            if !same {
                continue;
            }
            let written = file
                .set_len(0)
                .and_then(|()| file.rewind())
                .and_then(|()| writeln!(file, "{} {command}", std::process::id()));
            // The lock also works on a full disk, but then its holder is unknown.
            if let Err(error) = written
                && !matches!(error.kind(), ErrorKind::StorageFull | ErrorKind::QuotaExceeded)
            {
                return Err(DeployError::io(FileAct::Write, &path)(error));
            }
            return Ok(Lock { path, file, _in_container });
        }
    }

    /// Releases the lock and removes its file, after the deployment was removed.
    pub fn remove(self) -> Result<(), DeployError> {
        match std::fs::remove_file(&self.path) {
            Err(error) if error.kind() != ErrorKind::NotFound => {
                Err(DeployError::io(FileAct::Remove, &self.path)(error))
            }
            _ => Ok(()),
        }
    }
}

/// Locks a file for the deployment in `folder`. `folder` itself gets a shared lock, by which the launcher sees that it must not
/// replace the container.
fn lock_in_container(folder: &Path, dir: &Path) -> Result<Vec<File>, DeployError> {
    let whole = File::open(folder).map_err(DeployError::io(FileAct::Open, folder))?;
    whole.lock_shared().map_err(DeployError::io(FileAct::Lock, folder))?;

    let path = folder.join(format!("{:x}.lock", BuildHasherDefault::<DefaultHasher>::new().hash_one(dir)));
    let own = File::create(&path).map_err(DeployError::io(FileAct::Open, &path))?;
    match own.try_lock() {
        Ok(()) => Ok(vec![whole, own]),
        Err(TryLockError::WouldBlock) => {
            Err(DeployError::Locked { deployment: name_of(dir), holder: running_command(dir) })
        }
        Err(TryLockError::Error(error)) => Err(DeployError::io(FileAct::Lock, &path)(error)),
    }
}

impl Drop for Lock {
    /// Removes the name of the holder, whose process can continue for a long time without the lock. An error only means
    /// that [`running_command`] still names it.
    fn drop(&mut self) {
        let _ = self.file.set_len(0);
    }
}

/// The command that holds the lock of the deployment in `dir`.
pub fn running_command(dir: &Path) -> Option<Holder> {
    holder(&mut File::open(dir.join(LOCK_FILE)).ok()?)
}

/// Reads the holder of the lock from this file.
fn holder(file: &mut File) -> Option<Holder> {
    let mut text = String::new();
    file.rewind().and_then(|()| file.read_to_string(&mut text)).ok()?;
    parse(&text).filter(|holder| alive(holder.pid))
}

fn parse(text: &str) -> Option<Holder> {
    let (pid, command) = text.trim_end().split_once(' ')?;
    // Reject 0 and negative numbers, which mean process groups for `kill`.
    let pid = pid.parse().ok().filter(|pid| *pid > 0)?;
    Some(Holder { pid, command: command.to_owned() })
}

fn alive(pid: i32) -> bool {
    labrun_supervise::start_time(pid).is_some()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_lock_in_a_container_excludes_only_the_same_deployment_and_marks_the_container_as_busy() {
        let folder = tempfile::tempdir().unwrap();
        let take = |dir: &str| lock_in_container(folder.path(), Path::new(dir));
        let _held = take("/a/lab").unwrap();
        assert!(matches!(take("/a/lab"), Err(DeployError::Locked { .. })));
        assert!(take("/b/lab").is_ok());
        assert!(File::open(folder.path()).unwrap().try_lock().is_err());
    }

    #[test]
    fn the_error_names_the_holder_and_a_released_lock_can_be_taken() {
        let dir = tempfile::tempdir().unwrap();
        let first = Lock::take(dir.path(), "labrun verify").unwrap();
        let error = Lock::take(dir.path(), "labrun destroy").unwrap_err();
        let DeployError::Locked { holder, .. } = &error else { panic!("{error}") };
        let expected = Holder { pid: std::process::id() as i32, command: "labrun verify".to_owned() };
        assert_eq!(holder.as_ref(), Some(&expected));
        assert_eq!(running_command(dir.path()), Some(expected));
        assert!(help(&error).contains(&format!("kill {}", std::process::id())), "{}", help(&error));
        drop(first);
        assert_eq!(running_command(dir.path()), None, "this process continues without the lock");
        Lock::take(dir.path(), "labrun destroy").unwrap().remove().unwrap();
        assert!(!dir.path().join(LOCK_FILE).exists());
    }

    fn help(error: &DeployError) -> String {
        miette::Diagnostic::help(error).unwrap().to_string()
    }

    /// `kill 0` would signal the process group of the user.
    #[test]
    fn the_help_never_suggests_to_kill_an_unknown_holder() {
        let dir = tempfile::tempdir().unwrap();
        let _held = Lock::take(dir.path(), "labrun heal").unwrap();
        for unknown in ["", "0 labrun heal\n", "-1 labrun heal\n", "2147483647 labrun heal\n"] {
            std::fs::write(dir.path().join(LOCK_FILE), unknown).unwrap();
            let error = Lock::take(dir.path(), "labrun heal").unwrap_err();
            assert!(matches!(error, DeployError::Locked { holder: None, .. }), "{error}");
            assert!(error.to_string().ends_with("is being changed by another labrun"), "{error}");
            assert!(!help(&error).contains("kill"), "{}", help(&error));
        }
    }

    #[test]
    fn a_lock_whose_file_was_removed_can_be_taken_again() {
        let dir = tempfile::tempdir().unwrap();
        let gone = Lock::take(dir.path(), "one").unwrap();
        std::fs::remove_file(dir.path().join(LOCK_FILE)).unwrap();
        let _second = Lock::take(dir.path(), "two").unwrap();
        drop(gone);
        assert!(matches!(Lock::take(dir.path(), "three"), Err(DeployError::Locked { .. })));
    }
}
