//! The agent's side of the guard: keeps a guard process running and sends it the current order.

use std::os::unix::net::UnixStream as Socket;
use std::os::unix::process::CommandExt;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};
use std::time::Duration;

use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::UnixStream;
use tokio::sync::watch;
use tokio::task::JoinHandle;

use super::{NAME, Order};
use crate::supervise::{all_pids, parent};

/// A guard that does not confirm an order within this time is considered hung and is replaced.
const ANSWER_TIMEOUT: Duration = Duration::from_secs(3);
/// The pause between two attempts to start a guard.
const PAUSE: Duration = Duration::from_millis(500);

/// The handle of the guard process and of the task that restarts it.
#[derive(Debug)]
pub struct Guard {
    data_dir: PathBuf,
    orders: watch::Sender<(u64, Order)>,
    confirmed: watch::Receiver<u64>,
    keeper: JoinHandle<()>,
}

/// An order that was sent. [`SentOrder::confirmed`] waits until the guard follows it.
#[derive(Debug, Clone)]
pub struct SentOrder {
    number: u64,
    confirmed: watch::Receiver<u64>,
}

impl SentOrder {
    /// Resolves when the guard follows this order or a later one.
    pub async fn confirmed(mut self) {
        let number = self.number;
        let _ = self.confirmed.wait_for(|confirmed| *confirmed >= number).await;
    }
}

impl Guard {
    /// Starts a guard for the PostgreSQL in `data_dir`. It does nothing until it receives an order.
    pub fn start(data_dir: &Path) -> Guard {
        // This is the running program even if the file has been replaced by a newer version.
        Guard::start_from(Path::new("/proc/self/exe"), data_dir)
    }

    /// Like [`Guard::start`], but runs another agent program.
    pub fn start_from(program: &Path, data_dir: &Path) -> Guard {
        let (orders, given) = watch::channel((0, Order::Aside));
        let (confirm, confirmed) = watch::channel(0);
        let keeper = crate::task::spawn(keep(program.to_owned(), data_dir.to_owned(), given, confirm));
        Guard { data_dir: data_dir.to_owned(), orders, confirmed, keeper }
    }

    /// Sends an order.
    pub fn send(&self, order: Order) {
        self.orders.send_if_modified(|(number, last)| {
            let new = *last != order;
            if new {
                (*number, *last) = (*number + 1, order);
            }
            new
        });
    }

    /// The last order that was sent.
    pub fn last(&self) -> SentOrder {
        SentOrder { number: self.orders.borrow().0, confirmed: self.confirmed.clone() }
    }

    /// A handle to stop the guards that previous agents of this node left behind.
    pub fn former_guards(&self) -> FormerGuards {
        FormerGuards(self.data_dir.clone())
    }

    /// Disconnects from the guard, which keeps its last order. If that order is [`Order::Aside`], the guard has exited
    /// when this returns.
    pub async fn leave(self) {
        let aside = self.orders.borrow().1 == Order::Aside;
        let Guard { orders, keeper, .. } = self;
        drop(orders);
        if aside {
            let _ = keeper.await;
        }
    }
}

/// Stops the guards of previous agents.
pub struct FormerGuards(PathBuf);

impl FormerGuards {
    /// Stops them. Call it when the new guard follows an order that reflects the current lease.
    pub fn stop(self) {
        let ours = std::process::id() as i32;
        for pid in former(&self.0, ours) {
            tracing::info!("stopped the guard of the previous agent (process {pid})");
            crate::postgres::postmaster::signal(pid, nix::sys::signal::Signal::SIGKILL);
        }
    }
}

/// The guard processes for this directory that do not belong to process `agent`.
fn former(data_dir: &Path, agent: i32) -> Vec<i32> {
    let is_agent = |pid: &i32| {
        let line = std::fs::read(format!("/proc/{pid}/cmdline")).unwrap_or_default();
        let arguments: Vec<_> = line.split(|byte| *byte == 0).collect();
        arguments.first() == Some(&NAME.as_bytes())
            && arguments.get(1) == Some(&data_dir.as_os_str().as_encoded_bytes())
            && parent(*pid).is_some_and(|parent| parent != agent)
    };
    all_pids().filter(is_agent).collect()
}

/// Restarts the guard when it ends, until the agent drops its handle.
async fn keep(
    program: PathBuf,
    data_dir: PathBuf,
    mut orders: watch::Receiver<(u64, Order)>,
    confirm: watch::Sender<u64>,
) {
    loop {
        match spawn(&program, &data_dir) {
            Ok((mut child, socket)) => {
                let left = serve(socket, &mut orders, &confirm).await;
                if left && orders.borrow().1 != Order::Aside {
                    return;
                }
                if !left {
                    tracing::warn!("the guard (process {}) ended or does not answer: starting a new one", child.id());
                    let _ = child.kill();
                }
                let _ = tokio::task::spawn_blocking(move || child.wait()).await;
                if left {
                    return;
                }
            }
            Err(error) => tracing::error!("cannot start the guard: {error}"),
        }
        if orders.has_changed().is_err() {
            return;
        }
        tokio::time::sleep(PAUSE).await;
    }
}

/// Runs the agent program under the guard's name, with one end of a socket pair as its standard input.
fn spawn(program: &Path, data_dir: &Path) -> std::io::Result<(Child, UnixStream)> {
    let (ours, theirs) = Socket::pair()?;
    ours.set_nonblocking(true)?;
    let mut command = Command::new(program);
    command.arg0(NAME).arg(data_dir).env_clear().process_group(0);
    let child = command.stdin(Stdio::from(std::os::fd::OwnedFd::from(theirs))).stdout(Stdio::null()).spawn()?;
    Ok((child, UnixStream::from_std(ours)?))
}

/// Sends each new order to the guard. Returns true when the agent has dropped its handle, false when the guard does not
/// answer.
async fn serve(
    mut socket: UnixStream,
    orders: &mut watch::Receiver<(u64, Order)>,
    confirm: &watch::Sender<u64>,
) -> bool {
    let mut unread = Vec::new();
    loop {
        let (number, order) = *orders.borrow_and_update();
        if socket.write_all(order.line(number).as_bytes()).await.is_err() {
            return false;
        }
        match tokio::time::timeout(ANSWER_TIMEOUT, confirmation(&mut socket, &mut unread, number)).await {
            Ok(true) => confirm.send_replace(number),
            _ => return false,
        };
        let mut byte = [0];
        tokio::select! {
            changed = orders.changed() => {
                if changed.is_err() {
                    return true;
                }
            }
            // The guard only sends confirmations, so this means that it closed the socket.
            _ = socket.read(&mut byte) => return false,
        }
    }
}

/// Reads until the guard has confirmed `number`; false if it closed the socket.
async fn confirmation(socket: &mut UnixStream, unread: &mut Vec<u8>, number: u64) -> bool {
    let mut buffer = [0; 64];
    loop {
        while let Some(end) = unread.iter().position(|byte| *byte == b'\n') {
            let line: Vec<u8> = unread.drain(..=end).collect();
            if String::from_utf8_lossy(&line).trim().parse() == Ok(number) {
                return true;
            }
        }
        match socket.read(&mut buffer).await {
            Ok(0) | Err(_) => return false,
            Ok(read) => unread.extend_from_slice(&buffer[..read]),
        }
    }
}
