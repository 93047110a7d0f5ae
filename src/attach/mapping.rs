//! Adapts a lab to an attached cluster: maps the lab's nodes to the cluster's nodes of the same kind or name, and replaces the
//! names in the lab.

use serde_json::Value;

use super::AttachError;
use super::cluster::{Cluster, count};
use super::part_files::FileRoles;
use labrun_deploy::NodeControl;
use labrun_lab::kinds::NAMES;
use labrun_lab::model::{Node, Topology};
use labrun_lab::{Loaded, with_topology};

/// Pairs of names: the lab's, the cluster's.
pub type Mapping = Vec<(String, String)>;

/// Translates the node names in labs to those of a cluster.
#[derive(Debug, Clone)]
pub struct Interpreter {
    /// The cluster's nodes with their kinds.
    nodes: Vec<(&'static str, String)>,
    topology: Topology,
    files: FileRoles,
    /// Whether the REST API replaces the store. A compose project without a store is incomplete instead.
    has_hidden_store: bool,
    absent: Vec<String>,
}

impl Interpreter {
    /// Creates the translation for a cluster.
    pub fn of(cluster: &Cluster) -> Interpreter {
        Interpreter {
            nodes: cluster.nodes.iter().map(|node| (node.service.kind(), node.name.clone())).collect(),
            topology: cluster.topology.clone(),
            absent: cluster.counterparts.absent.clone(),
            files: FileRoles::of(&cluster.project).with_lab_names(&cluster.counterparts.nodes),
            has_hidden_store: (cluster.has_hidden_store || !matches!(cluster.control, NodeControl::Engine(_)))
                && cluster.nodes.iter().all(|node| node.service.dcs().is_none()),
        }
    }

    /// Returns the lab with the cluster's topology and node names, and the mapping of nodes.
    pub fn interpret(&self, loaded: &Loaded) -> Result<(Loaded, Mapping), AttachError> {
        let mapping = self.map(loaded)?;
        let files = self.files.of_parts(loaded, &self.nodes);
        let mut loaded = loaded.clone();
        with_topology(&mut loaded, self.topology.clone());
        for check in loaded.lab.parts.iter_mut().flat_map(|part| &mut part.checks) {
            check.params.values_mut().for_each(|value| rename(value, &mapping));
        }
        for (part, files) in loaded.lab.file.parts.iter_mut().zip(files) {
            part.checks.iter_mut().flat_map(|check| check.with.values_mut()).for_each(|value| rename(value, &mapping));
            part.files = files;
        }
        Ok((loaded, mapping))
    }

    /// Pairs the lab's nodes with the cluster's by kind and order, and services by name. The cluster can have more nodes.
    fn map(&self, loaded: &Loaded) -> Result<Mapping, AttachError> {
        let mut lab = loaded.lab.file.topology.clone();
        lab.nodes.retain(|name, _| !self.absent.contains(name));
        for (service, wanted) in lab.service_nodes() {
            let Some((_, own)) = self.topology.service_nodes().find(|(name, _)| *name == service) else {
                let names: Vec<String> = self.nodes.iter().map(|(kind, name)| format!("{name} ({kind})")).collect();
                return Err(AttachError::NoService { service: service.to_owned(), names: names.join(", ") });
            };
            if let Some(port) = wanted.ports.keys().find(|port| !own.ports.contains_key(*port)) {
                return Err(AttachError::NoPort { service: service.to_owned(), port: port.clone() });
            }
        }
        let wanted = count(lab.nodes.values().map(|node| purpose_of(node.kind().name)));
        let found = count(self.nodes.iter().map(|(kind, _)| purpose_of(kind)));
        for (name, wanted) in &wanted {
            let found = found.get(name).copied().unwrap_or(0);
            if found < *wanted && !(name == DCS && self.has_hidden_store) {
                let names: Vec<String> = self.nodes.iter().map(|(kind, name)| format!("{name} ({kind})")).collect();
                let kind = NAMES.into_iter().chain([DCS]).find(|kind| kind == name).unwrap_or("other");
                return Err(AttachError::Lacks { kind, wanted: *wanted, found, names: names.join(", ") });
            }
        }
        let mut left: Vec<_> = self.nodes.iter().collect();
        let mut mapping = Mapping::new();
        for (name, node) in &lab.nodes {
            let fits = |(kind, own): &&(&'static str, String)| match node {
                Node::Service(_) => own == name,
                _ => purpose_of(kind) == purpose_of(node.kind().name),
            };
            if let Some(place) = left.iter().position(fits) {
                mapping.push((name.clone(), left.remove(place).1.clone()));
            }
        }
        Ok(mapping)
    }
}

/// What nodes of ZooKeeper and etcd are for. A lab with one can be used for a cluster with the other.
const DCS: &str = "zookeeper or etcd";

fn purpose_of(kind: &'static str) -> &'static str {
    if ["zookeeper", "etcd"].contains(&kind) { DCS } else { kind }
}

/// Replaces strings that are exactly a node's name.
fn rename(value: &mut Value, mapping: &Mapping) {
    match value {
        Value::String(text) => {
            if let Some((_, own)) = mapping.iter().find(|(lab, _)| lab == text) {
                text.clone_from(own);
            }
        }
        Value::Array(items) => items.iter_mut().for_each(|item| rename(item, mapping)),
        Value::Object(fields) => fields.values_mut().for_each(|field| rename(field, mapping)),
        _ => {}
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use super::super::cluster::{Member, empty_topology};
    use super::*;
    use labrun_lab as lab;
    use labrun_lab::model::AgentKind;
    use labrun_topology::{Credentials, Service};

    fn node(name: &str, service: Service) -> Member {
        let main = "127.0.0.1:1".parse().unwrap();
        Member {
            name: name.into(),
            service,
            main,
            side: None,
            other_ports: BTreeMap::new(),
            address: None,
            published: vec![],
            container: None,
            settings: None,
        }
    }

    fn postgres(name: &str) -> Member {
        let agent = AgentKind::Patroni;
        node(name, Service::Postgres { member: name.into(), agent, sql_port: 1, rest_port: 2 })
    }

    fn cluster(nodes: Vec<Member>) -> Cluster {
        Cluster {
            name: "c".into(),
            scope: "s".into(),
            namespace: "service".into(),
            credentials: Credentials {
                superuser: "postgres".into(),
                superuser_password: String::new(),
                replication: String::new(),
                replication_password: String::new(),
                rest: None,
                database: None,
            },
            nodes,
            topology: empty_topology(),
            project: Vec::new(),
            private: Default::default(),
            folder: None,
            control: NodeControl::Commands(BTreeMap::new()),
            page: Default::default(),
            health_checks: Default::default(),
            is_starting: false,
            has_hidden_store: false,
            counterparts: Default::default(),
            notes: Vec::new(),
            reach: Default::default(),
        }
    }

    #[test]
    fn nodes_are_mapped_by_their_kind() {
        let loaded = lab::load("builtin:ha-postgres").unwrap();
        let lb = || node("lb", Service::Haproxy { sql_port: 1, stats_port: 2 });
        let zk = || node("zk", Service::Zookeeper { client_port: 1 });
        let found = cluster(vec![lb(), postgres("b"), postgres("a"), zk(), postgres("third")]);
        let mapping = Interpreter::of(&found).map(&loaded).unwrap();
        let pairs: Vec<String> = mapping.iter().map(|(lab, own)| format!("{lab}={own}")).collect();
        assert_eq!(pairs, ["zoo=zk", "pg-master=b", "pg-slave=a", "haproxy=lb"]);
        // A lab with ZooKeeper also fits a cluster on etcd.
        let etcd = node("store", Service::Etcd { client_port: 1 });
        let mapping = Interpreter::of(&cluster(vec![etcd, postgres("a"), postgres("b"), lb()])).map(&loaded).unwrap();
        assert_eq!(mapping[0], ("zoo".to_owned(), "store".to_owned()));
        let without_store = cluster(vec![postgres("a"), postgres("b"), lb()]);
        assert_eq!(Interpreter::of(&without_store).map(&loaded).unwrap().len(), 3);
        let too_few = cluster(vec![lb(), postgres("only"), zk()]);
        let error = Interpreter::of(&too_few).interpret(&loaded).unwrap_err().to_string();
        assert_eq!(
            error,
            "the lab has 2 postgres node(s), the cluster 1: lb (haproxy), only (postgres), zk (zookeeper)"
        );
    }

    #[test]
    fn services_are_mapped_by_their_names() {
        let loaded = lab::load(concat!(env!("CARGO_MANIFEST_DIR"), "/../../tests/deploy/labs/services")).unwrap();
        let with = |names: &[&str], ports: &[&str]| {
            let ports = ports.iter().map(|port| ((*port).to_owned(), (1, "127.0.0.1:1".parse().unwrap()))).collect();
            let mut found =
                cluster(names.iter().map(|name| crate::services::member(name, String::new(), &ports)).collect());
            let nodes =
                found.nodes.iter().map(|member| (member.name.clone(), crate::services::node(member, Vec::new())));
            found.topology.nodes = nodes.collect();
            Interpreter::of(&found).map(&loaded).map_err(|error| error.to_string())
        };
        let (names, ports) = (["other", "visitor", "web", "writer"], ["http", "health"]);
        assert_eq!(with(&names, &ports).unwrap(), ["writer", "web", "visitor"].map(|name| (name.into(), name.into())));
        assert!(with(&names[..3], &ports).unwrap_err().starts_with("the lab has the service `writer`, but"));
        assert_eq!(with(&names, &ports[..1]).unwrap_err(), "the service `web` has no address for its port `health`");
    }

    #[test]
    fn node_names_in_checks_are_replaced() {
        let mut value = serde_json::json!({"node": "pg-master", "all": ["zoo", "pg-master-2"], "n": 1});
        rename(&mut value, &vec![("zoo".into(), "zk".into()), ("pg-master".into(), "a".into())]);
        assert_eq!(value, serde_json::json!({"node": "a", "all": ["zk", "pg-master-2"], "n": 1}));
    }
}
