//! The lease: without it, PostgreSQL does not accept writes.
//!
//! Patroni demotes the leader as soon as the DCS has been unavailable for `retry_timeout`. labrun-agent lets it
//! accept writes as long as our session, and therefore the leader key, certainly exists, and stops PostgreSQL some time
//! before it may expire. If the agent is too late, the guard process does it (`agent/src/guard/`).

use std::time::Duration;

use crate::clock::Moment;
use crate::decide::verdicts::postgres;
use crate::decide::view::{JobKind, Process, View};

/// The state of the lease.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Standing {
    /// The leader key is ours and certainly exists.
    Held,
    /// A clean stop must begin now to finish in time.
    Ending,
    /// There is no time left for a clean stop.
    Over,
    /// The leader key does not exist, has not been read, or belongs to the previous agent. There is time to acquire it.
    Free,
    /// Another node holds it.
    Others,
}

/// When the guard process has to stop PostgreSQL.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Term {
    /// The latest time to request an immediate shutdown.
    pub quit: Moment,
    /// The time at which all remaining processes are killed.
    pub kill: Moment,
}

/// How long before the end of the lease PostgreSQL is stopped: a tenth of the lease, between 1 and 3 s. The steps in
/// this time are:
///
/// | before the end | |
/// | --- | --- |
/// | all of this time | a clean shutdown: clients are disconnected immediately, but writing the checkpoint may take longer |
/// | half of it | an immediate shutdown |
/// | a third of it | an immediate shutdown by the guard process, if the agent has not done it |
/// | a sixth of it | SIGKILL to all processes |
pub fn margin_of(lease: Duration) -> Duration {
    (lease / 10).clamp(Duration::from_secs(1), Duration::from_secs(3))
}

pub fn margin(view: &View) -> Duration {
    margin_of(Duration::from_millis(view.dcs.session_timeout))
}

/// The time until which no other node can lead: because of our leader key, or because of the promises of all members in
/// failsafe mode.
pub fn until(view: &View) -> Moment {
    let by_key = if view.leads() { view.key_until() } else { view.dcs.last_lease_until.min(view.dcs.session_until) };
    by_key.max(view.dcs.failsafe_until)
}

pub fn standing(view: &View, now: Moment) -> Standing {
    let granted = now < view.dcs.failsafe_until && !view.dcs.reachable;
    let in_time = match view.dcs.cluster.as_ref().and_then(|cluster| cluster.leader.as_ref()) {
        _ if view.facts.identity.is_displaced() => return Standing::Others,
        Some(leader) if view.is_mine(leader) || (granted && leader.name == view.me.name) => Standing::Held,
        Some(leader) if leader.name != view.me.name => return Standing::Others,
        _ => Standing::Free,
    };
    let left = now.until(until(view));
    // Writing the key is faster than a clean stop.
    let is_renewing = view.dcs.reachable && (in_time == Standing::Free || view.leads_in_former_session());
    if left > margin(view) || (is_renewing && left > margin(view) / 2) {
        in_time
    } else if left > margin(view) / 2 {
        Standing::Ending
    } else {
        Standing::Over
    }
}

/// The time until a primary must begin to stop if it has only the members' promises of failsafe mode.
pub fn left_by_promises(view: &View, now: Moment) -> Duration {
    now.until(view.dcs.failsafe_until).saturating_sub(margin(view))
}

/// Whether PostgreSQL accepts writes or is about to.
pub fn writable(view: &View) -> bool {
    let promoting = view.job.as_ref().is_some_and(|job| match job.kind {
        JobKind::Promote | JobKind::StartPrimary => true,
        JobKind::Restart => view.pg.is_primary(),
        _ => false,
    });
    let runs = view.pg.process == Process::Up && !postgres::is_shut_down(view);
    (runs && (view.pg.is_primary() || view.facts.may_be_promoting)) || promoting
}
