//! Selects the node of a student's project for control questions: the first PostgreSQL node whose image the project
//! builds.

use std::collections::HashMap;
use std::path::{Path, PathBuf};

use crate::trial::Subject;
use crate::{Deployment, Placement};
use labrun_compose::project::{Project, Reach, Service};
use labrun_lab::model::Text;
use labrun_lab::text;
use labrun_topology as topology;

/// How the image is built.
#[derive(Debug, PartialEq, Eq)]
pub struct Build {
    /// The folder of the build context.
    pub dir: PathBuf,
    /// The build arguments.
    pub args: HashMap<String, String>,
}

/// Returns the node and how its image is built, or the reason why there is none.
pub fn of(deployment: &Deployment) -> Result<(Subject, Build), Text> {
    let folder = match &deployment.placement {
        Placement::Attached(placement) => placement.folder.clone().ok_or_else(no_folder)?,
        _ => return Err(elsewhere()),
    };
    let project = Project::read(&deployment.plan.project);
    let is_database = |name: &str| {
        let node = deployment.node(name);
        node.is_some_and(|node| matches!(node.service, topology::Service::Postgres { .. }))
    };
    let mut built = project.services.iter().filter(|service| service.build.is_some() && is_database(&service.name));
    let service = built.next().ok_or_else(nothing_built)?;
    let context = service.context.clone().unwrap_or_else(|| ".".to_owned());
    if context.contains("://") || context.starts_with('/') || context.split('/').any(|part| part == "..") {
        return Err(outside(&context));
    }
    let dir = folder.join(&context);
    // A symbolic link in the folder can point outside of it.
    if is_elsewhere(&dir, &folder) {
        return Err(outside(&context));
    }
    if let Some((name, _)) = service.build_args.iter().find(|(_, value)| value.contains('$')) {
        return Err(variable(name));
    }
    let inside = |path: &str| match context.as_str() {
        "." => path.to_owned(),
        context => path.strip_prefix(&format!("{context}/")).unwrap_or(path).to_owned(),
    };
    let subject = Subject {
        node: service.name.clone(),
        image: service.image.clone().unwrap_or_else(|| service.name.clone()),
        dockerfile: inside(service.dockerfile.as_deref().unwrap_or("Dockerfile")),
        config: config(&project, service).map(|(path, target)| (inside(&path), target)),
        always_built: service.pull_policy.as_deref() == Some("build"),
    };
    let args = service.build_args.iter().map(|(name, value)| (name.clone(), value.clone())).collect();
    Ok((subject, Build { dir, args }))
}

fn is_elsewhere(dir: &Path, folder: &Path) -> bool {
    match (dir.canonicalize(), folder.canonicalize()) {
        (Ok(dir), Ok(folder)) => !dir.starts_with(folder),
        // A missing file is reported when it is read.
        _ => false,
    }
}

/// The configuration file in the image: the one in the service's command, or the first one.
fn config(project: &Project, service: &Service) -> Option<(String, String)> {
    let copied = project.files.iter().filter(|file| {
        file.patroni.is_some() && file.reaches == Reach::Copied && file.services.contains(&service.name)
    });
    let copied: Vec<_> = copied.filter_map(|file| Some((file.path.clone(), file.target.clone()?))).collect();
    let named = copied.iter().find(|(_, target)| service.command.contains(target));
    named.or(copied.first()).cloned()
}

/// The cluster does not run in containers.
pub fn elsewhere() -> Text {
    text!("кластер работает не в контейнерах", "the cluster does not run in containers")
}

fn no_folder() -> Text {
    text!(
        "папка проекта не найдена, поэтому копию сделать нельзя",
        "the project's folder was not found, so it cannot be copied"
    )
}

fn nothing_built() -> Text {
    text!("проект не собирает образ с PostgreSQL", "the project does not build an image with PostgreSQL")
}

fn outside(context: &str) -> Text {
    text!(
        "образ собирается из {context}, а эта папка находится вне проекта",
        "the image is built from {context}, which is outside the project's folder"
    )
}

fn variable(name: &str) -> Text {
    text!(
        "аргумент сборки {name} задан переменной, значение которой неизвестно",
        "the build argument {name} comes from a variable with an unknown value"
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_link_cannot_point_outside_the_folder() {
        let (folder, other) = (tempfile::tempdir().unwrap(), tempfile::tempdir().unwrap());
        std::fs::create_dir(folder.path().join("inside")).unwrap();
        std::os::unix::fs::symlink("inside", folder.path().join("near")).unwrap();
        std::os::unix::fs::symlink(other.path(), folder.path().join("far")).unwrap();
        let found = |name: &str| is_elsewhere(&folder.path().join(name), folder.path());
        assert_eq!(["inside", ".", "near", "far", "none"].map(found), [false, false, false, true, false]);
    }
}
