//! What is known about a node that is a container.

use bollard::models::{ContainerState, ContainerStateStatusEnum, HealthStatusEnum};
use labrun_diagnosis::Process;

/// The state of a container, and its image.
#[derive(Debug, Clone, Default)]
pub struct ContainerFacts {
    /// The engine's word, such as `running`.
    pub state: String,
    /// The result of its health check, if it has one.
    pub health: Option<String>,
    /// Its exit code, if it has ended.
    pub exit_code: Option<i64>,
    /// How often the engine has restarted it.
    pub restarts: i64,
    /// The user with which it starts: a name or a number, possibly with a group.
    pub user: String,
    /// Its `command`, or else its entry point.
    pub command: Vec<String>,
    /// The user that its image sets.
    pub image_user: String,
    /// The size of its image's unpacked layers.
    pub image_bytes: i64,
}

/// What has become of a container's first process.
pub fn process_of(state: &ContainerState, restarts: u32) -> Process {
    use ContainerStateStatusEnum::{EXITED, RESTARTING, RUNNING};
    let unhealthy = state.health.as_ref().filter(|health| health.status == Some(HealthStatusEnum::UNHEALTHY));
    match (state.status, unhealthy) {
        (Some(EXITED | RESTARTING), _) if state.oom_killed == Some(true) => Process::OutOfMemory,
        (Some(EXITED), _) => Process::Exited(state.exit_code.unwrap_or_default()),
        (Some(RUNNING | RESTARTING), _) if restarts > 0 => Process::Restarted(restarts),
        (Some(RUNNING), Some(health)) => {
            Process::Unhealthy(health.log.iter().flatten().last().and_then(|it| it.output.clone()).unwrap_or_default())
        }
        (Some(RUNNING), None) => Process::Running,
        _ => Process::Stopped,
    }
}
