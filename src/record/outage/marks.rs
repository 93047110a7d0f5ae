//! The events of an outage that were observed between a fault and the next acknowledged write.
//!
//! The time of an event is that of the answer that showed it, so it is at most one sample late. The DCS reports changes
//! of the leader key immediately; everything else is sampled every 50 ms.

use super::election::Field;
use crate::outage::{Sample, SampleData};
use labrun_lab::model::DcsKind;

/// How late a sampler can be. It asks every 50 ms.
const LATE_US: u64 = 500_000;

/// An observed event, with its time and source.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Mark {
    /// `fault`, `detected`, `lock_free`, `lock_taken`, `promoted`, `proxy_up`, `first_ack`.
    pub name: &'static str,
    /// The time, in µs since the start of the run.
    pub at_us: u64,
    /// The source: `ZooKeeper` or `etcd`, `REST · pg-master`, or `SQL` for the clients.
    pub by: String,
}

/// The samples of a run, and the node of each member.
pub struct Observed<'a> {
    /// In order of time.
    pub samples: &'a [Sample],
    /// Nodes and their members.
    pub members: &'a [(String, String)],
    /// The store with the leader key; none without agents.
    pub dcs: Option<DcsKind>,
}

/// The events from the fault to the end of the gap, in order of time. Events that were not observed are missing; if the
/// leader key did not change, there are only the fault, its detection and the acknowledgement. `path` is the path of the
/// clients.
pub fn marks(observed: &Observed<'_>, fault_us: u64, first_ack_us: Option<u64>, path: &str) -> Vec<Mark> {
    // An acknowledged write proves that all earlier events have happened, even if a sampler observed them slightly later.
    let latest = first_ack_us.unwrap_or(u64::MAX);
    let mut marks = vec![Mark { name: "fault", at_us: fault_us, by: "labrun".to_owned() }];
    let mut mark = |name: &'static str, seen: Option<(u64, String)>| {
        marks.extend(seen.map(|(at_us, by)| Mark { name, at_us: at_us.min(latest), by }));
    };
    let leader = observed.leader_at(fault_us);
    let old = leader.map(|member| observed.node_of(member));
    mark("detected", old.and_then(|old| observed.stopped_serving(old, fault_us)).filter(|(at_us, _)| *at_us < latest));
    let free = observed.after(fault_us).find(|sample| matches!(&sample.seen, SampleData::Keys { leader: None, .. }));
    let free_us = free.map_or(u64::MAX, |sample| sample.at_us);
    let taken = observed.after(fault_us).find_map(|sample| match &sample.seen {
        SampleData::Keys { leader: Some(holder), .. } if Some(holder.as_str()) != leader || sample.at_us > free_us => {
            Some((sample.at_us, holder.as_str()))
        }
        _ => None,
    });
    // Without a leader key, an old leader that comes back has only restarted.
    if let Some((taken_us, member)) = taken.filter(|(_, member)| observed.dcs.is_some() || Some(*member) != leader) {
        let new = observed.node_of(member);
        // If the key was never seen free, as through the REST API, the promotion can be the first thing that is seen.
        let is_seen_late = free_us > taken_us && Some(member) != leader;
        let promoted = observed.promoted(new, if is_seen_late { fault_us } else { taken_us.min(free_us) });
        // An agent promotes after it has the key, so a key that was seen slightly later was seen late.
        let is_just_before = |at_us: &u64| *at_us < taken_us && taken_us - at_us <= LATE_US;
        let key_us = promoted.as_ref().map(|(at_us, _)| *at_us).filter(is_just_before).unwrap_or(taken_us);
        if let Some(dcs) = observed.dcs {
            mark("lock_free", (free_us <= taken_us).then(|| (free_us, dcs.name().to_owned())));
            mark("lock_taken", Some((key_us, dcs.name().to_owned())));
        }
        let acknowledged = first_ack_us.map(|at_us| (at_us, "SQL".to_owned()));
        mark("promoted", promoted.or(acknowledged));
        mark("proxy_up", observed.proxy_up(new, taken_us.min(free_us), path));
    }
    mark("first_ack", first_ack_us.map(|at_us| (at_us, "SQL".to_owned())));
    // Samplers are not synchronized, so an effect can be observed before its cause; events at the same time keep the
    // order from above.
    marks.sort_by_key(|mark| mark.at_us);
    marks
}

impl Observed<'_> {
    /// The member that held the leader key at the time of the fault. If the key had not been read by then, it is the first
    /// one that was seen: only a change that was observed counts as an election.
    pub fn leader_at(&self, fault_us: u64) -> Option<&str> {
        let mut holders = self.samples.iter().filter_map(|sample| match &sample.seen {
            SampleData::Keys { leader, .. } => Some((sample.at_us, leader.as_deref())),
            _ => None,
        });
        holders.clone().rfind(|(at_us, _)| *at_us <= fault_us).or_else(|| holders.next())?.1
    }

    /// The node of a member.
    pub fn node_of<'m>(&'m self, member: &'m str) -> &'m str {
        self.members.iter().find(|(_, other)| other == member).map_or(member, |(node, _)| node)
    }

    /// The last known state of the candidates before `at_us`.
    pub fn field_by(&self, at_us: u64) -> Option<&Field> {
        let before = self.samples.iter().rev().filter(|sample| sample.at_us <= at_us);
        let mut fields = before.filter_map(|sample| match &sample.seen {
            SampleData::Candidates(field) => Some(field.as_ref()),
            _ => None,
        });
        fields.next()
    }

    /// The node that the leader removed from the sync key between `from_us` and the acknowledgement of a write, if any.
    pub fn removed_standby(&self, from_us: u64, acked_us: u64) -> Option<&str> {
        let keys = self.samples.iter().filter_map(|sample| match &sample.seen {
            SampleData::Keys { leader, sync } => Some((sample.at_us, leader.as_deref(), sync)),
            _ => None,
        });
        let until = |end_us: u64| keys.clone().take_while(move |(at_us, ..)| *at_us <= end_us).last();
        let (_, _, before) = until(from_us)?;
        // The leader changes the key before PostgreSQL stops waiting, but the sampler can see the change later.
        let (_, leader, after) = until(acked_us + LATE_US)?;
        let is_removed = |member: &&String| !after.contains(member) && leader != Some(member.as_str());
        before.iter().find(is_removed).map(|member| self.node_of(member))
    }

    fn after(&self, at_us: u64) -> impl Iterator<Item = &Sample> {
        self.samples.iter().filter(move |sample| sample.at_us > at_us)
    }

    /// The first report that the node no longer serves as primary.
    fn stopped_serving(&self, old: &str, fault_us: u64) -> Option<(u64, String)> {
        self.after(fault_us).find_map(|sample| {
            let by = match &sample.seen {
                SampleData::Node { node, word } if node == old && word.is_none_or(|word| word.in_recovery) => {
                    format!("PostgreSQL · {node}")
                }
                SampleData::Rest { node, primary } if node == old && *primary != Some(true) => format!("REST · {node}"),
                SampleData::Proxy { up: Some(up), .. } if !up.iter().any(|name| name == old) => "HAProxy".to_owned(),
                _ => return None,
            };
            Some((sample.at_us, by))
        })
    }

    /// When the node was first observed out of recovery.
    fn promoted(&self, new: &str, since_us: u64) -> Option<(u64, String)> {
        let is_primary = |sample: &&Sample| matches!(&sample.seen, SampleData::Node { node, word: Some(word) } if node == new && !word.in_recovery);
        self.after(since_us.saturating_sub(1))
            .find(is_primary)
            .map(|sample| (sample.at_us, format!("PostgreSQL · {new}")))
    }

    /// When HAProxy first reported the node as up behind the entry point of this path.
    fn proxy_up(&self, new: &str, since_us: u64, path: &str) -> Option<(u64, String)> {
        let has_it = |sample: &&Sample| sample.seen.has_up(new, path);
        self.after(since_us.saturating_sub(1)).find(has_it).map(|sample| (sample.at_us, "HAProxy".to_owned()))
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use super::*;
    use crate::outage::NodeState;

    fn found(samples: &[(u64, SampleData)], fault_ms: u64, ack_ms: u64, path: &str) -> Vec<(String, u64, String)> {
        found_with(Some(DcsKind::Zookeeper), samples, (fault_ms, ack_ms), path)
    }

    fn found_with(
        dcs: Option<DcsKind>,
        samples: &[(u64, SampleData)],
        (fault_ms, ack_ms): (u64, u64),
        path: &str,
    ) -> Vec<(String, u64, String)> {
        let members = [("pg-master".to_owned(), "m0".to_owned()), ("pg-slave".to_owned(), "m1".to_owned())];
        let samples: Vec<Sample> =
            samples.iter().map(|(at_ms, seen)| Sample { at_us: at_ms * 1000, seen: seen.clone() }).collect();
        let observed = Observed { samples: &samples, members: &members, dcs };
        let marks = marks(&observed, fault_ms * 1000, Some(ack_ms * 1000), path);
        marks.into_iter().map(|mark| (mark.name.to_owned(), mark.at_us / 1000, mark.by)).collect()
    }

    fn names(found: &[(String, u64, String)]) -> Vec<(&str, u64)> {
        found.iter().map(|(name, at, _)| (name.as_str(), *at)).collect()
    }

    fn keys(leader: Option<&str>) -> SampleData {
        SampleData::Keys { leader: leader.map(str::to_owned), sync: vec![] }
    }

    fn node(node: &str, in_recovery: bool) -> SampleData {
        SampleData::Node { node: node.into(), word: Some(NodeState { in_recovery, timeline: None }) }
    }

    fn proxy(up: &[&str]) -> SampleData {
        SampleData::Proxy { up: Some(names_of(up)), ports: BTreeMap::new() }
    }

    fn names_of(nodes: &[&str]) -> Vec<String> {
        nodes.iter().map(|name| (*name).to_owned()).collect()
    }

    #[test]
    fn a_promotion_counts_if_it_is_seen_before_the_new_holder_of_the_key() {
        let samples = [(10, keys(Some("m0"))), (1_300, node("pg-slave", false)), (1_400, keys(Some("m1")))];
        let expected = [("fault", 1_000), ("lock_taken", 1_300), ("promoted", 1_300), ("first_ack", 3_000)];
        assert_eq!(names(&found(&samples, 1_000, 3_000, "entry:a")), expected);
    }

    fn failover() -> Vec<(u64, SampleData)> {
        vec![
            (10, keys(Some("m0"))),
            (20, node("pg-slave", true)),
            (30, proxy(&["pg-master"])),
            (1_150, SampleData::Rest { node: "pg-master".into(), primary: Some(false) }),
            (1_160, SampleData::Node { node: "pg-master".into(), word: None }),
            (1_200, keys(None)),
            (1_250, keys(Some("m1"))),
            (1_300, node("pg-slave", false)),
            (4_000, proxy(&[])),
            (7_000, proxy(&["pg-slave"])),
        ]
    }

    #[test]
    fn a_failover_has_all_events_in_order_with_their_sources() {
        let through = found(&failover(), 1_000, 7_050, "proxy");
        let expected = [
            ("fault", 1_000, "labrun"),
            ("detected", 1_150, "REST · pg-master"),
            ("lock_free", 1_200, "ZooKeeper"),
            ("lock_taken", 1_250, "ZooKeeper"),
            ("promoted", 1_300, "PostgreSQL · pg-slave"),
            ("proxy_up", 7_000, "HAProxy"),
            ("first_ack", 7_050, "SQL"),
        ];
        assert_eq!(through, expected.map(|(name, at, by)| (name.to_owned(), at, by.to_owned())));
        let direct = found(&failover(), 1_000, 1_290, "direct");
        assert_eq!(names(&direct)[4..], [("promoted", 1_290), ("first_ack", 1_290)]);
    }

    #[test]
    fn a_key_that_is_seen_just_after_the_promotion_was_taken_before_it() {
        let order = |seen_ms: u64| {
            let samples = [
                (10, keys(Some("m0"))),
                (1_200, keys(None)),
                (1_300, node("pg-slave", false)),
                (seen_ms, keys(Some("m1"))),
            ];
            found(&samples, 1_000, 9_000, "direct")
        };
        assert_eq!(names(&order(1_480))[2..4], [("lock_taken", 1_300), ("promoted", 1_300)]);
        assert_eq!(names(&order(5_000))[2..4], [("promoted", 1_300), ("lock_taken", 5_000)]);
    }

    #[test]
    fn without_agents_there_is_no_lock_and_a_restart_is_no_promotion() {
        let seen = |name: &str, member: &str| {
            let down = SampleData::Node { node: "pg-master".into(), word: None };
            let samples = [
                (10, keys(Some("m0"))),
                (1_100, down),
                (1_100, keys(None)),
                (4_000, node(name, false)),
                (4_000, keys(Some(member))),
            ];
            found_with(None, &samples, (1_000, 4_020), "direct")
        };
        let promoted = [("fault", 1_000), ("detected", 1_100), ("promoted", 4_000), ("first_ack", 4_020)];
        assert_eq!(names(&seen("pg-slave", "m1")), promoted);
        assert_eq!(names(&seen("pg-master", "m0")), [("fault", 1_000), ("detected", 1_100), ("first_ack", 4_020)]);
    }

    #[test]
    fn each_entry_point_has_its_own_time() {
        let mut samples = failover();
        let ports = BTreeMap::from([("slow".to_owned(), names_of(&["pg-slave"]))]);
        samples.push((9_000, SampleData::Proxy { up: Some(names_of(&["pg-slave"])), ports }));
        let up = |path: &str| found(&samples, 1_000, 9_050, path).into_iter().find(|mark| mark.0 == "proxy_up");
        assert_eq!(up("proxy").map(|mark| mark.1), Some(7_000));
        assert_eq!(up("proxy:slow").map(|mark| mark.1), Some(9_000));
        assert_eq!(up("proxy:other"), None);
    }

    #[test]
    fn without_an_election_there_are_only_the_fault_and_the_acknowledgement() {
        let samples = [(10, keys(Some("m0"))), (1_200, keys(Some("m0")))];
        assert_eq!(names(&found(&samples, 1_000, 1_010, "proxy")), [("fault", 1_000), ("first_ack", 1_010)]);
    }

    #[test]
    fn a_key_that_is_first_read_after_the_fault_has_not_changed() {
        let samples = [(1_200, keys(Some("m0")))];
        assert_eq!(names(&found(&samples, 1_000, 1_300, "direct")), [("fault", 1_000), ("first_ack", 1_300)]);
    }

    #[test]
    fn a_leader_can_acquire_its_own_key_again() {
        let samples = [(10, keys(Some("m0"))), (1_200, keys(None)), (2_000, keys(Some("m0")))];
        let seen = found(&samples, 1_000, 2_010, "direct");
        assert_eq!(
            names(&seen)[1..],
            [("lock_free", 1_200), ("lock_taken", 2_000), ("promoted", 2_010), ("first_ack", 2_010)]
        );
    }

    #[test]
    fn an_observation_after_the_first_acknowledgement_is_not_the_detection() {
        let samples = [(10, keys(Some("m0"))), (1_200, proxy(&[]))];
        assert_eq!(names(&found(&samples, 1_000, 1_100, "proxy")), [("fault", 1_000), ("first_ack", 1_100)]);
    }
}
