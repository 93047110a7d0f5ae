//! The value of `synchronous_standby_names` that is in force, and the one for a node without standbys.

use crate::cluster::Lsn;
use crate::config::SyncMode;
use crate::decide::verdicts::sync::strict;
use crate::decide::view::{Checkpointer, Server, View};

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

/// Whether commits follow the setting that the sessions show.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Effect {
    /// It is being changed, or was set by an earlier run of the agent.
    Unknown,
    /// The WAL senders apply it, but commits may still be acknowledged without any standby. A standby that entered the sync
    /// key now could take over without them.
    AwaitsCheckpointer,
    /// All commits after this WAL position follow it.
    Since(Lsn),
}

impl Effect {
    pub fn since(self) -> Option<Lsn> {
        match self {
            Effect::Since(position) => Some(position),
            Effect::Unknown | Effect::AwaitsCheckpointer => None,
        }
    }
}

pub fn effect(view: &View, server: &Server) -> Effect {
    let Some(setting) = view.facts.sync_setting.as_ref().filter(|setting| setting.names == server.sync_names) else {
        return Effect::Unknown;
    };
    if setting.names.is_empty() {
        return Effect::Since(setting.since);
    }
    match view.facts.checkpointer {
        Checkpointer::HasNames(since) => Effect::Since(since.max(setting.since)),
        Checkpointer::Unknown | Checkpointer::Busy => Effect::AwaitsCheckpointer,
    }
}

/// Whether a standby that is promoted now could acknowledge commits alone, although strict mode forbids that.
pub fn would_break_strict_mode(view: &View, server: &Server) -> bool {
    let is_awaited = !matches!(view.facts.checkpointer, Checkpointer::HasNames(_));
    // If another file overrides the setting with an empty value, there is nothing to wait for.
    strict::is_on(view) && !server.sync_names.is_empty() && is_awaited
}
