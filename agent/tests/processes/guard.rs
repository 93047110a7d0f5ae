//! Tests the guard process with a program called `postgres` that only sleeps.

use std::path::{Path, PathBuf};
use std::process::{Child, Command};
use std::time::{Duration, Instant};

use labrun_agent::clock;
use labrun_agent::decide::Term;
use labrun_agent::guard::{self, Guard, Order, Postmaster};
use labrun_agent::supervise::start_time;
use nix::sys::signal::{Signal, kill};
use nix::unistd::Pid;

const AGENT: &str = env!("CARGO_BIN_EXE_labrun-agent");

/// A data directory, and a program called `postgres` beside it.
struct Stage {
    dir: tempfile::TempDir,
    children: Vec<Child>,
}

impl Stage {
    fn new() -> Stage {
        let dir = tempfile::tempdir().unwrap();
        std::fs::create_dir(dir.path().join("data")).unwrap();
        std::fs::copy("/bin/sleep", dir.path().join("postgres")).unwrap();
        Stage { dir, children: Vec::new() }
    }

    fn data(&self) -> PathBuf {
        self.dir.path().join("data")
    }

    /// Starts a process of the server.
    fn postgres(&mut self) -> Postmaster {
        let mut command = Command::new(self.dir.path().join("postgres"));
        let child = command.arg("600").current_dir(self.data()).spawn().unwrap();
        let pid = child.id() as i32;
        self.children.push(child);
        guard::postmaster(pid).unwrap()
    }

    /// Waits until all processes of the server have ended and returns the signals that ended them. This blocks the
    /// test, including its orders to the guard.
    fn ended_by(&mut self) -> Vec<i32> {
        use std::os::unix::process::ExitStatusExt;
        self.children.drain(..).map(|mut child| child.wait().unwrap().signal().unwrap()).collect()
    }
}

impl Drop for Stage {
    fn drop(&mut self) {
        for child in &mut self.children {
            let _ = (child.kill(), child.wait());
        }
    }
}

fn in_ms(quit: u64, kill: u64) -> Term {
    let now = clock::now();
    Term { quit: now + Duration::from_millis(quit), kill: now + Duration::from_millis(kill) }
}

fn suspend(process: Postmaster) {
    kill(Pid::from_raw(process.pid), Signal::SIGSTOP).unwrap();
}

fn is_alive(process: Postmaster) -> bool {
    start_time(process.pid) == Some(process.start)
}

/// The pids of the guards of this directory.
fn guards_of(data: &Path) -> Vec<i32> {
    let is_guard = |pid: &i32| {
        let line = std::fs::read(format!("/proc/{pid}/cmdline")).unwrap_or_default();
        let mut words = line.split(|byte| *byte == 0);
        words.next() == Some(guard::NAME.as_bytes()) && words.next() == Some(data.as_os_str().as_encoded_bytes())
    };
    let pids = std::fs::read_dir("/proc").unwrap().flatten();
    pids.filter_map(|entry| entry.file_name().to_str()?.parse().ok()).filter(is_guard).collect()
}

async fn until(what: &str, mut condition: impl FnMut() -> bool) {
    let start = Instant::now();
    while !condition() {
        assert!(start.elapsed() < Duration::from_secs(30), "not within 30 s: {what}");
        tokio::time::sleep(Duration::from_millis(5)).await;
    }
}

#[tokio::test]
async fn postgresql_is_stopped_immediately_at_the_deadline() {
    let mut stage = Stage::new();
    let guard = Guard::start_from(Path::new(AGENT), &stage.data());
    let postmaster = stage.postgres();
    let term = in_ms(100, 60_000);
    guard.send(Order::Until { term, postmaster: Some(postmaster) });
    guard.last().confirmed().await;
    assert_eq!(stage.ended_by(), [Signal::SIGQUIT as i32]);
    assert!(clock::now() >= term.quit);
    guard.send(Order::Aside);
    guard.leave().await;
    assert_eq!(guards_of(&stage.data()), [0; 0]);
}

#[tokio::test]
async fn suspended_processes_and_those_started_later_are_killed() {
    let mut stage = Stage::new();
    let guard = Guard::start_from(Path::new(AGENT), &stage.data());
    let (postmaster, backend) = (stage.postgres(), stage.postgres());
    suspend(postmaster);
    suspend(backend);
    let term = in_ms(50, 100);
    guard.send(Order::Until { term, postmaster: Some(postmaster) });
    guard.last().confirmed().await;
    assert_eq!(stage.ended_by(), [Signal::SIGKILL as i32; 2]);
    assert!(clock::now() >= term.kill);
    stage.postgres();
    assert_eq!(stage.ended_by(), [Signal::SIGKILL as i32]);
    guard.send(Order::Aside);
    guard.last().confirmed().await;
    let spared = stage.postgres();
    guard.leave().await;
    assert!(is_alive(spared));
}

#[tokio::test]
async fn without_the_agent_postgresql_runs_until_the_lease_expires_and_then_the_guard_exits() {
    let mut stage = Stage::new();
    let guard = Guard::start_from(Path::new(AGENT), &stage.data());
    let postmaster = stage.postgres();
    let term = in_ms(1500, 2000);
    guard.send(Order::Until { term, postmaster: Some(postmaster) });
    guard.last().confirmed().await;
    suspend(postmaster);
    guard.leave().await;
    assert_eq!(stage.ended_by(), [Signal::SIGKILL as i32]);
    assert!(clock::now() >= term.kill);
    until("the guard exits", || guards_of(&stage.data()).is_empty()).await;
}

#[tokio::test]
async fn postgresql_keeps_running_if_the_lease_is_renewed_or_the_cluster_paused() {
    let mut stage = Stage::new();
    let guard = Guard::start_from(Path::new(AGENT), &stage.data());
    let postmaster = stage.postgres();
    let early = in_ms(300, 400);
    guard.send(Order::Until { term: early, postmaster: Some(postmaster) });
    guard.last().confirmed().await;
    guard.send(Order::Until { term: in_ms(60_000, 61_000), postmaster: Some(postmaster) });
    guard.last().confirmed().await;
    until("the first deadline has passed", || clock::now() > early.kill + Duration::from_millis(300)).await;
    assert!(is_alive(postmaster));
    guard.send(Order::Aside);
    guard.leave().await;
    assert!(is_alive(postmaster));
}

#[tokio::test]
async fn a_killed_or_hung_guard_is_replaced_and_the_new_one_gets_the_current_order() {
    let mut stage = Stage::new();
    let guard = Guard::start_from(Path::new(AGENT), &stage.data());
    let postmaster = stage.postgres();
    guard.send(Order::Until { term: in_ms(60_000, 61_000), postmaster: Some(postmaster) });
    guard.last().confirmed().await;
    let first = guards_of(&stage.data());
    kill(Pid::from_raw(first[0]), Signal::SIGKILL).unwrap();
    until("there is a new guard", || {
        let now = guards_of(&stage.data());
        now.len() == 1 && now != first
    })
    .await;
    // The guard ignores signals that end other processes. A suspended guard does not answer.
    let second = guards_of(&stage.data())[0];
    kill(Pid::from_raw(second), Signal::SIGTERM).unwrap();
    kill(Pid::from_raw(second), Signal::SIGSTOP).unwrap();
    guard.send(Order::Until { term: in_ms(200, 300), postmaster: Some(postmaster) });
    guard.last().confirmed().await;
    assert_eq!(stage.ended_by().len(), 1);
    guard.send(Order::Aside);
    guard.leave().await;
}

#[tokio::test]
async fn the_guard_of_a_previous_agent_is_stopped() {
    let mut stage = Stage::new();
    let postmaster = stage.postgres();
    // A guard of a previous agent is recognised by its parent process.
    let (_ours, theirs) = std::os::unix::net::UnixStream::pair().unwrap();
    let mut command = Command::new("setsid");
    command.args(["--fork", "bash", "-c", r#"exec -a "$0" "$1" "$2""#, guard::NAME, AGENT]).arg(stage.data());
    command.stdin(std::os::fd::OwnedFd::from(theirs)).status().unwrap();
    until("the previous guard is running", || guards_of(&stage.data()).len() == 1).await;
    let guard = Guard::start_from(Path::new(AGENT), &stage.data());
    guard.send(Order::Until { term: in_ms(60_000, 61_000), postmaster: Some(postmaster) });
    guard.last().confirmed().await;
    guard.former_guards().stop();
    until("one guard is left", || guards_of(&stage.data()).len() == 1).await;
    assert!(is_alive(postmaster));
    guard.send(Order::Aside);
    guard.leave().await;
    assert_eq!(guards_of(&stage.data()), [0; 0]);
}
