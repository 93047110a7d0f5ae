//! Finds the entry points of HAProxy, and the console of PgBouncer, by name.

use super::Endpoint;
use crate::{DeployError, DeployedNode, Deployment};
use labrun_lab::entry_points::{MAIN, split};
use labrun_lab::pooler;
use labrun_observe::haproxy::Selects;
use labrun_topology::Service;

impl Deployment {
    /// The entry point `proxy:NAME` or `NODE:NAME`: its node and its address. `proxy` is the first HAProxy node. `pooler:admin`
    /// is the console of the first PgBouncer node.
    pub fn entry_point(&self, on: &str) -> Result<(&DeployedNode, Endpoint), DeployError> {
        let found = split(on).and_then(|(node, name)| {
            let node = match node {
                "proxy" if !self.is_node_instead_of_role(node) => self.proxy(),
                pooler::ROLE if self.node(node).is_none() => self.pooler(),
                _ => self.node(node).filter(|node| !matches!(node.service, Service::Generic { .. })),
            }?;
            let address = match name {
                MAIN => Some(node.main),
                pooler::CONSOLE if node.console().is_some() => node.console(),
                _ => node.entry_points.get(name).copied(),
            };
            Some((node, address?))
        });
        found.ok_or_else(|| {
            let nodes = self.nodes.iter().map(|node| node.name.clone());
            let known: Vec<String> = nodes.chain(self.entry_point_names()).collect();
            let (deployment, roles) = (self.name.clone(), self.roles_help());
            DeployError::UnknownNode { node: on.to_owned(), deployment, known: known.join(", "), roles }
        })
    }

    /// The names of the additional entry points, `proxy:NAME` or for further HAProxy nodes `NODE:NAME`, and of the console.
    pub fn entry_point_names(&self) -> Vec<String> {
        let first = self.proxy().map(|node| &node.name);
        let of_node = |node: &DeployedNode| {
            let owner = if first == Some(&node.name) { "proxy" } else { &node.name };
            node.entry_points.keys().map(|name| format!("{owner}:{name}")).collect::<Vec<_>>()
        };
        let console = self.pooler().map(|_| format!("{}:{}", pooler::ROLE, pooler::CONSOLE));
        let proxies = self.nodes.iter().filter(|node| matches!(node.service, Service::Haproxy { .. }));
        proxies.flat_map(of_node).chain(console).collect()
    }

    /// The health check that selects the nodes behind `proxy` or `proxy:NAME`, if not only the leader passes it. Such an
    /// entry point is for reading.
    pub fn reads_only(&self, on: &str) -> Option<String> {
        let page = self.statistics_page();
        let selects = match split(on) {
            Some((_, name)) if name != MAIN => page.ports.get(name)?,
            _ => &page.selects,
        };
        match selects {
            Selects::Path(path) => Some(path.clone()),
            Selects::Leader | Selects::Unknown => None,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use labrun_topology::{EntryPoint, NodePlan};

    #[test]
    fn entry_points_are_found_by_name() {
        let mut deployment = crate::testing::deployment();
        let read: Endpoint = ([127, 64, 0, 13], 5433).into();
        deployment.nodes[3].entry_points.insert("read".into(), read);
        let at = |on: &str| deployment.entry_point(on).map(|(node, address)| (node.name.as_str(), address));
        assert_eq!(at("proxy:read").unwrap(), ("haproxy", read));
        assert_eq!(at("haproxy:read").unwrap(), ("haproxy", read));
        assert_eq!(at("proxy:sql").unwrap(), ("haproxy", deployment.nodes[3].main));
        for on in ["proxy:reed", "proxy", "pg-master:read", "zoo:read"] {
            assert!(at(on).unwrap_err().to_string().contains("proxy:read"), "{on}");
        }
    }

    #[test]
    fn an_entry_point_that_leads_to_standbys_is_for_reading() {
        let mut deployment = crate::testing::deployment();
        assert_eq!(deployment.reads_only("proxy"), None);
        let point = |name: &str, path: &str| EntryPoint { name: name.into(), port: 1, selects: Some(path.into()) };
        deployment.plan.nodes.push(NodePlan {
            name: "haproxy".into(),
            address: [127, 64, 0, 13].into(),
            service: deployment.nodes[3].service.clone(),
            entry_points: vec![point("sql", "/"), point("read", "/replica"), point("all", "/read-only")],
            publish: Vec::new(),
            needs: Vec::new(),
            files: Vec::new(),
            process: None,
            ready: None,
            stop_signal: None,
            container: None,
            cluster: None,
            store: Vec::new(),
            place: Default::default(),
            disk_mib: None,
            starts_empty: false,
            large_files: Vec::new(),
            compose_service: None,
        });
        let reads = ["proxy", "proxy:sql", "proxy:read", "proxy:all"].map(|on| deployment.reads_only(on));
        assert_eq!(reads, [None, None, Some("/replica".to_owned()), Some("/read-only".to_owned())]);
    }
}
