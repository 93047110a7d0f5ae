//! What the checks of a lab can damage.

use super::Lab;
use crate::damage::{Damages, Known};

impl Lab {
    /// What its checks can damage in a cluster that labrun did not start; with `only`, the checks of that part.
    pub fn damage(&self, only: Option<&str>) -> Damages {
        let mut all = Damages::new();
        let parts = self.parts.iter().filter(|part| only.is_none_or(|id| part.id == id));
        for check in parts.flat_map(|part| &part.checks) {
            let known = Known { topology: &self.file.topology, values: check.known_values() };
            // An optional `recreate` is skipped in such a cluster.
            let steps = check.check.steps.iter().chain(&check.check.finally).filter(|step| !step.is_optional_fault());
            for damage in steps.flat_map(|step| step.action.damage(&known)) {
                let checks = all.entry(damage).or_default();
                if !checks.contains(&check.id) {
                    checks.push(check.id.clone());
                }
            }
        }
        all
    }
}
