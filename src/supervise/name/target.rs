//! Which address the name has at each moment.

use std::net::Ipv4Addr;
use std::time::{Duration, Instant};

#[derive(Debug)]
pub struct Target {
    delay: Duration,
    current: Option<Ipv4Addr>,
    /// A new leader, and when it was first seen.
    next: Option<(Ipv4Addr, Instant)>,
}

impl Target {
    pub fn new(delay: Duration) -> Target {
        Target { delay, current: None, next: None }
    }

    pub fn note_leader(&mut self, leader: Ipv4Addr, now: Instant) {
        if self.current.is_none_or(|current| current == leader) {
            // The first leader needs no delay, and one that has come back needs no move.
            self.current = Some(leader);
            self.next = None;
        } else if self.next.is_none_or(|(next, _)| next != leader) {
            self.next = Some((leader, now));
        }
    }

    /// While there is no leader, this stays the address of the last one.
    pub fn address(&mut self, now: Instant) -> Option<Ipv4Addr> {
        if let Some((next, _)) = self.next.take_if(|(_, since)| now.duration_since(*since) >= self.delay) {
            self.current = Some(next);
        }
        self.current
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_name_moves_after_the_delay_unless_the_former_leader_is_back() {
        let [a, b] = [1, 2].map(|last| Ipv4Addr::new(10, 0, 0, last));
        let start = Instant::now();
        let at = |seconds| start + Duration::from_secs(seconds);
        let mut target = Target::new(Duration::from_secs(5));
        assert_eq!(target.address(at(0)), None);

        target.note_leader(a, at(0));
        target.note_leader(b, at(10));
        target.note_leader(b, at(14));
        assert_eq!(target.address(at(14)), Some(a));
        assert_eq!(target.address(at(15)), Some(b));

        target.note_leader(a, at(20));
        target.note_leader(b, at(22));
        assert_eq!(target.address(at(60)), Some(b));
    }
}
