//! Finds the deployment that has a port, in any output folder, and also after that folder was deleted.

use std::net::{Ipv4Addr, SocketAddr};
use std::path::{Path, PathBuf};

use bollard::query_parameters::ListContainersOptions;

use crate::backends::containers::names;
use crate::backends::local::run_dir;
use crate::deployment::NODES;
use crate::{DeployError, location, state};
use labrun_engine::{Address, Engine};
use labrun_lab::{Text, text};
use labrun_supervise::ports::{self, Holder};

/// The time limit for the engine. A local deployment must not wait long for one that hangs.
const ENGINE_LIMIT: std::time::Duration = std::time::Duration::from_secs(3);

/// `run` moves ports that are in use by this much at a time, up to the largest offset.
const OFFSET_STEP: u16 = 100;
const LARGEST_OFFSET: u16 = 1000;

/// The offset to try after `error` occurred with `offset`, and what to tell the user. `None` if no port is in use, or if
/// all offsets were tried.
pub fn next_offset(error: &DeployError, offset: u16) -> Option<(u16, Text)> {
    let DeployError::PortTaken { port, holder, .. } = error else { return None };
    let next = offset.checked_add(OFFSET_STEP).filter(|next| *next <= LARGEST_OFFSET)?;
    let note = text!(
        "примечание: порт {port} занят{holder}, поэтому ко всем портам лабораторной прибавляется {next}",
        "note: port {port} is in use{holder}, so {next} is added to all ports of the lab"
    );
    Some((next, note))
}

/// Adds the owner to the error of a port conflict, if that is a deployment.
pub async fn named_in(mut error: DeployError) -> DeployError {
    if let DeployError::PortTaken { port, holder, owner, .. } = &mut error {
        *owner = match ports::holder(SocketAddr::from((Ipv4Addr::LOCALHOST, *port))).and_then(|it| of_process(&it)) {
            None => tokio::time::timeout(ENGINE_LIMIT, in_engine(*port)).await.ok().flatten(),
            local => local,
        };
        if let Some(dir) = owner {
            *holder = held_by(dir);
        }
    }
    error
}

/// ` by the deployment NAME in OUTPUT`.
pub fn held_by(dir: &Path) -> Text {
    let (name, output) = (state::name_of(dir), dir.parent().unwrap_or(dir).display());
    text!(" развёртыванием {name} из {output}", " by the deployment {name} in {output}")
}

/// What to do about a port that is in use. `owner` is the folder of the deployment that has it.
pub fn advice(owner: Option<&Path>) -> Text {
    match owner.map(|dir| location::command("destroy", dir)) {
        Some(command) => text!(
            "сдвиньте все публикуемые порты: --port-offset 10000; или удалите то развёртывание вместе с данными: {command}",
            "move all published ports: --port-offset 10000; or remove that deployment with its data: {command}"
        ),
        None => text!(
            "освободите его или сдвиньте все публикуемые порты: --port-offset 10000",
            "free it, or move all published ports: --port-offset 10000"
        ),
    }
}

/// The folder of the deployment, if the process is the supervisor of a local node. That runs in the node's folder.
pub fn of_process(holder: &Holder) -> Option<PathBuf> {
    let node = labrun_supervise::working_dir(holder.pid).filter(|_| holder.command.contains(" supervise "))?;
    let run_dir = node.parent().filter(|nodes| nodes.ends_with(NODES))?.parent()?;
    Some(run_dir::origin(run_dir).unwrap_or_else(|| run_dir.to_owned()))
}

async fn in_engine(port: u16) -> Option<PathBuf> {
    let engine = Engine::connect(&Address::from_env().ok().filter(Address::is_here)?).await.ok()?;
    let running = engine.docker().list_containers(None::<ListContainersOptions>).await.ok()?;
    let container = running.iter().find(|it| it.ports.iter().flatten().any(|it| it.public_port == Some(port)))?;
    let owner = container.labels.as_ref()?.get(names::OWNER)?;
    // A folder of another machine cannot be removed from here.
    Some(PathBuf::from(owner.split_once(':')?.1)).filter(|dir| names::owner(dir) == *owner)
}
