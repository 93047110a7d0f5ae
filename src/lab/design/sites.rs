//! What `synchronous_cross_site` means for a design: which standbys confirm commits, and where the leader can move.

use labrun_formats::config::CrossSite;
use serde_json::Value;

use super::{Design, Member};
use crate::settings::{self, at};
use crate::topology::{Node, Topology};

const SITE: &str = "site";

/// In a cluster with `synchronous_cross_site`, makes the zone of each node its site, unless the node has one.
pub fn from_zones(topology: &mut Topology) {
    for name in Vec::from_iter(topology.postgres_nodes().map(|(name, _)| name.to_owned())) {
        let Some(zone) = topology.place_of(&name).zone else { continue };
        let Some(Node::Postgres(node)) = topology.nodes.get_mut(&name) else { continue };
        let file = settings::patroni(&topology.defaults, node);
        if at(&file, &["bootstrap", "dcs", "synchronous_cross_site"]).is_some() && !file.contains_key(SITE) {
            node.patroni.insert(SITE.to_owned(), Value::String(zone));
        }
    }
}

impl Design {
    pub(super) fn member(&self, node: &str) -> Option<&Member> {
        self.members.iter().find(|member| member.node == node)
    }

    fn site_of(&self, node: &str) -> Option<&str> {
        self.member(node)?.site.as_deref()
    }

    /// Whether its tags and its site let a standby confirm the commits of this leader.
    pub(super) fn may_confirm(&self, standby: &Member, leader: &str) -> bool {
        standby.tags.may_confirm() && self.sites_allow(&standby.node, leader)
    }

    fn sites_allow(&self, standby: &str, leader: &str) -> bool {
        // The sites of a cluster that labrun did not start can be unknown.
        let leader = self.site_of(leader);
        leader.is_none() || self.settings.cross_site.allows(leader, self.site_of(standby), false)
    }

    /// Brings the standbys into the order in which the leader takes them. Within a site, their order stays.
    pub(super) fn order_by_site(&self, standbys: &mut Vec<&Member>, leader: &str) {
        let Some(own) = self.site_of(leader) else { return };
        let ranked = standbys.iter().enumerate().map(|(place, standby)| {
            let is_local = standby.site.as_deref() == Some(own);
            let turn = standbys[..place].iter().filter(|earlier| earlier.site == standby.site).count();
            let rank = match self.settings.cross_site {
                CrossSite::PreferLocal => (0, !is_local),
                CrossSite::PreferRemote => (0, is_local),
                // In quorum mode, any standby's confirmation counts.
                CrossSite::Balanced if !self.settings.sync_mode.is_quorum() => (turn, is_local),
                CrossSite::Any | CrossSite::Balanced | CrossSite::LocalOnly | CrossSite::RemoteOnly => (0, false),
            };
            ((standby.tags.never_leads.is_some(), rank), *standby)
        });
        let mut ranked = Vec::from_iter(ranked);
        ranked.sort_by_key(|(rank, _)| *rank);
        *standbys = ranked.into_iter().map(|(_, standby)| standby).collect();
    }

    /// The switchovers that make `to` the leader. Only a synchronous standby can take over, so with `remote_only` the way leads
    /// through another site, and with `local_only` there is none out of the site.
    pub fn switchovers(&self, from: &str, to: &str) -> Option<Vec<String>> {
        if from == to {
            return Some(Vec::new());
        }
        if !self.settings.sync_mode.is_on() || self.sites_allow(to, from) {
            return Some(vec![to.to_owned()]);
        }
        let between =
            self.possible_leaders().find(|it| self.may_confirm(it, from) && self.sites_allow(to, &it.node))?;
        Some(vec![between.node.clone(), to.to_owned()])
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    fn topology(mut dynamic: Value) -> Topology {
        dynamic["synchronous_mode"] = json!(true);
        let node = |zone| json!({"kind": "postgres", "zone": zone});
        let nodes = json!({"e1": node("east"), "e2": node("east"), "w1": node("west"), "w2": node("west")});
        let defaults = json!({"postgres": {"patroni": {"bootstrap": {"dcs": dynamic}}}});
        let mut topology = serde_json::from_value(json!({"defaults": defaults, "nodes": nodes})).unwrap();
        from_zones(&mut topology);
        topology
    }

    fn design(value: &str) -> Design {
        Design::new(&topology(json!({"synchronous_cross_site": value})), None)
    }

    fn reasons(design: &Design) -> String {
        let east = design.groups.iter().find(|group| group.name == "east").unwrap();
        Vec::from_iter(design.predicted_flaws(east).iter().map(|flaw| flaw.remedy.en().to_owned())).join("; ")
    }

    #[test]
    fn zones_become_sites_only_in_a_cluster_that_asks_for_them() {
        assert_eq!(design("any").site_of("w1"), Some("west"));
        assert_eq!(Design::new(&topology(json!({})), None).site_of("w1"), None);
    }

    #[test]
    fn a_site_is_survived_if_the_other_one_has_the_synchronous_standby() {
        for value in ["remote_only", "prefer_remote", "balanced"] {
            assert_eq!(reasons(&design(value)), "", "{value}");
        }
        for value in ["any", "local_only", "prefer_local"] {
            assert!(reasons(&design(value)).contains("prefer_remote"), "{value}");
        }
        let strict = json!({"synchronous_cross_site": "remote_only", "synchronous_mode_strict": true});
        assert!(reasons(&Design::new(&topology(strict), None)).contains("prefer_remote"));
    }

    #[test]
    fn the_leader_moves_only_to_a_synchronous_standby() {
        assert_eq!(design("remote_only").switchovers("e1", "e2").unwrap(), ["w1", "e2"]);
        assert_eq!(design("local_only").switchovers("e1", "e2").unwrap(), ["e2"]);
        assert_eq!(design("local_only").switchovers("e1", "w1"), None);
    }
}
