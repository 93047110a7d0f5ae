//! What the cluster's keys say against sending clients to the leader. Pure.

use std::time::Duration;

use jiff::Timestamp;

use crate::pgbouncer::Cause;
use crate::route::keys::Keys;

/// How long before a scheduled switchover the clients are held, if it will not be announced.
const EARLY: Duration = Duration::from_millis(300);

/// `announces` says whether the leader's agent announces its stops. The clients then need not wait for its checkpoint.
pub fn of(keys: &Keys, announces: bool, now: Timestamp) -> Option<Cause> {
    let Some(leader) = keys.leader() else {
        // In these two modes, a primary may keep running without the key.
        return (!keys.is_paused && keys.failsafe.is_none()).then_some(Cause::NoLeader);
    };
    if !announces && request_due_in(keys, now) == Some(Duration::ZERO) {
        return Some(Cause::Requested);
    }
    match keys.member(leader)?.state.as_str() {
        "running" => None,
        "stopping" | "restarting" if announces => None,
        _ => Some(Cause::NotRunning),
    }
}

/// The time until the clients have to be held for a request to replace the leader.
pub fn request_due_in(keys: &Keys, now: Timestamp) -> Option<Duration> {
    let (request, leader) = (keys.request.as_ref()?, keys.leader()?);
    if request.leader.as_ref().is_some_and(|named| named != leader) || request.candidate.as_deref() == Some(leader) {
        return None;
    }
    let Some(time) = &request.scheduled_at else { return Some(Duration::ZERO) };
    let left = time.parse::<Timestamp>().ok().filter(|_| !keys.is_paused)?.duration_since(now);
    Some(Duration::try_from(left).unwrap_or_default().saturating_sub(EARLY))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::cluster::Failover;
    use crate::route::testing::keys;

    #[test]
    fn only_stops_that_are_not_announced_are_read_from_the_keys() {
        let both = |state: &str, request: &str| {
            let mut keys = Keys { request: Some(Failover::parse(request.as_bytes())), ..keys(Some("a")) };
            keys.members[0].state = state.into();
            [false, true].map(|announces| of(&keys, announces, "2030-01-01T00:00:00Z".parse().unwrap()))
        };
        assert_eq!(both("running", r#"{"leader":"a"}"#), [Some(Cause::Requested), None]);
        assert_eq!(
            both("running", r#"{"scheduled_at":"2030-01-01T00:00:00.2+00:00"}"#),
            [Some(Cause::Requested), None]
        );
        assert_eq!(both("running", r#"{"scheduled_at":"2030-01-01T00:00:01+00:00"}"#), [None, None]);
        assert_eq!(both("running", r#"{"member":"a"}"#), [None, None]);
        assert_eq!(both("restarting", r#"{"leader":"b"}"#), [Some(Cause::NotRunning), None]);
        assert_eq!(both("crashed", r#"{"leader":"b"}"#), [Some(Cause::NotRunning); 2]);
    }

    #[test]
    fn a_missing_leader_key_means_nothing_in_pause_and_failsafe_mode() {
        let obstacle = |keys: Keys| of(&keys, true, Timestamp::UNIX_EPOCH);
        assert_eq!(obstacle(keys(None)), Some(Cause::NoLeader));
        assert_eq!(obstacle(Keys { is_paused: true, ..keys(None) }), None);
        assert_eq!(obstacle(Keys { failsafe: Some(Default::default()), ..keys(None) }), None);
    }
}
