//! Resolves the target of a step. Roles are resolved when the step runs.

use serde_json::Value;

use crate::Trouble;
use crate::world::World;
use labrun_lab::clusters::{self, STANDBY_LEADER};
use labrun_lab::entry_points::{self, MAIN};
use labrun_lab::model::Text;
use labrun_lab::text;
use labrun_lab::{ROLES, pooler};
use labrun_observe::ClusterView;
use labrun_observe::plain::PRIMARY;
use labrun_topology::Service;

/// The target node of a step, with its state at that time.
#[derive(Debug, Clone, PartialEq)]
pub struct Target {
    /// The node.
    pub node: String,
    /// Its role (`leader`, `sync_standby`, `replica`, `down`); none for a node without roles.
    pub role: Option<String>,
    /// Its member name, for a PostgreSQL node.
    pub member: Option<String>,
    /// Its timeline.
    pub timeline: Option<u64>,
    /// The node that held the leader key.
    pub lease_holder: Option<String>,
}

/// The scope of a cluster of the deployment; by default that of the first one.
pub fn scope<'w>(cluster: Option<&str>, world: &'w dyn World) -> Result<&'w str, Trouble> {
    let deployment = world.deployment();
    match cluster {
        Some(cluster) => deployment.clusters().into_iter().find(|known| *known == cluster).ok_or_else(|| {
            let known = deployment.clusters().join(", ");
            Trouble::NotThere(text!(
                "в развёртывании нет кластера `{cluster}` (есть: {known})",
                "the deployment has no cluster `{cluster}` (its clusters: {known})"
            ))
        }),
        None => Ok(&deployment.plan.scope),
    }
}

/// The state of a cluster; by default that of the first one.
pub async fn view(cluster: Option<&str>, world: &dyn World) -> Result<ClusterView, Trouble> {
    let view = match cluster {
        Some(_) => world.cluster_of(scope(cluster, world)?).await,
        None => world.cluster().await,
    };
    view.access_trouble.clone().map_or(Ok(view), |why| Err(Trouble::Infra(why)))
}

/// The node with this role. A rejected login, perhaps only that of HAProxy's statistics, matters only if there is none.
fn with_role(role: &str, view: &ClusterView) -> Result<Target, Trouble> {
    let missing = |why| view.access_trouble.clone().map_or(Trouble::NotThere(why), Trouble::Infra);
    Ok(Target::in_cluster(node_of_role(role, view).map_err(missing)?, view))
}

/// The current node of `selector`, which is a role (`leader`, `leader@CLUSTER`) or the name of a node.
pub async fn resolve(selector: &str, world: &dyn World) -> Result<Target, Trouble> {
    let deployment = world.deployment();
    let services = world.service_roles();
    if services.defines(selector) {
        return Ok(Target {
            role: Some(selector.to_owned()),
            ..Target::without_role(services.holder(selector).await?)
        });
    }
    if let (role, Some(cluster)) = clusters::split(selector)
        && clusters::ROLES.contains(&role)
    {
        return with_role(role, &world.cluster_of(scope(Some(cluster), world)?).await);
    }
    let first = |node: Option<&labrun_deploy::DeployedNode>, what: &str| {
        let name = node.map(|node| node.name.clone());
        name.map(Target::without_role).ok_or_else(|| {
            Trouble::NotThere(text!("в развёртывании нет узла {what}", "the deployment has no {what} node"))
        })
    };
    match selector {
        _ if deployment.is_node_instead_of_role(selector) => {}
        "proxy" => return first(deployment.proxy(), "haproxy"),
        pooler::ROLE if deployment.node(pooler::ROLE).is_none() => return first(deployment.pooler(), "pgbouncer"),
        "dcs" | "dcs_leader" | "dcs_follower"
            if deployment.kind() == labrun_deploy::BackendKind::Attached && deployment.dcs_nodes().next().is_none() =>
        {
            return Err(Trouble::NoValue(labrun_lab::text!(
                "у labrun нет доступа к серверам хранилища",
                "labrun has no access to the store's servers"
            )));
        }
        "dcs" => return first(deployment.main_store().next(), deployment.dcs().word()),
        "dcs_leader" => return in_ensemble(&["leader", "standalone"], world).await,
        "dcs_follower" => return in_ensemble(&["follower"], world).await,
        role if clusters::ROLES.contains(&role) => return with_role(role, &world.cluster().await),
        _ => {}
    }
    match deployment.node(selector) {
        // A class's server has no other role to change to, and asking for it takes longer than a task.
        Some(_) if world.homework().is_some_and(|homework| homework.copy().is_some()) => {
            Ok(Target::without_role(selector.to_owned()))
        }
        Some(node) if matches!(node.service, Service::Postgres { .. }) => {
            let cluster = deployment.cluster_of(selector);
            Ok(Target::in_cluster(selector.to_owned(), &world.cluster_of(cluster).await))
        }
        Some(_) => Ok(Target { role: services.role_of(selector).await, ..Target::without_role(selector.to_owned()) }),
        // Only the nodes of Patroni keep the project's names, which a step cannot know.
        None if is_graded_copy(deployment) && (deployment.is_plain() || !deployment.has_postgres()) => {
            Err(Trouble::Absent(super::absent::reason(selector, &deployment.plan.project)))
        }
        None => {
            let known: Vec<&str> = deployment.nodes.iter().map(|node| node.name.as_str()).collect();
            if !deployment.has_postgres() {
                let known = known.join(", ");
                return Err(Trouble::NotThere(text!(
                    "нет узла `{selector}` (есть: {known})",
                    "there is no node `{selector}` (the nodes: {known})"
                )));
            }
            let others = deployment.roles_in_clusters();
            let roles: Vec<&str> = match others.is_empty() {
                true => ROLES.into_iter().filter(|role| *role != STANDBY_LEADER).collect(),
                false => ROLES.into_iter().chain(others.iter().map(String::as_str)).collect(),
            };
            let (known, roles) = (known.join(", "), roles.join(", "));
            Err(Trouble::NotThere(text!(
                "`{selector}` не роль и не узел (роли: {roles}; узлы: {known})",
                "`{selector}` is neither a role nor a node (roles: {roles}; nodes: {known})"
            )))
        }
    }
}

fn is_graded_copy(deployment: &labrun_deploy::Deployment) -> bool {
    matches!(&deployment.placement, labrun_deploy::Placement::Attached(attached) if attached.copy.is_some())
}

/// Resolves the template of a command's `to`, if it has one, and adds that node to the values for its words.
pub async fn address(to: Option<&str>, context: &mut Value, world: &dyn World) -> Result<Option<String>, Trouble> {
    let Some(to) = to else { return Ok(None) };
    let node = resolve(&labrun_lab::expr::render(to, context)?, world).await?.node;
    context["to"] = world.deployment().addressee(&node);
    Ok(Some(node))
}

/// The target of an SQL statement, which can be an entry point of HAProxy (`proxy:read`), and the name that
/// [`Dial`](crate::world::Dial) opens sessions with.
pub async fn resolve_session(selector: &str, world: &dyn World) -> Result<(Target, String), Trouble> {
    if entry_points::split(selector).is_none() {
        let target = resolve(selector, world).await?;
        let name = target.node.clone();
        return Ok((target, name));
    }
    let found = world.deployment().entry_point(selector).map_err(|error| Trouble::NotThere(Text::of(error)))?;
    let (node, name) = (found.0.name.clone(), entry_points::split(selector).map_or(MAIN, |(_, name)| name));
    let at = if name == MAIN { node.clone() } else { format!("{node}:{name}") };
    Ok((Target::without_role(node), at))
}

/// Explains that clients cannot write through an entry point of HAProxy, because its health check selects standbys.
pub fn accepts_no_writes(entry_point: &str, check: &str) -> Text {
    text!(
        "точка входа `{entry_point}` не принимает запись: её проверка `{check}` выбирает реплики",
        "the entry point `{entry_point}` accepts no writes, because its health check `{check}` selects standbys"
    )
}

/// The first server of the DCS that reports one of these roles.
async fn in_ensemble(roles: &[&str], world: &dyn World) -> Result<Target, Trouble> {
    for node in world.deployment().main_store() {
        let role = world.dcs_role(&node.name).await;
        if role.is_some_and(|role| roles.contains(&role.as_str())) {
            return Ok(Target::without_role(node.name.clone()));
        }
    }
    let (what, dcs) = (roles[0], world.deployment().dcs().name());
    Err(Trouble::NotThere(text!(
        "ни один сервер {dcs} не сообщает роль {what}",
        "no {dcs} server reports the role {what}"
    )))
}

/// The node with the role, according to both the DCS and the node, or why there is none.
pub fn node_of_role(role: &str, view: &ClusterView) -> Result<String, Text> {
    let trouble = || view.troubles.first().map(|trouble| text!(" ({trouble})")).unwrap_or_default();
    let unknown = || {
        text!(
            "неизвестно, у какого узла роль `{role}`: хранилище прочитать не удалось{}",
            "it is unknown which node has the role `{role}`, because the store could not be read{}",
            trouble()
        )
    };
    match role {
        "leader" if view.is_plain => view.leader.clone().ok_or_else(|| match view.primaries().join(", ") {
            none if none.is_empty() => {
                text!("ни один сервер не принимает записи{}", "no server is a primary{}", trouble())
            }
            several => text!(
                "лидера нет: записи принимают несколько серверов ({several})",
                "there is no leader, but several primaries ({several})"
            ),
        }),
        "sync_standby" if view.is_plain => view
            .sync_standbys
            .first()
            .cloned()
            .ok_or_else(|| text!("нет ни одной синхронной реплики{}", "no standby is synchronous{}", trouble())),
        "leader" if view.leader.is_none() && !view.dcs_seen => Err(unknown()),
        "sync_standby" if view.sync_standbys.is_empty() && !view.dcs_seen => Err(unknown()),
        "leader" => {
            let leader = view
                .leader
                .clone()
                .ok_or_else(|| text!("ключ лидера никем не занят{}", "no node holds the leader key{}", trouble()))?;
            match view.member(&leader) {
                Some(member) if member.primary => Ok(leader),
                Some(member) => Err(text!(
                    "{leader} держит ключ лидера, но не действует как primary: он {}",
                    "{leader} holds the leader key, but does not act as primary: it is {}",
                    member.state
                )),
                None => Err(text!(
                    "в ключе лидера указан {leader}, но такого узла в развёртывании нет",
                    "the leader key contains {leader}, which is not a node of this deployment"
                )),
            }
        }
        STANDBY_LEADER => {
            let leader = view.members.iter().find(|member| member.role == STANDBY_LEADER);
            leader.map(|member| member.node.clone()).ok_or_else(|| {
                text!(
                    "ни один узел не лидер резервного кластера{}",
                    "no node is the leader of a standby cluster{}",
                    trouble()
                )
            })
        }
        "sync_standby" => {
            let named = view.sync_standbys.first().cloned();
            named.ok_or_else(|| {
                text!("в ключе sync нет ни одной реплики{}", "the sync key lists no standby{}", trouble())
            })
        }
        _ => {
            let mut others = view
                .members
                .iter()
                .filter(|member| Some(&member.node) != view.leader.as_ref() && member.role != PRIMARY);
            let streaming = others.clone().filter(|it| it.state == "streaming").min_by_key(|it| it.is_delayed);
            let alive = streaming.or_else(|| others.find(|member| member.role != "down"));
            alive.map(|member| member.node.clone()).ok_or_else(|| no_replica(view, &trouble()))
        }
    }
}

/// Says that no node is a replica, and which nodes are down.
fn no_replica(view: &ClusterView, trouble: &Text) -> Text {
    let down = view.members.iter().filter(|member| member.role == "down").map(|member| member.node.as_str());
    let down: Vec<&str> = down.collect();
    let why = match down.as_slice() {
        [] => trouble.clone(),
        [one] => text!(": {one} не работает", ": {one} is down"),
        several => text!(": {} не работают", ": {} are down", several.join(", ")),
    };
    text!("сейчас нет ни одной реплики{why}", "no node is a replica at the moment{why}")
}

impl Target {
    /// A node without roles.
    pub fn without_role(node: String) -> Target {
        Target { node, role: None, member: None, timeline: None, lease_holder: None }
    }

    fn in_cluster(node: String, view: &ClusterView) -> Target {
        let member = view.member(&node);
        Target {
            role: member.map(|member| member.role.clone()),
            member: member.map(|member| member.member.clone()),
            timeline: member.and_then(|member| member.timeline),
            lease_holder: view.leader.clone().filter(|_| !view.is_plain),
            node,
        }
    }
}

/// The leader that accepts writes: that of the first cluster, unless another one was promoted in its place.
pub async fn writable(world: &dyn World) -> Result<Target, Trouble> {
    let first = resolve("leader", world).await;
    if first.is_err() {
        for cluster in world.deployment().clusters().into_iter().skip(1) {
            if let Ok(leader) = resolve(&format!("leader@{cluster}"), world).await {
                return Ok(leader);
            }
        }
    }
    first
}

#[cfg(test)]
mod tests {
    use super::*;
    use labrun_lab::model::Lang;
    use labrun_observe::MemberView;

    fn refused(role: &str, view: &ClusterView) -> String {
        node_of_role(role, view).unwrap_err().get(Lang::En).to_owned()
    }

    fn member(node: &str, role: &str, state: &str, primary: bool) -> MemberView {
        let member = format!("m-{node}");
        MemberView { node: node.into(), member, role: role.into(), state: state.into(), primary, ..Default::default() }
    }

    fn healthy() -> ClusterView {
        ClusterView {
            leader: Some("a".into()),
            sync_standbys: vec!["b".into()],
            members: vec![member("a", "leader", "running", true), member("b", "sync_standby", "streaming", false)],
            dcs_seen: true,
            ..ClusterView::default()
        }
    }

    #[test]
    fn roles_are_resolved_from_the_current_state() {
        let view = healthy();
        let nodes = ["leader", "sync_standby", "replica"].map(|role| node_of_role(role, &view).unwrap());
        assert_eq!(nodes, ["a", "b", "b"]);
    }

    #[test]
    fn a_node_that_only_holds_the_key_is_not_the_leader_yet() {
        let mut view = healthy();
        view.members[0].primary = false;
        view.members[0].state = "starting".into();
        assert!(refused("leader", &view).contains("does not act as primary"));
        view.leader = None;
        view.troubles.push("a cannot be reached".into());
        assert_eq!(refused("leader", &view), "no node holds the leader key (a cannot be reached)");
    }

    #[test]
    fn a_store_that_does_not_answer_is_not_called_empty() {
        let view = ClusterView::assemble(Err("zoo is away".into()), Vec::new(), None);
        for role in ["leader", "sync_standby"] {
            let unknown =
                format!("it is unknown which node has the role `{role}`, because the store could not be read");
            assert_eq!(refused(role, &view), format!("{unknown} (zoo is away)"));
        }
    }

    #[test]
    fn the_leader_of_a_standby_cluster_has_its_own_role() {
        let mut view = healthy();
        assert_eq!(refused(STANDBY_LEADER, &view), "no node is the leader of a standby cluster");
        (view.members[0].role, view.members[0].primary) = (STANDBY_LEADER.into(), false);
        view.members[0].state = "streaming".into();
        assert_eq!(node_of_role(STANDBY_LEADER, &view).as_deref(), Ok("a"));
        assert!(refused("leader", &view).contains("does not act as primary"));
        assert_eq!(node_of_role("replica", &view).as_deref(), Ok("b"));
    }

    #[test]
    fn two_primaries_without_agents_are_neither_leader_nor_replica() {
        let members = ["a", "b"].map(|node| member(node, PRIMARY, "running", true)).to_vec();
        let view = ClusterView { is_plain: true, members, ..ClusterView::default() };
        assert_eq!(refused("leader", &view), "there is no leader, but several primaries (a, b)");
        assert_eq!(refused("replica", &view), "no node is a replica at the moment");
        assert_eq!(refused("sync_standby", &view), "no standby is synchronous");
    }

    #[test]
    fn a_stopped_node_is_no_replica() {
        let mut view = healthy();
        view.members[1] = member("b", "down", "unreachable", false);
        view.sync_standbys.clear();
        assert_eq!(refused("replica", &view), "no node is a replica at the moment: b is down");
        assert_eq!(refused("sync_standby", &view), "the sync key lists no standby");
    }

    #[test]
    fn a_rejected_login_does_not_hide_a_known_role() {
        let mut rejected = ClusterView { access_trouble: Some("HTTP 401".into()), ..healthy() };
        assert!(with_role("leader", &rejected).is_ok_and(|target| target.node == "a"));
        rejected.leader = None;
        assert!(matches!(with_role("leader", &rejected), Err(Trouble::Infra(_))));
    }
}
