//! What the engine says about a node's container and its image.

use bollard::models::{ContainerStateStatusEnum, HealthStatusEnum};
use bollard::query_parameters::InspectImageOptions;
use labrun_engine::{Engine, EngineError};
use labrun_lab::text;

use crate::ContainerFacts;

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
