//! The containers, networks and volumes of a compose project, which Compose marks with labels.

use std::collections::HashMap;

use bollard::query_parameters::{
    ListContainersOptionsBuilder, ListNetworksOptionsBuilder, ListVolumesOptionsBuilder, RemoveContainerOptionsBuilder,
    RemoveVolumeOptionsBuilder,
};
use labrun_locale::text;

use crate::{Engine, EngineError};

/// The label with the name of the project.
pub const PROJECT: &str = "com.docker.compose.project";
/// The label with the name of a container's service.
pub const SERVICE: &str = "com.docker.compose.service";
/// The label of a service that stands for a further container of the named one.
pub const REPLICA_OF: &str = "org.labrun.replica-of";

/// A compose project in an engine.
#[derive(Debug, Clone, Copy)]
pub struct Project<'e> {
    /// The engine.
    pub engine: &'e Engine,
    /// Its name.
    pub name: &'e str,
}

impl Engine {
    /// The project with this name, which need not exist.
    pub fn project<'e>(&'e self, name: &'e str) -> Project<'e> {
        Project { engine: self, name }
    }
}

impl Project<'_> {
    fn filters(&self) -> HashMap<&'static str, Vec<String>> {
        HashMap::from([("label", vec![format!("{PROJECT}={}", self.name)])])
    }

    /// The id and the service of each container. The service is empty if Compose has not created the container.
    pub async fn containers(&self) -> Result<Vec<(String, String)>, EngineError> {
        let options = ListContainersOptionsBuilder::new().all(true).filters(&self.filters()).build();
        let listed = self.engine.docker.list_containers(Some(options)).await;
        let listed = listed.map_err(self.engine.failed(text!("получить список контейнеров", "list containers")))?;
        Ok(listed
            .into_iter()
            .filter_map(|one| Some((one.id?, one.labels?.remove(SERVICE).unwrap_or_default())))
            .collect())
    }

    /// The ids of its networks.
    pub async fn networks(&self) -> Result<Vec<String>, EngineError> {
        let options = ListNetworksOptionsBuilder::new().filters(&self.filters()).build();
        let networks = self.engine.docker.list_networks(Some(options)).await.map_err(self.engine.failed("networks"))?;
        Ok(networks.into_iter().filter_map(|network| network.id).collect())
    }

    /// Removes its containers, networks and volumes.
    pub async fn remove(&self) -> Result<(), EngineError> {
        let (engine, docker) = (self.engine, &self.engine.docker);
        let removals = self.containers().await?.into_iter().map(|(id, _)| async move {
            let options = RemoveContainerOptionsBuilder::new().force(true).v(true).build();
            ignore_missing(docker.remove_container(&id, Some(options)).await.map_err(engine.failed(id.as_str())))
        });
        futures_util::future::join_all(removals).await.into_iter().collect::<Result<(), _>>()?;
        for id in self.networks().await? {
            ignore_missing(docker.remove_network(&id).await.map_err(engine.failed(id.as_str())))?;
        }
        let options = ListVolumesOptionsBuilder::new().filters(&self.filters()).build();
        let volumes = docker.list_volumes(Some(options)).await.map_err(engine.failed("volumes"))?;
        for volume in volumes.volumes.unwrap_or_default() {
            let options = RemoveVolumeOptionsBuilder::new().force(true).build();
            ignore_missing(
                docker.remove_volume(&volume.name, Some(options)).await.map_err(engine.failed(volume.name.as_str())),
            )?;
        }
        Ok(())
    }
}

fn ignore_missing(removed: Result<(), EngineError>) -> Result<(), EngineError> {
    match removed {
        Err(error) if error.is_missing() => Ok(()),
        other => other,
    }
}
