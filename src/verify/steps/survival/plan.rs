//! Which cases there are, and which of them comes next. These are pure functions.

use std::time::Duration;

use labrun_lab::design::Design;
use labrun_lab::model::{LossFault, SurvivalOptions};
use labrun_lab::places::{Group, GroupKind};
use labrun_lab::results::survival::Case;
use labrun_lab::{Text, text};
use labrun_observe::ClusterView;

/// About how long a case takes besides the lease: the roles move, HAProxy follows, and the nodes return.
const OVERHEAD: Duration = Duration::from_secs(10);

/// A case that is still to be tried.
pub(super) struct Planned {
    pub group: Group,
    pub fault: LossFault,
    pub leader: String,
    /// Whether the lab allows this loss to stop writes.
    pub is_tolerated: bool,
}

impl Planned {
    pub fn untested(&self) -> Case {
        Case::untested(&self.group, self.fault, &self.leader)
    }

    /// Whether the design alone shows that this loss stops writes.
    fn is_suspect(&self, design: &Design) -> bool {
        let roles = design.roles_with_standbys_in(&self.group, &self.leader);
        let leader_after = if self.group.has(&self.leader) { None } else { Some(self.leader.as_str()) };
        !design.flaws(&self.group, &roles, leader_after).is_empty()
    }

    /// Whether the case will probably last until a lease has ended.
    fn waits_for_lease(&self, design: &Design) -> bool {
        let loses_standby = self.fault == LossFault::Isolate && design.settings.sync_mode.is_on();
        let is_waited_for = self.group.has(&self.leader) || loses_standby;
        self.is_suspect(design) || (is_waited_for && !design.takes_over_early())
    }

    /// Whether the group could have more of the synchronous standbys than it has.
    pub fn lacks_sync_standby(&self, view: &ClusterView, design: &Design) -> bool {
        let inside = |standbys: &[String]| standbys.iter().filter(|node| self.group.has(node)).count();
        inside(&view.sync_standbys) < inside(&design.roles_with_standbys_in(&self.group, &self.leader).sync_standbys)
    }
}

/// The leader, and the nodes whose agents report no tag against taking over, as far as the sites let the leader move to them.
pub(super) fn leaders(view: &ClusterView, design: &Design) -> Vec<String> {
    let can_be_reached =
        |node: &String| view.leader.as_ref().is_none_or(|from| design.switchovers(from, node).is_some());
    view.members
        .iter()
        .filter(|member| !member.never_leads)
        .map(|member| member.node.clone())
        .filter(can_be_reached)
        .collect()
}

/// The cases that are left.
pub(super) struct Plan(Vec<Planned>);

impl Plan {
    pub fn new(groups: &[Group], leaders: &[String], options: &SurvivalOptions) -> Plan {
        let mut cases = Vec::new();
        for group in groups {
            // A zone with one host is the same loss. It is tried as the zone, whose remedies also help the host.
            let same = Vec::from_iter(groups.iter().filter(|other| other.nodes == group.nodes));
            if same.len() > 1 && group.kind == GroupKind::Host {
                continue;
            }

            let is_tolerated = same.iter().all(|other| options.tolerated.contains(&other.name));
            for leader in leaders {
                let mut faults = options.faults();
                // Only a leader can acknowledge writes that no other node gets.
                if options.adds_isolation() && group.has(leader) && !faults.contains(&LossFault::Isolate) {
                    faults.push(LossFault::Isolate);
                }
                for fault in faults {
                    cases.push(Planned { group: group.clone(), fault, leader: leader.clone(), is_tolerated });
                }
            }
        }
        Plan(cases)
    }

    pub fn len(&self) -> usize {
        self.0.len()
    }

    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    pub fn drop_isolation(&mut self) {
        self.0.retain(|case| case.fault != LossFault::Isolate);
    }

    pub fn announcement(&self, design: &Design, options: &SurvivalOptions) -> Text {
        let count = self.len();
        let long = self.0.iter().filter(|case| options.full_wait || case.waits_for_lease(design)).count();
        let minutes = (OVERHEAD.as_secs() * count as u64 + design.settings.ttl.as_secs() * long as u64).div_ceil(60);
        text!(
            "случаев для проверки: {count}, это займёт около {minutes} мин",
            "cases to try: {count}, which takes about {minutes} min"
        )
    }

    /// A suspect case, because a fatal one makes others needless, or else the one that needs the fewest changes of roles.
    /// Those that cost the current leader its role come after its others.
    pub fn take_next(&mut self, view: &ClusterView, design: &Design) -> Option<Planned> {
        let effort = |case: &Planned| {
            let needs_switchover = view.leader.as_ref() != Some(&case.leader);
            let needs_candidate = needs_switchover && !view.sync_standbys.contains(&case.leader);
            let loses_leader = case.group.has(&case.leader);
            (
                !case.is_suspect(design),
                needs_switchover,
                needs_candidate,
                loses_leader,
                case.lacks_sync_standby(view, design),
                case.fault,
            )
        };
        let (place, _) = self.0.iter().enumerate().min_by_key(|(_, case)| effort(case))?;
        Some(self.0.remove(place))
    }

    /// A fatal loss needs no further cases, unless the lab tolerates it. Then the other fault can still reveal lost writes or a
    /// second writer, and so can the isolation of a leader.
    pub fn skip_after_fatal(&mut self, fatal: &Planned) {
        self.0.retain(|case| {
            let isolates_leader = case.fault == LossFault::Isolate && case.group.has(&case.leader);
            case.group != fatal.group || (fatal.is_tolerated && (case.fault != fatal.fault || isolates_leader))
        });
    }

    /// All remaining cases, as not tested for this reason.
    pub fn give_up(self, reason: &Text) -> Vec<Case> {
        self.0.iter().map(|case| Case { reasons: vec![reason.clone()], ..case.untested() }).collect()
    }
}

#[cfg(test)]
mod tests {
    use labrun_lab::model::{SurvivalStep, Topology};
    use serde_json::{Value, json};

    use super::*;

    /// The cases in their order, if `b` leads all the time, and the loss of `fatal` stops writes.
    fn order(options: Value, fatal: &str) -> Vec<String> {
        let nodes = json!({"a": {"kind": "postgres"}, "b": {"kind": "postgres", "zone": "z"}});
        let topology: Topology = serde_json::from_value(json!({"nodes": nodes})).unwrap();
        let options = serde_json::from_value::<SurvivalStep>(options).unwrap().options(&json!({})).unwrap();
        let view = ClusterView { leader: Some("b".into()), ..ClusterView::default() };

        let mut plan = Plan::new(&topology.groups(), &["a".into(), "b".into()], &options);
        let mut tried = Vec::new();
        while let Some(case) = plan.take_next(&view, &Design::new(&topology, None)) {
            tried.push(format!("{} {} under {}", case.fault.kind().word(), case.group.name, case.leader));
            if case.group.name == fatal {
                plan.skip_after_fatal(&case);
            }
        }
        tried
    }

    #[test]
    fn each_loss_is_tried_under_each_leader_beginning_with_the_deployed_one() {
        assert_eq!(
            order(json!({"faults": "kill"}), ""),
            ["kill a under b", "kill z under b", "kill z under a", "kill a under a"]
        );
    }

    #[test]
    fn by_default_each_loss_is_also_an_isolation() {
        assert_eq!(order(json!({}), ""), order(json!({"faults": ["kill", "isolate"]}), ""));
        assert_eq!(order(json!({"max_lost_writes": 0}), "").len(), 8);
    }

    #[test]
    fn a_target_for_lost_writes_adds_the_isolation_of_each_leader() {
        let mut isolations = order(json!({"faults": "kill", "max_lost_writes": 0}), "");
        isolations.retain(|case| case.starts_with("isolate"));
        assert_eq!(isolations, ["isolate z under b", "isolate a under a"]);
    }

    #[test]
    fn a_suspect_case_comes_first_even_if_it_needs_another_leader() {
        let nodes = json!({
            "a": {"kind": "postgres"}, "b": {"kind": "postgres"},
            "pool-a": {"kind": "pgbouncer", "to": "a"}, "pool-b": {"kind": "pgbouncer", "to": "b"},
        });
        let topology: Topology = serde_json::from_value(json!({"nodes": nodes})).unwrap();
        let options = serde_json::from_value::<SurvivalStep>(json!({})).unwrap().options(&json!({})).unwrap();
        let view = ClusterView { leader: Some("b".into()), ..ClusterView::default() };
        let mut groups = topology.groups();
        groups.retain(|group| group.name != "pool-b");

        let mut plan = Plan::new(&groups, &["a".into(), "b".into()], &options);
        let first = plan.take_next(&view, &Design::new(&topology, None)).unwrap();
        assert_eq!((first.group.name.as_str(), first.leader.as_str()), ("pool-a", "a"));
    }

    #[test]
    fn a_fatal_loss_gets_the_other_fault_only_if_it_is_tolerated() {
        let cases_of_a = |tolerate: &str| {
            let all = order(json!({"faults": ["kill", "isolate"], "tolerate": tolerate}), "a");
            Vec::from_iter(all.into_iter().filter(|case| case.contains(" a under")))
        };
        assert_eq!(cases_of_a("z"), ["kill a under b"]);
        assert_eq!(cases_of_a("a"), ["kill a under b", "isolate a under b", "isolate a under a"]);
    }
}
