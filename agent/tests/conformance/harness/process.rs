//! The processes of a scenario: they run as an unprivileged user, are found by their folder, and are reaped and killed.

use std::collections::HashSet;
use std::io::{Read, Write};
use std::os::unix::process::CommandExt;
use std::path::Path;
use std::process::{Child, Command, ExitStatus, Stdio};
use std::sync::{Mutex, Once};
use std::time::{Duration, Instant};

use labrun_agent::supervise::pids_in;
use nix::sys::signal::{Signal, kill};
use nix::sys::wait::{Id, WaitPidFlag, WaitStatus, waitid, waitpid};
use nix::unistd::Pid;

use super::machine;

/// Child processes that are waited for elsewhere. All others are orphans that this process has adopted.
static AWAITED: Mutex<Option<HashSet<u32>>> = Mutex::new(None);

/// A child process of the test, which is killed when dropped.
pub struct Running {
    child: Child,
}

impl Running {
    /// Starts `command` in `cwd` as the unprivileged user, with its output appended to `log`. It has its own session, like
    /// a service of systemd, because Linux divides the processor time between sessions.
    pub fn start(command: Command, cwd: &Path, log: &Path) -> Running {
        Running::start_in_group(command, cwd, log, None)
    }

    /// Like [`Self::start`], with another group than the user's own. This needs root.
    pub fn start_in_group(command: Command, cwd: &Path, log: &Path, group: Option<u32>) -> Running {
        let mut service = Command::new("setsid");
        service.arg(command.get_program()).args(command.get_args());
        service.envs(command.get_envs().filter_map(|(name, value)| Some((name, value?))));
        machine::as_server(&mut service, cwd, log);
        // The leader of a process group cannot begin a session, and `setsid` would start another process.
        service.process_group(nix::unistd::getpgrp().as_raw());
        if let Some(group) = group {
            service.gid(group);
        }
        Running { child: spawn(&mut service) }
    }

    pub fn pid(&self) -> i32 {
        self.child.id() as i32
    }

    /// The exit status, or `None` while it is running.
    pub fn ended(&mut self) -> Option<ExitStatus> {
        self.child.try_wait().unwrap()
    }
}

impl Drop for Running {
    fn drop(&mut self) {
        let _ = self.child.kill();
        let _ = self.child.wait();
        forget(self.child.id());
    }
}

/// The result of a program.
#[derive(Debug)]
pub struct Output {
    pub code: Option<i32>,
    pub stdout: String,
    pub stderr: String,
}

/// Runs `command` to completion as the unprivileged user, within the time `limit`.
pub async fn run(command: Command, limit: Duration) -> Output {
    run_with(command, "", limit).await
}

/// Like [`run`], with `input` as standard input.
pub async fn run_with(mut command: Command, input: &str, limit: Duration) -> Output {
    if let Some(user) = machine::unprivileged_user() {
        command.uid(user.uid.as_raw()).gid(user.gid.as_raw());
    }
    command.stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(Stdio::piped());
    let mut child = spawn(&mut command);
    // Programs that do not read their input are not an error.
    let _ = child.stdin.take().unwrap().write_all(input.as_bytes());
    let description = format!("{command:?}");
    let (pid, started) = (child.id(), Instant::now());
    let (out, err) = (child.stdout.take().unwrap(), child.stderr.take().unwrap());
    let read = |mut pipe: Box<dyn Read + Send>| {
        tokio::task::spawn_blocking(move || {
            let mut text = Vec::new();
            pipe.read_to_end(&mut text).unwrap();
            String::from_utf8_lossy(&text).into_owned()
        })
    };
    let (out, err) = (read(Box::new(out)), read(Box::new(err)));
    let status = loop {
        if let Some(status) = child.try_wait().unwrap() {
            break status;
        }
        if started.elapsed() > limit {
            let _ = (child.kill(), child.wait());
            forget(pid);
            panic!("still running after {limit:?}: {description}");
        }
        tokio::time::sleep(Duration::from_millis(20)).await;
    };
    forget(pid);
    Output { code: status.code(), stdout: out.await.unwrap(), stderr: err.await.unwrap() }
}

/// Runs a short `command` as the test's own user, with `input` as standard input.
pub fn run_as_self(mut command: Command, input: &str) -> Output {
    command.stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(Stdio::piped());
    let mut child = spawn(&mut command);
    let pid = child.id();
    let _ = child.stdin.take().unwrap().write_all(input.as_bytes());
    let output = child.wait_with_output();
    forget(pid);
    let output = output.unwrap();
    let text = |bytes: Vec<u8>| String::from_utf8_lossy(&bytes).into_owned();
    Output { code: output.status.code(), stdout: text(output.stdout), stderr: text(output.stderr) }
}

/// Starts a child process and registers that it is waited for, before the reaper can see it.
fn spawn(command: &mut Command) -> Child {
    adopt_orphans();
    let mut awaited = AWAITED.lock().unwrap();
    let child = command.spawn().unwrap_or_else(|error| panic!("cannot start {command:?}: {error}"));
    awaited.get_or_insert_default().insert(child.id());
    child
}

fn forget(pid: u32) {
    if let Some(awaited) = AWAITED.lock().unwrap().as_mut() {
        awaited.remove(&pid);
    }
}

/// Adopts and reaps processes that a killed agent leaves behind. Not every init process reaps, and a postmaster that is
/// a zombie looks alive to `kill -0`.
fn adopt_orphans() {
    static ONCE: Once = Once::new();
    ONCE.call_once(|| {
        nix::sys::prctl::set_child_subreaper(true).unwrap();
        std::thread::spawn(|| {
            loop {
                std::thread::sleep(Duration::from_millis(20));
                reap();
            }
        });
    });
}

fn reap() {
    // Usually no child has ended, and asking for that is much cheaper than reading /proc.
    if waitid(Id::All, WaitPidFlag::WEXITED | WaitPidFlag::WNOHANG | WaitPidFlag::WNOWAIT) == Ok(WaitStatus::StillAlive)
    {
        return;
    }
    let awaited = AWAITED.lock().unwrap();
    // Linux gives orphans to the main thread.
    let children = std::fs::read_to_string(format!("/proc/self/task/{}/children", std::process::id()));
    for pid in children.unwrap_or_default().split_ascii_whitespace().filter_map(|word| word.parse::<u32>().ok()) {
        if !awaited.as_ref().is_some_and(|known| known.contains(&pid)) {
            let _ = waitpid(Pid::from_raw(pid as i32), Some(WaitPidFlag::WNOHANG));
        }
    }
}

/// Sends `signal` to all processes whose working directory is in `dir`.
pub fn signal_all(dir: &Path, signal: Signal) {
    for pid in pids_in(dir) {
        let _ = kill(Pid::from_raw(pid), signal);
    }
}

/// Kills all processes in `dir` and waits until none is left.
///
/// # Errors
/// What is still there after 20 s.
pub fn kill_all(dir: &Path) -> Result<(), String> {
    let start = Instant::now();
    loop {
        let left = labrun_agent::supervise::processes_in(dir);
        if left.is_empty() {
            return Ok(());
        }
        if start.elapsed() > Duration::from_secs(20) {
            return Err(format!("these processes survive SIGKILL: {left:?}"));
        }
        signal_all(dir, Signal::SIGKILL);
        std::thread::sleep(Duration::from_millis(10));
    }
}
