//! When an application is back. One success proves little, because only a part of its pool may work.

use std::ops::RangeInclusive;
use std::time::Duration;

use crate::history::Op;

/// How long an application gets after the cluster is back, unless the lab has a target. Common pools wait 30 s themselves.
pub const USUAL_PATIENCE: Duration = Duration::from_secs(30);
/// The successes in a row that show that all connections of a pool work, and the least time that they must cover.
const STEADY_REQUESTS: usize = 40;
const STEADY_US: u64 = 2_000_000;
/// A request that took longer has waited for the database.
const SLOW_US: u64 = 1_000_000;

/// Whether enough requests that were sent after `since_us` have succeeded, with no failure after the first of them.
pub fn is_steady(requests: &[Op], since_us: u64) -> bool {
    let failed = requests.iter().filter(|request| request.acked_by().is_none());
    let from_us = failed.map(|request| request.done_us).max().unwrap_or(0).max(since_us);

    let sent_us: Vec<u64> = requests.iter().map(|request| request.sent_us).filter(|at_us| *at_us > from_us).collect();
    let first_and_last = sent_us.iter().min().zip(sent_us.iter().max());
    sent_us.len() >= STEADY_REQUESTS && first_and_last.is_some_and(|(first, last)| last - first >= STEADY_US)
}

/// When an application that became steady came back: with the first success after its last failure, or with the answer
/// to the last request that waited for the cluster. Without either, it never noticed the fault.
pub fn back_at_us(requests: &[Op], fault_us: u64, cluster_back_us: u64) -> u64 {
    let successes = || requests.iter().filter(|request| request.acked_by().is_some());
    let failures = requests.iter().filter(|request| request.acked_by().is_none() && request.done_us > fault_us);

    let after_failures = failures.map(|request| request.sent_us).max().and_then(|last_us| {
        successes().filter(|request| request.sent_us > last_us).map(|request| request.done_us).min()
    });
    let waited =
        successes().filter(|request| request.sent_us < cluster_back_us && request.done_us - request.sent_us > SLOW_US);
    waited.map(|request| request.done_us).chain(after_failures).fold(fault_us, u64::max)
}

/// The longest time after `since_us` in which requests kept failing. Failures with less than a steady time between them count
/// as one outage.
pub(super) fn longest_relapse_ms(requests: &[Op], since_us: u64) -> Option<u64> {
    let mut failures: Vec<&Op> =
        requests.iter().filter(|request| request.sent_us > since_us && request.acked_by().is_none()).collect();
    failures.sort_by_key(|request| request.sent_us);

    let outages = failures.chunk_by(|one, next| next.sent_us < one.done_us + STEADY_US);
    let lengths_us = outages.filter_map(|outage| Some(outage.last()?.done_us - outage.first()?.sent_us));
    lengths_us.max().map(|us| us / 1000)
}

/// When a fault was first felt, by the application or by labrun's own client, whose longest pause began at `pause_us`. The
/// time before that, in which labrun was still injecting it, is no outage.
pub fn outage_start_us(requests: &[Op], injection_us: RangeInclusive<u64>, pause_us: Option<u64>) -> u64 {
    let (first_us, last_us) = injection_us.into_inner();
    let is_affected = |request: &&Op| {
        request.done_us > first_us && (request.acked_by().is_none() || request.done_us - request.sent_us > SLOW_US)
    };
    let of_application = requests.iter().filter(is_affected).map(|request| request.sent_us).min();
    let of_cluster = pause_us.unwrap_or(first_us);
    of_application.map_or(of_cluster, |at_us| at_us.min(of_cluster)).clamp(first_us, last_us)
}
