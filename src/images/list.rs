//! Lists the replacements and their state.

use bollard::models::ImageInspect;
use bollard::query_parameters::InspectImageOptions;
use serde::Serialize;

use super::host::Host;
use super::recipe::base_digest;
use super::{BASE, ImageError, Names, RECIPE, STAND_IN, STAND_INS};
use labrun_engine::{Engine, EngineError};
use labrun_lab::text;

/// The image that the engine has under a name.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Known {
    /// None.
    Missing,
    /// An image that labrun built for this name.
    Ours {
        /// Its id.
        id: String,
        /// The digest of its sources.
        recipe: String,
        /// Its size in bytes, including shared layers.
        size: u64,
    },
    /// Another image.
    Foreign,
}

impl Known {
    /// Whether labrun built it from the sources with this digest.
    pub fn is(&self, digest: &str) -> bool {
        matches!(self, Known::Ours { recipe, .. } if recipe == digest)
    }
}

/// Looks up the image that the engine has under this name.
pub async fn known(engine: &Engine, names: &Names, image: &str) -> Result<Known, EngineError> {
    match engine.docker().inspect_image(&names.of(image), None::<InspectImageOptions>).await {
        Ok(found) => Ok(meant(image, &found)),
        Err(bollard::errors::Error::DockerResponseServerError { status_code: 404, .. }) => Ok(Known::Missing),
        Err(error) => {
            Err(engine.failed(text!("проверить образ {image}", "inspect the image {image}"))(error))
        }
    }
}

/// Compare the label's value, because images that are built from a replacement inherit the label.
fn meant(image: &str, found: &ImageInspect) -> Known {
    let labels = found.config.as_ref().and_then(|config| config.labels.as_ref());
    let label = |name: &str| labels.and_then(|labels| labels.get(name));
    match (label(STAND_IN), label(RECIPE), &found.id) {
        (Some(name), Some(recipe), Some(id)) if name == image => {
            let size = found.size.and_then(|size| u64::try_from(size).ok()).unwrap_or(0);
            Known::Ours { id: id.clone(), recipe: recipe.clone(), size }
        }
        _ => Known::Foreign,
    }
}

/// The state of an image.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
#[serde(rename_all = "snake_case")]
pub enum State {
    /// Built by labrun from the current sources.
    UpToDate,
    /// Built by labrun from other sources.
    Outdated,
    /// Not built by labrun, for example the official image.
    Foreign,
    /// It does not exist.
    Missing,
}

/// A name and its image.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct Listed {
    /// The name.
    pub image: String,
    /// The contents of the replacement.
    pub inside: &'static str,
    /// Its state.
    pub state: State,
    /// Its id, if labrun built it.
    pub id: Option<String>,
    /// Its size in bytes, if labrun built it.
    pub size: Option<u64>,
}

/// Lists the base and all names that labrun has a replacement for.
pub async fn list(engine: &Engine, names: &Names) -> Result<Vec<Listed>, ImageError> {
    let base = base_digest(&Host::this().gather()?);
    let images = STAND_INS.iter().map(|one| (one.image, one.inside, one.digest(&base)));
    let images: Vec<_> = std::iter::once((BASE, "Debian 12", base.clone())).chain(images).collect();
    let mut listed = Vec::new();
    for (image, inside, digest) in images {
        let there = known(engine, names, image).await?;
        let state = match &there {
            Known::Missing => State::Missing,
            Known::Foreign => State::Foreign,
            Known::Ours { recipe, .. } if *recipe == digest => State::UpToDate,
            Known::Ours { .. } => State::Outdated,
        };
        let (id, size) = match there {
            Known::Ours { id, size, .. } => (Some(id), Some(size)),
            _ => (None, None),
        };
        listed.push(Listed { image: names.of(image), inside, state, id, size });
    }
    Ok(listed)
}

#[cfg(test)]
mod tests {
    use std::collections::HashMap;

    use bollard::models::ImageConfig;

    use super::*;

    fn image(labels: &[(&str, &str)]) -> ImageInspect {
        let labels =
            labels.iter().map(|(name, value)| ((*name).to_owned(), (*value).to_owned())).collect::<HashMap<_, _>>();
        let config = ImageConfig { labels: Some(labels), ..Default::default() };
        ImageInspect { id: Some("sha256:1".into()), size: Some(7), config: Some(config), ..Default::default() }
    }

    #[test]
    fn an_image_counts_as_a_replacement_only_under_its_own_name() {
        let ours = image(&[(STAND_IN, "postgres:15"), (RECIPE, "d")]);
        assert!(meant("postgres:15", &ours).is("d"));
        assert!(!meant("postgres:15", &ours).is("e"));
        assert_eq!(meant("my-postgres-patroni", &ours), Known::Foreign);
        assert_eq!(meant("postgres:15", &image(&[])), Known::Foreign);
        assert_eq!(meant("postgres:15", &ImageInspect::default()), Known::Foreign);
    }
}
