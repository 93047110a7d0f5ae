//! The text of `docs/benchmark.md`. Whatever it says about the results is computed from them.

use super::busy::TOLERATED;
use super::figures::Figures;
use super::plan::{COLUMNS, Fault, GIVE_UP, LOOP_WAIT, PACE_ALONE, PACE_BESIDE, Part, RETRY_TIMEOUT, Subject, TTL};
use super::table;

pub fn page(figures: &Figures) -> String {
    let others = figures.measurements.iter().map(|done| done.usage.others).fold(0.0, f64::max);
    format!(
        "# Benchmark: labrun-agent and Patroni\n\n\
         Seconds without an acknowledged write after a fault of the leader or the store: the median of {rounds}, with \
         the minimum and\nmaximum. `make bench` measures them and writes this page; it leaves more figures in \
         `output/bench/`.\n\n\
         ![The outages of the table as bars](benchmark.svg)\n\n\
         {table}\n\
         {lost} \"No recovery\" means no write within {give_up} s.\n\
         [`route`](operators/route.md) tells HAProxy about a new leader, with either agent. Only labrun-agent has\n\
         [`takeover_after`](operators/agent.md#early-takeover).\n\n\
         ## Method\n\
         - **Machine:** {machine}. Other programs used at most {others:.2} cores during a\n  measurement; above \
         {TOLERATED}, this page is not written.\n\
         - **Clusters:** each round has its own two nodes and one server of the store. Synchronous mode, ttl {ttl}, \
         loop_wait {loop_wait},\n  retry_timeout {retry}; HAProxy with inter 3s, fall 3, rise 2. Memory is counted as \
         if no other cluster ran.\n\
         - **Clients:** one writes directly to each node, and a write on either node ends the outage. The rows with \
         HAProxy have one\n  client each. The rounds inject each fault at evenly spread moments of the leader's loop.\n\
         - **Stop, switchover, crash and `takeover_after`** are measured in one cluster at a time, with {alone} ms \
         between writes.\n  The other clusters have no clients and no faults.{idle_load}\n\
         - **The other faults** mostly wait for a lease or a timeout. They are measured side by side at staggered \
         moments, with\n  {pace} s between writes, so a figure near {pace} means no outage.{load}\n",
        rounds = rounds(figures),
        table = table::short(figures),
        lost = lost(figures),
        give_up = GIVE_UP.as_secs(),
        machine = figures.machine,
        ttl = TTL.as_secs(),
        loop_wait = LOOP_WAIT.as_secs(),
        retry = RETRY_TIMEOUT.as_secs(),
        alone = PACE_ALONE.as_millis(),
        pace = PACE_BESIDE.as_secs_f64(),
        idle_load = load(figures, "While idle, the clusters", |part| part == Part::Idle),
        load =
            load(figures, "Meanwhile the clusters", |part| matches!(part, Part::Fault(it) if !it.is_measured_alone())),
    )
}

/// How many rounds the cells have.
fn rounds(figures: &Figures) -> String {
    let rows = table::outages(figures);
    let spreads = rows.iter().flat_map(|row| COLUMNS.map(|column| figures.spread(row.part, &row.figure, column)));
    let counts: Vec<_> = spreads.flatten().map(|spread| spread.rounds()).collect();
    match (counts.iter().min().unwrap_or(&0), counts.iter().max().unwrap_or(&0)) {
        (1, 1) => "1 round".to_owned(),
        (least, most) if least == most => format!("{least} rounds"),
        (least, most) => format!("{least} to {most} rounds"),
    }
}

/// The writes that were lost in synchronous mode, also after faults that have no row.
fn lost(figures: &Figures) -> String {
    let mut losses = Vec::new();
    for part in Part::all(Subject::Labrun).filter(|part| *part != Part::Fault(Fault::FrozenAgentAsync)) {
        for (store, subject) in COLUMNS {
            let lost = figures.lost(part, (store, subject));
            if lost > 0.0 {
                losses.push(format!("{lost} with {subject} on {store} (`{part}`)"));
            }
        }
    }
    if losses.is_empty() {
        "In synchronous mode, no acknowledged write was lost in any round.".to_owned()
    } else {
        format!("**Acknowledged writes were lost in synchronous mode:** {}.", losses.join(", "))
    }
}

/// How many cores all clusters together used on average during some parts.
fn load(figures: &Figures, when: &str, counts: impl Fn(Part) -> bool) -> String {
    let measured = figures.measurements.iter().filter(|done| counts(done.part) && done.failure.is_none());
    let loads: Vec<_> = measured.map(|done| done.usage.own).collect();
    if loads.is_empty() {
        return String::new();
    }
    format!(" {when} used {:.1} cores together.", loads.iter().sum::<f64>() / loads.len() as f64)
}
