//! Runs the commands that a student would type, so that the report can show their real output.
//!
//! They only repeat what a step has just done or seen, and change nothing. If a program is missing, fails or is slow, the report
//! shows labrun's own observation instead.

use std::sync::LazyLock;
use std::time::Duration;

use regex::Regex;

use crate::world::World;
use crate::{Observation, TypedResult};
use labrun_compose::project::Project;
use labrun_deploy::{DeployedNode, NodeControl, NodeLocation, NodeStatus, Placement, ProgramEnd};
use labrun_engine::Address;
use labrun_lab::library::Library;
use labrun_lab::results::{ClusterState, MemberView, SqlResult};
use labrun_record::{Source, SqlClient, Transcript};

const LIMIT: Duration = Duration::from_secs(5);
/// The step has just got an answer to the same statement, so psql does not hang. But on a busy disk, a commit takes seconds.
const PSQL_LIMIT: Duration = Duration::from_secs(20);
/// How long the keys of members can be behind their state: Patroni's usual `loop_wait`, and a little more.
const KEY_DELAY: Duration = Duration::from_secs(12);
const PAUSE: Duration = Duration::from_millis(300);
/// The longest output, in bytes.
const MAX_OUTPUT: usize = 8_000;
/// What may precede a parenthesis in a query that is sent again. Any other function could change something.
const HARMLESS: [&str; 12] = [
    "and",
    "coalesce",
    "count",
    "extract",
    "host",
    "in",
    "inet_server_addr",
    "inet_server_port",
    "max",
    "or",
    "pg_is_in_recovery",
    "pg_postmaster_start_time",
];
/// The SQLSTATE with which a standby refuses a write.
const READ_ONLY: &str = "25006";

static CALL: LazyLock<Option<Regex>> = LazyLock::new(|| Regex::new(r#"([\w"]+)\s*\("#).ok());

static UPSERT: LazyLock<Option<Regex>> = LazyLock::new(|| {
    let insert = r"^INSERT INTO labrun_\w+ VALUES \([0-9]+, (.*)\)";
    Regex::new(&format!(r"{insert} ON CONFLICT \(id\) DO UPDATE SET name = excluded\.name RETURNING [\w, ]+$")).ok()
});

/// Whether the text about a check shows this step.
pub fn is_shown(library: &Library, check: &str, step: &str) -> bool {
    let Ok(Some(text)) = library.file(&format!("templates/report/checks/{check}.en.md.j2")) else { return true };
    let names = |line: &str| line.contains("terminal(") && line.contains(&format!("\"{step}\""));
    text.text.lines().any(|line| line.contains("terminals(") || names(line))
}

/// The transcript for a step that has passed. `has_faults` tells whether a node is stopped.
pub async fn of(seen: &Observation, has_faults: bool, world: &dyn World) -> Option<Transcript> {
    let deployment = world.deployment();
    let Placement::Attached(placement) = &deployment.placement else { return members(seen, world).await };
    // The real psql never gets a student's file.
    if matches!(seen.typed, TypedResult::SqlFile(_)) {
        return None;
    }
    let (NodeControl::Engine(engine), project) = (&placement.control, Project::read(&deployment.plan.project)) else {
        return None;
    };
    project.compose.as_ref().filter(|_| !deployment.is_drill())?;
    let node = seen.node.as_deref().and_then(|node| deployment.node(node));
    if let Source::Fault { fault, .. } = &seen.source {
        let is_single = matches!(&seen.typed, TypedResult::Fault(fault) if fault.nodes.len() == 1);
        // These two can be repeated.
        return docker(engine, fault, node.filter(|_| is_single && ["stop", "start"].contains(&fault.as_str()))?).await;
    }
    let client = running_member(node.or(leader(seen, world)), world).await?;
    let (argv, expected) = match &seen.source {
        Source::Cluster if cluster(seen)?.dcs_seen => {
            let service = project.services.iter().find(|service| service.name == service_of(&client.name, world))?;
            (patronictl(&service.command), "Member")
        }
        Source::Sql { statement, via, client: login } if *login == SqlClient::default() && !via.contains(':') => {
            let SqlResult { sqlstate, error, .. } = seen.typed.sql_answer()?;
            let is_refused = sqlstate.as_deref() == Some(READ_ONLY) && !has_faults && !statement.contains(';');
            let is_query = error.is_none() && (is_harmless(statement) || is_repeatable_write(statement));
            if !is_refused && !is_query {
                return None;
            }
            (psql(statement, node?, world)?, if is_refused { "read-only transaction" } else { " row" })
        }
        Source::Http { method, url, curl }
            if method == "GET" && curl.is_empty() && node?.service.member().is_some() =>
        {
            (words(&["curl", "-si", &inner_url(url, node?, world)?]), "HTTP/")
        }
        _ => return None,
    };
    let (verb, limit) = if argv[0] == "psql" { ("exec -e PGPASSWORD", PSQL_LIMIT) } else { ("exec", LIMIT) };
    let end = world.exec(&client.name, &argv, Box::pin(tokio::time::sleep(limit))).await.ok()?;
    let ProgramEnd::Exited(ran) = end else { return None };
    let output = ran.stdout + &ran.stderr;
    let transcript = transcript(verb, client, argv, output);
    transcript.filter(|it| it.output.contains(expected) && it.output.len() <= MAX_OUTPUT)
}

/// `patronictl list`, as soon as it shows the roles that the step has seen.
pub async fn current_members(seen: &Observation, world: &dyn World) -> Option<Transcript> {
    let begun = tokio::time::Instant::now();
    while begun.elapsed() < KEY_DELAY {
        let list = of(seen, true, world).await?;
        if has_same_roles(&list.output, cluster(seen)?) {
            return Some(list);
        }
        tokio::time::sleep(PAUSE).await;
    }
    None
}

fn cluster(seen: &Observation) -> Option<&ClusterState> {
    let TypedResult::Cluster(result) = &seen.typed else { return None };
    Some(&result.cluster)
}

fn has_same_roles(list: &str, cluster: &ClusterState) -> bool {
    let is_listed = |member: &MemberView| {
        let role = match member.role.as_str() {
            "leader" => "Leader",
            "sync_standby" if member.sync_state.as_deref() == Some("quorum") => "Quorum Standby",
            "sync_standby" => "Sync Standby",
            "replica" if member.state == "streaming" => "Replica",
            _ => return true,
        };
        list.lines().map(|row| Vec::from_iter(row.split('|').map(str::trim))).any(|cells| {
            let runs = cells.contains(&"running") || cells.contains(&"streaming");
            cells.get(1).copied() == Some(&member.member) && cells.contains(&role) && runs
        })
    };
    cluster.members.iter().all(is_listed)
}

/// Other nodes may be cut off from the store.
fn leader<'w>(seen: &Observation, world: &'w dyn World) -> Option<&'w DeployedNode> {
    world.deployment().node(cluster(seen)?.leader.as_deref()?)
}

/// `patronictl list` on a node of labrun's own deployment.
async fn members(seen: &Observation, world: &dyn World) -> Option<Transcript> {
    if seen.source != Source::Cluster || !cluster(seen)?.dcs_seen {
        return None;
    }
    let (node, argv) = (running_member(leader(seen, world), world).await?.name.clone(), words(&["patronictl", "list"]));
    let end = world.exec(&node, &argv, Box::pin(tokio::time::sleep(LIMIT))).await.ok()?;
    let ProgramEnd::Exited(ran) = end else { return None };
    let is_list = ran.code == Some(0) && ran.stdout.contains("| Member") && ran.stdout.len() <= MAX_OUTPUT;
    is_list.then(|| Transcript { verb: "exec".to_owned(), container: node.clone(), node, argv, output: ran.stdout })
}

async fn docker(engine: &Address, verb: &str, node: &DeployedNode) -> Option<Transcript> {
    let mut transcript = transcript(verb, node, Vec::new(), String::new())?;
    let mut command = tokio::process::Command::new("docker");
    command.args([verb, "--", &transcript.container]).env("DOCKER_HOST", engine.to_string());
    let ran = command.stdin(std::process::Stdio::null()).kill_on_drop(true).output();
    let ran = tokio::time::timeout(LIMIT, ran).await.ok()?.ok().filter(|ran| ran.status.success())?;
    transcript.output = String::from_utf8(ran.stdout).ok()?;
    Some(transcript)
}

fn transcript(verb: &str, node: &DeployedNode, argv: Vec<String>, output: String) -> Option<Transcript> {
    let NodeLocation::Container(container) = &node.location else { return None };
    Some(Transcript { verb: verb.to_owned(), node: node.name.clone(), container: container.clone(), argv, output })
}

/// A PostgreSQL node that runs, if possible this one.
async fn running_member<'w>(preferred: Option<&'w DeployedNode>, world: &'w dyn World) -> Option<&'w DeployedNode> {
    let members = preferred.into_iter().chain(&world.deployment().nodes);
    for node in Vec::from_iter(members.filter(|node| node.service.member().is_some())) {
        if matches!(world.status(&node.name).await, Ok(NodeStatus::Running { .. })) {
            return Some(node);
        }
    }
    None
}

/// The name of a node in the project's network.
fn service_of<'w>(node: &'w str, world: &'w dyn World) -> &'w str {
    let plan = world.deployment().plan.nodes.iter().find(|plan| plan.name == node);
    plan.and_then(|plan| plan.compose_service.as_deref()).unwrap_or(node)
}

/// If a script starts Patroni, patronictl may find the settings in the environment.
fn patronictl(command: &[String]) -> Vec<String> {
    match command {
        [program, file] if program.rsplit('/').next() == Some("patroni") => {
            words(&[&format!("{program}ctl"), "-c", file, "list"])
        }
        _ => words(&["patronictl", "list"]),
    }
}

fn psql(statement: &str, server: &DeployedNode, world: &dyn World) -> Option<Vec<String>> {
    let (user, port) = (&world.deployment().credentials().superuser, server.service.port("sql")?.to_string());
    let mut argv = words(&["psql", "-h", service_of(&server.name, world), "-U", user]);
    for (option, value, default) in [("-p", port.as_str(), "5432"), ("-d", "postgres", user.as_str())] {
        if value != default {
            argv.extend(words(&[option, value]));
        }
    }
    Some([argv, words(&["-c", statement])].concat())
}

/// A URL of a node's REST API, without TLS or a login, as it is inside the project's network.
fn inner_url(url: &str, node: &DeployedNode, world: &dyn World) -> Option<String> {
    let (server, path) = url.strip_prefix("http://")?.split_once('/')?;
    let port = node.service.ports().1.filter(|_| server.parse().ok() == node.side)?;
    Some(format!("http://{}:{port}/{path}", service_of(&node.name, world)))
}

fn is_harmless(statement: &str) -> bool {
    let (Some(call), text) = (CALL.as_ref(), statement.to_lowercase()) else { return false };
    let has_effect = |word: &str| ["into", "update", "share"].contains(&word);
    text.starts_with("select ")
        && !text.contains([';', '\\'])
        && !text.contains("/*")
        && !text.contains("--")
        && !text.split_whitespace().any(has_effect)
        && call.captures_iter(&text).all(|found| HARMLESS.contains(&&found[1]))
}

/// Whether the statement only writes the same row of one of labrun's own tables again.
fn is_repeatable_write(statement: &str) -> bool {
    let found = UPSERT.as_ref().and_then(|upsert| upsert.captures(statement));
    found.is_some_and(|found| is_harmless(&format!("SELECT {}", &found[1])))
}

fn words(words: &[&str]) -> Vec<String> {
    words.iter().map(|word| (*word).to_owned()).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_queries_without_effects_are_sent_again() {
        assert!(is_harmless("SELECT count(*), pg_is_in_recovery() FROM t WHERE a IN (1)"));
        for other in [
            "SELECT pg_promote ()",
            "SELECT \"pg_promote\"()",
            "SELECT pg_promote/**/()",
            "SELECT 1; DROP TABLE t",
            "SELECT 1 INTO t",
            "INSERT INTO t VALUES (1)",
        ] {
            assert!(!is_harmless(other), "{other}");
        }
    }

    #[test]
    fn only_a_write_that_changes_nothing_is_sent_again() {
        let insert = "INSERT INTO labrun_rows VALUES (2, host(inet_server_addr()))";
        let upsert = format!("{insert} ON CONFLICT (id) DO UPDATE SET name = excluded.name RETURNING id");
        assert!(is_repeatable_write(&upsert));
        for other in [insert, &upsert.replace("labrun_rows", "orders"), &upsert.replace("host", "nextval")] {
            assert!(!is_repeatable_write(other), "{other}");
        }
    }

    #[test]
    fn a_list_is_current_if_it_has_the_observed_roles() {
        let cluster = serde_json::json!({"members": [
            {"member": "a", "role": "down"}, {"member": "b", "role": "leader"}, {"member": "c", "role": "sync_standby"},
        ]});
        let cluster = serde_json::from_value(cluster).unwrap();
        let list = |c: &str| format!("| Member | Host |\n| b | b | Leader | running | 2 |\n| c | c | {c} | 2 |\n");
        let found = ["Sync Standby | streaming", "Replica | streaming", "Sync Standby | stopped"];
        assert_eq!(found.map(|c| has_same_roles(&list(c), &cluster)), [true, false, false]);
    }

    #[test]
    fn only_steps_that_the_report_shows_are_repeated() {
        let library = labrun_lab::library::find("ha-postgres").unwrap().library;
        let shown = [("failover", "new-leader"), ("failover", "acks-before"), ("mine", "any")];
        assert_eq!(shown.map(|(check, step)| is_shown(&library, check, step)), [true, false, true]);
    }
}
