//! The step `edit`.

use super::prelude::*;
use crate::text;
use crate::yaml;

/// Change the configuration file of an agent or of etcd. The change takes effect after a reload or a restart.
#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct EditStep {
    /// A role or a node. The node may be stopped.
    pub on: String,
    /// The settings to change. `null` removes a key. Strings are templates.
    pub set: Map<String, Value>,
}

impl Action for EditStep {
    fn properties(&self) -> Properties {
        Properties { targets: &["on"], templates: &["set"], runs_once: true, ..default() }
    }

    fn damage(&self, _: &Known<'_>) -> Vec<Damage> {
        vec![Damage::Configuration]
    }

    fn preview(&self, fill: Fill<'_>) -> Preview {
        let set = fill(&Self::masked_yaml(&self.set));
        let summary = text!("меняет файл конфигурации", "changes the configuration file");
        Preview::new(summary, json!({"edit": {"set": set}}), Some(set))
    }

    fn mask(&mut self) {
        mask_passwords(&mut self.set);
    }
}

impl EditStep {
    /// Settings as YAML, without passwords.
    pub fn masked_yaml(set: &Map<String, Value>) -> String {
        let mut set = set.clone();
        mask_passwords(&mut set);
        yaml::block(&set).unwrap_or_default()
    }
}

pub(super) fn mask_passwords(settings: &mut Map<String, Value>) {
    for (key, value) in settings {
        if key.ends_with("password") || key == "auth_data" {
            *value = MASK.into();
        } else if let Value::Object(below) = value {
            mask_passwords(below);
        }
    }
}
