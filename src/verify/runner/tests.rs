//! Tests of the runner in a simulated environment: all built-in checks pass on a correct cluster and detect every mistake.

use std::path::Path;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use jiff::Timestamp;

use super::*;
use crate::control::RunAll;
use crate::entry::empty_run;
use crate::faults::journal::Journal;
use crate::watch::Pace;
use crate::workload::journal::HistoryLog;
use crate::world::simulated::{Quirk, Simulated};
use crate::{Consumer, cancellation};
use labrun_lab as lab;
use labrun_lab::Loaded;
use labrun_lab::model::Lang;
use labrun_record::Stamped;

pub(super) fn reference() -> Loaded {
    lab::load("builtin:ha-postgres").unwrap()
}

/// Verifies the reference lab, or one part of it.
pub(super) async fn verify(world: &dyn World, loaded: &Loaded, only: Option<&str>, cancel: Cancel) -> Run {
    verify_with_events(world, loaded, only, cancel, Vec::new()).await
}

pub(super) async fn verify_with_events(
    world: &dyn World,
    loaded: &Loaded,
    only: Option<&str>,
    cancel: Cancel,
    consumers: Vec<Box<dyn Consumer>>,
) -> Run {
    let only = only.map(|only| loaded.lab.parts.iter().position(|part| part.id == only).unwrap());
    run_lab(world, &CurrentLab::of(loaded), &RunAll, Setting { only, cancel, consumers, ..Setting::default() }).await
}

/// Verifies a lab with a step control.
pub(super) async fn verify_with(world: &Simulated, lab: &CurrentLab, control: &dyn StepControl) -> Run {
    run_lab(world, lab, control, Setting::default()).await
}

/// Verifies the reference lab on a cluster that is not ready.
pub(super) async fn verify_blocked(world: &Simulated, loaded: &Loaded, blocked: Blocked) -> Run {
    let setting = Setting { blocked: Some(blocked), ..Setting::default() };
    run_lab(world, &CurrentLab::of(loaded), &RunAll, setting).await
}

/// Verifies a lab as for the mark of a project.
pub(super) async fn verify_for_points(world: &Simulated, loaded: &Loaded) -> Run {
    run_lab(world, &CurrentLab::of(loaded), &RunAll, Setting { partial_credit: true, ..Setting::default() }).await
}

/// The settings of a run.
struct Setting {
    only: Option<usize>,
    cancel: Cancel,
    consumers: Vec<Box<dyn Consumer>>,
    blocked: Option<Blocked>,
    partial_credit: bool,
}

impl Default for Setting {
    fn default() -> Self {
        Setting { only: None, cancel: Cancel::never(), consumers: Vec::new(), blocked: None, partial_credit: false }
    }
}

async fn run_lab(world: &dyn World, lab: &CurrentLab, control: &dyn StepControl, setting: Setting) -> Run {
    let Setting { only, cancel, consumers, blocked, partial_credit } = setting;
    let recorder = Arc::new(Recorder::new(consumers));
    let log = Arc::new(HistoryLog::over(Box::new(std::io::sink())));
    let active_run = ActiveRun {
        id: "20261123T061240Z".to_owned(),
        started: String::new(),
        lab,
        world,
        recorder: Arc::clone(&recorder),
        workloads: Workloads::new(Arc::clone(&recorder), log, Pace::default(), cancel.clone()),
        faults: Faults::new(&world.deployment().dir, "20261123T061240Z"),
        cancel,
        file_runs: Default::default(),
        watch: None,
        blocked,
        partial_credit,
        wanted_standbys: &[],
        control,
    };
    let mut run = empty_run(&lab.get(), world.deployment(), "20261123T061240Z", Timestamp::now());
    active_run.run(&mut run, only, &mut |_| Ok(())).await;
    run
}

async fn with_quirk(quirk: Quirk, only: Option<&str>) -> Run {
    let (loaded, folder) = (reference(), tempfile::tempdir().unwrap());
    let world = Simulated::new(&loaded, folder.path(), &[quirk]);
    verify(&world, &loaded, only, Cancel::never()).await
}

fn verdicts(run: &Run) -> Vec<(&str, Verdict)> {
    run.parts.iter().map(|part| (part.id.as_str(), part.verdict)).collect()
}

pub(super) fn texts(run: &Run) -> String {
    let reasons = run.parts.iter().flat_map(|part| part.checks.iter()).filter_map(|check| check.reason.as_ref());
    reasons.map(|reason| reason.get(Lang::En)).collect::<Vec<_>>().join("\n")
}

fn pending_faults(dir: &Path) -> usize {
    Journal::of(dir).pending().unwrap().len()
}

#[tokio::test(start_paused = true)]
async fn a_full_disk_is_an_infrastructure_error() {
    let (loaded, folder) = (reference(), tempfile::tempdir().unwrap());
    let world = Simulated::new(&loaded, folder.path(), &[Quirk::NoElection, Quirk::DiskFillsUp]);
    let run = verify(&world, &loaded, None, Cancel::never()).await;
    assert_eq!(run.verdict, Verdict::InfraError, "{:?}\n{}", verdicts(&run), texts(&run));
    let failover = &run.parts[3].checks[0];
    assert_eq!((failover.verdict, failover.points), (Verdict::InfraError, (0, 0)));
    assert!(texts(&run).contains("infrastructure error: the disk is full"), "{}", texts(&run));
    assert!(run.outages.iter().all(|outage| outage.no_election.is_none()), "{:?}", run.outages);
}

#[tokio::test(start_paused = true)]
async fn every_part_passes_on_a_correct_cluster_also_with_swapped_roles() {
    let (loaded, folder) = (reference(), tempfile::tempdir().unwrap());
    let world = Simulated::new(&loaded, folder.path(), &[]);
    let mut leaders = Vec::new();
    for _ in 0..3 {
        let run = verify(&world, &loaded, None, Cancel::never()).await;
        assert_eq!(run.verdict, Verdict::Pass, "{:?}\n{}", verdicts(&run), texts(&run));
        assert_eq!(run.points, (5, 5));
        let captures = &run.parts[3].checks[0].captures;
        assert!(captures["outage_proxy_ms"].as_u64() > captures["outage_direct_ms"].as_u64(), "{captures:?}");
        assert_eq!(run.parts[4].checks[0].params["node"], captures["old_leader"]);
        assert_eq!(run.outages.len(), 2);
        leaders.push(captures["old_leader"].as_str().unwrap().to_owned());
        assert_eq!(pending_faults(folder.path()), 0);
    }
    assert_eq!(leaders, ["pg-master", "pg-slave", "pg-master"]);
}

#[tokio::test(start_paused = true)]
async fn a_check_proves_the_sentences_of_the_steps_that_have_passed() {
    let mut loaded = reference();
    let check = Arc::make_mut(&mut loaded.lab.parts[1].checks[0].check);
    check.proves = Text::Same("Always.".to_owned());
    let sentences = ["On {{ leader }}.", "Empty {{ [] | join }}.", "None {{ none }}.", "Also.", "Not run."];
    for (step, sentence) in check.steps.iter_mut().zip(sentences) {
        step.proves = Some(Text::Same(sentence.to_owned()));
    }
    check.steps[4].when = Some("false".to_owned());
    for (quirks, proved) in [(&[][..], "Always. On pg-master. Also."), (&[Quirk::ReplicationStands], "Always.")] {
        let folder = tempfile::tempdir().unwrap();
        let world = Simulated::new(&loaded, folder.path(), quirks);
        let run = verify(&world, &loaded, Some("replication"), Cancel::never()).await;
        assert_eq!(run.parts[0].checks[0].proves.get(Lang::En), proved, "{}", texts(&run));
    }
}

#[tokio::test(start_paused = true)]
async fn a_standby_may_use_the_leaders_connect_address() {
    let (loaded, folder) = (reference(), tempfile::tempdir().unwrap());
    for (quirks, verdict) in [
        (&[Quirk::OtherHostNames][..], Verdict::Pass),
        (&[Quirk::OtherHostNames, Quirk::RejoinsElsewhere], Verdict::Fail),
    ] {
        let world = Simulated::new(&loaded, folder.path(), quirks);
        let run = verify(&world, &loaded, None, Cancel::never()).await;
        assert_eq!(run.parts[4].verdict, verdict, "{}", texts(&run));
    }
}

#[tokio::test(start_paused = true)]
async fn a_stopped_node_that_does_not_answer_makes_no_outage_longer() {
    let (loaded, folder) = (reference(), tempfile::tempdir().unwrap());
    let mut outages = Vec::new();
    for quirks in [&[][..], &[Quirk::StoppedNodesAreSilent]] {
        let world = Simulated::new(&loaded, folder.path(), quirks);
        let run = verify(&world, &loaded, Some("failover"), Cancel::never()).await;
        assert_eq!(run.verdict, Verdict::Pass, "{}", texts(&run));
        outages.push(run.parts[0].checks[0].captures["outage_direct_ms"].as_u64().unwrap());
    }
    // The clock belongs to the test: the difference is at most one attempt on the silent node and one pause between two
    // writes.
    assert!(outages[1].abs_diff(outages[0]) <= 100, "{outages:?}");
}

/// Each mistake, the part that must detect it, its verdict, and a phrase in the reason.
const MISTAKES: &[(Quirk, &str, Verdict, &str)] = &[
    (Quirk::StandbyDown, "setup", Verdict::Fail, "some sources do not respond yet"),
    (Quirk::TwoPrimaries, "setup", Verdict::Fail, "not exactly one node acts as primary"),
    (Quirk::LastingLeaderKey, "setup", Verdict::Fail, "disappear with it"),
    (Quirk::RejoinsAsync, "rejoin", Verdict::Fail, "does not list a standby yet"),
    (Quirk::RejoinsStale, "rejoin", Verdict::Fail, "no such table"),
    (Quirk::RejoinsOnOldTimeline, "rejoin", Verdict::Fail, "not on the leader's timeline yet"),
    (Quirk::RejoinsElsewhere, "rejoin", Verdict::Fail, "10.9.9.9"),
    (Quirk::StandbyDown, "replication", Verdict::Inconclusive, "no node is a replica at the moment"),
    (Quirk::ReplicationStands, "replication", Verdict::Fail, "no such table"),
    (Quirk::ReplicaTakesWrites, "replication", Verdict::Fail, "accepted the statement"),
    (Quirk::StandbyDown, "routing", Verdict::Inconclusive, "With only one node up, any routing looks correct"),
    (Quirk::ProxyHasBoth, "routing", Verdict::Fail, "it also passes the health check"),
    (Quirk::ProxyStrays, "routing", Verdict::Fail, "Not all sessions reached the leader"),
    (Quirk::StandbyDown, "failover", Verdict::Inconclusive, "Without a running synchronous standby"),
    (Quirk::ProxyHasBoth, "failover", Verdict::Inconclusive, "correct routing"),
    (Quirk::NoElection, "failover", Verdict::Fail, "no other node holds the leader key yet"),
    (Quirk::TimelineStays, "failover", Verdict::Fail, "the timeline has not increased yet"),
    (Quirk::ProxyStays, "failover", Verdict::Fail, "expected: HAProxy reports only pg-slave as up; observed: "),
    (Quirk::LosesWrites, "failover", Verdict::Fail, "no acknowledged write is lost"),
    (Quirk::DoublesWrites, "failover", Verdict::Fail, "no write is stored twice"),
    (Quirk::OldLeaderLivesOn, "failover", Verdict::Fail, "no acknowledged write is lost"),
    (Quirk::StopFails, "failover", Verdict::InfraError, "no such process"),
    (Quirk::StopHasNoEffect, "failover", Verdict::InfraError, "is still running"),
];

async fn no_mistake_passes_unnoticed_in(part: &str) {
    for (quirk, _, verdict, words) in MISTAKES.iter().filter(|mistake| mistake.1 == part) {
        let only = (part != "rejoin").then_some(part);
        let run = with_quirk(*quirk, only).await;
        let found = run.parts.iter().find(|result| result.id == part).unwrap();
        assert_eq!(found.verdict, *verdict, "{quirk:?} in {part}: {}", texts(&run));
        assert!(texts(&run).contains(words), "{quirk:?} in {part}: {}", texts(&run));
        assert_ne!(run.verdict, Verdict::Pass);
    }
}

#[tokio::test(start_paused = true)]
async fn no_mistake_passes_unnoticed_in_setup() {
    no_mistake_passes_unnoticed_in("setup").await;
}

#[tokio::test(start_paused = true)]
async fn no_mistake_passes_unnoticed_in_replication() {
    no_mistake_passes_unnoticed_in("replication").await;
}

#[tokio::test(start_paused = true)]
async fn no_mistake_passes_unnoticed_in_routing() {
    no_mistake_passes_unnoticed_in("routing").await;
}

#[tokio::test(start_paused = true)]
async fn no_mistake_passes_unnoticed_in_failover() {
    no_mistake_passes_unnoticed_in("failover").await;
}

#[tokio::test(start_paused = true)]
async fn no_mistake_passes_unnoticed_in_rejoin() {
    no_mistake_passes_unnoticed_in("rejoin").await;
}

#[tokio::test(start_paused = true)]
async fn an_old_leader_that_keeps_accepting_writes_is_reported_as_a_split_brain() {
    let run = with_quirk(Quirk::OldLeaderLivesOn, Some("failover")).await;
    let judged: Vec<_> = run.facts.iter().filter(|fact| fact.output.contains("split brain")).collect();
    assert!(!judged.is_empty(), "{}", texts(&run));
}

#[tokio::test(start_paused = true)]
async fn a_fault_on_the_wrong_node_is_reported_and_undone() {
    let (mut loaded, folder) = (reference(), tempfile::tempdir().unwrap());
    loaded.lab.parts[3].checks[0].params.insert("target".to_owned(), "replica".into());
    let world = Simulated::new(&loaded, folder.path(), &[]);
    let run = verify(&world, &loaded, Some("failover"), Cancel::never()).await;
    assert_eq!(run.verdict, Verdict::Inconclusive);
    assert!(
        texts(&run).contains("There was no election: pg-slave was stopped, but it was a sync_standby"),
        "{}",
        texts(&run)
    );
    assert_eq!(pending_faults(folder.path()), 0, "the standby was started again");
    tokio::time::sleep(Duration::from_secs(5)).await;
    assert!(world.cluster_now().nodes.iter().all(|node| node.up));
}

#[tokio::test(start_paused = true)]
async fn a_part_is_skipped_if_a_part_that_it_needs_did_not_pass() {
    let run = with_quirk(Quirk::ProxyStrays, None).await;
    let found = verdicts(&run);
    assert_eq!(found[2], ("routing", Verdict::Fail));
    assert_eq!(&found[3..], [("failover", Verdict::Skipped), ("rejoin", Verdict::Skipped)]);
    let reason = run.parts[3].reason.as_ref().unwrap();
    assert_eq!(reason.get(Lang::En), "skipped because of part `routing`: fail");
    assert_eq!((run.verdict, run.points), (Verdict::Fail, (2, 5)));
}

#[tokio::test(start_paused = true)]
async fn an_infrastructure_error_costs_no_points() {
    let run = with_quirk(Quirk::StopFails, None).await;
    assert_eq!(run.parts[3].verdict, Verdict::InfraError);
    assert_eq!(run.points, (3, 4), "the point of the failover counts in neither number; rejoin was skipped");
}

#[tokio::test(start_paused = true)]
async fn a_single_part_gives_a_note_about_unverified_parts_that_it_needs() {
    let (loaded, folder) = (reference(), tempfile::tempdir().unwrap());
    let world = Simulated::new(&loaded, folder.path(), &[]);
    let run = verify(&world, &loaded, Some("rejoin"), Cancel::never()).await;
    assert_eq!((run.parts.len(), run.verdict), (1, Verdict::Inconclusive));
    assert!(texts(&run).contains("checks.failover"), "{}", texts(&run));
    assert!(run.notes[0].get(Lang::En).contains("only part `rejoin` was verified"), "{:?}", run.notes);
}

#[tokio::test(start_paused = true)]
async fn a_check_without_expectations_cannot_pass() {
    let (mut loaded, folder) = (reference(), tempfile::tempdir().unwrap());
    let check = Arc::make_mut(&mut loaded.lab.parts[0].checks[0].check);
    check.steps.truncate(2);
    check.steps.remove(0);
    check.steps[0].expect.clear();
    let world = Simulated::new(&loaded, folder.path(), &[]);
    let run = verify(&world, &loaded, Some("setup"), Cancel::never()).await;
    assert_eq!(run.verdict, Verdict::Inconclusive);
    assert!(texts(&run).contains("has no `expect` condition"), "{}", texts(&run));
}

/// Interrupts the run at the first event that the function selects.
struct InterruptAt(Mutex<Option<crate::Canceller>>, fn(&Event) -> bool);

impl Consumer for InterruptAt {
    fn receive(&mut self, event: &Stamped) -> std::io::Result<()> {
        if (self.1)(&event.event) {
            self.0.lock().unwrap().take().iter().for_each(crate::Canceller::cancel);
        }
        Ok(())
    }
}

#[tokio::test(start_paused = true)]
async fn an_interrupted_run_undoes_its_faults_and_keeps_its_results() {
    let (loaded, folder) = (reference(), tempfile::tempdir().unwrap());
    let world = Simulated::new(&loaded, folder.path(), &[]);
    let (canceller, cancel) = cancellation();
    let waits = |event: &Event| matches!(event, Event::Waiting { scope, .. } if scope.ends_with("/new-leader"));
    let consumer = InterruptAt(Mutex::new(Some(canceller)), waits);
    let run = verify_with_events(&world, &loaded, None, cancel, vec![Box::new(consumer)]).await;
    let found = verdicts(&run);
    assert_eq!(
        &found[2..],
        [("routing", Verdict::Pass), ("failover", Verdict::Inconclusive), ("rejoin", Verdict::Skipped)]
    );
    assert!(texts(&run).contains("the verification was interrupted"));
    assert_eq!(pending_faults(folder.path()), 0);
    assert_eq!(run.outages.len(), 2, "the workload is still evaluated");
    for outage in &run.outages {
        let text = labrun_record::outage::words::lines(outage, Lang::En).join("\n");
        assert!(text.contains("until the run was interrupted") && !text.contains("election"), "{text}");
    }
    tokio::time::sleep(Duration::from_secs(5)).await;
    assert!(world.cluster_now().nodes.iter().all(|node| node.up));
}

#[tokio::test(start_paused = true)]
async fn nodes_that_a_killed_run_left_stopped_are_started_first() {
    let (loaded, folder) = (reference(), tempfile::tempdir().unwrap());
    let world = Simulated::new(&loaded, folder.path(), &[]);
    let entry = crate::faults::journal::Entry {
        id: "killed-1".into(),
        state: crate::faults::journal::State::Active,
        spec: crate::faults::journal::FaultSpec::to_node(labrun_lab::model::FaultKind::Stop, "pg-slave"),
        role: None,
        at: String::new(),
    };
    Journal::of(folder.path()).write(&entry).unwrap();
    world.cluster_now().stop("pg-slave").unwrap();
    let run = verify(&world, &loaded, None, Cancel::never()).await;
    assert_eq!(run.verdict, Verdict::Pass, "{}", texts(&run));
    assert!(run.notes[0].get(Lang::En).contains("undone: stop pg-slave"), "{:?}", run.notes);
}

struct FullAfter(usize);

impl Consumer for FullAfter {
    fn receive(&mut self, _: &Stamped) -> std::io::Result<()> {
        self.0 = self.0.saturating_sub(1);
        if self.0 == 0 { Err(std::io::Error::from(std::io::ErrorKind::StorageFull)) } else { Ok(()) }
    }
}

#[tokio::test(start_paused = true)]
async fn a_full_disk_ends_the_run_with_an_infrastructure_error() {
    let (loaded, folder) = (reference(), tempfile::tempdir().unwrap());
    let world = Simulated::new(&loaded, folder.path(), &[]);
    let run = verify_with_events(&world, &loaded, None, Cancel::never(), vec![Box::new(FullAfter(20))]).await;
    assert_eq!(run.verdict, Verdict::InfraError, "{:?}", verdicts(&run));
    assert!(texts(&run).contains("could not be stored"), "{}", texts(&run));
}

#[tokio::test(start_paused = true)]
async fn information_is_collected_after_a_failed_check() {
    let run = with_quirk(Quirk::LosesWrites, Some("failover")).await;
    let collected: Vec<&str> =
        run.facts.iter().filter_map(|fact| fact.scope.strip_prefix("failover/failover/collect/")).collect();
    for expected in ["cluster", "dcs-leader", "dcs-sync", "replication-pg-slave", "statistics-haproxy", "log-pg-slave"]
    {
        assert!(collected.contains(&expected), "{expected} in {collected:?}");
    }
}

#[tokio::test(start_paused = true)]
async fn the_summary_shows_every_check_with_its_reason_in_both_languages() {
    let run = with_quirk(Quirk::NoElection, None).await;
    let summary = |lang| crate::summary::summary(&run, lang, false);
    insta::with_settings!({filters => vec![(r"\d+[.,]\d", "N")]}, {
        insta::assert_snapshot!(format!("{}\n\n{}", summary(Lang::Ru), summary(Lang::En)));
    });
}
