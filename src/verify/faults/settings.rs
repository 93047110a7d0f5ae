//! A change of the dynamic configuration that a test needs for a while. It is in the journal, so it is undone like a fault,
//! even if labrun is killed.

use labrun_lab::model::{FaultKind, Operation};
use labrun_lab::{Text, text};
use labrun_observe::observer::QUESTION_LIMIT;
use serde_json::{Map, Value};

use super::Faults;
use super::journal::FaultSpec;
use crate::Trouble;
use crate::attempt::{StepEnv, target};
use crate::world::World;

impl Faults {
    /// Changes a top-level key of the first cluster's configuration, until [`Faults::restore_settings`] or the end of the run.
    pub async fn change_setting(&self, key: &str, value: Value, env: &StepEnv<'_>) -> Result<(), Trouble> {
        let world = env.world;
        let leader = target::resolve("leader", world).await?;
        let stored = world.dcs(&world.deployment().plan.scope, "config").await;
        let (config, _) = stored.map_err(|error| Trouble::NotThere(Text::of(error)))?;

        // `null` removes a key that the cluster did not have.
        let former = config.map_or(Value::Null, |config| config.value()[key].clone());
        let spec = FaultSpec {
            nodes: Vec::new(),
            former_settings: Map::from_iter([(key.to_owned(), former)]),
            ..FaultSpec::to_node(FaultKind::Heal, &leader.node)
        };
        let unrecorded = |error| {
            Trouble::Infra(text!(
                "изменение `{key}` не удалось записать в журнал: {error}",
                "the change of `{key}` could not be recorded in the journal: {error}"
            ))
        };

        let change = self.plan(spec, leader, env).map_err(unrecorded)?;
        configure(&Map::from_iter([(key.to_owned(), value)]), world).await.map_err(Trouble::NotThere)?;
        self.settle(&change).map_err(unrecorded)
    }

    /// Undoes all such changes.
    pub async fn restore_settings(&self, world: &dyn World) -> Result<(), Text> {
        for change in self.in_effect() {
            if !change.spec().former_settings.is_empty() {
                self.undo(&change.entry, world).await?;
            }
        }
        Ok(())
    }
}

/// Any agent can store the settings, so this works while a node is down.
pub(super) async fn configure(settings: &Map<String, Value>, world: &dyn World) -> Result<(), Text> {
    let deployment = world.deployment();
    let body = Value::Object(settings.clone());

    let mut last_error = Text::default();
    for node in deployment.members_of(&deployment.plan.scope) {
        match world.operate(&node.name, Operation::Configure, &body, QUESTION_LIMIT).await {
            Ok(answer) if answer.status == 200 => return Ok(()),
            Ok(answer) => last_error = text!("{}: статус {}", "{}: status {}", node.name, answer.status),
            Err(error) => last_error = Text::of(error),
        }
    }
    Err(text!(
        "ни один агент не изменил конфигурацию: {last_error}",
        "no agent changed the configuration: {last_error}"
    ))
}
