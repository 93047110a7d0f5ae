//! What a lab's description says about its first cluster. Checks take the defaults of their parameters from it, as
//! `topology.NAME`, and never from the system under test.

pub(crate) mod features;

use labrun_formats::config::flag;
use serde::Serialize;
use serde_json::{Map, Value};

use crate::design::routes::Route;
use crate::design::{Design, Member, SyncMode};
use crate::expr::types::{Type, field};
use crate::kinds::postgres::effective::delayed_standbys;
use crate::model::{Expects, LabFile, ReplicationMode};
use crate::settings::{self, at};
use crate::{clusters, entry_points};

/// The value of `topology`.
#[derive(Debug, Clone, Serialize)]
pub struct Declared {
    pub mode: ReplicationMode,
    pub sync_standbys: usize,
    sync_standbys_after_failover: usize,
    possible_sync_standbys: usize,
    candidates: usize,
    nofailover: Vec<String>,
    strict: bool,
    paused: bool,
    pub slots: bool,
    proxy: bool,
    proxy_is_relay: bool,
    only_delayed_standbys: bool,
    own_entry_points: bool,
    client_chains: Vec<Vec<String>>,
    clients_use_proxy: bool,
    /// The first node with a tag that keeps it from taking over, and that tag.
    #[serde(skip)]
    obstacle: Option<(String, &'static str)>,
    #[serde(skip)]
    first_node: String,
    #[serde(flatten)]
    pub(crate) features: features::Features,
}

/// The type of `topology`.
pub(crate) fn type_of() -> Type {
    let own = [
        field("mode", Type::Word(&["asynchronous", "synchronous", "quorum"]), "the mode of replication"),
        field("sync_standbys", Type::Number, "the least number of standbys in the sync key"),
        field("sync_standbys_after_failover", Type::Number, "the same if any other node can be the leader"),
        field("possible_sync_standbys", Type::Number, "the number of standbys without the tag `nosync`"),
        field("candidates", Type::Number, "the number of standbys that can take over from the first leader"),
        field("nofailover", Type::list(Type::Text), "the nodes whose tags forbid them to lead"),
        field("strict", Type::Bool, "whether commits wait if there is no synchronous standby"),
        field("paused", Type::Bool, "whether the cluster is in pause mode"),
        field("slots", Type::Bool, "whether standbys have replication slots"),
        field(
            "proxy",
            Type::Bool,
            "whether there is an HAProxy node, and the first one chooses among the PostgreSQL nodes",
        ),
        field(
            "proxy_is_relay",
            Type::Bool,
            "whether the servers of the first HAProxy are other entry points, which choose the node",
        ),
        field(
            "only_delayed_standbys",
            Type::Bool,
            "whether there are standbys, and all have `recovery_min_apply_delay`",
        ),
        field(
            "own_entry_points",
            Type::Bool,
            "whether there is a PgBouncer, a second entry point, or one with its own `servers`",
        ),
        field(
            "client_chains",
            Type::list(Type::list(Type::Text)),
            "for each outermost entry point for writes, the nodes that all its sessions pass",
        ),
        field("clients_use_proxy", Type::Bool, "whether `proxy` is the only such entry point"),
    ];
    Type::record(own.into_iter().chain(features::fields()))
}

impl Declared {
    /// At the start of the lab.
    pub fn of(lab: &LabFile) -> Declared {
        Declared::after(lab, &Map::new())
    }

    /// After steps have made these changes to the dynamic configuration.
    pub(crate) fn after(lab: &LabFile, changes: &Map<String, Value>) -> Declared {
        let fragment = settings::of_cluster(&lab.topology);
        let mut dynamic = at(&fragment, &["bootstrap", "dcs"]).and_then(Value::as_object).cloned().unwrap_or_default();
        settings::merge(&mut dynamic, changes);
        let design = Design::new(&lab.topology, Some(&Value::Object(dynamic.clone())));
        let mode = match design.settings.sync_mode {
            SyncMode::Quorum { .. } => ReplicationMode::Quorum,
            SyncMode::On { .. } => ReplicationMode::Synchronous,
            SyncMode::Off => ReplicationMode::Asynchronous,
        };
        let is_synchronous = design.settings.sync_mode.is_on();

        let Design { members, routes, .. } = &design;
        let leaders = Vec::from_iter(members.iter().filter(|member| member.tags.never_leads.is_none()));
        let counts = Vec::from_iter(leaders.iter().map(|leader| in_sync_key(&design, leader)));
        let least = counts.iter().copied().min().unwrap_or(0);
        let standbys = || members.iter().filter(|member| leaders.first().is_some_and(|it| it.node != member.node));
        let obstacle = |member: &Member| {
            let first = leaders.first().filter(|_| is_synchronous);
            member.tags.never_leads.or_else(|| why_never_synchronous(member, first?, &design))
        };
        // A synchronous leader that is alone, beside a node of another cluster, usually has a mistake in `scope`.
        let lacks_standby = is_synchronous && members.len() == 1 && has_independent_node(lab);
        let delayed = delayed_standbys(&lab.topology);
        let is_usual = |route: &Route| {
            let first = entry_points::find_with_node(&lab.topology, "proxy");
            first.is_some_and(|(proxy, _)| proxy == route.at)
        };
        let has_servers = |route: &Route| route.balancer.as_ref().is_some_and(|it| it.settings.servers.is_some());
        let first_proxy = entry_points::find(&lab.topology, "proxy");
        let proxy_is_relay = first_proxy.as_ref().is_some_and(|point| point.is_relay(&lab.topology));
        let declared = Declared {
            features: features::Features::of(&lab.topology, &dynamic),
            mode,
            sync_standbys: least.max(usize::from(lacks_standby || counts.iter().any(|count| *count > 0))),
            sync_standbys_after_failover: least,
            possible_sync_standbys: standbys().filter(|member| !member.tags.nosync).count(),
            candidates: standbys().filter(|member| obstacle(member).is_none()).count(),
            nofailover: members.iter().filter(|it| it.tags.never_leads.is_some()).map(|it| it.node.clone()).collect(),
            strict: design.settings.sync_mode.is_strict(),
            paused: design.settings.pause,
            slots: flag(at(&dynamic, &["postgresql", "use_slots"]).or(at(&fragment, &["postgresql", "use_slots"])))
                .unwrap_or(true),
            proxy: first_proxy.is_some() && !proxy_is_relay,
            proxy_is_relay,
            only_delayed_standbys: standbys().count() > 0 && standbys().all(|it| delayed.contains(&it.node)),
            own_entry_points: routes.all().iter().any(|route| !is_usual(route) || has_servers(route)),
            client_chains: routes.client_chains(),
            clients_use_proxy: matches!(&routes.for_writes()[..], [only] if is_usual(only)),
            obstacle: standbys().find_map(|member| Some((member.node.clone(), obstacle(member)?))),
            first_node: members.first().map(|member| member.node.clone()).unwrap_or_default(),
        };
        // What the lab expects of its start says nothing about a mode that its steps choose.
        match lab.expects.filter(|_| !changes.contains_key("synchronous_mode")) {
            Some(expects) => declared.with(expects),
            None => declared,
        }
    }

    /// The same for a cluster that may be attached. Of such a cluster, labrun knows only the main entry point.
    pub(crate) fn for_cluster(self, is_attached: bool) -> Declared {
        if is_attached { Declared { own_entry_points: false, client_chains: Vec::new(), ..self } } else { self }
    }

    fn with(mut self, expects: Expects) -> Declared {
        self.mode = expects.mode.unwrap_or(self.mode);
        self.slots = expects.slots.unwrap_or(self.slots);
        let count = match self.mode {
            ReplicationMode::Asynchronous => 0,
            _ => expects.sync_standbys.unwrap_or(self.sync_standbys.max(1)),
        };
        Declared { sync_standbys: count, sync_standbys_after_failover: count, ..self }
    }

    /// The node and the path of the Patroni setting from which a field follows.
    pub(crate) fn setting_of(&self, field: &str) -> Option<(&str, Vec<&'static str>)> {
        let dynamic = |keys: &[&'static str]| Some((self.first_node.as_str(), [&["bootstrap", "dcs"], keys].concat()));
        match field {
            "mode" | "sync_standbys" | "sync_standbys_after_failover" => dynamic(&["synchronous_mode"]),
            "failsafe" => dynamic(&["failsafe_mode"]),
            _ if features::Features::has_field(field) => None,
            "strict" => dynamic(&["synchronous_mode_strict"]),
            "paused" => dynamic(&["pause"]),
            "slots" => dynamic(&["postgresql", "use_slots"]),
            "proxy"
            | "proxy_is_relay"
            | "only_delayed_standbys"
            | "own_entry_points"
            | "client_chains"
            | "clients_use_proxy" => None,
            _ => self.obstacle.as_ref().map(|(node, tag)| (node.as_str(), vec!["tags", tag])),
        }
    }
}

/// Whether a node belongs to another cluster that is not a standby cluster.
fn has_independent_node(lab: &LabFile) -> bool {
    let topology = &lab.topology;
    let first = clusters::clusters(topology).into_iter().next();
    topology.postgres_nodes().any(|(_, node)| {
        let (cluster, fragment) = (clusters::of_node(topology, node), settings::patroni(&topology.defaults, node));
        !node.is_plain(topology)
            && cluster != first
            && at(&fragment, &["bootstrap", "dcs", "standby_cluster"]).is_none()
    })
}

/// The tag that keeps a standby of this leader out of the sync key.
fn why_never_synchronous(standby: &Member, leader: &Member, design: &Design) -> Option<&'static str> {
    if standby.tags.nosync {
        return Some("nosync");
    }
    design.cascades(standby, &leader.node).then_some("replicatefrom")
}

/// The number of standbys in the sync key of this leader.
fn in_sync_key(design: &Design, leader: &Member) -> usize {
    let is_eligible = |it: &&Member| it.node != leader.node && why_never_synchronous(it, leader, design).is_none();
    let eligible = || design.members.iter().filter(is_eligible);
    let confirming = eligible().count().min(design.settings.sync_node_count);
    match design.settings.sync_mode {
        SyncMode::Off => 0,
        SyncMode::On { .. } => confirming,
        // Standbys that cannot lead only fill a quorum up.
        SyncMode::Quorum { .. } => eligible().filter(|it| it.tags.never_leads.is_none()).count().max(confirming),
    }
}

#[cfg(test)]
mod tests;
