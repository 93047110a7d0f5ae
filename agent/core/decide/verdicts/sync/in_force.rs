//! The value of `synchronous_standby_names` that is in force, and the one for a node without standbys.

use crate::cluster::Lsn;
use crate::config::SyncMode;
use crate::decide::verdicts::sync::strict;
use crate::decide::view::{Server, View};

/// Whether the agent has already written `names` without effect.
pub fn is_overridden(view: &View, names: &str) -> bool {
    view.facts.sync_override.as_ref().is_some_and(|known| known.written == names)
}

/// The setting while there is no synchronous standby: commits do not wait, or in strict mode wait for one.
pub fn names_without_standbys(view: &View) -> String {
    match view.settings.sync_mode {
        SyncMode::On { strict: true } | SyncMode::Quorum { strict: true } => strict::names(view),
        SyncMode::On { .. } | SyncMode::Quorum { .. } => String::new(),
        SyncMode::Off => view.settings.parameters.get("synchronous_standby_names").cloned().unwrap_or_default(),
    }
}

/// The WAL position from which on all commits follow the current setting; `None` if unknown, because it is being
/// changed or was set by an earlier run of the agent.
pub fn known(view: &View, server: &Server) -> Option<Lsn> {
    view.facts.sync_setting.as_ref().filter(|set| set.names == server.sync_names).map(|set| set.since)
}
