//! Starts the tests, waits for them, and reports their results.

use std::collections::BTreeMap;
use std::fmt;
use std::fs::File;
use std::os::unix::process::CommandExt;
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

use nix::sys::prctl::set_child_subreaper;
use nix::sys::signal::{SigSet, Signal, killpg};
use nix::sys::signalfd::{SfdFlags, SignalFd};
use nix::sys::wait::{WaitPidFlag, WaitStatus, waitpid};
use nix::unistd::Pid;

use crate::error::Error;
use crate::machine::{self, IdleMeter};
use crate::schedule::{Capacity, Test};
use crate::tiers::Load;
use crate::times::SHORT;

const POLL: Duration = Duration::from_millis(5);
/// A process may still be on its way out when its test has ended.
const EXIT_GRACE: Duration = Duration::from_secs(3);

struct Running {
    test: Test,
    started: Instant,
    /// Its time limit counts from here.
    limited_since: Instant,
    log: PathBuf,
}

#[derive(Default)]
pub struct Summary {
    pub passed: Vec<(String, Duration)>,
    failed: Vec<(String, PathBuf)>,
    skipped: usize,
    too_late: Vec<String>,
    leftovers: Vec<String>,
    is_interrupted: bool,
    time: Duration,
}

pub fn run(tests: Vec<Test>, capacity: Capacity, timeout: Duration, logs: &Path) -> Result<Summary, Error> {
    std::fs::create_dir_all(logs).map_err(Error::io(logs.display()))?;
    set_child_subreaper(true).map_err(Error::io("cannot adopt the processes of tests"))?;
    let (ignored, waiting): (Vec<_>, Vec<_>) = tests.into_iter().partition(|test| test.listed.is_ignored);
    println!("running {} tests", waiting.len());
    let (begun, mut summary) = (Instant::now(), Summary { skipped: ignored.len(), ..Summary::default() });
    let result = run_all(waiting, capacity, timeout, logs, &mut summary);
    let ended = Instant::now();
    while result.is_ok() && !summary.is_interrupted && !machine::children().is_empty() && ended.elapsed() < EXIT_GRACE {
        while ended_child().is_some() {}
        std::thread::sleep(POLL);
    }
    summary.leftovers = machine::kill_descendants();
    summary.time = begun.elapsed();
    result.map(|()| summary)
}

fn run_all(
    mut waiting: Vec<Test>,
    capacity: Capacity,
    timeout: Duration,
    logs: &Path,
    summary: &mut Summary,
) -> Result<(), Error> {
    let stops: SigSet = [Signal::SIGINT, Signal::SIGTERM, Signal::SIGHUP].into_iter().collect();
    let signals = SignalFd::with_flags(&stops, SfdFlags::SFD_NONBLOCK | SfdFlags::SFD_CLOEXEC);
    let signals = signals.and_then(|signals| stops.thread_block().map(|()| signals));
    let signals = signals.map_err(Error::io("cannot receive signals"))?;
    let mut running: BTreeMap<Pid, Running> = BTreeMap::new();
    let mut meter = IdleMeter::start(capacity.cores);
    while !(waiting.is_empty() && running.is_empty()) {
        if let Ok(Some(_)) = signals.read_signal() {
            summary.is_interrupted = true;
            break;
        }
        while let Some((pid, status)) = ended_child() {
            if let Some(ended) = running.remove(&pid) {
                summary.record(ended, status, timeout);
            }
        }
        let now = Instant::now();
        // Other tests can leave no processor time to those in the background.
        let has_foreground = running.values().any(|one| one.test.load != Load::Background);
        for (pid, one) in &mut running {
            if has_foreground && one.test.load == Load::Background {
                one.limited_since = now;
            } else if one.limited_since.elapsed() > timeout {
                let _ = killpg(*pid, Signal::SIGKILL);
            }
        }
        let too_late = waiting.extract_if(.., |test| test.latest_start.is_some_and(|latest| now > latest));
        summary.too_late.extend(too_late.map(|test| test.name));
        let loads: Vec<_> = running.values().map(|one| (one.test.load, one.started.elapsed())).collect();
        match capacity.next(&waiting, &loads, meter.idle_cores()) {
            Some(position) => {
                running.extend([start(waiting.remove(position), logs, &stops)?]);
                meter = IdleMeter::start(capacity.cores);
            }
            None => std::thread::sleep(POLL),
        }
    }
    Ok(())
}

fn start(test: Test, logs: &Path, blocked: &SigSet) -> Result<(Pid, Running), Error> {
    let log = logs.join(format!("{}.log", test.name.replace("::", ".").replace('/', ".")));
    let output = File::create(&log).and_then(|file| Ok((file.try_clone()?, file))).map_err(Error::io(log.display()))?;
    let prefix: &[&str] = if test.load == Load::Background { &["nice", "-n", "19"] } else { &[] };
    let mut command = test.listed.command(prefix);
    command.stdout(output.0).stderr(output.1).process_group(0);
    // A child inherits blocked signals, and tests send these to their own children.
    let _ = blocked.thread_unblock();
    let child = command.spawn();
    let _ = blocked.thread_block();
    let pid = Pid::from_raw(child.map_err(Error::io(&test.name))?.id().cast_signed());
    let started = Instant::now();
    Ok((pid, Running { test, started, limited_since: started, log }))
}

/// A test that has ended, or a daemon that the runner has adopted.
fn ended_child() -> Option<(Pid, WaitStatus)> {
    let status = waitpid(None, Some(WaitPidFlag::WNOHANG)).ok()?;
    Some((status.pid()?, status))
}

impl Summary {
    fn record(&mut self, ended: Running, status: WaitStatus, timeout: Duration) {
        let Running { test, started, limited_since, log } = ended;
        let time = started.elapsed();
        if matches!(status, WaitStatus::Exited(_, 0)) {
            if time >= SHORT {
                println!("pass {:5} s  {}", time.as_secs(), test.name);
            }
            let _ = std::fs::remove_file(log);
            self.passed.push((test.name, time));
            return;
        }
        let reason = match status {
            _ if limited_since.elapsed() > timeout => " (it did not end within its time limit)".to_owned(),
            WaitStatus::Signaled(_, signal, _) => format!(" (ended by {signal})"),
            _ => String::new(),
        };
        let output = std::fs::read(&log).unwrap_or_default();
        println!("FAIL {:5} s  {}{reason}\n{}", time.as_secs(), test.name, String::from_utf8_lossy(&output));
        self.failed.push((test.name, log));
    }

    pub fn exit_code(&self) -> u8 {
        match self.is_interrupted {
            true => 130,
            false => u8::from(!self.failed.is_empty() || !self.leftovers.is_empty()),
        }
    }
}

impl fmt::Display for Summary {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        for name in &self.too_late {
            writeln!(f, "left out, because the time is running out: {name}")?;
        }
        for (name, log) in &self.failed {
            writeln!(f, "failed: {name}\n        {}", log.display())?;
        }
        for process in self.leftovers.iter().filter(|_| !self.is_interrupted) {
            writeln!(f, "a test has left this process behind, which was killed: {process}")?;
        }
        let end = if self.is_interrupted { "interrupted" } else { "finished" };
        writeln!(f, "{end} after {} s", self.time.as_secs())?;
        write!(f, "{} passed, {} failed, {} skipped", self.passed.len(), self.failed.len(), self.skipped)
    }
}
