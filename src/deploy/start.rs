//! `deploy`: turns a lab into a running deployment. The state file is written before every step.

use labrun_lab::{localized, text};
use std::future::Future;
use std::path::Path;
use std::time::Instant;

use crate::backends::{certificates, containers, local};
use crate::compose_copy::ProjectCopy;
use crate::edit::{self, Edit};
use crate::nodes::waves;
use crate::placement::{self, choose};
use crate::readiness::cluster::{ready_limit, until_ready};
use crate::readiness::completeness::all_run;
use crate::readiness::diagnosis::until_diagnosed;
use crate::request::{Existing, RUN_COMMAND, Request};
use crate::{DeployError, Deployment, Lock, Options, Phase, Progress, Unready, disk, state};
use labrun_operation::file_error::FileAct;

/// A started deployment with its lock.
pub struct Deployed {
    /// The deployment.
    pub deployment: Deployment,
    /// Its lock.
    pub lock: Lock,
    /// Whether it was already ready, so that nothing was done.
    pub already: bool,
    /// What was changed, if it existed before.
    pub edit: Option<Edit>,
    /// Why its cluster is not ready, if it is not.
    pub unready: Option<Unready>,
}

impl Deployed {
    /// The deployment if its cluster is ready. Otherwise the error, after removing a new deployment if `clean`.
    pub async fn ready(mut self, clean: bool, progress: &dyn Progress) -> Result<Deployed, DeployError> {
        let Some(unready) = self.unready.take() else { return Ok(self) };
        if clean && self.edit.is_none() {
            crate::remove::destroy_locked(&self.deployment.dir, self.lock, progress).await?;
        }
        Err(unready.error)
    }
}

/// Deploys, unless the deployment is already ready. `cancel` completes when the user interrupts the command. An error
/// means that the nodes could not be started; a cluster that is not ready is no error.
pub async fn deploy(
    request: Request<'_>,
    progress: &dyn Progress,
    cancel: impl Future<Output = ()>,
) -> Result<Deployed, DeployError> {
    let begun = Instant::now();
    labrun_topology::check_runnable(request.loaded)?;
    labrun_operation::output_folder::create(request.output)
        .map_err(DeployError::io(FileAct::Create, request.output))?;
    let name = request.name.unwrap_or(&request.loaded.lab.file.name);
    let dir = state::dir_of(request.output, name)?;
    let mut lock = take_lock(&dir, request.command)?;
    if request.existing == Existing::Replace && local::Remains::in_folder(&dir).exist() {
        check_replacement(&request).await?;
        progress.stage(&localized!("{name} удаляется вместе с данными", "removing {name} with its data"));
        crate::remove::destroy_locked(&dir, lock, progress).await?;
        lock = take_lock(&dir, request.command)?;
    } else if let Some(there) = state::read(&dir)?
        && is_used_copy(&there, &request)
    {
        progress.stage(&localized!("удаляется прежняя копия проекта", "removing the former copy of the project"));
        containers::remove_except_images(&there, progress).await?;
    }
    let mut cancel = std::pin::pin!(cancel);
    let (mut deployment, edit) = match state::read(&dir)? {
        Some(there) => {
            let (deployment, edit) = Box::pin(follow(there, &request, progress, &mut cancel)).await?;
            (deployment, Some(edit))
        }
        None => match choose(&request, name, &dir).await {
            Ok(deployment) => (deployment, None),
            Err(error) => return Err(crate::port_owner::named_in(leave_nothing(lock, &dir, error)).await),
        },
    };
    let fresh = edit.is_none();
    let copy = match Box::pin(ProjectCopy::add_to(&mut deployment, request.command == RUN_COMMAND)).await {
        Ok(copy) => copy,
        Err(error) => return Err(leave_nothing(lock, &dir, error)),
    };
    let clean_on_failure = request.clean_on_failure && fresh;
    if !fresh && deployment.phase == Phase::Ready && all_run(&deployment).await? {
        // The lab can have moved, and the user has now named it (see `consent`).
        state::write(&deployment)?;
        return Ok(Deployed { deployment, lock, already: true, edit, unready: None });
    }
    if let Err(error) = disk::check(&deployment, fresh).await {
        return Err(if fresh { leave_nothing(lock, &dir, error.into()) } else { error.into() });
    }
    deployment.phase = Phase::Deploying;
    deployment.ready_after_ms = None;
    state::write(&deployment)?;
    // `cancel` is polled first, because that installs the signal handlers. Until then, Ctrl-C would end labrun without
    // any cleanup, although a node may already have been started.
    let brought_up = tokio::select! {
        biased;
        () = cancel => None,
        done = Box::pin(bring_up_with(copy, &mut deployment, progress)) => Some(done),
    };
    let error = match brought_up {
        Some(Ok(unready)) => {
            let took_ms = u64::try_from(begun.elapsed().as_millis()).unwrap_or(u64::MAX);
            deployment.phase = if unready.is_none() { Phase::Ready } else { Phase::Failed };
            deployment.ready_after_ms = (fresh && unready.is_none()).then_some(took_ms);
            state::write(&deployment)?;
            return Ok(Deployed { deployment, lock, already: false, edit, unready });
        }
        Some(Err(error)) => {
            deployment.phase = Phase::Failed;
            // If the disk is full, the old state file stays, and the original error is reported.
            let _ = state::write(&deployment);
            error
        }
        None => interrupted(&deployment, clean_on_failure),
    };
    // The first error is the cause, so an error of the removal must not replace it.
    if clean_on_failure && let Err(left) = crate::remove::destroy_locked(&dir, lock, progress).await {
        progress.stage(&left.to_string());
    }
    Err(error)
}

/// What [`deploy`] would change; `None` if there is no deployment yet.
pub fn preview(request: &Request<'_>) -> Result<Option<Edit>, DeployError> {
    labrun_topology::check_runnable(request.loaded)?;
    let dir = state::dir_of(request.output, request.name.unwrap_or(&request.loaded.lab.file.name))?;
    let there = state::read(&dir)?.filter(|there| !is_used_copy(there, request));
    there.map(|there| Ok(edit::wanted(&there, request)?.edit)).transpose()
}

/// Whether this is the copy of a project that an earlier run or a failed start has left. The project may have changed since.
fn is_used_copy(there: &Deployment, request: &Request<'_>) -> bool {
    let Some(compose) = &there.plan.compose else { return false };
    (compose.is_for_one_run || there.phase != Phase::Ready) && there.is_of(request.loaded)
}

/// Applies the difference between an existing deployment and the request.
async fn follow(
    there: Deployment,
    request: &Request<'_>,
    progress: &dyn Progress,
    cancel: impl Future<Output = ()>,
) -> Result<(Deployment, Edit), DeployError> {
    let mut wanted = edit::wanted(&there, request)?;
    if !wanted.edit.obstacles.is_empty() {
        return Err(edit::refusal(&there.name, &wanted.edit.obstacles));
    }
    if wanted.edit.is_empty() {
        if !there.is_of(request.loaded) {
            wanted.deployment = there;
        }
        wanted.deployment.adopt(&wanted.plan);
        return Ok((wanted.deployment, wanted.edit));
    }
    wanted.edit.differences.iter().for_each(|difference| progress.stage(&difference.text().to_string()));
    let command = crate::readiness::completeness::command(&wanted.deployment);
    let left = text!(
        "правка может быть применена не до конца; продолжить: {command}",
        "the edit may be partly applied; to continue: {command}"
    );
    let deployment = tokio::select! {
        biased;
        () = cancel => return Err(DeployError::Interrupted { left }),
        done = edit::apply::apply(&wanted, progress) => done?,
    };
    local::node::remove_tree(&deployment.dir.join("project"))?;
    Ok((deployment, wanted.edit))
}

/// Data must not be deleted for a lab that this machine cannot start.
async fn check_replacement(request: &Request<'_>) -> Result<(), DeployError> {
    let Options { backend, port_offset, .. } = request.options;
    let sketch = placement::sketch_for(request.loaded, port_offset, backend)?;
    if backend == crate::BackendKind::Docker {
        labrun_engine::Engine::connect(&labrun_engine::Address::from_env()?).await?;
    } else {
        local::programs::Search::from_env().all(&sketch)?;
    }
    Ok(())
}

/// Nothing was started, so remove the empty folder. A folder with runs of an earlier deployment is kept.
fn leave_nothing(lock: Lock, dir: &Path, error: DeployError) -> DeployError {
    if let Err(error) = lock.remove() {
        return error;
    }
    let _ = std::fs::remove_dir(dir);
    error
}

/// Takes the lock of a deployment that may not exist yet. `destroy` can remove the folder between the two steps.
fn take_lock(dir: &Path, command: &str) -> Result<Lock, DeployError> {
    loop {
        std::fs::create_dir_all(dir).map_err(DeployError::io(FileAct::Create, dir))?;
        match Lock::take(dir, command) {
            Err(DeployError::File(error)) if error.source.kind() == std::io::ErrorKind::NotFound => {}
            taken => return taken,
        }
    }
}

/// With the copy of a project, its services start after the cluster is ready.
async fn bring_up_with(
    copy: Option<ProjectCopy>,
    deployment: &mut Deployment,
    progress: &dyn Progress,
) -> Result<Option<Unready>, DeployError> {
    let Some(copy) = copy else { return bring_up(deployment, progress).await };
    copy.create(deployment, progress).await?;

    let unready = Box::pin(bring_up(&copy.cluster_of(deployment), progress)).await?;
    if unready.is_none() {
        copy.start_services(deployment, progress).await?;
    }
    Ok(unready)
}

/// Starts all nodes and waits until the cluster is ready, or certainly will not become ready. A full disk ends this
/// immediately, and is reported as the cause of other errors.
async fn bring_up(deployment: &Deployment, progress: &dyn Progress) -> Result<Option<Unready>, DeployError> {
    let backend = deployment.backend();
    let disk = disk::Watch::begin(&*backend).await;
    // Without the box, the futures of the callers are nested more deeply than the compiler allows.
    let done = tokio::select! {
        done = Box::pin(start_all(deployment, progress)) => done,
        full = disk.until_full() => return Err(disk.error(&full).into()),
        cause = until_diagnosed(&*backend) => return Ok(Some(Unready::mistake(deployment, cause).await)),
    };
    let Err(error) = done else { return Ok(None) };
    match disk.look().await {
        Some(full) => Err(disk.error(&full).into()),
        None => Unready::of(deployment, error).await.map(Some),
    }
}

async fn start_all(deployment: &Deployment, progress: &dyn Progress) -> Result<(), DeployError> {
    local::node::write_files(&deployment.plan.project, &deployment.dir.join("project"))?;
    certificates::create(&deployment.plan, &deployment.dir)?;
    if all_run(deployment).await? {
        // After an edit, this saves building an image that no container needs.
        waves::up(&*deployment.backend(), &[], progress).await?;
    } else {
        deployment.backend().up(progress).await?;
    }
    if !deployment.has_postgres() {
        // Without PostgreSQL there is no cluster to wait for. All services already answer.
        return Ok(());
    }
    progress.routine_stage(&localized!("ожидание готовности кластера", "waiting until the cluster is ready"));
    until_ready(deployment, ready_limit(deployment), progress).await
}

fn interrupted(deployment: &Deployment, removed: bool) -> DeployError {
    let name = &deployment.name;
    let deploy = crate::deploy_command(deployment);
    let left = match removed {
        true => text!("запущенные узлы удалены", "the started nodes were removed"),
        false => text!(
            "запущенные узлы продолжают работать; продолжить: {deploy}; удалить их вместе с данными: labrun \
                 destroy --name {name}",
            "the started nodes keep running; to continue: {deploy}; to remove them with their data: labrun \
                 destroy --name {name}"
        ),
    };
    DeployError::Interrupted { left }
}
