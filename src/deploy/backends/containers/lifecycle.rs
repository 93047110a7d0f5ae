//! Containers that labrun creates, in the deployment's own network.
//!
//! It creates these objects in the engine, with labels (see [`names`]): the network `<deployment>_default`, the same
//! volumes as the compose project, an image `<deployment>/my-postgres-…` for each Dockerfile, and a container for each
//! node, with the node's name. The state file is written before anything is created; `destroy` finds the objects by
//! their label.

use labrun_lab::{localized, text};
use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

use super::remains::Images;
use super::trial::{self, InEngine, Origin};
use super::{Containers, create, gate, image, names, remains};
use crate::backends::local::programs::Search;
use crate::backends::local::{Remains, take_down};
use crate::trial::{Subject, Trial};
use crate::{Backend, DeployError, Deployment, DockerPlacement, NodeStatus, Placement, Progress};
use labrun_engine::{Address, Engine};
use labrun_lab::model::{AgentKind, Text};
use labrun_topology::{ImagePlan, NodePlan, Plan};

/// Creates what does not exist yet, and returns the nodes that are not running.
pub async fn create_all(containers: &Containers, progress: &dyn Progress) -> Result<Vec<String>, DeployError> {
    let deployment = containers.deployment();
    let (engine, placement, plan) = (containers.engine().await?, place_of(deployment)?, &deployment.plan);
    let agent = agent_for(plan)?;
    image::ensure(engine, placement, plan, agent.as_deref(), progress).await?;
    progress.routine_stage(&localized!(
        "создаются сеть, тома и контейнеры",
        "creating the network, volumes and containers"
    ));
    create::network(engine, placement, plan).await?;
    gate::provide(engine, placement, &[plan]).await?;
    for node in &plan.nodes {
        create::container(engine, deployment, (placement, agent.as_deref()), node, progress).await?;
    }
    let mut stopped = Vec::new();
    for node in &plan.nodes {
        if !matches!(containers.status(&node.name).await?, NodeStatus::Running { .. }) {
            stopped.push(node.name.clone());
        }
    }
    Ok(stopped)
}

/// Creates a copy of the deployment's first built image for testing a control question.
pub async fn trial(containers: &Containers) -> Result<Box<dyn Trial>, Text> {
    let trial = copy(containers).await;
    trial.map(|trial| Box::new(trial) as Box<dyn Trial>).map_err(Text::of)
}

async fn copy(containers: &Containers) -> Result<InEngine, DeployError> {
    let deployment = containers.deployment();
    let (engine, placement) = (containers.engine().await?, place_of(deployment)?);
    let none = || {
        DeployError::process(
            text!("скопировать образ", "copy an image"),
            text!("это развёртывание не собирает образы", "the deployment does not build images"),
        )
    };
    let (subject, image) = subject(&deployment.plan).ok_or_else(none)?;
    let base = Box::new(image::inspect_base(engine, &image.base).await?);
    let has_agent = image.agent == Some(AgentKind::Labrun);
    let agent = has_agent.then(|| Search::from_env().agent_for_images()).transpose()?;
    let origin = Origin::Plan { image: image.clone(), base, agent };
    InEngine::new(engine, &placement.owner, &placement.project, subject, origin).await
}

/// Removes everything that labrun created, checks that nothing is left, and returns a list of what was removed.
pub async fn destroy(containers: &Containers, progress: &dyn Progress) -> Result<Vec<String>, DeployError> {
    let deployment = containers.deployment();
    let (engine, placement) = (containers.engine().await?, place_of(deployment)?);
    let mut removed = trial::leftovers(engine, &placement.owner, &placement.project, progress).await?;
    removed.extend(remains::remove(engine, &placement.owner, &placement.project, Images::Removed, progress).await?);
    removed.extend(take_down(&Remains::of(deployment), progress).await?);
    Ok(removed)
}

/// Removes a deployment that is about to be built again. Without its images, the legacy builder would repeat every step.
pub async fn remove_except_images(deployment: &Deployment, progress: &dyn Progress) -> Result<(), DeployError> {
    let placement = place_of(deployment)?;
    let engine = Engine::connect(&placement.engine).await?;
    remains::remove(&engine, &placement.owner, &placement.project, Images::Kept, progress).await?;
    take_down(&Remains::of(deployment), progress).await?;
    Ok(())
}

/// The node for control questions: the first one with an image that the deployment builds.
fn subject(plan: &Plan) -> Option<(Subject, &ImagePlan)> {
    let image = plan.images.iter().find(|image| image.agent.is_some())?;
    let runs = |node: &&NodePlan| node.container.as_ref().is_some_and(|container| container.image == image.name);
    let node = plan.nodes.iter().find(runs)?;
    let command = node.container.as_ref().map(|container| container.command.as_slice()).unwrap_or_default();
    let config = command.iter().find_map(|word| {
        let file = image.files.iter().find(|file| *word == format!("/{}", file.path))?;
        Some((file.path.clone(), word.clone()))
    });
    let subject = Subject {
        node: node.name.clone(),
        image: image.name.clone(),
        dockerfile: "Dockerfile".to_owned(),
        config,
        always_built: false,
    };
    Some((subject, image))
}

/// The images to pull: base images, and images that nodes use directly.
pub fn base_images(plan: &Plan) -> BTreeSet<&str> {
    let built = |name: &str| plan.images.iter().any(|image| image.name == name);
    let containers = plan.nodes.iter().filter_map(|node| node.container.as_ref());
    let ready_made = containers.map(|it| it.image.as_str()).filter(|name| !built(name));
    plan.images.iter().map(|image| image.base.as_str()).filter(|base| !base.is_empty()).chain(ready_made).collect()
}

/// The labrun-agent for the images and containers, if one of them needs it.
pub fn agent_for(plan: &Plan) -> Result<Option<PathBuf>, DeployError> {
    let copied = plan.nodes.iter().filter_map(|node| node.container.as_ref()?.agent.as_ref());
    let with_agent = plan.images.iter().any(|image| image.agent == Some(AgentKind::Labrun)) || copied.count() > 0;
    Ok(with_agent.then(|| Search::from_env().agent_for_images()).transpose()?)
}

/// The data of this backend. A deployment of another backend is an error.
pub fn place_of(deployment: &Deployment) -> Result<&DockerPlacement, DeployError> {
    match &deployment.placement {
        Placement::Docker(placement) => Ok(placement),
        _ => Err(DeployError::process(
            text!("найти контейнеры", "find the containers"),
            text!("у {} другая среда", "{} uses another backend", deployment.name),
        )),
    }
}

/// The objects in the current engine that belong to the deployment in `dir`, whose state file is lost. Without an
/// engine, there are none.
pub async fn remove_lost(dir: &Path, name: &str, progress: &dyn Progress) -> Result<Vec<String>, DeployError> {
    match lost(dir, name).await {
        Some(engine) => {
            let owner = names::owner(dir);
            let mut removed = trial::leftovers(&engine, &owner, name, progress).await?;
            removed.extend(remains::remove(&engine, &owner, name, Images::Removed, progress).await?);
            Ok(removed)
        }
        None => Ok(Vec::new()),
    }
}

/// Removes temporary containers that a killed labrun left in an attached cluster.
pub async fn remove_visitors(engine: &Engine, dir: &Path, progress: &dyn Progress) -> Result<Vec<String>, DeployError> {
    remains::remove(engine, &names::owner(dir), "", Images::Removed, progress).await
}

/// The engine that has objects of the deployment in `dir`, whose state file is lost.
pub async fn lost(dir: &Path, name: &str) -> Option<Engine> {
    let engine = Engine::connect(&Address::from_env().ok()?).await.ok()?;
    let found = remains::find(&engine, &names::owner(dir), name).await.ok()?;
    (!found.is_empty()).then_some(engine)
}
