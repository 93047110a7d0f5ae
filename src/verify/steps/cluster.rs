//! Queries the state of the whole cluster.

use serde_json::json;

use super::{ActionResult, Attempt, CheckEnv, Reply, Trouble, haproxy, target};
use crate::world::World;
use crate::{Observation, TypedResult};
use labrun_lab::expr;
use labrun_lab::model::{ClusterStep, Text};
use labrun_lab::results::{ClusterResult, ClusterState};
use labrun_observe::ClusterView;
use labrun_observe::table;
use labrun_record::Source;

pub(super) async fn run(step: &ClusterStep, env: &CheckEnv<'_>) -> Attempt {
    let view = target::view(of(step.of.as_deref(), env)?.as_deref(), env.world).await?;
    Ok(ActionResult {
        reply: Reply::Answer,
        answer: None,
        caveat: None,
        observation: observation(&view, env.world).await,
        unmet: None,
    })
}

/// The cluster that a step names; none for the first one.
pub(super) fn of(written: Option<&str>, env: &CheckEnv<'_>) -> Result<Option<String>, Trouble> {
    let name = written.map(|name| expr::render(name, &env.context())).transpose()?;
    Ok(name.filter(|name| !name.is_empty()))
}

/// Without PostgreSQL there are no members, so the text has the states of the nodes.
pub(super) async fn observation(view: &ClusterView, world: &dyn World) -> Observation {
    let output = if world.deployment().has_postgres() { print(view) } else { print_nodes(world).await };
    let result = result(view);
    Observation {
        node: None,
        role: None,
        source: Source::Cluster,
        output,
        value: json!(result),
        typed: TypedResult::Cluster(Box::new(result)),
    }
}

async fn print_nodes(world: &dyn World) -> String {
    let mut rows = Vec::new();
    for node in &world.deployment().nodes {
        let state = world.status(&node.name).await.map_or("unknown", |status| status.word());
        rows.push([&node.name, node.service.title(), state].map(str::to_owned).to_vec());
    }
    table::table(&["node", "program", "state"], &rows).trim_end().to_owned()
}

/// The state as values for expressions. If there is no answer from the proxy, it has no servers that are up.
fn result(view: &ClusterView) -> ClusterResult {
    let proxy = view.proxy.as_ref().map(|proxy| haproxy::state(proxy, Clone::clone)).unwrap_or_default();
    let delayed = view.members.iter().filter(|member| member.is_behind_on_purpose());
    let cluster = ClusterState {
        leader: view.leader.clone(),
        sync_standbys: view.sync_standbys.clone(),
        replicas: view.replicas.clone(),
        possible_leaders: view.possible_leaders().into_iter().map(str::to_owned).collect(),
        delayed: delayed.map(|member| member.node.clone()).collect(),
        timeline: view.timeline,
        synchronous: view.synchronous,
        members: view.members.clone(),
        disagreements: in_english(&view.disagreements),
        proxy: proxy.clone(),
        troubles: in_english(&view.troubles),
        proxy_troubles: in_english(&view.proxy_troubles),
        dcs_seen: view.dcs_seen,
    };
    ClusterResult { cluster, proxy }
}

fn in_english(texts: &[Text]) -> Vec<String> {
    texts.iter().map(|text| text.en().to_owned()).collect()
}

fn print(view: &ClusterView) -> String {
    let header = ["node", "member", "role", "state", "TL", "sync", "lag"];
    let number = |value: Option<u64>| value.map(|value| value.to_string()).unwrap_or_default();
    let rows: Vec<Vec<String>> = view
        .members
        .iter()
        .map(|member| {
            let sync = member.sync_state.clone().unwrap_or_default();
            let (node, name) = (member.node.clone(), member.member.clone());
            vec![
                node,
                name,
                member.role.clone(),
                member.state.clone(),
                number(member.timeline),
                sync,
                number(member.lag),
            ]
        })
        .collect();
    let mut text = table::table(&header, &rows);
    if let Some(proxy) = &view.proxy {
        text.push('\n');
        text.push_str(&haproxy::print(proxy));
        text.push('\n');
    }
    for (what, lines) in [("disagreement", &view.disagreements), ("error", &view.troubles)] {
        for line in lines {
            text.push_str(&format!("{what}: {}\n", line.en()));
        }
    }
    text.trim_end().to_owned()
}

#[cfg(test)]
mod tests {
    use super::*;
    use labrun_observe::MemberView;

    fn view() -> ClusterView {
        let member = |node: &str, role: &str, state: &str| MemberView {
            node: node.into(),
            member: format!("m-{node}"),
            role: role.into(),
            state: state.into(),
            timeline: Some(1),
            ..MemberView::default()
        };
        ClusterView {
            leader: Some("a".into()),
            timeline: Some(1),
            members: vec![member("a", "leader", "running"), member("b", "down", "unreachable")],
            troubles: vec!["b: http://127.0.0.2:8008/patroni cannot be reached".into()],
            ..ClusterView::default()
        }
    }

    #[test]
    fn a_proxy_that_does_not_answer_has_no_server_up() {
        let context = json!(result(&view()));
        assert_eq!(expr::value("proxy.up == [] and cluster.proxy.up == []", &context), Ok(json!(true)));
        assert_eq!(expr::value("cluster.leader", &context), Ok(json!("a")));
    }

    #[test]
    fn the_troubles_of_the_proxy_are_texts_like_all_troubles() {
        let troubles = vec![Text::new("нет связи", "no connection")];
        let context = json!(result(&ClusterView { troubles: troubles.clone(), proxy_troubles: troubles, ..view() }));
        assert_eq!(context["cluster"]["proxy_troubles"], json!(["no connection"]));
        assert_eq!(expr::value("cluster.troubles == cluster.proxy_troubles", &context), Ok(json!(true)));
    }

    #[test]
    fn the_cluster_is_shown_as_a_table_with_errors() {
        insta::assert_snapshot!(print(&view()), @r"
         node | member |  role  |    state    | TL | sync | lag
        ------+--------+--------+-------------+----+------+-----
         a    | m-a    | leader | running     |  1 |      |
         b    | m-b    | down   | unreachable |  1 |      |
        error: b: http://127.0.0.2:8008/patroni cannot be reached
        ");
    }
}
