//! Starts HAProxy together with the process that informs it. The same works with PgBouncer.
//!
//! HAProxy takes the place of this process, so that signals, exit codes and supervisors work as without labrun-agent. Its
//! child, the keeper, starts the informing process, and starts it again if it ends. Both end with HAProxy.

use std::ffi::OsString;
use std::os::unix::process::CommandExt;
use std::process::{Child, Command};
use std::time::Duration;

use nix::sys::prctl;
use nix::sys::signal::Signal;
use nix::unistd::{Pid, getpid, getppid};

use super::Error;

/// The hidden option with which the keeper is started.
const BESIDE: &str = "--beside";
/// The hidden option with which the informing process is started.
const CHILD_OF: &str = "--child-of";
/// The pause before the informing process is started again.
const PAUSE: Duration = Duration::from_secs(1);

/// Starts the keeper with the same options, and then `program` in the place of this process. Returns only if that fails.
pub fn start(program: &[OsString]) -> Error {
    let mut keeper = match child(BESIDE) {
        Ok(keeper) => keeper,
        Err(error) => return error.into(),
    };
    let (name, arguments) = program.split_first().map_or((None, program), |(name, rest)| (Some(name), rest));
    let name = name.cloned().unwrap_or_default();
    let source = Command::new(&name).args(arguments).exec();
    let _ = keeper.kill();
    let _ = keeper.wait();
    Error::Program { name: name.to_string_lossy().into_owned(), source }
}

/// Keeps the informing process running as long as `haproxy` runs.
pub fn keep(haproxy: i32) -> Result<(), Error> {
    while follow(haproxy)? {
        let end = child(CHILD_OF)?.wait()?;
        tracing::warn!("labrun-agent route has ended ({end}); starting it again");
        std::thread::sleep(PAUSE);
    }
    Ok(())
}

/// Starts this program again as a child, with the same options and `role`.
fn child(role: &str) -> std::io::Result<Child> {
    let is_own = |argument: &OsString| argument != "--" && argument != BESIDE;
    let options = std::env::args_os().skip(1).take_while(is_own);
    let mut command = Command::new("/proc/self/exe");
    command.arg0(labrun_agent_core::NAME).args(options).args([role, &getpid().to_string()]).spawn()
}

/// Makes this process end together with its parent. Returns false if the parent has already ended.
pub fn follow(parent: i32) -> std::io::Result<bool> {
    prctl::set_pdeathsig(Signal::SIGTERM)?;
    Ok(getppid() == Pid::from_raw(parent))
}
