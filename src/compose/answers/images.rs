//! The images that a project builds, and the services that run each of them.

use serde::Serialize;

use super::is_stored;
use crate::project::{FilePosition, Project, Service};
use crate::topology::ConfigFile;

/// An image that Compose builds.
#[derive(Debug, Clone, Serialize)]
pub struct BuiltImage {
    /// Its name; `None` if its service has no `image`, so that Compose chooses one.
    pub name: Option<String>,
    /// The services that build it.
    pub builds: Vec<Build>,
    /// The services that run it, with or without `build`.
    pub services: Vec<String>,
    /// Its Dockerfile, if that is a file of the project and all builds have the same one.
    pub dockerfile: Option<String>,
    /// Whether `pull_policy: build` makes every `up` build it.
    pub is_always_built: bool,
}

/// The `build` of a service.
#[derive(Debug, Clone, Serialize)]
pub struct Build {
    /// The service.
    pub service: String,
    /// The location of `build`.
    pub at: FilePosition,
}

pub(super) fn built(project: &Project, files: &[ConfigFile]) -> Vec<BuiltImage> {
    let mut images: Vec<BuiltImage> = Vec::new();
    for service in project.services.iter().filter(|service| service.build.is_some()) {
        if images.iter().any(|image| image.services.contains(&service.name)) {
            continue;
        }

        let users: Vec<_> = with_same_image(project, service).collect();
        let builders: Vec<_> = users.iter().filter(|user| user.build.is_some()).collect();
        let has_one_dockerfile = builders.iter().all(|other| other.dockerfile == service.dockerfile);
        images.push(BuiltImage {
            name: service.image.clone(),
            builds: users.iter().filter_map(|user| build_of(user)).collect(),
            services: users.iter().map(|user| user.name.clone()).collect(),
            dockerfile: service.dockerfile.clone().filter(|path| has_one_dockerfile && is_stored(path, files)),
            is_always_built: builders.iter().any(|other| other.pull_policy.as_deref() == Some("build")),
        });
    }
    images
}

/// The service whose `build` makes the image that this one runs. `None` if there is none, or if different builds write
/// the same name, because then the one that ends last decides.
pub(super) fn builder<'p>(project: &'p Project, service: &'p Service) -> Option<&'p Service> {
    let mut builders = with_same_image(project, service).filter(|other| other.build.is_some());
    let first = builders.next()?;
    if builders.any(|other| !is_built_alike(first, other)) {
        return None;
    }
    Some(first)
}

fn build_of(service: &Service) -> Option<Build> {
    Some(Build { service: service.name.clone(), at: service.build.clone()? })
}

/// This service, and the others with its `image`.
fn with_same_image<'p>(project: &'p Project, service: &'p Service) -> impl Iterator<Item = &'p Service> {
    let name = image_name(service);
    let services = project.services.iter();
    services.filter(move |other| other.name == service.name || (name.is_some() && image_name(other) == name))
}

fn image_name(service: &Service) -> Option<&str> {
    let name = service.image.as_deref()?;
    Some(name.strip_suffix(":latest").unwrap_or(name))
}

fn is_built_alike(one: &Service, other: &Service) -> bool {
    one.dockerfile == other.dockerfile
        && one.context == other.context
        && one.build_target == other.build_target
        && one.build_args == other.build_args
}
