//! The fields of `topology` about optional features, such as backups or a PgBouncer.

use std::borrow::Cow;

use indexmap::IndexMap;
use labrun_formats::config::flag;
use serde::Serialize;
use serde_json::{Map, Value};

use crate::expr::types::{Field, Type, field};
use crate::model::{AgentKind, DiskSize, Node, PostgresNode, Topology};
use crate::settings::{self, at};
use crate::{clusters, entry_points, stores};

/// The agents' default of `wal_keep_size`.
const USUAL_KEPT_MB: u32 = 128;

/// What the lab is built of. No step can change it.
#[derive(Debug, Clone, Serialize)]
pub(crate) struct Equipment {
    standby_count: usize,
    store_servers: usize,
    agents: Vec<AgentKind>,
    clusters: Vec<String>,
    services: Vec<String>,
    backups: bool,
    stanza: String,
    limited_disks: bool,
    certificates: Vec<String>,
    upgrade: bool,
    proxy_ports: Vec<String>,
    informed_ports: Vec<String>,
    proxy_server_names: Vec<String>,
    pool_mode: String,
    routed_poolers: Vec<String>,
}

/// The equipment, and the features that the agents' settings turn on.
#[derive(Debug, Clone, Serialize)]
pub(crate) struct Features {
    #[serde(flatten)]
    pub equipment: Equipment,
    failsafe: bool,
    rewind: bool,
    archives: bool,
    logical: bool,
    kept_segments: u32,
    upstreams: IndexMap<String, String>,
}

pub(super) fn fields() -> Vec<(Cow<'static, str>, Field)> {
    let names = || Type::list(Type::Text);
    vec![
        field("standby_count", Type::Number, "the number of PostgreSQL nodes beside the leader"),
        field("store_servers", Type::Number, "the number of servers in the cluster's store"),
        field("agents", names(), "the `agent` of each PostgreSQL node that has one"),
        field("clusters", names(), "the `scope` of each cluster of the lab"),
        field("services", names(), "the nodes of kind `service`"),
        field("backups", Type::Bool, "whether pgBackRest is configured, by `backups` or by a node's `files`"),
        field("stanza", Type::Text, "the stanza of `backups`, or an empty text"),
        field("limited_disks", Type::Bool, "whether a node has `disk`"),
        field("certificates", names(), "the names of the certificates"),
        field("upgrade", Type::Bool, "whether the nodes have a second version of PostgreSQL"),
        field("proxy_ports", names(), "the names of the first HAProxy's ports"),
        field("informed_ports", names(), "those of them with `route: store`"),
        field("proxy_server_names", names(), "the names that the lab gives to servers of its main port"),
        field("pool_mode", Type::Text, "the mode of the first PgBouncer, or an empty text"),
        field("routed_poolers", names(), "the PgBouncer nodes with `route: store`"),
        field("failsafe", Type::Bool, "whether `failsafe_mode` is on"),
        field("rewind", Type::Bool, "whether a node has `use_pg_rewind`"),
        field("archives", Type::Bool, "whether a node has `archive_mode` and an `archive_command`"),
        field("logical", Type::Bool, "whether `wal_level` is `logical`"),
        field("kept_segments", Type::Number, "`wal_keep_size` in segments of 16 MB"),
        field("upstreams", Type::map(Type::Text), "for each node with `replicatefrom`, the node that it names"),
    ]
}

impl Features {
    /// `dynamic` is the dynamic configuration of the first cluster.
    pub(super) fn of(topology: &Topology, dynamic: &Map<String, Value>) -> Features {
        let first = clusters::clusters(topology).into_iter().next();
        let nodes =
            Vec::from_iter(topology.postgres_nodes().filter(|(_, it)| clusters::of_node(topology, it) == first));
        let fragments = Vec::from_iter(nodes.iter().map(|(_, node)| settings::patroni(&topology.defaults, node)));
        let values =
            |path: &[&str]| Vec::from_iter(fragments.iter().filter_map(|it| at(it, path).or(at(dynamic, path))));
        let parameter = |name: &str| {
            let plain = nodes.iter().map(|(_, node)| &node.parameters).chain([&topology.defaults.postgres.parameters]);
            [values(&["postgresql", "parameters", name]), plain.filter_map(|all| all.get(name)).collect()].concat()
        };
        let upstreams = nodes.iter().zip(&fragments).filter_map(|((name, _), fragment)| {
            let member = at(fragment, &["tags", "replicatefrom"])?.as_str()?;
            let (upstream, _) = nodes.iter().find(|(name, node)| node.member(name) == member)?;
            Some(((*name).to_owned(), (*upstream).to_owned()))
        });
        Features {
            equipment: Equipment::of(topology, &nodes),
            failsafe: flag(dynamic.get("failsafe_mode")) == Some(true),
            rewind: values(&["postgresql", "use_pg_rewind"]).into_iter().any(|it| flag(Some(it)) == Some(true)),
            archives: parameter("archive_mode").into_iter().any(|mode| flag(Some(mode)) != Some(false))
                && !parameter("archive_command").is_empty(),
            logical: parameter("wal_level").into_iter().any(|level| level == "logical"),
            kept_segments: at(dynamic, &["postgresql", "parameters", "wal_keep_size"])
                .and_then(megabytes)
                .unwrap_or(USUAL_KEPT_MB)
                .div_ceil(16),
            upstreams: upstreams.collect(),
        }
    }

    /// Whether this field of `topology` is one of these.
    pub(crate) fn has_field(name: &str) -> bool {
        fields().iter().any(|(field, _)| field == name)
    }
}

fn megabytes(size: &Value) -> Option<u32> {
    let text = size.as_str().map_or_else(|| size.to_string(), |text| text.replace(' ', ""));
    text.parse().ok().or_else(|| DiskSize::try_from(text).ok().map(|size| size.0))
}

impl Equipment {
    fn of(topology: &Topology, nodes: &[(&str, &PostgresNode)]) -> Equipment {
        let ports = topology.nodes.values().find_map(|node| match node {
            Node::Haproxy(node) => Some(entry_points::entry_points(topology, node)),
            _ => None,
        });
        let ports = ports.unwrap_or_default();
        let servers =
            ports.iter().filter(|port| port.is_main()).flat_map(|port| port.settings.servers.iter().flatten());
        let poolers = Vec::from_iter(topology.nodes.iter().filter_map(|(name, node)| match node {
            Node::Pgbouncer(node) => Some((name, node)),
            _ => None,
        }));
        let pool_mode = poolers.first().map(|(_, node)| {
            node.effective(&topology.defaults).get("pool_mode").and_then(Value::as_str).unwrap_or("session").to_owned()
        });
        let with_agents = nodes.iter().filter(|(_, node)| !node.is_plain(topology));
        let mut files = nodes.iter().flat_map(|(_, node)| node.files.keys());
        Equipment {
            standby_count: nodes.len().saturating_sub(1),
            store_servers: nodes.first().map_or(0, |(name, _)| stores::of_node(topology, name).len()),
            agents: with_agents.map(|(_, node)| settings::agent(&topology.defaults, node)).collect(),
            clusters: clusters::clusters(topology),
            services: topology.service_nodes().map(|(name, _)| name.to_owned()).collect(),
            backups: topology.backups.is_some() || files.any(|path| path.contains("pgbackrest")),
            stanza: topology.backups.as_ref().map(|backups| backups.stanza.clone()).unwrap_or_default(),
            limited_disks: settings::has_limited_disks(topology),
            certificates: topology.certificates.keys().cloned().collect(),
            upgrade: topology.upgrade.is_some(),
            proxy_ports: ports.iter().map(|port| port.name.clone()).collect(),
            informed_ports: ports.iter().filter(|port| port.is_informed()).map(|port| port.name.clone()).collect(),
            proxy_server_names: servers.filter_map(|server| server.name.clone()).collect(),
            pool_mode: pool_mode.unwrap_or_default(),
            routed_poolers: poolers.iter().filter(|(_, it)| it.is_routed()).map(|(name, _)| (*name).clone()).collect(),
        }
    }
}
