//! The step `setting`.

use super::prelude::*;
use crate::text;

/// Read the effective value of a setting of PostgreSQL on every node of the first cluster that may lead.
#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct SettingStep {
    /// The setting, such as `synchronous_commit`.
    pub name: String,
}

impl SettingStep {
    /// The statement that reads it.
    pub fn statement(&self) -> String {
        format!("SHOW {}", self.name)
    }
}

impl Action for SettingStep {
    fn properties(&self) -> Properties {
        Properties { needs: Needs::cluster(1), ..default() }
    }

    fn mistakes(&self) -> Vec<Mistake> {
        let name = &self.name;
        if !name.is_empty() && name.chars().all(|c| c.is_ascii_alphanumeric() || "_.".contains(c)) {
            return Vec::new();
        }
        let message = text!("`{name}` — не имя настройки", "`{name}` is not the name of a setting");
        let help = text!("напишите, например, `synchronous_commit`", "write a name such as `synchronous_commit`");
        vec![Mistake::new(Code::UnknownValue, &["name"], message, help)]
    }

    fn preview(&self, _: Fill<'_>) -> Preview {
        let name = &self.name;
        let summary = text!("читает `{name}` на каждом возможном лидере", "reads `{name}` on every node that may lead");
        Preview::new(summary, json!({"setting": name}), Some(self.statement()))
    }
}
