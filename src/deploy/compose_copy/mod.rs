//! The copy of the user's own compose project, in which the lab's cluster replaces PostgreSQL (`topology.compose`).
//!
//! Compose resolves the project, and builds and starts the copy. Its containers have the names, the addresses and the label of the
//! deployment's nodes, so the backend controls and removes them like its own.
//!
//! | file | job |
//! | --- | --- |
//! | `program.rs`, `resolved.rs` | runs Compose, and reads the project as Compose has resolved it |
//! | `members.rs` | which service becomes which node |
//! | `file.rs`, `mounts.rs` | the compose file of the copy |
//! | `creation.rs` | the variant of that file which only creates the containers |
//! | `upload.rs` | copies the mounted files of the project into its containers |
//! | `database.rs` | starts the project's server once, and hands its data and settings to the agents |
//! | `services.rs` | waits until the other services have started |
//! | `new_lab.rs` | the lab that `labrun init` writes for a project |

pub mod creation;
mod database;
mod file;
mod members;
mod mounts;
mod new_lab;
pub mod process;
mod program;
mod resolved;
mod services;
#[cfg(test)]
mod tests;
mod upload;

use std::path::{Path, PathBuf};

use labrun_engine::Engine;
use labrun_lab::{localized, text};
use labrun_topology::{ComposePlan, ConfigFile};
use serde_json::Value;

pub use crate::error::ProjectError;
pub use new_lab::{NewLab, new_lab};

use crate::backends::containers::{self, Resolver, names};
use crate::backends::local::node::write_files;
use crate::shield::{Allowed, Filters};
use crate::{DeployError, Deployment, DockerPlacement, Progress};
use file::{CopyFile, Sources};
use members::{Member, Role};
use program::Compose;
use resolved::Project;

/// The compose file of the copy, in the deployment's folder. It has the project's secrets.
const FILE: &str = "project/compose.json";

/// The services' `/etc/resolv.conf`, in the same folder.
const RESOLVER_FILE: &str = "project/resolv.conf";

/// A copy that is planned.
pub(crate) struct ProjectCopy {
    plan: ComposePlan,
    project: Project,
    members: Vec<Member>,
    compose: Compose,
    engine: Engine,
    placement: DockerPlacement,
}

impl ProjectCopy {
    /// Reads the project of a new deployment, and adds its services as nodes. Nothing is created yet.
    pub async fn add_to(deployment: &mut Deployment, is_for_one_run: bool) -> Result<Option<ProjectCopy>, DeployError> {
        let Some(plan) = &mut deployment.plan.compose else { return Ok(None) };
        plan.is_for_one_run = is_for_one_run;
        let plan = plan.clone();

        let placement = containers::place_of(deployment)?.clone();
        let engine = Engine::connect(&placement.engine).await?;
        if !containers::networks_are_here(&engine).await? {
            return Err(ProjectError::OutOfReach.into());
        }

        let compose = Compose::find().await?;
        let mut project = compose.resolve(&plan.files).await?;
        for image in project.images_to_pull() {
            *image = labrun_images::name_in_engine(&engine, image).await?;
        }

        let members = members::assign(&project, &plan, &deployment.plan, placement.block)?;
        members::add_to_plan(&members, &project, &plan, &mut deployment.plan);
        deployment.nodes = containers::nodes(&engine, &placement, &deployment.plan, None).await?;
        Ok(Some(ProjectCopy { plan, project, members, compose, engine, placement }))
    }

    /// Builds the images and creates the containers. Afterwards, the PostgreSQL nodes can be started like any others.
    pub async fn create(&self, deployment: &Deployment, progress: &dyn Progress) -> Result<(), DeployError> {
        let mut file = CopyFile::new(&Sources {
            project: &self.project,
            members: &self.members,
            plan: &deployment.plan,
            placement: &self.placement,
            root: &root_of(&self.plan),
            resolver_file: &deployment.dir.join(RESOLVER_FILE),
        });
        for note in &file.notes {
            progress.stage(&localized!("примечание: {note}", "note: {note}"));
        }
        let servers = self.services(|role| role == Role::Server);
        let Some(first) = servers.first() else { return Ok(()) };

        write(&file.document, deployment)?;
        if self.members.iter().any(|member| self.project.service_of(member).build.is_some()) {
            progress.stage(&localized!("собираются образы проекта", "building the project's images"));
            self.run(deployment, &["build"], progress).await?;
        }
        let image = file.image_of(first).to_owned();
        if containers::image_id(&self.engine, &image).await?.is_none() {
            progress.stage(&localized!("скачивается {image}", "pulling {image}"));
            self.run(deployment, &["pull", first], progress).await?;
        }
        let defaults = containers::inspect_base(&self.engine, &image).await?.config.unwrap_or_default();
        let replaced = &self.plan.project.replace;
        for server in &servers {
            file.wrap_entry_point(server, &self.project.services[replaced], &defaults);
        }
        write(&creation::without_conditions(file.document.clone()), deployment)?;

        progress.stage(&localized!("создаётся копия проекта", "creating the copy of the project"));
        containers::create_network(&self.engine, &self.placement, &deployment.plan).await?;
        self.shield_machine().await?;
        containers::provide_gate(&self.engine, &self.placement, &[&deployment.plan]).await?;
        self.run(deployment, &["up", "--no-start", "--no-build"], progress).await?;
        write(&file.document, deployment)?;

        let output = deployment.dir.parent().unwrap_or(&deployment.dir);
        for copied in &file.copied {
            upload::copy(&self.engine.container(&self.container(&copied.node)), copied, output).await?;
        }
        database::install_agents(self).await?;

        progress.stage(&localized!("{replaced} создаёт свои данные", "{replaced} creates its data"));
        self.run(deployment, &["up", "--detach", "--no-build", "--no-recreate", first], progress).await?;
        database::hand_over(self, deployment, first, progress).await
    }

    /// The deployment without the project's other services, which start only when the cluster is ready.
    pub fn cluster_of(&self, deployment: &Deployment) -> Deployment {
        let mut cluster = deployment.clone();
        for member in self.members.iter().filter(|member| member.role != Role::Server) {
            cluster.forget(&member.node);
        }
        cluster
    }

    /// Starts the other services. Jobs that have ended are no nodes any more, so no check restarts them or counts their end.
    pub async fn start_services(
        &self,
        deployment: &mut Deployment,
        progress: &dyn Progress,
    ) -> Result<(), DeployError> {
        let names = self.services(|role| role != Role::Server);
        if names.is_empty() {
            return Ok(());
        }
        progress.stage(&localized!("запускаются: {}", "starting {}", names.join(", ")));
        let arguments = [&["up", "--detach", "--no-build", "--no-recreate"], names.as_slice()].concat();
        if let Err(of_compose) = self.run(deployment, &arguments, progress).await {
            return Err(services::first_failure(self, deployment).await.unwrap_or(of_compose));
        }

        let finished = services::until_started(self, deployment, progress).await?;
        if !finished.is_empty() {
            progress.stage(&localized!("задания завершены: {}", "jobs that have finished: {}", finished.join(", ")));
        }
        finished.iter().for_each(|job| deployment.forget(job));
        Ok(())
    }

    /// The names in the copy's file of the members with such a role.
    fn services(&self, is_meant: impl Fn(Role) -> bool) -> Vec<&str> {
        self.members.iter().filter(|member| is_meant(member.role)).map(|member| member.name.as_str()).collect()
    }

    fn container(&self, node: &str) -> String {
        names::prefixed(&self.placement, node)
    }

    async fn run(
        &self,
        deployment: &Deployment,
        arguments: &[&str],
        progress: &dyn Progress,
    ) -> Result<(), DeployError> {
        // labrun's own containers have the deployment's project name, and Compose would take them for orphans.
        let name = format!("{}-copy", self.placement.project);
        let show = |line: &str| progress.waiting(&deployment.plan.masked(line));
        let ran =
            self.compose.run(&name, folder_of(&self.plan.files), &deployment.dir.join(FILE), arguments, &show).await;
        Ok(ran.map_err(|error| error.masked(&deployment.plan))?)
    }

    /// A closed network still reaches the addresses of the engine's own machine, where the user's database may be published.
    async fn shield_machine(&self) -> Result<(), DeployError> {
        let engine = &self.engine;
        if engine.has_hidden_networks().await {
            return Ok(());
        }
        let name = names::network(&self.placement);
        let network = engine.docker().inspect_network(&name, None).await;
        let network = network.map_err(engine.failed(text!("проверить сеть {name}", "inspect the network {name}")))?;

        let image = format!("{}/filters", self.placement.project);
        let labels = [(names::OWNER.to_owned(), self.placement.owner.clone())].into();
        let added = Filters::new(image.clone()).add(engine, network.id.as_slice(), Allowed::Answers, labels).await;
        engine.remove_images(&image).await;
        added
    }
}

impl Deployment {
    fn forget(&mut self, node: &str) {
        self.nodes.retain(|other| other.name != node);
        self.plan.nodes.retain(|other| other.name != node);
        self.plan.waves.iter_mut().for_each(|wave| wave.retain(|other| other != node));
    }
}

fn write(document: &Value, deployment: &Deployment) -> Result<(), DeployError> {
    let compose = ConfigFile { path: FILE.to_owned(), content: document.to_string(), secret: true };
    let resolver =
        ConfigFile { path: RESOLVER_FILE.to_owned(), content: Resolver::of(&deployment.plan).file(), secret: false };
    write_files(&[compose, resolver], &deployment.dir)
}

/// The folder from which Compose reads `.env` and relative paths.
fn folder_of(files: &[PathBuf]) -> &Path {
    files.first().and_then(|file| file.parent()).unwrap_or(Path::new("/"))
}

/// The folder whose files the copy may get: the project's Git repository, or else the outer one of its own folder and the folder
/// that contains the lab. A service that mounts `/` or `~/.ssh` gets none of that.
fn root_of(plan: &ComposePlan) -> PathBuf {
    let folder = folder_of(&plan.files);
    let repository = folder.ancestors().find(|above| above.join(".git").exists());
    let around_lab = plan.lab_folder.parent().filter(|above| folder.starts_with(above) && above.parent().is_some());
    repository.or(around_lab).unwrap_or(folder).to_owned()
}
