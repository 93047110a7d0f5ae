//! Waits until the lab's nodes are found in the containers of a project, and answer.

use std::time::{Duration, Instant};

use bollard::models::HealthStatusEnum;
use labrun_attach::{AttachError, Attachment, NOWHERE, Source, attach_in_order, survey, with_remedy};
use labrun_compose::project::Project;
use labrun_deploy::START_LIMIT;
use labrun_diagnosis::{Diagnosis, Layer, Origin, Process};
use labrun_lab::Text;
use labrun_lab::model::{Lang, Topology};

use super::readiness::until_services_answer;
use super::{CREATION_LIMIT, Containers, Failure, Services, Subject};
use crate::course::Course;

const SURVEY_INTERVAL: Duration = Duration::from_secs(1);
const ATTACH_INTERVAL: Duration = Duration::from_secs(2);
/// How long a service that the engine restarts has to stay up. HAProxy, for example, ends until its servers have names.
const RESTART_LIMIT: Duration = Duration::from_secs(20);
/// How long a node may keep ending with the same error while all others listen. The first check gives it more time.
const PATIENCE: Duration = Duration::from_secs(3);

impl Containers {
    /// Returns the nodes when the checks can begin.
    pub(super) async fn ready_nodes(
        &self,
        subject: &Subject<'_>,
        course: &Course,
        project: &Project,
        services: &mut Services<'_>,
    ) -> Result<Attachment, Failure> {
        self.find_nodes(subject, project, &course.visible().lab.file.topology, services).await?;
        let mut attached = self.attach(subject, course, services).await?;
        tokio::select! {
            notes = until_services_answer(&attached.deployment, &attached.counterparts) => attached.notes.extend(notes),
            failure = self.until_hopeless(subject, services) => return Err(failure),
        }
        services.look(subject, &*self.progress).await.map(|()| attached)
    }

    /// Shows the errors of the services until no check can pass any more.
    pub(super) async fn until_hopeless(&self, subject: &Subject<'_>, services: &mut Services<'_>) -> Failure {
        loop {
            tokio::time::sleep(ATTACH_INTERVAL).await;
            if let Err(failure) = services.look(subject, &*self.progress).await {
                return failure;
            }
        }
    }

    /// A result counts when it is seen twice, because a server can end right after it has opened its ports.
    async fn find_nodes(
        &self,
        subject: &Subject<'_>,
        project: &Project,
        lab: &Topology,
        services: &mut Services<'_>,
    ) -> Result<(), Failure> {
        let (started, mut last, mut ending_since) = (Instant::now(), None, None::<(Instant, u32)>);
        let has_database = !labrun_lint::Expected::of(lab).has_patroni
            && lab.nodes.values().any(|node| node.kind().name == "postgres");
        let mut deadline = started + CREATION_LIMIT;
        while lab.nodes_to_find().next().is_some() {
            services.look(subject, &*self.progress).await?;
            let now = survey(&self.engine, subject.name, project, lab).await;
            let now = now.map_err(|error| Failure::Machine(Text::of(error)))?;
            let keeps_ending = !now.has_pending_work
                && now.running_jobs.is_empty()
                && now.found.as_ref().is_ok_and(|found| services.keep_ending(found));
            let restarts = now.found.as_ref().map_or(0, |found| services.restarts(found));
            ending_since = ending_since.or(Some((Instant::now(), restarts))).filter(|_| keeps_ending);
            // The engine waits longer before each restart. A whole one must have failed since the others began to listen.
            services.are_stuck =
                ending_since.is_some_and(|(since, then)| since.elapsed() >= PATIENCE && restarts >= then + 2);
            services.unfinished_job =
                now.running_jobs.iter().find(|name| has_database && is_meant_to_end(name, project)).cloned();
            let is_settled = !now.can_change && services.unfinished_job.is_none() && last.as_ref() == Some(&now);
            let is_near_limit = Instant::now() + RESTART_LIMIT > deadline && started.elapsed() < START_LIMIT;
            if is_near_limit && self.is_initializing(subject.name).await {
                deadline = Instant::now() + RESTART_LIMIT;
            }
            if is_settled || services.are_stuck || Instant::now() > deadline {
                let found = now.found.map_err(|problem| Failure::Unmapped(with_remedy(&problem)))?;
                services.set_nodes(&found);
                break;
            }
            last = Some(now);
            tokio::time::sleep(SURVEY_INTERVAL).await;
        }
        Ok(())
    }

    /// Whether a container says that it is still starting, or PostgreSQL's image still loads its data.
    async fn is_initializing(&self, project: &str) -> bool {
        for (id, _) in self.engine.project(project).containers().await.unwrap_or_default() {
            let container = self.engine.container(&id);
            let Ok((state, 0)) = container.state().await else { continue };
            let is_starting = state.health.and_then(|health| health.status) == Some(HealthStatusEnum::STARTING);
            // The entry script loads it with a server that has no address.
            let is_loading = |command: &String| {
                command
                    .split(' ')
                    .any(|word| word == "listen_addresses=" || word == "initdb" || word.ends_with("/initdb"))
            };
            if state.running == Some(true)
                && (is_starting || container.commands().await.unwrap_or_default().iter().any(is_loading))
            {
                return true;
            }
        }
        false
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
            services.look(subject, &*self.progress).await?;
            let attached =
                attach_in_order(&source, subject.order, &lab, subject.output, subject.name, "labrun grade").await;
            services.look(subject, &*self.progress).await?;
            let is_final = services.are_stuck
                || !services.any(|it| matches!(it.process, Process::Restarted(_)))
                || started.elapsed() > RESTART_LIMIT;
            let is_late = started.elapsed() > CREATION_LIMIT;
            let has_lost_a_node =
                services.any(|it| it.layer == Layer::Member && services.watch.has_failed_for_good(it));
            let failure = |error: AttachError| {
                Failure::from(
                    services.diagnose(&[]).unwrap_or_else(|| Diagnosis::new(Text::of(error), Origin::Unknown)),
                )
            };
            match attached {
                Ok(mut attached) if is_late || (has_settings(&attached) && (is_final || has_addresses(&attached))) => {
                    // Nobody can look at the containers that such a note names.
                    attached.notes.retain(|note| !note.get(Lang::En).contains(subject.name));
                    return Ok(attached);
                }
                Err(error @ AttachError::Files(_)) if has_lost_a_node => return Err(failure(error)),
                Err(error @ AttachError::NoClient(_)) => return Err(Failure::Machine(with_remedy(&error))),
                Err(error @ (AttachError::Mapping(_) | AttachError::NoLogin { .. })) if is_final => {
                    return Err(Failure::Unmapped(with_remedy(&error)));
                }
                // Nothing explains it, so it is unknown whether the project works.
                Err(error @ AttachError::NoWay { .. }) if is_final && !has_failure_behind(&error, services) => {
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
}

/// Whether a port is out of reach because a node has ended, or because a failed start has left its own node out.
fn has_failure_behind(error: &AttachError, services: &Services<'_>) -> bool {
    services.diagnose(&[]).is_some() || matches!(error, AttachError::NoWay { node, .. } if services.has_left_out(node))
}

/// A service that is always restarted is a worker.
fn is_meant_to_end(name: &str, project: &Project) -> bool {
    project
        .service(name)
        .is_some_and(|service| !matches!(service.restart.as_deref(), Some("always" | "unless-stopped")))
}

/// The settings in effect, which the report states, can be read only after the cluster has been created.
fn has_settings(attached: &Attachment) -> bool {
    !attached.is_starting && !attached.deployment.timing().assumed.iter().any(|name| name == "ttl")
}

fn has_addresses(attached: &Attachment) -> bool {
    attached.deployment.nodes.iter().all(|node| node.main != NOWHERE || node.service.named_ports().is_empty())
}
