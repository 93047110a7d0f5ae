//! When a change of the dynamic configuration is active: each agent has read it, and PostgreSQL uses the new parameters.

use std::time::Duration;

use futures_util::future::join_all;
use labrun_agent::config::Shape;
use serde::Serialize;
use serde_json::{Map, Value};

use super::assignments::Assignments;
use crate::CliError;
use labrun_deploy::{DeployedNode, Deployment, Progress};
use labrun_lab::diagnostic::nearest;
use labrun_lab::{localized, text};
use labrun_observe::observer::QUESTION_LIMIT;
use labrun_observe::{Sql, SqlError, http};
use labrun_operation::wait::{Answer, until};
use labrun_topology::Credentials;

/// The time limit in addition to two of the agents' loops.
const SPARE: Duration = Duration::from_secs(10);

/// The effect of a change on a node.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct NodeEffect {
    /// The node.
    pub node: String,
    /// Whether it uses the settings.
    pub state: State,
    /// The parameters that take effect when its PostgreSQL restarts.
    pub restart_for: Vec<String>,
    /// Whether one of them becomes a lower number.
    #[serde(skip)]
    pub is_lowered: bool,
}

/// Whether a node uses the settings.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
#[serde(rename_all = "snake_case")]
pub enum State {
    /// It does, except for parameters that need a restart.
    Active,
    /// It is not running. It reads them when it starts.
    Down,
    /// It does not use them yet; the text says what is missing.
    NotYet(String),
}

/// A parameter of a running server.
struct Parameter {
    name: String,
    setting: String,
    shape: Shape,
    needs_restart: bool,
    /// The limits of a number.
    range: Option<(String, String)>,
    /// The possible values of an enumeration.
    words: Vec<String>,
}

impl Parameter {
    /// The accepted values, if `value` is not one of them.
    fn refuses(&self, value: &str) -> Option<String> {
        if self.shape.accepts(
            value,
            self.range.as_ref().map(|(least, most)| (least.as_str(), most.as_str())),
            &self.words,
        ) {
            return None;
        }
        Some(match (&self.range, self.words.as_slice()) {
            (Some((least, most)), _) => {
                let (least, most) = (self.shape.readable(least), self.shape.readable(most));
                localized!("допустимы числа от {least} до {most}", "it must be a number from {least} to {most}")
            }
            (None, []) => localized!("допустимы on и off", "it must be on or off"),
            (None, words) => localized!("допустимы: {}", "it must be one of {}", words.join(", ")),
        })
    }
}

/// Asks a running server whether it knows the parameters and accepts their values.
pub async fn check_parameters(
    node: &DeployedNode,
    credentials: &Credentials,
    new: &Assignments,
) -> Result<(), CliError> {
    let wanted: Vec<(String, Option<String>)> = new.parameters().collect();
    if wanted.is_empty() {
        return Ok(());
    }
    // If PostgreSQL is not running, it checks the values itself when it starts.
    let Ok(known) = parameters(node, credentials, &[]).await else { return Ok(()) };
    for (name, value) in wanted {
        let wrong = |why: String, advice: Option<String>| {
            Err(CliError::BadSetting { setting: format!("postgresql.parameters.{name}"), why, advice })
        };
        match (known.iter().find(|known| known.name.eq_ignore_ascii_case(&name)), value) {
            // A dot marks a parameter of an extension, which may not be loaded yet.
            (None, Some(_)) if !name.contains('.') => {
                // `nearest` compares only a part of such a long list.
                let alike = known.iter().map(|known| known.name.as_str());
                let near = nearest(&name, alike.filter(|known| known.len().abs_diff(name.len()) <= 2));
                let why = localized!("в PostgreSQL нет такого параметра", "PostgreSQL has no such parameter");
                return wrong(
                    why,
                    near.map(|near| localized!("возможно, вы имели в виду `{near}`", "did you mean `{near}`?")),
                );
            }
            (Some(known), Some(value)) => {
                if let Some(why) = known.refuses(&value) {
                    return wrong(
                        localized!("значение `{value}` не подходит: {why}", "`{value}` is not valid: {why}"),
                        None,
                    );
                }
            }
            _ => {}
        }
    }
    Ok(())
}

/// Waits until every running node uses the settings, and returns the state of all nodes.
pub async fn until_active(
    deployment: &Deployment,
    config: &Map<String, Value>,
    new: &Assignments,
    progress: &dyn Progress,
) -> Vec<NodeEffect> {
    let loop_wait = config.get("loop_wait").and_then(Value::as_u64).unwrap_or(10);
    let look = || join_all(deployment.main_members().map(|node| look(node, deployment.credentials(), config, new)));
    let done = until::<Vec<NodeEffect>, (), _, _, _>(
        SPARE + Duration::from_secs(loop_wait.saturating_mul(2).min(600)),
        |what, _| progress.waiting(what),
        || {
            let nodes = look();
            async {
                let nodes = nodes.await;
                let missing = nodes.iter().find_map(|node| match &node.state {
                    State::NotYet(why) => Some(text!("{}: {why}", node.node)),
                    State::Active | State::Down => None,
                });
                missing.map_or(Answer::Done(nodes), Answer::NotYet)
            }
        },
    );
    match done.await {
        Ok(nodes) => nodes,
        Err(_) => look().await,
    }
}

async fn look(
    node: &DeployedNode,
    credentials: &Credentials,
    config: &Map<String, Value>,
    new: &Assignments,
) -> NodeEffect {
    let effect = |state, restart_for| NodeEffect { node: node.name.clone(), state, restart_for, is_lowered: false };
    let answer = match node.side {
        Some(side) => http::get(side, "/config", QUESTION_LIMIT).await.ok(),
        None => None,
    };
    let Some(answer) = answer else { return effect(State::Down, Vec::new()) };
    if answer.json().as_ref().and_then(Value::as_object) != Some(config) {
        let why = localized!("агент ещё не прочитал настройки", "its agent has not read the settings yet");
        return effect(State::NotYet(why), Vec::new());
    }
    let wanted: Vec<(String, Option<String>)> = new.parameters().collect();
    if wanted.is_empty() {
        return effect(State::Active, Vec::new());
    }
    let names: Vec<&str> = wanted.iter().map(|(name, _)| name.as_str()).collect();
    let Ok(known) = parameters(node, credentials, &names).await else { return effect(State::Down, Vec::new()) };
    let (mut restart_for, mut missing, mut is_lowered) = (pending(node).await, None, false);
    restart_for.retain(|name| names.contains(&name.as_str()));
    for (name, value) in &wanted {
        let found = known.iter().find(|known| known.name.eq_ignore_ascii_case(name));
        let (Some(found), Some(value)) = (found, value) else { continue };
        if found.shape.is_same(&found.setting, value) {
            continue;
        }
        if !found.needs_restart {
            let now = found.shape.readable(&found.setting);
            missing = Some(localized!("{name} ещё {now}", "{name} is still {now}"));
            continue;
        }
        if !restart_for.contains(name) {
            restart_for.push(name.clone());
        }
        let number = |text: &str| text.parse::<i64>().ok();
        is_lowered |= number(value).zip(number(&found.setting)).is_some_and(|(new, old)| new < old);
    }
    NodeEffect { is_lowered, ..effect(missing.map_or(State::Active, State::NotYet), restart_for) }
}

/// The parameters for which the agent reports a pending restart.
async fn pending(node: &DeployedNode) -> Vec<String> {
    let Some(side) = node.side else { return Vec::new() };
    let status = http::get(side, "/patroni", QUESTION_LIMIT).await.ok().and_then(|answer| answer.json());
    let reason = status.as_ref().and_then(|status| status.get("pending_restart_reason")?.as_object());
    reason.into_iter().flat_map(Map::keys).map(|name| name.to_ascii_lowercase()).collect()
}

/// The parameters with these names, or all.
async fn parameters(
    node: &DeployedNode,
    credentials: &Credentials,
    names: &[&str],
) -> Result<Vec<Parameter>, SqlError> {
    let list: Vec<String> = names.iter().map(|name| format!("'{}'", name.replace('\'', "''"))).collect();
    let only = if list.is_empty() { String::new() } else { format!(" WHERE lower(name) IN ({})", list.join(", ")) };
    let session = Sql::connect(node.main, credentials, QUESTION_LIMIT).await?;
    let statement = format!(
        "SELECT name, setting, vartype, unit, context, min_val, max_val, array_to_string(enumvals, ' ') FROM pg_settings{only}"
    );
    let rows = session.run(&statement).await?.rows;
    let parameter = |row: Vec<Option<String>>| {
        let mut cells = row.into_iter();
        let mut next = || cells.next().flatten();
        let (name, setting) = (next().unwrap_or_default(), next().unwrap_or_default());
        let shape = Shape { vartype: next().unwrap_or_default(), unit: next() };
        let needs_restart = next().as_deref() == Some("postmaster");
        let range = next().zip(next());
        let words = next().unwrap_or_default().split_whitespace().map(str::to_owned).collect();
        Parameter { name, setting, shape, needs_restart, range, words }
    };
    Ok(rows.into_iter().map(parameter).collect())
}
