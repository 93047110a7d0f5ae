//! When a container of a compose project may start (Compose specification, "depends_on").

use std::time::Duration;

use bollard::models::ContainerStateStatusEnum::{CREATED, EXITED};
use bollard::models::{ContainerState, HealthStatusEnum};
use labrun_compose::project::{Need, Service};
use labrun_lab::{Text, text};

/// A container of a project, as it was before it is replaced.
#[derive(Debug, Default)]
pub struct ProjectContainer {
    pub id: String,
    pub name: String,
    pub service: String,
    pub needs: Vec<Need>,
    /// Whether it had ended, and is no server of the lab.
    pub is_job: bool,
    pub grace_period: Duration,
}

/// What has become of an entry of `depends_on`.
#[derive(Debug)]
pub enum Dependency {
    Met,
    Pending,
    Failed(Text),
}

/// `depends_on`, and the services whose network, processes or volumes it shares.
pub fn needs(service: &Service) -> Vec<Need> {
    let shared = service.network_mode.as_deref().and_then(|mode| mode.strip_prefix("service:"));
    let need =
        |name: &str| Need { service: name.to_owned(), condition: None, is_optional: false, at: service.at.clone() };
    service
        .depends_on
        .iter()
        .cloned()
        .chain(shared.map(need))
        .chain(service.shares_with.iter().map(|name| need(name)))
        .collect()
}

/// Groups whose containers need only those of earlier groups.
pub fn waves(all: &[ProjectContainer]) -> Vec<Vec<&ProjectContainer>> {
    let (mut waves, mut left) = (Vec::new(), Vec::from_iter(all));
    while !left.is_empty() {
        let is_left = |need: &Need| left.iter().any(|other| other.service == need.service);
        let (later, now): (Vec<_>, Vec<_>) = left.iter().copied().partition(|one| one.needs.iter().any(is_left));
        // Only a circle gives this, which Compose rejects.
        if now.is_empty() {
            waves.push(later);
            break;
        }
        waves.push(now);
        left = later;
    }
    waves
}

/// `state` is that of the needed container. If it `is_late`, nothing is pending any more.
pub fn dependency(need: &Need, state: &ContainerState, is_late: bool) -> Dependency {
    let (name, code) = (&need.service, state.exit_code.unwrap_or_default());
    let (has_ended, health) = (state.status == Some(EXITED), state.health.as_ref().and_then(|health| health.status));
    let condition = need.condition.as_deref().unwrap_or_default();
    let is_met = match condition {
        "service_healthy" => !has_ended && health == Some(HealthStatusEnum::HEALTHY),
        "service_completed_successfully" => has_ended && code == 0,
        _ => state.status != Some(CREATED),
    };
    let why = if is_met {
        return Dependency::Met;
    } else if has_ended {
        text!("`{name}` завершился с кодом {code}", "`{name}` has ended with code {code}")
    } else if condition == "service_healthy" && health == Some(HealthStatusEnum::UNHEALTHY) {
        text!("`{name}` не проходит healthcheck", "`{name}` fails its health check")
    } else if is_late {
        text!("он не дождался `{name}`", "it is still waiting for `{name}`")
    } else {
        return Dependency::Pending;
    };
    if need.is_optional { Dependency::Met } else { Dependency::Failed(why) }
}

#[cfg(test)]
mod tests {
    use labrun_compose::project::Project;
    use labrun_topology::ConfigFile;
    use serde_json::json;

    use super::*;

    fn containers() -> Vec<ProjectContainer> {
        let compose = "services:
  beside: {network_mode: 'service:app'}
  app: {depends_on: {init: {condition: service_completed_successfully}}}
  init: {depends_on: {db: {condition: service_healthy}}}
  db: {depends_on: {gone: {condition: service_healthy, required: false}}}";
        let project = Project::read(&[ConfigFile::plain("compose.yaml", compose.to_owned())]);
        let container =
            |it: &Service| ProjectContainer { service: it.name.clone(), needs: needs(it), ..Default::default() };
        project.services.iter().map(container).collect()
    }

    #[test]
    fn a_container_comes_after_those_that_it_needs() {
        let order = Vec::from_iter(waves(&containers()).concat().iter().map(|one| one.service.clone()));
        assert_eq!(order, ["db", "init", "app", "beside"]);
    }

    #[test]
    fn each_condition_waits_for_its_own_state() {
        // The letters are for started, completed, healthy, and healthy but optional.
        for (status, code, health, is_late, expected) in [
            ("created", 0, "none", false, "PPPP"),
            ("running", 0, "starting", false, "MPPP"),
            ("running", 0, "starting", true, "MFFM"),
            ("running", 0, "healthy", false, "MPMM"),
            ("running", 0, "unhealthy", false, "MPFM"),
            ("exited", 0, "none", false, "MMFM"),
            ("exited", 3, "none", false, "MFFM"),
        ] {
            let state = json!({"Status": status, "ExitCode": code, "Health": {"Status": health}});
            let state = serde_json::from_value(state).unwrap();
            let letter = |one: &ProjectContainer| format!("{:?}", dependency(&one.needs[0], &state, is_late)).remove(0);
            assert_eq!(String::from_iter(containers().iter().map(letter)), expected, "{state:?}");
        }
    }
}
