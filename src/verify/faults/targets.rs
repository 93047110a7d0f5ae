//! The nodes that the targets of a fault mean now.

use crate::Trouble;
use crate::attempt::target::{self, Target};
use crate::world::World;
use labrun_lab::model::{FaultKind, FaultStep};
use labrun_lab::places::{self, GroupKind};
use labrun_lab::{Text, text};

/// Each node once. In a list, a host or a zone, the leader comes first, because outages are explained by the first node.
pub async fn resolve(on: &str, kind: FaultKind, world: &dyn World) -> Result<Vec<Target>, Trouble> {
    let (selectors, mut all) = (FaultStep::each_target(on), Vec::<Target>::new());
    for selector in &selectors {
        for target in one(selector, kind, world).await? {
            if all.iter().all(|known| known.node != target.node) {
                all.push(target);
            }
        }
    }
    let is_group = selectors.len() > 1 || places::split(on).is_some();
    if is_group
        && kind.hits()
        && let Ok(leader) = target::resolve("leader", world).await
        && let Some(place) = all.iter().position(|known| known.node == leader.node)
    {
        all.remove(place);
        all.insert(0, leader);
    }
    Ok(all)
}

/// `dcs` is all servers of the DCS, `all` is every node, and `all@CLUSTER` every PostgreSQL node of a cluster.
async fn one(selector: &str, kind: FaultKind, world: &dyn World) -> Result<Vec<Target>, Trouble> {
    let deployment = world.deployment();
    let names = if let Some((group, name)) = places::split(selector) {
        let mut nodes = of_group(group, name, world).await?;
        nodes.retain(|node| !kind.is_of_postgres() || deployment.postgres_nodes().any(|it| it.name == *node));
        nodes
    } else if let Some(members) = deployment.whole_cluster(selector) {
        members.map_err(|error| Trouble::NotThere(Text::of(error)))?
    } else if selector == "dcs" && !deployment.is_node_instead_of_role(selector) {
        deployment.dcs_nodes().map(|node| node.name.clone()).collect()
    } else if selector == "all" {
        deployment.nodes.iter().map(|node| node.name.clone()).collect()
    } else {
        return Ok(vec![target::resolve(selector, world).await?]);
    };
    Ok(names.into_iter().map(Target::without_role).collect())
}

/// The nodes of the host or zone with this name, or of the one that has this node or role.
pub async fn of_group(kind: GroupKind, name: &str, world: &dyn World) -> Result<Vec<String>, Trouble> {
    let groups = world.deployment().plan.groups();
    if let Some(group) = places::find(&groups, kind, name) {
        return Ok(group.nodes.clone());
    }
    let node = target::resolve(name, world).await?.node;
    let group = groups.into_iter().find(|group| group.kind == kind && group.has(&node));
    group
        .map(|group| group.nodes)
        .ok_or_else(|| Trouble::NoValue(text!("у узла {node} нет зоны", "{node} has no zone")))
}
