//! What became of an application's writes. A row may arrive long after its acknowledgement, as through a queue.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use crate::history::Op;

/// The time that a row may take to arrive while there is no fault.
pub const USUAL_DELAY: Duration = Duration::from_secs(10);

/// What the looks at the rows of some requests have shown.
#[derive(Debug, Clone, Default)]
pub struct Rows {
    /// The ids at the last look, each as often as it is stored; `None` before the first look.
    pub stored: Option<Vec<u64>>,
    /// The acknowledged ids that a look did not find, each with the time of the last such look.
    missed_at_us: BTreeMap<u64, u64>,
}

impl Rows {
    /// Adds a look that began at `at_us`.
    pub fn add_look(&mut self, requests: &[Op], stored: Vec<u64>, at_us: u64) {
        self.stored = Some(stored);
        for request in self.missing(requests) {
            if request.done_us <= at_us {
                self.missed_at_us.insert(request.id, at_us);
            }
        }
    }

    /// The acknowledged requests whose rows the last look did not find.
    pub fn missing<'r>(&self, requests: &'r [Op]) -> Vec<&'r Op> {
        let found: BTreeSet<&u64> = self.stored.iter().flatten().collect();
        requests.iter().filter(|request| request.acked_by().is_some() && !found.contains(&request.id)).collect()
    }

    /// Whether even the latest acknowledged write is missing. Then nothing is being stored, and the rows may still come.
    pub fn has_stalled(&self, requests: &[Op]) -> bool {
        let latest = requests.iter().filter(|request| request.acked_by().is_some()).max_by_key(|it| it.done_us);
        self.stored.as_ref().zip(latest).is_some_and(|(stored, latest)| !stored.contains(&latest.id))
    }

    /// The longest outage that rows show which have arrived late. The fault was first felt at `began_us`, and requests
    /// succeeded again at `back_us`.
    pub(super) fn outage_ms(&self, requests: &[Op], began_us: u64, back_us: u64) -> Option<u64> {
        let found: BTreeSet<&u64> = self.stored.iter().flatten().collect();
        let mut longest_us = None;
        for request in requests.iter().filter(|request| found.contains(&request.id)) {
            let Some(&missed_at_us) = self.missed_at_us.get(&request.id) else { continue };
            let delay_us = missed_at_us.saturating_sub(request.done_us);

            // The outage lasts until the writes from its time are stored. A later write is always on its way for a moment.
            if request.done_us <= back_us {
                longest_us = longest_us.max(Some(missed_at_us.saturating_sub(began_us)));
            } else if Duration::from_micros(delay_us) > USUAL_DELAY {
                longest_us = longest_us.max(Some(delay_us));
            }
        }
        longest_us.map(|us| us / 1000)
    }
}
