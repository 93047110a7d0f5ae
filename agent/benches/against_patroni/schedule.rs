//! Which cluster may do what, and when.
//!
//! All clusters of a table run at the same time and go through the same phases. A phase begins when all have left the one before.

use std::sync::Mutex;
use std::time::{Duration, Instant};

use crate::results::plan::{Part, Subject};

/// The least time between two faults and between two repairs, while clusters have faults side by side. A repair starts
/// and rewinds a node, which needs much more processor time than a promotion.
const BETWEEN_FAULTS: Duration = Duration::from_secs(1);
const BETWEEN_REPAIRS: Duration = Duration::from_millis(2500);
const LOOK: Duration = Duration::from_millis(200);

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Phase {
    /// One after another.
    LabrunStarts,
    /// Overlapping, because Patroni waits for its next loop most of the time.
    PatroniStarts,
    Idle,
    /// One cluster has clients and a fault, and the others are idle.
    Alone,
    Beside,
}

impl Phase {
    pub fn of(part: Part, subject: Subject) -> Phase {
        match part {
            Part::Start if subject == Subject::Labrun => Phase::LabrunStarts,
            Part::Start => Phase::PatroniStarts,
            Part::Idle => Phase::Idle,
            Part::Fault(fault) if fault.is_measured_alone(subject) => Phase::Alone,
            Part::Fault(_) => Phase::Beside,
        }
    }
}

pub struct Schedule {
    /// The phase that each cluster is in or waits for.
    phases: Mutex<Vec<Phase>>,
    /// Held by the cluster that has the machine to itself.
    pub turn: tokio::sync::Mutex<()>,
    pub faults: Gate,
    pub repairs: Gate,
}

impl Schedule {
    pub fn new(clusters: usize) -> Schedule {
        let phases = Mutex::new(vec![Phase::LabrunStarts; clusters]);
        let (faults, repairs) = (Gate::new(BETWEEN_FAULTS), Gate::new(BETWEEN_REPAIRS));
        Schedule { phases, turn: tokio::sync::Mutex::new(()), faults, repairs }
    }

    /// Blocks until `phase` has begun. Returns the cluster's phase, which is a later one if it has been further.
    pub fn enter(&self, cluster: usize, phase: Phase) -> Phase {
        loop {
            let mut phases = self.phases.lock().unwrap();
            phases[cluster] = phases[cluster].max(phase);
            if phases.iter().all(|other| *other >= phase) {
                return phases[cluster];
            }
            drop(phases);
            std::thread::sleep(LOOK);
        }
    }
}

/// Lets one cluster pass at a time, with a pause in between.
pub struct Gate {
    pause: Duration,
    last: Mutex<Option<Instant>>,
}

impl Gate {
    fn new(pause: Duration) -> Gate {
        Gate { pause, last: Mutex::new(None) }
    }

    pub fn try_pass(&self) -> bool {
        let mut last = self.last.lock().unwrap();
        let is_open = last.is_none_or(|last| last.elapsed() >= self.pause);
        if is_open {
            *last = Some(Instant::now());
        }
        is_open
    }

    pub async fn pass(&self) {
        while !self.try_pass() {
            tokio::time::sleep(LOOK).await;
        }
    }
}
