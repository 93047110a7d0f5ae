//! One round with one agent on one store: the start, the idle time and all faults of its cluster.

use std::collections::VecDeque;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::path::Path;
use std::process::Command;
use std::time::Duration;

use tokio::sync::MutexGuard;

use crate::archive::Archive;
use crate::harness::store::Kind;
use crate::harness::{Cast, Stage, network, process, stage};
use crate::idle;
use crate::lab::Lab;
use crate::logs::Logs;
use crate::machine::Meter;
use crate::outage::Outage;
use crate::results::busy::Usage;
use crate::results::figures::{Measurement, Values};
use crate::results::plan::{Mode, Part, Round, Store, Subject, Table};
use crate::schedule::{Phase, Schedule};

/// How long after the start of one cluster with Patroni the next one starts.
const NEXT_PATRONI: Duration = Duration::from_secs(7);
/// The same for the clusters of the other tables. Their start is not measured, so they may slow each other down.
const NEXT_UNMEASURED: Duration = Duration::from_millis(2500);

/// The work of one thread.
pub struct Job<'a> {
    pub table: Table,
    pub round: Round,
    /// What is left to measure, in this order.
    pub parts: VecDeque<Part>,
    /// The release build of labrun-agent.
    pub agent: &'a Path,
    /// How long to observe idle agents.
    pub idle: Duration,
    /// Whether a short measurement is repeated once if it was disturbed. On a machine that is always busy, that is futile.
    pub repeats: bool,
    pub schedule: &'a Schedule,
    /// The cluster's number in the schedule.
    pub place: usize,
    pub archive: &'a Archive,
}

impl Job<'_> {
    /// Measures all parts. If one fails, this is recorded and the rest is measured in a new cluster.
    pub fn run(mut self) {
        let (Round { store, subject, .. }, schedule) = (self.round, self.schedule);
        let cast = if subject == Subject::Labrun { Cast::Labrun } else { Cast::Patroni };
        let kind = if store == Store::ZooKeeper { Kind::ZooKeeper } else { Kind::Etcd };
        let (mut failed_starts, mut is_first) = (0, true);
        while !self.parts.is_empty() {
            let (phase, turn) = if std::mem::take(&mut is_first) && self.table != Table::Faults {
                std::thread::sleep(NEXT_UNMEASURED * self.place as u32);
                (Phase::LabrunStarts, None)
            } else {
                (schedule.enter(self.place, Phase::of(Part::Start, subject)), Some(schedule.turn.blocking_lock()))
            };
            let (mut has_started, mut current) = (false, None);
            let Err(panic) = catch_unwind(AssertUnwindSafe(|| {
                network::isolate();
                stage::perform("bench", cast, kind, crate::harness::ctl::Ctl::Patroni, async |stage: &Stage| {
                    let lab = self.start(stage, phase, turn).await;
                    has_started = true;
                    self.measure(stage, &lab, &mut current).await;
                    // Removing the cluster would disturb one that is measured alone.
                    schedule.enter(self.place, Phase::Beside);
                });
            })) else {
                continue;
            };
            let text = panic.downcast_ref::<String>().map(String::as_str).or_else(|| panic.downcast_ref().copied());
            let failure = text.unwrap_or("unknown");
            failed_starts += u32::from(!has_started);
            let given_up = if failed_starts < 2 { VecDeque::new() } else { std::mem::take(&mut self.parts) };
            for part in current.into_iter().chain(given_up) {
                self.save(part, Values::new(), Usage::default(), Some(failure.to_owned()));
            }
        }
        schedule.enter(self.place, Phase::Beside);
    }

    async fn start(&mut self, stage: &Stage, phase: Phase, turn: Option<MutexGuard<'_, ()>>) -> Lab {
        install(self.agent, &stage.labrun);
        let meter = Meter::start();
        let mut starting = std::pin::pin!(Lab::start(stage, self.table));
        let limit = if phase == Phase::PatroniStarts { NEXT_PATRONI } else { Duration::MAX };
        let early = tokio::time::timeout(limit, &mut starting).await;
        drop(turn);
        let lab = if let Ok(lab) = early { lab } else { starting.await };
        if self.parts.front() == Some(&Part::Start) {
            self.parts.pop_front();
            let values = Values::from([("seconds".to_owned(), Some(lab.started_in.as_secs_f64()))]);
            self.save(Part::Start, values, meter.usage(), None);
        }
        lab.whole(Mode::Synchronous).await;
        lab
    }

    /// `current` is the part that a panic belongs to.
    async fn measure(&mut self, stage: &Stage, lab: &Lab, current: &mut Option<Part>) {
        let logs = Logs::new(self.archive.logs(self.table, self.round), &lab.cluster);
        let mut repeated = None;
        while let Some(part) = self.parts.pop_front() {
            *current = Some(part);
            let phase = Phase::of(part, self.round.subject);
            let is_alone = phase == Phase::Alone;
            self.schedule.enter(self.place, phase);
            let (values, usage) = if let Part::Fault(fault) = part {
                let (moment, schedule) = (self.round.moment(), self.schedule);
                Outage { fault, is_alone, moment, stage, lab, schedule, logs: &logs }.measure().await
            } else {
                let meter = Meter::start();
                (idle::measure(stage, lab, self.idle).await, meter.usage())
            };
            let measurement = Measurement { round: self.round, part, values, usage, failure: None };
            // This takes seconds, and resuming takes minutes to start the clusters again.
            if self.repeats && is_alone && measurement.is_only_disturbed() && repeated.replace(part) != Some(part) {
                self.parts.push_front(part);
            }
            self.archive.add(measurement);
            *current = None;
            if let (Part::Fault(fault), false) = (part, self.parts.is_empty()) {
                fault.clean_up(lab).await;
            }
        }
    }

    fn save(&self, part: Part, values: Values, usage: Usage, failure: Option<String>) {
        self.archive.add(Measurement { round: self.round, part, values, usage, failure });
    }
}

/// Copies a program. Another process writes the file: the children that other threads start would inherit it from this
/// one for a moment, and a program that is open for writing cannot be run.
pub fn install(from: &Path, to: &Path) {
    let mut command = Command::new("install");
    command.arg(from).arg(to);
    let output = process::run_as_self(command, "");
    assert_eq!(output.code, Some(0), "{}", output.stderr);
}
