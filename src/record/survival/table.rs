//! The tables of losses and of cases, for the terminal and the report.

use labrun_lab::model::Lang;
use labrun_lab::{Text, text};
use labrun_observe::table::Layout;

use super::{Case, Outcome, Survival};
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

impl Case {
    fn remarks(&self) -> Vec<Text> {
        self.reasons.iter().chain(&self.violations).chain(&self.missed).cloned().collect()
    }

    /// Whether writes went on, the outage, and the lost writes.
    pub(super) fn write_cells(&self) -> [Text; 3] {
        let outage = self.outage_ms.map(time);
        let lost = match self.lost_count {
            Some(count) => text!("{count} из {}", "{count} of {}", self.acked),
            None if self.outcome == Outcome::Untested => Text::default(),
            None => text!("неизвестно", "unknown"),
        };
        match self.outcome {
            Outcome::Survived => [text!("продолжилась", "went on"), outage.unwrap_or_default(), lost],
            Outcome::Fatal => {
                [text!("остановилась", "stopped"), outage.map(|time| text!("> {time}")).unwrap_or_default(), lost]
            }
            Outcome::Untested if self.stopped_before => {
                [text!("остановилась ещё до потери", "stopped before the loss"), Text::default(), lost]
            }
            Outcome::Untested => [text!("не проверено", "not tested"), Text::default(), lost],
        }
    }

    fn read_cell(&self) -> Text {
        match self.reads.map(|reads| (reads.outcome, time(reads.outage_ms))) {
            Some((Outcome::Survived, pause)) => text!("продолжилось, пауза {pause}", "went on, pause {pause}"),
            Some((Outcome::Fatal, _)) => text!("остановилось", "stopped"),
            Some((Outcome::Untested, _)) | None => text!("не проверено", "not tested"),
        }
    }

    /// Its result in a few words, while the step still runs.
    pub fn brief(&self) -> Text {
        let [writes, outage, lost] = self.write_cells();
        match self.outcome {
            Outcome::Untested => text!("{writes}: {}", Text::join(&self.remarks(), "; ")),
            _ => text!(
                "запись {writes}, перерыв {outage}, потеряно записей: {lost}",
                "writes {writes}, outage {outage}, lost writes: {lost}"
            ),
        }
    }
}

impl Survival {
    /// One row for each host and zone, with its worst case.
    pub fn table_of_losses(&self) -> Table {
        let rows = self.losses.iter().map(|loss| {
            let group = &loss.group;
            let is_one_node = group.nodes == [group.name.as_str()];
            let lost = if is_one_node {
                Text::of(&group.name)
            } else {
                text!("{}: {}", group.title(), group.nodes.join(", "))
            };
            let beside = self.worst_case(group).map(|worst| self.findings_beside(worst)).unwrap_or_default();
            let remarks = [loss.remarks(), beside].concat();
            Row { remarks, ..self.row(lost, loss.circumstances(), loss) }
        });
        Table { header: self.header(text!("худший случай", "worst case")), rows: rows.collect() }
    }

    /// One row for each case, in the order in which they were tried.
    pub fn table_of_cases(&self) -> Table {
        let rows = self.cases.iter().map(|case| {
            let circumstances = match case.sync_standbys.join(", ") {
                standbys if standbys.is_empty() => case.circumstances(),
                standbys => text!("{}, в ключе sync {standbys}", "{}, synchronous {standbys}", case.circumstances()),
            };
            self.row(case.group.title(), circumstances, case)
        });
        Table { header: self.header(text!("случай", "case")), rows: rows.collect() }
    }

    /// What other cases of a group show, and its worst case does not.
    fn findings_beside(&self, worst: &Case) -> Vec<Text> {
        let others =
            || self.cases_of(&worst.group).filter(|case| (case.fault, &case.leader) != (worst.fault, &worst.leader));
        let mut findings = Vec::new();
        let mut add = |case: &Case, texts: &[Text]| {
            findings.extend(texts.iter().map(|text| text!("{}: {text}", case.circumstances())))
        };

        // The loss of a leader and that of a standby have different remedies.
        let has_leader = |case: &Case| case.leader.as_ref().is_some_and(|leader| case.group.has(leader));
        for is_of_leader in [true, false] {
            let slowest = others()
                .filter(|case| has_leader(case) == is_of_leader && self.is_too_slow(case))
                .max_by_key(|case| case.outage_ms);
            let is_shown = has_leader(worst) == is_of_leader && self.is_too_slow(worst);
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
            add(case, &[case.brief()]);
        }
        findings
    }

    fn has_reads(&self) -> bool {
        self.cases.iter().any(|case| case.reads.is_some())
    }

    fn has_sessions(&self) -> bool {
        self.cases.iter().any(|case| case.session.is_some())
    }

    fn header(&self, case: Text) -> Vec<Text> {
        let mut header = vec![text!("потеря", "lost"), case, text!("запись", "writes"), text!("перерыв", "outage")];
        if self.has_sessions() {
            header.push(text!("открытый сеанс", "open session"));
        }
        header.push(text!("потеряно записей", "lost writes"));
        if self.has_reads() {
            header.push(text!("чтение", "reads"));
        }
        header
    }

    fn row(&self, lost: Text, circumstances: Text, case: &Case) -> Row {
        let [writes, outage, lost_writes] = case.write_cells();
        let mut cells = vec![lost, circumstances, writes, outage];
        if self.has_sessions() {
            cells.push(match &case.session {
                Some(session) => session.time(),
                None if case.outcome == Outcome::Survived => text!("адрес потерян", "address lost"),
                None => Text::default(),
            });
        }
        cells.push(lost_writes);
        if self.has_reads() {
            cells.push(case.read_cell());
        }
        Row { cells, remarks: case.remarks(), facts: case.facts.clone() }
    }
}
