//! The postmaster process: finds, starts and signals it, and waits for its end.

use std::path::Path;
use std::process::{Child, Command, Stdio};
use std::time::{Duration, Instant};

use nix::sys::signal::Signal;

use crate::config::{Config, Settings, is_patroni_variable};
use crate::supervise::{descendants, parent, pids_below};

use super::Error;
use super::conf::{self, Wanted};
use super::pidfd::PidFd;
pub use super::presence::is_alive;
use super::presence::{self, Presence, has_title};

/// A postmaster for our data directory: our child process, or one that was already running.
#[derive(Debug)]
pub struct Postmaster {
    pub pid: i32,
    /// Set if it is our child process, which has to be reaped.
    child: Option<Child>,
    end: PidFd,
}

/// The state of the postmaster in the last line of postmaster.pid.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Readiness {
    Starting,
    /// A standby that does not accept connections yet.
    Standby,
    Ready,
    Stopping,
}

impl Postmaster {
    /// Resolves when the process has ended, and reaps it.
    pub async fn ended(mut self) {
        loop {
            self.end.may_have_ended().await;
            // Waiting for the child without checking first could block forever.
            let gone = match &mut self.child {
                Some(child) => !matches!(child.try_wait(), Ok(None)),
                None => !is_alive(self.pid),
            };
            if gone {
                return;
            }
        }
    }
}

/// The running postmaster of this data directory, whichever agent started it. `None` only if there certainly is none.
pub fn find(data_dir: &Path) -> Result<Option<Postmaster>, Error> {
    match presence::of(data_dir) {
        Presence::Running(pid) => Ok(PidFd::open(pid)?.map(|end| Postmaster { pid, child: None, end })),
        Presence::Absent => Ok(None),
        Presence::Unknown(reason) => Err(Error::Other(reason)),
    }
}

/// The pid of the postmaster, if it is known to run. `None` does not prove that there is none.
pub fn running(data_dir: &Path) -> Option<i32> {
    match presence::of(data_dir) {
        Presence::Running(pid) => Some(pid),
        Presence::Absent | Presence::Unknown(_) => None,
    }
}

/// The state of the start, from postmaster.pid.
pub fn readiness(data_dir: &Path) -> Option<Readiness> {
    let text = std::fs::read_to_string(data_dir.join("postmaster.pid")).ok()?;
    match text.lines().nth(7)?.trim() {
        "ready" => Some(Readiness::Ready),
        "standby" => Some(Readiness::Standby),
        "stopping" => Some(Readiness::Stopping),
        _ => Some(Readiness::Starting),
    }
}

/// The pid of the postmaster if it has begun to shut down. It accepts no more clients then.
pub(super) fn stopping(data_dir: &Path) -> Option<i32> {
    let text = std::fs::read_to_string(data_dir.join("postmaster.pid")).ok()?;
    text.lines().nth(7).filter(|state| state.trim() == "stopping")?;
    text.lines().next()?.trim().parse().ok()
}

/// Where a postmaster listens: its first socket directory and its first host. Either may be empty.
pub(super) struct Address {
    pub(super) port: u16,
    pub(super) socket: String,
    pub(super) host: String,
}

/// The address of the running postmaster.
pub(super) fn address(data_dir: &Path) -> Option<Address> {
    running(data_dir)?;
    let text = std::fs::read_to_string(data_dir.join("postmaster.pid")).ok()?;
    let mut lines = text.lines().skip(3).map(str::trim);
    Some(Address { port: lines.next()?.parse().ok()?, socket: lines.next()?.into(), host: lines.next()?.into() })
}

/// How long processes have to notice that their postmaster has died. After that they are killed.
const ORPHANS_NOTICE: Duration = Duration::from_secs(1);
const ORPHANS_QUIT: Duration = Duration::from_secs(5);
const LOOK: Duration = Duration::from_millis(25);

/// Waits until no process of a previous postmaster is left, because a new one needs the shared memory. Fails if that
/// cannot be told.
pub async fn wait_for_orphans(data_dir: &Path) -> Result<(), Error> {
    let begun = Instant::now();
    loop {
        let postmaster = match presence::of(data_dir) {
            Presence::Running(pid) => Some(pid),
            Presence::Absent => None,
            Presence::Unknown(reason) if begun.elapsed() >= ORPHANS_NOTICE => return Err(Error::Other(reason)),
            // That process may be about to end.
            Presence::Unknown(_) => {
                tokio::time::sleep(LOOK).await;
                continue;
            }
        };
        let pids = presence::processes(data_dir).into_iter().map(|process| process.pid);
        let is_of_server = |pid: &i32| is_postgres(*pid) || has_title(*pid) || Some(*pid) == postmaster;
        let orphans: Vec<_> = pids.filter(is_of_server).collect();
        if orphans.is_empty() {
            return Ok(());
        }
        let order = match begun.elapsed() {
            waited if waited < ORPHANS_NOTICE => None,
            waited if waited < ORPHANS_QUIT => Some(Signal::SIGQUIT),
            _ => Some(Signal::SIGKILL),
        };
        if let Some(order) = order {
            orphans.into_iter().for_each(|pid| signal(pid, order));
        }
        tokio::time::sleep(LOOK).await;
    }
}

/// Sends SIGKILL to all PostgreSQL processes whose working directory is the data directory (a real path), even if they
/// are hung. Returns false if there were none. After SIGKILL a process runs no more of its own code.
pub fn kill_all(data_dir: &Path) -> bool {
    let (found, others): (Vec<_>, Vec<_>) = pids_below(data_dir).partition(|pid| is_postgres(*pid));
    // Titles are read last, because that can block if the process waits for a disk.
    let all = found.into_iter().chain(others.into_iter().filter(|pid| has_title(*pid)));
    all.inspect(|pid| signal(*pid, Signal::SIGKILL)).count() > 0
}

/// The same for a postmaster whose processes hide their working directory. Returns false for any other.
pub fn kill_hidden(postmaster: i32) -> bool {
    if !presence::is_hidden(postmaster) || !is_alive(postmaster) {
        return false;
    }
    // Its children can only be found while it exists, and it must start no new ones.
    signal(postmaster, Signal::SIGSTOP);
    let children = descendants(vec![postmaster]).into_iter().filter(|pid| parent(*pid) == Some(postmaster));
    children.collect::<Vec<_>>().into_iter().chain([postmaster]).for_each(|pid| signal(pid, Signal::SIGKILL));
    true
}

/// Commands that PostgreSQL runs, such as archive_command, also have this working directory. They do no harm and are
/// not killed.
fn is_postgres(pid: i32) -> bool {
    let exe = std::fs::read_link(format!("/proc/{pid}/exe")).unwrap_or_default();
    exe.file_name().is_some_and(|name| name.to_string_lossy().starts_with("postgres"))
}

/// Users of the database can read PostgreSQL's environment. With the socket of systemd, it would report its own start and
/// stop as those of the agent.
fn is_hidden(variable: &str) -> bool {
    is_patroni_variable(variable) || variable.starts_with("KUBERNETES_") || variable == "NOTIFY_SOCKET"
}

/// Starts the postmaster in its own process group, so that it continues if the agent ends or is replaced. It logs to
/// the same place as the agent.
pub fn spawn(config: &Config, settings: &Settings, wanted: &Wanted) -> Result<Postmaster, Error> {
    use std::os::unix::process::CommandExt;
    remove_stale_locks(&config.data_dir)?;
    let program = config.program("postgres");
    let mut command = Command::new(&program);
    for (name, _) in std::env::vars_os() {
        if name.to_str().is_some_and(is_hidden) {
            command.env_remove(name);
        }
    }
    super::program::leave_deleted_directory(&mut command);
    let child = command
        .args(conf::arguments(config, settings, wanted))
        .stdin(Stdio::null())
        .process_group(0)
        .spawn()
        .map_err(|source| Error::Program { program, source })?;
    let pid = child.id() as i32;
    let end = PidFd::open(pid)?.ok_or_else(|| Error::Other("cannot watch the new postmaster".into()))?;
    Ok(Postmaster { pid, child: Some(child), end })
}

/// If the socket is in the data directory, PostgreSQL creates a lock file there, which pg_basebackup and pg_rewind
/// copy. It contains the pid of a process on another node and would prevent the start. No other server can own a lock
/// in this directory.
pub(super) fn remove_stale_locks(data_dir: &Path) -> Result<(), Error> {
    if let Some(postmaster) = find(data_dir)? {
        return Err(Error::Other(format!("PostgreSQL is already running (process {})", postmaster.pid)));
    }
    let _ = std::fs::remove_file(data_dir.join("postmaster.pid"));
    for entry in std::fs::read_dir(data_dir).into_iter().flatten().flatten() {
        if entry.file_name().to_string_lossy().starts_with(".s.PGSQL.") {
            let _ = std::fs::remove_file(entry.path());
        }
    }
    Ok(())
}

/// Sends a signal to the postmaster, if it still exists.
pub fn signal(pid: i32, signal: Signal) {
    let _ = nix::sys::signal::kill(nix::unistd::Pid::from_raw(pid), signal);
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn postmaster_pid_is_valid_only_if_its_process_works_in_the_directory() {
        let dir = tempfile::tempdir().unwrap();
        let file = dir.path().join("postmaster.pid");
        assert_eq!(running(dir.path()), None);
        // The test process is running, but has another working directory.
        std::fs::write(&file, format!("{}\n", std::process::id())).unwrap();
        assert_eq!(running(dir.path()), None);
        let mut sleeper = Command::new("sleep").arg("60").current_dir(dir.path()).spawn().unwrap();
        std::fs::write(&file, format!("{}\n/d\n1\n5432\n.\n*\n 1 2\nstandby \n", sleeper.id())).unwrap();
        let found = running(dir.path());
        let readiness = readiness(dir.path());
        sleeper.kill().unwrap();
        sleeper.wait().unwrap();
        assert_eq!(found, Some(sleeper.id() as i32));
        assert_eq!(readiness, Some(Readiness::Standby));
        assert_eq!(running(dir.path()), None);
    }

    #[tokio::test]
    async fn the_end_of_a_process_is_noticed() {
        let mut child = Command::new("sleep").arg("60").spawn().unwrap();
        let pid = child.id() as i32;
        let postmaster = Postmaster { pid, child: None, end: PidFd::open(pid).unwrap().unwrap() };
        signal(pid, Signal::SIGKILL);
        postmaster.ended().await;
        child.wait().unwrap();
        assert!(!is_alive(pid));
    }

    #[test]
    fn backends_are_killed_whatever_their_program_is_called_and_other_programs_are_not() {
        use std::os::unix::process::CommandExt;
        let dir = tempfile::tempdir().unwrap();
        let start = |title| Command::new("sleep").arg0(title).arg("60").current_dir(dir.path()).spawn().unwrap();
        let (mut backend, mut other) = (start("postgres: app shop idle"), start("cp"));
        let begun = Instant::now();
        while backend.try_wait().unwrap().is_none() {
            assert!(begun.elapsed() < Duration::from_secs(30));
            kill_all(&dir.path().canonicalize().unwrap());
        }
        assert!(other.try_wait().unwrap().is_none());
        other.kill().unwrap();
        other.wait().unwrap();
    }

    #[test]
    fn a_copied_lock_of_a_socket_is_removed() {
        let dir = tempfile::tempdir().unwrap();
        let files = [".s.PGSQL.5432.lock", "PG_VERSION"].map(|name| dir.path().join(name));
        files.iter().for_each(|file| std::fs::write(file, "1").unwrap());
        remove_stale_locks(dir.path()).unwrap();
        assert_eq!(files.map(|file| file.exists()), [false, true]);
    }
}
