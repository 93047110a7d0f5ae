//! Decides when the clients are held and when they are released.
//!
//! A hold begins with an event, never with a lasting condition. So a cluster that stays without a leader costs the
//! clients one hold, after which they get errors as without this program.

use std::fmt;
use std::time::Duration;

use super::Address;
use crate::clock::Moment;

/// The pause between two checks of the leader, at first. It adds to the time that clients wait.
const QUICK: Duration = Duration::from_millis(10);
/// Most changes of the leader take less.
const USUAL: Duration = Duration::from_secs(3);
/// The pause after that time, and when no clients wait.
const SLOW: Duration = Duration::from_millis(100);
const UNHURRIED: Duration = Duration::from_secs(1);

/// Why the clients are held.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Cause {
    /// The leader's agent waits for it.
    Announced,
    /// A switchover is due, and the leader's agent will not announce it.
    Requested,
    NoLeader,
    NotRunning,
    NewLeader,
}

impl fmt::Display for Cause {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Cause::Announced => "the leader is about to stop",
            Cause::Requested => "a switchover was requested",
            Cause::NoLeader => "the cluster has no leader",
            Cause::NotRunning => "the leader's PostgreSQL is not running",
            Cause::NewLeader => "the leader has changed",
        })
    }
}

/// What is to be done now.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Step {
    Pause(Cause),
    /// The clients have waited for the longest time.
    GiveUp,
    /// If the leader can be reached, let the pools use it.
    CheckLeader,
    Wait,
}

#[derive(Default)]
pub struct Hold {
    longest: Duration,
    wanted: Option<Cause>,
    held_since: Option<Moment>,
    /// The pools may not lead to the leader.
    is_unsettled: bool,
    /// The stops that were announced and have not begun. Until then, the leader still answers as such.
    announced: usize,
    /// The last leader in the keys, and what they said against using it; `None` until they have been read.
    seen: Option<(Option<Address>, Option<Cause>)>,
}

impl Hold {
    pub fn new(longest: Duration) -> Hold {
        Hold { longest, ..Hold::default() }
    }

    pub fn stop_announced(&mut self) {
        self.announced += 1;
        self.want(Cause::Announced);
    }

    /// An announced stop has begun, or will not happen.
    pub fn stop_decided(&mut self) {
        self.announced = self.announced.saturating_sub(1);
    }

    /// Takes what the keys say.
    pub fn see(&mut self, leader: Option<&Address>, obstacle: Option<Cause>) {
        let Some((former, earlier)) = self.seen.take() else {
            self.seen = Some((leader.cloned(), obstacle));
            return;
        };
        match obstacle {
            Some(cause) if obstacle != earlier => self.want(cause),
            _ if leader.is_some() && former.is_some() && leader != former.as_ref() => self.want(Cause::NewLeader),
            _ => {}
        }
        self.seen = Some((leader.cloned().or(former), obstacle));
    }

    /// A pool names another node than the leader.
    pub fn misdirected(&mut self) {
        if !self.is_unsettled {
            self.want(Cause::NewLeader);
        }
    }

    fn want(&mut self, cause: Cause) {
        self.is_unsettled = true;
        if self.held_since.is_none() {
            self.wanted.get_or_insert(cause);
        }
    }

    pub fn step(&self, now: Moment) -> Step {
        let obstacle = self.seen.as_ref().and_then(|(_, obstacle)| *obstacle);
        // A member key may say for some time that PostgreSQL does not run when it does.
        let must_wait = self.announced > 0 || matches!(obstacle, Some(Cause::Requested | Cause::NoLeader));
        match (self.wanted, self.held_since) {
            (Some(cause), _) => Step::Pause(cause),
            (_, Some(since)) if now.since(since) >= self.longest => Step::GiveUp,
            _ if self.is_unsettled && !must_wait => Step::CheckLeader,
            _ => Step::Wait,
        }
    }

    /// The time until the next step, unless something happens; `None` if there is nothing to do.
    pub fn pause(&self, now: Moment) -> Option<Duration> {
        match self.held_since {
            _ if self.wanted.is_some() => Some(Duration::ZERO),
            Some(since) => Some(if now.since(since) < USUAL { QUICK } else { SLOW }),
            None => self.is_unsettled.then_some(UNHURRIED),
        }
    }

    pub fn held_since(&self) -> Option<Moment> {
        self.held_since
    }

    /// Also after a failure: the pooler may have executed a command without answering.
    pub fn paused(&mut self, now: Moment) {
        (self.wanted, self.held_since) = (None, Some(now));
    }

    /// `is_settled` says whether the pools now lead to the leader.
    pub fn released(&mut self, is_settled: bool) {
        (self.held_since, self.is_unsettled) = (None, !is_settled);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const NOW: Moment = Moment(1000);
    const LONGEST: Duration = Duration::from_secs(30);

    fn see(hold: &mut Hold, leader: Option<&str>, obstacle: Option<Cause>) -> Step {
        hold.see(leader.map(|host| Address::new(host, 5432)).as_ref(), obstacle);
        hold.step(NOW)
    }

    fn led_by_a() -> Hold {
        let mut hold = Hold::new(LONGEST);
        assert_eq!((see(&mut hold, Some("a"), None), hold.pause(NOW)), (Step::Wait, None));
        hold
    }

    #[test]
    fn the_leader_is_not_checked_before_each_announced_stop_has_begun() {
        let mut hold = led_by_a();
        hold.stop_announced();
        assert_eq!(hold.step(NOW), Step::Pause(Cause::Announced));
        hold.paused(NOW);
        hold.stop_announced();
        hold.stop_decided();
        assert_eq!(hold.step(NOW), Step::Wait);
        hold.stop_decided();
        assert_eq!(hold.step(NOW), Step::CheckLeader);
        hold.released(true);
        assert_eq!((hold.step(NOW), hold.pause(NOW)), (Step::Wait, None));
    }

    #[test]
    fn a_cluster_without_a_leader_costs_one_hold() {
        let mut hold = led_by_a();
        assert_eq!(see(&mut hold, None, Some(Cause::NoLeader)), Step::Pause(Cause::NoLeader));
        hold.paused(NOW);
        assert_eq!((hold.step(NOW), hold.step(NOW + LONGEST)), (Step::Wait, Step::GiveUp));
        hold.released(false);
        assert_eq!(see(&mut hold, None, Some(Cause::NoLeader)), Step::Wait);
        assert_eq!(see(&mut hold, Some("b"), None), Step::Pause(Cause::NewLeader));
    }

    #[test]
    fn a_request_holds_the_clients_until_it_is_withdrawn() {
        let mut hold = led_by_a();
        assert_eq!(see(&mut hold, Some("a"), Some(Cause::Requested)), Step::Pause(Cause::Requested));
        hold.paused(NOW);
        assert_eq!((hold.step(NOW), see(&mut hold, Some("a"), None)), (Step::Wait, Step::CheckLeader));
    }

    #[test]
    fn a_pool_that_cannot_be_moved_is_tried_again_without_a_hold() {
        let mut hold = led_by_a();
        hold.misdirected();
        assert_eq!(hold.step(NOW), Step::Pause(Cause::NewLeader));
        hold.paused(NOW);
        hold.released(false);
        hold.misdirected();
        assert_eq!((hold.step(NOW), hold.pause(NOW)), (Step::CheckLeader, Some(UNHURRIED)));
    }
}
