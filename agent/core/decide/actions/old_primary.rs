//! Keeps a primary with old data away from the lease, and from its former standbys.

use crate::clock::Moment;
use crate::cluster::Cluster;
use crate::decide::actions::decision::{Action, Decision, Job};
use crate::decide::verdicts::{failover, members, old_data};
use crate::decide::view::{StopMode, View};

pub fn ask_members(members: Vec<(String, String)>) -> Decision {
    let status = "asking the members whether they have WAL that this former primary lacks";
    Decision::act(status, Action::AskPeers(members))
}

/// What a running primary does instead of acquiring a free lease.
pub fn before_free_lease(view: &View, cluster: &Cluster) -> Option<Decision> {
    let Some(old) = view.facts.data.old() else { return old_data::members_to_ask(view, cluster).map(ask_members) };
    let has_rivals = !members::other_members(view, cluster).is_empty();
    if failover::is_forced(cluster, &view.me.name)
        || (!has_rivals && old_data::against_election(view, cluster).is_none())
    {
        return None;
    }

    // Nothing is stopped in a pause. With the lease, it would get the clients and keep leading after the pause.
    if view.settings.pause {
        return Some(Decision::wait(format!(
            "paused: continue to run as primary without lock: {old}. To accept the loss, choose this node with \
             `labrun-agent ctl failover`, and reinitialise the others"
        )));
    }

    // A clean shutdown would put its WAL into the archive, under the name of a file with the real commits.
    Some(Decision::act(format!("no leader, but {old}: stopping PostgreSQL"), Job::Stop { mode: StopMode::Immediate }))
}

/// Forked data stays down while the others elect a leader. Its former standbys would connect, and overwrite their last
/// WAL file with its own. Later it starts, so that an operator can choose it.
pub fn before_start_without_leader(view: &View, cluster: &Cluster, now: Moment) -> Option<Decision> {
    let old = view.facts.data.old().filter(|old| old.has_own_wal)?;
    let has_rivals = !members::other_members(view, cluster).is_empty();
    if !has_rivals || !old_data::is_early_in_the_race(view, now) || failover::is_forced(cluster, &view.me.name) {
        return None;
    }
    Some(Decision::wait(format!("no leader, but {old}: waiting for another node to take over")))
}

#[cfg(test)]
mod tests;
