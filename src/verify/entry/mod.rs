//! The entry point: verifies a lab on a deployment.

mod capabilities;
mod store_log;

use labrun_lab::diagnostic::{Code, Diagnostic};
use labrun_lab::localized;
use std::path::PathBuf;
use std::sync::Arc;

use futures_util::future::OptionFuture;
use jiff::Timestamp;

use super::control::{CurrentLab, RunAll, StepControl};
use super::faults::Faults;
use super::faults::journal::{self, Journal};
use super::runner::{ActiveRun, Blocked, unread_settings};
use super::store::{RunStore, StoreError, public_project, public_topology};
use super::watch::Watcher;
use super::workload::Workloads;
use super::world::homework::Homework;
use super::world::live::Live;
use super::{Cancel, Consumer, Recorder};
use labrun_attach as attach;
use labrun_compose::project::facts;
use labrun_deploy::{Backend, BackendKind, DeployError, Deployment, check_complete, disk};
use labrun_homework::server::StudentCopy;
use labrun_lab::model::Text;
use labrun_lab::{Loaded, answers};
use labrun_operation::file_error::FileAct;
use labrun_record::assessment::Assessment;
use labrun_record::drill::ClusterFacts;
use labrun_record::run::{LabWarning, OwnTemplates, RUN_FORMAT};
use labrun_record::start::ServiceList;
use labrun_record::{NodeFacts, Run, Verdict};

/// What to verify, and where to store the run.
#[derive(Debug, Clone, Default)]
pub struct Options {
    /// The only part to run; by default all of them.
    pub only: Option<String>,
    /// The folder of runs; `runs` in the deployment's folder by default.
    pub runs: Option<PathBuf>,
    /// How the cluster was found and is observed. These are limits of all checks.
    pub notes: Vec<Text>,
    /// What labrun has changed, if the checks run on a copy of a project.
    pub changes_in_copy: Vec<Text>,
    /// Compose's list of the services, if labrun has just started them.
    pub services: Option<ServiceList>,
    /// The nodes of a project that the lab wants as standbys, each with its upstream. The checks get the project's own
    /// topology, which does not say that.
    pub wanted_standbys: Vec<(String, String)>,
    /// Why no step can run, if the cluster is not ready. The first check then reports this.
    pub blocked: Option<Blocked>,
    /// Whether this is the new copy of a graded project. Checks with `level: basic` then also run in a cluster that
    /// replicates but fails a check with `level: readiness`.
    pub partial_credit: bool,
    /// Whether the lab was made from files that Git ignores. The run then keeps no copy of it.
    pub is_lab_private: bool,
    /// The cluster, if the run is a drill.
    pub drill: Option<ClusterFacts>,
    /// The copy of the lab's database in which the student's SQL files run.
    pub student_copy: Option<Arc<StudentCopy>>,
}

/// A verification that finished, or that was interrupted and stored.
#[derive(Debug)]
pub struct Verified {
    /// The run.
    pub run: Run,
    /// Its folder.
    pub dir: PathBuf,
    /// Whether it was interrupted.
    pub interrupted: bool,
}

/// Why a verification could not start, or could not be stored completely.
#[derive(Debug, thiserror::Error, miette::Diagnostic)]
pub enum VerifyError {
    /// The part does not exist.
    #[error("{}", localized!("в лаборатории {lab} нет части `{part}` (есть: {known})", 
        "lab {lab} has no part `{part}` (its parts: {known})"))]
    #[diagnostic(code(LR0501))]
    UnknownPart {
        /// The requested part.
        part: String,
        /// The lab.
        lab: String,
        /// All parts.
        known: String,
    },
    /// The lab injects a fault that the deployment does not support.
    #[error("{}", localized!("лаборатория вызывает сбой `{fault}`, который в {deployment} недоступен: {why}", 
        "the lab injects the fault `{fault}`, which {deployment} does not support: {why}"))]
    #[diagnostic(code(LR0504), help("{}", localized!(
        "ничего не запущено; что нужно для каждого сбоя, показывает `labrun faults`", "nothing was started; `labrun faults` shows what each fault needs")))]
    CannotFault {
        /// The fault.
        fault: &'static str,
        /// The deployment.
        deployment: String,
        /// Why not.
        why: Text,
    },
    /// The lab runs a program on a node, which the deployment does not support.
    #[error("{}", localized!("лаборатория запускает программу на узле, а в {deployment} это недоступно: {why}", 
        "the lab runs a program on a node, which {deployment} does not support: {why}"))]
    #[diagnostic(code(LR0504), help("{}", localized!("ничего не запущено", "nothing was started")))]
    CannotExec {
        /// The deployment.
        deployment: String,
        /// Why not.
        why: Text,
    },
    /// The deployment is incomplete or cannot be reached.
    #[error(transparent)]
    #[diagnostic(transparent)]
    Deploy(#[from] DeployError),
    /// The run's folder could not be created.
    #[error(transparent)]
    #[diagnostic(transparent)]
    Store(#[from] StoreError),
    /// The verification ended, but the run could not be stored completely. All changes to the deployment are undone.
    #[error("{}", localized!("проверка закончилась, но {why}", "the verification ended, but {why}"))]
    #[diagnostic(code(LR0503), help("{}", localized!(
        "записанные файлы лежат в {}; если диск полон, освободите место и повторите проверку", "the stored files are in {}; if its disk is full, free some space and verify again", dir.display())))]
    NotKept {
        /// What could not be stored, and why.
        why: Text,
        /// The run's folder.
        dir: PathBuf,
    },
}

/// Verifies the lab and sends every event to `consumers`. `cancel` ends it early: changes to the deployment are undone,
/// and the incomplete run is stored.
pub async fn verify(
    loaded: &Loaded,
    backend: &dyn Backend,
    options: &Options,
    consumers: Vec<Box<dyn Consumer>>,
    cancel: Cancel,
) -> Result<Verified, VerifyError> {
    let lab_control = LabControl { lab: &CurrentLab::of(loaded), control: &RunAll };
    verify_with(lab_control, backend, options, consumers, cancel).await
}

/// The lab, and the control of its steps.
pub(crate) struct LabControl<'a> {
    /// The lab; a stepping session can replace it by an edited version.
    pub lab: &'a CurrentLab,
    /// Decides when each step runs.
    pub control: &'a dyn StepControl,
}

/// Whether the lab can be verified on the deployment: it must be complete and support everything that the lab does.
pub async fn check(loaded: &Loaded, backend: &dyn Backend) -> Result<(), VerifyError> {
    let deployment = backend.deployment();
    capabilities::check(loaded, backend).await?;
    let journal = Journal::of(&deployment.dir).pending();
    let journal = journal.map_err(DeployError::io(FileAct::Read, deployment.dir.join(journal::FILE)))?;
    let faulty: Vec<String> = journal.into_iter().flat_map(|entry| entry.spec.nodes).collect();
    Ok(check_complete(deployment, &faulty).await?)
}

/// [`verify`] with a step control.
pub(crate) async fn verify_with(
    LabControl { lab, control }: LabControl<'_>,
    backend: &dyn Backend,
    options: &Options,
    mut consumers: Vec<Box<dyn Consumer>>,
    cancel: Cancel,
) -> Result<Verified, VerifyError> {
    let (loaded, deployment) = (&*lab.get(), backend.deployment());
    let only = options.only.as_deref().map(|part| place_of(part, loaded)).transpose()?;
    if options.blocked.is_some() || options.partial_credit {
        // Nodes that do not run are then expected, and the checks report them.
        capabilities::check(loaded, backend).await?;
    } else {
        check(loaded, backend).await?;
    }
    let now = Timestamp::now();
    let runs = options.runs.clone().unwrap_or_else(|| deployment.dir.join("runs"));
    let mut store = RunStore::create(&runs, now)?;
    if !options.is_lab_private {
        store = store.with_lab(&loaded.source_text)?;
    }
    consumers.insert(0, Box::new(store.events()?));
    // The times of the run are relative to this one. The folder may have taken a while to write.
    let started = Timestamp::now();
    let recorder = Arc::new(Recorder::new(consumers));
    control.set_recorder(&recorder);
    let history = Arc::new(store.history()?);
    let watch = match (&options.drill, &options.student_copy) {
        (Some(_), _) => Watcher::start_gently,
        (None, Some(_)) => Watcher::idle,
        (None, None) => Watcher::start,
    };
    let watcher = watch(deployment, &recorder);
    // This would read the log that a class's server has of all students. Their statements report a full disk themselves.
    let disk = if options.student_copy.is_none() { Some(disk::Watch::begin(backend).await) } else { None };
    let homework = Homework::new(&loaded.lab, options.student_copy.clone());
    let mut world = Live::new(backend).sharing(&watcher.roles).with_homework(homework);
    if let Some(disk) = &disk {
        world = world.watched(disk);
    }
    let active_run = ActiveRun {
        id: store.id().to_owned(),
        started: started.to_string(),
        lab,
        world: &world,
        recorder: Arc::clone(&recorder),
        workloads: Workloads::new(Arc::clone(&recorder), history, watcher.pace.clone(), cancel.clone()),
        faults: Faults::new(&deployment.dir, store.id()),
        file_runs: Default::default(),
        cancel: cancel.clone(),
        watch: Some((watcher.pace.clone(), watcher.samples.clone())),
        control,
        blocked: options.blocked.clone(),
        partial_credit: options.partial_credit,
        wanted_standbys: &options.wanted_standbys,
    };
    let mut run = empty_run(loaded, deployment, store.id(), started);
    run.notes = Assessment::outside_claim(options.notes.iter().cloned().chain(unread_settings(&run.lab))).notes();
    run.changes_in_copy.clone_from(&options.changes_in_copy);
    run.start.services.clone_from(&options.services);
    if options.drill.is_none() {
        run.start.store_log = Box::pin(store_log::excerpt(&world)).await;
    }
    run.drill.clone_from(&options.drill);
    let mut kept = loaded.sha256.clone();
    let mut save = |run: &Run| {
        let now = lab.get();
        if now.sha256 != kept {
            store.keep_lab(&now.source_text)?;
            kept.clone_from(&now.sha256);
        }
        match control.notes(run) {
            notes if notes.is_empty() => store.save(run),
            notes => store.save(&noted(run.clone(), notes)),
        }
    };
    // An attached cluster is left as it was found. A drill does that itself, and starts only what its faults have stopped.
    // The copy of a graded project belongs to nobody.
    let before =
        if options.drill.is_some() || options.partial_credit { None } else { attach::before(deployment).await };
    {
        let mut running = std::pin::pin!(active_run.run(&mut run, only, &mut save));
        tokio::select! {
            () = &mut running => {}
            Some(full) = OptionFuture::from(disk.as_ref().map(disk::Watch::until_full)) => {
                recorder.abort(full.text());
                running.await;
            }
        }
    }
    watcher.end().await;
    if let Some(before) = before {
        run.notes.extend(Assessment::outside_claim(before.restore(deployment).await).notes());
        active_run.save(&run, &mut save);
    }
    let notes = control.notes(&run);
    let run = noted(run, notes);
    match recorder.trouble() {
        Some(why) => Err(VerifyError::NotKept { why, dir: store.dir().to_owned() }),
        None => Ok(Verified { run, dir: store.dir().to_owned(), interrupted: cancel.is_cancelled() }),
    }
}

/// What the user of a stepping session has done is no part of a claim.
fn noted(mut run: Run, notes: Vec<Text>) -> Run {
    run.notes.extend(Assessment::outside_claim(notes).notes());
    run
}

fn place_of(part: &str, loaded: &Loaded) -> Result<usize, VerifyError> {
    let parts = &loaded.lab.parts;
    parts.iter().position(|other| other.id == part).ok_or_else(|| VerifyError::UnknownPart {
        part: part.to_owned(),
        lab: loaded.lab.file.name.clone(),
        known: parts.iter().map(|part| part.id.as_str()).collect::<Vec<_>>().join(", "),
    })
}

/// A run without results.
pub fn empty_run(loaded: &Loaded, deployment: &Deployment, id: &str, now: Timestamp) -> Run {
    let nodes = deployment.plan.nodes.iter().map(|plan| NodeFacts {
        compose_service: plan.compose_service.clone(),
        name: plan.name.clone(),
        service: plan.service.clone(),
        address: plan.address.to_string(),
        published: deployment.node(&plan.name).map(|node| node.published.clone()).unwrap_or_default(),
    });
    let values = answers::values(&facts(&deployment.plan.project), &loaded.lab.file, None);
    Run {
        format: RUN_FORMAT.to_owned(),
        id: id.to_owned(),
        labrun_version: env!("CARGO_PKG_VERSION").to_owned(),
        deployment: deployment.name.clone(),
        backend: deployment.kind().name().to_owned(),
        started: now.to_string(),
        took_ms: 0,
        ready_after_ms: deployment.ready_after_ms,
        lab: public_topology::lab(&loaded.lab.file, &deployment.plan),
        lab_sha256: loaded.sha256.clone(),
        nodes: nodes.collect(),
        versions: Default::default(),
        timing: deployment.timing().clone(),
        project: public_project::files(loaded, deployment),
        verdict: Verdict::Inconclusive,
        points: (0, 0),
        parts: Vec::new(),
        facts: Vec::new(),
        timeline: Vec::new(),
        outages: Vec::new(),
        tried: Vec::new(),
        answers: answers::grade(&loaded.lab.file.questions, &loaded.answers, &values),
        checks_from: loaded.checks_from.as_ref().map(|from| from.source.clone()),
        notes: Vec::new(),
        drill: None,
        templates: own_templates(loaded),
        changes_in_copy: Vec::new(),
        start: Default::default(),
        mistakes: Vec::new(),
        // An attached cluster was not made from the lab's topology.
        warnings: if deployment.kind() == BackendKind::Attached { Vec::new() } else { warnings(loaded) },
    }
}

fn warnings(loaded: &Loaded) -> Vec<LabWarning> {
    // Those about an instructor's files could show hidden checks.
    let is_own = |it: &&Diagnostic| {
        loaded.checks_from.is_none() || it.file.as_ref().is_some_and(|file| file.text == loaded.source_text)
    };
    // Settings without effect have their notes, even if the lab accepts the warning.
    let shown = loaded.warnings.iter().filter(is_own).filter(|it| it.code != Code::Misplaced);
    let mut all = Vec::from_iter(shown.map(|it| LabWarning { code: it.code.to_string(), message: it.message.clone() }));
    all.dedup_by(|next, last| next.message == last.message);
    all
}

fn own_templates(loaded: &Loaded) -> Option<OwnTemplates> {
    let source = loaded.checks_from.as_ref().map_or(&loaded.source, |from| &from.source);
    let lab = std::fs::canonicalize(source).map_or_else(|_| source.clone(), |path| path.display().to_string());
    Some(OwnTemplates { lab, files: labrun_lab::templates::for_run(loaded)? })
}
