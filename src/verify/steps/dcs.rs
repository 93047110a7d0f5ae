//! Reads a key of the DCS below the cluster's path, and deletes it on request.

use serde_json::json;

use super::http::{admitted, url};
use super::{ActionResult, Attempt, CheckEnv, Reply, Trouble, bounded, cluster, target};
use crate::{Observation, TypedResult};
use labrun_lab::locale::english;
use labrun_lab::model::DcsStep;
use labrun_lab::results::DcsResult;
use labrun_lab::{Text, expr, text};
use labrun_observe::dcs::is_shown_by_rest;
use labrun_observe::observer::QUESTION_LIMIT;
use labrun_observe::{DcsKey, ObserveError};
use labrun_record::Source;

/// The longest text that a fact shows, in characters.
const MAX_OUTPUT: usize = 20_000;

pub(super) async fn run(step: &DcsStep, env: &CheckEnv<'_>) -> Attempt {
    let key = expr::render(&step.get, &env.context())?;
    let deployment = env.world.deployment();
    if deployment.dcs_reader_of(&deployment.plan.scope, QUESTION_LIMIT).is_over_rest() {
        return over_rest(step, &key, env).await;
    }
    let mut target = target::resolve("dcs", env.world).await?;
    let of = cluster::of(step.of.as_deref(), env)?;
    let scope = target::scope(of.as_deref(), env.world)?;
    let path = format!("{}/{}", env.world.deployment().dcs_base_of(scope), key.trim_matches('/'));
    let path = path.trim_end_matches('/').to_owned();
    let mut answer = env.world.dcs(scope, &key).await;
    if step.delete && answer.is_ok() {
        answer = env.world.delete_key(scope, &key).await.and(answer);
    }
    admitted(&answer)?;
    let servers = deployment.store_of(scope);
    let tls = servers.iter().any(|node| labrun_observe::uses_tls(node.main));
    if let Some(server) = servers.first() {
        target.node.clone_from(&server.name);
    }
    let source = match deployment.node(&target.node).filter(|_| deployment.uses_etcd_v2()) {
        // The `etcdctl` of a report would not find the key.
        Some(server) => Source::Http {
            method: if step.delete { "DELETE" } else { "GET" }.to_owned(),
            url: labrun_observe::http::url(server.main, &format!("/v2/keys{path}")),
            curl: Vec::new(),
        },
        None if step.delete => Source::Deletion { path, tls },
        None => Source::Dcs { path, tls },
    };
    let mut result = result(&answer);
    if let Some(server) = &step.server {
        let server = target::resolve(&expr::render(server, &env.context())?, env.world).await?;
        result.role = env.world.dcs_role(&server.node).await;
    }
    Ok(ActionResult {
        reply: if answer.is_ok() { Reply::Answer } else { Reply::Silence },
        answer: None,
        caveat: None,
        unmet: answer.as_ref().err().map(|error| Text::of(error).into()),
        observation: Observation {
            output: bounded(&output(&answer), MAX_OUTPUT),
            value: json!(result),
            typed: TypedResult::Dcs(Box::new(result)),
            node: Some(target.node),
            role: None,
            source,
        },
    })
}

/// The same for an attached cluster whose store is not known.
async fn over_rest(step: &DcsStep, key: &str, env: &CheckEnv<'_>) -> Attempt {
    if step.delete || step.server.is_some() || !is_shown_by_rest(key) {
        return Err(Trouble::NoValue(text!(
            "для этого шага с ключом `{key}` нужен доступ к хранилищу, а его серверы не указаны",
            "this step with the key `{key}` needs access to the store, but its servers are not named"
        )));
    }
    let of = cluster::of(step.of.as_deref(), env)?;
    let scope = target::scope(of.as_deref(), env.world)?;
    let answer = env.world.dcs(scope, key).await;
    admitted(&answer)?;
    let path = if key.trim_matches('/') == "config" { "/config" } else { "/cluster" };
    let mut result = result(&answer);
    // The REST API does not show leases, and 0 would say that the key has none.
    if result.exists {
        result.owner = None;
    }
    // Each member gives this answer.
    let member = env.world.deployment().members_of(scope).next().map(|node| node.name.as_str());
    let url = url(member.unwrap_or_default(), path, env);
    Ok(ActionResult {
        reply: if answer.is_ok() { Reply::Answer } else { Reply::Silence },
        answer: None,
        caveat: None,
        unmet: answer.as_ref().err().map(|error| Text::of(error).into()),
        observation: Observation {
            output: bounded(&output(&answer), MAX_OUTPUT),
            value: json!(result),
            typed: TypedResult::Dcs(Box::new(result)),
            node: None,
            role: None,
            source: Source::Http { method: "GET".to_owned(), url, curl: Vec::new() },
        },
    })
}

type Answer = Result<(Option<DcsKey>, Vec<String>), ObserveError>;

fn output(answer: &Answer) -> String {
    match answer {
        Ok((None, _)) => "(no such key)".to_owned(),
        Ok((Some(key), children)) if key.data.is_empty() => children.join("\n"),
        Ok((Some(key), _)) => key.data.clone(),
        Err(error) => english(error),
    }
}

fn result(answer: &Answer) -> DcsResult {
    match answer {
        Ok((key, children)) => DcsResult {
            exists: key.is_some(),
            value: key.as_ref().map(DcsKey::value).unwrap_or_default(),
            owner: Some(key.as_ref().map_or(0, |key| key.owner)),
            children: children.clone(),
            ..DcsResult::default()
        },
        Err(error) => DcsResult { owner: Some(0), error: Some(english(error)), ..DcsResult::default() },
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_json_key_is_parsed() {
        let key = |data: &str| Some(DcsKey { data: data.into(), owner: 7 });
        let leader = result(&Ok((key("postgresql0"), vec![])));
        assert_eq!((leader.value, leader.owner), (json!("postgresql0"), Some(7)));
        let sync = result(&Ok((key("{\"sync_standby\":\"postgresql1\"}"), vec![])));
        assert_eq!(sync.value["sync_standby"], "postgresql1");
        let missing = Ok((None, vec![]));
        assert_eq!((result(&missing).exists, output(&missing)), (false, "(no such key)".to_owned()));
    }
}
