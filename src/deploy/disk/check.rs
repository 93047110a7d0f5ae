//! Checks before the start whether the disks have enough space for the nodes.

use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};

use super::need::{RUN, SHARED_MEMORY};
use super::{DiskError, Need, Shortage, Space};
use crate::error::disk::{free_space, writable};
use crate::{Deployment, NodeControl, NodeLocation, Placement};
use labrun_engine::{Address, Engine};
use labrun_lab::{Text, text};
use labrun_topology::Service;

/// The folder of PostgreSQL's dynamic shared memory.
pub const SHM: &str = "/dev/shm";

/// The folder with the nodes' data, if it is accessible from this machine.
pub async fn folder(deployment: &Deployment) -> Option<PathBuf> {
    match &deployment.placement {
        Placement::Local(placement) => Some(placement.nodes_dir()),
        Placement::Docker(placement) => root_of(&placement.engine).await,
        Placement::Attached(placement) => match &placement.control {
            NodeControl::Engine(engine) => root_of(engine).await,
            NodeControl::Commands(_) | NodeControl::Ssh { .. } => None,
        },
    }
}

/// The engine's data folder, as the engine reports it; `None` if it is on another machine or not accessible.
pub async fn root_of(engine: &Address) -> Option<PathBuf> {
    if !engine.is_here() {
        return None;
    }
    let info = Engine::connect(engine).await.ok()?.docker().info().await.ok()?;
    info.docker_root_dir.map(PathBuf::from).filter(|root| root.is_dir())
}

/// Fails if there is not enough space for a deployment. `is_new` means that none of its nodes was started before.
pub async fn check(deployment: &Deployment, is_new: bool) -> Result<(), DiskError> {
    let has_data = |name: &str| match deployment.node(name).map(|node| &node.location) {
        Some(NodeLocation::Dir(dir)) => dir.join("data").exists(),
        _ => !is_new,
    };
    let nodes = Need::of(&deployment.plan, has_data);
    let data = folder(deployment).await;
    let is_shared = data.as_deref().is_some_and(|data| same_disk(data, &deployment.dir));
    if let Some(data) = &data {
        let needed = if is_shared { nodes + RUN } else { nodes };
        enough(data, needed, || remedy(deployment))?;
    }
    if !is_shared {
        enough(&deployment.dir, RUN, free_space)?;
    }
    match &deployment.placement {
        Placement::Local(_) => shared_memory(deployment.postgres_nodes().count()),
        Placement::Docker(_) | Placement::Attached(_) => Ok(()),
    }
}

/// Fails if there is not enough shared memory for this number of PostgreSQL nodes.
pub fn shared_memory(nodes: usize) -> Result<(), DiskError> {
    // Without this folder, PostgreSQL uses another kind of shared memory.
    if !Path::new(SHM).is_dir() {
        return Ok(());
    }
    let needed = Need { bytes: SHARED_MEMORY.bytes * nodes as u64, inodes: SHARED_MEMORY.inodes * nodes as u64 };
    enough(Path::new(SHM), needed, || {
        text!(
            "увеличьте её: mount -o remount,size=64m {SHM}; если это контейнер, запустите его с --shm-size 64m",
            "enlarge it: mount -o remount,size=64m {SHM}; if this is a container, start it with --shm-size 64m"
        )
    })
}

fn enough(folder: &Path, needed: Need, remedy: impl Fn() -> Text) -> Result<(), DiskError> {
    let space = Space::at(folder);
    match space.and_then(|space| Some((space.lacks(needed)?, space.folder))) {
        Some((shortage @ Shortage::ReadOnly, folder)) => {
            Err(DiskError::TooSmall { folder, shortage, remedy: writable() })
        }
        Some((shortage, folder)) => Err(DiskError::TooSmall { folder, shortage, remedy: remedy() }),
        None => Ok(()),
    }
}

/// Whether two folders are on the same file system. They do not need to exist yet.
fn same_disk(one: &Path, other: &Path) -> bool {
    let disk = |path: &Path| Some(std::fs::metadata(Space::at(path)?.folder).ok()?.dev());
    disk(one).is_some() && disk(one) == disk(other)
}

/// The remedy if there is not enough space for the nodes' data.
fn remedy(deployment: &Deployment) -> Text {
    match &deployment.placement {
        Placement::Local(placement) if placement.run_dir == deployment.dir => free_space(),
        Placement::Local(placement) => {
            let user = placement.user.as_deref().map_or_else(|| text!("узлов", "the nodes' user"), Text::from);
            text!(
                "освободите там место или укажите папку, доступную пользователю {user}: --output ПАПКА",
                "free some space there, or use an output folder that {user} can access: --output DIR"
            )
        }
        Placement::Docker(_) | Placement::Attached(_) => {
            text!(
                "освободите там место; что занимает место в движке, показывает `docker system df`",
                "free some space there; `docker system df` shows what the container engine uses"
            )
        }
    }
}

/// Whether the lab runs PostgreSQL.
pub fn has_postgres(deployment: &Deployment) -> bool {
    deployment.nodes.iter().any(|node| matches!(node.service, Service::Postgres { .. }))
}
