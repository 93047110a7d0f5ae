//! Runs all checkers on one history.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use super::back::{Back, back, writers};
use super::gap::longest_gap;
use super::losses::losses;
use super::overlap::overlaps;
use super::read_only::read_only;
use super::reads::reads;
use super::register::linearizable;
use super::resolution::{Resolution, resolution};
use super::{Gap, Linearizable, Losses, Op, Outcome, Overlap, ReadOnly, Reads};
use crate::Verdict;
use labrun_lab::model::WorkloadStart;

/// How long it may take to decide whether the registers are linearizable.
const REGISTER_LIMIT: Duration = Duration::from_secs(30);

/// The cause of a rejected HTTP request that got the right status with the wrong body.
pub const WRONG_BODY: &str = "body";

/// The data of a workload for its evaluation.
#[derive(Debug, Clone)]
pub struct Evidence<'a> {
    /// All operations that its clients attempted.
    pub ops: &'a [Op],
    /// The stored ids, as read back at the end; none if they could not be read.
    pub stored: Option<&'a [u64]>,
    /// Its paths, including those without any operation.
    pub paths: &'a [String],
    /// Its start and end, in µs since the start of the run.
    pub span_us: (u64, u64),
    /// When the first fault during the workload was injected, if there was one.
    pub fault_us: Option<u64>,
}

/// The result of an evaluated history.
#[derive(Debug, Clone, PartialEq)]
pub struct Judgement {
    /// Writes whose result differs from the outcome that the client received; none if the stored rows are unknown.
    pub losses: Option<Losses>,
    /// Periods in which two nodes acknowledged writes.
    pub overlaps: Vec<Overlap>,
    /// The results for reads; none if the workload has no registers.
    pub reads: Option<Reads>,
    /// Whether the registers are linearizable; none if there are none.
    pub linearizable: Option<Linearizable>,
    /// The results of each path.
    pub paths: BTreeMap<String, PathJudgement>,
    /// What the operations were.
    pub kind: Kind,
    /// How closely they followed each other, if they were commands.
    pub resolution: Option<Resolution>,
}

/// What the clients of a workload do.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Kind {
    /// They send SQL to PostgreSQL.
    Sql,
    /// They send HTTP requests. Nothing is known about what these store.
    Http,
    /// They run the lab's commands.
    Commands,
}

impl Kind {
    /// The kind of the workload whose history begins with this table and these paths.
    pub fn of(table: &str, paths: &[String]) -> Kind {
        match table {
            "" if paths == [WorkloadStart::COMMANDS_PATH] => Kind::Commands,
            "" => Kind::Http,
            _ => Kind::Sql,
        }
    }

    /// Evaluates a history of this kind.
    pub fn judge(self, evidence: &Evidence<'_>) -> Judgement {
        match self {
            Kind::Sql => judge(evidence),
            Kind::Http => judge_requests(evidence),
            // Without timelines, a role that returns to a node would look like a split brain.
            Kind::Commands => {
                Judgement { kind: self, overlaps: Vec::new(), resolution: resolution(evidence.ops), ..judge(evidence) }
            }
        }
    }
}

/// The results of one path.
#[derive(Debug, Clone, Default, PartialEq)]
pub struct PathJudgement {
    /// Acknowledged writes.
    pub acked: u64,
    /// Acknowledged writes, by node.
    pub acked_by: BTreeMap<String, u64>,
    /// Acknowledged writes that are not stored; 0 if the stored rows are unknown.
    pub lost: u64,
    /// Rejected writes, by SQLSTATE.
    pub rejected: BTreeMap<String, u64>,
    /// Writes with an unknown outcome.
    pub indeterminate: u64,
    /// Writes acknowledged before the fault; all acknowledged writes if there was no fault.
    pub acked_before_fault: u64,
    /// Acknowledged writes that were sent after the fault.
    pub acked_after_fault: u64,
    /// The longest time without an acknowledged write, after the fault if there was one.
    pub gap: Option<Gap>,
    /// The writes that were sent or answered in this time.
    pub during_gap: Vec<Op>,
    /// Periods in which the path led only to read-only nodes.
    pub read_only: Vec<ReadOnly>,
    /// Answered reads.
    pub reads: u64,
    /// The clients that wrote.
    pub clients: u64,
    /// Their return after the fault, if there was one.
    pub back: Option<Back>,
}

impl PathJudgement {
    /// Whether writes had not resumed when the clients stopped, so that the length of the gap is only a lower bound.
    pub fn is_gap_ongoing(&self) -> bool {
        let Some(gap) = self.gap else { return false };
        let has_ended = gap.closed || self.during_gap.iter().any(|op| op.acked_by().is_some());
        !has_ended || (self.back.is_some() && self.acked_after_fault == 0)
    }
}

impl Judgement {
    /// Writes acknowledged on all paths.
    pub fn acked(&self) -> u64 {
        self.paths.values().map(|path| path.acked).sum()
    }

    /// Acknowledged writes that were sent after the fault, on all paths.
    pub fn acked_after_fault(&self) -> u64 {
        self.paths.values().map(|path| path.acked_after_fault).sum()
    }

    /// `fail` if the history contains an error; `inconclusive` if it could not have shown one, because no write was
    /// acknowledged, the stored rows are unknown, or no read was answered.
    pub fn verdict(&self) -> Verdict {
        if self.kind == Kind::Http {
            return match self.paths.values().any(|path| path.rejected.contains_key(WRONG_BODY)) {
                true => Verdict::Fail,
                false if self.acked() == 0 => Verdict::Inconclusive,
                false => Verdict::Pass,
            };
        }
        let lost =
            |losses: &Losses| !losses.lost.is_empty() || !losses.unexpected.is_empty() || !losses.duplicated.is_empty();
        let misread =
            |reads: &Reads| !reads.stale.is_empty() || !reads.went_back.is_empty() || !reads.phantom.is_empty();
        let is_wrong = self.losses.as_ref().is_some_and(lost)
            || !self.overlaps.is_empty()
            || self.reads.as_ref().is_some_and(misread)
            || matches!(self.linearizable, Some(Linearizable::No(_)));
        let is_unproved = self.acked() == 0
            || self.losses.is_none()
            || matches!(self.linearizable, Some(Linearizable::Inconclusive { .. }));
        match (is_wrong, is_unproved) {
            (true, _) => Verdict::Fail,
            (false, true) => Verdict::Inconclusive,
            (false, false) => Verdict::Pass,
        }
    }
}

/// Evaluates a history.
pub fn judge(evidence: &Evidence<'_>) -> Judgement {
    let paths = evidence.paths.iter().map(|name| (name.clone(), judge_path(name, evidence))).collect();
    let losses = evidence.stored.map(|stored| losses(evidence.ops, stored));
    let linearizable = linearizable(evidence.ops, REGISTER_LIMIT);
    let reads = linearizable.is_some().then(|| reads(evidence.ops));
    Judgement {
        losses,
        overlaps: overlaps(evidence.ops),
        reads,
        linearizable,
        paths,
        kind: Kind::Sql,
        resolution: None,
    }
}

/// Evaluates a history of HTTP requests. Any number of servers may answer them at the same time.
fn judge_requests(evidence: &Evidence<'_>) -> Judgement {
    let paths = evidence.paths.iter().map(|name| (name.clone(), judge_path(name, evidence))).collect();
    Judgement {
        losses: None,
        overlaps: Vec::new(),
        reads: None,
        linearizable: None,
        paths,
        kind: Kind::Http,
        resolution: None,
    }
}

fn judge_path(name: &str, evidence: &Evidence<'_>) -> PathJudgement {
    let mut path = PathJudgement::default();
    let ops = || evidence.ops.iter().filter(|op| op.path == name);
    path.reads = ops().filter(|op| op.read().is_some()).count() as u64;
    for op in ops().filter(|op| op.is_write()) {
        match &op.outcome {
            Outcome::Acked { by, .. } => {
                path.acked += 1;
                count(&mut path.acked_by, &by.node);
            }
            Outcome::Rejected { sqlstate, .. } => count(&mut path.rejected, sqlstate),
            Outcome::Indeterminate { .. } => path.indeterminate += 1,
        }
        if op.acked_by().is_some() {
            match evidence.fault_us {
                Some(fault) if op.sent_us >= fault => path.acked_after_fault += 1,
                // A write that was sent before the fault and acknowledged after it counts on neither side.
                Some(fault) if op.done_us > fault => {}
                _ => path.acked_before_fault += 1,
            }
        }
    }
    if let Some(stored) = evidence.stored {
        let stored: BTreeSet<&u64> = stored.iter().collect();
        path.lost = ops().filter(|op| op.acked_by().is_some() && !stored.contains(&op.id)).count() as u64;
    }
    path.read_only = read_only(ops());
    path.clients = writers(ops());
    path.back = evidence.fault_us.map(|fault_us| back(ops(), fault_us));
    // Clients that only read cannot measure an outage of writes.
    let writes = path.reads == 0 || ops().any(Op::is_write);
    path.gap = writes.then(|| longest_gap(ops(), evidence.span_us, evidence.fault_us)).flatten();
    if let Some(Gap { from_us, to_us, .. }) = path.gap {
        let is_during = |op: &&Op| op.is_write() && op.done_us > from_us && op.sent_us <= to_us;
        path.during_gap = ops().filter(is_during).cloned().collect();
    }
    path
}

fn count(counts: &mut BTreeMap<String, u64>, name: &str) {
    match counts.get_mut(name) {
        Some(count) => *count += 1,
        None => _ = counts.insert(name.to_owned(), 1),
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::super::hand::{acked, got, rejected, set, unknown};
    use super::*;

    fn verdict_of(ops: &[Op], stored: Option<&[u64]>) -> Verdict {
        let paths = ["proxy".to_owned()];
        judge(&Evidence { ops, stored, paths: &paths, span_us: (0, 99_000), fault_us: None }).verdict()
    }

    #[test]
    fn a_history_passes_only_if_it_could_have_failed() {
        assert_eq!(verdict_of(&[acked(1, "proxy", 0, 1, "a", 1)], Some(&[1])), Verdict::Pass);
        assert_eq!(verdict_of(&[acked(1, "proxy", 0, 1, "a", 1)], None), Verdict::Inconclusive);
        assert_eq!(verdict_of(&[rejected(1, "proxy", 0, 1, "25006")], Some(&[])), Verdict::Inconclusive);
        assert_eq!(verdict_of(&[set(1, 0, 1)], Some(&[1])), Verdict::Inconclusive, "there was no read");
        assert_eq!(verdict_of(&[set(1, 0, 1), got(1, 2, 3)], Some(&[1])), Verdict::Pass);
    }

    #[test]
    fn requests_may_reach_several_servers_but_must_not_get_a_wrong_body() {
        let paths = ["http".to_owned()];
        let verdict = |ops: &[Op]| {
            judge_requests(&Evidence { ops, stored: None, paths: &paths, span_us: (0, 99_000), fault_us: None })
                .verdict()
        };
        let turns = [acked(1, "http", 0, 1, "a", 1), acked(2, "http", 2, 3, "b", 1), acked(3, "http", 4, 5, "a", 1)];
        assert_eq!(verdict(&turns), Verdict::Pass);
        assert_eq!(verdict(&[rejected(1, "http", 0, 1, "503")]), Verdict::Inconclusive);
        assert_eq!(verdict(&[turns[0].clone(), rejected(2, "http", 2, 3, WRONG_BODY)]), Verdict::Fail);
    }

    #[test]
    fn every_kind_of_error_is_a_failure() {
        assert_eq!(verdict_of(&[acked(1, "proxy", 0, 1, "a", 1)], Some(&[])), Verdict::Fail);
        assert_eq!(verdict_of(&[acked(1, "proxy", 0, 1, "a", 1)], Some(&[1, 1])), Verdict::Fail);
        assert_eq!(verdict_of(&[acked(1, "proxy", 0, 1, "a", 1)], Some(&[1, 2])), Verdict::Fail);
        let turns = [acked(1, "proxy", 0, 1, "a", 1), acked(2, "proxy", 2, 3, "b", 2), acked(3, "proxy", 4, 5, "a", 1)];
        assert_eq!(verdict_of(&turns, None), Verdict::Fail);
        assert_eq!(verdict_of(&[set(1, 0, 1), set(2, 2, 3), got(1, 4, 5)], Some(&[1, 2])), Verdict::Fail);
    }

    #[test]
    fn a_path_on_which_clients_only_read_has_no_gap() {
        let paths = ["proxy".to_owned(), "proxy:read".to_owned()];
        let ops = [set(1, 0, 10), Op { path: paths[1].clone(), ..got(1, 20, 30) }];
        let seen = judge(&Evidence { ops: &ops, stored: None, paths: &paths, span_us: (0, 99_000), fault_us: None });
        assert!(seen.paths["proxy"].gap.is_some());
        assert_eq!((seen.paths["proxy:read"].reads, seen.paths["proxy:read"].gap), (1, None));
    }

    #[test]
    fn a_lost_write_counts_on_its_own_path() {
        let paths = ["proxy".to_owned(), "direct".to_owned()];
        let ops = [acked(1, "direct", 0, 10, "a", 1), acked(2, "proxy", 11, 20, "a", 1)];
        let seen =
            judge(&Evidence { ops: &ops, stored: Some(&[1]), paths: &paths, span_us: (0, 99_000), fault_us: None });
        assert_eq!((seen.paths["proxy"].lost, seen.paths["direct"].lost), (1, 0));
    }

    #[test]
    fn a_path_without_operations_is_evaluated_too() {
        let paths = ["proxy".to_owned(), "direct".to_owned()];
        let ops = [acked(1, "direct", 0, 10, "a", 1)];
        let seen =
            judge(&Evidence { ops: &ops, stored: Some(&[1]), paths: &paths, span_us: (0, 99_000), fault_us: None });
        assert_eq!(seen.paths["proxy"].acked, 0);
        assert_eq!(seen.paths["proxy"].gap, Some(Gap { from_us: 0, to_us: 99_000, closed: false }));
        assert_eq!(seen.acked(), 1);
    }

    #[test]
    fn acknowledgements_before_and_after_the_fault_are_counted_separately() {
        let paths = ["proxy".to_owned()];
        let ops = [
            acked(1, "proxy", 0, 10, "a", 1),
            acked(2, "proxy", 95, 105, "a", 1),
            rejected(3, "proxy", 110, 111, "08001"),
            unknown(4, "proxy", 120, 130),
            acked(5, "proxy", 200, 210, "b", 2),
        ];
        let evidence = Evidence {
            ops: &ops,
            stored: Some(&[1, 2, 5]),
            paths: &paths,
            span_us: (0, 300_000),
            fault_us: Some(100_000),
        };
        let path = &judge(&evidence).paths["proxy"];
        assert_eq!((path.acked, path.indeterminate, path.rejected["08001"]), (3, 1, 1));
        assert_eq!((path.acked_by["a"], path.acked_by["b"]), (2, 1));
        assert_eq!((path.acked_before_fault, path.acked_after_fault), (1, 1));
        assert_eq!(path.gap.map(|gap| gap.len_us()), Some(105_000));
    }

    /// A history of a correct cluster: one leader after the other, each on a newer timeline, never two at the same time.
    fn correct_history() -> impl Strategy<Value = (Vec<Op>, Vec<u64>)> {
        let write = (0u64..4, 1u64..30, 0u8..10, any::<bool>());
        prop::collection::vec((prop::collection::vec(write, 1..20), 50u64..2000), 2..5).prop_map(|terms| {
            let (mut ops, mut stored, mut now, mut id) = (Vec::new(), Vec::new(), 0u64, 0u64);
            for (term, (writes, election_ms)) in terms.into_iter().enumerate() {
                let node = if term % 2 == 0 { "a" } else { "b" };
                for (pause, took, fate, kept) in writes {
                    (now, id) = (now + pause, id + 1);
                    let path = if id % 2 == 0 { "proxy" } else { "direct" };
                    ops.push(match fate {
                        0 => rejected(id, path, now, now + took, "25006"),
                        1 => unknown(id, path, now, now + took),
                        _ => acked(id, path, now, now + took, node, term as u64 + 1),
                    });
                    if fate > 1 || (fate == 1 && kept) {
                        stored.push(id);
                    }
                }
                now += election_ms;
            }
            (ops, stored)
        })
    }

    fn judged(ops: &[Op], stored: &[u64]) -> Judgement {
        let paths = ["proxy".to_owned(), "direct".to_owned()];
        let end = ops.iter().map(|op| op.done_us).max().unwrap_or(0);
        judge(&Evidence { ops, stored: Some(stored), paths: &paths, span_us: (0, end), fault_us: None })
    }

    fn losses_of(seen: &Judgement) -> Losses {
        seen.losses.clone().unwrap()
    }

    fn is_clean(seen: &Judgement) -> bool {
        let Losses { lost, unexpected, duplicated, recovered: _ } = losses_of(seen);
        lost.is_empty() && unexpected.is_empty() && duplicated.is_empty() && seen.overlaps.is_empty()
    }

    proptest! {
        #[test]
        fn a_correct_history_is_clean((ops, stored) in correct_history()) {
            prop_assert!(is_clean(&judged(&ops, &stored)));
        }

        #[test]
        fn one_lost_write_is_found((ops, mut stored) in correct_history(), pick in any::<prop::sample::Index>()) {
            let acked: Vec<u64> = ops.iter().filter(|op| op.acked_by().is_some()).map(|op| op.id).collect();
            prop_assume!(!acked.is_empty());
            let victim = acked[pick.index(acked.len())];
            stored.retain(|id| *id != victim);
            prop_assert_eq!(losses_of(&judged(&ops, &stored)).lost, vec![victim]);
        }

        #[test]
        fn one_duplicated_write_is_found((ops, mut stored) in correct_history(), pick in any::<prop::sample::Index>()) {
            prop_assume!(!stored.is_empty());
            let twice = stored[pick.index(stored.len())];
            stored.push(twice);
            prop_assert_eq!(losses_of(&judged(&ops, &stored)).duplicated, vec![twice]);
        }

        #[test]
        fn one_unexpected_row_is_found((ops, mut stored) in correct_history()) {
            stored.push(1_000_000);
            prop_assert_eq!(losses_of(&judged(&ops, &stored)).unexpected, vec![1_000_000]);
        }

        #[test]
        fn one_write_by_the_deposed_leader_is_found((mut ops, mut stored) in correct_history()) {
            let Some((old_sent, old)) = ops.iter().find_map(|op| Some((op.sent_us, op.acked_by()?.clone()))) else {
                return Ok(());
            };
            let newer = ops.iter().find(|op| op.acked_by().is_some_and(|by| by.timeline > old.timeline));
            prop_assume!(newer.is_some() && old_sent < u64::MAX);
            let after = newer.map_or(0, |op| op.done_us) / 1000 + 1;
            let timeline = old.timeline.unwrap_or(0);
            ops.push(acked(999_999, "direct", after, after + 1, &old.node, timeline));
            stored.push(999_999);
            let seen = judged(&ops, &stored);
            prop_assert!(seen.overlaps.iter().any(|overlap| overlap.ids.contains(&999_999)));
        }
    }
}
