//! Reads HAProxy's statistics.

use serde_json::json;

use super::{ActionResult, Attempt, CheckEnv, Reply, target};
use crate::{Observation, TypedResult};
use labrun_lab::Text;
use labrun_lab::expr;
use labrun_lab::locale::english;
use labrun_lab::model::HaproxyStep;
use labrun_lab::results::{CheckedServer, HaproxyResult, Pool, ProxyState};
use labrun_observe::table;
use labrun_observe::{ObserveError, ProxyView, ServerView};
use labrun_record::Source;

pub(super) async fn run(step: &HaproxyStep, env: &CheckEnv<'_>) -> Attempt {
    let selector = expr::render(&step.on, &env.context())?;
    let target = target::resolve(&selector, env.world).await?;
    let answer = env.world.statistics(&target.node).await;
    super::http::admitted(&answer)?;
    Ok(ActionResult {
        reply: if answer.is_ok() { Reply::Answer } else { Reply::Silence },
        answer: None,
        caveat: None,
        unmet: answer.as_ref().err().map(|error| Text::of(error).into()),
        observation: observation(&target.node, answer, env),
    })
}

pub(crate) fn observation(node: &str, answer: Result<ProxyView, ObserveError>, env: &CheckEnv<'_>) -> Observation {
    let deployment = env.world.deployment();
    let path = deployment.statistics_page().csv();
    let url = super::http::url(node, &path, env);
    let output = answer.as_ref().map_or_else(english, print);
    let view = answer.unwrap_or_default();
    let result = result(&view, |name| deployment.node(name).is_some());
    Observation {
        node: Some(node.to_owned()),
        role: None,
        source: Source::Haproxy { url },
        output,
        value: json!(result),
        typed: TypedResult::Haproxy(Box::new(result)),
    }
}

/// The statistics as values for expressions; `is_node` returns whether a server's name is that of a node.
fn result(view: &ProxyView, is_node: impl Fn(&str) -> bool) -> HaproxyResult {
    state(view, |server| CheckedServer {
        server: server.clone(),
        node: is_node(&server.name).then(|| server.name.clone()),
        settled: server.is_settled(),
    })
}

/// The servers of all entry points, each in the form that `convert` gives it.
pub(super) fn state<S: Default>(view: &ProxyView, convert: impl Fn(&ServerView) -> S) -> ProxyState<S> {
    let pool = |servers: &[ServerView], up: &[String], down: &[String]| Pool {
        servers: servers.iter().map(&convert).collect(),
        up: up.to_vec(),
        down: down.to_vec(),
    };
    let ports = view.ports.iter().map(|(name, port)| (name.clone(), pool(&port.servers, &port.up, &port.down)));
    ProxyState { main: pool(&view.servers, &view.up, &view.down), ports: ports.collect() }
}

/// The servers as a table.
pub(crate) fn print(view: &ProxyView) -> String {
    let header = ["section", "server", "status", "check", "code", "sessions"];
    let rows: Vec<Vec<String>> = view
        .servers
        .iter()
        .chain(view.ports.values().flat_map(|port| &port.servers))
        .map(|server| {
            let code = server.check_code.map(|code| code.to_string()).unwrap_or_default();
            let (section, name) = (server.section.clone(), server.name.clone());
            let sessions = server.sessions.to_string();
            vec![section, name, server.status.clone(), server.check_status.clone(), code, sessions]
        })
        .collect();
    table::table(&header, &rows).trim_end().to_owned()
}

#[cfg(test)]
mod tests {
    use super::*;
    use labrun_observe::ServerView;

    #[test]
    fn servers_are_converted_to_text_and_values() {
        let server = |name: &str, status: &str, code| ServerView {
            name: name.into(),
            section: "postgres".into(),
            status: status.into(),
            check_status: if code == 200 { "L7OK".into() } else { "L7STS".into() },
            check_code: Some(code),
            sessions: 2,
            is_backup: false,
        };
        let view = ProxyView {
            servers: vec![server("pg-master", "UP", 200), server("pg-slave", "DOWN", 503)],
            up: vec!["pg-master".into()],
            down: vec!["pg-slave".into()],
            ..ProxyView::default()
        };
        let value = json!(result(&view, |name| name == "pg-master"));
        assert_eq!(value["up"], json!(["pg-master"]));
        assert_eq!((&value["servers"][0]["node"], &value["servers"][1]["node"]), (&json!("pg-master"), &json!(null)));
        insta::assert_snapshot!(print(&view), @r"
         section  |  server   | status | check | code | sessions
        ----------+-----------+--------+-------+------+----------
         postgres | pg-master | UP     | L7OK  |  200 |        2
         postgres | pg-slave  | DOWN   | L7STS |  503 |        2
        ");
    }
}
