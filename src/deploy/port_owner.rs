//! Finds the deployment that has a port, in any output folder, and also after that folder was deleted.

use std::net::{Ipv4Addr, SocketAddr};
use std::path::PathBuf;

use bollard::query_parameters::ListContainersOptions;

use crate::DeployError;
use crate::backends::containers::names;
pub use crate::backends::local::addresses::held_by_deployment as held_by;
use crate::backends::local::run_dir;
use labrun_engine::{Address, Engine};
use labrun_lab::{Text, text};
use labrun_supervise::ports;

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
        let process = ports::holder(SocketAddr::from((Ipv4Addr::LOCALHOST, *port)));
        *owner = match process.as_ref().and_then(run_dir::deployment_of_process) {
            None => tokio::time::timeout(ENGINE_LIMIT, in_engine(*port)).await.ok().flatten(),
            local => local,
        };
        if let Some(dir) = owner {
            *holder = held_by(dir);
        }
    }
    error
}

async fn in_engine(port: u16) -> Option<PathBuf> {
    let engine = Engine::connect(&Address::from_env().ok().filter(Address::is_here)?).await.ok()?;
    let running = engine.docker().list_containers(None::<ListContainersOptions>).await.ok()?;
    let container = running.iter().find(|it| it.ports.iter().flatten().any(|it| it.public_port == Some(port)))?;
    let owner = container.labels.as_ref()?.get(names::OWNER)?;
    // A folder of another machine cannot be removed from here.
    Some(PathBuf::from(owner.split_once(':')?.1)).filter(|dir| names::owner(dir) == *owner)
}
