//! The findings that a lab accepts with `tolerate`, and what an accepted end costs.

use labrun_lab::text;

use super::{Case, Finding, FindingKind, Observed};

/// A time in which a service did not run steadily. The times are in µs since the start of the run.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Downtime {
    pub node: String,
    pub from_us: u64,
    /// When it was started for the last time; `None` if labrun gave up waiting for that.
    pub to_us: Option<u64>,
}

/// Accepts the findings of these kinds. The others get the line that would accept them, if there is one.
pub fn tolerate(mut case: Case, tolerated: &[FindingKind]) -> Case {
    for mut finding in std::mem::take(&mut case.findings) {
        let mut words: Vec<&str> = tolerated.iter().filter_map(|kind| kind.word()).collect();
        let is_tolerated = tolerated.contains(&finding.kind);
        if let Some(word) = finding.kind.word() {
            if !is_tolerated {
                words.push(word);
            }
            finding.accepted_by = Some(format!("tolerate: [{}]", words.join(", ")));
        }

        if is_tolerated {
            case.accepted.push(finding);
        } else {
            case.findings.push(finding);
        }
    }
    case
}

/// The services that have not come back from an end.
pub(super) fn services_staying_down(observed: &Observed) -> Vec<Finding> {
    let mut findings = Vec::new();
    for Downtime { node, .. } in observed.downtimes.iter().filter(|downtime| downtime.to_us.is_none()) {
        let seen = text!(
            "сервис {node} после завершения не запущен снова или продолжает завершаться",
            "after its end, {node} was not started again, or keeps ending"
        );
        findings.push(Finding::new(FindingKind::StaysDown, seen));
    }
    findings
}

/// The service whose restart was the longest outage, and that time in ms. Requests succeeded again at `back_us`. An end before
/// that belongs to the outage of the fault, and a later one is an outage of its own.
pub(super) fn longest_restart(observed: &Observed, back_us: u64) -> Option<(&str, u64)> {
    let mut outages = Vec::new();
    for downtime in &observed.downtimes {
        let Some(to_us) = downtime.to_us else { continue };
        let from_us = if downtime.from_us <= back_us { observed.began_us } else { downtime.from_us };
        outages.push((downtime.node.as_str(), to_us.saturating_sub(from_us) / 1000));
    }
    outages.into_iter().max_by_key(|(_, ms)| *ms)
}
