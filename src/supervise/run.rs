//! The supervisor's main loop: reacts to the end of the service, to stop signals and to the clock.

use std::time::{Duration, Instant};

use nix::sys::signal::{Signal, kill};
use nix::sys::wait::{WaitPidFlag, WaitStatus, waitpid};
use nix::unistd::{Pid, Uid, User};
use tokio::signal::unix::{SignalKind, signal};

use super::forward::Forwards;
use super::log::{CHECK_EVERY, Log};
use super::processes::{descendants, live};
use super::service::{BackOff, Service, last_exit, start};
use super::status::now;
use super::{Error, Gate, LastExit, Restart, Spec, State, Status, forward, gate, network, pidfile, pids_in, stubs};

/// The pause before the next look at processes that were killed.
const AFTER_KILL: Duration = Duration::from_millis(5);

/// Runs the node until SIGTERM or SIGINT, or, with `restart: never`, until its service ends. Call it in a separate
/// process, because it reaps all its descendants.
pub fn run(spec: &Spec) -> Result<(), Error> {
    let io = |what| move |source| Error::System { what, source };
    // Leave the caller's session, so that the signals and the end of its terminal do not affect the node. This only
    // fails if the caller has already done it.
    let _ = nix::unistd::setsid();
    // On the machine's network, a gate would be useless: everybody can connect to the node itself.
    let mut gate = None;
    let published = match &spec.network {
        // The published ports belong to the host's network, everything else to the node's.
        Some(network) => {
            let published = forward::bind(&spec.publish)?;
            gate = Some(Gate::open(owners(spec)).map_err(io("ask the kernel about connections"))?);
            network::join(network)?;
            Some(published)
        }
        None => None,
    };
    if let Some(name) = spec.user.as_ref().filter(|_| Uid::effective().is_root()) {
        become_user(name)?;
    }
    std::env::set_current_dir(&spec.cwd).map_err(Error::file("enter", &spec.cwd))?;
    let pid_path = spec.cwd.join(pidfile::PID_FILE);
    let held = pidfile::hold(&pid_path).map_err(Error::file("hold", &pid_path))?;
    let _held = held.map_err(|pid| Error::AlreadyRunning { node: spec.node.clone(), pid })?;
    nix::sys::prctl::set_child_subreaper(true)
        .map_err(Error::system("become the subreaper of the node's processes"))?;
    let published = published.map_or_else(|| forward::bind(&spec.publish), Ok)?;
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().map_err(io("start"))?;
    runtime.block_on(async { Supervisor::begin(spec, published, gate)?.keep().await })
}

/// Who may use the node's ports. The node's own user is among them for the programs that run on a stopped node.
fn owners(spec: &Spec) -> Vec<u32> {
    let mut owners = gate::own_users();
    if let Some(name) = &spec.user
        && let Ok(Some(user)) = User::from_name(name)
    {
        owners.push(user.uid.as_raw());
    }
    owners
}

/// Switches permanently from root to this user, before any file is created, so that all files of the node belong to the
/// user.
pub(super) fn become_user(name: &str) -> Result<(), Error> {
    let fail = |reason: String| Error::User { user: name.to_owned(), reason };
    let user = User::from_name(name).map_err(|e| fail(e.to_string()))?;
    let user = user.ok_or_else(|| fail("the user does not exist".into()))?;
    let c_name = std::ffi::CString::new(name).map_err(|_| fail("invalid user name".into()))?;
    nix::unistd::initgroups(&c_name, user.gid)
        .and_then(|()| nix::unistd::setgid(user.gid))
        .and_then(|()| nix::unistd::setuid(user.uid))
        // After the change of user, /proc/self belongs to root and the working directory could not be read without
        // this.
        .and_then(|()| nix::sys::prctl::set_dumpable(true))
        .map_err(|errno| fail(errno.to_string()))
}

struct Supervisor<'a> {
    spec: &'a Spec,
    log: Log,
    forwards: Forwards,
    service: Option<Service>,
    back_off: BackOff,
    status: Status,
    /// True if the last status could not be written, because the disk is full.
    is_status_old: bool,
}

/// Why the loop continued.
enum Wake {
    Child,
    Stop,
    Start,
    Tick,
}

impl<'a> Supervisor<'a> {
    fn begin(spec: &'a Spec, published: Vec<forward::Bound>, gate: Option<Gate>) -> Result<Supervisor<'a>, Error> {
        let log = Log::new(spec.log_path(), spec.log_limit);
        let forwards = Forwards::open(published, gate)?;
        let status = Status {
            node: spec.node.clone(),
            state: State::BackingOff,
            service_pid: None,
            restarts: 0,
            last_exit: None,
            since: now(),
        };
        Ok(Supervisor {
            spec,
            log,
            forwards,
            service: None,
            back_off: BackOff::default(),
            status,
            is_status_old: false,
        })
    }

    async fn keep(mut self) -> Result<(), Error> {
        let source = |source| Error::System { what: "listen for signals", source };
        let mut child = signal(SignalKind::child()).map_err(source)?;
        let mut term = signal(SignalKind::terminate()).map_err(source)?;
        let mut int = signal(SignalKind::interrupt()).map_err(source)?;
        let mut tick = tokio::time::interval(CHECK_EVERY);
        self.start()?;
        // A node whose status cannot be written has not started. Later on, a full disk must not end the supervisor.
        if let Err(error) = self.status.write(&self.spec.cwd) {
            self.finish(State::Exited).await;
            return Err(error);
        }
        let mut restart_at: Option<Instant> = None;
        loop {
            let wake = tokio::select! {
                _ = child.recv() => Wake::Child,
                _ = term.recv() => Wake::Stop,
                _ = int.recv() => Wake::Stop,
                () = until(restart_at) => Wake::Start,
                _ = tick.tick() => Wake::Tick,
            };
            match wake {
                Wake::Child => {
                    let Some(exit) = self.reap() else { continue };
                    let Some(pause) = self.ended(exit) else {
                        self.finish(State::Exited).await;
                        return Ok(());
                    };
                    self.kill_leftovers();
                    restart_at = Some(Instant::now() + pause);
                }
                Wake::Start => {
                    // One of them may have forked meanwhile, or may still hold the port.
                    if self.kill_leftovers() {
                        restart_at = Some(Instant::now() + AFTER_KILL);
                        continue;
                    }
                    restart_at = None;
                    self.status.restarts += 1;
                    // The program may be missing only temporarily, so keep trying.
                    if let Err(error) = self.start() {
                        tracing::error!("{error}");
                        restart_at = Some(Instant::now() + self.back_off.next(Duration::ZERO));
                    }
                }
                Wake::Tick => {
                    if let Err(error) = self.log.bound() {
                        tracing::warn!("{error}");
                    }
                    if self.is_status_old {
                        self.write_status();
                    }
                }
                Wake::Stop => {
                    self.stop(&mut child).await;
                    self.finish(State::Stopped).await;
                    return Ok(());
                }
            }
        }
    }

    fn start(&mut self) -> Result<(), Error> {
        for path in stubs::remove(&self.spec.cwd, &self.spec.stubs)? {
            tracing::warn!("node {}: removed the incomplete file {}", self.spec.node, path.display());
        }
        let service = start(self.spec, &self.log)?;
        tracing::info!("node {}: {} started as process {}", self.spec.node, self.spec.program.display(), service.pid);
        self.status.service_pid = Some(service.pid.as_raw());
        self.service = Some(service);
        self.enter(State::Running);
        Ok(())
    }

    fn enter(&mut self, state: State) {
        self.status.state = state;
        self.status.since = now();
        self.write_status();
    }

    /// Writes the status. If that fails, it is tried again later.
    fn write_status(&mut self) {
        let written = self.status.write(&self.spec.cwd);
        self.is_status_old = written.is_err();
        if let Err(error) = written {
            tracing::warn!("{error}");
        }
    }

    /// Reaps all child processes that have ended. Returns the exit status of the service if it is one of them.
    fn reap(&mut self) -> Option<LastExit> {
        let mut service_exit = None;
        loop {
            let (pid, status) = match waitpid(Pid::from_raw(-1), Some(WaitPidFlag::WNOHANG)) {
                Ok(WaitStatus::Exited(pid, code)) => (pid, code << 8),
                Ok(WaitStatus::Signaled(pid, signal, _)) => (pid, signal as i32),
                Ok(WaitStatus::StillAlive) | Err(_) => return service_exit,
                Ok(_) => continue,
            };
            if self.service.as_ref().is_some_and(|service| service.pid == pid) {
                service_exit = Some(last_exit(status));
            }
        }
    }

    /// Records the end of the service. Returns the pause before the next start, or `None` if it is not restarted.
    fn ended(&mut self, exit: LastExit) -> Option<Duration> {
        let how = exit.signal.clone().unwrap_or_else(|| format!("code {}", exit.code.unwrap_or_default()));
        let up = self.service.take().map_or(Duration::ZERO, |service| service.started.elapsed());
        self.status.last_exit = Some(exit);
        self.status.service_pid = None;
        if self.spec.restart == Restart::Never {
            tracing::info!("node {}: the service ended with {how}", self.spec.node);
            return None;
        }
        let pause = self.back_off.next(up);
        tracing::warn!(
            "node {}: the service ended with {how} after {:.1} s; restarting it in {:.1} s",
            self.spec.node,
            up.as_secs_f64(),
            pause.as_secs_f64()
        );
        self.enter(State::BackingOff);
        Some(pause)
    }

    /// Kills what the ended service has left running, and returns whether there was anything. The command of an `exec` step
    /// also runs in the node's folder, but is no descendant, so it can report its result.
    fn kill_leftovers(&self) -> bool {
        if !self.spec.ends_as_a_whole {
            return false;
        }
        let mut left = descendants(vec![Pid::this().as_raw()]);
        left.retain(|pid| live(*pid).is_some());
        for pid in &left {
            let _ = kill(Pid::from_raw(*pid), Signal::SIGKILL);
        }
        !left.is_empty()
    }

    /// Asks the service to stop and waits for it, at most for the configured time.
    async fn stop(&mut self, child: &mut tokio::signal::unix::Signal) {
        self.enter(State::Stopping);
        let Some(service) = &self.service else { return };
        let signal = self.spec.signal().unwrap_or(Signal::SIGTERM);
        tracing::info!("node {}: stopping process {} with {signal}", self.spec.node, service.pid);
        let _ = kill(service.pid, signal);
        let deadline = Instant::now() + Duration::from_secs(self.spec.stop_timeout_s);
        loop {
            if let Some(exit) = self.reap() {
                self.status.last_exit = Some(exit);
                self.status.service_pid = None;
                self.service = None;
                return;
            }
            tokio::select! {
                _ = child.recv() => {}
                () = until(Some(deadline)) => {
                    tracing::warn!("node {}: still running after {} s; killing it", self.spec.node, self.spec.stop_timeout_s);
                    return;
                }
            }
        }
    }

    /// Kills the remaining processes of the node, closes its ports and writes the final status.
    async fn finish(mut self, state: State) {
        // A process may fork meanwhile, so repeat until none is left.
        loop {
            let me = std::process::id() as i32;
            let left: Vec<_> = pids_in(&self.spec.cwd).into_iter().filter(|pid| *pid != me).collect();
            if left.is_empty() {
                break;
            }
            for pid in left {
                let _ = kill(Pid::from_raw(pid), Signal::SIGKILL);
            }
            if let Some(exit) = self.reap() {
                self.status.last_exit = Some(exit);
            }
            tokio::time::sleep(AFTER_KILL).await;
        }
        self.reap();
        self.forwards.close().await;
        self.status.service_pid = None;
        self.enter(state);
    }
}

async fn until(at: Option<Instant>) {
    match at {
        Some(at) => tokio::time::sleep_until(at.into()).await,
        None => std::future::pending().await,
    }
}
