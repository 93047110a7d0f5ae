//! The story of a running lab: everything that the page shows, as data. The functions here do no I/O.

pub mod log;
pub mod outage;
pub mod recorded;
#[cfg(test)]
pub(crate) mod testing;
pub mod writes;

use std::collections::BTreeMap;

use labrun_lab::model::{FaultKind, Text};
use labrun_record::outage::{Sample, SampleData};
use labrun_record::run::RoleChange;
use labrun_record::{Fact, Run, Source};
use labrun_report::live::{Rate, Up};

pub use recorded::Recorded;
use writes::{PathWrites, Writes};

/// How long a period continues after its last event, in ms.
const AFTERWARDS: u64 = 10_000;
/// The maximum number of samples; then the older half is dropped.
const MOST_SAMPLES: usize = 20_000;

/// The story of a running lab. Times are in ms since 1970, except those of the run.
#[derive(Debug, Clone)]
pub struct Story {
    /// The lab and its nodes, as a run without results.
    pub lab: Run,
    /// The PostgreSQL nodes and their members.
    pub members: Vec<(String, String)>,
    /// When labrun began to watch.
    pub began: u64,
    /// The current time.
    pub now: u64,
    /// The role changes since then, and the changes in the states of services.
    pub roles: Vec<RoleChange>,
    /// The observations since then, with their times in µs since 1970.
    pub samples: Vec<Sample>,
    /// The faults, by time.
    pub faults: Vec<Fault>,
    /// The newest run.
    pub run: Option<Recorded>,
    /// The writes of the page's own workload, relative to `began`.
    pub own_writes: Writes,
    /// The logs of the PostgreSQL nodes.
    pub logs: BTreeMap<String, log::Log>,
    /// The command that changes the deployment now, such as `labrun verify`.
    pub busy: Option<String>,
    /// The step-by-step mode, if it is active.
    pub stepping: Option<Stepping>,
}

/// A fault.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Fault {
    /// When it was injected.
    pub at: u64,
    /// Its kind.
    pub kind: FaultKind,
    /// The nodes that it hit.
    pub nodes: Vec<String>,
    /// The fault and its targets: `stop pg-master`.
    pub words: String,
    /// Whether it is still in effect.
    pub is_active: bool,
}

/// The state of the step-by-step mode.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Stepping {
    /// The title of the next step.
    pub next: Option<Text>,
    /// Whether the last step did not pass, and the session waits for a decision.
    pub has_failed: bool,
}

/// A period of the story.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Period {
    /// Its start.
    pub from: u64,
    /// Its end.
    pub to: u64,
}

impl Story {
    /// A story that begins now.
    pub fn new(lab: Run, members: Vec<(String, String)>, now: u64) -> Story {
        Story {
            lab,
            members,
            began: now,
            now,
            roles: Vec::new(),
            samples: Vec::new(),
            faults: Vec::new(),
            run: None,
            own_writes: Writes::default(),
            logs: BTreeMap::new(),
            busy: None,
            stepping: None,
        }
    }

    /// Adds observations. After a very long time, the oldest ones are dropped, except the holder of the leader key.
    pub fn observed(&mut self, samples: Vec<Sample>) {
        // The candidates for the leader key are not shown, and are large.
        self.samples.extend(samples.into_iter().filter(|sample| !matches!(sample.seen, SampleData::Candidates(_))));
        if self.samples.len() > MOST_SAMPLES {
            let old: Vec<Sample> = self.samples.drain(..MOST_SAMPLES / 2).collect();
            let keys = old.into_iter().rfind(|sample| matches!(sample.seen, SampleData::Keys { .. }));
            self.samples.splice(..0, keys);
        }
    }

    /// The newest run, if it is part of this story: it is in progress, or ended after labrun began to watch.
    pub fn shown_run(&self) -> Option<&Recorded> {
        let is_recent = |run: &&Recorded| run.ended.is_none_or(|ended| run.started + ended >= self.began);
        self.run.as_ref().filter(is_recent)
    }

    /// The whole story: from the start of the run, otherwise since labrun began to watch. It ends shortly after the last
    /// event, so that a quiet cluster does not compress the picture.
    pub fn whole(&self) -> Period {
        let run = self.shown_run();
        let from = run.map_or(self.began, |run| run.started);
        if run.is_some_and(|run| run.ended.is_none()) || self.is_writing() || !self.has_leader() {
            return Period { from, to: self.now.max(from + 1) };
        }
        let last = [
            self.roles.last().map(|change| change.at_ms),
            self.faults.last().map(|fault| fault.at),
            run.and_then(|run| Some(run.started + run.ended?)),
            self.own_writes.latest().map(|at| at + self.began),
        ];
        let last = last.into_iter().flatten().max().unwrap_or(from).max(from);
        Period { from, to: (last + AFTERWARDS).min(self.now).max(from + 1) }
    }

    /// Whether there is a leader. Without PostgreSQL nodes, none is missing.
    pub fn has_leader(&self) -> bool {
        let latest = |node: &str| self.roles.iter().rfind(|change| change.node == node);
        let mut leaders = self.members.iter().filter_map(|(node, _)| latest(node));
        self.members.is_empty() || leaders.any(|change| change.role == "leader")
    }

    /// All role changes since `from`: those that the run observed before labrun began to watch, and then its own.
    pub fn roles_since(&self, from: u64) -> Vec<RoleChange> {
        let of_run = self.shown_run().into_iter().flat_map(|run| {
            run.roles.iter().map(|change| RoleChange { at_ms: change.at_ms + run.started, ..change.clone() })
        });
        let earlier = of_run.filter(|change| change.at_ms < self.began);
        let mut roles: Vec<RoleChange> = Vec::new();
        for mut change in earlier.chain(self.roles.iter().cloned()) {
            let before = roles.iter().rfind(|known| known.node == change.node);
            // The page does not know what the run has seen before it.
            change.timeline = RoleChange::next_timeline(before.and_then(|before| before.timeline), change.timeline);
            if before.is_none_or(|before| (&before.role, before.timeline) != (&change.role, change.timeline)) {
                roles.push(change);
            }
        }
        // The last change before the period determines the role at its start.
        let is_replaced = |place: usize, change: &RoleChange| {
            let later = &roles[place + 1..];
            change.at_ms < from && later.iter().any(|later| later.node == change.node && later.at_ms <= from)
        };
        let kept = roles.iter().enumerate().filter(|(place, change)| !is_replaced(*place, change));
        kept.map(|(_, change)| RoleChange { at_ms: change.at_ms.max(from), ..change.clone() }).collect()
    }

    /// A period as an unfinished run, which the report can draw. Its times are relative to the start of the period.
    pub fn as_run(&self, period: Period) -> Run {
        let from = period.from;
        let relative = |change: RoleChange| RoleChange { at_ms: change.at_ms - from, ..change };
        let faults = self.faults.iter().filter(|fault| fault.at >= from).flat_map(|fault| {
            fault.nodes.iter().take(1).map(move |node| mark(fault.at - from, fault.kind.word(), node))
        });
        let run = self.shown_run();
        let operations = run.into_iter().flat_map(|run| {
            run.operations.iter().filter_map(move |fact| {
                let at = fact.began_ms().unwrap_or(fact.at_ms) + run.started;
                let Source::Operation { operation, .. } = &fact.source else { return None };
                Some(mark(at.checked_sub(from)?, operation, fact.node.as_deref()?))
            })
        });
        Run {
            took_ms: period.to - from,
            timeline: self.roles_since(from).into_iter().map(relative).collect(),
            facts: faults.chain(operations).collect(),
            ..self.lab.clone()
        }
    }

    /// The writes of the run and of the page's own workload, each with the start of its clock.
    fn all_writes(&self) -> impl Iterator<Item = (u64, &Writes)> {
        let of_run = self.shown_run().map(|run| (run.started, &run.writes));
        of_run.into_iter().chain([(self.began, &self.own_writes)])
    }

    /// Whether clients are writing now.
    pub fn is_writing(&self) -> bool {
        self.all_writes().flat_map(|(_, writes)| writes.paths.values()).any(PathWrites::is_running)
    }

    /// The acknowledged writes in a period, relative to its start. `label` names a path and the highest rate.
    pub fn rates(&self, period: Period, label: impl Fn(&str) -> (String, String)) -> Vec<Rate> {
        let mut rates: BTreeMap<&str, Rate> = BTreeMap::new();
        for (started, writes) in self.all_writes() {
            let relative = |at: u64| (at + started).saturating_sub(period.from);
            for (name, path) in &writes.paths {
                let rate = rates.entry(name).or_insert_with(|| {
                    let (name, peak) = label(name);
                    Rate { name, peak, ..Rate::default() }
                });
                let now = self.now.saturating_sub(period.from);
                let spans = path.spans.iter().map(|(from, to)| (relative(*from), to.map_or(now, relative)));
                rate.spans.extend(spans.filter(|span| span.1 > 0));
                let acked = path.acked.iter().filter(|(at, _)| **at + started >= period.from);
                rate.acked.extend(acked.map(|(at, count)| (relative(*at), *count)));
            }
        }
        let sorted = rates.into_values().map(|mut rate| {
            rate.acked.sort_unstable();
            rate
        });
        sorted.filter(|rate| !rate.spans.is_empty()).collect()
    }

    /// The log line that explains a role change, with the node that wrote it.
    pub fn explanation(&self, change: &RoleChange) -> Option<(&str, &log::Line)> {
        let member = self.members.iter().find(|(node, _)| *node == change.node).map(|(_, member)| member.as_str());
        let of_leader = self.logs.iter().filter(|(node, _)| **node != change.node);
        let synchronous = of_leader.filter_map(|(node, log)| Some((node, log.makes_synchronous(change, member?)?)));
        let own = || self.logs.get_key_value(&change.node).and_then(|(node, log)| Some((node, log.explains(change)?)));
        synchronous
            .min_by_key(|(_, line)| line.at.abs_diff(change.at_ms))
            .or_else(own)
            .map(|(node, line)| (node.as_str(), line))
    }

    /// The servers that HAProxy last reported as up.
    pub fn up(&self) -> Option<Up> {
        let last = self.samples.iter().rev().find_map(|sample| match &sample.seen {
            SampleData::Proxy { up, ports } => Some((up, ports)),
            _ => None,
        });
        let (main, others) = last?;
        Some(Up { main: main.clone()?, others: others.clone() })
    }
}

/// A fault or an operation, as a fact of a run.
fn mark(at: u64, word: &str, node: &str) -> Fact {
    Fact {
        id: String::new(),
        scope: String::new(),
        at_ms: at,
        took_ms: 0,
        node: Some(node.to_owned()),
        role: None,
        source: Source::Fault { fault: word.to_owned(), command: String::new() },
        output: String::new(),
        value: serde_json::json!({ "at": at }),
        transcript: None,
    }
}

#[cfg(test)]
mod tests {
    use super::testing::{failover, fault, story};
    use super::*;

    fn change(at_ms: u64, node: &str, role: &str) -> RoleChange {
        RoleChange { at_ms, node: node.into(), role: role.into(), timeline: Some(1) }
    }

    fn roles(story: &Story, from: u64) -> Vec<(u64, String)> {
        let roles = story.roles_since(from);
        roles.into_iter().map(|change| (change.at_ms, format!("{} {}", change.node, change.role))).collect()
    }

    /// A run that started before labrun began to watch, and observed a failover.
    fn late() -> Story {
        let mut run = Recorded::new("r".into(), 1_000);
        run.roles = vec![change(5, "a", "leader"), change(3_000, "a", "down"), change(9_500, "a", "replica")];
        let mut story = Story { began: 10_000, run: Some(run), ..story(60_000) };
        story.roles = vec![change(10_010, "a", "down"), change(10_400, "a", "replica")];
        story.members = Vec::new();
        story
    }

    #[test]
    fn a_page_that_was_opened_late_shows_the_complete_run() {
        let story = late();
        assert_eq!(story.whole(), Period { from: 1_000, to: 60_000 });
        let all = [(1_005, "a leader"), (4_000, "a down"), (10_400, "a replica")];
        assert_eq!(roles(&story, 1_000), all.map(|(at, text)| (at, text.to_owned())));
        assert_eq!(story.as_run(story.whole()).timeline[0].at_ms, 5);
    }

    #[test]
    fn the_timeline_of_a_running_node_never_goes_back() {
        let on = |timeline, change| RoleChange { timeline: Some(timeline), ..change };
        let mut story = late();
        story.run.as_mut().unwrap().roles = vec![on(2, change(5, "a", "sync_standby"))];
        story.roles = vec![on(1, change(10_010, "a", "replica")), on(3, change(10_400, "a", "leader"))];
        let timelines: Vec<_> = story.roles_since(0).into_iter().filter_map(|change| change.timeline).collect();
        assert_eq!(timelines, [2, 2, 3]);
    }

    #[test]
    fn a_period_starts_with_the_roles_from_before() {
        let story = late();
        assert_eq!(roles(&story, 10_200), [(10_200, "a down".to_owned()), (10_400, "a replica".to_owned())]);
        assert_eq!(roles(&story, 50_000), [(50_000, "a replica".to_owned())]);
    }

    #[test]
    fn a_run_from_before_is_no_part_of_the_story() {
        let mut story = late();
        story.run.as_mut().unwrap().end(2_000);
        assert!(story.shown_run().is_none());
        assert_eq!(story.whole(), Period { from: 10_000, to: 20_400 });
        story.faults = vec![fault(55_000, FaultKind::Stop, "a")];
        assert_eq!(story.whole().to, 60_000);
    }

    #[test]
    fn a_cluster_without_a_leader_is_not_quiet() {
        let mut story = Story { began: 10, ..story(60_000) };
        story.roles = vec![change(10, "pg-master", "leader")];
        assert_eq!(story.whole().to, 10_010);
        story.roles.push(change(20, "pg-master", "down"));
        assert_eq!(story.whole().to, 60_000);
    }

    #[test]
    fn the_holder_of_the_leader_key_is_kept_when_old_samples_are_dropped() {
        let mut story = story(0);
        story.observed(failover(10));
        let many = failover(20).into_iter().skip(1).cycle().take(MOST_SAMPLES);
        story.observed(many.collect());
        assert!(story.samples.len() < MOST_SAMPLES);
        assert!(matches!(&story.samples[0].seen, SampleData::Keys { leader: Some(_), .. }));
    }

    #[test]
    fn sessions_lead_to_the_servers_that_are_up_now() {
        let mut story = story(9_000);
        assert_eq!(story.up(), None);
        story.samples = failover(4_500);
        assert_eq!(story.up(), Some(Up::default()));
        story.samples = failover(9_000);
        assert_eq!(story.up().unwrap().main, ["pg-slave"]);
    }
}
