//! Callbacks: the user's programs that are started after a change of PostgreSQL, as `command action role scope`.
//!
//! The agent does not wait for them. As in Patroni, a callback that is still running when the next one starts is killed
//! with its children; only `on_reload` runs independently of the others.

use std::process::Stdio;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use nix::sys::signal::{Signal, killpg};
use nix::unistd::Pid;

use indexmap::IndexMap;

use crate::cluster::MemberRole;
use crate::config::words;
use crate::controller::CallbackEvent;
use crate::postgres::program;

fn name(event: CallbackEvent) -> &'static str {
    match event {
        CallbackEvent::Start => "on_start",
        CallbackEvent::Stop => "on_stop",
        CallbackEvent::Restart => "on_restart",
        CallbackEvent::Reload => "on_reload",
        CallbackEvent::RoleChange => "on_role_change",
    }
}

/// The running callbacks.
#[derive(Default)]
pub(super) struct Callbacks {
    running: Option<Running>,
    reload: Option<Running>,
}

struct Running {
    group: Pid,
    ended: Arc<AtomicBool>,
    command: String,
}

impl Running {
    fn kill(self) {
        if !self.ended.load(Ordering::Relaxed) {
            tracing::warn!("Killed {} because it was still running", self.command);
            let _ = killpg(self.group, Signal::SIGKILL);
        }
    }
}

impl Callbacks {
    /// Runs the configured command for this event, if there is one.
    pub(super) fn run(
        &mut self,
        commands: &IndexMap<String, String>,
        event: CallbackEvent,
        role: MemberRole,
        scope: &str,
    ) {
        let name = name(event);
        let Some(command) = commands.get(name) else { return };
        let Some(mut words) = words(command) else {
            tracing::error!("callback {name}: `{command}` is not a valid command");
            return;
        };
        words.extend([name, role.as_str(), scope].map(str::to_owned));
        let slot = if event == CallbackEvent::Reload { &mut self.reload } else { &mut self.running };
        if let Some(running) = slot.take() {
            running.kill();
        }
        match start(&words) {
            Ok(running) => *slot = Some(running),
            Err(error) => tracing::error!("callback {}: {error}", words.join(" ")),
        }
    }
}

/// Starts a callback in a new process group, so that it can be killed with its children and keeps running after the
/// agent has ended.
fn start(words: &[String]) -> std::io::Result<Running> {
    let mut command = program::command(words[0].as_ref());
    command.args(&words[1..]).process_group(0).stdin(Stdio::null()).kill_on_drop(false);
    let mut child = command.spawn()?;
    let group = Pid::from_raw(child.id().unwrap_or_default() as i32);
    let ended = Arc::new(AtomicBool::new(false));
    let flag = ended.clone();
    crate::task::spawn(async move {
        let _ = child.wait().await;
        flag.store(true, Ordering::Relaxed);
    });
    Ok(Running { group, ended, command: words.join(" ") })
}

#[cfg(test)]
mod tests {
    use super::*;

    async fn wait_until(what: &str, condition: impl Fn() -> bool) {
        let begun = std::time::Instant::now();
        while !condition() {
            assert!(begun.elapsed().as_secs() < 30, "{what}");
            tokio::time::sleep(std::time::Duration::from_millis(10)).await;
        }
    }

    #[tokio::test]
    async fn a_callback_is_killed_with_its_children() {
        let dir = tempfile::tempdir().unwrap();
        let pid = dir.path().join("pid");
        let script = format!("sleep 600 & echo $! > {0}.new; mv {0}.new {0}; wait", pid.display());
        let running = start(&["/bin/sh".into(), "-c".into(), script]).unwrap();
        wait_until("the child has started", || pid.exists()).await;
        let child: i32 = std::fs::read_to_string(&pid).unwrap().trim().parse().unwrap();
        let ended = running.ended.clone();
        running.kill();
        wait_until("the callback has ended", || ended.load(Ordering::Relaxed)).await;
        wait_until("its child has ended", || !crate::postgres::postmaster::is_alive(child)).await;
    }
}
