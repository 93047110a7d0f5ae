//! The clusters of a deployment. Each has its own scope, leader key and configuration, and can have its own store.

use std::time::Duration;

use super::stored_topology;
use crate::{BackendKind, DeployError, DeployedNode, Deployment};
use labrun_lab::clusters::{ALL, ROLES, split};
use labrun_lab::kinds::postgres::effective::delayed_standbys;
use labrun_lab::model::{FaultKind, RoleGroup};
use labrun_lab::{Text, text};
use labrun_observe::observer::{PostgresNode, QUESTION_LIMIT};
use labrun_observe::plain::PlainNode;
use labrun_observe::{Dcs, Observer};
use labrun_topology::Service;

impl Deployment {
    /// Whether `on` is the name of a role that cannot exist here, and of a node. It then means that node.
    pub fn is_node_instead_of_role(&self, on: &str) -> bool {
        let lacks_role = match on {
            "leader" | "replica" => !self.has_postgres(),
            "proxy" => self.proxy().is_none(),
            "dcs" => self.dcs_nodes().next().is_none(),
            _ => false,
        };
        lacks_role && self.node(on).is_some()
    }

    /// The scope of each cluster. The first one is that of the lab's first PostgreSQL node.
    pub fn clusters(&self) -> Vec<&str> {
        let mut clusters = vec![self.plan.scope.as_str()];
        for scope in self.plan.nodes.iter().filter_map(|node| node.cluster.as_deref()) {
            if !clusters.contains(&scope) {
                clusters.push(scope);
            }
        }
        clusters
    }

    /// Splits `ROLE@CLUSTER`. Without a cluster, it is the first one. The error lists all roles with their clusters.
    pub fn role_in_cluster<'a>(&'a self, asked: &'a str) -> Result<(&'a str, &'a str), DeployError> {
        let (role, Some(scope)) = split(asked) else { return Ok((asked, &self.plan.scope)) };
        let known = self.clusters().into_iter().find(|known| *known == scope);
        known.map(|scope| (role, scope)).ok_or_else(|| DeployError::UnknownNode {
            node: asked.to_owned(),
            deployment: self.name.clone(),
            known: self
                .nodes
                .iter()
                .map(|node| node.name.clone())
                .chain(self.roles_in_clusters())
                .collect::<Vec<_>>()
                .join(", "),
            roles: self.roles_help(),
        })
    }

    /// The services with roles that the lab defines.
    pub fn role_groups(&self) -> impl Iterator<Item = &RoleGroup> {
        self.plan.roles.iter().flat_map(|roles| &roles.groups)
    }

    /// The advice to name a role instead of a node, if there are roles.
    pub(super) fn roles_help(&self) -> Option<Text> {
        let own = self.role_groups().flat_map(|group| group.matches.keys()).map(String::as_str);
        let built_in = self.has_postgres().then_some("leader, sync_standby, replica, proxy, dcs");
        let roles = own.chain(built_in).collect::<Vec<_>>().join(", ");
        (!roles.is_empty()).then(|| text!("можно указать и роль: {roles}", "roles also work: {roles}"))
    }

    /// The roles with their clusters, such as `leader@second`; empty if there is only one cluster.
    pub fn roles_in_clusters(&self) -> Vec<String> {
        let clusters = self.clusters();
        let clusters = clusters.iter().filter(|_| clusters.len() > 1);
        clusters.flat_map(|scope| ROLES.map(|role| format!("{role}@{scope}"))).collect()
    }

    /// The scope of the node's cluster.
    pub fn cluster_of(&self, node: &str) -> &str {
        let plan = self.plan.nodes.iter().find(|plan| plan.name == node);
        plan.and_then(|plan| plan.cluster.as_deref()).unwrap_or(&self.plan.scope)
    }

    /// The PostgreSQL nodes of the cluster with this scope.
    pub fn members_of(&self, scope: &str) -> impl Iterator<Item = &DeployedNode> {
        self.postgres_nodes().filter(move |node| self.cluster_of(&node.name) == scope)
    }

    /// The PostgreSQL nodes of the first cluster.
    pub fn main_members(&self) -> impl Iterator<Item = &DeployedNode> {
        self.members_of(&self.plan.scope)
    }

    /// The servers of the store that a node belongs to or uses.
    pub fn store_of_node(&self, node: &str) -> Vec<&DeployedNode> {
        let own = self.planned(node).map(|plan| &plan.store).filter(|own| !own.is_empty());
        self.dcs_nodes().filter(|server| own.is_none_or(|own| own.contains(&server.name))).collect()
    }

    /// The servers of a cluster's store.
    pub fn store_of(&self, scope: &str) -> Vec<&DeployedNode> {
        self.members_of(scope).next().map_or_else(|| self.dcs_nodes().collect(), |node| self.store_of_node(&node.name))
    }

    /// The servers of the first cluster's store.
    pub fn main_store(&self) -> impl Iterator<Item = &DeployedNode> {
        self.store_of(&self.plan.scope).into_iter()
    }

    /// The parent of a cluster's keys in the DCS: `/<namespace>/<scope>`.
    pub fn dcs_base_of(&self, scope: &str) -> String {
        format!("/{}/{scope}", self.plan.namespace)
    }

    /// A reader of a cluster's keys, with a time limit for each request.
    pub fn dcs_reader_of(&self, scope: &str, limit: Duration) -> Dcs {
        let servers: Vec<_> = self.store_of(scope).iter().map(|node| node.main).collect();
        if servers.is_empty() && self.kind() == BackendKind::Attached {
            let members: Vec<_> = self.members_of(scope).filter_map(|node| node.side).collect();
            return Dcs::over_rest(&members, limit);
        }
        if self.uses_etcd_v2() {
            return Dcs::over_etcd_v2(&servers, &self.dcs_base_of(scope), limit);
        }
        Dcs::new(self.dcs(), &servers, &self.dcs_base_of(scope), limit)
    }

    /// An observer of a cluster. That of the first one also observes HAProxy.
    pub fn observer_of(&self, scope: &str) -> Observer {
        let nodes = self.members_of(scope).filter_map(|node| match (&node.service, node.side) {
            (Service::Postgres { member, .. }, Some(rest)) => {
                Some(PostgresNode { name: node.name.clone(), member: member.clone(), rest })
            }
            _ => None,
        });
        let proxy = self.proxy().filter(|_| scope == self.plan.scope);
        let proxy = proxy.and_then(|node| node.side).map(|side| (side, self.statistics_page()));
        let observer = Observer::new(self.dcs_reader_of(scope, QUESTION_LIMIT), nodes.collect(), proxy);
        let topology = stored_topology(&self.plan);
        let observer = observer.with_delayed(topology.as_ref().map(delayed_standbys).unwrap_or_default());
        if self.is_plain() { observer.of_plain(self.plain_nodes(scope), self.credentials().clone()) } else { observer }
    }

    /// Whether PostgreSQL has no agents.
    pub fn is_plain(&self) -> bool {
        self.nodes.iter().any(|node| node.service.is_plain())
    }

    /// Why the fault is impossible: it is aimed at agents or containers that do not exist, or could delete a user's data.
    pub(crate) fn rules_out(&self, fault: FaultKind) -> Option<Text> {
        match (fault, &self.placement) {
            (FaultKind::Freeze, _) if self.is_plain() => {
                Some(text!("PostgreSQL работает без агента", "PostgreSQL has no agent"))
            }
            (FaultKind::Recreate, crate::Placement::Local(_)) => Some(text!(
                "узлы — не контейнеры; используйте `--backend docker`",
                "the nodes are not containers; use `--backend docker`"
            )),
            (FaultKind::Recreate, crate::Placement::Attached(placement)) if placement.copy.is_none() => Some(text!(
                "этот сбой мог бы удалить настоящие данные; `labrun check` вносит его в копию проекта",
                "this fault could delete real data; `labrun check` injects it into a copy of the project"
            )),
            _ => None,
        }
    }

    /// The folder of an attached project, if it is on this machine.
    pub fn text_files(&self) -> Option<labrun_compose::project::TextFiles<'_>> {
        let crate::Placement::Attached(placement) = &self.placement else { return None };
        Some(labrun_compose::project::TextFiles { root: placement.folder.as_deref()?, output: self.dir.parent()? })
    }

    /// In the copy of a graded project, the files that were copied into a service instead of being mounted.
    pub(crate) fn copied_files(&self, service: &str) -> Option<Vec<&str>> {
        let crate::Placement::Attached(placement) = &self.placement else { return None };
        Some(placement.copy.as_ref()?.iter().filter(|(of, _)| of == service).map(|(_, path)| path.as_str()).collect())
    }

    /// The nodes of a cluster without agents, for observing them.
    pub fn plain_nodes(&self, scope: &str) -> Vec<PlainNode> {
        let nodes = self.members_of(scope).filter_map(|node| {
            let (Service::Postgres { member, .. }, plan) = (&node.service, self.planned(&node.name)?) else {
                return None;
            };
            let (name, member, starts_empty) = (node.name.clone(), member.clone(), plan.starts_empty);
            Some(PlainNode { name, member, address: plan.address.into(), sql: node.main, starts_empty })
        });
        nodes.collect()
    }

    /// An observer of each cluster, the first one first. A lab without PostgreSQL and without a store has none.
    pub fn observers(&self) -> Vec<Observer> {
        if !self.has_postgres() && self.dcs_nodes().next().is_none() {
            return Vec::new();
        }
        self.clusters().into_iter().map(|scope| self.observer_of(scope)).collect()
    }

    /// The nodes that `all@SCOPE` means; `None` for another target.
    pub fn whole_cluster(&self, on: &str) -> Option<Result<Vec<String>, DeployError>> {
        let (ALL, Some(_)) = split(on) else { return None };
        let found = self.role_in_cluster(on);
        Some(found.map(|(_, scope)| self.members_of(scope).map(|node| node.name.clone()).collect()))
    }
}

#[cfg(test)]
mod tests {
    use crate::testing::with_second_cluster;

    #[test]
    fn nodes_without_a_cluster_belong_to_the_first_one() {
        let one = crate::testing::deployment();
        assert_eq!((one.clusters(), one.roles_in_clusters()), (vec!["my_cluster"], vec![]));
        let two = with_second_cluster();
        let names = |scope: &str| two.members_of(scope).map(|node| node.name.as_str()).collect::<Vec<_>>();
        assert_eq!(two.clusters(), ["my_cluster", "second"]);
        assert_eq!((names("my_cluster"), names("second")), (vec!["pg-master"], vec!["pg-slave"]));
        assert_eq!(two.dcs_base_of("second"), "/service/second");
        assert_eq!(two.observer_of("second").dcs().path("leader"), "/service/second/leader");
    }

    #[test]
    fn a_cluster_is_selected_by_its_scope() {
        let two = with_second_cluster();
        assert!(two.roles_in_clusters().contains(&"standby_leader@second".to_owned()));
        assert_eq!(two.whole_cluster("all@second").unwrap().unwrap(), ["pg-slave"]);
        assert!(two.whole_cluster("leader@second").is_none() && two.whole_cluster("all").is_none());
        let error = two.whole_cluster("all@third").unwrap().unwrap_err().to_string();
        assert!(error.contains("leader@second"), "{error}");
    }
}
