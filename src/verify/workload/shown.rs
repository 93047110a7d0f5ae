//! Converts an evaluated history to values for expressions and to text for people.

use std::time::Duration;

use serde_json::{Value, json};

use super::paths::WorkloadPath;
use super::requests;
use labrun_lab::model::{Text, WorkloadStart};
use labrun_lab::results::{PathCounts, StoppedCommands, StoppedSql, StoppedWorkload, TwoWriters, WritePath, Writes};
use labrun_lab::text;
use labrun_observe::table;
use labrun_record::history::register::{Unknown, Violation};
use labrun_record::history::resolution::Resolution;
use labrun_record::history::stored::Recorded;
use labrun_record::history::{Judgement, Kind, Linearizable, Op, Overlap, PathJudgement, Reads};

/// The maximum number of ids in a list.
const MOST_IDS: usize = 100;

/// Additional data for the output.
pub(super) struct About<'a> {
    /// The table that the workload wrote to.
    pub table: &'a str,
    /// The stored ids.
    pub stored: Option<&'a [u64]>,
    /// The first id that the faulty node missed.
    pub missed_from: Option<u64>,
    /// Operations per second of all clients.
    pub per_second: u64,
    /// The longest delay that labrun caused a client, if known.
    pub stalled_ms: Option<u64>,
}

/// Describes a started workload in one line.
pub(super) fn started(
    start: &WorkloadStart,
    table: &str,
    resolved: &[WorkloadPath],
    (every, give_up): (Duration, Duration),
) -> String {
    let names: Vec<&str> = resolved.iter().map(|path| path.name.as_str()).collect();
    let registers = match start.registers() {
        0 => String::new(),
        count => format!("; registers: {count}"),
    };
    format!(
        "paths: {}; clients per path: {} writing, {} reading; table {table}{registers}; one operation every {} ms, time limit {} ms",
        names.join(", "),
        start.clients,
        start.readers,
        every.as_millis(),
        give_up.as_millis(),
    )
}

/// The result of stopping a workload.
pub(super) fn value(judgement: &Judgement, about: &About<'_>) -> Value {
    json!(result(judgement, about))
}

pub(super) fn result(judgement: &Judgement, about: &About<'_>) -> StoppedWorkload {
    match judgement.kind {
        Kind::Http => StoppedWorkload::Requests(requests::result(judgement, about)),
        Kind::Sql => StoppedWorkload::Sql(Box::new(sql_result(judgement, about))),
        Kind::Commands => StoppedWorkload::Commands(StoppedCommands {
            writes: writes(judgement, about),
            resolution_ms: judgement.resolution.map(|it| it.usual_ms),
            worst_resolution_ms: judgement.resolution.map(|it| it.worst_ms),
        }),
    }
}

fn writes(judgement: &Judgement, about: &About<'_>) -> Writes {
    let losses = judgement.losses.as_ref();
    Writes {
        paths: judgement.paths.iter().map(|(name, path)| (name.clone(), write_path(path))).collect(),
        acked: judgement.acked(),
        acked_during_fault: judgement.acked_after_fault(),
        stored: about.stored.map(|ids| ids.len() as u64),
        lost: losses.map(|losses| first_ids(&losses.lost)),
        lost_count: losses.map(|losses| losses.lost.len() as u64),
        unexpected: losses.map(|losses| first_ids(&losses.unexpected)),
        recovered: losses.map(|losses| losses.recovered.len() as u64),
        duplicated: losses.map(|losses| first_ids(&losses.duplicated)),
        verdict: judgement.verdict().word().to_owned(),
        per_second: about.per_second,
        stalled_ms: about.stalled_ms,
    }
}

fn sql_result(judgement: &Judgement, about: &About<'_>) -> StoppedSql {
    let reads = judgement.reads.as_ref();
    let linearizable = judgement.linearizable.as_ref();
    StoppedSql {
        table: about.table.to_owned(),
        writes: writes(judgement, about),
        missed_from: about.missed_from,
        overlap: judgement.overlaps.iter().map(two_writers).collect(),
        reads: reads.map(|reads| reads.answered),
        stale_reads: reads.map(|reads| first_ids(&reads.stale)),
        reads_that_went_back: reads.map(|reads| first_ids(&reads.went_back)),
        phantom_reads: reads.map(|reads| first_ids(&reads.phantom)),
        standby_reads: reads.map(|reads| reads.on_standby),
        standby_stale: reads.map(|reads| reads.standby_stale),
        standby_stale_ms: reads.map(|reads| reads.standby_stale_us / 1000),
        linearizable: linearizable.and_then(is_linearizable),
        linearizable_why: linearizable.and_then(why),
    }
}

/// The same for a history that was read from a file, which does not contain delays.
pub fn value_of(judgement: &Judgement, recorded: &Recorded) -> Value {
    let about = About {
        table: &recorded.table,
        stored: recorded.stored.as_deref(),
        missed_from: missed_from(&recorded.ops, recorded.fault.as_ref()),
        per_second: per_second(recorded.ops.len(), recorded.span_us),
        stalled_ms: None,
    };
    value(judgement, &about)
}

/// Operations per second in a period.
pub(super) fn per_second(ops: usize, span_us: (u64, u64)) -> u64 {
    let us = span_us.1.saturating_sub(span_us.0).max(1);
    (ops as u64).saturating_mul(1_000_000) / us
}

fn is_linearizable(linearizable: &Linearizable) -> Option<bool> {
    match linearizable {
        Linearizable::Yes => Some(true),
        Linearizable::No(_) => Some(false),
        Linearizable::Inconclusive { .. } => None,
    }
}

/// Why the registers are not linearizable, or why this is unknown.
fn why(linearizable: &Linearizable) -> Option<String> {
    match linearizable {
        Linearizable::Yes => None,
        Linearizable::Inconclusive { why: Unknown::NoReads } => Some("no primary answered a read".to_owned()),
        Linearizable::Inconclusive { why: Unknown::TimeIsUp } => Some("the time limit was reached".to_owned()),
        Linearizable::No(Violation { key, value, from_us, to_us, other }) => Some(match value == other {
            true => format!("key {key}: {value} was read at {} ms, before it was written", from_us / 1000),
            false => format!(
                "key {key}: {value} must have been current from {} to {} ms, but also {other} in the same period",
                from_us / 1000,
                to_us / 1000
            ),
        }),
    }
}

/// The first id that another node acknowledged after the fault; the faulty node missed it.
pub(super) fn missed_from(ops: &[Op], fault: Option<&(u64, String)>) -> Option<u64> {
    let (fault_us, hit) = fault?;
    let missed = |op: &&Op| op.sent_us >= *fault_us && op.acked_by().is_some_and(|by| by.node != *hit);
    ops.iter().filter(missed).map(|op| op.id).min()
}

fn write_path(path: &PathJudgement) -> WritePath {
    WritePath {
        counts: path_counts(path),
        acked_by: path.acked_by.clone(),
        reads: path.reads,
        read_only_ms: path.read_only.iter().map(|window| window.to_us - window.from_us).max().unwrap_or(0) / 1000,
    }
}

pub(super) fn path_counts(path: &PathJudgement) -> PathCounts {
    PathCounts {
        acked: path.acked,
        rejected: path.rejected.values().sum(),
        rejected_by: path.rejected.clone(),
        indeterminate: path.indeterminate,
        acked_before_fault: path.acked_before_fault,
        acked_after_fault: path.acked_after_fault,
        gap_ms: path.gap.map(|gap| gap.len_us() / 1000),
        gap_from: path.gap.map(|gap| gap.from_us / 1000),
        gap_to: path.gap.map(|gap| gap.to_us / 1000),
        gap_closed: path.gap.is_some_and(|gap| gap.closed),
        gap_ongoing: path.is_gap_ongoing(),
        clients: path.clients,
        clients_back: path.back.map(|back| back.clients),
        clients_back_ms: path.back.and_then(|back| back.all_us).map(|us| us / 1000),
    }
}

fn two_writers(overlap: &Overlap) -> TwoWriters {
    TwoWriters {
        older: overlap.older.clone(),
        newer: overlap.newer.clone(),
        ids: first_ids(&overlap.ids),
        from_ms: overlap.from_us / 1000,
        to_ms: overlap.to_us / 1000,
    }
}

fn first_ids(ids: &[u64]) -> Vec<u64> {
    ids.iter().copied().take(MOST_IDS).collect()
}

/// A sentence about two nodes that acknowledged writes at the same time; none if there were none.
pub(super) fn split_brain(judgement: &Judgement) -> Option<Text> {
    let overlaps = &judgement.overlaps;
    let Overlap { older, newer, from_us, to_us, .. } =
        overlaps.iter().max_by_key(|overlap| overlap.to_us - overlap.from_us)?;
    let ms = (to_us - from_us) / 1000;
    Some(text!(
        "записи одновременно подтверждали два узла: {} ещё {ms} мс после первой записи на {}",
        "two nodes acknowledged writes at the same time: {} continued for {ms} ms after the first write on {}",
        older.node,
        newer.node
    ))
}

/// The evaluated history for the terminal.
pub fn print(judgement: &Judgement, stored: Option<&[u64]>) -> String {
    if judgement.kind == Kind::Http {
        return requests::print(judgement);
    }
    let header = ["path", "acked", "rejected", "unknown", "longest gap, ms", "from, ms", "to, ms"];
    let rows: Vec<Vec<String>> = judgement.paths.iter().map(|(name, path)| row(name, path)).collect();
    let mut text = table::table(&header, &rows);
    for (name, path) in &judgement.paths {
        let longest = path.read_only.iter().max_by_key(|window| window.to_us - window.from_us);
        if let Some(window) = longest {
            let (from, to) = (window.from_us / 1000, window.to_us / 1000);
            text.push_str(&format!(
                "read-only on {name}: from {from} to {to} ms, {} writes rejected\n",
                window.refused
            ));
        }
    }
    for (name, path) in judgement.paths.iter().filter(|(_, path)| !path.rejected.is_empty()) {
        let by: Vec<String> = path.rejected.iter().map(|(sqlstate, count)| format!("{sqlstate} × {count}")).collect();
        text.push_str(&format!("rejected on {name}: {}\n", by.join(", ")));
    }
    for (name, path) in judgement.paths.iter().filter(|(_, path)| path.clients > 1) {
        let Some(back) = path.back else { continue };
        let after = back.all_us.map(|us| format!(" after {} ms", us / 1000)).unwrap_or_default();
        text.push_str(&format!("clients on {name}: {} of {} could write again{after}\n", back.clients, path.clients));
    }
    match (&judgement.losses, stored) {
        (Some(losses), Some(stored)) => text.push_str(&format!(
            "acknowledged {}, stored {}: lost {}, unexpected {}, duplicated {}, recovered {}\n",
            judgement.acked(),
            stored.len(),
            ids(&losses.lost),
            ids(&losses.unexpected),
            ids(&losses.duplicated),
            losses.recovered.len(),
        )),
        _ => text.push_str("the stored rows could not be read back\n"),
    }
    for Overlap { older, newer, from_us, to_us, ids: late } in &judgement.overlaps {
        text.push_str(&format!(
            "split brain: {} still acknowledged writes after the first write on {}, from {} to {} ms: {}\n",
            older.node,
            newer.node,
            from_us / 1000,
            to_us / 1000,
            ids(late),
        ));
    }
    if let (Some(reads), Some(linearizable)) = (&judgement.reads, &judgement.linearizable) {
        text.push_str(&print_reads(reads, linearizable));
    }
    if let Some(Resolution { usual_ms, worst_ms }) = judgement.resolution {
        text.push_str(&format!("resolution: {usual_ms} ms between two writes (median), at most {worst_ms} ms\n"));
    }
    text.trim_end().to_owned()
}

fn print_reads(reads: &Reads, linearizable: &Linearizable) -> String {
    let word = match linearizable {
        Linearizable::Yes => "yes",
        Linearizable::No(_) => "no",
        Linearizable::Inconclusive { .. } => "unknown",
    };
    let why = why(linearizable).map(|why| format!(" ({why})")).unwrap_or_default();
    let mut text = format!(
        "reads {}: stale {}, went back {}, phantom {}; linearizable: {word}{why}\n",
        reads.answered,
        ids(&reads.stale),
        ids(&reads.went_back),
        ids(&reads.phantom),
    );
    if reads.on_standby > 0 {
        let behind = match reads.standby_stale {
            0 => "none stale".to_owned(),
            count => format!("{count} stale, by at most {} ms", reads.standby_stale_us / 1000),
        };
        text.push_str(&format!("{} of them on a standby: {behind}\n", reads.on_standby));
    }
    text
}

pub(super) fn row(name: &str, path: &PathJudgement) -> Vec<String> {
    let gap = |of: fn(labrun_record::history::Gap) -> u64| path.gap.map(|gap| (of(gap) / 1000).to_string());
    let longest = path.gap.map(|gap| {
        let ms = gap.len_us() / 1000;
        if gap.closed { ms.to_string() } else { format!("> {ms}") }
    });
    vec![
        name.to_owned(),
        path.acked.to_string(),
        path.rejected.values().sum::<u64>().to_string(),
        path.indeterminate.to_string(),
        longest.unwrap_or_default(),
        gap(|gap| gap.from_us).unwrap_or_default(),
        gap(|gap| gap.to_us).unwrap_or_default(),
    ]
}

fn ids(ids: &[u64]) -> String {
    if ids.is_empty() {
        return "0".to_owned();
    }
    let shown: Vec<String> = ids.iter().take(10).map(u64::to_string).collect();
    let more = if ids.len() > shown.len() { ", …" } else { "" };
    format!("{} (ids {}{more})", ids.len(), shown.join(", "))
}

#[cfg(test)]
mod tests {
    use super::*;
    use labrun_record::history::hand::{acked, got, on_standby, rejected, set, unknown};
    use labrun_record::history::judge;
    use labrun_record::history::judge::Evidence;

    fn judged(stored: Option<&[u64]>) -> Judgement {
        let ops = [
            acked(1, "proxy", 0, 10, "a", 1),
            acked(2, "direct", 5, 15, "a", 1),
            rejected(3, "proxy", 1_010, 1_020, "08001"),
            unknown(4, "direct", 1_000, 3_000),
            acked(5, "direct", 3_000, 3_015, "b", 2),
            acked(6, "direct", 3_100, 3_115, "a", 1),
        ];
        let paths = ["proxy".to_owned(), "direct".to_owned()];
        judge(&Evidence { ops: &ops, stored, paths: &paths, span_us: (0, 9_000_000), fault_us: Some(1_000_000) })
    }

    #[test]
    fn the_output_shows_every_error() {
        insta::assert_snapshot!(print(&judged(Some(&[1, 4, 5, 6, 6])), Some(&[1, 4, 5, 6, 6])), @r"
          path  | acked | rejected | unknown | longest gap, ms | from, ms | to, ms
        --------+-------+----------+---------+-----------------+----------+--------
         direct |     3 |        0 |       1 | 3000            |       15 |   3015
         proxy  |     1 |        1 |       0 | > 1010          |       10 |   1020
        rejected on proxy: 08001 × 1
        acknowledged 4, stored 5: lost 1 (ids 2), unexpected 0, duplicated 1 (ids 6), recovered 1
        split brain: a still acknowledged writes after the first write on b, from 3015 to 3115 ms: 1 (ids 6)
        ");
    }

    #[test]
    fn the_output_shows_wrong_reads() {
        let mut ops = vec![set(1, 0, 1), set(2, 2, 3), got(1, 4, 5), on_standby(got(1, 50, 51))];
        let paths = ["proxy".to_owned()];
        let judge = |ops: &[Op]| {
            judge(&Evidence { ops, stored: Some(&[1, 2]), paths: &paths, span_us: (0, 60_000), fault_us: None })
        };
        insta::assert_snapshot!(print(&judge(&ops), Some(&[1, 2])), @r"
         path  | acked | rejected | unknown | longest gap, ms | from, ms | to, ms
        -------+-------+----------+---------+-----------------+----------+--------
         proxy |     2 |        0 |       0 |               2 |        1 |      3
        acknowledged 2, stored 2: lost 0, unexpected 0, duplicated 0, recovered 0
        reads 2: stale 1 (ids 1000004), went back 0, phantom 0; linearizable: no (key 1: 1 must have been current from 1 to 4 ms, but also 2 in the same period)
        1 of them on a standby: 1 stale, by at most 47 ms
        ");
        ops.remove(2);
        ops.push(rejected(3, "proxy", 53, 55, "25006"));
        insta::assert_snapshot!(print(&judge(&ops), Some(&[1, 2])), @r"
         path  | acked | rejected | unknown | longest gap, ms | from, ms | to, ms
        -------+-------+----------+---------+-----------------+----------+--------
         proxy |     2 |        1 |       0 | > 52            |        3 |     55
        read-only on proxy: from 53 to 55 ms, 1 writes rejected
        rejected on proxy: 25006 × 1
        acknowledged 2, stored 2: lost 0, unexpected 0, duplicated 0, recovered 0
        reads 1: stale 0, went back 0, phantom 0; linearizable: unknown (no primary answered a read)
        1 of them on a standby: 1 stale, by at most 47 ms
        ");
    }

    #[test]
    fn a_split_brain_is_reported_even_if_the_stored_rows_are_unknown() {
        let reason = split_brain(&judged(None)).unwrap();
        let en = reason.get(labrun_lab::model::Lang::En);
        assert_eq!(
            en,
            "two nodes acknowledged writes at the same time: a continued for 100 ms after the first write on b"
        );
        let ops = [acked(1, "proxy", 0, 10, "a", 1), acked(2, "proxy", 20, 30, "b", 2)];
        let paths = ["proxy".to_owned()];
        let one = judge(&Evidence { ops: &ops, stored: None, paths: &paths, span_us: (0, 40_000), fault_us: None });
        assert_eq!(split_brain(&one), None);
    }

    #[test]
    fn without_the_stored_rows_losses_are_unknown() {
        let about = About { table: "t", stored: None, missed_from: None, per_second: 0, stalled_ms: None };
        let value = value(&judged(None), &about);
        assert_eq!((&value["lost"], &value["stored"]), (&Value::Null, &Value::Null));
        assert!(print(&judged(None), None).contains("could not be read back"));
    }

    #[test]
    fn a_faulty_node_misses_writes_from_the_first_acknowledgement_on_another_node() {
        let ops = [
            acked(1, "proxy", 0, 10, "a", 1),
            acked(2, "proxy", 16, 18, "a", 1),
            unknown(3, "proxy", 20, 30),
            acked(4, "proxy", 40, 50, "b", 2),
        ];
        assert_eq!(missed_from(&ops, Some(&(15_000, "a".to_owned()))), Some(4));
        assert_eq!(missed_from(&ops, None), None);
    }
}
