//! The latest outage, with its phases while they happen.
//!
//! If clients of a workload are writing, it is the time without an acknowledged write, as in the report. Otherwise it is
//! the time in which clients would have found no leader.

use super::Story;
use super::writes::PathWrites;
use labrun_record::outage::marks::Observed;
use labrun_record::outage::{self, Mark, Phase, SampleData};
use labrun_record::run::Outage;

/// A shorter gap without an election is not an outage.
const NOTICED: u64 = 1_000;
/// How long after a fault the leader key can change because of it, if the lease expires late.
const CONSEQUENCE: u64 = 120_000;
/// How many of the latest faults can be the cause.
const MOST_FAULTS: usize = 4;
/// How much two records of the same fault can differ.
const SAME: u64 = 1_500;

/// The latest outage. Times are in ms since 1970.
#[derive(Debug, Clone, PartialEq)]
pub struct Latest {
    /// The cause: its time and, if it is known, its place in the story's faults.
    pub cause: (u64, Option<usize>),
    /// What it interrupted.
    pub on: Vec<Interrupted>,
}

/// What an outage interrupted.
#[derive(Debug, Clone, PartialEq)]
pub struct Interrupted {
    /// The outage.
    pub outage: Outage,
    /// Whether it is the time without an acknowledged write. Otherwise no clients are writing, and it is the time without a
    /// leader on this path.
    pub has_writes: bool,
    /// Its phases so far.
    pub phases: Vec<Phase>,
}

/// The latest outage in the period since `from`. Faults that interrupted nothing are passed over.
pub fn latest(story: &Story, from: u64) -> Option<Latest> {
    let faults = story.faults.iter().enumerate().rev().filter(|(_, fault)| fault.kind.hits() && fault.at >= from);
    let mut causes: Vec<(u64, Option<usize>)> =
        faults.take(MOST_FAULTS).map(|(place, fault)| (fault.at, Some(place))).collect();
    if let Some(lost) = lost_leader(story).filter(|at| *at >= from) {
        // A fault does not explain the loss of a leader that was elected after it.
        let seen = observed(story);
        let leader = seen.leader_at((lost * 1000).saturating_sub(1));
        let explains = |at: u64| at <= lost && lost <= at + CONSEQUENCE && seen.leader_at(at * 1000) == leader;
        let is_explained = causes.iter().any(|(at, _)| explains(*at));
        if !is_explained {
            causes.push((lost, None));
            causes.sort_by_key(|cause| std::cmp::Reverse(cause.0));
        }
    }
    causes.into_iter().find_map(|cause| {
        let on = measured(story, cause.0).or_else(|| of_writes(story, cause));
        let on = on.unwrap_or_else(|| of_cluster(story, cause));
        (!on.is_empty()).then_some(Latest { cause, on })
    })
}

/// When the leader of the last election stopped serving.
fn lost_leader(story: &Story) -> Option<u64> {
    let keys = story.samples.iter().filter_map(|sample| match &sample.seen {
        SampleData::Keys { leader, .. } => Some((sample.at_us, leader.as_deref())),
        _ => None,
    });
    let keys: Vec<_> = keys.collect();
    let lost = keys.windows(2).rfind(|pair| pair[0].1.is_some() && pair[0].1 != pair[1].1)?;
    let observed = observed(story);
    let mut serving = Serving::of(observed.node_of(lost[0].1?));
    let mut since = None;
    for sample in story.samples.iter().take_while(|sample| sample.at_us <= lost[1].0) {
        match serving.saw(&sample.seen) {
            Some(true) => since = None,
            Some(false) => since = since.or(Some(sample.at_us)),
            None => {}
        }
    }
    Some(since.unwrap_or(lost[1].0) / 1000)
}

/// When the old leader served again after `at`, because it did not lose its role.
fn recovered(story: &Story, at: u64) -> Option<u64> {
    let observed = observed(story);
    let mut serving = Serving::of(observed.node_of(observed.leader_at(at * 1000)?));
    let mut was_down = false;
    story.samples.iter().find_map(|sample| {
        let (serves, seen_at) = (serving.saw(&sample.seen)?, sample.at_us / 1000);
        let is_back = serves && was_down;
        was_down = !serves && seen_at >= at;
        is_back.then_some(seen_at)
    })
}

/// Whether a node serves as the leader: PostgreSQL accepts writes, and its agent confirms this.
struct Serving<'n> {
    node: &'n str,
    accepts: bool,
    confirms: bool,
}

impl Serving<'_> {
    fn of(node: &str) -> Serving<'_> {
        Serving { node, accepts: true, confirms: true }
    }

    /// Whether it serves after this observation; none if the observation is about something else.
    fn saw(&mut self, seen: &SampleData) -> Option<bool> {
        match seen {
            SampleData::Node { node, word } if node == self.node => {
                self.accepts = word.is_some_and(|word| !word.in_recovery);
            }
            SampleData::Rest { node, primary } if node == self.node => self.confirms = *primary == Some(true),
            _ => return None,
        }
        Some(self.accepts && self.confirms)
    }
}

/// The outages that the run has already measured.
fn measured(story: &Story, at: u64) -> Option<Vec<Interrupted>> {
    let run = story.run.as_ref()?;
    // The picture is about writes; the page lists the outages of HTTP requests below it.
    let of_fault = run.outages.iter().filter(|outage| outage.is_of_cluster()).filter(|outage| {
        outage.fault_at_ms.is_some_and(|fault| (run.started + fault).abs_diff(at) < SAME) && !outage.unhurt
    });
    let found = of_fault.map(|outage| {
        let outage = since_1970(outage, run.started);
        Interrupted { phases: outage::phases(&outage), outage, has_writes: true }
    });
    let found: Vec<Interrupted> = found.collect();
    (!found.is_empty()).then_some(found)
}

fn since_1970(outage: &Outage, started: u64) -> Outage {
    Outage {
        gap: (outage.gap.0 + started, outage.gap.1 + started),
        fault_at_ms: outage.fault_at_ms.map(|at| at + started),
        marks: outage.marks.iter().map(|(name, at)| (name.clone(), at + started)).collect(),
        ..outage.clone()
    }
}

/// The gaps between acknowledged writes; none if no clients were writing.
fn of_writes(story: &Story, (at, fault): (u64, Option<usize>)) -> Option<Vec<Interrupted>> {
    let gaps = story.all_writes().filter(|(started, _)| *started <= at).find_map(|(started, writes)| {
        let gap = |path: &PathWrites| path.gap_after(at - started, story.now.saturating_sub(started));
        let paths = writes.paths.iter().filter_map(|(name, path)| Some((name, gap(path)?)));
        let gaps: Vec<_> = paths.map(|(name, gap)| (name, gap.from + started, gap.to + started, gap.closed)).collect();
        (!gaps.is_empty()).then_some(gaps)
    })?;
    let interrupted = gaps.into_iter().filter_map(|(path, from, to, closed)| {
        let marks = marks(story, at, closed.then_some(to), path);
        let outage = Outage {
            path: path.to_owned(),
            gap: (from, to),
            gap_ms: to.saturating_sub(from),
            closed,
            fault_at_ms: Some(at),
            fault: fault.map(|place| story.faults[place].kind.word().to_owned()).unwrap_or_default(),
            marks: marks.iter().map(|mark| (mark.name.to_owned(), mark.at_us / 1000)).collect(),
            ..Outage::default()
        };
        let is_elected = has_new_leader(&marks);
        (is_elected || outage.gap_ms >= NOTICED).then(|| Interrupted {
            phases: so_far(&outage),
            outage,
            has_writes: true,
        })
    });
    Some(interrupted.collect())
}

/// The phases, of which the last one may not have ended yet.
fn so_far(outage: &Outage) -> Vec<Phase> {
    let mut phases = outage::phases(outage);
    if let Some(last) = phases.last_mut().filter(|phase| phase.name == "unacknowledged") {
        last.name = "waiting".to_owned();
    }
    phases
}

/// The time from the fault until clients would find the new leader; empty if the leader was not affected.
fn of_cluster(story: &Story, (at, fault): (u64, Option<usize>)) -> Vec<Interrupted> {
    let has_proxy = story.samples.iter().any(|sample| matches!(sample.seen, SampleData::Proxy { .. }));
    let (path, last) = if has_proxy { ("proxy", "proxy_up") } else { ("direct", "promoted") };
    let marks = marks(story, at, None, path);
    if marks.len() < 2 {
        return Vec::new();
    }
    let end = match has_new_leader(&marks) {
        true => marks.iter().find(|mark| mark.name == last).map(|mark| (last, mark.at_us / 1000)),
        false => recovered(story, at).map(|at| ("recovered", at)),
    };
    let to = end.map_or(story.now, |(_, end)| end).max(at);
    let mut phases: Vec<Phase> = Vec::new();
    let mut add = |name: &str, until: u64| {
        let from = phases.last().map_or(at, |phase| phase.to);
        if until > from {
            phases.push(Phase { name: name.to_owned(), from, to: until });
        }
    };
    marks.iter().skip(1).for_each(|mark| add(mark.name, (mark.at_us / 1000).min(to)));
    add(end.map_or("waiting", |(name, _)| name), to);
    let outage = Outage {
        path: path.to_owned(),
        gap: (at, to),
        gap_ms: to - at,
        closed: end.is_some(),
        fault_at_ms: Some(at),
        fault: fault.map(|place| story.faults[place].kind.word().to_owned()).unwrap_or_default(),
        marks: marks.iter().map(|mark| (mark.name.to_owned(), mark.at_us / 1000)).collect(),
        ..Outage::default()
    };
    vec![Interrupted { outage, phases, has_writes: false }]
}

/// Whether a node has acquired the leader key, or was promoted in a cluster without one.
fn has_new_leader(marks: &[Mark]) -> bool {
    marks.iter().any(|mark| matches!(mark.name, "lock_taken" | "promoted"))
}

fn observed(story: &Story) -> Observed<'_> {
    Observed { samples: &story.samples, members: &story.members, dcs: (!story.lab.is_plain()).then(|| story.lab.dcs()) }
}

fn marks(story: &Story, at: u64, first_ack: Option<u64>, path: &str) -> Vec<Mark> {
    // The sample that showed the loss of the leader can be the only record of the cause. It must count as its consequence.
    let cause_us = at.saturating_mul(1000).saturating_sub(1);
    let mut marks = outage::marks(&observed(story), cause_us, first_ack.map(|at| at * 1000), path);
    // The report only shows a free key if somebody acquired it. Here this can still happen.
    if first_ack.is_none() && !has_new_leader(&marks) && !story.lab.is_plain() {
        let mut later = story.samples.iter().filter(|sample| sample.at_us > cause_us);
        let free = later.find(|sample| matches!(sample.seen, SampleData::Keys { leader: None, .. }));
        let by = story.lab.dcs().name().to_owned();
        marks.extend(free.map(|sample| Mark { name: "lock_free", at_us: sample.at_us, by }));
    }
    marks
}

#[cfg(test)]
mod tests {
    use labrun_lab::model::FaultKind;
    use labrun_record::history::Line;
    use labrun_record::history::hand::acked;
    use labrun_record::outage::NodeState;

    use labrun_record::outage::Sample;

    use super::super::Recorded;
    use super::super::testing::{failover, fault, story};
    use super::*;

    /// The phases, with their lengths.
    fn phases(story: &Story) -> Vec<(String, u64)> {
        let latest = latest(story, 0);
        let phases = latest.iter().flat_map(|latest| &latest.on[0].phases);
        phases.map(|phase| (phase.name.clone(), phase.took())).collect()
    }

    fn names(phases: &[(String, u64)]) -> Vec<(&str, u64)> {
        phases.iter().map(|(name, took)| (name.as_str(), *took)).collect()
    }

    #[test]
    fn without_writes_the_outage_lasts_until_clients_find_the_new_leader() {
        let mut story = story(1_250);
        story.faults = vec![fault(1_000, FaultKind::Stop, "pg-master")];
        story.samples = failover(1_210);
        assert_eq!(names(&phases(&story)), [("detected", 100), ("lock_free", 100), ("waiting", 50)]);
        (story.samples, story.now) = (failover(9_999), 99_999);
        let all = [("detected", 100), ("lock_free", 100), ("lock_taken", 50), ("promoted", 50), ("proxy_up", 3_700)];
        assert_eq!(names(&phases(&story)), all);
    }

    #[test]
    fn an_election_without_a_known_fault_is_an_outage_too() {
        let mut story = story(1_275);
        story.samples = failover(1_260);
        let latest = latest(&story, 0).unwrap();
        assert_eq!(latest.cause, (1_100, None));
        assert_eq!(names(&phases(&story)), [("lock_free", 100), ("lock_taken", 50), ("waiting", 25)]);
    }

    #[test]
    fn a_fault_does_not_explain_the_loss_of_the_next_leader() {
        let mut story = story(40_000);
        story.faults = vec![fault(1_000, FaultKind::Stop, "pg-master")];
        story.samples = failover(9_999);
        story.samples.extend([
            Sample { at_us: 20_000_000, seen: SampleData::Node { node: "pg-slave".into(), word: None } },
            Sample { at_us: 39_000_000, seen: SampleData::Keys { leader: None, sync: vec![] } },
        ]);
        assert_eq!(latest(&story, 0).unwrap().cause, (20_000, None));
    }

    #[test]
    fn a_leader_that_recovers_ends_its_outage() {
        let mut story = story(9_000);
        story.faults = vec![fault(1_000, FaultKind::Crash, "pg-master"), fault(5_000, FaultKind::Kill, "pg-slave")];
        story.samples = failover(1_160);
        assert_eq!(names(&phases(&story)), [("detected", 100), ("waiting", 7_900)]);
        let word = Some(NodeState { in_recovery: false, timeline: Some(1) });
        story.samples.push(Sample { at_us: 1_500_000, seen: SampleData::Node { node: "pg-master".into(), word } });
        story.samples.push(Sample {
            at_us: 1_600_000,
            seen: SampleData::Rest { node: "pg-master".into(), primary: Some(true) },
        });
        assert_eq!(names(&phases(&story)), [("detected", 100), ("recovered", 500)], "pg-slave was no leader");
    }

    #[test]
    fn writes_show_the_outage_of_the_clients() {
        let mut story = story(2_000);
        story.faults = vec![fault(1_000, FaultKind::Stop, "pg-master")];
        story.samples = failover(2_000);
        let mut run = Recorded::new("r".into(), 100);
        run.writes.take(&Line::Begin {
            workload: "w".into(),
            table: "t".into(),
            at_us: 0,
            paths: vec!["proxy".to_owned()],
        });
        run.writes.take(&Line::End { workload: "w".into(), op: acked(1, "proxy", 800, 890, "pg-master", 1) });
        story.run = Some(run.clone());
        let all = [("fault", 10), ("detected", 100), ("lock_free", 100), ("lock_taken", 50), ("promoted", 50)];
        assert_eq!(names(&phases(&story)), [&all[..], &[("waiting", 700)]].concat());
        run.writes.take(&Line::End { workload: "w".into(), op: acked(2, "proxy", 1_800, 1_890, "pg-slave", 2) });
        story.run = Some(run);
        assert_eq!(names(&phases(&story)).last(), Some(&("first_ack", 690)));
    }
}
