//! What the engine says about a node's container and its image.

use bollard::models::{ContainerStateStatusEnum, HealthStatusEnum};
use bollard::query_parameters::InspectImageOptions;
use labrun_engine::{Engine, EngineError};
use labrun_lab::text;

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

pub async fn read(engine: &Engine, name: &str) -> Result<ContainerFacts, EngineError> {
    let found = engine.container(name).inspect().await?;
    let id = found.image.as_deref().unwrap_or_default();
    let failed = || engine.failed(text!("проверить образ {name}", "inspect the image of {name}"));
    let image = engine.docker().inspect_image(id, None::<InspectImageOptions>).await.map_err(failed())?;
    // With containerd's store, an image's own `Size` is the compressed one, or the sum of both.
    let layers = engine.docker().image_history(id).await.map_err(failed())?;
    let state = found.state.unwrap_or_default();
    let health = state.health.and_then(|health| health.status);
    let has_ended =
        matches!(state.status, Some(ContainerStateStatusEnum::EXITED | ContainerStateStatusEnum::RESTARTING));
    let config = found.config.unwrap_or_default();
    Ok(ContainerFacts {
        state: state.status.map(|status| status.to_string()).unwrap_or_default(),
        health: health
            .filter(|it| !matches!(it, HealthStatusEnum::EMPTY | HealthStatusEnum::NONE))
            .map(|it| it.to_string()),
        exit_code: state.exit_code.filter(|_| has_ended),
        restarts: found.restart_count.unwrap_or_default(),
        user: config.user.unwrap_or_default(),
        command: config.cmd.or(config.entrypoint).unwrap_or_default(),
        image_user: image.config.and_then(|config| config.user).unwrap_or_default(),
        image_bytes: layers.iter().map(|layer| layer.size).sum(),
    })
}
