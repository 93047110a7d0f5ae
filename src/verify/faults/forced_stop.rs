//! Recognizes a stop that has ended in a kill, because the node did not end on the signal.

use serde_json::json;

use super::journal::FaultSpec;
use crate::world::World;
use crate::{Observation, TypedResult};
use labrun_deploy::Placement;
use labrun_lab::diagnostic::passwords;
use labrun_lab::model::FaultKind;

/// The exit code of a container after SIGKILL.
const KILLED: i64 = 137;

/// A node that had to be killed.
pub(super) struct ForcedStop {
    node: String,
    /// The command of its container.
    command: Option<String>,
}

/// The first node of a fault that had to be killed.
pub(super) async fn find(spec: &FaultSpec, took_ms: u64, world: &dyn World) -> Option<ForcedStop> {
    if spec.kind != FaultKind::Stop {
        return None;
    }
    let deployment = world.deployment();
    for node in &spec.nodes {
        if took_ms < deployment.node(node)?.service.description().stop_limit_s * 1000 {
            continue;
        }
        // A supervisor kills its node at the limit. With several nodes, the time does not tell which one was slow.
        if matches!(deployment.placement, Placement::Local(_)) && spec.nodes.len() == 1 {
            return Some(ForcedStop { node: node.clone(), command: None });
        }
        if let Ok(facts) = world.container_facts(node).await
            && facts.exit_code == Some(KILLED)
        {
            return Some(ForcedStop { node: node.clone(), command: Some(command_line(&facts.command)) });
        }
    }
    None
}

impl ForcedStop {
    pub fn add_to(self, observation: &mut Observation) {
        observation.output += &format!("; {} did not end on the signal, and was killed", self.node);
        if let TypedResult::Fault(fault) = &mut observation.typed {
            fault.killed = Some(self.node);
            fault.killed_command = self.command;
            observation.value = json!(fault);
        }
    }
}

fn command_line(words: &[String]) -> String {
    let quoted = |word: &String| match word.contains(char::is_whitespace) {
        true => format!("\"{}\"", Vec::from_iter(word.split_whitespace()).join(" ")),
        false => word.clone(),
    };
    passwords::masked(&Vec::from_iter(words.iter().map(quoted)).join(" "))
}
