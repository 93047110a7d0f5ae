//! Runs a trial in a container engine.

mod folder;

use std::collections::HashMap;
use std::path::PathBuf;
use std::time::Duration;

use async_trait::async_trait;
use bollard::models::{ContainerCreateBody, HostConfig, ImageInspect};
use bollard::query_parameters::{
    CreateContainerOptionsBuilder, RemoveContainerOptionsBuilder, RestartContainerOptionsBuilder,
};

pub use folder::Folder;

use super::{build, names, remains};
use crate::trial::{Steps, Subject, Trial, TrialContainer};
use crate::{DeployError, Progress};
use labrun_engine::{Engine, EngineError};
use labrun_lab::text;
use labrun_operation::file_error::FileAct;
use labrun_topology::ImagePlan;

/// The time limit for a build. Normally its layers are cached.
const BUILD_LIMIT: Duration = Duration::from_secs(120);
/// The suffix of the owner label for objects of a trial.
const MARK: &str = "#tried";

/// The source of the image.
#[derive(Debug)]
pub enum Origin {
    /// An image that labrun builds.
    Plan {
        /// The image.
        image: ImagePlan,
        /// Its base image.
        base: Box<ImageInspect>,
        /// labrun-agent, if the image contains it.
        agent: Option<PathBuf>,
    },
    /// The folder of a student's project.
    Folder {
        /// The folder.
        folder: Folder,
        /// The build arguments.
        args: HashMap<String, String>,
    },
}

/// A trial in an engine.
#[derive(Debug)]
pub struct InEngine {
    engine: Engine,
    /// The unique name of the trial's project.
    project: String,
    owner: String,
    subject: Subject,
    origin: Origin,
    /// The lines to append to files: (file, line).
    edits: Vec<(String, String)>,
}

impl InEngine {
    /// Creates a trial for the deployment `name` with the owner label `owner`. Leftovers of an interrupted trial are
    /// removed first.
    pub async fn new(
        engine: &Engine,
        owner: &str,
        name: &str,
        subject: Subject,
        origin: Origin,
    ) -> Result<InEngine, DeployError> {
        let (owner, project) = (format!("{owner}{MARK}"), project_of(name));
        let trial = InEngine { engine: engine.clone(), project, owner, subject, origin, edits: Vec::new() };
        trial.remove().await?;
        Ok(trial)
    }

    fn container(&self) -> String {
        format!("{}-{}", self.project, self.subject.node)
    }

    /// The image's name without registry and tag.
    fn image(&self) -> String {
        let last = self.subject.image.rsplit('/').next().unwrap_or_default();
        let last = last.split([':', '@']).next().filter(|name| !name.is_empty()).unwrap_or("image");
        format!("{}/{}:latest", self.project, last.to_lowercase())
    }

    /// Use only one label, because each label adds a build step.
    fn labels(&self) -> names::Labels {
        HashMap::from([(names::OWNER.to_owned(), self.owner.clone())])
    }

    /// The build context with the edits, and the build arguments.
    async fn context(&self) -> Result<(Vec<u8>, HashMap<String, String>), DeployError> {
        match &self.origin {
            Origin::Folder { folder, args } => {
                let mut folder = folder.clone();
                for (file, line) in &self.edits {
                    folder.append(file, line);
                }
                let packed = folder.pack().map_err(DeployError::io(FileAct::Pack, &self.subject.dockerfile))?;
                Ok((packed, args.clone()))
            }
            Origin::Plan { image, base, agent } => {
                let mut image = image.clone();
                for (name, line) in &self.edits {
                    let edited = image.files.iter_mut().filter(|file| file.path == *name);
                    edited.for_each(|file| file.content.push_str(&format!("\n{line}\n")));
                }
                build::pack(&self.engine, &image, base, agent.as_deref()).await
            }
        }
    }

    /// Run no service, so that a restart is fast, and use no network.
    fn body(&self) -> ContainerCreateBody {
        ContainerCreateBody {
            image: Some(self.image()),
            entrypoint: Some(vec!["sleep".to_owned(), "86400".to_owned()]),
            labels: Some(self.labels()),
            host_config: Some(HostConfig { network_mode: Some("none".to_owned()), ..Default::default() }),
            ..Default::default()
        }
    }
}

/// The project name of a deployment's trials.
fn project_of(name: &str) -> String {
    format!("{name}-tried")
}

/// Removes the leftovers of an interrupted trial of the deployment `name` with the owner label `owner`.
pub async fn leftovers(
    engine: &Engine,
    owner: &str,
    name: &str,
    progress: &dyn Progress,
) -> Result<Vec<String>, DeployError> {
    remains::remove(engine, &format!("{owner}{MARK}"), &project_of(name), remains::Images::Removed, progress).await
}

#[async_trait]
impl Trial for InEngine {
    fn subject(&self) -> &Subject {
        &self.subject
    }

    fn edit(&mut self, file: &str, line: &str) -> Result<(), DeployError> {
        let there = match &self.origin {
            Origin::Folder { folder, .. } => folder.holds(file),
            Origin::Plan { image, .. } => image.files.iter().any(|there| there.path == file),
        };
        let missing = || {
            DeployError::process(
                text!("изменить копию файла {file}", "edit the copy of {file}"),
                text!("в проекте нет такого файла", "the project has no such file"),
            )
        };
        there.then(|| self.edits.push((file.to_owned(), line.to_owned()))).ok_or_else(missing)
    }

    fn revert_edits(&mut self) {
        self.edits.clear();
    }

    async fn build(&self) -> Result<Steps, DeployError> {
        let (context, args) = self.context().await?;
        let agent = match &self.origin {
            Origin::Folder { .. } => None,
            Origin::Plan { agent, .. } => agent.as_deref(),
        };
        let tag = self.image();
        let recipe = build::Recipe {
            tag: &tag,
            dockerfile: &self.subject.dockerfile,
            labels: self.labels(),
            args,
            context,
            agent,
        };
        let late = || {
            DeployError::process(
                text!("собрать {tag}", "build {tag}"),
                text!("это длится дольше {} с", "it takes more than {} s", BUILD_LIMIT.as_secs()),
            )
        };
        tokio::time::timeout(BUILD_LIMIT, build::run(&self.engine, recipe, &mut |_| {})).await.map_err(|_| late())?
    }

    async fn renew(&self) -> Result<(), DeployError> {
        let (docker, name) = (self.engine.docker(), self.container());
        let options = RemoveContainerOptionsBuilder::new().force(true).v(true).build();
        let removed = docker.remove_container(&name, Some(options)).await;
        match removed.map_err(self.engine.failed(text!("удалить {name}", "remove {name}"))) {
            Err(error) if !error.is_missing() => return Err(error.into()),
            _ => {}
        }
        let options = CreateContainerOptionsBuilder::new().name(&name).build();
        let made = docker.create_container(Some(options), self.body()).await;
        made.map_err(self.engine.failed(text!("создать контейнер {name}", "create the container {name}")))?;
        Ok(self.engine.container(&name).start().await?)
    }

    async fn restart(&self) -> Result<(), DeployError> {
        let name = self.container();
        // `sleep` as the first process ignores SIGTERM, so do not wait for it.
        let options = RestartContainerOptionsBuilder::new().t(0).build();
        let restarted = self.engine.docker().restart_container(&name, Some(options)).await;
        Ok(restarted.map_err(self.engine.failed(text!("перезапустить {name}", "restart {name}")))?)
    }

    async fn look(&self) -> Result<TrialContainer, DeployError> {
        let name = self.container();
        let container = self.engine.container(&name);
        let seen = container.inspect().await?;
        let config = match &self.subject.config {
            Some((_, path)) => Some(container.file(path).await.ok_or_else(|| EngineError::Refused {
                what: text!("прочитать {path} в {name}", "read {path} in {name}"),
                status: 404,
                why: text!("такого текстового файла нет", "there is no such text file"),
            })?),
            None => None,
        };
        Ok(TrialContainer {
            container: seen.id.unwrap_or_default(),
            image: seen.image.unwrap_or_default(),
            config,
            environment: seen.config.and_then(|config| config.env).unwrap_or_default(),
        })
    }

    async fn remove(&self) -> Result<Vec<String>, DeployError> {
        remains::remove(&self.engine, &self.owner, &self.project, remains::Images::Removed, &Unheard).await
    }
}

/// Ignores progress.
struct Unheard;

impl Progress for Unheard {
    fn stage(&self, _: &str) {}
    fn waiting(&self, _: &str) {}
}
