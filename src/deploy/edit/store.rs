//! Which changes of a store's servers an edit can make, and the plan with which an etcd server joins a running store.

use std::collections::BTreeSet;

use labrun_lab::text;
use labrun_topology::{NodePlan, Plan, Service};

use super::{EditState, Obstacle, Step};

/// The servers with which an etcd without data starts, in its file and in its variables. With data, it ignores them.
const MEMBERS_KEY: &str = "initial-cluster";
const MEMBERS_VARIABLE: &str = "ETCD_INITIAL_CLUSTER";

fn all_servers(plan: &Plan) -> Vec<&NodePlan> {
    plan.nodes.iter().filter(|node| node.service.dcs().is_some()).collect()
}

/// The names of the servers of the store that the node belongs to or uses.
pub fn servers<'p>(plan: &'p Plan, node: &NodePlan) -> Vec<&'p str> {
    let own = all_servers(plan).into_iter().filter(|server| node.store.is_empty() || node.store.contains(&server.name));
    own.map(|server| server.name.as_str()).collect()
}

/// Why the deployed servers cannot become the wanted ones, if they cannot. Only new servers for an existing store are
/// possible. `steps` has those that still have to join.
pub fn obstacle(deployed: &Plan, state: &EditState, wanted: &Plan, steps: &BTreeSet<Step>) -> Option<Obstacle> {
    let [old, new] = [deployed, wanted].map(|plan| Vec::from_iter(all_servers(plan).iter().map(|it| it.name.as_str())));
    let is_growing = steps.iter().any(|step| matches!(step, Step::Join { .. }));
    // ZooKeeper numbers its servers in this order, and only a growing store restarts them all together.
    if old == new {
        return None;
    }
    if is_growing && only_grows(deployed, wanted) {
        return renumbered_server(deployed, wanted);
    }
    let [old, new] = [old, new].map(|names| names.join(", "));
    let text = text!(
        "серверы хранилища можно только добавлять: [{old}] → [{new}]",
        "the store's members differ, and can only be added: [{old}] → [{new}]"
    );
    let was_growing = state.unfinished.iter().flatten().any(|step| matches!(step, Step::Join { .. }));
    let remedy = was_growing.then(|| {
        text!(
            "прерванная правка уже начала добавлять серверы: верните их в лабораторную",
            "an interrupted edit has begun to add servers: put them back into the lab"
        )
    });
    Some(Obstacle { text, remedy })
}

/// The image `zookeeper` keeps the number that a server had at its first start, so two servers would have the same one.
fn renumbered_server(deployed: &Plan, wanted: &Plan) -> Option<Obstacle> {
    let number = |node: &NodePlan| {
        let mut variables = node.container.iter().flat_map(|container| &container.environment);
        variables.find_map(|variable| variable.strip_prefix("ZOO_MY_ID=")).map(str::to_owned)
    };
    // A single server has no variable, and the number 1.
    let is_renumbered = |old: &&NodePlan| {
        wanted.node(&old.name).and_then(number).is_some_and(|new| new != number(old).as_deref().unwrap_or("1"))
    };
    let name = &all_servers(deployed).into_iter().find(is_renumbered)?.name;
    Some(Obstacle::with_remedy(
        text!(
            "{name} получил бы другой номер в ZooKeeper, а его образ сохраняет прежний",
            "{name} would get another number in ZooKeeper, but its image keeps the old one"
        ),
        text!("перечислите новые серверы после прежних", "list the new servers after the old ones"),
    ))
}

fn only_grows(deployed: &Plan, wanted: &Plan) -> bool {
    let deployed_peers = |server: &NodePlan| -> BTreeSet<&str> {
        servers(wanted, server).into_iter().filter(|name| deployed.node(name).is_some()).collect()
    };
    let keeps_its_store = |old: &NodePlan| {
        wanted.node(&old.name).is_some_and(|new| deployed_peers(new) == BTreeSet::from_iter(servers(deployed, old)))
    };
    all_servers(deployed).into_iter().all(keeps_its_store)
        && all_servers(wanted).into_iter().all(|server| !deployed_peers(server).is_empty())
}

/// Whether an etcd server's files differ only in what it reads at its very first start.
pub fn differs_only_in_first_members(old: &NodePlan, new: &NodePlan) -> bool {
    let rest = |node: &NodePlan| {
        let lines = node.files.iter().flat_map(|file| file.content.lines());
        Vec::from_iter(lines.filter(|line| !line.starts_with(MEMBERS_KEY)).map(str::to_owned))
    };
    matches!(new.service, Service::Etcd { .. }) && rest(old) == rest(new)
}

/// An etcd server that joins a running store.
pub struct JoiningServer {
    /// Its plan until it has data. With the lab's own plan, two such servers could found a second store.
    pub plan: NodePlan,
    /// The address at which the other servers reach it.
    pub peer_url: String,
}

impl JoiningServer {
    /// `members` are the servers of the store before it. `None` if a lab's own template lists no members.
    pub fn new(wanted: &NodePlan, members: &[&str]) -> Option<JoiningServer> {
        let mut peer_url = None;
        let mut present = |list: &str| {
            let entries = Vec::from_iter(list.trim().split(',').filter_map(|entry| entry.split_once('=')));
            peer_url = entries.iter().find(|(name, _)| *name == wanted.name).map(|(_, url)| (*url).to_owned());
            let kept = entries.iter().filter(|(name, _)| *name == wanted.name || members.contains(name));
            Vec::from_iter(kept.map(|(name, url)| format!("{name}={url}"))).join(",")
        };

        let mut plan = wanted.clone();
        for file in &mut plan.files {
            let lines = file.content.lines().filter(|line| !line.starts_with(&format!("{MEMBERS_KEY}-state:")));
            let lines = lines.map(|line| match line.strip_prefix(&format!("{MEMBERS_KEY}:")) {
                Some(list) => format!("{MEMBERS_KEY}: {}\n{MEMBERS_KEY}-state: existing\n", present(list)),
                None => format!("{line}\n"),
            });
            file.content = lines.collect();
        }
        if let Some(container) = &mut plan.container {
            let prefix = format!("{MEMBERS_VARIABLE}=");
            if let Some(variable) = container.environment.iter_mut().find(|variable| variable.starts_with(&prefix)) {
                *variable = format!("{prefix}{}", present(&variable[prefix.len()..]));
                container.environment.push(format!("{MEMBERS_VARIABLE}_STATE=existing"));
            }
        }
        Some(JoiningServer { plan, peer_url: peer_url? })
    }
}
