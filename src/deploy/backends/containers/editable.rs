//! Changes single containers.

use async_trait::async_trait;
use bollard::models::{ContainerUpdateBody, RestartPolicy, RestartPolicyNameEnum};
use bollard::query_parameters::RemoveVolumeOptions;

use super::files::{ROOT, put, put_beside};
use super::lifecycle::{agent_for, place_of};
use super::{Containers, addresses, client, create, gate, image, inherited, names};
use crate::backends::editable::Editable;
use crate::{Backend, DeployError, DeployedNode, Progress, no_container};
use labrun_engine::EngineError;
use labrun_lab::{kinds, text};
use labrun_topology::{ConfigFile, NodePlan, Plan};

#[async_trait]
impl Editable for Containers {
    async fn prepare(&self, wanted: &Plan, progress: &dyn Progress) -> Result<(), DeployError> {
        let (engine, placement) = (self.engine().await?, place_of(&self.deployment)?);
        image::ensure(engine, placement, wanted, agent_for(wanted)?.as_deref(), progress).await?;
        create::network(engine, placement, &self.deployment.plan).await?;
        gate::provide(engine, placement, &[&self.deployment.plan, wanted]).await
    }

    async fn locate(&self, plan: &NodePlan) -> Result<DeployedNode, DeployError> {
        let alone = Plan { nodes: vec![plan.clone()], ..self.deployment.plan.clone() };
        let (engine, placement) = (self.engine().await?, place_of(&self.deployment)?);
        let mut nodes = addresses::nodes(engine, placement, &alone, Some(&self.deployment)).await?;
        nodes.pop().ok_or_else(|| no_container(&plan.name))
    }

    async fn install(&self, plan: &NodePlan, _: Option<&NodePlan>) -> Result<(), DeployError> {
        let (placement, agent) = (place_of(&self.deployment)?, agent_for(&self.deployment.plan)?);
        let engine = self.engine().await?;
        if let Some(name) = self.own_container(&plan.name).await? {
            inherited::put_aside(engine, &name).await?;
        }
        create::container(engine, &self.deployment, (placement, agent.as_deref()), plan, &client::Quiet).await
    }

    async fn replaced_volumes(&self, plan: &NodePlan) -> Result<Vec<String>, DeployError> {
        let Some(wanted) = &plan.container else { return Ok(Vec::new()) };
        let unnamed = inherited::unnamed_volumes(self.engine().await?, &self.container_name(&plan.name)?).await?;
        Ok(unnamed.into_iter().filter(|volume| volume.is_hidden_by(wanted)).map(|volume| volume.path).collect())
    }

    async fn write_files(&self, plan: &NodePlan, files: &[ConfigFile]) -> Result<(), DeployError> {
        let container = self.container(&plan.name).await?;
        for file in files {
            let mounted = plan.container.iter().flat_map(|it| &it.files).find(|(path, _)| *path == file.path);
            if let Some((_, at)) = mounted {
                put(&container, &[(at, file.content.as_bytes(), kinds::mode(&file.content, false))], ROOT).await?;
            } else if let Some(config) = plan.config() {
                put_beside(&container, (&plan.name, &config.path), std::slice::from_ref(file)).await?;
            }
        }
        Ok(())
    }

    async fn signal_reload(&self, node: &str) -> Result<(), DeployError> {
        // After a signal from the engine, the engine would not restart the container when it ends.
        let argv = ["sh", "-c", "kill -USR2 1"].map(str::to_owned);
        self.exec(node, &argv, std::time::Duration::from_secs(10)).await.map(drop)
    }

    async fn retire(&self, node: &str) -> Result<(), DeployError> {
        let (engine, name) = (self.engine().await?, super::name(self.deployment.known(node)?)?);
        // The engine would start it with its own next start.
        let never = RestartPolicy { name: Some(RestartPolicyNameEnum::NO), ..Default::default() };
        let body = ContainerUpdateBody { restart_policy: Some(never), ..Default::default() };
        let updated = engine.docker().update_container(name, body).await;
        match unless_missing(updated.map_err(engine.failed(text!("остановить {name}", "stop {name}"))))? {
            Some(()) => self.stop(node).await,
            None => Ok(()),
        }
    }

    async fn delete(&self, plan: &NodePlan, others: &[&NodePlan]) -> Result<(), DeployError> {
        let (engine, placement) = (self.engine().await?, place_of(&self.deployment)?);
        if let Some(name) = self.own_container(&plan.name).await? {
            inherited::remove(engine, &name).await?;
        }
        inherited::remove_predecessor(engine, &self.container_name(&plan.name)?).await?;
        let used = Vec::from_iter(others.iter().flat_map(|other| volumes(other)));
        for volume in volumes(plan) {
            let name = names::volume(placement, &volume);
            let failed = || engine.failed(text!("удалить том {name}", "remove the volume {name}"));
            let found = unless_missing(engine.docker().inspect_volume(&name).await.map_err(failed()))?;
            if !used.contains(&volume) && found.is_some_and(|it| it.labels.get(names::OWNER) == Some(&placement.owner))
            {
                engine.docker().remove_volume(&name, None::<RemoveVolumeOptions>).await.map_err(failed())?;
            }
        }
        Ok(())
    }
}

impl Containers {
    fn container_name(&self, node: &str) -> Result<String, DeployError> {
        Ok(names::of_node(place_of(&self.deployment)?, &self.deployment.plan, node))
    }

    /// The name of the node's container, if it exists. One that belongs to somebody else is an error.
    async fn own_container(&self, node: &str) -> Result<Option<String>, DeployError> {
        let engine = self.engine().await?;
        let name = self.container_name(node)?;
        let Some(found) = unless_missing(engine.container(&name).inspect().await)? else { return Ok(None) };
        let labels = found.config.and_then(|config| config.labels).unwrap_or_default();
        create::own(text!("контейнер", "container"), &name, place_of(&self.deployment)?, &labels)?;
        Ok(Some(name))
    }
}

fn volumes(plan: &NodePlan) -> Vec<String> {
    plan.container.iter().flat_map(|container| &container.volumes).map(|(name, _)| name.clone()).collect()
}

fn unless_missing<T>(answer: Result<T, EngineError>) -> Result<Option<T>, EngineError> {
    match answer {
        Err(error) if error.is_missing() => Ok(None),
        answer => answer.map(Some),
    }
}
