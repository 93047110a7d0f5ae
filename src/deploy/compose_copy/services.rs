//! Waits until the project's services have started. An end after that is a finding of the checks, so every job must be over.

use std::sync::{Mutex, PoisonError};
use std::time::{Duration, Instant};

use labrun_diagnosis::Process;
use labrun_lab::{Text, text};
use labrun_operation::wait::{Answer, Unmet, until};

use super::members::{Member, Role};
use super::{ProjectCopy, ProjectError};
use crate::nodes::watch::log_excerpt;
use crate::{Backend, DeployError, Deployment, NodeStatus, Progress, unready_reason};

/// The first start runs all migrations.
const START_LIMIT: Duration = Duration::from_mins(10);
/// A service counts as started when no container has ended for this long.
const STEADY: Duration = Duration::from_secs(3);
/// The engine doubles its pause before each restart, so this many take about half a minute.
const MOST_RESTARTS: u32 = 8;
/// A service with one of these words in its name is probably a job. It counts as a worker if it still runs after this time.
const JOB_WORDS: [&str; 7] = ["migrat", "init", "seed", "setup", "prestart", "flyway", "liquibase"];
const PROBABLE_JOB_LIMIT: Duration = Duration::from_mins(1);

/// How far a service is.
#[derive(Debug, PartialEq)]
pub(super) enum State {
    Running,
    Finished,
    Pending(Text),
    Failed(Text),
}

pub(super) fn looks_like_job(service: &str) -> bool {
    JOB_WORDS.iter().any(|word| service.to_ascii_lowercase().contains(word))
}

/// `waited` is the time since all services were started.
pub(super) fn state(member: &Member, process: &Process, waited: Duration) -> State {
    let is_probable_job = member.role == Role::Other && looks_like_job(&member.service) && waited < PROBABLE_JOB_LIMIT;
    match process {
        Process::Exited(0) if member.role != Role::Named => State::Finished,
        Process::Exited(code) => State::Failed(text!("он завершился с кодом {code}", "it has ended with code {code}")),
        Process::OutOfMemory => State::Failed(text!("ему не хватило памяти", "it has run out of memory")),
        Process::Restarted(times) if *times >= MOST_RESTARTS => {
            State::Failed(text!("он завершается снова и снова, всего раз: {times}", "it has ended {times} times"))
        }
        Process::Stopped => State::Pending(text!("он ещё не запущен", "it has not started yet")),
        _ if member.role == Role::Job || is_probable_job => {
            State::Pending(text!("задание ещё работает", "the job is still running"))
        }
        _ => State::Running,
    }
}

fn services(copy: &ProjectCopy) -> impl Iterator<Item = &Member> {
    copy.members.iter().filter(|member| member.role != Role::Server)
}

/// Returns the nodes of the jobs that have finished.
pub async fn until_started(
    copy: &ProjectCopy,
    deployment: &Deployment,
    progress: &dyn Progress,
) -> Result<Vec<String>, DeployError> {
    let backend = deployment.backend();
    let began = Instant::now();
    // The statuses at the last look, and since when they have been so.
    let steady = Mutex::new((Vec::new(), began));

    let waited = until(
        START_LIMIT * 2,
        |reason, _| progress.waiting(reason),
        || async {
            let mut finished = Vec::new();
            let mut statuses = Vec::new();
            let mut pending = None;
            for member in services(copy) {
                match look(&*backend, member, began.elapsed()).await {
                    Ok((State::Running, status)) => statuses.push(status),
                    Ok((State::Finished, _)) => finished.push(member.node.clone()),
                    Ok((State::Pending(why), _)) if began.elapsed() < START_LIMIT => {
                        pending = Some(text!("{}: {why}", member.service))
                    }
                    Ok((State::Pending(why) | State::Failed(why), _)) => {
                        return Answer::Never(not_started(&*backend, member, why).await);
                    }
                    Err(error) => return Answer::Never(error),
                }
            }

            let mut steady = steady.lock().unwrap_or_else(PoisonError::into_inner);
            if steady.0 != statuses {
                *steady = (statuses, Instant::now());
            }
            match pending {
                Some(why) => Answer::NotYet(why),
                None if steady.1.elapsed() < STEADY => {
                    Answer::NotYet(text!("сервисы только что запущены", "the services have only just started"))
                }
                None => Answer::Done(finished),
            }
        },
    );
    waited.await.map_err(|unmet| match unmet {
        Unmet::Never(error) => error,
        timed_out => {
            DeployError::process(text!("дождаться сервисов проекта", "wait for the project's services"), timed_out)
        }
    })
}

async fn look(backend: &dyn Backend, member: &Member, waited: Duration) -> Result<(State, NodeStatus), DeployError> {
    let status = backend.status(&member.node).await?;
    let state = match state(member, &backend.process(&member.node).await?, waited) {
        State::Running if matches!(status, NodeStatus::Failing { .. }) => {
            State::Pending(text!("он перезапускается", "it is restarting"))
        }
        State::Running => unready_reason(backend, backend.deployment().known(&member.node)?)
            .await
            .map_or(State::Running, State::Pending),
        other => other,
    };
    Ok((state, status))
}

/// The service because of which Compose has given up. Its log says more than Compose does.
pub async fn first_failure(copy: &ProjectCopy, deployment: &Deployment) -> Option<DeployError> {
    let backend = deployment.backend();
    for member in services(copy) {
        let why = match backend.process(&member.node).await.ok()? {
            Process::Unhealthy(_) => text!("он не проходит свой healthcheck", "it fails its health check"),
            process => match state(member, &process, Duration::MAX) {
                State::Failed(why) => why,
                _ => continue,
            },
        };
        return Some(not_started(&*backend, member, why).await);
    }
    None
}

async fn not_started(backend: &dyn Backend, member: &Member, why: Text) -> DeployError {
    let service = member.service.clone();
    let log = log_excerpt(backend, &member.node).await;
    let evidence = text!(
        "{log}\nу копии нет выхода в интернет и к этому компьютеру; если {service} для проверки не нужен, добавьте его в `compose.without`",
        "{log}\nthe copy reaches neither the internet nor this machine; if the test does not need {service}, add it to `compose.without`"
    );
    ProjectError::NotStarted { service, why, evidence }.into()
}
