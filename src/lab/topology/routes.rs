//! Every path from a client into the first cluster, through any chain of HAProxy and PgBouncer, or by a DNS name.

use std::time::Duration;

use indexmap::IndexMap;

use super::never_leads;
use crate::entry_points::{self, EntryPoint, takes_writes};
use crate::topology::{Node, PgbouncerNode, Topology};
use crate::{HealthPath, clusters, pooler, settings};

/// A port at which clients can connect, and what is behind it.
#[derive(Debug, Clone)]
pub struct Route {
    /// Where sessions are opened: `NODE`, or `NODE:NAME` for a further entry point of HAProxy.
    pub at: String,
    /// Where it passes them on: to PostgreSQL nodes, or to other routes.
    pub next: Vec<String>,
    /// The nodes that should get its sessions.
    pub goal: Goal,
    /// Whether it is meant for the writes of clients. A route behind HAProxy is not.
    pub is_for_writes: bool,
    /// Whether it leaves the choice of the node to the routes behind it.
    pub is_relay: bool,
    /// Its settings, if it is a port of HAProxy.
    pub balancer: Option<EntryPoint>,
    /// The time after which it follows a new leader, if it is a DNS name.
    pub name_delay: Option<Duration>,
}

impl Route {
    /// Its node.
    pub fn node(&self) -> &str {
        entry_points::split(&self.at).map_or(&self.at, |(node, _)| node)
    }

    /// Whether it passes sessions directly to this node or route.
    pub fn connects_to(&self, name: &str) -> bool {
        self.next.iter().any(|next| next == name)
    }
}

/// The nodes that should get the sessions of a route.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Goal {
    /// The leader.
    Leader,
    /// Those that pass the health check with this path.
    Passing(String),
    /// This node, whatever its role is.
    Node(String),
    /// The description does not show it.
    Unknown,
}

/// The routes of a lab, as a graph. A lab with a mistake can have a cycle in it.
#[derive(Debug, Clone)]
pub struct Routes(Vec<Route>);

impl Routes {
    /// The routes into the first cluster.
    pub fn new(topology: &Topology) -> Routes {
        let members = Vec::from_iter(clusters::first_members(topology).map(|(name, _)| name.to_owned()));
        let all = Routes::in_all_clusters(topology);
        Routes(all.0.iter().filter(|route| !all.serves_other_cluster(route, topology, &members)).cloned().collect())
    }

    pub fn in_all_clusters(topology: &Topology) -> Routes {
        let members = Vec::from_iter(clusters::first_members(topology).map(|(name, _)| name.to_owned()));
        let mut declared = Vec::new();
        for (name, node) in &topology.nodes {
            match node {
                Node::Haproxy(node) => {
                    let points = entry_points::entry_points(topology, node).into_iter();
                    declared.extend(points.map(|point| haproxy_route(topology, name, point, &members)));
                }
                Node::Pgbouncer(node) => declared.extend(pooler_route(topology, name, node, &members)),
                Node::Dns(node) => declared.push(name_route(name, node.delay(), &members)),
                _ => {}
            }
        }
        declared.sort_by_key(|route| route.balancer.is_none());

        let declared = Routes(declared);
        Routes(declared.0.iter().map(|route| declared.completed(route)).collect())
    }

    fn serves_other_cluster(&self, route: &Route, topology: &Topology, members: &[String]) -> bool {
        let reached = self.reached_from(&[route], &[]);
        let ends = Vec::from_iter(reached.iter().flat_map(|it| &it.next).filter(|next| self.find(next).is_none()));
        let is_other =
            |name: &String| matches!(topology.nodes.get(name), Some(Node::Postgres(_))) && !members.contains(name);
        !ends.is_empty() && ends.into_iter().all(is_other)
    }

    /// The route with what follows from the routes before and behind it.
    fn completed(&self, declared: &Route) -> Route {
        let mut route = declared.clone();
        if let Some(choosing) = self.reached_from(&[declared], &[]).into_iter().find(|it| !it.is_relay) {
            route.goal = choosing.goal.clone();
            route.is_for_writes = choosing.is_for_writes;
        }
        route.is_for_writes &= !self.is_behind_haproxy(&route.at);
        route
    }

    /// All routes, those of HAProxy first.
    pub fn all(&self) -> &[Route] {
        &self.0
    }

    pub fn find(&self, at: &str) -> Option<&Route> {
        self.0.iter().find(|route| route.at == at)
    }

    /// Whether this route is a server of HAProxy.
    pub fn is_behind_haproxy(&self, at: &str) -> bool {
        self.0.iter().any(|route| route.balancer.is_some() && route.connects_to(at))
    }

    /// The routes to which a route passes its sessions on.
    pub fn behind<'r>(&'r self, route: &'r Route) -> impl Iterator<Item = &'r Route> {
        route.next.iter().filter_map(|next| self.find(next))
    }

    /// The routes that sessions can pass from these entries on without the `lost` nodes, the outermost first.
    pub fn reached_from<'r>(&'r self, entries: &[&'r Route], lost: &[String]) -> Vec<&'r Route> {
        let is_left = |route: &&Route| lost.iter().all(|node| node != route.node());
        let keyed = |route: &'r Route| (&route.at, route);
        let mut reached = IndexMap::<_, _>::from_iter(entries.iter().copied().filter(is_left).map(keyed));

        let mut followed = 0;
        while let Some((_, &route)) = reached.get_index(followed) {
            reached.extend(self.behind(route).filter(is_left).map(keyed));
            followed += 1;
        }
        reached.into_values().collect()
    }

    /// Whether there is a path from a route to a PostgreSQL node without the `lost` nodes.
    pub fn leads_to(&self, route: &Route, node: &str, lost: &[String]) -> bool {
        self.reached_from(&[route], lost).iter().any(|last| last.connects_to(node))
    }

    /// The nodes that every session of a route passes until its path forks, the outermost first.
    pub fn chain(&self, route: &Route) -> Vec<String> {
        let mut chain = Vec::new();
        for step in self.reached_from(&[route], &[]) {
            chain.push(step.node().to_owned());
            if let Goal::Node(node) = &step.goal {
                chain.push(node.clone());
            }
            if !step.is_relay || step.next.len() != 1 {
                break;
            }
        }
        chain
    }

    /// The first route for writes of each HAProxy node.
    pub fn proxies(&self) -> Vec<&Route> {
        let mut routes = Vec::from_iter(self.0.iter().filter(|route| route.is_for_writes && route.balancer.is_some()));
        routes.dedup_by(|next, first| next.node() == first.node());
        routes
    }

    /// Where clients connect in order to write. There is no such route if they connect to the nodes directly.
    pub fn for_writes(&self) -> Vec<&Route> {
        // If the lab has PgBouncer, a DNS name or a further HAProxy in front, clients are not meant to bypass it.
        let is_in_front = |route: &&Route| route.is_for_writes && (route.balancer.is_none() || route.is_relay);
        let in_front = Vec::from_iter(self.outermost().filter(is_in_front));
        if in_front.is_empty() { self.proxies() } else { in_front }
    }

    /// Where clients connect in order to read from standbys, by the path of the health check that selects these.
    pub fn for_reads(&self) -> IndexMap<&str, Vec<&Route>> {
        let mut by_check = IndexMap::<_, Vec<_>>::new();
        for route in self.outermost() {
            if let Goal::Passing(path) = &route.goal {
                by_check.entry(path.as_str()).or_default().push(route);
            }
        }
        by_check
    }

    /// Whether writes pass an HAProxy that finds the leader only through its health checks.
    pub fn has_unrouted_haproxy(&self) -> bool {
        let used = self.reached_from(&self.for_writes(), &[]);
        used.iter().any(|route| !route.is_relay && route.balancer.as_ref().is_some_and(|point| !point.is_informed()))
    }

    fn outermost(&self) -> impl Iterator<Item = &Route> {
        self.0.iter().filter(|route| !self.0.iter().any(|other| other.connects_to(&route.at)))
    }

    /// The chain of each route at which clients write.
    pub fn client_chains(&self) -> Vec<Vec<String>> {
        self.for_writes().into_iter().map(|route| self.chain(route)).collect()
    }
}

fn haproxy_route(topology: &Topology, name: &str, point: EntryPoint, members: &[String]) -> Route {
    let next = match &point.settings.servers {
        Some(servers) => servers.iter().map(|server| server.destination(topology).next_step(topology)).collect(),
        None => members.to_vec(),
    };

    // Without a role, a main entry point that also leads to standbys is a mistake, and not one for reads.
    let is_usual = point.is_main() && !point.has_role;
    let goal = match point.selects() {
        Some(path) if takes_writes(path) || is_usual && HealthPath::of_get(path).passes("leader") => Goal::Leader,
        Some(path) => Goal::Passing(path.to_owned()),
        None if is_usual => Goal::Leader,
        None => Goal::Unknown,
    };
    let is_relay = point.is_relay(topology);
    Route {
        at: point.address(name),
        next,
        is_for_writes: goal == Goal::Leader,
        goal,
        is_relay,
        balancer: Some(point),
        name_delay: None,
    }
}

fn name_route(name: &str, delay: Duration, members: &[String]) -> Route {
    Route {
        at: name.to_owned(),
        next: members.to_vec(),
        goal: Goal::Leader,
        is_for_writes: true,
        is_relay: false,
        balancer: None,
        name_delay: Some(delay),
    }
}

fn pooler_route(topology: &Topology, name: &str, node: &PgbouncerNode, members: &[String]) -> Option<Route> {
    let (to, port) = pooler::target(topology, node)?;
    let route = |next, goal, is_for_writes| Route {
        at: name.to_owned(),
        next,
        goal,
        is_for_writes,
        is_relay: false,
        balancer: None,
        name_delay: None,
    };

    Some(match topology.nodes.get(&to)? {
        Node::Postgres(_) if node.is_routed() => route(members.to_vec(), Goal::Leader, true),
        Node::Postgres(own) => {
            let may_lead = never_leads(&settings::patroni(&topology.defaults, own)).is_none();
            route(vec![to.clone()], Goal::Node(to), may_lead)
        }
        _ => {
            let next = entry_points::with_port(topology, &to, port)?.address(&to);
            Route { is_relay: true, ..route(vec![next], Goal::Unknown, false) }
        }
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    fn chains(nodes: &str) -> Vec<String> {
        let text = format!("nodes: {{a: {{kind: postgres}}, b: {{kind: postgres}}, {nodes}}}");
        Routes::new(&serde_saphyr::from_str(&text).unwrap())
            .client_chains()
            .iter()
            .map(|chain| chain.join(" "))
            .collect()
    }

    #[test]
    fn clients_use_the_outermost_entry_points_for_writes() {
        let two = "x: {kind: haproxy, ports: {read: replica, more: leader}}, z: {kind: haproxy}";
        assert!(chains("e: {kind: etcd}").is_empty());
        assert_eq!(chains(two), ["x", "z"]);
        assert_eq!(chains(&format!("{two}, p: {{kind: pgbouncer}}, q: {{kind: pgbouncer, to: z}}")), ["p x", "q z"]);
        assert_eq!(chains(&format!("{two}, p: {{kind: pgbouncer, to: 'x:read'}}")), ["x", "z"]);
        assert_eq!(chains("x: {kind: haproxy, ports: {sql: replica}}, z: {kind: haproxy}"), ["z"]);
        assert_eq!(chains("p: {kind: pgbouncer, to: a, route: store}, q: {kind: pgbouncer, to: b}"), ["p", "q b"]);
    }

    #[test]
    fn a_chain_can_have_any_length_or_no_end() {
        let nodes =
            "x: {kind: haproxy}, p: {kind: pgbouncer, to: x}, front: {kind: haproxy, settings: {servers: [{node: p}]}}";
        assert_eq!(chains(nodes), ["front p x"]);
        assert_eq!(chains(&format!("{nodes}, q: {{kind: pgbouncer, to: front}}")), ["q front p x"]);
        assert_eq!(chains(&nodes.replace("to: x", "to: front")), ["x", "front p"]);
    }

    #[test]
    fn clients_do_not_use_a_pooler_behind_haproxy() {
        let nodes = "p: {kind: pgbouncer, to: a}, q: {kind: pgbouncer, to: b}, \
                     x: {kind: haproxy, settings: {servers: [{node: p}, {node: b, port: 6432}]}}";
        assert_eq!(chains(nodes), ["x"]);
    }
}
