//! The text of `docs/benchmark.md`. Whatever it says about the results is computed from them.
//!
//! Each table has a section with its own method, because it may have been measured at another time than the others.

use super::busy::TOLERATED;
use super::figures::{Figures, Measurement};
use super::plan::{
    COLUMNS, Fault, GIVE_UP, GIVE_UP_ON_OBSTACLE, LOOP_WAIT, Mode, PACE_ALONE, PACE_BESIDE, Part, RETRY_TIMEOUT,
    Subject, TAKEOVER_AFTER, TTL, Table,
};
use super::table;

const INTRODUCTION: &str = "# Benchmark: labrun-agent and Patroni\n\n\
    Seconds without an acknowledged write after a fault: the median, with the minimum and maximum. `make bench` measures them\n\
    and writes this page; it leaves more figures in `output/bench/`. [`route`](agent/route.md) tells HAProxy about a new\n\
    leader, with either agent. Only labrun-agent has [`takeover_after`](agent/takeover.md).\n";

/// The last section has its own method, and is written by hand.
const CTL_HEADING: &str = "\n## Listing the members\n";

/// The page with new sections for `tables`. The other sections stay as they are in `published`, which is the only
/// record of their figures in the repository.
pub fn page(figures: &Figures, tables: &[Table], published: &str) -> String {
    let sections = Table::ALL.into_iter().filter_map(|table| {
        let text = match table {
            _ if !tables.contains(&table) => section_of(published, table)?.to_owned(),
            Table::Modes => modes(&figures.of(table)),
            Table::Faults => faults(&figures.of(table)),
            Table::Obstacles => obstacles(&figures.of(table)),
        };
        Some(format!("\n{}{text}", heading(table)))
    });
    let of_ctl = published.find(CTL_HEADING).map_or("", |start| &published[start..]);
    INTRODUCTION.to_owned() + &sections.collect::<String>() + of_ctl
}

fn heading(table: Table) -> &'static str {
    match table {
        Table::Modes => "## Three nodes: the leader's node is killed\n",
        Table::Faults => "## Two nodes: faults of the leader and the store\n",
        Table::Obstacles => "## Two nodes: a switchover meets an obstacle\n",
    }
}

/// The text below the heading of a table.
pub fn section_of(page: &str, table: Table) -> Option<&str> {
    page.split_once(heading(table))?.1.split("\n## ").next()
}

fn modes(figures: &Figures) -> String {
    let cut_off = if figures.measurements.iter().any(|done| done.part == Part::Fault(Fault::CutOffAsync)) {
        format!(
            "- **A leader that is cut off** from all servers loses what it acknowledges until it stops. One client still \
             reaches it and\n  writes every {} s, with both agents. The loss grows with the rate of writes.\n",
            PACE_BESIDE.as_secs_f64()
        )
    } else {
        String::new()
    };
    format!(
        "labrun-agent has `takeover_after: {TAKEOVER_AFTER}`, and in asynchronous mode also \
         `takeover_asynchronous: true`.\n\n\
         {table}\n\
         {lost}\n{primaries}\n\n\
         ### Method with three nodes\n\
         {machine}\
         - **Clusters:** {rounds}, each with its own three nodes and one server of the store, which no fault affects. A \
         commit waits\n  for one standby, or for none in asynchronous mode. The settings are ttl {ttl}, loop_wait \
         {loop_wait} and retry_timeout {retry}.\n\
         - **Clients:** one writes directly to each node, and a write on any node ends the outage. One more writes \
         through HAProxy\n  (inter 3s, fall 3, rise 2) during the same fault.\n\
         - **labrun-agent's nodes** are killed in one cluster at a time, with {alone} ms between writes. **Patroni** \
         mostly waits for the\n  lease, so its nodes are killed side by side, at evenly spread moments of the leader's \
         loop, with {pace} s between writes.\n {load}\n\
         - **A kill** loses only the writes that have not been sent to a standby. With few clients and all nodes on one \
         machine, that is\n  rare, and less so with the faster clients of labrun-agent. Under load or on a real \
         network, either agent loses the writes\n  of the replication lag.\n\
         {cut_off}",
        table = table::short(figures, Table::Modes),
        lost = lost(figures, Table::Modes, "synchronous or quorum mode"),
        primaries = primaries(figures),
        load = load(figures, "Meanwhile the clusters", is_beside),
        machine = machine(figures),
        rounds = rounds(figures, Table::Modes),
        ttl = TTL.as_secs(),
        loop_wait = LOOP_WAIT.as_secs(),
        retry = RETRY_TIMEOUT.as_secs(),
        alone = PACE_ALONE.as_millis(),
        pace = PACE_BESIDE.as_secs_f64(),
    )
}

fn faults(figures: &Figures) -> String {
    format!(
        "![The outages of the table as bars](benchmark.svg)\n\n\
         {table}\n\
         {lost} \"No recovery\" means no write within {give_up} s.\n\n\
         ### Method with two nodes\n\
         {machine}\
         - **Clusters:** {rounds}, each with its own two nodes and one server of the store. Synchronous mode, ttl {ttl}, \
         loop_wait {loop_wait},\n  retry_timeout {retry}; HAProxy with inter 3s, fall 3, rise 2. Memory is counted as \
         if no other cluster ran.\n\
         - **Clients:** one writes directly to each node, and a write on either node ends the outage. The rows with \
         HAProxy have one\n  client each. The rounds inject each fault at evenly spread moments of the leader's loop.\n\
         - **Stop, switchover, crash and `takeover_after`** are measured in one cluster at a time, with {alone} ms \
         between writes.\n  The other clusters have no clients and no faults.{idle_load}\n\
         - **The other faults** mostly wait for a lease or a timeout. They are measured side by side at staggered \
         moments, with\n  {pace} s between writes, so a figure near {pace} means no outage.{load}\n",
        rounds = rounds(figures, Table::Faults),
        table = table::short(figures, Table::Faults),
        lost = lost(figures, Table::Faults, "synchronous mode"),
        give_up = GIVE_UP.as_secs(),
        machine = machine(figures),
        ttl = TTL.as_secs(),
        loop_wait = LOOP_WAIT.as_secs(),
        retry = RETRY_TIMEOUT.as_secs(),
        alone = PACE_ALONE.as_millis(),
        pace = PACE_BESIDE.as_secs_f64(),
        idle_load = load(figures, "While idle, the clusters", |done| done.part == Part::Idle),
        load = load(figures, "Meanwhile the clusters", is_beside),
    )
}

fn obstacles(figures: &Figures) -> String {
    format!(
        "labrun-agent [ends these waits](agent/guarantees.md): it disconnects the consumer, ends the transaction's \
         session, and\ninterrupts `restore_command`, having asked the archive for a free timeline before the stop.\n\n\
         {table}\n\
         {lost} \"No recovery\" means no write within {give_up} s.\n\n\
         ### Method with obstacles\n\
         {machine}\
         - **Clusters:** {rounds} with two nodes as above, a shared archive, `wal_level: logical` and \
         `max_standby_streaming_delay: -1`.\n\
         - **Switchovers** are measured side by side, with {pace} s between writes. An obstacle stays until writes \
         resume or the time is\n  over. The WAL sender that waits for the consumer is busy all that time, so it gets \
         the lowest priority.\n {load}\n",
        table = table::short(figures, Table::Obstacles),
        lost = lost(figures, Table::Obstacles, "synchronous mode"),
        give_up = GIVE_UP_ON_OBSTACLE.as_secs(),
        machine = machine(figures),
        rounds = rounds(figures, Table::Obstacles),
        pace = PACE_BESIDE.as_secs_f64(),
        load = load(figures, "Meanwhile the clusters", is_beside),
    )
}

fn is_beside(done: &Measurement) -> bool {
    done.part.fault().is_some_and(|fault| !fault.is_measured_alone(done.round.subject))
}

fn machine(figures: &Figures) -> String {
    let others = figures.measurements.iter().map(|done| done.usage.others).fold(0.0, f64::max);
    format!(
        "- **Machine:** {}. Other programs used at most {others:.2} cores during a\n  measurement; above {TOLERATED}, \
         this table is not written.\n",
        figures.machine_without_commit()
    )
}

/// How many rounds the cells have.
fn rounds(figures: &Figures, table: Table) -> String {
    let rows = table::outages(figures, table);
    let spreads = rows.iter().flat_map(|row| COLUMNS.map(|column| figures.spread(row.part, &row.figure, column)));
    let counts: Vec<_> = spreads.flatten().map(|spread| spread.rounds()).collect();
    match (counts.iter().min().unwrap_or(&0), counts.iter().max().unwrap_or(&0)) {
        (1, 1) => "1 round".to_owned(),
        (least, most) if least == most => format!("{least} rounds"),
        (least, most) => format!("{least} to {most} rounds"),
    }
}

/// The writes that were lost although commits waited for a standby, also after faults that have no row.
fn lost(figures: &Figures, table: Table, modes: &str) -> String {
    let mut losses = Vec::new();
    let waits = |part: &Part| part.fault().is_some_and(|fault| fault.mode() != Mode::Asynchronous);
    for part in table.parts(Subject::Labrun).filter(waits) {
        for (store, subject) in COLUMNS {
            let lost = figures.lost(part, (store, subject));
            if lost > 0.0 {
                losses.push(format!("{lost} with {subject} on {store} (`{part}`)"));
            }
        }
    }
    if losses.is_empty() {
        format!("In {modes}, no acknowledged write was lost in any round.")
    } else {
        format!("**Acknowledged writes were lost in {modes}:** {}.", losses.join(", "))
    }
}

/// The measurements in which there were two primaries.
fn primaries(figures: &Figures) -> String {
    let found = figures.measurements.iter().filter(|done| done.values.get("two-primaries") == Some(&Some(1.0)));
    let found: Vec<_> = found.map(|done| format!("{} (`{}`)", done.round, done.part)).collect();
    if found.is_empty() {
        "In no mode did two nodes acknowledge writes at the same time.".to_owned()
    } else {
        format!("**Two nodes acknowledged writes at the same time:** {}.", found.join("; "))
    }
}

/// How many cores all clusters together used on average during some parts.
fn load(figures: &Figures, when: &str, counts: impl Fn(&Measurement) -> bool) -> String {
    let measured = figures.measurements.iter().filter(|done| counts(done) && done.failure.is_none());
    let loads: Vec<_> = measured.map(|done| done.usage.own).collect();
    if loads.is_empty() {
        return String::new();
    }
    format!(" {when} used {:.1} cores together.", loads.iter().sum::<f64>() / loads.len() as f64)
}
