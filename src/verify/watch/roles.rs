//! Determines the roles of the nodes from the observations of the samplers.

use std::collections::BTreeMap;

use labrun_deploy::{DeployedNode, Deployment};
use labrun_lab::clusters::STANDBY_LEADER;
use labrun_observe::DcsView;
use labrun_record::outage::{NodeState, SampleData};
use labrun_record::run::RoleChange;
use labrun_topology::Service;

/// Tracks the roles of the PostgreSQL nodes.
pub(super) struct Tracker {
    /// Nodes and their members.
    members: Vec<(String, String)>,
    clusters: Clusters,
    /// What is known about each cluster, by its scope.
    keys: BTreeMap<String, Keys>,
    words: BTreeMap<String, Option<NodeState>>,
    /// Without agents: the synchronous standbys that each node reports.
    sync: BTreeMap<String, Vec<String>>,
    /// Without agents: the last sample of the first cluster's newest primary.
    newest: Option<SampleData>,
    reported: BTreeMap<String, (String, Option<u64>)>,
}

/// The clusters of the nodes.
#[derive(Debug, Clone, Default)]
pub(super) struct Clusters {
    /// The scope of the first cluster, to which the observed samples belong.
    first: String,
    /// The scopes of the nodes in other clusters.
    others: BTreeMap<String, String>,
}

/// The keys of a cluster that determine the roles.
#[derive(Debug, Clone, Default)]
struct Keys {
    /// The holder of the leader key and the standbys in the sync key; none before the first observation.
    held: Option<(Option<String>, Vec<String>)>,
    /// Whether it is a standby cluster.
    is_standby: bool,
}

impl Clusters {
    pub fn of(deployment: &Deployment) -> Clusters {
        let others = deployment.plan.nodes.iter().filter_map(|node| Some((node.name.clone(), node.cluster.clone()?)));
        Clusters { first: deployment.plan.scope.clone(), others: others.collect() }
    }

    fn scope(&self, node: &str) -> &str {
        self.others.get(node).unwrap_or(&self.first)
    }
}

/// The name and the member name of a PostgreSQL node.
pub(super) fn member_of(node: &DeployedNode) -> Option<(String, String)> {
    match &node.service {
        Service::Postgres { member, .. } => Some((node.name.clone(), member.clone())),
        _ => None,
    }
}

impl Tracker {
    pub fn new(members: Vec<(String, String)>, clusters: Clusters) -> Tracker {
        let (keys, words, sync, reported) = Default::default();
        Tracker { members, clusters, keys, words, sync, newest: None, reported }
    }

    /// Processes an observation and returns the role changes that follow from it.
    pub fn saw(&mut self, at_us: u64, seen: &SampleData) -> Vec<RoleChange> {
        match seen {
            SampleData::Keys { leader, sync } => {
                self.keys.entry(self.clusters.first.clone()).or_default().held = Some((leader.clone(), sync.clone()));
            }
            SampleData::Node { node, word } => {
                self.words.insert(node.clone(), *word);
            }
            SampleData::Proxy { .. }
            | SampleData::Rest { .. }
            | SampleData::Port { .. }
            | SampleData::Candidates(_) => return Vec::new(),
        }
        self.changes(at_us)
    }

    /// Processes the keys of the cluster `scope`. Those of the first one are already known from the samples, except for its
    /// configuration.
    pub fn saw_keys(&mut self, at_us: u64, scope: &str, seen: &DcsView) -> Vec<RoleChange> {
        let keys = self.keys.entry(scope.to_owned()).or_default();
        keys.is_standby = seen.is_standby_cluster();
        if scope != self.clusters.first {
            keys.held = Some((seen.leader.clone(), seen.sync_standbys()));
        }
        self.changes(at_us)
    }

    /// Processes the state of a server without an agent. Also returns a sample if the first cluster has another newest primary
    /// now, or other synchronous standbys.
    pub fn saw_server(
        &mut self,
        at_us: u64,
        node: &str,
        word: Option<NodeState>,
        sync: Vec<String>,
    ) -> (Vec<RoleChange>, Option<SampleData>) {
        self.words.insert(node.to_owned(), word);
        self.sync.insert(node.to_owned(), sync);
        let scope = self.clusters.scope(node).to_owned();
        let members = self.members.iter().filter(|(node, _)| self.clusters.scope(node) == scope);
        // Until all nodes have been asked, it is not known whether a primary is the only one.
        let words: Option<Vec<_>> =
            members.map(|(node, member)| Some((node, member, *self.words.get(node)?))).collect();
        let Some(words) = words else { return (Vec::new(), None) };
        let primaries = words.into_iter().filter_map(|(node, member, word)| {
            word.filter(|word| !word.in_recovery).map(|word| (word.timeline, node, member))
        });
        let primaries: Vec<_> = primaries.collect();
        let newest = primaries.iter().max();
        let leader = newest.map(|(_, _, member)| (*member).clone());
        let sync = newest.and_then(|(_, node, _)| self.sync.get(*node)).cloned().unwrap_or_default();
        let held = if primaries.len() == 1 { (leader.clone(), sync.clone()) } else { Default::default() };
        let sample = Some(SampleData::Keys { leader, sync })
            .filter(|sample| scope == self.clusters.first && self.newest.as_ref() != Some(sample));
        self.newest = sample.clone().or(self.newest.take());
        self.keys.entry(scope).or_default().held = Some(held);
        (self.changes(at_us), sample)
    }

    fn changes(&mut self, at_us: u64) -> Vec<RoleChange> {
        let mut changes = Vec::new();
        for (node, member) in &self.members {
            // A node without an observation has no role yet.
            let (Some(word), Some(keys)) = (self.words.get(node), self.keys.get(self.clusters.scope(node))) else {
                continue;
            };
            let Some(role) = keys.role(member, *word) else { continue };
            let timeline = word.and_then(|word| word.timeline);
            let before = self.reported.get(node);
            let now = (role.to_owned(), RoleChange::next_timeline(before.and_then(|before| before.1), timeline));
            let timeline = now.1;
            // If the timeline is temporarily unknown, this is not a change.
            if before.is_some_and(|before| before.0 == now.0 && (now.1.is_none() || before.1 == now.1)) {
                continue;
            }
            changes.push(RoleChange { at_ms: at_us / 1000, node: node.clone(), role: now.0.clone(), timeline });
            self.reported.insert(node.clone(), now);
        }
        changes
    }
}

impl Keys {
    /// The role of a member in this state; none before the first observation of the keys.
    fn role(&self, member: &str, word: Option<NodeState>) -> Option<&'static str> {
        let (leader, sync) = self.held.as_ref()?;
        let leads = leader.as_deref() == Some(member);
        Some(match word {
            None => "down",
            Some(NodeState { in_recovery: false, .. }) if leads => "leader",
            // It accepts writes without the lease: it is about to demote, or this is a split brain.
            Some(NodeState { in_recovery: false, .. }) => "primary",
            Some(_) if leads && self.is_standby => STANDBY_LEADER,
            Some(_) if sync.iter().any(|name| name.eq_ignore_ascii_case(member)) => "sync_standby",
            Some(_) => "replica",
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn keys(leader: Option<&str>, sync: &[&str]) -> SampleData {
        let sync = sync.iter().map(|name| (*name).to_owned()).collect();
        SampleData::Keys { leader: leader.map(str::to_owned), sync }
    }

    fn node(node: &str, in_recovery: bool, timeline: u64) -> SampleData {
        SampleData::Node { node: node.into(), word: Some(NodeState { in_recovery, timeline: Some(timeline) }) }
    }

    fn down(node: &str) -> SampleData {
        SampleData::Node { node: node.into(), word: None }
    }

    #[test]
    fn a_failover_gives_the_expected_role_changes() {
        let members = [("pg-master", "m0"), ("pg-slave", "m1")];
        let mut tracker = Tracker::new(
            members.map(|(node, member)| (node.to_owned(), member.to_owned())).to_vec(),
            Clusters::default(),
        );
        let mut found = Vec::new();
        for (at_ms, seen) in [
            (1, keys(Some("m0"), &["m1"])),
            (2, node("pg-master", false, 1)),
            (3, node("pg-slave", true, 1)),
            (500, down("pg-master")),
            (510, keys(None, &["m1"])),
            (560, keys(Some("m1"), &[])),
            (600, node("pg-slave", false, 2)),
            (600, node("pg-slave", false, 2)),
            (9_000, node("pg-master", true, 1)),
            (9_900, node("pg-master", true, 2)),
            (9_950, keys(Some("m1"), &["M0"])),
        ] {
            found.extend(tracker.saw(at_ms * 1000, &seen));
        }
        let found: Vec<String> = found
            .iter()
            .map(|change| format!("{} {} {} {}", change.at_ms, change.node, change.role, change.timeline.unwrap_or(0)))
            .collect();
        assert_eq!(
            found,
            [
                "2 pg-master leader 1",
                "3 pg-slave sync_standby 1",
                "500 pg-master down 0",
                "560 pg-slave replica 1",
                "600 pg-slave leader 2",
                "9000 pg-master replica 1",
                "9900 pg-master replica 2",
                "9950 pg-master sync_standby 2",
            ]
        );
    }

    #[test]
    fn a_standby_that_loses_its_leader_stays_on_its_timeline() {
        let mut tracker = Tracker::new(vec![("a".into(), "m0".into())], Clusters::default());
        let seen = [keys(None, &[]), node("a", true, 2), node("a", true, 1), node("a", false, 3), down("a")];
        // After pg_upgrade, the timelines begin again.
        let seen = seen.into_iter().chain([node("a", false, 1)]);
        let timelines: Vec<_> = seen.flat_map(|seen| tracker.saw(0, &seen)).map(|change| change.timeline).collect();
        assert_eq!(timelines, [Some(2), Some(3), None, Some(1)]);
    }

    #[test]
    fn a_node_that_accepts_writes_without_the_lease_is_no_leader() {
        let mut tracker = Tracker::new(vec![("a".into(), "m0".into())], Clusters::default());
        assert_eq!(tracker.saw(0, &node("a", false, 1)), [], "the holder of the lease is not known yet");
        assert_eq!(tracker.saw(1, &keys(Some("m1"), &[]))[0].role, "primary");
    }

    #[test]
    fn without_agents_the_only_primary_is_the_leader() {
        let members = ["a", "b"].map(|node| (node.to_owned(), node.to_owned()));
        let mut tracker = Tracker::new(members.to_vec(), Clusters::default());
        let mut saw = |node: &str, word: Option<(bool, u64)>, sync: &[&str]| {
            let word = word.map(|(in_recovery, timeline)| NodeState { in_recovery, timeline: Some(timeline) });
            let (changes, sample) = tracker.saw_server(0, node, word, sync.iter().map(|it| (*it).to_owned()).collect());
            let changes: Vec<_> = changes.iter().map(|change| format!("{} {}", change.node, change.role)).collect();
            (changes.join(", "), sample)
        };
        assert_eq!(saw("a", Some((false, 1)), &["b"]), (String::new(), None));
        assert_eq!(saw("b", Some((true, 1)), &[]), ("a leader, b sync_standby".into(), Some(keys(Some("a"), &["b"]))));
        assert_eq!(saw("a", None, &[]), ("a down, b replica".into(), Some(keys(None, &[]))));
        assert_eq!(saw("b", Some((false, 2)), &[]), ("b leader".into(), Some(keys(Some("b"), &[]))));
        assert_eq!(saw("a", Some((false, 1)), &[]), ("a primary, b primary".into(), None));
        assert_eq!(saw("a", None, &[]), ("a down, b leader".into(), None));
    }

    #[test]
    fn each_cluster_has_its_own_leader() {
        let clusters = Clusters { first: "main".into(), others: BTreeMap::from([("b".into(), "second".into())]) };
        let mut tracker = Tracker::new(vec![("a".into(), "m0".into()), ("b".into(), "m1".into())], clusters);
        let config = serde_json::json!({"standby_cluster": {"host": "a"}});
        let second = DcsView { leader: Some("m1".into()), config: Some(config), ..DcsView::default() };
        let mut found = tracker.saw(1, &keys(Some("m0"), &[]));
        found.extend(tracker.saw(2, &node("a", false, 1)));
        found.extend(tracker.saw(3, &node("b", true, 1)));
        found.extend(tracker.saw_keys(4, "second", &second));
        found.extend(tracker.saw_keys(5, "second", &DcsView { config: None, ..second.clone() }));
        found.extend(tracker.saw(6, &node("b", false, 2)));
        found.extend(tracker.saw(7, &node("a", true, 1)));
        found.extend(tracker.saw_keys(8, "main", &second));
        let found: Vec<_> = found.iter().map(|change| (change.node.as_str(), change.role.as_str())).collect();
        let expected = [("a", "leader"), ("b", "standby_leader"), ("b", "replica"), ("b", "leader"), ("a", "replica")];
        assert_eq!(found, [&expected[..], &[("a", "standby_leader")]].concat());
    }
}
