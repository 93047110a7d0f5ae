//! Attached clusters: labrun did not start them. It controls their nodes, but never creates or removes them.

mod backend;
mod commands;
pub(crate) mod ssh;
mod subject;

use super::containers::Containers;
use super::containers::trial::{self, Folder, InEngine, Origin};
use super::containers::{self, names};
use super::local::{Remains, take_down};
use crate::trial::Trial;
use crate::{Backend, DeployError, Deployment, NodeControl, Progress};
use backend::CommandBackend;
use labrun_lab::model::Text;

/// The backend for nodes that are controlled in this way.
pub fn backend(deployment: Deployment, control: &NodeControl) -> Box<dyn Backend> {
    match control {
        NodeControl::Engine(address) => Box::new(Containers::attached(deployment, address)),
        NodeControl::Commands(commands) => Box::new(CommandBackend { deployment, commands: commands.clone() }),
        NodeControl::Ssh { settings, hosts, commands } => {
            Box::new(ssh::SshBackend::new(deployment, settings, hosts, commands))
        }
    }
}

/// Creates a copy of the student's project for testing a control question.
pub async fn trial(containers: &Containers) -> Result<Box<dyn Trial>, Text> {
    let deployment = containers.deployment();
    let as_text = |error: DeployError| Text::of(error);
    let (subject, build) = subject::of(deployment)?;
    let dir = build.dir;
    let unread = |error: std::io::Error| Text::Same(format!("{}: {error}", dir.display()));
    let folder = Folder::read(&dir, deployment.dir.parent().unwrap_or(&deployment.dir)).map_err(unread)?;
    let engine = containers.engine().await.map_err(|error| as_text(error.into()))?;
    let (owner, origin) = (names::owner(&deployment.dir), Origin::Folder { folder, args: build.args });
    let trial = InEngine::new(engine, &owner, &deployment.name, subject, origin).await.map_err(as_text)?;
    Ok(Box::new(trial))
}

/// Removes labrun's own files and containers, and keeps the cluster.
pub async fn destroy(containers: &Containers, progress: &dyn Progress) -> Result<Vec<String>, DeployError> {
    let deployment = containers.deployment();
    let mut removed = Vec::new();
    // Without an engine, there are no leftover containers of labrun.
    if let Ok(engine) = containers.engine().await {
        removed = containers::remove_visitors(engine, &deployment.dir, progress).await?;
        let owner = names::owner(&deployment.dir);
        removed.extend(trial::leftovers(engine, &owner, &deployment.name, progress).await?);
    }
    removed.extend(take_down(&Remains::of(deployment), progress).await?);
    Ok(removed)
}
