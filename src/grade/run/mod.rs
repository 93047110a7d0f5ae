//! Runs the checks on the cluster of a submission, on the local backend or in isolated containers.

pub mod admission;
pub mod assess;
mod busy;
mod commands;
pub mod containers;
pub mod decide;
mod disk;
pub mod evidence;
mod load;
mod local;
pub mod outline;
mod progress;

use std::path::{Path, PathBuf};
use std::time::Duration;

use labrun_deploy::Deployment;
use labrun_diagnosis::Diagnosis;
use labrun_lab::Loaded;
use labrun_lab::model::Text;
use labrun_lab::text;
use labrun_record::{Run, Verdict};
use labrun_verify::store::amend;
use labrun_verify::{Cancel, Options, Verified, verify};

use crate::course::Course;
use crate::mark::IN_CONTAINERS;
use containers::Containers;
use progress::Silent;

pub use progress::{RunProgress, Stage};

/// Where clusters run.
#[derive(Debug)]
pub enum Place {
    /// As processes of this machine, with a lab that is made from the project.
    Local,
    /// In the containers of the project.
    Containers(Box<Containers>),
}

impl Place {
    /// Who shows the progress of its attempts.
    pub fn progress(&self) -> &dyn RunProgress {
        match self {
            Place::Local => &Silent,
            Place::Containers(containers) => &*containers.progress,
        }
    }

    /// The name of a place in results.
    pub fn name(is_containers: bool) -> &'static str {
        if is_containers { IN_CONTAINERS } else { "local" }
    }

    /// The folder where the clusters store their data, if it is known.
    fn data<'a>(&'a self, subject: &Subject<'a>) -> Option<&'a Path> {
        match self {
            Place::Local => Some(subject.output),
            Place::Containers(containers) => containers.data(),
        }
    }
}

/// What to run.
pub struct Subject<'a> {
    /// The folder of the project.
    pub project: &'a Path,
    /// The folder that its paths must stay in: the same, or that of the whole submission.
    pub root: &'a Path,
    /// Which order of equal containers to take.
    pub order: usize,
    /// Whether every user of a container can change the mounted files, as with Docker Desktop.
    pub has_writable_mounts: bool,
    /// Its right to run.
    pub permit: Option<&'a admission::Permit<'a>>,
    /// Its text files.
    pub sources: &'a evidence::Sources,
    /// The name of the deployment.
    pub name: &'a str,
    /// The folder for deployments.
    pub output: &'a Path,
    /// The folder for the runs.
    pub runs: &'a Path,
    /// The folder for the logs, if the attempt fails.
    pub logs: &'a Path,
    /// The time limit.
    pub limit: Duration,
}

/// Equal containers are tried in each order if there are at most this many.
pub const MOST_ORDERS: usize = 6;

/// What an attempt in containers shows besides its verdicts.
#[derive(Debug, Default)]
pub struct Caveats {
    /// Why the project itself may behave differently.
    pub doubts: Vec<assess::Doubt>,
    /// Why a service has not started, if the checks ran nevertheless.
    pub start_failure: Option<Box<Diagnosis>>,
    /// What helps the student to understand a failure.
    pub notes: Vec<Text>,
    /// What the instructor can do about a build that may have failed because of the machine's builder.
    pub build_advice: Option<Text>,
    /// The number of orders of equal containers, if a check has failed.
    pub orders: usize,
    /// Whether a container has lacked a permission for a mounted file.
    pub lacks_permission: bool,
    /// Whether a container may need the Internet to start.
    pub may_download: bool,
    /// Whether all containers of the cluster were running when the checks began.
    pub has_all_started: bool,
}

/// The result of an attempt.
pub enum Ran {
    /// The checks ran.
    Run {
        /// The run.
        run: Box<Run>,
        /// Its folder.
        dir: PathBuf,
        /// What the run cannot show.
        notes: Vec<Text>,
        /// What limits its meaning.
        caveats: Caveats,
    },
    /// The project does not start.
    Broken {
        /// Why not.
        diagnosis: Box<Diagnosis>,
        /// What limits its meaning.
        caveats: Caveats,
    },
    /// labrun has not found the lab's nodes in the project, or cannot log in to them. The author can change that.
    Unmapped {
        /// The reason, with its remedy.
        why: Text,
        /// The error of a service, if one has failed.
        diagnosis: Option<Box<Diagnosis>>,
    },
    /// The project cannot be run here, which is not its mistake.
    Unsuitable(Text),
    /// This machine failed, or the time was over.
    Failed(Text),
    /// The user interrupted labrun.
    Interrupted,
}

impl Ran {
    fn broken(diagnosis: Diagnosis) -> Ran {
        Ran::Broken { diagnosis: Box::new(diagnosis), caveats: Caveats::default() }
    }

    /// What limits its meaning, if it has a result.
    pub fn caveats(&self) -> Option<&Caveats> {
        if let Ran::Run { caveats, .. } | Ran::Broken { caveats, .. } = self { Some(caveats) } else { None }
    }

    /// The run, if the checks started.
    pub fn run(&self) -> Option<&Run> {
        if let Ran::Run { run, .. } = self { Some(run) } else { None }
    }

    /// The diagnosis of its first failure.
    pub fn diagnosis(&self) -> Option<&Diagnosis> {
        self.start_failure().or_else(|| self.run()?.diagnosis())
    }

    /// Why the project, or one of its services, has not started.
    pub fn start_failure(&self) -> Option<&Diagnosis> {
        if let Ran::Broken { diagnosis, .. } = self {
            Some(diagnosis)
        } else {
            self.caveats()?.start_failure.as_deref()
        }
    }

    fn needs_logs(&self) -> bool {
        !matches!(self, Ran::Interrupted) && self.run().is_none_or(|run| run.verdict != Verdict::Pass)
    }
}

/// Runs the cluster once. Everything that was started is removed, unless the containers are to be kept, or
/// the next student can use them.
pub async fn attempt(place: &Place, subject: &Subject<'_>, course: &Course, cancel: &Cancel) -> Ran {
    let running = async {
        match place {
            Place::Local => local::run(subject, course, cancel).await,
            Place::Containers(containers) => containers.run(subject, course, cancel).await,
        }
    };
    let filled = async {
        match place.data(subject) {
            Some(folder) => Ran::Failed(disk::filled(folder, disk::LIMIT).await),
            None => std::future::pending().await,
        }
    };
    let running = async {
        tokio::select! {
            ran = Box::pin(running) => ran,
            failed = filled => failed,
        }
    };
    let ran = tokio::time::timeout(subject.limit, Box::pin(running)).await;
    let removed = match place {
        // The log of such a server is about other students too.
        Place::Containers(containers) if containers.has_class_servers(course) => {
            containers.remove_server_of(subject.name, subject.output).await
        }
        Place::Containers(containers) if !cancel.is_cancelled() => {
            if ran.as_ref().map_or(true, Ran::needs_logs) {
                containers.save_logs(subject).await;
            }
            let is_kept = containers.keeps_copy && matches!(ran, Ok(Ran::Run { .. } | Ran::Broken { .. }));
            remove(place, subject, is_kept).await
        }
        _ => remove(place, subject, false).await,
    };
    match (ran, removed) {
        _ if cancel.is_cancelled() => Ran::Interrupted,
        (Ok(_), Err(why)) => Ran::Failed(why),
        (Ok(ran), Ok(())) => ran,
        (Err(_), _) => {
            let minutes = subject.limit.as_secs() / 60;
            Ran::Failed(text!(
                "проверка не закончилась за {minutes} мин",
                "the checks did not end within {minutes} min"
            ))
        }
    }
}

/// Removes everything that belongs to a deployment, also after an attempt that was killed.
async fn remove(place: &Place, subject: &Subject<'_>, keeps_containers: bool) -> Result<(), Text> {
    if let (Place::Containers(containers), false) = (place, keeps_containers) {
        containers.remove(subject.name).await?;
    }
    match labrun_deploy::destroy(subject.output, subject.name, "labrun grade", &Silent).await {
        Ok(_) | Err(labrun_deploy::DeployError::NoDeployment { .. }) => Ok(()),
        Err(error) => Err(Text::of(error)),
    }
}

/// Runs the checks on a cluster.
async fn check(
    subject: &Subject<'_>,
    loaded: &Loaded,
    deployment: &Deployment,
    options: Options,
    notes: Vec<Text>,
    progress: &dyn RunProgress,
    cancel: &Cancel,
) -> Ran {
    let options = Options { runs: Some(subject.runs.to_owned()), ..options };
    let backend = deployment.backend();
    let running = verify(loaded, backend.as_ref(), &options, progress.consumers(), cancel.clone());
    match Box::pin(running).await {
        Ok(verified) if verified.interrupted => Ran::Interrupted,
        Ok(Verified { mut run, dir, .. }) => {
            for check in run.parts.iter_mut().flat_map(|part| &mut part.checks) {
                let Some(found) = &mut check.diagnosis else { continue };
                let node = found.node.as_ref().or(found.listening.as_ref().map(|it| &it.node));
                let node = node.and_then(|name| deployment.planned(name));
                let service = node.map(|node| node.compose_service.as_deref().unwrap_or(&node.name));
                let step = check.steps.iter().find(|step| step.verdict != Verdict::Pass);
                subject.sources.complete(found, service, step.and_then(|step| step.definition.as_ref()));
            }
            match amend(&dir, &run) {
                Ok(()) => Ran::Run { run: Box::new(run), dir, notes, caveats: Caveats::default() },
                Err(error) => Ran::Failed(Text::of(error)),
            }
        }
        Err(error) => Ran::Failed(Text::of(error)),
    }
}
