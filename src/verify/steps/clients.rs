//! Lists the clients of each PostgreSQL node, and finds those that have not followed the leader.

use std::time::Duration;

use futures_util::future::join_all;
use serde::Deserialize;
use serde_json::json;
use tokio::time::Instant;

use super::{ActionResult, Attempt, Reply, StepEnv, Trouble};
use crate::Observation;
use crate::world::World;
use labrun_lab::model::ClientsStep;
use labrun_lab::results::clients::{ACTION, Clients, Sessions};
use labrun_lab::{expr, text};
use labrun_observe::observer::QUESTION_LIMIT;
use labrun_observe::table;
use labrun_record::Source;

/// How long clients get to return to the leader.
const RETURN_LIMIT: Duration = Duration::from_secs(10);
const LOOK_EVERY: Duration = Duration::from_secs(1);

pub(super) async fn run(step: &ClientsStep, env: &StepEnv<'_>) -> Attempt {
    let before = Option::<Vec<Sessions>>::deserialize(expr::eval_all(&step.before, &env.context())?).map_err(|_| {
        Trouble::NoValue(text!(
            "в `before` нужен результат `sessions` более раннего шага `clients`",
            "`before` must be the `sessions` of an earlier step `clients`"
        ))
    })?;

    let began = Instant::now();
    let clients = loop {
        let mut clients = read(env.world).await;
        clients.compare_with(before.as_deref().unwrap_or_default());
        if clients.findings().is_empty() || began.elapsed() >= RETURN_LIMIT {
            break clients;
        }
        tokio::time::sleep(LOOK_EVERY).await;
    };
    let observation = observation(&clients, env.world);
    Ok(ActionResult { reply: Reply::Answer, answer: None, caveat: None, observation, unmet: None })
}

/// The sessions on the nodes of the first cluster.
pub(super) async fn read(world: &dyn World) -> Clients {
    let nodes = members(world);
    let answers = join_all(nodes.iter().map(|node| sessions_on(node, world))).await;

    let mut clients = Clients::default();
    for (node, answer) in nodes.into_iter().zip(answers) {
        match answer {
            Some(sessions) => clients.sessions.extend(sessions),
            None => clients.unread.push(node.to_owned()),
        }
    }
    clients
}

fn members(world: &dyn World) -> Vec<&str> {
    let deployment = world.deployment();
    deployment.members_of(&deployment.plan.scope).map(|node| node.name.as_str()).collect()
}

async fn sessions_on(node: &str, world: &dyn World) -> Option<Vec<Sessions>> {
    let session = world.dial().open(node, QUESTION_LIMIT).await.ok()?;
    let output = session.run(ClientsStep::QUERY).await.ok()?;

    let mut all = Vec::new();
    for row in output.rows {
        let [user, database, application, count, in_recovery] = <[Option<String>; 5]>::try_from(row).ok()?;
        all.push(Sessions {
            node: node.to_owned(),
            on_standby: in_recovery? == "t",
            user: user?,
            database: database?,
            application: application.unwrap_or_default(),
            count: count?.parse().ok()?,
        });
    }
    Some(all)
}

pub(super) fn observation(clients: &Clients, world: &dyn World) -> Observation {
    let mut rows = Vec::new();
    for Sessions { node, on_standby, user, database, application, count } in &clients.sessions {
        let role = if *on_standby { "standby" } else { "primary" };
        rows.push([node, role, user, database, application, &count.to_string()].map(str::to_owned).to_vec());
    }
    let mut output = table::table(&["node", "role", "user", "database", "application", "sessions"], &rows);
    output.extend(clients.unread.iter().map(|node| format!("{node}: no answer\n")));

    let command = super::evidence::query_on_each(members(world).into_iter(), ClientsStep::QUERY);
    let source = Source::Step { action: ACTION.to_owned(), command: Some(command) };
    Observation { node: None, role: None, source, output: output.trim_end().to_owned(), value: json!(clients) }
}
