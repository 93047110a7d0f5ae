//! Tests every declared entry point: where its sessions arrive, and which servers HAProxy has for it.

mod judge;
#[cfg(test)]
mod tests;

use std::collections::BTreeSet;

use futures_util::future::join_all;
use serde_json::json;

use self::judge::{Design, Seen};
use super::{ActionResult, Attempt, CheckEnv, Reply, Trouble, target};
use crate::workload::identity::Identities;
use crate::workload::statement;
use crate::world::World;
use crate::{Observation, TypedResult};
use labrun_lab::design::routes::{Route, Routes};
use labrun_lab::model::EntryPointsStep;
use labrun_lab::results::{EntryPointsResult, TestedEntryPoint};
use labrun_lab::{Text, text};
use labrun_observe::observer::QUESTION_LIMIT;
use labrun_observe::{ServerView, table};
use labrun_record::{Source, texts};

pub(super) async fn run(env: &CheckEnv<'_>) -> Attempt {
    let nothing = || Trouble::NoValue(text!("нет точек входа для проверки", "there is no entry point to test"));
    let (topology, deployment) = (env.topology.ok_or_else(nothing)?, env.world.deployment());
    let (routes, faults) = (Routes::new(topology), env.faults.in_effect());
    let (tested, untested): (Vec<&Route>, Vec<&Route>) = routes.all().iter().partition(|route| {
        let is_hit = faults.iter().flat_map(|fault| &fault.spec().nodes).any(|node| routes.chain(route).contains(node));
        !is_hit && (deployment.node(&route.at).is_some() || deployment.entry_point(&route.at).is_ok())
    });
    if tested.is_empty() {
        return Err(nothing());
    }
    let view = target::view(None, env.world).await?;
    let identities = Identities::new(env.world.dial(), deployment.postgres_nodes().map(|it| it.name.clone()).collect());
    let all = join_all(tested.iter().map(|route| observe(route, &identities, env.world))).await;

    let command = super::evidence::query_on_each(tested.iter().map(|route| route.at.as_str()), EntryPointsStep::QUERY);
    let design = Design { topology, routes: &routes, view: &view };
    let (mut values, mut rows, mut failed, mut problems) = (Vec::new(), Vec::new(), Vec::new(), Vec::new());
    for (route, seen) in tested.into_iter().zip(all) {
        let (name, problem) = (&route.at, design.problem(route, &seen));
        let (reached, words) = (Vec::from_iter(seen.reached.unwrap_or_default()), problem.as_ref().map(Text::en));
        rows.push(vec![name.clone(), reached.join(", "), words.unwrap_or("as declared").to_owned()]);
        values.push(TestedEntryPoint { name: name.clone(), reached, problem: words.map(str::to_owned) });
        if let Some(problem) = problem {
            failed.push(name.clone());
            problems.push(text!("точка входа `{name}` {problem}", "the entry point `{name}` {problem}"));
        }
    }
    let untested = untested.iter().map(|route| route.at.clone()).collect();
    let observation = Observation {
        node: None,
        role: None,
        source: Source::Step { action: "entry_points".to_owned(), command: Some(command) },
        output: table::table(&["entry point", "reached", "result"], &rows).trim_end().to_owned(),
        value: json!(EntryPointsResult { tested: values, failed, untested }),
        typed: TypedResult::Other,
    };
    let unmet = problems.into_iter().reduce(|all, next| texts::and(all, "; ", &next)).map(Into::into);
    Ok(ActionResult { reply: Reply::Answer, answer: None, caveat: None, observation, unmet })
}

async fn observe(route: &Route, identities: &Identities, world: &dyn World) -> Seen {
    Seen { reached: reached(route, identities, world).await, servers: servers(route, world).await }
}

/// HAProxy uses its servers in turn, so it gets a session for each node.
async fn reached(route: &Route, identities: &Identities, world: &dyn World) -> Result<BTreeSet<String>, Text> {
    let sessions =
        if route.balancer.is_some() { world.deployment().postgres_nodes().count().max(route.next.len()) } else { 1 };
    let unknown = || text!("неизвестно, какой узел ответил", "it is unknown which node has answered");
    let mut nodes = BTreeSet::new();
    for _ in 0..sessions {
        let session = world.dial().open(&route.at, QUESTION_LIMIT).await.map_err(Text::of)?;
        let output = session.run(&statement::probe()).await.map_err(Text::of)?;
        let started = statement::probed(&output).ok_or_else(unknown)?.started;
        nodes.insert(identities.node(&route.at, started).await.ok_or_else(unknown)?);
    }
    Ok(nodes)
}

async fn servers(route: &Route, world: &dyn World) -> Result<Vec<ServerView>, Text> {
    let Some(point) = &route.balancer else { return Ok(Vec::new()) };
    let mut view = world.statistics(route.node()).await.map_err(Text::of)?;
    Ok(if point.is_main() { view.servers } else { view.ports.remove(&point.name).unwrap_or_default().servers })
}
