//! Runs a project in its own containers: without access to this machine or to other networks, and with limits for memory,
//! processors, processes and logs.
//!
//! The project's files are copied into the containers instead of being mounted, so that the containers cannot change them.

mod addresses;
mod build;
mod builder;
mod creation;
mod differences;
mod failure;
mod first_builds;
mod first_copies;
mod inputs;
mod isolate;
mod limits;
mod nodes;
mod process;
mod program;
mod reach;
mod readiness;
mod replicas;
mod services;
mod upload;
mod zookeeper;

use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::{Duration, Instant};

use bollard::query_parameters::{ListImagesOptionsBuilder, PruneImagesOptionsBuilder};
use labrun_attach::{
    AttachError, Attachment, NOWHERE, Source, attach, check_labels, configurations_with_statistics, is_reference_lab,
    with_remedy,
};
use labrun_compose::Kind;
use labrun_compose::project::Project;
use labrun_deploy::disk::root_of;
use labrun_diagnosis::{Diagnosis, Origin};
use labrun_engine::{Address, Engine};
use labrun_lab::locale::in_each;
use labrun_lab::localized;
use labrun_lab::model::{Lang, Text};
use labrun_record::Verdict;
use labrun_record::texts::{both, displayed};
use labrun_verify::{Cancel, Options};

use super::{Ran, RunProgress, Silent, Stage, Subject, check, synchronous_mode};
use crate::course::{Course, digest};
use crate::host::judge_resolved;
use build::Build;
use builder::BuildKit;
use differences::Differences;
use failure::Failure;
use first_builds::FirstBuilds;
use isolate::Isolated;
use program::{Program, Step};
use reach::OwnContainer;
use readiness::until_services_answer;
use services::Services;

pub use upload::is_server_data;

/// The label of the images of `labrun check`. Its value is [`Containers::owner`].
const OWNER: &str = "org.labrun.grade";
/// The start of the names of the images that are built.
const REPOSITORY: &str = "labrun-grade";
/// The compose file that is started, in the folder of the runs.
pub const COMPOSE_FILE: &str = "containers.json";
/// How long the containers have to start.
const START_LIMIT: Duration = Duration::from_secs(300);
/// How long a service that the engine restarts has to stay up. HAProxy, for example, ends until its servers have names.
const RESTART_LIMIT: Duration = Duration::from_secs(20);
/// How long the checks wait for the settings of the new cluster. Then they use those of the files.
const CREATION_LIMIT: Duration = Duration::from_secs(45);
const PROBE_INTERVAL: Duration = Duration::from_millis(250);
const ATTACH_INTERVAL: Duration = Duration::from_secs(2);
/// How long the engine may still work on a request of a program that was killed.
const PENDING_REQUESTS: Duration = Duration::from_secs(2);

/// The container engine, and the programs that control it.
#[derive(Debug)]
pub struct Containers {
    engine: Engine,
    program: Program,
    first_builds: FirstBuilds,
    /// The folder with the results, as a name for images.
    owner: String,
    /// The label by which replaced images are found. It costs a step of the build, so only images that stay have it.
    label: Option<String>,
    /// The folder with the data of all containers, if it is accessible.
    data: Option<PathBuf>,
    own: Option<OwnContainer>,
    /// Whether the containers of the last attempt stay.
    pub keeps_copy: bool,
    progress: Arc<dyn RunProgress>,
}

impl Containers {
    /// Finds the engine, `docker` and Compose. The error says what is missing.
    pub async fn find(owner: &str) -> Result<Containers, Text> {
        let address = Address::from_env().map_err(displayed)?;
        let engine = Engine::connect(&address).await.map_err(displayed)?;
        if !engine.address().is_here() {
            return Err(in_each(|| {
                localized!(
                    "контейнеры без выхода в сеть доступны только на самом компьютере, а движок работает на {}",
                    "containers without a network can only be reached on the same machine, but the engine runs on {}",
                    engine.address().machine()
                )
            }));
        }
        let own = OwnContainer::find(&engine).await;
        if own.is_none() && reach::has_hidden_networks(&engine).await {
            return Err(out_of_reach());
        }
        let program = Program::find(&address).await?;
        let data = root_of(&address).await;
        let first_builds = FirstBuilds::default();
        Ok(Containers {
            engine,
            program,
            first_builds,
            owner: owner.to_owned(),
            label: None,
            data,
            own,
            keeps_copy: false,
            progress: Arc::new(Silent),
        })
    }

    /// For the user's own project in the folder `project`: the progress is shown, and images are built without limits.
    /// The owner then is the same for each call about this folder, wherever it is mounted.
    pub async fn for_author(project: &Path, progress: Arc<dyn RunProgress>) -> Result<Containers, Text> {
        let mut found = Containers::find("").await?;
        found.program.trust_builds().await;
        let outside = found.own.as_ref().and_then(|own| own.path_outside(project));
        let place = digest(outside.as_deref().unwrap_or(project).as_os_str().as_encoded_bytes());
        let owner = format!("check-{}", &place[..8]);
        Ok(Containers { label: Some(format!("{OWNER}={owner}")), owner, progress, ..found })
    }

    /// The name of everything that belongs to this call.
    pub fn owner(&self) -> &str {
        &self.owner
    }

    /// The folder with the data of all containers, if it is accessible.
    pub fn data(&self) -> Option<&Path> {
        self.data.as_deref()
    }

    /// Runs the cluster.
    pub async fn run(&self, subject: &Subject<'_>, course: &Course, cancel: &Cancel) -> Ran {
        let ran = Box::pin(self.start_and_check(subject, course, cancel)).await;
        self.progress.stage(Stage::Removal);
        ran
    }

    async fn start_and_check(&self, subject: &Subject<'_>, course: &Course, cancel: &Cancel) -> Ran {
        // Only the user's own project has a label, and it may read the user's files.
        match self.label.as_ref().map_or_else(|| inputs::check(subject.project), |_| Ok(())) {
            Ok(()) => {}
            Err(refusal @ inputs::Refusal::NoComposeFile) => {
                return Ran::Broken {
                    diagnosis: Box::new(Diagnosis::new(refusal.text(), Origin::Build)),
                    doubts: Vec::new(),
                };
            }
            Err(refusal) => return Ran::Unsuitable(refusal.text()),
        }
        let project = labrun_compose::read(subject.project).map(|read| read.project).unwrap_or_default();
        if let Some(why) = isolate::scaling_problem(&project) {
            return Ran::Unsuitable(why);
        }
        let lab = &course.visible().lab.file.topology;
        if let Err(problem) = check_labels(&project, lab) {
            return Ran::Unmapped { why: with_remedy(&problem), diagnosis: None };
        }
        // The copy of an earlier attempt can have been kept.
        if let Err(why) = self.remove(subject.name).await {
            return Ran::Failed(why);
        }
        let mut services = Services::new(&self.engine, subject.name, &project);
        let mut differences = Differences::default();
        let started = async {
            self.start(subject, course, &project, &mut services, &mut differences).await?;
            self.find_nodes(subject, &project, lab, &mut services).await?;
            let mut attached = self.attach(subject, course, &mut services).await?;
            tokio::select! {
                notes = until_services_answer(&attached.deployment, &attached.counterparts) => attached.notes.extend(notes),
                failure = self.until_hopeless(subject, &mut services) => return Err(failure),
            }
            self.look(subject, &mut services).await.map(|()| attached)
        };
        let started = tokio::select! {
            started = Box::pin(started) => Some(started),
            () = cancel.cancelled() => None,
        };
        let attached = match started {
            Some(Ok(attached)) => attached,
            Some(Err(Failure::Project(mut diagnosis))) => {
                subject.sources.complete(&mut diagnosis);
                // Compose names the files of the copy.
                diagnosis.mask(&|text| *text = text.replace(&format!("{}/", subject.project.display()), ""));
                let of_isolation = lab.nodes_to_find().next().and_then(|_| services.isolation_doubt());
                let doubts = Vec::from_iter(differences.of_failure(Some(&diagnosis)).or(of_isolation));
                return Ran::Broken { doubts, diagnosis };
            }
            Some(Err(Failure::Unmapped(why))) => {
                let mut diagnosis = services.any_failure().map(Box::new);
                diagnosis.iter_mut().for_each(|found| subject.sources.complete(found));
                return Ran::Unmapped { why, diagnosis };
            }
            Some(Err(Failure::Machine(why))) => return Ran::Failed(why),
            None => {
                tokio::time::sleep(PENDING_REQUESTS).await;
                return Ran::Interrupted;
            }
        };
        // A project has no certificates from the lab's authority, but steps that `when` leaves out can name it.
        let mut known = attached.loaded;
        let certificates = std::mem::replace(&mut known.lab.file.topology.certificates, lab.certificates.clone());
        let mut loaded = match course.with_hidden_checks(known) {
            Ok(loaded) => loaded,
            // For example a check for a node that the project does not have.
            Err(error) => return Ran::Unsuitable(displayed(error)),
        };
        loaded.lab.file.topology.certificates = certificates;
        course.complete(&mut loaded, subject.project);
        if is_reference_lab(course.visible()) {
            synchronous_mode::adapt_checks(&mut loaded, &attached.deployment).await;
        }
        let _lock = attached.lock;
        self.progress.stage(Stage::Checks);
        let options = Options { partial_credit: true, ..Options::default() };
        let mut checks =
            Box::pin(check(subject, &loaded, &attached.deployment, options, attached.notes, &*self.progress, cancel));
        let mut ran = tokio::select! {
            ran = &mut checks => ran,
            () = Box::pin(first_copies::speed_up(&attached.deployment)) => checks.await,
            // This shows errors until the cluster has formed. The checks notice a hopeless one themselves.
            _ = Box::pin(self.until_hopeless(subject, &mut services)), if attached.deployment.has_postgres() => checks.await,
        };
        if let Ran::Run { run, doubts, .. } = &mut ran {
            let found = &attached.counterparts;
            let diagnosis = run.diagnosis().map(|diagnosis| nodes::with_service(diagnosis, found));
            if run.verdict != Verdict::Pass && !found.nodes.is_empty() {
                services.look().await;
                doubts.extend(nodes::doubts(run, diagnosis.as_ref(), found, &services));
            }
            differences.allow_rewriting(found, &project, lab);
            let has_points = run.parts.iter().flat_map(|part| &part.checks).any(|check| check.points.0 > 0);
            if run.verdict != Verdict::Pass
                && (!has_points || run.diagnosis().is_some_and(|found| found.node.is_some()))
            {
                doubts.extend(differences.of_failure(diagnosis.as_ref()));
            }
            if has_points {
                doubts.extend(differences.of_success(&self.engine, subject.name).await);
            }
        }
        ran
    }

    /// Observes the services, and shows their new errors. It fails if no check can pass any more.
    async fn look(&self, subject: &Subject<'_>, services: &mut Services<'_>) -> Result<(), Failure> {
        services.look().await;
        if let Some(found) = services.diagnose("").filter(|_| services.is_hopeless()) {
            return Err(found.into());
        }
        for mut found in services.new_errors() {
            subject.sources.complete(&mut found);
            self.progress.error(&found);
        }
        Ok(())
    }

    async fn until_hopeless(&self, subject: &Subject<'_>, services: &mut Services<'_>) -> Failure {
        loop {
            tokio::time::sleep(ATTACH_INTERVAL).await;
            if let Err(failure) = self.look(subject, services).await {
                return failure;
            }
        }
    }

    /// Stores the log of each container. The result does not depend on them, so errors are ignored.
    pub async fn save_logs(&self, subject: &Subject<'_>) {
        let containers = upload::containers(&self.engine, subject.name).await.unwrap_or_default();
        // The lab's client is no service.
        for (id, service) in containers.into_iter().filter(|(_, service)| !service.is_empty()) {
            let Some(mut file) = subject.sources.log_file(subject.logs, &service) else { continue };
            let _ = self.engine.container(&id).logs(0, None, &mut |piece| file.write(piece)).await;
        }
    }

    /// The names of a project's containers.
    pub async fn names(&self, project: &str) -> Vec<String> {
        let mut names = Vec::new();
        for (id, _) in upload::containers(&self.engine, project).await.unwrap_or_default() {
            let name = self.engine.container(&id).inspect().await.ok().and_then(|found| found.name);
            names.extend(name.map(|name| name.trim_start_matches('/').to_owned()));
        }
        names.sort();
        names
    }

    /// Finds the cluster in the containers. A container that has ended has no address, so its log explains more than the error.
    async fn attach(
        &self,
        subject: &Subject<'_>,
        course: &Course,
        services: &mut Services<'_>,
    ) -> Result<Attachment, Failure> {
        let (source, started) = (Source::Docker(subject.name.to_owned()), Instant::now());
        let mut lab = course.visible().clone();
        loop {
            self.look(subject, services).await?;
            let attached = attach(&source, &lab, subject.output, subject.name, "labrun grade").await;
            self.look(subject, services).await?;
            let is_final = !services.is_restarting() || started.elapsed() > RESTART_LIMIT;
            let is_late = started.elapsed() > CREATION_LIMIT;
            let failure = |error: AttachError| {
                Failure::from(
                    services.diagnose("").unwrap_or_else(|| Diagnosis::new(displayed(error), Origin::Unknown)),
                )
            };
            match attached {
                Ok(mut attached) if is_late || (has_settings(&attached) && (is_final || has_addresses(&attached))) => {
                    // Nobody can look at the containers that such a note names.
                    attached.notes.retain(|note| !note.get(Lang::En).contains(subject.name));
                    return Ok(attached);
                }
                Err(error @ AttachError::Files(_)) if services.has_lost_a_node() => return Err(failure(error)),
                Err(error @ AttachError::NoClient(_)) => return Err(Failure::Machine(with_remedy(&error))),
                Err(error @ (AttachError::Mapping(_) | AttachError::NoLogin { .. })) if is_final => {
                    return Err(Failure::Unmapped(with_remedy(&error)));
                }
                // A script may not have started its server yet.
                Err(AttachError::Lacks { .. } | AttachError::Files(_)) if !is_late => {}
                // The checks that do not need a proxy can still give points.
                Err(AttachError::Lacks { kind: "haproxy", found: 0, .. }) => {
                    lab.lab.file.topology.nodes.retain(|_, node| node.kind().name != "haproxy");
                }
                Err(error) if is_final => return Err(failure(error)),
                _ => {}
            }
            tokio::time::sleep(ATTACH_INTERVAL).await;
        }
    }

    /// Builds the images and starts the containers. `differences` learns how they differ from the author's.
    async fn start(
        &self,
        subject: &Subject<'_>,
        course: &Course,
        project: &Project,
        services: &mut Services<'_>,
        differences: &mut Differences,
    ) -> Result<(), Failure> {
        let inactive: Vec<_> = project.inactive.iter().map(|service| service.name.as_str()).collect();
        let resolved = self.program.resolved(subject.project, &project.profiles).await?;
        let findings = judge_resolved(&resolved, subject.project);
        let finding = findings.map_or_else(Some, |findings| findings.into_iter().next());
        if let Some(finding) = finding {
            return Err(Diagnosis::new(Text::Same(finding.message), Origin::Unknown).into());
        }
        let mut isolated = isolate::isolate(&resolved, subject.name, &inactive).map_err(Failure::of_files)?;
        let lab = &course.visible().lab.file.topology;
        if !labrun_lint::Expected::of(lab).has_patroni {
            replicas::add(&mut isolated);
        }
        let Isolated { mut compose, builds, files, original } = isolated;
        (differences.services, differences.files) = (original, files.clone());
        upload::allow_scripts(subject.project);
        let show = |line: &str| self.progress.output(line);
        let step = Step { limit: subject.limit, show: &show };
        for one in &builds {
            self.progress.stage(Stage::Build);
            if !self.program.has_buildkit && BuildKit::of(&one.dockerfile_text()) == BuildKit::Preferred {
                differences.lacks_buildkit = true;
            }
            let build = self.program.build(one, subject, self.label.as_deref(), step);
            self.first_builds.run(&one.dockerfile_text(), build).await?;
        }
        self.progress.stage(Stage::Start);
        let fixed = addresses::fix(&self.engine, subject.name, &mut compose, lab.client_names().len()).await;
        fixed.map_err(|error| Failure::Machine(displayed(error)))?;
        let file = subject.runs.join(COMPOSE_FILE);
        let write = |text: String| {
            let written = std::fs::create_dir_all(subject.runs).and_then(|()| std::fs::write(&file, text));
            written.map_err(|error| Failure::Machine(displayed(error)))
        };
        write(creation::without_conditions(compose.clone()).to_string())?;
        let up = |arguments, step| self.program.compose(subject.project, subject.name, &file, arguments, step);
        // This downloads the other images.
        up(&["up", "--no-start", "--no-build"], step).await?;
        write(compose.to_string())?;
        upload::upload(&self.engine, subject.name, &files).await.map_err(Failure::Machine)?;
        // In another lab, the page can be part of the task.
        if is_reference_lab(course.visible()) {
            for file in configurations_with_statistics(&self.engine, subject.name).await {
                // A container can be read-only. The missing page is then left to a person.
                let _ = upload::replace(&self.engine, &file).await;
                differences.files.iter_mut().filter(|it| it.target == file.path).for_each(|it| it.source.clear());
            }
        }
        let (start, step) = (["up", "--detach", "--no-build", "--no-recreate"], Step { limit: START_LIMIT, ..step });
        let servers = Vec::from_iter(project.services.iter().filter(|service| service.kind == Kind::Zookeeper));
        let names = servers.iter().map(|server| server.name.as_str());
        let start_servers = Vec::from_iter(start.into_iter().chain(["--"]).chain(names));
        if !servers.is_empty() && up(&start_servers, step).await.is_ok() {
            self.until_zookeeper_serves(subject.name, &servers, &compose, services).await;
        }
        if let Err(failure) = up(&start, step).await {
            let Failure::Project(of_compose) = failure else { return Err(failure) };
            services.look().await;
            return Err(services.diagnose(of_compose.brief().get(Lang::En)).unwrap_or(*of_compose).into());
        }
        self.join(subject.name).await.map_err(Failure::Machine)
    }

    /// Makes the containers reachable. They have started before, so labrun cannot take an address that one of them asks for.
    async fn join(&self, project: &str) -> Result<(), Text> {
        if let Some(own) = &self.own {
            own.join(&self.engine, project).await.map_err(displayed)?;
        }
        for (id, _) in upload::containers(&self.engine, project).await.map_err(displayed)? {
            let found = self.engine.container(&id).inspect().await.map_err(displayed)?;
            let networks = found.network_settings.and_then(|settings| settings.networks).unwrap_or_default();
            if !networks
                .values()
                .filter_map(|network| network.ip_address.as_ref()?.parse().ok())
                .all(reach::is_neighbour)
            {
                return Err(out_of_reach());
            }
        }
        Ok(())
    }

    /// Removes the containers, networks and volumes of a project, if there are any.
    pub async fn remove(&self, name: &str) -> Result<(), Text> {
        if let Some(own) = &self.own {
            own.leave(&self.engine, name).await.map_err(displayed)?;
        }
        upload::remove_all(&self.engine, name).await.map_err(displayed)
    }

    /// Removes the images that newer builds have replaced.
    pub async fn remove_old_images(&self) {
        let Some(label) = self.label.clone() else { return };
        let filters = [("label", vec![label]), ("dangling", vec!["true".to_owned()])];
        let options = PruneImagesOptionsBuilder::new().filters(&filters.into()).build();
        let _ = self.engine.docker().prune_images(Some(options)).await;
    }

    /// Removes the images that were built for a course. An identical image with another name stays.
    pub async fn remove_images(&self) {
        let start = format!("{REPOSITORY}/{}-", self.owner);
        let filters = std::collections::HashMap::from([("reference", vec![format!("{start}*")])]);
        let options = ListImagesOptionsBuilder::new().filters(&filters).build();
        let Ok(images) = self.engine.docker().list_images(Some(options)).await else { return };
        for name in images.iter().flat_map(|image| &image.repo_tags).filter(|name| name.contains(&start)) {
            let options = bollard::query_parameters::RemoveImageOptionsBuilder::new().force(true).build();
            // Another image can be based on it.
            let _ = self.engine.docker().remove_image(name, Some(options), None).await;
        }
    }
}

/// The settings in effect, which the report states, can be read only after the cluster has been created.
fn has_settings(attached: &Attachment) -> bool {
    !attached.is_starting && !attached.deployment.timing().assumed.iter().any(|name| name == "ttl")
}

fn has_addresses(attached: &Attachment) -> bool {
    attached.deployment.nodes.iter().all(|node| node.main != NOWHERE || node.service.named_ports().is_empty())
}

fn out_of_reach() -> Text {
    both(
        "сети контейнеров отсюда недоступны; с Docker Desktop и с движком без root запускайте labrun из его образа",
        "the networks of containers cannot be reached from here; with Docker Desktop or a rootless engine, run labrun from its image",
    )
}

/// The name of the image for a build.
fn image(name: &str, build: &Build) -> String {
    format!("{REPOSITORY}/{name}:{}", &build.digest()[..12])
}
