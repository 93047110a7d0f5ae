//! Tests of the benchmark's results. The benchmark has its own `main`, so it cannot run them itself.

#[allow(dead_code, reason = "the benchmark uses the rest")]
mod results;

use results::busy::{Process, Ticks, Usage, machine_ticks, tree_ticks};
use results::figures::{Figures, Measurement, Refusal};
use results::page::{self, section_of};
use results::picture::svg;
use results::plan::{Fault, LOOP_WAIT, Part, ROUNDS, Round, Store, Subject, Table};
use results::spread::{Spread, Value};

const ROUND: Round = Round { number: 2, store: Store::Etcd, subject: Subject::Patroni };
const CRASH: Part = Part::Fault(Fault::Crash);
const QUORUM: Part = Part::Fault(Fault::KillQuorum);
const PUBLISHED: &str = include_str!("../../../docs/benchmark.md");

fn measurement(round: Round, part: Part) -> Measurement {
    let numbered = ["direct", "proxy", "route", "pss-leader", "cpu-leader"].map(|name| (name, f64::from(round.number)));
    let all = numbered.into_iter().chain([("lost", 0.0), ("two-primaries", 0.0)]);
    let values = all.map(|(name, value)| (name.to_owned(), Some(value))).collect();
    Measurement { round, part, values, usage: Usage { own: 0.5, others: 0.04 }, failure: None }
}

fn complete() -> Figures {
    let parts = |round: Round| Table::ALL.into_iter().flat_map(move |table| table.parts(round.subject));
    let all = Round::all(ROUNDS).flat_map(|round| parts(round).map(move |part| measurement(round, part)));
    Figures { machine: "2 cores".to_owned(), measurements: all.collect() }
}

fn changed(part: Part, change: impl FnOnce(&mut Measurement)) -> Figures {
    let (mut figures, mut changed) = (complete(), measurement(ROUND, part));
    change(&mut changed);
    figures.add(changed);
    figures
}

/// Complete figures in which one value is 1.
fn with_one(part: Part, figure: &str) -> Figures {
    changed(part, |done| done.values.extend([(figure.to_owned(), Some(1.0))]))
}

fn page(figures: &Figures) -> String {
    page::page(figures, &Table::ALL, "")
}

fn cell(values: &[Value]) -> String {
    Spread::of(values, false).unwrap().to_string()
}

#[test]
fn the_median_of_an_even_number_is_between_the_middle_two() {
    assert_eq!(cell(&[Some(4.0), Some(2.0)]), "**3.0** (2.0–4.0)");
    assert_eq!(cell(&[Some(9.0), Some(0.25), Some(0.5)]), "**0.50** (0.25–9.0)");
    assert_eq!(cell(&[Some(0.999)]), "**1.0**");
    assert_eq!(Spread::of(&[], false), None);
}

#[test]
fn a_round_without_recovery_is_the_longest_and_no_number() {
    assert_eq!(cell(&[None, None]), "no recovery");
    assert_eq!(cell(&[None, Some(2.0), Some(4.0)]), "**4.0** (2.0–4.0), no recovery in 1 of 3");
    assert_eq!(cell(&[None, Some(2.0)]), "no recovery in 1 of 2 (otherwise 2.0)");
}

#[test]
fn the_rounds_spread_a_fault_evenly_over_the_loop() {
    let mut moments: Vec<_> = (1..=ROUNDS).map(|number| Round { number, ..ROUND }.moment()).collect();
    moments.sort();
    assert_eq!(moments, [1, 3, 5, 7, 9].map(|tenths| LOOP_WAIT * tenths / 10));
}

#[test]
fn stolen_time_counts_and_waiting_does_not() {
    assert_eq!(machine_ticks("cpu  1 2 4 1000 2000 8 16 32 1 1\ncpu0 1 1"), Some(63));
    assert_eq!(machine_ticks("cpu  1 2"), None);
}

#[test]
fn the_own_time_includes_descendants_and_ended_children() {
    let process = |pid, parent, ticks, ended| {
        Process::parse(&format!("{pid} (a) b) S {parent} 0 0 0 0 0 0 0 0 0 {ticks} 1 {ended} 1 20 0")).unwrap()
    };
    let all = [process(1, 0, 900, 900), process(5, 9, 10, 0), process(7, 1, 1, 100), process(9, 7, 0, 1000)];
    assert_eq!(tree_ticks(&all, 7), 1111 + 6);
}

#[test]
fn only_the_time_of_others_makes_the_machine_busy() {
    let usage = |machine, own| Ticks { machine, own }.since(Ticks { machine: 500, own: 100 }, 100.0);
    assert!(!usage(700, 295).is_busy());
    assert!(usage(560, 110).is_busy());
    assert_eq!(usage(510, 115).others, 0.0);
}

#[test]
fn nothing_excuses_a_busy_machine() {
    assert_eq!(complete().refusal(Table::Faults, false), None);
    let mut figures = changed(CRASH, |crash| crash.usage.others = 0.9);
    assert_eq!(
        [figures.refusal(Table::Faults, false), figures.refusal(Table::Faults, true)],
        [Some(Refusal::Busy(1)), Some(Refusal::Busy(1))]
    );
    assert_eq!(figures.problems(), ["Patroni on etcd, round 2, crash: disturbed: others used 0.90 cores"]);
    assert!(!figures.has(ROUND, CRASH) && figures.has(ROUND, Part::Idle));
    figures.add(measurement(ROUND, CRASH));
    assert_eq!(figures.refusal(Table::Faults, false), None);
}

#[test]
fn a_failure_leaves_the_measurement_incomplete() {
    let figures = changed(CRASH, |crash| {
        crash.values.clear();
        crash.failure = Some("no leader".to_owned());
    });
    assert_eq!(
        [figures.refusal(Table::Faults, false), figures.refusal(Table::Faults, true)],
        [Some(Refusal::Incomplete(1)), None]
    );
    assert!(page(&figures).contains("4 to 5 rounds, each with its own two nodes"));
}

#[test]
fn a_fault_that_needs_root_may_be_missing_altogether() {
    let mut figures = complete();
    figures.measurements.retain(|done| !done.part.fault().is_some_and(Fault::needs_root));
    assert_eq!(Table::ALL.map(|table| figures.refusal(table, false)), [None, None, None]);
    assert!(!page(&figures).contains("cut off"));
}

#[test]
fn the_page_has_both_stores_and_stays_short() {
    let text = page(&complete());
    assert!(
        text.contains("| … with `takeover_after: 1.5` | **3.0** (1.0–5.0) | – | **3.0** (1.0–5.0) | – |"),
        "{text}"
    );
    assert!(text.contains("| quorum mode | **3.0** (1.0–5.0) | **3.0** (1.0–5.0) | **3.0** (1.0–5.0) | **3.0**"));
    assert_eq!(text.matches(" 5 rounds").count(), 3);
    assert_eq!(text.matches("no acknowledged write was lost").count(), 3);
    assert!(text.lines().count() <= 95, "{text}");
}

#[test]
fn a_single_lost_write_is_on_the_page_and_in_the_chart() {
    let figures = with_one(CRASH, "lost");
    assert!(page(&figures).contains("lost in synchronous mode:** 1 with Patroni on etcd (`crash`)."));
    assert_eq!(svg(&figures).matches("writes lost").count(), 1);
}

#[test]
fn saved_figures_give_the_same_page() {
    let figures = changed(CRASH, |crash| crash.values.extend([("direct".to_owned(), None)]));
    let read = serde_json::from_str(&serde_json::to_string(&figures).unwrap()).unwrap();
    assert_eq!(page(&read), page(&figures));
    assert!(page(&read).contains("no recovery in 1 of 5"));
}

#[test]
fn a_lost_write_is_an_alarm_in_quorum_mode_and_a_row_in_asynchronous_mode() {
    let text = page(&with_one(QUORUM, "lost"));
    assert!(text.contains("lost in synchronous or quorum mode:** 1 with Patroni on etcd (`kill-quorum`)."), "{text}");
    for (fault, title) in [(Fault::KillAsync, "lost"), (Fault::CutOffAsync, "cut off instead")] {
        let text = page(&with_one(Part::Fault(fault), "lost"));
        assert!(text.contains(&format!("{title} | **0** | **0** | **0** | **0** (0–1) |")), "{text}");
        assert!(!text.contains("were lost"), "{text}");
    }
}

#[test]
fn two_primaries_are_on_the_page() {
    let text = page(&with_one(Part::Fault(Fault::CutOffAsync), "two-primaries"));
    assert!(text.contains("at the same time:** Patroni on etcd, round 2 (`cut-off-async`)."), "{text}");
}

#[test]
fn both_agents_have_the_same_clients_when_the_leader_is_cut_off() {
    assert_eq!([Subject::Labrun, Subject::Patroni].map(|it| Fault::CutOffAsync.is_measured_alone(it)), [false; 2]);
}

#[test]
fn a_repetition_hides_no_lost_write_and_no_second_primary() {
    let mut done = measurement(ROUND, QUORUM);
    assert!(!done.is_only_disturbed());
    done.usage.others = 0.9;
    assert!(done.is_only_disturbed());
    for figure in ["lost", "two-primaries"] {
        let mut unsafe_one = done.clone();
        unsafe_one.values.insert(figure.to_owned(), Some(1.0));
        assert!(!unsafe_one.is_only_disturbed());
    }
}

#[test]
fn each_table_is_refused_on_its_own() {
    let refusals = |figures: &Figures, excuse| Table::ALL.map(|table| figures.refusal(table, excuse));
    assert_eq!(refusals(&changed(QUORUM, |done| done.usage.others = 0.9), false), [Some(Refusal::Busy(1)), None, None]);
    assert!(matches!(refusals(&complete().of(Table::Modes), true), [None, Some(Refusal::Incomplete(_)), Some(_)]));
}

#[test]
fn measuring_again_forgets_only_that_table_and_store() {
    let mut figures = complete();
    figures.forget(&[Table::Modes], &[Store::Etcd], "2 cores".to_owned());
    assert!(!figures.has(ROUND, QUORUM));
    assert!(figures.has(ROUND, CRASH) && figures.has(Round { store: Store::ZooKeeper, ..ROUND }, QUORUM));
    figures.forget(&[], &[], "4 cores".to_owned());
    assert!(figures.measurements.is_empty());
}

#[test]
fn a_new_table_leaves_the_other_with_its_own_method() {
    let old = page(&complete());
    for (new, kept) in
        [(Table::Modes, Table::Faults), (Table::Faults, Table::Obstacles), (Table::Obstacles, Table::Modes)]
    {
        let figures = Figures { machine: "4 cores".to_owned(), ..complete().of(new) };
        let text = page::page(&figures, &[new], &old);
        assert!(section_of(&text, new).unwrap().contains("**Machine:** 4 cores"));
        assert_eq!(section_of(&text, kept), section_of(&old, kept));
    }
}

#[test]
fn the_page_names_the_agents_version_but_not_its_commit() {
    let figures = Figures { machine: "2 cores, labrun-agent 0.5.0 at commit 0123abcd".to_owned(), ..complete() };
    assert!(page(&figures).contains("**Machine:** 2 cores, labrun-agent 0.5.0. Other programs"));
}

#[test]
fn the_published_page_loses_nothing_when_it_is_written_again() {
    assert_eq!(page::page(&Figures::default(), &[], PUBLISHED), PUBLISHED);
}
