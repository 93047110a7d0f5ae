//! Removes all objects of a deployment from the engine. They are found by their label.

use labrun_lab::{localized, text};
use std::time::Duration;

use bollard::query_parameters::{
    ListContainersOptionsBuilder, ListImagesOptionsBuilder, ListNetworksOptionsBuilder, ListVolumesOptionsBuilder,
    RemoveImageOptionsBuilder, RemoveVolumeOptions,
};

use super::{inherited, names};
use crate::{DeployError, Progress};
use labrun_engine::{Engine, EngineError};
use labrun_operation::wait::{Answer, Unmet, until};

/// The time limit for removing the objects.
const GONE_LIMIT: Duration = Duration::from_secs(60);

/// An owner's objects in the engine: the id and name of each.
#[derive(Debug, Default, PartialEq, Eq)]
pub struct Found {
    containers: Vec<(String, String)>,
    networks: Vec<(String, String)>,
    volumes: Vec<String>,
    images: Vec<(String, String)>,
}

impl Found {
    /// Whether there are no objects.
    pub fn is_empty(&self) -> bool {
        *self == Found::default()
    }

    /// Lists all objects as text.
    fn names(&self) -> Vec<String> {
        let named = |kind: &str, name: &str| format!("{kind} {name}");
        let containers = self.containers.iter().map(|(_, name)| named("container", name));
        let networks = self.networks.iter().map(|(_, name)| named("network", name));
        let volumes = self.volumes.iter().map(|name| named("volume", name));
        let images = self.images.iter().map(|(_, name)| named("image", name));
        containers.chain(networks).chain(volumes).chain(images).collect()
    }
}

/// Finds the owner's objects.
pub async fn find(engine: &Engine, owner: &str, project: &str) -> Result<Found, EngineError> {
    let (docker, filters) = (engine.docker(), names::owned_by(owner));
    let options = ListContainersOptionsBuilder::new().all(true).filters(&filters).build();
    let containers = docker
        .list_containers(Some(options))
        .await
        .map_err(engine.failed(text!("получить список контейнеров", "list containers")))?;
    let options = ListNetworksOptionsBuilder::new().filters(&filters).build();
    let networks = docker
        .list_networks(Some(options))
        .await
        .map_err(engine.failed(text!("получить список сетей", "list networks")))?;
    let options = ListVolumesOptionsBuilder::new().filters(&filters).build();
    let volumes = docker
        .list_volumes(Some(options))
        .await
        .map_err(engine.failed(text!("получить список томов", "list volumes")))?;
    let options = ListImagesOptionsBuilder::new().filters(&filters).build();
    let images = docker
        .list_images(Some(options))
        .await
        .map_err(engine.failed(text!("получить список образов", "list images")))?;
    let first = |names: Option<Vec<String>>| {
        names.and_then(|names| names.into_iter().next()).unwrap_or_default().trim_start_matches('/').to_owned()
    };
    // Images that are built from one of ours inherit the label, so check the name as well.
    // Without the state file, it is not known whether the deployment has the copy of a project.
    let of_copy = names::of_copy(project, owner);
    let is_own_tag = |tag: &String| is_ours(tag, project) || is_ours(tag, &of_copy);
    let images = images.into_iter().filter(|image| image.repo_tags.iter().all(is_own_tag));
    let called = |id: &str, tags: &[String]| tags.first().map_or_else(|| short(id), |tag| bare(tag).to_owned());
    Ok(Found {
        containers: containers.into_iter().filter_map(|one| Some((one.id?, first(one.names)))).collect(),
        networks: networks.into_iter().filter_map(|one| Some((one.id?, one.name?))).collect(),
        volumes: volumes.volumes.unwrap_or_default().into_iter().map(|one| one.name).collect(),
        images: images.map(|image| (image.id.clone(), called(&image.id, &image.repo_tags))).collect(),
    })
}

fn is_ours(tag: &str, project: &str) -> bool {
    let below = bare(tag).strip_prefix(project);
    below.is_some_and(|rest| rest.starts_with('/')) || tag.starts_with("<none>")
}

/// Removes the registry that Podman adds to names without one.
fn bare(tag: &str) -> &str {
    ["docker.io/", "localhost/"].iter().find_map(|registry| tag.strip_prefix(registry)).unwrap_or(tag)
}

/// The beginning of an id, which is enough to identify an image.
fn short(id: &str) -> String {
    id.trim_start_matches("sha256:").chars().take(12).collect()
}

/// What a removal does with the images.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Images {
    /// They go with everything else.
    Removed,
    /// They stay as the cache of the next build.
    Kept,
}

async fn unwanted(engine: &Engine, owner: &str, project: &str, images: Images) -> Result<Found, EngineError> {
    let mut found = find(engine, owner, project).await?;
    if images == Images::Kept {
        found.images.clear();
    }
    Ok(found)
}

/// Removes the objects of the owner, checks that nothing is left, and returns a list of what was removed.
pub async fn remove(
    engine: &Engine,
    owner: &str,
    project: &str,
    images: Images,
    progress: &dyn Progress,
) -> Result<Vec<String>, DeployError> {
    let found = unwanted(engine, owner, project, images).await?;
    let removed = found.names();
    if !removed.is_empty() {
        progress.routine_stage(&localized!(
            "удаляются контейнеры, сети, тома и образы: {}",
            "removing {} containers, networks, volumes and images",
            removed.len()
        ));
    }
    let gone = until::<(), DeployError, _, _, _>(
        GONE_LIMIT,
        |left, _| progress.waiting(left),
        || async {
            let refused = match remove_once(engine, owner, project, images).await {
                Ok(refused) => refused,
                Err(error) => return Answer::Never(error.into()),
            };
            match unwanted(engine, owner, project, images).await {
                Ok(left) if left.is_empty() => Answer::Done(()),
                Ok(left) => {
                    let why = refused.map(|error| text!(" ({error})")).unwrap_or_default();
                    Answer::NotYet(text!("{}{why}", left.names().join(", ")))
                }
                Err(error) => Answer::Never(error.into()),
            }
        },
    );
    match gone.await {
        Ok(()) => Ok(removed),
        Err(Unmet::Never(error)) => Err(error),
        Err(Unmet::TimedOut { last, .. }) => Err(DeployError::Left {
            deployment: project.to_owned(),
            left: text!("в движке ещё есть {last}", "the engine still has {last}"),
        }),
    }
}

/// Tries to remove each object once. Objects that are in use or being removed can be removed at the next try. Returns
/// the last such error.
async fn remove_once(
    engine: &Engine,
    owner: &str,
    project: &str,
    images: Images,
) -> Result<Option<EngineError>, EngineError> {
    let docker = engine.docker();
    let found = unwanted(engine, owner, project, images).await?;
    let mut refused = None;
    let mut sort = |answer: Result<(), EngineError>| match answer {
        Err(error) if error.is_missing() => Ok(()),
        Err(error @ EngineError::Refused { .. }) => {
            refused = Some(error);
            Ok(())
        }
        other => other,
    };
    for (_, name) in &found.containers {
        sort(inherited::remove(engine, name).await)?;
    }
    for (id, name) in &found.networks {
        sort(
            docker
                .remove_network(id)
                .await
                .map_err(engine.failed(text!("удалить сеть {name}", "remove the network {name}"))),
        )?;
    }
    for name in &found.volumes {
        let answer = docker.remove_volume(name, None::<RemoveVolumeOptions>).await;
        sort(answer.map_err(engine.failed(text!("удалить том {name}", "remove the volume {name}"))))?;
    }
    for (id, name) in &found.images {
        let options = RemoveImageOptionsBuilder::new().force(true).noprune(false).build();
        let answer = docker.remove_image(id, Some(options), None).await;
        sort(answer.map(|_| ()).map_err(engine.failed(text!("удалить образ {name}", "remove the image {name}"))))?;
    }
    Ok(refused)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn images_are_recognized_with_podmans_registry_prefix() {
        for ours in ["lab/x:latest", "docker.io/lab/x:latest", "localhost/lab/x:1", "<none>:<none>"] {
            assert!(is_ours(ours, "lab"), "{ours}");
        }
        for theirs in ["lab2/x:1", "mine:1", "docker.io/library/lab:1", "quay.io/lab/x:1", "lab:1"] {
            assert!(!is_ours(theirs, "lab"), "{theirs}");
        }
        assert_eq!(bare("docker.io/lab/x:latest"), "lab/x:latest");
    }
}
