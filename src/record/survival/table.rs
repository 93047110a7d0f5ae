//! The tables of losses and of cases, for the terminal and the report.

use labrun_lab::model::Lang;
use labrun_lab::{Text, text};
use labrun_observe::table::Layout;

use super::verdict::is_too_slow;
use super::{Case, Outcome, Survival, session_time};
use crate::texts;

pub struct Table {
    pub header: Vec<Text>,
    pub rows: Vec<Row>,
}

pub struct Row {
    pub cells: Vec<Text>,
    /// Reasons and remedies. They are too long for a column.
    pub remarks: Vec<Text>,
    /// The ids of its evidence.
    pub facts: Vec<String>,
}

impl Table {
    /// The table for a terminal, with the remarks below their rows.
    pub fn plain_text(&self, lang: Lang) -> String {
        let header = Vec::from_iter(self.header.iter().map(|cell| cell.get(lang)));
        let cells = |row: &Row| Vec::from_iter(row.cells.iter().map(|cell| cell.get(lang).to_owned()));
        let layout = Layout::of(&header, &Vec::from_iter(self.rows.iter().map(cells)));

        let mut text = layout.head(&header);
        for row in &self.rows {
            text += &layout.row(&cells(row));
            text.extend(row.remarks.iter().map(|remark| format!("   {}\n", remark.get(lang))));
        }
        text
    }
}

pub(super) fn time(ms: u64) -> Text {
    Text::each(|lang| texts::time(ms, lang))
}

fn remarks(case: &Case) -> Vec<Text> {
    case.reasons.iter().chain(&case.violations).chain(&case.missed).cloned().collect()
}

/// Whether writes went on, the outage, and the lost writes.
pub(super) fn write_cells(case: &Case) -> [Text; 3] {
    let outage = case.outage_ms.map(time);
    let lost = match case.lost_count {
        Some(count) => text!("{count} из {}", "{count} of {}", case.acked),
        None if case.outcome == Outcome::Untested => Text::default(),
        None => text!("неизвестно", "unknown"),
    };
    match case.outcome {
        Outcome::Survived => [text!("продолжилась", "went on"), outage.unwrap_or_default(), lost],
        Outcome::Fatal => {
            [text!("остановилась", "stopped"), outage.map(|time| text!("> {time}")).unwrap_or_default(), lost]
        }
        Outcome::Untested if case.stopped_before => {
            [text!("остановилась ещё до потери", "stopped before the loss"), Text::default(), lost]
        }
        Outcome::Untested => [text!("не проверено", "not tested"), Text::default(), lost],
    }
}

fn read_cell(case: &Case) -> Text {
    match case.reads.map(|reads| (reads.outcome, time(reads.outage_ms))) {
        Some((Outcome::Survived, pause)) => text!("продолжилось, пауза {pause}", "went on, pause {pause}"),
        Some((Outcome::Fatal, _)) => text!("остановилось", "stopped"),
        Some((Outcome::Untested, _)) | None => text!("не проверено", "not tested"),
    }
}

/// Its result in a few words, while the step still runs.
pub fn brief(case: &Case) -> Text {
    let [writes, outage, lost] = write_cells(case);
    match case.outcome {
        Outcome::Untested => text!("{writes}: {}", Text::join(&remarks(case), "; ")),
        _ => text!(
            "запись {writes}, перерыв {outage}, потеряно записей: {lost}",
            "writes {writes}, outage {outage}, lost writes: {lost}"
        ),
    }
}

/// One row for each host and zone, with its worst case.
pub fn table_of_losses(survival: &Survival) -> Table {
    let rows = survival.losses.iter().map(|loss| {
        let group = &loss.group;
        let is_one_node = group.nodes == [group.name.as_str()];
        let lost =
            if is_one_node { Text::of(&group.name) } else { text!("{}: {}", group.title(), group.nodes.join(", ")) };
        let beside = survival.worst_case(group).map(|worst| findings_beside(survival, worst)).unwrap_or_default();
        let remarks = [remarks(loss), beside].concat();
        Row { remarks, ..row(survival, lost, loss.circumstances(), loss) }
    });
    Table { header: header(survival, text!("худший случай", "worst case")), rows: rows.collect() }
}

/// One row for each case, in the order in which they were tried.
pub fn table_of_cases(survival: &Survival) -> Table {
    let rows = survival.cases.iter().map(|case| {
        let circumstances = match case.sync_standbys.join(", ") {
            standbys if standbys.is_empty() => case.circumstances(),
            standbys => text!("{}, в ключе sync {standbys}", "{}, synchronous {standbys}", case.circumstances()),
        };
        row(survival, case.group.title(), circumstances, case)
    });
    Table { header: header(survival, text!("случай", "case")), rows: rows.collect() }
}

/// What other cases of a group show, and its worst case does not.
fn findings_beside(survival: &Survival, worst: &Case) -> Vec<Text> {
    let others =
        || survival.cases_of(&worst.group).filter(|case| (case.fault, &case.leader) != (worst.fault, &worst.leader));
    let mut findings = Vec::new();
    let mut add = |case: &Case, texts: &[Text]| {
        findings.extend(texts.iter().map(|text| text!("{}: {text}", case.circumstances())))
    };

    // The loss of a leader and that of a standby have different remedies.
    let has_leader = |case: &Case| case.leader.as_ref().is_some_and(|leader| case.group.has(leader));
    for is_of_leader in [true, false] {
        let slowest = others()
            .filter(|case| has_leader(case) == is_of_leader && is_too_slow(survival, case))
            .max_by_key(|case| case.outage_ms);
        let is_shown = has_leader(worst) == is_of_leader && is_too_slow(survival, worst);
        if let Some(case) = slowest
            && !is_shown
        {
            add(case, &case.missed);
        }
    }

    let have_reads_stopped = |case: &Case| case.reads.is_some_and(|reads| reads.outcome == Outcome::Fatal);
    if !have_reads_stopped(worst)
        && let Some(case) = others().find(|case| have_reads_stopped(case))
    {
        add(case, &case.reasons);
    }
    if worst.outcome != Outcome::Untested
        && let Some(case) = others().find(|case| case.outcome == Outcome::Untested)
    {
        add(case, &[brief(case)]);
    }
    findings
}

fn has_reads(survival: &Survival) -> bool {
    survival.cases.iter().any(|case| case.reads.is_some())
}

fn has_sessions(survival: &Survival) -> bool {
    survival.cases.iter().any(|case| case.session.is_some())
}

fn header(survival: &Survival, case: Text) -> Vec<Text> {
    let mut header = vec![text!("потеря", "lost"), case, text!("запись", "writes"), text!("перерыв", "outage")];
    if has_sessions(survival) {
        header.push(text!("открытый сеанс", "open session"));
    }
    header.push(text!("потеряно записей", "lost writes"));
    if has_reads(survival) {
        header.push(text!("чтение", "reads"));
    }
    header
}

fn row(survival: &Survival, lost: Text, circumstances: Text, case: &Case) -> Row {
    let [writes, outage, lost_writes] = write_cells(case);
    let mut cells = vec![lost, circumstances, writes, outage];
    if has_sessions(survival) {
        cells.push(match &case.session {
            Some(session) => session_time(session),
            None if case.outcome == Outcome::Survived => text!("адрес потерян", "address lost"),
            None => Text::default(),
        });
    }
    cells.push(lost_writes);
    if has_reads(survival) {
        cells.push(read_cell(case));
    }
    Row { cells, remarks: remarks(case), facts: case.facts.clone() }
}
