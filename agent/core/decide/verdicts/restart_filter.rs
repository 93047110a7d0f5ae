//! Whether a requested restart applies to this node.

use crate::decide::verdicts::self_report;
use crate::decide::view::View;
use crate::decide::view::requests::Filter;

impl Filter {
    /// The reason if this node does not match; `None` if it does.
    pub fn excludes(&self, view: &View) -> Option<&'static str> {
        let version = view.pg.server.as_ref().map_or(0, |server| server.version);
        if self.role.as_deref().is_some_and(|role| role != self_report::role(view).as_str()) {
            return Some("host role mismatch");
        }
        if self.below_version.is_some_and(|below| below <= version) {
            return Some("postgres version mismatch");
        }
        (self.pending_only && view.pg.pending_restart.is_empty()).then_some("pending restart flag is not set")
    }
}
