//! The step `roles`.

use super::prelude::*;
use crate::text;
use crate::topology::Topology;

/// Ask the services for the roles that `topology.roles` defines.
#[derive(Debug, Clone, Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct RolesStep {}

impl Action for RolesStep {
    fn properties(&self) -> Properties {
        Properties::default()
    }

    fn preview(&self, _: Fill<'_>) -> Preview {
        Preview::new(text!("запрашивает роли сервисов", "asks the services for their roles"), json!("roles"), None)
    }

    fn mistakes_in(&self, topology: &Topology) -> Vec<Mistake> {
        let message = text!("в этой лабораторной у сервисов нет ролей", "this lab defines no roles of services");
        let help = text!(
            "опишите их в `topology.roles`; роли PostgreSQL показывает шаг `cluster`",
            "define them in `topology.roles`; the step `cluster` shows those of PostgreSQL"
        );
        Vec::from_iter(topology.roles.is_empty().then(|| Mistake::new(Code::UnknownTarget, &[], message, help)))
    }
}
