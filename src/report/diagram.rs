//! The topology of a run at its start, as the report draws it: who gets the sessions of clients, and who replicates
//! from whom. Both follow from the lab's settings and from the roles that were observed. Services are connected by their
//! `needs`.

use super::picture::topology::{EdgeWords, Frame, NodeBox, View};
use super::words::{Words, fill};
use labrun_lab::clusters::{self, STANDBY_LEADER};
use labrun_lab::design::routes::Routes;
use labrun_lab::entry_points::{self, EntryPoint};
use labrun_lab::kinds::Layer;
use labrun_lab::model::{HaproxyServer, Node};
use labrun_lab::{HealthPath, settings};
use labrun_record::{NodeFacts, Run};

/// The picture's content.
pub fn view(run: &Run, words: &Words) -> View {
    let of =
        |layer: Layer| -> Vec<&NodeFacts> { run.nodes.iter().filter(|node| node.service.layer() == layer).collect() };
    let proxies: Vec<Proxy<'_>> = of(Layer::Proxy).into_iter().flat_map(|node| entry_points(run, node)).collect();
    let [services, poolers, databases, stores] = [Layer::Service, Layer::Pooler, Layer::Database, Layer::Store].map(of);
    let boxes = |nodes: &[&NodeFacts]| nodes.iter().map(|node| node_box(run, words, node)).collect();
    let picture = &words.picture;
    let with_role = |wanted: &dyn Fn(&str) -> bool| -> Vec<usize> {
        let roles = databases.iter().map(|node| role(run, &node.name));
        roles.enumerate().filter(|(_, role)| role.is_some_and(wanted)).map(|(place, _)| place).collect()
    };
    let routes = Routes::in_all_clusters(&run.lab.topology);
    let Balanced { sessions, pooled_sessions, chained, unserved } =
        balanced(run, &routes, &proxies, &poolers, &databases);
    let (inner_poolers, outer): (Vec<_>, Vec<_>) =
        (0..poolers.len()).partition(|it| routes.is_behind_haproxy(&poolers[*it].name));
    let address = match (&outer[..], &proxies[..]) {
        ([], [proxy]) => entry(proxy.node),
        ([pooler], [_]) => entry(poolers[*pooler]),
        _ => String::new(),
    };
    View {
        title: picture.topology.clone(),
        client: (picture.client.clone(), address),
        pooled: pooled(&routes, &poolers, &proxies),
        chained,
        unproxied: unproxied(run, &routes, &poolers, &databases),
        services: boxes(&services),
        needs: needs(run, &services),
        poolers: boxes(&poolers),
        sessions,
        pooled_sessions,
        unserved,
        inner_poolers,
        replication: replication(run, &databases),
        direct: if proxies.is_empty() { with_role(&|role| role == "leader") } else { Vec::new() },
        proxies: proxies.iter().map(|proxy| proxy.shown(run, words)).collect(),
        databases: boxes(&databases),
        stores: boxes(&stores),
        places: places(run, words),
        words: EdgeWords {
            sessions: picture.sessions.clone(),
            check: picture.health_check.clone(),
            replication: picture.replication.clone(),
            dcs: fill(&picture.dcs, &[run.dcs_name()]),
            needs: picture.needs.clone(),
        },
    }
}

/// The zones and hosts with their nodes.
fn places(run: &Run, words: &Words) -> Vec<Frame> {
    let mut all = Frame::default();
    for node in &run.nodes {
        let (place, mut frame) = (run.lab.topology.place_of(&node.name), &mut all);
        for (name, is_zone) in [(place.zone, true), (place.host, false)] {
            let Some(name) = name else { continue };
            let label = fill(words.label(if is_zone { "zone_named" } else { "host_named" }), &[&name]);
            let index = frame.frames.iter().position(|known| known.label == label).unwrap_or(frame.frames.len());
            if index == frame.frames.len() {
                frame.frames.push(Frame { label, is_zone, ..Frame::default() });
            }
            frame = &mut frame.frames[index];
        }
        frame.nodes.push(node_box(run, words, node));
    }
    all.frames
}

/// The lines that leave the proxies, as in [`View`].
#[derive(Default)]
struct Balanced {
    sessions: Vec<(usize, usize)>,
    pooled_sessions: Vec<(usize, usize)>,
    chained: Vec<(usize, usize)>,
    unserved: Vec<(usize, usize)>,
}

fn balanced(
    run: &Run,
    routes: &Routes,
    proxies: &[Proxy<'_>],
    poolers: &[&NodeFacts],
    databases: &[&NodeFacts],
) -> Balanced {
    let (topology, mut lines) = (&run.lab.topology, Balanced::default());
    for (from, proxy) in proxies.iter().enumerate() {
        if let Some(relay) = routes.find(&proxy.at).filter(|route| route.is_relay) {
            for next in &relay.next {
                lines.pooled_sessions.extend(poolers.iter().position(|it| it.name == *next).map(|to| (from, to)));
                lines.chained.extend(proxies.iter().position(|it| it.at == *next).map(|to| (from, to)));
            }
            lines.unserved.extend((0..databases.len()).map(|to| (from, to)));
            continue;
        }

        let check = HealthPath::of_get(proxy.check_path.as_deref().unwrap_or("/"));
        let passes = |node: &str| role(run, node).is_some_and(|role| check.passes(role));
        let servers =
            Vec::from_iter(proxy.servers.iter().map(|it| (it.destination(topology), it.backup == Some(true))));
        let has_regular = servers.iter().any(|(server, is_backup)| !is_backup && passes(server.node));
        // A server with an unknown host can be any node.
        let is_known = |node: &str| databases.iter().any(|it| it.name == node);
        let is_complete = !servers.is_empty() && servers.iter().all(|(server, _)| is_known(server.node));
        for (to, node) in databases.iter().enumerate() {
            let server = servers.iter().find(|(server, _)| server.node == node.name);
            let pooler =
                server.and_then(|(it, _)| poolers.iter().position(|pooler| it.pooler == Some(pooler.name.as_str())));
            match (server, pooler) {
                (None, _) if is_complete => lines.unserved.push((from, to)),
                (Some((_, true)), _) if has_regular => {}
                _ if !passes(&node.name) => {}
                (_, Some(pooler)) => lines.pooled_sessions.push((from, pooler)),
                (_, None) => lines.sessions.push((from, to)),
            }
        }
    }
    lines
}

/// The `needs` that involve a service. Between other nodes, the picture has more exact lines.
fn needs(run: &Run, services: &[&NodeFacts]) -> Vec<(String, String)> {
    let is_service = |name: &String| services.iter().any(|service| service.name == *name);
    let nodes = run.lab.topology.nodes.iter();
    let all = nodes.flat_map(|(name, node)| node.needs().iter().map(move |need| (name.clone(), need.clone())));
    all.filter(|(name, need)| is_service(name) || is_service(need)).collect()
}

/// The entry point of HAProxy to which each pooler connects: (pooler, proxy).
fn pooled(routes: &Routes, poolers: &[&NodeFacts], proxies: &[Proxy<'_>]) -> Vec<(usize, usize)> {
    let target = |pooler: &NodeFacts| {
        let route = routes.find(&pooler.name)?;
        proxies.iter().position(|proxy| route.connects_to(&proxy.at))
    };
    poolers.iter().enumerate().filter_map(|(place, pooler)| Some((place, target(pooler)?))).collect()
}

/// The database to which each pooler connects without a proxy: (pooler, database). With `route: store`, it is the leader.
fn unproxied(run: &Run, routes: &Routes, poolers: &[&NodeFacts], databases: &[&NodeFacts]) -> Vec<(usize, usize)> {
    let target = |pooler: &NodeFacts| {
        let route = routes.find(&pooler.name)?;
        let possible = (0..databases.len()).filter(|place| route.connects_to(&databases[*place].name));
        possible.min_by_key(|place| role(run, &databases[*place].name) != Some("leader"))
    };
    poolers.iter().enumerate().filter_map(|(place, pooler)| Some((place, target(pooler)?))).collect()
}

/// The role of a node at the start of the run.
fn role<'r>(run: &'r Run, node: &str) -> Option<&'r str> {
    run.timeline.iter().find(|change| change.node == node).map(|change| change.role.as_str())
}

/// An entry point of an HAProxy node.
struct Proxy<'r> {
    node: &'r NodeFacts,
    /// The name of its route.
    at: String,
    /// Its name and port, if the node has several entry points.
    own: Option<(String, u16)>,
    /// The path that it uses for its health check.
    check_path: Option<String>,
    /// Its servers, if the lab lists them.
    servers: Vec<HaproxyServer>,
}

/// The entry points of an HAProxy node.
fn entry_points<'r>(run: &Run, node: &'r NodeFacts) -> Vec<Proxy<'r>> {
    let topology = &run.lab.topology;
    let Some(Node::Haproxy(own)) = topology.nodes.get(&node.name) else {
        return vec![Proxy { node, at: node.name.clone(), own: None, check_path: None, servers: Vec::new() }];
    };
    let points = entry_points::entry_points(topology, own);
    let has_several = points.len() > 1;
    let proxy = |point: EntryPoint| Proxy {
        node,
        at: point.address(&node.name),
        own: has_several.then_some((point.name, point.port)),
        check_path: point.settings.check_path,
        servers: point.settings.servers.unwrap_or_default(),
    };
    points.into_iter().map(proxy).collect()
}

impl Proxy<'_> {
    /// Its box. Several entry points have a box each, with their own port.
    fn shown(&self, run: &Run, words: &Words) -> NodeBox {
        let of_node = node_box(run, words, self.node);
        let Some((name, port)) = &self.own else { return of_node };
        let published = self.node.published.iter().find(|(_, inner)| inner == port);
        NodeBox {
            name: format!("{}:{name}", self.node.name),
            ports: published.map_or_else(|| port.to_string(), |(host, inner)| format!("{host}→{inner}")),
            ..of_node
        }
    }
}

/// The upstream of each standby: the member in its tag `replicatefrom`, otherwise the leader.
fn replication(run: &Run, databases: &[&NodeFacts]) -> Vec<(usize, usize)> {
    let of_node = |node: &NodeFacts| match run.lab.topology.nodes.get(&node.name) {
        Some(Node::Postgres(own)) => clusters::of_node(&run.lab.topology, own),
        _ => None,
    };
    let leads = |node: &NodeFacts, wanted: &str| role(run, &node.name) == Some(wanted);
    // The leader of a standby cluster replicates from the leader of another cluster.
    let leader_for = |standby: &NodeFacts| {
        let own = |node: &NodeFacts| leads(node, "leader") || leads(node, STANDBY_LEADER);
        match leads(standby, STANDBY_LEADER) {
            true => databases.iter().position(|node| leads(node, "leader")),
            false => databases.iter().position(|node| own(node) && of_node(node) == of_node(standby)),
        }
    };
    let standbys = databases.iter().enumerate().filter(|(_, node)| {
        let standbys = ["sync_standby", "quorum_standby", "replica", STANDBY_LEADER];
        role(run, &node.name).is_some_and(|role| standbys.contains(&role))
    });
    let upstream = |node: &NodeFacts| {
        let topology = &run.lab.topology;
        let Some(Node::Postgres(own)) = topology.nodes.get(&node.name) else { return None };
        let patroni = settings::patroni(&topology.defaults, own);
        let wanted = settings::at(&patroni, &["tags", "replicatefrom"])?.as_str()?;
        // An agent whose upstream is not running follows the leader.
        let runs = |other: &NodeFacts| role(run, &other.name).is_some_and(|role| role != "down" && role != "unknown");
        databases
            .iter()
            .position(|other| other.service.member() == Some(wanted) && other.name != node.name && runs(other))
    };
    standbys.filter_map(|(place, node)| Some((upstream(node).or_else(|| leader_for(node))?, place))).collect()
}

/// The address that clients of a proxy or pooler use.
fn entry(proxy: &NodeFacts) -> String {
    let Some(sql_port) = proxy.service.port("sql") else { return String::new() };
    match proxy.published.iter().find(|(_, inner)| *inner == sql_port) {
        Some((host, _)) => format!("127.0.0.1:{host}"),
        None => format!("{}:{sql_port}", proxy.address),
    }
}

/// A node with its role at the start of the run.
fn node_box(run: &Run, words: &Words, node: &NodeFacts) -> NodeBox {
    let of_service = |(name, port): (&str, u16)| match node.published.iter().find(|(_, inner)| *inner == port) {
        Some((host, _)) => format!("{name} {host}→{port}"),
        None => format!("{name} {port}"),
    };
    let ports: Vec<String> = match node.service.layer() {
        Layer::Service => node.service.named_ports().into_iter().map(of_service).collect(),
        _ => node.published.iter().map(|(host, inner)| format!("{host}→{inner}")).collect(),
    };
    // If nodes have different versions, the run does not record which node has which.
    let version = |program: &str| {
        run.versions
            .get(program)
            .filter(|version| !version.contains(','))
            .map(|version| format!(" {version}"))
            .unwrap_or_default()
    };
    let member = node.service.member().map(|member| format!(" · {}", fill(&words.picture.member, &[member])));
    let about = format!("{}{}{}", node.service.title(), version(node.service.kind()), member.unwrap_or_default());
    NodeBox {
        name: node.name.clone(),
        about,
        ports: if ports.is_empty() { node.address.clone() } else { ports.join(", ") },
        role: role(run, &node.name)
            .map(|role| (super::roles::class(run, &node.name, role), words.role(role).to_owned())),
    }
}
