//! Monitors the cluster during a run: the leader and sync keys, each PostgreSQL node and its agent, HAProxy's
//! statistics, and the candidates for the leader key. Each has its own task, so a node that hangs does not delay the
//! others.
//!
//! Changes are stored as [`Sample`]s with the run's clock. The role changes of the run and the events of an outage
//! ([`labrun_record::outage`]) are calculated from them by pure functions.

mod clusters;
pub mod follow;
mod plain;
pub mod roles;
mod samplers;
pub mod tail;

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use tokio::task::JoinHandle;

use super::recorder::Recorder;
use super::roles::ServiceRoles;
use super::{Cancel, Canceller, cancellation};
use labrun_deploy::Deployment;
use labrun_observe::DcsView;
use labrun_record::outage::{NodeState, Sample, SampleData};

/// The time between two samples while a workload runs.
const BUSY: Duration = Duration::from_millis(50);
/// The time between two samples otherwise.
const CALM: Duration = Duration::from_millis(500);

/// The shortest time between two samples of a cluster that is in use.
const GENTLE: Duration = Duration::from_millis(100);
/// The same for samples that need a new connection each, often with TLS.
const GENTLE_REQUEST: Duration = Duration::from_millis(250);
/// The shortest time between two samples that each start a program.
pub(crate) const COMMAND: Duration = Duration::from_millis(200);

/// The samples of a run, shared by its samplers.
#[derive(Clone)]
pub struct Samples {
    recorder: Arc<Recorder>,
    members: Arc<Vec<(String, String)>>,
    state: Arc<Mutex<State>>,
}

struct State {
    samples: Vec<Sample>,
    roles: roles::Tracker,
    /// For each server without an agent: when the last completed query of its sampler began.
    queried_us: BTreeMap<String, u64>,
}

impl Samples {
    fn new(recorder: Arc<Recorder>, members: Vec<(String, String)>, clusters: roles::Clusters) -> Samples {
        let tracker = roles::Tracker::new(members.clone(), clusters);
        let state = State { samples: Vec::new(), roles: tracker, queried_us: BTreeMap::new() };
        Samples { recorder, members: Arc::new(members), state: Arc::new(Mutex::new(state)) }
    }

    /// Stores an observation with the current time, and records the role changes that follow from it.
    pub(crate) fn keep(&self, seen: SampleData) {
        let at_us = self.recorder.now_us();
        let changes = {
            let mut state = self.lock();
            state.samples.push(Sample { at_us, seen: seen.clone() });
            state.roles.saw(at_us, &seen)
        };
        changes.into_iter().for_each(|change| self.recorder.role_changed(change));
    }

    /// Records the role changes that follow from the keys of the cluster `scope`.
    fn keep_keys(&self, scope: &str, keys: &DcsView) {
        let at_us = self.recorder.now_us();
        let changes = self.lock().roles.saw_keys(at_us, scope, keys);
        changes.into_iter().for_each(|change| self.recorder.role_changed(change));
    }

    /// Stores the state of a server without an agent, with its synchronous standbys, and records the role changes.
    fn keep_server(&self, node: &str, word: Option<NodeState>, sync: Vec<String>) {
        let changes = {
            let mut state = self.lock();
            // The roles follow from the samples of all nodes, so their times must have the same order.
            let at_us = self.recorder.now_us();
            let (changes, keys) = state.roles.saw_server(at_us, node, word, sync);
            let seen = std::iter::once(SampleData::Node { node: node.to_owned(), word }).chain(keys);
            state.samples.extend(seen.map(|seen| Sample { at_us, seen }));
            changes
        };
        changes.into_iter().for_each(|change| self.recorder.role_changed(change));
    }

    fn keep_query_time(&self, node: &str, began_us: u64) {
        self.lock().queried_us.insert(node.to_owned(), began_us);
    }

    /// Waits until every server without an agent has been queried again. A step can change its role at once, and a check
    /// can end sooner than a sampler notices that.
    pub async fn catch_up(&self) {
        let now_us = self.recorder.now_us();
        let waiting = async {
            while self.lock().queried_us.values().any(|began_us| *began_us < now_us) {
                tokio::time::sleep(BUSY).await;
            }
        };
        // The query in progress and the next one can each wait for a connection and for an answer.
        let _ = tokio::time::timeout(4 * samplers::LIMIT, waiting).await;
    }

    /// All observations so far, in order of time.
    pub fn all(&self) -> Vec<Sample> {
        self.lock().samples.clone()
    }

    /// Removes and returns the observations since the last call, so that a long-running reader needs no more memory over
    /// time.
    pub fn take(&self) -> Vec<Sample> {
        std::mem::take(&mut self.lock().samples)
    }

    /// Nodes and their members.
    pub fn members(&self) -> &[(String, String)] {
        &self.members
    }

    fn lock(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// The sampling rate: higher while a workload runs, or a check that can change roles.
#[derive(Clone, Default)]
pub struct Pace {
    workload: Arc<AtomicBool>,
    check: Arc<AtomicBool>,
    is_gentle: bool,
}

impl Pace {
    /// Records whether a workload is running.
    pub fn set_busy(&self, busy: bool) {
        self.workload.store(busy, Ordering::Relaxed);
    }

    /// Records whether such a check is running.
    pub fn set_checking(&self, checking: bool) {
        self.check.store(checking, Ordering::Relaxed);
    }

    /// Whether the higher rate is set.
    pub fn is_busy(&self) -> bool {
        self.workload.load(Ordering::Relaxed) || self.check.load(Ordering::Relaxed)
    }

    async fn rest(&self, stop: &Cancel) {
        self.rest_for(if self.is_gentle { GENTLE } else { BUSY }, stop).await;
    }

    async fn rest_after_request(&self, stop: &Cancel) {
        self.rest_for(if self.is_gentle { GENTLE_REQUEST } else { BUSY }, stop).await;
    }

    async fn rest_for(&self, busy: Duration, stop: &Cancel) {
        let calm = !self.is_busy();
        let until = tokio::time::Instant::now() + if calm { CALM } else { busy };
        // A long pause ends early when a workload starts, so that no part of a fault is missed.
        while tokio::time::Instant::now() < until && !stop.is_cancelled() {
            tokio::time::sleep(BUSY).await;
            if calm && self.is_busy() {
                return;
            }
        }
    }
}

/// The running samplers. They stop when this is dropped.
pub struct Watcher {
    /// Their observations.
    pub samples: Samples,
    /// Their sampling rate.
    pub pace: Pace,
    /// The services whose roles they sample.
    pub roles: ServiceRoles,
    stop: Canceller,
    tasks: Vec<JoinHandle<()>>,
}

impl Watcher {
    /// Starts to monitor `deployment`.
    pub fn start(deployment: &Deployment, recorder: &Arc<Recorder>) -> Watcher {
        Watcher::with_pace(deployment, recorder, Pace::default())
    }

    /// The same at a lower rate, for a cluster that is in use.
    pub fn start_gently(deployment: &Deployment, recorder: &Arc<Recorder>) -> Watcher {
        Watcher::with_pace(deployment, recorder, Pace { is_gentle: true, ..Pace::default() })
    }

    /// One that samples nothing, for checks that cannot change a role, and that take less time than a sample.
    pub fn idle(deployment: &Deployment, recorder: &Arc<Recorder>) -> Watcher {
        let samples = Samples::new(Arc::clone(recorder), Vec::new(), roles::Clusters::of(deployment));
        let (stop, _) = cancellation();
        Watcher { samples, pace: Pace::default(), roles: ServiceRoles::default(), stop, tasks: Vec::new() }
    }

    fn with_pace(deployment: &Deployment, recorder: &Arc<Recorder>, pace: Pace) -> Watcher {
        let members = deployment.postgres_nodes().filter_map(roles::member_of).collect();
        let samples = Samples::new(Arc::clone(recorder), members, roles::Clusters::of(deployment));
        let (stop, cancel) = cancellation();
        let mut tasks = samplers::spawn(deployment, &samples, &pace, &cancel);
        let roles = ServiceRoles::new(deployment, Some(recorder));
        tasks.extend(roles.members().iter().map(|member| {
            let (member, pace, stop) = (Arc::clone(member), pace.clone(), cancel.clone());
            tokio::spawn(async move {
                while !stop.is_cancelled() {
                    member.ask().await;
                    pace.rest_for(COMMAND, &stop).await;
                }
            })
        }));
        Watcher { samples, pace, roles, stop, tasks }
    }

    /// Stops monitoring.
    pub async fn end(mut self) {
        self.stop.cancel();
        for task in std::mem::take(&mut self.tasks) {
            task.abort();
            let _ = task.await;
        }
    }
}

impl Drop for Watcher {
    fn drop(&mut self) {
        self.stop.cancel();
        self.tasks.iter().for_each(JoinHandle::abort);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_rate_stays_high_if_a_workload_ends_before_its_check() {
        let pace = Pace::default();
        pace.set_checking(true);
        pace.set_busy(false);
        assert!(pace.is_busy());
        pace.set_checking(false);
        assert!(!pace.is_busy());
    }

    #[tokio::test(start_paused = true)]
    async fn a_cluster_in_use_gets_at_most_four_requests_a_second_from_a_sampler() {
        let pace = Pace { is_gentle: true, ..Pace::default() };
        pace.set_busy(true);
        let began = tokio::time::Instant::now();
        pace.rest_after_request(&Cancel::never()).await;
        assert!((GENTLE_REQUEST..CALM).contains(&began.elapsed()));
    }

    #[tokio::test(start_paused = true)]
    async fn catching_up_waits_for_a_query_that_began_later() {
        let recorder = Arc::new(Recorder::new(Vec::new()));
        let samples = Samples::new(Arc::clone(&recorder), Vec::new(), roles::Clusters::default());
        samples.keep_query_time("pg-a", 0);
        tokio::time::sleep(CALM).await;
        let began = tokio::time::Instant::now();
        let sampler = async {
            tokio::time::sleep(CALM).await;
            samples.keep_query_time("pg-a", recorder.now_us());
        };
        let waited = async {
            samples.catch_up().await;
            began.elapsed()
        };
        let (waited, ()) = tokio::join!(waited, sampler);
        assert!((CALM..2 * CALM).contains(&waited), "{waited:?}");
    }
}
