//! Changes a deployment so that it follows its edited lab. `compare` decides what to do, without I/O, and `apply` does it.

mod access_rules;
pub(crate) mod apply;
mod compare;
mod differences;
mod obstacle;
mod options;
mod request;
mod restart;
mod settings;
mod store;
#[cfg(test)]
mod tests;

use serde::Serialize;

pub use crate::deployment::{EditState, Step};
pub use crate::error::EditError;
pub use differences::Difference;
use labrun_lab::{Text, text};
use labrun_topology::NodePlan;
pub use obstacle::{Obstacle, refusal};
pub use options::WrittenOptions;
pub(crate) use request::{Wanted, wanted};
use restart::Cause;
pub use restart::Restart;

/// How a lab differs from its deployment, and what `deploy` does about it.
#[derive(Debug, Clone, Default, Serialize)]
pub struct Edit {
    /// The keys of the lab that differ.
    pub differences: Vec<Difference>,
    /// What has to be done.
    pub steps: Vec<Step>,
    /// The reason and the costs of each restart among the steps.
    pub restarts: Vec<Restart>,
    /// What cannot be changed in place. Nothing is done then.
    pub obstacles: Vec<Obstacle>,
    /// Whether an earlier edit was interrupted or has failed.
    pub unfinished: bool,
}

impl Edit {
    /// Whether the deployment already is what the lab describes.
    pub fn is_empty(&self) -> bool {
        self.differences.is_empty() && self.steps.is_empty() && self.obstacles.is_empty() && !self.unfinished
    }

    /// What differs, one item per line.
    pub fn summary(&self) -> Vec<Text> {
        let mut lines = Vec::from_iter(self.differences.iter().map(Difference::text));
        if self.unfinished {
            lines.push(text!("прошлая правка применена не до конца", "an earlier edit was not applied completely"));
        }
        if lines.is_empty() {
            lines.extend(self.obstacles.iter().map(|obstacle| obstacle.text.clone()).chain(self.actions()));
        }
        lines
    }

    /// What the steps do, one per line.
    pub fn actions(&self) -> Vec<Text> {
        let action = |step: &Step| {
            let is_planned = |restart: &&Restart| *step == Step::Restart { node: restart.node.clone() };
            match self.restarts.iter().find(is_planned) {
                Some(restart) => text!("{}, {}", step.text(), restart.details()),
                None => step.text(),
            }
        };
        self.steps.iter().map(action).collect()
    }

    /// Adds the restart of a node, which also does what its reload would, or the obstacle to that restart.
    fn add_restart(&mut self, old: &NodePlan, cause: &Cause) {
        self.steps.retain(|step| !matches!(step, Step::Reload { node } | Step::Restart { node } if *node == old.name));
        self.steps.push(Step::Restart { node: old.name.clone() });
        self.steps.sort();

        self.restarts.retain(|restart| restart.node != old.name);
        match Restart::plan(old, cause) {
            Ok(restart) => self.restarts.push(restart),
            Err(obstacle) if self.obstacles.contains(&obstacle) => {}
            Err(obstacle) => self.obstacles.push(obstacle),
        }
    }
}

/// The items as an indented list.
pub fn bullets(items: &[Text]) -> Text {
    Text::join(&Vec::from_iter(items.iter().map(|item| text!("  - {item}"))), "\n")
}
