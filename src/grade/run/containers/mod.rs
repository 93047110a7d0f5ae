//! Runs a project in its own containers: without access to this machine or to other networks, and with limits for memory,
//! processors, processes and logs.
//!
//! The project's files are copied into the containers instead of being mounted, so that the containers cannot change them.

mod addresses;
mod build;
mod builder;
mod changes;
mod class;
mod confined;
mod differences;
mod docker_config;
mod doubts;
mod failed_build;
mod failure;
mod first_builds;
mod first_copies;
mod inputs;
mod isolate;
mod limits;
mod nodes;
mod outdated;
mod program;
mod reach;
mod readiness;
mod remaining;
mod replicas;
mod result;
mod services;
mod shield;
mod start;
mod upload;
mod zookeeper;

use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use labrun_attach::{Attachment, check_labels, with_remedy};
use labrun_compose::project::Project;
use labrun_deploy::disk::root_of;
use labrun_deploy::shield::Filters;
use labrun_deploy::{Deployment, Placement};
use labrun_diagnosis::{Diagnosis, Layer, Origin};
use labrun_engine::{Address, Engine};
use labrun_lab::model::Text;
use labrun_lab::{Loaded, text};
use labrun_record::start::ServiceList;
use labrun_verify::{Cancel, Options};

use super::{Caveats, Ran, RunProgress, Silent, Stage, Subject, check};
use crate::GradeError;
use crate::course::Course;
use crate::digest::digest;
use crate::intake::assemble::text_file;
use build::Build;
use differences::Differences;
use failure::Failure;
use first_builds::FirstBuilds;
use program::Program;
use reach::OwnContainer;
use result::Seen;
use services::Services;
use shield::Networks;

pub use upload::is_server_data;

/// The label of the images of `labrun check`. Its value is [`Containers::owner`].
const OWNER: &str = "org.labrun.grade";
/// The start of the names of the images that are built.
const REPOSITORY: &str = "labrun-grade";
/// The compose file that is started, in the folder of the runs.
pub const COMPOSE_FILE: &str = "containers.json";
/// How long the checks wait for the settings of the new cluster. Then they use those of the files.
const CREATION_LIMIT: Duration = labrun_deploy::LISTEN_LIMIT;
const PROBE_INTERVAL: Duration = Duration::from_millis(250);
/// How long the engine may still work on a request of a program that was killed.
const PENDING_REQUESTS: Duration = Duration::from_secs(2);

/// The container engine, and the programs that control it.
#[derive(Debug)]
pub struct Containers {
    engine: Engine,
    program: Program,
    first_builds: FirstBuilds,
    servers: class::Servers,
    /// The folder with the results, as a name for images.
    owner: String,
    /// The label by which replaced images are found. It costs a step of the build, so only images that stay have it.
    label: Option<String>,
    /// The folder with the data of all containers, if it is accessible.
    data: Option<PathBuf>,
    own: Option<OwnContainer>,
    networks: Networks,
    /// `None` if no network needs one.
    filters: Option<Filters>,
    /// Whether builds may use BuildKit and any server.
    is_trusted: bool,
    /// Whether the containers of the last attempt stay.
    pub keeps_copy: bool,
    pub(super) progress: Arc<dyn RunProgress>,
}

impl Containers {
    /// Finds the engine, `docker` and Compose. The error says what is missing.
    pub async fn find() -> Result<Containers, Text> {
        let address = Address::from_env().map_err(Text::of)?;
        let engine = Engine::connect(&address).await.map_err(Text::of)?;
        if !engine.address().is_here() {
            return Err(text!(
                "контейнеры без выхода в сеть доступны только на самом компьютере, а движок работает на {}",
                "containers without a network can only be reached on the same machine, but the engine runs on {}",
                engine.address().machine()
            ));
        }
        let own = OwnContainer::find(&engine).await;
        if own.is_none() && engine.has_hidden_networks().await {
            return Err(out_of_reach());
        }
        let program = Program::find(&address).await?;
        let data = root_of(&address).await;
        let first_builds = FirstBuilds::default();
        Ok(Containers {
            networks: Networks::of(&engine).await,
            engine,
            program,
            first_builds,
            servers: class::Servers::default(),
            owner: String::new(),
            label: None,
            data,
            own,
            filters: None,
            is_trusted: true,
            keeps_copy: false,
            progress: Arc::new(Silent),
        })
    }

    /// For the projects of others. Unless they are trusted, an engine on which labrun cannot confine them is refused.
    pub async fn for_submissions(owner: &str, is_trusted: bool) -> Result<Containers, GradeError> {
        let mut found = Containers::find().await.map_err(GradeError::NoContainers)?;
        found.filters = match found.networks {
            Networks::OfPodman | Networks::Hidden if is_trusted => None,
            Networks::OfPodman => return Err(GradeError::Unconfined),
            Networks::Bridges | Networks::Hidden => Some(Filters::new(agent_image(owner))),
        };
        Ok(Containers { owner: owner.to_owned(), is_trusted, ..found })
    }

    /// For the user's own project in the folder `project`: the progress is shown, and images are built without limits.
    /// The owner then is the same for each call about this folder, wherever it is mounted.
    pub async fn for_author(project: &Path, progress: Arc<dyn RunProgress>) -> Result<Containers, Text> {
        let mut found = Containers::find().await?;
        found.program.trust_builds().await;
        let outside = found.own.as_ref().and_then(|own| own.path_outside(project));
        let place = digest(outside.as_deref().unwrap_or(project).as_os_str().as_encoded_bytes());
        let owner = format!("check-{}", &place[..8]);
        if found.networks == Networks::Bridges {
            found.filters = Some(Filters::new(agent_image(&owner)));
        }
        Ok(Containers { label: Some(format!("{OWNER}={owner}")), owner, progress, ..found })
    }

    /// The name of everything that belongs to this call.
    pub fn owner(&self) -> &str {
        &self.owner
    }

    /// Whether the project is the user's own.
    fn is_for_author(&self) -> bool {
        self.label.is_some()
    }

    /// The folder with the data of all containers, if it is accessible.
    pub fn data(&self) -> Option<&Path> {
        self.data.as_deref()
    }

    /// Where each service gets its image from, if Compose accepts the project.
    pub async fn image_sources(&self, project: &Path) -> Option<Vec<String>> {
        inputs::check(project).ok()?;
        let profiles = labrun_compose::read(project).ok()?.project.profiles;
        let resolved = self.program.resolved(project, &profiles).await.ok()?;
        let services = isolate::isolate(&resolved, "project", &[]).ok()?.original;
        // Compose makes the path of a build absolute.
        let folder = project.components().as_path().to_string_lossy();
        let source = |it: &serde_json::Value| format!("{} {}", it["image"], it["build"]).replace(&*folder, ".");
        Some(services.values().map(source).collect())
    }

    /// Runs the cluster.
    pub async fn run(&self, subject: &Subject<'_>, course: &Course, cancel: &Cancel) -> Ran {
        if self.has_class_servers(course) {
            return Box::pin(self.run_on_class_server(subject, course, cancel)).await;
        }
        let ran = Box::pin(self.start_and_check(subject, course, cancel)).await;
        self.progress.stage(Stage::Removal);
        ran
    }

    async fn start_and_check(&self, subject: &Subject<'_>, course: &Course, cancel: &Cancel) -> Ran {
        let (project, has_external_network) = match self.admit(subject, course).await {
            Ok(read) => read,
            Err(refusal) => return refusal,
        };
        let mut services = Services::new(self.engine.project(subject.name), &project);
        let mut differences = Differences { has_external_network, ..Differences::default() };
        services.has_file_checks = course.has_file_checks();
        let started = async {
            self.start(subject, course, &project, &mut services, &mut differences).await?;
            let ready = self.ready_nodes(subject, course, &project, &mut services);
            let (attached, list) = tokio::join!(ready, self.list_services(subject));
            attached.map(|attached| (attached, list))
        };
        let started = tokio::select! {
            started = Box::pin(started) => started,
            () = cancel.cancelled() => {
                tokio::time::sleep(PENDING_REQUESTS).await;
                return Ran::Interrupted;
            }
        };
        let (mut attached, list) = match started {
            Ok(started) => started,
            Err(failure) => return Seen { subject, course, project, services, differences }.not_started(failure),
        };
        if result::has_only_containers_of_lab(subject, course, &project, &differences)
            && let Some(failed) = result::silent_server(&attached.counterparts, &services)
        {
            return failed;
        }
        if let Placement::Attached(placement) = &mut attached.deployment.placement {
            placement.copy = Some(std::mem::take(&mut differences.copied));
        }
        add_sql_files(&mut attached.deployment, course, subject.project);
        let has_all_started = services.start_failure.is_none()
            && !services.any(|it| it.layer != Layer::Other && it.process_failure().is_some());
        let found = attached.counterparts.clone();
        services.separate_other_failure(&found);
        let (run, dir, notes) = match self.run_checks(subject, course, attached, list, &mut services, cancel).await {
            Ran::Run { run, dir, notes, .. } => (run, dir, notes),
            other => return other,
        };
        let seen = Seen { subject, course, project, services, differences };
        if let Some(failure) = seen.cause_of_zero(&run, &found) {
            return seen.not_started(Failure::Project(failure));
        }
        let caveats = Caveats { has_all_started, ..seen.caveats(&run, &found, &self.engine).await };
        Ran::Run { run, dir, notes, caveats }
    }

    /// The project, and whether it has an external network. The error is why it is not started.
    async fn admit(&self, subject: &Subject<'_>, course: &Course) -> Result<(Project, bool), Ran> {
        // Only the user's own project has a label, and it may read the user's files.
        match self.label.as_ref().map_or_else(|| inputs::check(subject.project), |_| Ok(())) {
            Ok(()) => {}
            Err(refusal @ inputs::Refusal::NoComposeFile) => {
                return Err(Ran::broken(Diagnosis::new(refusal.text(), Origin::Build)));
            }
            Err(refusal) => return Err(Ran::Unsuitable(refusal.text())),
        }
        let read =
            labrun_compose::read(subject.project).map(|read| (read.project, read.surroundings.has_external_network));
        let (project, has_external_network) = read.unwrap_or_default();
        if let Some(why) = isolate::scaling_problem(&project) {
            return Err(Ran::Unsuitable(why));
        }
        if let Err(problem) = check_labels(&project, &course.visible().lab.file.topology) {
            return Err(Ran::Unmapped { why: with_remedy(&problem), diagnosis: None });
        }
        // The copy of an earlier attempt can have been kept.
        self.remove(subject.name).await.map_err(Ran::Failed)?;
        Ok((project, has_external_network))
    }

    /// Only the report that a student hands in shows the list.
    async fn list_services(&self, subject: &Subject<'_>) -> Option<ServiceList> {
        if !self.is_for_author() {
            return None;
        }
        self.program.list_services(subject.project, subject.name, &subject.runs.join(COMPOSE_FILE)).await
    }

    async fn run_checks(
        &self,
        subject: &Subject<'_>,
        course: &Course,
        attached: Attachment,
        list: Option<ServiceList>,
        services: &mut Services<'_>,
        cancel: &Cancel,
    ) -> Ran {
        let Attachment { loaded, deployment, notes, counterparts, lock: _lock, .. } = attached;
        let loaded = match with_all_checks(loaded, &counterparts.absent, course, subject.project) {
            Ok(loaded) => loaded,
            // For example a check for a node that the project does not have.
            Err(why) => return Ran::Unsuitable(why),
        };
        // A student's own check must show what the copy on the class's server will.
        let student_copy = match class::open_copy(class::prepare(course, &deployment).await.as_ref()).await {
            Ok(copy) => copy,
            Err(why) => return Ran::Failed(why),
        };
        self.progress.stage(Stage::Checks);
        // From now on, a fault can stop all nodes, which is no failed start.
        services.has_file_checks = false;
        let changes_in_copy = vec![changes::in_copy(&loaded.lab.file.topology, subject.has_writable_mounts)];
        let servers = course.visible().lab.file.topology.postgres_nodes();
        let wanted_standbys =
            servers.filter_map(|(name, node)| Some((name.to_owned(), node.standby_of.clone()?))).collect();
        let options = Options {
            partial_credit: true,
            changes_in_copy,
            services: list,
            wanted_standbys,
            student_copy,
            ..Options::default()
        };
        let mut checks = Box::pin(check(subject, &loaded, &deployment, options, notes, &*self.progress, cancel));
        tokio::select! {
            ran = &mut checks => ran,
            () = Box::pin(first_copies::speed_up(&deployment)) => checks.await,
            // This shows errors until the cluster has formed. The checks notice a hopeless one themselves.
            _ = Box::pin(self.until_hopeless(subject, services)), if deployment.has_postgres() => checks.await,
        }
    }

    /// Stores the log of each container. The result does not depend on them, so errors are ignored.
    pub async fn save_logs(&self, subject: &Subject<'_>) {
        let containers = self.engine.project(subject.name).containers().await.unwrap_or_default();
        // The lab's client is no service.
        for (id, service) in containers.into_iter().filter(|(_, service)| !service.is_empty()) {
            let Some(mut file) = subject.sources.log_file(subject.logs, &service) else { continue };
            let _ = self.engine.container(&id).logs(0, None, &mut |piece| file.write(piece)).await;
        }
    }

    /// The names of the containers of a project's services.
    pub async fn names(&self, project: &str) -> Vec<String> {
        let mut names = Vec::new();
        let containers = self.engine.project(project).containers().await.unwrap_or_default();
        for (id, _) in containers.into_iter().filter(|(_, service)| !service.is_empty()) {
            let name = self.engine.container(&id).inspect().await.ok().and_then(|found| found.name);
            names.extend(name.map(|name| name.trim_start_matches('/').to_owned()));
        }
        names.sort();
        names
    }

    /// Removes the containers, networks and volumes of a project, if there are any.
    pub async fn remove(&self, name: &str) -> Result<(), Text> {
        if let Some(own) = &self.own {
            own.leave(&self.engine, name).await.map_err(Text::of)?;
        }
        self.engine.project(name).remove().await.map_err(Text::of)
    }

    /// Removes the images that newer builds have replaced.
    pub async fn remove_old_images(&self) {
        if let Some(label) = &self.label {
            self.engine.remove_replaced_images(label).await;
            self.engine.remove_images(&agent_image(&self.owner)).await;
        }
    }

    /// Removes the images that were built for a course.
    pub async fn remove_images(&self) {
        self.engine.remove_images(&format!("{REPOSITORY}/{}-", self.owner)).await;
    }
}

/// Gives the steps the student's SQL files in the folder `project`.
fn add_sql_files(deployment: &mut Deployment, course: &Course, project: &Path) {
    for path in course.sql_files() {
        deployment.plan.project.retain(|file| file.path != path);
        deployment.plan.project.extend(text_file(project, &path));
    }
}

/// The lab for the project's nodes, with the hidden checks and the student's answers.
fn with_all_checks(mut known: Loaded, absent: &[String], course: &Course, project: &Path) -> Result<Loaded, Text> {
    // A project has no certificates from the lab's authority, but steps that `when` leaves out can name it.
    let of_lab = course.visible().lab.file.topology.clone();
    let certificates = std::mem::replace(&mut known.lab.file.topology.certificates, of_lab.certificates);
    // A hidden step on a missing node fails like any other.
    known.lab.file.topology.nodes.extend(of_lab.nodes.into_iter().filter(|(name, _)| absent.contains(name)));
    let mut loaded = course.with_hidden_checks(known).map_err(Text::of)?;
    loaded.lab.file.topology.certificates = certificates;
    loaded.lab.file.topology.nodes.retain(|name, _| !absent.contains(name));
    course.complete(&mut loaded, project);
    Ok(loaded)
}

fn out_of_reach() -> Text {
    text!(
        "сети контейнеров отсюда недоступны; с Docker Desktop и с движком без root запускайте labrun из его образа",
        "the networks of containers cannot be reached from here; with Docker Desktop or a rootless engine, run labrun from its image"
    )
}

/// The name of the image with only labrun-agent.
fn agent_image(owner: &str) -> String {
    format!("{REPOSITORY}/{owner}-agent:filters")
}

/// The name of the image for a build.
fn image(name: &str, build: &Build) -> String {
    format!("{REPOSITORY}/{name}:{}", &build.digest()[..12])
}
