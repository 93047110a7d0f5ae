//! Whether PostgreSQL has shut down, or may outlive this agent.

use crate::decide::view::{Process, View};

/// Whether the keys of this node, including the leader key, remain when the agent ends, until its session expires or a
/// new agent takes them over. In pause mode PostgreSQL keeps running, and no other node should replace this one when
/// the pause ends.
pub fn leaves_keys(view: &View) -> bool {
    view.stopping && ((view.settings.pause && view.pg.process == Process::Up) || unknown_server(view).is_some())
}

pub fn unknown_server(view: &View) -> Option<&str> {
    view.pg.unknown_server.as_deref().filter(|_| view.pg.process == Process::Down && view.job.is_none())
}

/// Whether a primary has written its shutdown checkpoint. It needs no lease from then on.
pub fn is_shut_down(view: &View) -> bool {
    view.pg.shutdown.as_ref().is_some_and(|shutdown| shutdown.checkpoint.is_some())
}
