//! The plan for the docker backend.

use serde_json::Value;

use super::{ConfigFile, ContainerPlan, ImagePlan};
use crate::lab::kinds::Container;

/// Plans a node's files and its container. What its image needs is added to `images`.
pub fn plan(container: Container, images: &mut Vec<ImagePlan>) -> (Vec<ConfigFile>, ContainerPlan) {
    let mut files = Vec::new();
    if let Some(build) = container.build {
        files.clone_from(&build.files);
        match images.iter_mut().find(|image| image.name == container.image) {
            Some(image) => image.files.extend(build.files),
            None => {
                let dockerfile = ConfigFile { path: "Dockerfile".to_owned(), ..build.dockerfile };
                let files = std::iter::once(dockerfile).chain(build.files).collect();
                images.push(ImagePlan {
                    name: container.image.clone(),
                    base: build.base,
                    agent: build.agent,
                    files,
                    folder: build.folder,
                    large_files: Vec::new(),
                });
            }
        }
    }
    let text = |value: &Value| value.as_str().map_or_else(|| value.to_string(), str::to_owned);
    let plan = ContainerPlan {
        image: container.image,
        environment: container.environment.iter().map(|(name, value)| format!("{name}={}", text(value))).collect(),
        volumes: container.volumes,
        files: container.mounts.iter().map(|(file, at)| (file.path.clone(), at.clone())).collect(),
        agent: container.agent,
        command: container.command,
        health: container.health,
        entrypoint: container.entrypoint,
        working_dir: container.working_dir,
        user: container.user,
        init: container.init,
        aliases: Vec::new(),
    };
    files.extend(container.mounts.into_iter().map(|(file, _)| file));
    (files, plan)
}
