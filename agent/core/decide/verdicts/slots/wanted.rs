//! Determines which slots a node should have (like Patroni's `Cluster.get_replication_slots`).

use indexmap::IndexMap;
use serde_json::Value;

use crate::cluster::{Cluster, Lsn, Member, MemberData, slot_name};
use crate::config::{ClusterType, Settings, SlotKind};
use crate::decide::verdicts::slots::cascade;

/// A slot that should exist.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Wanted {
    Physical {
        /// The position up to which its user has read; 0 if unknown.
        lsn: Lsn,
        /// Whether its user should be connected to this node; unknown for an absent member.
        expected_active: Option<bool>,
    },
    Logical {
        database: String,
        plugin: String,
        lsn: Lsn,
    },
}

/// The node whose slots are determined.
#[derive(Clone, Copy)]
pub struct Whose<'a> {
    pub name: &'a str,
    pub tags: &'a IndexMap<String, Value>,
    /// Whether it is the leader, also of a standby cluster.
    pub leads: bool,
}

impl Whose<'_> {
    /// Whether it leads or may do so. A leader can have the tag `nofailover`, for example before its maintenance.
    fn may_lead(&self) -> bool {
        self.leads || MemberData { tags: self.tags.clone(), ..MemberData::default() }.may_lead()
    }
}

/// All slots that the node should have, by name. `retained` are the slots of members that left recently.
pub fn wanted(
    settings: &Settings,
    cluster: &Cluster,
    whose: Whose<'_>,
    retained: &[String],
) -> IndexMap<String, Wanted> {
    if !settings.use_slots {
        return IndexMap::new();
    }
    let mut slots = of_members(settings, cluster, whose);
    let may_lead = whose.may_lead();
    let mine = slot_name(whose.name);
    for name in retained.iter().filter(|name| may_lead && **name != mine) {
        // In failsafe mode the leader is such a member, and its position keeps changing.
        let lsn = if whose.leads { Lsn(0) } else { published(cluster, name) };
        slots.entry(name.clone()).or_insert(Wanted::Physical { lsn, expected_active: None });
    }
    if may_lead {
        permanent(settings, cluster, whose, &mut slots);
    }
    slots
}

fn of_members(settings: &Settings, cluster: &Cluster, whose: Whose<'_>) -> IndexMap<String, Wanted> {
    let may_lead = whose.may_lead();
    let retention = !settings.member_slots_ttl.is_zero();
    let old_leader = cluster.leader_member().is_some_and(|leader| major(&leader.data.version) < 4);
    let members = cluster.members.values().filter(|m| m.name != whose.name && !m.data.tag("nostream"));
    let mut slots = IndexMap::new();
    for member in members {
        let from = cascade::replicate_from(&member.data.tags);
        let active = match whose.leads {
            true => from == Some(whose.name) || cascade::connects_to_leader(cluster, member),
            false => from == Some(whose.name) && cluster.leader_name() != Some(&member.name),
        };
        // A node that can only forward WAL needs slots only for the nodes that replicate from it.
        if if retention { !may_lead && from != Some(whose.name) } else { !active } {
            continue;
        }
        let name = slot_name(&member.name);
        let mut lsn = published(cluster, &name);
        if from.is_some() || old_leader {
            lsn = lsn.max(member.data.xlog_location.unwrap_or_default());
        }
        slots.insert(name, Wanted::Physical { lsn, expected_active: Some(active) });
    }
    slots
}

fn permanent(settings: &Settings, cluster: &Cluster, whose: Whose<'_>, slots: &mut IndexMap<String, Wanted>) {
    let mine = slot_name(whose.name);
    let standby = settings.standby_cluster.is_some();
    // Without streaming, the primary does not learn what a logical slot on this node still needs.
    let logical = !standby && (whose.leads || cascade::is_streamed(cluster, whose.tags));
    let cascading = |slot: &str| {
        cluster
            .members
            .values()
            .find(|m| slot_name(&m.name) == slot)
            .filter(|m| cascade::replicate_from(&m.data.tags).is_some())
    };
    for slot in &settings.slots {
        let lsn = published(cluster, &slot.name);
        match &slot.kind {
            SlotKind::Physical { only_in } => {
                let elsewhere = match only_in {
                    Some(ClusterType::Primary) => standby,
                    Some(ClusterType::Standby) => !standby,
                    None => false,
                };
                if elsewhere || slot.name == mine || slots.contains_key(&slot.name) {
                    continue;
                }
                let member = cascading(&slot.name);
                let lsn = lsn.max(member.and_then(|member| member.data.xlog_location).unwrap_or_default());
                let expected_active = Some(whose.leads && member.is_none());
                slots.insert(slot.name.clone(), Wanted::Physical { lsn, expected_active });
            }
            SlotKind::Logical { database, plugin } if logical && !slots.contains_key(&slot.name) => {
                let (database, plugin) = (database.clone(), plugin.clone());
                slots.insert(slot.name.clone(), Wanted::Logical { database, plugin, lsn });
            }
            SlotKind::Logical { .. } => {}
        }
    }
}

/// Whether a standby needs hot_standby_feedback: it has logical slots, or forwards WAL to a node that has.
pub fn needs_feedback(settings: &Settings, cluster: &Cluster, whose: Whose<'_>) -> bool {
    let has_logical = |name: &str, tags: &IndexMap<String, Value>| {
        let slots = wanted(settings, cluster, Whose { name, tags, leads: false }, &[]);
        slots.values().any(|slot| matches!(slot, Wanted::Logical { .. }))
    };
    let below = |member: &&Member| {
        cluster.leader_name() != Some(&member.name)
            && cascade::upstreams(cluster, &member.data.tags).any(|upstream| upstream.name == whose.name)
    };
    has_logical(whose.name, whose.tags)
        || cluster.members.values().filter(below).any(|member| has_logical(&member.name, &member.data.tags))
}

/// The slot's position as published by the leader.
fn published(cluster: &Cluster, slot: &str) -> Lsn {
    let slots = cluster.status.as_ref().and_then(|status| status.value.slots.as_ref());
    slots.and_then(|slots| slots.get(slot)).copied().unwrap_or_default()
}

fn major(version: &str) -> u32 {
    version.split('.').next().and_then(|major| major.parse().ok()).unwrap_or(u32::MAX)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::config::PermanentSlot;
    use crate::decide::View;
    use crate::decide::testing::{add_member, lead_by, replica};
    use std::time::Duration;

    fn names(view: &View, leads: bool) -> Vec<String> {
        let mut view = view.clone();
        lead_by(&mut view, if leads { "pg1" } else { "pg2" });
        let cluster = view.dcs.cluster.as_ref().unwrap();
        let whose = Whose { name: &view.me.name, tags: &view.me.tags, leads };
        let mut names: Vec<_> = wanted(&view.settings, cluster, whose, &["gone".into()]).into_keys().collect();
        names.sort();
        names
    }

    fn tag(view: &mut View, member: &str, tag: &str, value: impl Into<Value>) {
        view.dcs.cluster.as_mut().unwrap().members[member].data.tags.insert(tag.into(), value.into());
    }

    fn three() -> View {
        let mut view = replica();
        add_member(&mut view, "pg3", "127.0.1.3");
        let kind = SlotKind::Logical { database: "d".into(), plugin: "p".into() };
        view.settings.slots = vec![
            PermanentSlot { name: "log".into(), kind },
            PermanentSlot { name: "phys".into(), kind: SlotKind::Physical { only_in: None } },
            PermanentSlot { name: "pg1".into(), kind: SlotKind::Physical { only_in: None } },
        ];
        view
    }

    #[test]
    fn every_node_that_may_lead_has_the_slots_of_all_others() {
        let view = three();
        for leads in [true, false] {
            assert_eq!(names(&view, leads), ["gone", "log", "pg2", "pg3", "phys"]);
        }
    }

    #[test]
    fn a_node_that_may_not_lead_has_only_the_slots_of_its_own_standbys() {
        let mut view = three();
        view.me.tags.insert("nofailover".into(), true.into());
        assert_eq!(names(&view, false), [""; 0]);
        tag(&mut view, "pg3", "replicatefrom", "pg1");
        assert_eq!(names(&view, false), ["pg3"]);
    }

    #[test]
    fn without_retention_a_slot_exists_only_where_its_member_connects() {
        let mut view = three();
        view.settings.member_slots_ttl = Duration::ZERO;
        view.settings.slots.clear();
        assert_eq!(names(&view, true), ["gone", "pg2", "pg3"]);
        assert_eq!(names(&view, false), ["gone"]);
        tag(&mut view, "pg3", "replicatefrom", "pg2");
        assert_eq!(names(&view, true), ["gone", "pg2"]);
        tag(&mut view, "pg3", "replicatefrom", "pg1");
        assert_eq!(names(&view, false), ["gone", "pg3"]);
    }

    #[test]
    fn without_streaming_there_is_no_physical_and_no_logical_slot() {
        let mut view = three();
        tag(&mut view, "pg3", "nostream", true);
        assert_eq!(names(&view, true), ["gone", "log", "pg2", "phys"]);
        view.me.tags.insert("replicatefrom".into(), "pg3".into());
        assert_eq!(names(&view, false), ["gone", "pg2", "phys"]);
    }

    #[test]
    fn the_slot_of_a_cascading_member_advances_with_the_member() {
        let mut view = three();
        lead_by(&mut view, "pg1");
        tag(&mut view, "pg3", "replicatefrom", "pg2");
        view.dcs.cluster.as_mut().unwrap().members["pg3"].data.xlog_location = Some(Lsn(77));
        let cluster = view.dcs.cluster.as_ref().unwrap();
        let whose = Whose { name: "pg1", tags: &view.me.tags, leads: true };
        let slots = wanted(&view.settings, cluster, whose, &[]);
        assert_eq!(slots["pg3"], Wanted::Physical { lsn: Lsn(77), expected_active: Some(false) });
    }

    #[test]
    fn feedback_is_needed_by_nodes_with_logical_slots_and_by_their_upstreams() {
        let mut view = three();
        let needs = |view: &View| {
            let whose = Whose { name: "pg1", tags: &view.me.tags, leads: false };
            needs_feedback(&view.settings, view.dcs.cluster.as_ref().unwrap(), whose)
        };
        assert!(needs(&view));
        view.me.tags.insert("nofailover".into(), true.into());
        assert!(!needs(&view));
        tag(&mut view, "pg3", "replicatefrom", "pg1");
        assert!(needs(&view));
        view.settings.slots.clear();
        assert!(!needs(&view));
    }

    #[test]
    fn tags_that_name_the_node_itself_or_form_a_loop_do_no_harm() {
        for upstream in ["pg1", "pg3"] {
            let mut view = three();
            view.settings.slots.clear();
            view.me.tags.insert("replicatefrom".into(), upstream.into());
            tag(&mut view, "pg1", "replicatefrom", upstream);
            tag(&mut view, "pg3", "replicatefrom", "pg1");
            let whose = Whose { name: "pg1", tags: &view.me.tags, leads: false };
            assert!(!needs_feedback(&view.settings, view.dcs.cluster.as_ref().unwrap(), whose));
        }
    }

    #[test]
    fn without_retention_the_leader_has_a_slot_for_a_member_that_falls_back_to_it() {
        let mut view = three();
        view.settings.member_slots_ttl = Duration::ZERO;
        view.settings.slots.clear();
        tag(&mut view, "pg3", "replicatefrom", "pg3");
        assert_eq!(names(&view, true), ["gone", "pg2", "pg3"]);
        tag(&mut view, "pg3", "replicatefrom", "pg2");
        assert_eq!(names(&view, true), ["gone", "pg2"]);
        view.dcs.cluster.as_mut().unwrap().members["pg2"].data.state = "stopped".into();
        assert_eq!(names(&view, true), ["gone", "pg2", "pg3"]);
    }

    #[test]
    fn a_standby_cluster_has_no_logical_slots_and_cluster_type_selects_the_physical_ones() {
        let mut view = three();
        for (name, only_in) in [("main", ClusterType::Primary), ("spare", ClusterType::Standby)] {
            let kind = SlotKind::Physical { only_in: Some(only_in) };
            view.settings.slots.push(PermanentSlot { name: name.into(), kind });
        }
        assert_eq!(names(&view, true), ["gone", "log", "main", "pg2", "pg3", "phys"]);
        view.settings.standby_cluster = Some(crate::config::StandbyCluster {
            host: None,
            port: 5432.into(),
            application_name: None,
            slot: None,
            restore_command: None,
            archive_cleanup_command: None,
            recovery_min_apply_delay: None,
            replica_methods: Vec::new(),
        });
        assert_eq!(names(&view, true), ["gone", "pg2", "pg3", "phys", "spare"]);
    }

    #[test]
    fn a_node_has_no_slot_for_itself_whatever_characters_its_name_has() {
        let mut view = three();
        view.me.name = "Node-1".into();
        add_member(&mut view, "Node-1", "127.0.1.4");
        view.settings.slots = vec![PermanentSlot { name: "node_1".into(), kind: SlotKind::Physical { only_in: None } }];
        let whose = Whose { name: &view.me.name, tags: &view.me.tags, leads: true };
        let slots = wanted(&view.settings, view.dcs.cluster.as_ref().unwrap(), whose, &["node_1".into()]);
        assert!(!slots.contains_key("node_1"), "{slots:?}");
    }

    #[test]
    fn slots_follow_the_member_keys_if_the_leader_is_too_old_to_publish_their_positions() {
        let mut view = three();
        let members = &mut view.dcs.cluster.as_mut().unwrap().members;
        (members["pg2"].data.version, members["pg3"].data.xlog_location) = ("3.3.2".into(), Some(Lsn(77)));
        let whose = Whose { name: "pg1", tags: &view.me.tags, leads: false };
        let slots = wanted(&view.settings, view.dcs.cluster.as_ref().unwrap(), whose, &[]);
        assert_eq!(slots["pg3"], Wanted::Physical { lsn: Lsn(77), expected_active: Some(false) });
    }
}
