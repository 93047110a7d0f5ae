//! The phases of an outage: the clients' gap, divided at the observed events.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::run::Outage;

/// A phase of an outage, named after the event at its end.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Phase {
    /// `fault` (before the fault), `detected`, `lock_free`, `lock_taken`, `promoted`, `proxy_up`, `first_ack`; or
    /// `unacknowledged`, the last phase of a gap that did not end with an acknowledged write. For HTTP requests,
    /// the last two are `first_success` and `no_success`. Commands can have `role_taken`.
    pub name: String,
    /// Its start, in ms since the start of the run.
    pub from: u64,
    /// Its end.
    pub to: u64,
}

impl Phase {
    /// Its duration in ms.
    pub fn took(&self) -> u64 {
        self.to - self.from
    }

    /// False for the time before the fault, and for a phase of less than a tenth of a second.
    pub fn is_noticeable(&self) -> bool {
        self.name != "fault" && self.took() >= 100
    }
}

/// Divides the gap at the fault and at the events within it. The phases are in order and add up exactly to the gap;
/// events after the first acknowledged write are ignored.
pub fn phases(outage: &Outage) -> Vec<Phase> {
    let (start, end) = (outage.gap.0, outage.gap.1.max(outage.gap.0));
    let fault = outage.fault_at_ms.map(|at| ("fault", at));
    let marks = outage.marks.iter().map(|(name, at)| (name.as_str(), *at));
    // A write can be acknowledged before a sampler sees the promotion or HAProxy's change. Such an event has the time of
    // that write. It ends the last phase, because the clients waited for it.
    let time_of = |wanted: &str| marks.clone().find(|(name, _)| *name == wanted).map(|(_, at)| at);
    // Without agents there is no lock, only the promotion.
    let is_elected = time_of("lock_taken").map_or(time_of("promoted").is_some(), |at| at < end);
    let is_within = |at: u64| (start..end).contains(&at) || (at == end && outage.closed && is_elected);
    let mut cuts: Vec<(&str, u64)> = fault
        .into_iter()
        .chain(marks.filter(|(name, _)| !matches!(*name, "fault" | "first_ack")))
        .filter(|(_, at)| is_within(*at))
        .collect();
    cuts.sort_by_key(|(_, at)| *at);
    let (closed, open) =
        if outage.is_http() { ("first_success", "no_success") } else { ("first_ack", "unacknowledged") };
    cuts.push((if outage.closed { closed } else { open }, end));
    let mut from = start;
    let mut phases = Vec::with_capacity(cuts.len());
    for (name, to) in cuts {
        if to > from {
            phases.push(Phase { name: name.to_owned(), from, to });
        }
        from = to;
    }
    phases
}

/// The longest phase. The time before the fault does not count, because it is not caused by the fault.
pub fn dominant(phases: &[Phase]) -> Option<&Phase> {
    let caused = || phases.iter().filter(|phase| phase.name != "fault");
    caused().max_by_key(|phase| phase.took()).or(phases.first())
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;
    use crate::outage::testing::outage;

    #[test]
    fn events_divide_the_gap_in_order_of_time() {
        let cut = phases(&outage((100, 900), Some(120), &[("promoted", 400), ("lock_taken", 300), ("first_ack", 900)]));
        let found: Vec<_> = cut.iter().map(|phase| (phase.name.as_str(), phase.took())).collect();
        assert_eq!(found, [("fault", 20), ("lock_taken", 180), ("promoted", 100), ("first_ack", 500)]);
        assert_eq!(dominant(&cut).map(|phase| phase.name.as_str()), Some("first_ack"));
    }

    #[test]
    fn an_event_at_the_time_of_the_first_write_ends_the_last_phase() {
        let last = |marks: &[(&str, u64)]| phases(&outage((100, 900), None, marks)).pop().unwrap().name;
        assert_eq!(last(&[("lock_taken", 300), ("promoted", 900), ("first_ack", 900)]), "promoted");
        assert_eq!(last(&[("lock_taken", 300), ("promoted", 400), ("proxy_up", 900)]), "proxy_up");
        assert_eq!(last(&[("lock_taken", 300), ("promoted", 900), ("proxy_up", 900)]), "promoted");
        assert_eq!(last(&[("detected", 300), ("promoted", 900)]), "promoted", "without agents");
        assert_eq!(last(&[("lock_taken", 900), ("promoted", 900)]), "first_ack", "no election was seen in the gap");
    }

    #[test]
    fn an_event_after_the_first_write_is_ignored() {
        let cut = phases(&outage((100, 900), None, &[("proxy_up", 950)]));
        assert_eq!(cut, [Phase { name: "first_ack".to_owned(), from: 100, to: 900 }]);
    }

    #[test]
    fn a_gap_without_a_final_write_ends_with_unacknowledged() {
        let open = Outage { closed: false, ..outage((100, 900), Some(100), &[("lock_free", 300)]) };
        let found: Vec<_> = phases(&open).iter().map(|phase| (phase.name.clone(), phase.took())).collect();
        assert_eq!(found, [("lock_free".to_owned(), 200), ("unacknowledged".to_owned(), 600)]);
    }

    #[test]
    fn the_time_before_the_fault_is_never_the_longest_phase() {
        let cut = phases(&outage((100, 900), Some(700), &[("lock_free", 750)]));
        assert_eq!(dominant(&cut).map(|phase| phase.name.as_str()), Some("first_ack"));
    }

    proptest! {
        #[test]
        fn phases_always_add_up(start in 0..1_000_u64, length in 0..1_000_u64, fault in 0..2_500_u64,
                                marks in proptest::collection::vec(0..2_500_u64, 0..5)) {
            let names: Vec<_> = marks.iter().map(|at| ("promoted", *at)).collect();
            let cut = phases(&outage((start, start + length), Some(fault), &names));
            prop_assert_eq!(cut.iter().map(Phase::took).sum::<u64>(), length);
            prop_assert!(cut.windows(2).all(|pair| pair[0].to == pair[1].from));
        }
    }
}
