//! Lists the clients of each PostgreSQL node, and finds those that have not followed the leader.

use std::time::Duration;

use futures_util::future::join_all;
use serde::Deserialize;
use serde_json::json;
use tokio::time::Instant;

use super::standby_writes::StandbyWatch;
use super::{ActionResult, Attempt, CheckEnv, Reply, Trouble, Unmet};
use crate::world::World;
use crate::{Observation, TypedResult};
use labrun_lab::model::ClientsStep;
use labrun_lab::results::clients::{ACTION, Clients, Sessions};
use labrun_lab::{expr, text};
use labrun_observe::observer::QUESTION_LIMIT;
use labrun_observe::table;
use labrun_record::clients::assess;
use labrun_record::{Source, Verdict};

/// How long clients get to return to the leader.
const RETURN_LIMIT: Duration = Duration::from_secs(10);
/// How long the standbys are watched even if all clients are back. A client that connects for each write has no lasting session.
const SHORTEST_WATCH: Duration = Duration::from_secs(3);
const LOOK_EVERY: Duration = Duration::from_secs(1);

pub(super) async fn run(step: &ClientsStep, env: &CheckEnv<'_>) -> Attempt {
    let before = Option::<Vec<Sessions>>::deserialize(expr::eval_all(&step.before, &env.context())?).map_err(|_| {
        Trouble::NoValue(text!(
            "в `before` нужен результат `sessions` более раннего шага `clients`",
            "`before` must be the `sessions` of an earlier step `clients`"
        ))
    })?;

    let mut clients = match before {
        Some(before) => follow(&before, env.world).await,
        None => read(env.world).await,
    };
    clients.is_tolerated = step.tolerate;

    let assessment = assess(&clients, env.world.deployment().is_drill());
    let is_undefined = assessment.verdict() == Verdict::Inconclusive;
    let unmet = assessment.reason().map(|reason| Unmet { is_undefined, ..reason.into() });
    let observation = observation(&clients, env.world);
    Ok(ActionResult { reply: Reply::Answer, answer: None, caveat: None, observation, unmet })
}

/// The clients after a fault, and what the standbys refuse.
async fn follow(before: &[Sessions], world: &dyn World) -> Clients {
    let clients = watch(before, SHORTEST_WATCH, world).await;
    let has_errors = !clients.refusing.is_empty() || !clients.doubtful.is_empty();
    if !has_errors || !clients.on_standby.is_empty() {
        return clients;
    }

    // Nobody has stayed on a standby. A sound client gets one error there and then moves, so only further errors count.
    watch(before, RETURN_LIMIT, world).await
}

/// Watches until all clients are back, for at least the time `least`.
async fn watch(before: &[Sessions], least: Duration, world: &dyn World) -> Clients {
    let mut standbys = StandbyWatch::begin(&members(world), world).await;
    let began = Instant::now();
    loop {
        let mut clients = read(world).await;
        clients.compare_with(before);
        standbys.look(&clients.on_standby, world).await;

        let limit = if clients.findings().is_empty() { least } else { RETURN_LIMIT };
        if began.elapsed() >= limit {
            standbys.end(&mut clients, before, world).await;
            return clients;
        }
        tokio::time::sleep(LOOK_EVERY).await;
    }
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
    output.extend(clients.refusing.iter().map(|standby| format!("{}\n", standby.text().en())));

    let command = super::evidence::query_on_each(members(world).into_iter(), ClientsStep::QUERY);
    let source = Source::Step { action: ACTION.to_owned(), command: Some(command) };
    Observation {
        node: None,
        role: None,
        source,
        output: output.trim_end().to_owned(),
        value: json!(clients),
        typed: TypedResult::Other,
    }
}
