//! Which server gets a request next, while earlier attempts may still be open.
//!
//! A server that is lost does not answer, and neither do those that have forwarded a request to it as their leader, even
//! after they have elected another one. So a request that may be repeated is *hedged*: without an answer, it is sent to
//! one server after another at short intervals, and the first answer counts.

use std::time::{Duration, Instant};

/// How long the latest attempt may take before another one begins.
pub const PATIENCE: Duration = Duration::from_millis(200);
/// How long a hedged request continues although all servers have failed. An election usually takes up to 2 s.
const ELECTION: Duration = Duration::from_secs(3);

/// Limits the additional attempts of a client, because they are only more work for an etcd that is merely slow.
pub struct Budget {
    /// When all attempts that were used will have been earned again.
    full_at: Instant,
}

impl Budget {
    /// Enough for a read and a write that both wait for an election.
    const BURST: u32 = 30;
    const EARNED_EVERY: Duration = Duration::from_secs(1);

    pub fn new(now: Instant) -> Budget {
        Budget { full_at: now }
    }

    /// Takes one attempt, if there is any left.
    pub fn take(&mut self, now: Instant) -> bool {
        let full_at = self.full_at.max(now) + Budget::EARNED_EVERY;
        let is_left = full_at <= now + Budget::BURST * Budget::EARNED_EVERY;
        if is_left {
            self.full_at = full_at;
        }
        is_left
    }
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum State {
    Untried,
    Asked,
    /// An attempt has failed, but a later one may succeed.
    Failed,
    Unusable,
}

/// The attempts of one request. Servers are numbered in the order of preference.
pub struct Attempts {
    servers: Vec<State>,
    /// The server of the latest attempt.
    latest: usize,
    is_hedged: bool,
}

impl Attempts {
    pub fn new(servers: usize) -> Attempts {
        Attempts { servers: vec![State::Untried; servers], latest: 0, is_hedged: false }
    }

    /// Begins the first attempt, or the one after a failure.
    pub fn begin_untried(&mut self) -> Option<usize> {
        let server = self.servers.iter().position(|state| *state == State::Untried)?;
        (self.servers[server], self.latest) = (State::Asked, server);
        Some(server)
    }

    /// Begins an additional attempt, if `may` allows it. A server is left out while it does not accept the connection of
    /// an earlier one.
    pub fn hedge(&mut self, is_connecting: impl Fn(usize) -> bool, may: impl FnOnce() -> bool) -> Option<usize> {
        let count = self.servers.len();
        let mut in_turn = (1..=count).map(|step| (self.latest + step) % count);
        let server = in_turn.find(|server| self.servers[*server] != State::Unusable && !is_connecting(*server))?;
        may().then_some(())?;
        if self.servers[server] == State::Untried {
            self.servers[server] = State::Asked;
        }
        (self.latest, self.is_hedged) = (server, true);
        Some(server)
    }

    pub fn failed(&mut self, server: usize, is_usable: bool) {
        self.servers[server] = if is_usable { State::Failed } else { State::Unusable };
    }

    /// Whether the request has failed. At the end of an election, all servers reject what has waited for it.
    pub fn have_failed(&self, elapsed: Duration) -> bool {
        let may_succeed = self.is_hedged && elapsed < ELECTION;
        self.servers.iter().all(|state| *state == State::Unusable || (*state == State::Failed && !may_succeed))
    }
}

/// Whether the server in use is left for one that `took` this time, after the request has `waited` for both. Servers
/// that are about equally slow do not replace each other.
pub fn is_much_faster(took: Duration, waited: Duration) -> bool {
    2 * took <= waited
}

#[cfg(test)]
mod tests {
    use super::*;

    fn hedge(attempts: &mut Attempts, connecting: &[usize]) -> Option<usize> {
        attempts.hedge(|server| connecting.contains(&server), || true)
    }

    #[test]
    fn servers_are_asked_in_turn_unless_they_are_silent_or_unusable() {
        let mut attempts = Attempts::new(3);
        assert_eq!(attempts.begin_untried(), Some(0));
        assert_eq!([(); 3].map(|()| hedge(&mut attempts, &[])), [1, 2, 0].map(Some));
        assert_eq!([(); 3].map(|()| hedge(&mut attempts, &[0])), [1, 2, 1].map(Some));
        attempts.failed(2, false);
        assert_eq!((hedge(&mut attempts, &[0]), hedge(&mut attempts, &[0, 1])), (Some(1), None));
        assert_eq!((attempts.hedge(|_| false, || false), attempts.begin_untried()), (None, None));
    }

    #[test]
    fn only_a_request_that_had_to_wait_outlasts_a_failure_of_all_servers() {
        for is_hedged in [false, true] {
            let mut attempts = Attempts::new(2);
            attempts.begin_untried();
            assert_eq!(if is_hedged { hedge(&mut attempts, &[]) } else { attempts.begin_untried() }, Some(1));
            attempts.failed(0, false);
            assert!(!attempts.have_failed(ELECTION));
            attempts.failed(1, true);
            assert_eq!((attempts.have_failed(PATIENCE), attempts.have_failed(ELECTION)), (!is_hedged, true));
        }
    }

    #[test]
    fn a_slow_etcd_gets_one_additional_request_per_second() {
        let start = Instant::now();
        let mut budget = Budget::new(start);
        let mut taken = |second| (0..100).filter(|_| budget.take(start + Duration::from_secs(second))).count();
        assert_eq!([0, 1, 2, 12, 1000].map(&mut taken), [30, 1, 1, 10, 30]);
    }

    #[test]
    fn a_server_is_not_left_for_one_that_is_slow_too() {
        let slow = Duration::from_millis(500);
        assert!(is_much_faster(PATIENCE / 10, PATIENCE + PATIENCE / 10) && !is_much_faster(slow, PATIENCE + slow));
    }
}
