//! Provides the images: pulls base images, and builds the others from the lab's Dockerfiles.

use labrun_lab::{localized, text};
use std::path::Path;

use bollard::models::ImageInspect;
use bollard::query_parameters::{CreateImageOptionsBuilder, InspectImageOptions};
use futures_util::StreamExt;
use sha2::{Digest, Sha256};

use super::build::{self, Recipe};
use super::{DockerError, context, names};
use crate::{DeployError, DockerPlacement, Progress};
use labrun_engine::error::reason;
use labrun_engine::{Engine, EngineError};
use labrun_images::{STAND_INS, name_in_engine};
use labrun_lab::model::AgentKind;
use labrun_topology::{ImagePlan, Plan};

/// Pulls or builds every image that the plan needs.
pub async fn ensure(
    engine: &Engine,
    placement: &DockerPlacement,
    plan: &Plan,
    agent: Option<&Path>,
    progress: &dyn Progress,
) -> Result<(), DeployError> {
    for image in super::base_images(plan) {
        fetch(engine, image, progress).await?;
    }
    for image in &plan.images {
        build(engine, placement, image, agent, progress).await?;
    }
    Ok(())
}

/// The id of an image, or `None` if it does not exist.
pub async fn id(engine: &Engine, image: &str) -> Result<Option<String>, EngineError> {
    match engine
        .docker()
        .inspect_image(&name_in_engine(engine, image).await?, None::<InspectImageOptions>)
        .await
        .map_err(engine.failed(text!("проверить образ {image}", "inspect the image {image}")))
    {
        Ok(found) => Ok(found.id),
        Err(error) if error.is_missing() => Ok(None),
        Err(error) => Err(error),
    }
}

/// The image on which another is built. The name is empty if only the Dockerfile knows it.
pub async fn inspect_base(engine: &Engine, image: &str) -> Result<ImageInspect, EngineError> {
    if image.is_empty() {
        return Ok(ImageInspect::default());
    }
    let found = engine.docker().inspect_image(&name_in_engine(engine, image).await?, None::<InspectImageOptions>).await;
    found.map_err(engine.failed(text!("проверить образ {image}", "inspect the image {image}")))
}

/// Pulls an image, unless it already exists.
pub async fn fetch(engine: &Engine, image: &str, progress: &dyn Progress) -> Result<(), DeployError> {
    if id(engine, image).await?.is_some() {
        return Ok(());
    }
    let stand_in = STAND_INS.iter().any(|one| one.image == image);
    let image = &name_in_engine(engine, image).await?;
    progress.stage(&localized!("скачивается {image}", "pulling {image}"));
    let options = CreateImageOptionsBuilder::new().from_image(&with_tag(image)).build();
    let mut stream = engine.docker().create_image(Some(options), None, None);
    while let Some(piece) = stream.next().await {
        match piece {
            Ok(info) => progress.waiting(&info.status.unwrap_or_default()),
            Err(error) => {
                let why = reason(&error);
                return Err(match engine.failed(text!("скачать {image}", "pull {image}"))(error) {
                    EngineError::Refused { .. } => {
                        DockerError::NoImage { image: image.to_owned(), why, stand_in }.into()
                    }
                    other => other.into(),
                });
            }
        }
    }
    Ok(())
}

/// Without a tag, the engine would pull all tags.
fn with_tag(image: &str) -> String {
    let last = image.rsplit('/').next().unwrap_or(image);
    if last.contains([':', '@']) { image.to_owned() } else { format!("{image}:latest") }
}

/// Builds an image, unless it already exists and was built from the same sources.
async fn build(
    engine: &Engine,
    placement: &DockerPlacement,
    image: &ImagePlan,
    agent: Option<&Path>,
    progress: &dyn Progress,
) -> Result<(), DeployError> {
    let tag = names::image(placement, &image.name);
    let agent = agent.filter(|_| image.agent == Some(AgentKind::Labrun));
    let base = inspect_base(engine, &image.base).await?;
    let (context, args) = context::pack(engine, image, &base, agent).await?;
    let recipe = digest(&[base.id.unwrap_or_default().as_bytes(), &context]);
    if is_from(engine, &tag, placement, &recipe).await? {
        return Ok(());
    }
    progress.stage(&localized!("собирается {tag} на основе {}", "building {tag} on {}", image.base));
    let labels = names::image_labels(placement, &recipe);
    let recipe = Recipe { tag: &tag, dockerfile: "Dockerfile", labels, args, context, agent };
    build::run(engine, recipe, &mut |line| progress.waiting(line)).await?;
    Ok(())
}

/// Whether the image with this name belongs to the deployment and was built from the sources with this digest.
async fn is_from(engine: &Engine, tag: &str, placement: &DockerPlacement, recipe: &str) -> Result<bool, EngineError> {
    let found = engine
        .docker()
        .inspect_image(tag, None::<InspectImageOptions>)
        .await
        .map_err(engine.failed(text!("проверить образ {tag}", "inspect the image {tag}")));
    let labels = match found {
        Ok(found) => found.config.and_then(|config| config.labels).unwrap_or_default(),
        Err(error) if error.is_missing() => return Ok(false),
        Err(error) => return Err(error),
    };
    let is = |name: &str, value: &str| labels.get(name).is_some_and(|there| there == value);
    Ok(is(names::OWNER, &placement.owner) && is(names::RECIPE, recipe))
}

/// The digest of a list of sources.
pub fn digest(parts: &[&[u8]]) -> String {
    let mut hash = Sha256::new();
    for part in parts {
        hash.update((part.len() as u64).to_le_bytes());
        hash.update(part);
    }
    hash.finalize().iter().map(|byte| format!("{byte:02x}")).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_image_without_a_tag_means_its_latest() {
        for (image, meant) in
            [("x", "x:latest"), ("h:5/x", "h:5/x:latest"), ("x:1", "x:1"), ("x@sha256:a", "x@sha256:a")]
        {
            assert_eq!(with_tag(image), meant);
        }
    }
}
