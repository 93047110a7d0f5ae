//! A single change of the synchronous standbys.

use crate::decide::actions::decision::Action;

/// The next action, and whether more will follow.
pub struct Step {
    pub action: Option<Action>,
    pub pending: bool,
}

impl Step {
    pub fn act(action: impl Into<Action>) -> Step {
        Step { action: Some(action.into()), pending: true }
    }
}
