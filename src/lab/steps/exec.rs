//! The step `exec`.

use super::prelude::*;
use crate::text;

/// Run a program on a node.
#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct ExecStep {
    /// A role or a node.
    pub on: String,
    /// The role or node that the program is meant for. `argv` can use its `to.name`, `to.address` and `to.ports`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub to: Option<String>,
    /// The program and its arguments. Each is a template. No shell is used.
    pub argv: Vec<String>,
    /// Whether it runs only once, even if it fails. `within` is then only its time limit [default: false].
    #[serde(default)]
    pub once: bool,
}

impl Action for ExecStep {
    fn properties(&self) -> Properties {
        Properties {
            targets: &["on", "to"],
            templates: &["argv"],
            runs_once: self.once,
            is_long: true,
            reaches_any_node: true,
            ..default()
        }
    }

    fn damage(&self, known: &Known<'_>) -> Vec<Damage> {
        let command = known.fill(&self.argv.join(" "));
        if command.contains("pg_promote") || (command.contains("pg_ctl") && command.contains("promote")) {
            return vec![Damage::Promotion, Damage::Failover, Damage::Program];
        }
        vec![Damage::Program]
    }

    fn own_values(&self, key: &str) -> Vec<(&'static str, Type)> {
        Vec::from_iter((key == "argv" && self.to.is_some()).then(|| ("to", crate::topology::node_values::addressee())))
    }

    fn preview(&self, fill: Fill<'_>) -> Preview {
        let argv: Vec<String> = self.argv.iter().map(|word| fill(word)).collect();
        let summary = text!("запускает программу", "runs a program");
        Preview::new(summary, json!({"exec": {"argv": argv}}), Some(argv.join(" ")))
    }
}
