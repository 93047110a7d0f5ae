//! The model of a lab's first cluster: who may lead, what a commit waits for, which servers of the store each node knows,
//! and the paths from clients to the nodes. Settings and tags are read by the agent's own code.

mod broken_routes;
mod flaws;
mod health_checks;
mod more_servers;
pub mod rules;
mod sessions;
pub(crate) mod sites;
mod targets;
#[cfg(test)]
mod tests;

use std::cmp::Reverse;
use std::time::Duration;

use labrun_formats::config::StandbyNames;
pub use labrun_formats::config::{ClusterSettings, SyncMode};
use serde_json::Value;

pub use self::flaws::{Flaw, Missing};
pub use self::health_checks::CheckTimes;
use self::routes::Routes;
use self::rules::standbys;
pub use self::targets::UnreachableTarget;
use crate::places::Group;
use crate::topology::{AgentKind, Node, Topology};
pub use crate::topology::{Tags, never_leads, routes};
use crate::{Text, clusters, settings, stores, text};

/// The nodes and settings on which writes depend.
#[derive(Debug)]
pub struct Design {
    pub settings: ClusterSettings,
    /// The PostgreSQL nodes, in the lab's order.
    pub members: Vec<Member>,
    pub routes: Routes,
    /// The longest time for which a PgBouncer rejects clients after it could not connect.
    pub pooler_retry: Duration,
    store_name: &'static str,
    store: Vec<String>,
    groups: Vec<Group>,
}

/// A PostgreSQL node.
#[derive(Debug)]
pub struct Member {
    pub node: String,
    /// Its name in the cluster.
    pub name: String,
    pub tags: Tags,
    site: Option<String>,
    /// Whether its `pg_hba` is known to have no rule for standbys.
    pub refuses_standbys: bool,
    /// Whether its agent is labrun-agent, which can take over early.
    has_labrun_agent: bool,
    /// The standbys that its commits wait for without `synchronous_mode`.
    named_standbys: Option<StandbyNames>,
    /// The only servers of the store that its agent can use; `None` if it can use all.
    known_servers: Option<Vec<String>>,
}

/// The roles at the moment of a loss.
#[derive(Debug, Clone, Default)]
pub struct Roles {
    pub leader: String,
    pub sync_standbys: Vec<String>,
}

impl Design {
    /// `stored` is the dynamic configuration of a running cluster. Without it, the lab's counts.
    pub fn new(topology: &Topology, stored: Option<&Value>) -> Design {
        let written = Value::Object(settings::of_cluster(topology));
        let dynamic = stored.unwrap_or(&written["bootstrap"]["dcs"]);
        let cluster = ClusterSettings::from_document(dynamic);

        let members = Vec::from_iter(clusters::first_members(topology).map(|(name, node)| {
            let file = Value::Object(settings::patroni(&topology.defaults, node));
            Member {
                node: name.to_owned(),
                name: node.member(name).to_owned(),
                tags: Tags::read(&file["tags"]),
                site: file["site"].as_str().map(str::to_owned),
                refuses_standbys: refuses_standbys(&file, dynamic),
                has_labrun_agent: settings::agent(&topology.defaults, node) == AgentKind::Labrun,
                named_standbys: if cluster.sync_mode.is_on() { None } else { StandbyNames::written_in(&file, dynamic) },
                known_servers: stores::known_servers(topology, &file),
            }
        }));
        let store = members.first().map(|member| stores::of_node(topology, &member.node)).unwrap_or_default();

        Design {
            settings: cluster,
            members,
            routes: Routes::new(topology),
            pooler_retry: pooler_retry(topology),
            store_name: topology.dcs().map_or("DCS", |kind| kind.name()),
            store: store.into_iter().map(str::to_owned).collect(),
            groups: topology.groups(),
        }
    }

    /// The nodes that can become the leader.
    pub fn possible_leaders(&self) -> impl Iterator<Item = &Member> {
        self.members.iter().filter(|member| member.tags.can_take_over(self.settings.sync_mode.is_on()))
    }

    /// How many of the standbys in the sync key confirm a commit.
    fn confirmations(&self) -> usize {
        if self.settings.sync_mode.is_on() { self.settings.sync_node_count } else { 0 }
    }

    /// The roles under this leader, if the group has as many of the synchronous standbys as the tags and sites allow.
    pub fn roles_with_standbys_in(&self, group: &Group, leader: &str) -> Roles {
        let mut standbys =
            Vec::from_iter(self.members.iter().filter(|it| self.may_confirm(it, leader) && it.node != leader));
        standbys.retain(|standby| !self.cascades(standby, leader));
        standbys.sort_by_key(|standby| {
            let priority = if self.settings.sync_mode.is_quorum() { 1 } else { standby.tags.sync_priority };
            (standby.tags.never_leads.is_some(), Reverse(priority), !group.has(&standby.node))
        });
        self.order_by_site(&mut standbys, leader);

        let sync_standbys = standbys.iter().take(self.confirmations()).map(|it| it.node.clone()).collect();
        Roles { leader: leader.to_owned(), sync_standbys }
    }

    /// Whether a standby streams from another standby under this leader, which keeps it out of the sync key.
    pub fn cascades(&self, standby: &Member, leader: &str) -> bool {
        self.members.iter().any(|other| standby.tags.upstream.as_ref() == Some(&other.name) && other.node != leader)
    }
}

fn pooler_retry(topology: &Topology) -> Duration {
    const USUAL_S: u64 = 15;
    let seconds = topology.nodes.values().filter_map(|node| match node {
        Node::Pgbouncer(node) => Some(
            node.effective(&topology.defaults).get("server_login_retry").and_then(Value::as_u64).unwrap_or(USUAL_S),
        ),
        _ => None,
    });
    Duration::from_secs(seconds.max().unwrap_or(0))
}

/// The node's own rules replace those of the cluster. Those of `bootstrap` are only added to what initdb has written.
fn refuses_standbys(file: &Value, dynamic: &Value) -> bool {
    let lists = [&file["postgresql"]["pg_hba"], &dynamic["postgresql"]["pg_hba"]];
    let Some(rules) = lists.into_iter().filter_map(Value::as_array).find(|rules| !rules.is_empty()) else {
        return false;
    };
    let may_admit = |rule: &Value| {
        let rule = rule.as_str().unwrap_or_default().trim_start();
        let names_file = rule.starts_with("include") || (rule.starts_with("host") && rule.contains('@'));
        names_file || standbys::is_rule_for_standbys(rule)
    };
    !rules.iter().any(may_admit)
}

/// What follows from a `pg_hba` without a rule for standbys, and the remedy.
pub fn refused_standbys(leader: &str) -> (Text, Text) {
    let reason = text!(
        "пока лидер — {leader}, ни одна реплика не может подключиться",
        "while {leader} leads, no standby can connect"
    );
    (reason, standbys::admit_standbys("all"))
}
