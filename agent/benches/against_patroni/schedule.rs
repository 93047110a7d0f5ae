//! Which cluster may do what, and when.
//!
//! All clusters run at the same time and go through the same phases. A phase begins when all have left the one before.

use std::sync::Mutex;
use std::time::{Duration, Instant};

use crate::results::plan::{Part, Subject};

/// The least time between two moments that need the processor, while clusters have faults side by side.
const STAGGER: Duration = Duration::from_millis(2500);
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
            Part::Fault(fault) if fault.is_measured_alone() => Phase::Alone,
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
        Schedule { phases, turn: tokio::sync::Mutex::new(()), faults: Gate::default(), repairs: Gate::default() }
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

/// Lets one cluster pass at a time, with [`STAGGER`] in between.
#[derive(Default)]
pub struct Gate(Mutex<Option<Instant>>);

impl Gate {
    pub fn try_pass(&self) -> bool {
        let mut last = self.0.lock().unwrap();
        let is_open = last.is_none_or(|last| last.elapsed() >= STAGGER);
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
