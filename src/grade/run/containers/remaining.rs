//! Starts what can still start when a service has failed, so that it costs only the checks that need it. Compose gives up
//! at the first failure, and another `up` would run the jobs again.

use std::collections::BTreeMap;
use std::time::Instant;

use bollard::models::{ContainerState, ContainerStateStatusEnum};
use labrun_attach::REPLICA_OF;
use labrun_compose::project::{Need, Project};
use labrun_deploy::START_LIMIT;
use labrun_deploy::start_order::{self, Dependency};
use labrun_lab::Text;
use labrun_verify::steps::NOT_BUILT;
use serde_json::Value;

use super::build::Build;
use super::program::Step;
use super::{Containers, Failure, PROBE_INTERVAL, Subject, image};

/// Whether a condition of `depends_on` is met. The worst one decides.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Readiness {
    Met,
    Pending,
    /// It has failed, or its service has not started.
    Blocked,
}

fn readiness(need: &Need, state: &ContainerState) -> Readiness {
    let lacks_check = need.condition.as_deref() == Some("service_healthy") && state.health.is_none();
    let cannot_change = lacks_check || state.status != Some(ContainerStateStatusEnum::RUNNING);
    match start_order::dependency(need, state, cannot_change) {
        Dependency::Met => Readiness::Met,
        Dependency::Pending => Readiness::Pending,
        Dependency::Failed(_) => Readiness::Blocked,
    }
}

impl Containers {
    /// Gives the services of a failed build an empty image, so that their settings can still be checked. It cannot start.
    pub(super) async fn replace_image(
        &self,
        failed: &Build,
        compose: &mut Value,
        subject: &Subject<'_>,
    ) -> Result<(), Failure> {
        let context = subject.output.join(format!("{}-empty", subject.name));
        std::fs::create_dir_all(&context).map_err(|error| Failure::Machine(Text::of(error)))?;
        let inline = Some(format!("FROM scratch\nUSER {NOT_BUILT}\nCMD [\"/none\"]\n"));
        let empty = Build { context, inline, platform: failed.platform.clone(), ..Build::default() };
        let step = Step { limit: START_LIMIT, show: &|_| {}, network: None };
        self.program.build(&empty, subject, self.label.as_deref(), step).await?;
        for service in compose["services"].as_object_mut().into_iter().flat_map(|all| all.values_mut()) {
            if service["image"] == image(subject.name, failed) {
                service["image"] = image(subject.name, &empty).into();
            }
        }
        Ok(())
    }

    /// Starts each container that was only created, as soon as its conditions are met.
    pub(super) async fn start_remaining(&self, name: &str, project: &Project, compose: &Value) -> Result<(), Text> {
        let containers = self.engine.project(name).containers().await.map_err(Text::of)?;
        let (deadline, mut tried) = (Instant::now() + START_LIMIT, Vec::new());
        loop {
            let mut states = BTreeMap::new();
            for (id, service) in &containers {
                states.insert(service.clone(), self.engine.container(id).state().await.map_err(Text::of)?.0);
            }
            let mut can_change = false;
            for (id, service) in &containers {
                if states[service].status != Some(ContainerStateStatusEnum::CREATED) || tried.contains(id) {
                    continue;
                }
                let written = compose["services"][service]["labels"][REPLICA_OF].as_str().unwrap_or(service);
                let needs = project.service(written).map(start_order::needs).unwrap_or_default();
                let each = needs.iter().filter_map(|need| Some(readiness(need, states.get(&need.service)?)));
                let readiness = each.max().unwrap_or(Readiness::Met);
                can_change |= readiness != Readiness::Blocked;
                if readiness == Readiness::Met {
                    // The first failure is already known, and the checks show this one.
                    let _ = self.engine.container(id).start().await;
                    tried.push(id.clone());
                }
            }
            if !can_change || Instant::now() > deadline {
                return Ok(());
            }
            tokio::time::sleep(PROBE_INTERVAL).await;
        }
    }
}
