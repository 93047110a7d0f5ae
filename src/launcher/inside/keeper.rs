//! The first program of a deployment's container. It runs the commands of clients, so the nodes that they start stay here.

use std::fs::{self, DirBuilder};
use std::io::{self, Write};
use std::os::fd::OwnedFd;
use std::os::unix::fs::DirBuilderExt;
use std::os::unix::process::ExitStatusExt;
use std::path::Path;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use futures_util::future::join_all;
use labrun_deploy::{Placement, state};
use labrun_operation::launched::{VOLUME, private_sockets};
use nix::sys::signal::{Signal, killpg};
use nix::unistd::Pid;
use tokio::io::{AsyncBufReadExt, AsyncReadExt, AsyncWriteExt, BufReader};
use tokio::net::{UnixListener, UnixStream};
use tokio::signal::unix::{SignalKind, signal};
use tokio::sync::Notify;

use super::message::{Request, receive_streams};
use super::{SOCKETS, account, commands_socket, ports_socket, relay, separation};
use crate::call::Invocation;
use crate::computer::User;
use crate::containers::Keeper;

/// The exit code if labrun cannot be started.
const FAILURE: u8 = 4;
/// How long a retired keeper waits for the script to remove it. If it ended at once, Docker would kill the client.
const RETIREMENT: Duration = Duration::from_secs(10);

struct Shared {
    keeper: Keeper,
    activity: Mutex<Activity>,
    retired: Notify,
}

enum Activity {
    Open { commands: usize },
    Retired,
}

/// Serves clients and relays until Docker stops the container.
pub async fn keep(keeper: Keeper) -> io::Result<()> {
    account::create(&keeper.user)?;
    if keeper.equipment.access.is_for_local_nodes() && (keeper.user.uid == 0 || keeper.is_root_for_user) {
        separation::close(&keeper.folders)?;
    }
    let volume = Path::new(VOLUME);
    let _ = fs::remove_dir_all(volume.join(SOCKETS));
    DirBuilder::new().mode(0o700).create(volume.join(SOCKETS))?;
    let mut stop = signal(SignalKind::terminate())?;
    tokio::spawn(relay::connect_to_ports(UnixListener::bind(ports_socket(volume))?));
    let listener = UnixListener::bind(commands_socket(volume))?;

    let shared =
        Arc::new(Shared { keeper, activity: Mutex::new(Activity::Open { commands: 0 }), retired: Notify::new() });
    loop {
        tokio::select! {
            (client, _) = relay::accept(|| listener.accept()) => drop(tokio::spawn(serve(client, Arc::clone(&shared)))),
            _ = stop.recv() => break,
            () = shared.retired.notified() => {
                let _ = tokio::time::timeout(RETIREMENT, stop.recv()).await;
                return Ok(());
            }
        }
    }
    stop_nodes(&shared.keeper.dir).await;
    Ok(())
}

async fn serve(client: UnixStream, shared: Arc<Shared>) -> io::Result<()> {
    let streams = receive_streams(&client).await?;
    let mut client = BufReader::new(client);
    let mut line = String::new();
    client.read_line(&mut line).await?;

    let code = match serde_json::from_str(&line)? {
        Request::RetireIfUnused => u8::from(!shared.retire_if_unused()),
        Request::Run { invocation, inherited } => {
            if !shared.count_commands(1) {
                return Ok(());
            }
            let mut errors = fs::File::from(streams[2].try_clone()?);
            let ran = run(&shared.keeper, &invocation, inherited, streams, &mut client).await;
            shared.count_commands(-1);
            ran.unwrap_or_else(|error| {
                let _ = writeln!(errors, "labrun: {}: {error}", invocation.folder.display());
                FAILURE
            })
        }
    };
    client.write_u8(code).await
}

async fn run(
    keeper: &Keeper,
    invocation: &Invocation,
    inherited: Vec<(String, String)>,
    [input, output, errors]: [OwnedFd; 3],
    client: &mut BufReader<UnixStream>,
) -> io::Result<u8> {
    let command = match keeper.is_root_for_user {
        true => separation::for_user(account::command(invocation, &User::ROOT, inherited)?, &keeper.user),
        false => account::command(invocation, &keeper.user, inherited)?,
    };
    let mut child =
        tokio::process::Command::from(command).stdin(input).stdout(output).stderr(errors).process_group(0).spawn()?;
    let group = Pid::from_raw(child.id().ok_or(io::ErrorKind::NotFound)? as i32);

    let mut has_client = true;
    loop {
        tokio::select! {
            status = child.wait() => {
                let status = status?;
                return Ok(status.code().or(status.signal().map(|signal| 128 + signal)).unwrap_or(0) as u8);
            }
            number = client.read_u8(), if has_client => {
                // Without its client, the command has lost its terminal.
                has_client = number.is_ok();
                let signal = number.ok().and_then(|number| Signal::try_from(i32::from(number)).ok());
                let _ = killpg(group, signal.unwrap_or(Signal::SIGHUP));
            }
        }
    }
}

impl Shared {
    fn activity(&self) -> MutexGuard<'_, Activity> {
        self.activity.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// False if the keeper has retired.
    fn count_commands(&self, change: isize) -> bool {
        let Activity::Open { commands } = &mut *self.activity() else { return false };
        *commands = commands.saturating_add_signed(change);
        true
    }

    fn retire_if_unused(&self) -> bool {
        let mut activity = self.activity();
        let is_busy = matches!(*activity, Activity::Open { commands: 1.. });
        // What cannot be read counts as used.
        if is_busy || has_data().unwrap_or(true) || has_sessions(&self.keeper.dir).unwrap_or(true) {
            return false;
        }
        *activity = Activity::Retired;
        self.retired.notify_one();
        true
    }
}

fn has_data() -> io::Result<bool> {
    for entry in fs::read_dir(VOLUME)? {
        if entry?.file_name() != SOCKETS {
            return Ok(true);
        }
    }
    Ok(false)
}

/// Whether a deployment in the same output folder still exists, and has a session of `step` or `sql` here.
fn has_sessions(dir: &Path) -> io::Result<bool> {
    for folder in fs::read_dir(private_sockets())? {
        let folder = folder?;
        let exists = dir.with_file_name(folder.file_name()).join(state::STATE_FILE).exists();
        if exists && fs::read_dir(folder.path())?.next().is_some() {
            return Ok(true);
        }
    }
    Ok(false)
}

/// PostgreSQL stops first, so that its leader can release the lease in the store.
async fn stop_nodes(dir: &Path) {
    let Ok(Some(deployment)) = state::stored(dir) else { return };
    if !matches!(deployment.placement, Placement::Local(_)) {
        return;
    }
    let backend = deployment.backend();
    join_all(deployment.postgres_nodes().map(|node| backend.stop(&node.name))).await;
    join_all(deployment.nodes.iter().map(|node| backend.stop(&node.name))).await;
}
