//! The figures as Markdown tables: the rows of the page, and everything that was measured.

use std::collections::BTreeSet;

use super::figures::Figures;
use super::plan::{COLUMNS, FROZEN, Fault, Part, SLOW_ARCHIVE, STORE_DOWN, Subject, TAKEOVER_AFTER, Table};

/// A row of a table or of the chart.
pub struct Row {
    pub part: Part,
    pub figure: String,
    pub title: String,
}

fn row(part: Part, figure: &str, title: &str) -> Row {
    Row { part, figure: figure.to_owned(), title: title.to_owned() }
}

fn measured(figures: &Figures, mut rows: Vec<Row>) -> Vec<Row> {
    rows.retain(|row| COLUMNS.iter().any(|column| figures.spread(row.part, &row.figure, *column).is_some()));
    rows
}

/// The rows of a table that are outages.
pub fn outages(figures: &Figures, table: Table) -> Vec<Row> {
    let rows = match table {
        Table::Modes => modes(),
        Table::Faults => faults(),
        Table::Obstacles => obstacles(),
    };
    measured(figures, rows)
}

fn obstacles() -> Vec<Row> {
    let direct = |fault, title: &str| row(Part::Fault(fault), "direct", title);
    vec![
        direct(Fault::Consumer, "the consumer of a permanent slot confirms nothing"),
        direct(Fault::BlockedReplay, "a transaction blocks the standby's replay"),
        direct(Fault::SlowArchive, &format!("each call of the archive takes {} s", SLOW_ARCHIVE.as_secs())),
    ]
}

fn modes() -> Vec<Row> {
    let modes = [(Fault::KillSync, "synchronous"), (Fault::KillQuorum, "quorum"), (Fault::KillAsync, "asynchronous")];
    let rows = modes.map(|(fault, mode)| {
        let part = Part::Fault(fault);
        [row(part, "direct", &format!("{mode} mode")), row(part, "route", "… through HAProxy with `route`")]
    });
    rows.into_iter().flatten().collect()
}

fn faults() -> Vec<Row> {
    let direct = |fault, title: &str| row(Part::Fault(fault), "direct", title);
    vec![
        direct(Fault::Stop, "node stopped (SIGTERM)"),
        row(Part::Fault(Fault::Stop), "proxy", "… through HAProxy"),
        row(Part::Fault(Fault::Stop), "route", "… through HAProxy with `route`"),
        direct(Fault::Switchover, "switchover"),
        direct(Fault::Crash, "PostgreSQL crashed"),
        direct(Fault::Kill, "node killed"),
        direct(Fault::KillEarly, &format!("… with `takeover_after: {TAKEOVER_AFTER}`")),
        direct(Fault::CutOff, "node cut off from the network"),
        direct(Fault::HungPostgres, "PostgreSQL hangs"),
        direct(Fault::StoreDown, &format!("store down for {} s", STORE_DOWN.as_secs())),
        direct(Fault::FrozenAgent, "agent frozen"),
        direct(Fault::FrozenAgentAsync, &format!("… for {} s, asynchronous", FROZEN.as_secs())),
    ]
}

/// A table of the page.
pub fn short(figures: &Figures, table: Table) -> String {
    let others = match table {
        Table::Modes => vec![
            row(Part::Fault(Fault::KillAsync), "lost", "… writes lost"),
            row(Part::Fault(Fault::CutOffAsync), "lost", "… writes lost if the node is cut off instead"),
        ],
        Table::Faults => vec![
            row(Part::Fault(Fault::FrozenAgentAsync), "lost", "… writes lost in that case"),
            row(Part::Idle, "pss-leader", "idle leader's agent: PSS, MB"),
            row(Part::Idle, "cpu-leader", "… CPU, % of a core"),
        ],
        Table::Obstacles => Vec::new(),
    };
    markdown(figures, outages(figures, table).into_iter().chain(measured(figures, others)))
}

/// A page with every figure, also those that were disturbed.
pub fn long(figures: &Figures) -> String {
    let rows = Table::ALL.into_iter().flat_map(|table| table.parts(Subject::Labrun)).flat_map(|part| {
        let rounds = figures.measurements.iter().filter(|done| done.part == part);
        let names: BTreeSet<_> = rounds.flat_map(|done| done.values.keys()).collect();
        names.into_iter().map(move |name| row(part, name, &format!("{part}: {name}")))
    });
    let problems: String = figures.problems().iter().map(|problem| format!("- {problem}\n")).collect();
    format!(
        "# All figures of the benchmark\n\n{}.\n\nMedian (minimum–maximum). `direct`, `proxy`, `route`: seconds without \
         acknowledged writes. `reaction`: seconds from the end of the lease to the first write. `rejoin`: seconds from \
         the restart of the node until it is a synchronous standby. `two-primaries`: 1 if two nodes acknowledged \
         writes in the same period. `pss`, `rss`: MB. `cpu`: % of a core.\n\n{}\n{problems}",
        figures.machine,
        markdown(figures, rows),
    )
}

fn markdown(figures: &Figures, rows: impl Iterator<Item = Row>) -> String {
    let heads = COLUMNS.map(|(store, subject)| format!("{subject}, {store}"));
    let mut text = format!("| | {} |\n| --- |{}\n", heads.join(" | "), " ---: |".repeat(COLUMNS.len()));
    for row in rows {
        let spreads = COLUMNS.map(|column| figures.spread(row.part, &row.figure, column));
        let cells = spreads.map(|spread| spread.map_or_else(|| "–".to_owned(), |spread| spread.to_string()));
        text += &format!("| {} | {} |\n", row.title, cells.join(" | "));
    }
    text
}
