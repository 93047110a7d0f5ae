//! The lease: without it, PostgreSQL does not accept writes.
//!
//! Patroni demotes the leader as soon as the DCS has been unavailable for `retry_timeout`. labrun-agent lets it
//! accept writes as long as our session, and therefore the leader key, certainly exists, and stops PostgreSQL some time
//! before it may expire. If the agent is too late, the guard process does it (`agent/src/guard/`).

use std::time::Duration;

use crate::clock::Moment;
use crate::decide::verdicts::postgres;
use crate::decide::view::{JobKind, Process, View};

/// Whether this node has a valid lease, and why.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Validity {
    /// The leader key is ours and certainly exists.
    ByKey,
    /// The leader key has our name, and all members have promised to follow us in failsafe mode.
    ByPromises,
    /// The leader key was ours, but may have expired.
    Expired,
    /// The leader key does not exist, has not been read, or belongs to the previous agent.
    Free,
    /// Another node holds it, perhaps under our name.
    Others,
}

pub fn validity(view: &View, now: Moment) -> Validity {
    if view.facts.identity.is_displaced() {
        return Validity::Others;
    }
    let Some(leader) = view.dcs.cluster.as_ref().and_then(|cluster| cluster.leader.as_ref()) else {
        return Validity::Free;
    };

    let has_our_name = leader.name == view.me.name;
    if view.is_mine(leader) && now < view.key_until() {
        Validity::ByKey
    } else if has_our_name && now < view.dcs.failsafe_until {
        Validity::ByPromises
    } else if view.is_mine(leader) {
        Validity::Expired
    } else if has_our_name {
        Validity::Free
    } else {
        Validity::Others
    }
}

pub fn holds_lease(view: &View, now: Moment) -> bool {
    matches!(validity(view, now), Validity::ByKey | Validity::ByPromises)
}

/// What the lease means for a primary, which needs time to stop.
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

/// The time by which the agent must have stopped a primary. A watchdog gets its keepalives with the renewals of the lease,
/// and expires before it. Unless PostgreSQL has stopped by then, an outage of the store would reset a healthy machine.
pub fn stopped_by(view: &View) -> Moment {
    let Some(countdown) = view.watchdog.countdown else {
        return until(view);
    };

    // In failsafe mode, keepalives can be this far apart. A timeout that is barely longer leaves no time for a stop.
    let longest_interval = view.settings.loop_wait.max(view.settings.ttl / 3);
    if countdown.timeout <= longest_interval + margin(view) {
        return until(view);
    }

    until(view).min(countdown.since + countdown.timeout)
}

pub fn standing(view: &View, now: Moment) -> Standing {
    let in_time = match validity(view, now) {
        Validity::Others => return Standing::Others,
        // The store is back, so the key of the previous agent can be taken over.
        Validity::ByPromises if view.dcs.reachable && !view.leads() => Standing::Free,
        Validity::ByKey | Validity::ByPromises | Validity::Expired => Standing::Held,
        Validity::Free => Standing::Free,
    };
    let left = now.until(stopped_by(view));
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
