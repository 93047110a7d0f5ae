//! Collects information after a check that did not pass. Everything is recorded as facts below the check's name.

use std::collections::BTreeMap;
use std::time::Duration;

use super::ActiveRun;
use crate::Cancel;
use crate::attempt::limit::Limit;
use crate::scope::Scope;
use crate::steps;
use crate::steps::CheckEnv;
use crate::steps::sessions::KeptSessions;
use labrun_deploy::{BackendKind, Concern, DeployedNode, locate};
use labrun_diagnosis::{Diagnosis, Origin, SourceFile, Sources, plain};
use labrun_lab::model::{ClusterStep, DcsStep, HaproxyStep, LogsStep, SqlStep, Step, StepAction, Text};
use labrun_lab::pooler::CONSOLE;
use labrun_lab::text;
use labrun_record::{Fact, StepResult, Verdict};
use labrun_topology::Service;

/// How many of a log's last lines are recorded.
const TAIL: usize = 40;
/// How much of a step's output a diagnosis has.
const OUTPUT_LINES: usize = 8;
const OUTPUT_WIDTH: usize = 1_000;
/// The time limit of each query.
const LIMIT: Duration = Duration::from_secs(5);
/// The name of the fact with the state of the cluster.
const CLUSTER: &str = "cluster";
/// The keys that describe the roles.
const KEYS: [&str; 4] = ["leader", "sync", "status", "history"];

/// The name of the fact with the state of the first cluster or, without PostgreSQL, of the nodes.
pub(super) fn state_name(run: &ActiveRun<'_>) -> &'static str {
    if run.world.deployment().has_postgres() { CLUSTER } else { "nodes" }
}

/// Collects information about why the check `name` did not pass: the state of the cluster, the DCS keys,
/// `pg_stat_replication` of every node that answers, HAProxy's statistics, and the end of every node's log.
pub(super) async fn collect(run: &ActiveRun<'_>, name: &str) {
    let nodes = &run.world.deployment().nodes;
    let clusters = run.world.deployment().clusters();
    let mut questions = vec![(state_name(run).to_owned(), StepAction::Cluster(ClusterStep::default()))];
    for cluster in clusters.into_iter().skip(1) {
        let step = ClusterStep { of: Some(cluster.to_owned()), list: false };
        questions.push((format!("{CLUSTER}-{cluster}"), StepAction::Cluster(step)));
    }
    if run.world.deployment().plan.roles.is_some() {
        questions.push(("roles".to_owned(), StepAction::Roles(Default::default())));
    }
    for key in KEYS.into_iter().filter(|_| run.world.deployment().dcs_nodes().next().is_some()) {
        questions.push((
            format!("dcs-{key}"),
            StepAction::Dcs(DcsStep { get: key.to_owned(), delete: false, of: None, server: None }),
        ));
    }
    for node in nodes {
        questions.extend(of_node(node));
    }
    let scope = Scope::default();
    for (id, action) in questions {
        let scope_name = format!("{name}/collect/{id}");
        let env = CheckEnv {
            world: run.world,
            recorder: &run.recorder,
            workloads: &run.workloads,
            faults: &run.faults,
            scope_name: &scope_name,
            scope: &scope,
            log_marks: &BTreeMap::new(),
            sessions: &KeptSessions::default(),
            file_runs: &run.file_runs,
            library: None,
            samples: None,
            topology: None,
        };
        let began_ms = run.recorder.now_ms();
        // Queries that fail are ignored, because the check already has its verdict.
        if let Ok(seen) = steps::attempt(&question(action), &env, &Limit::new(LIMIT, &Cancel::never())).await {
            run.recorder.observed(&scope_name, began_ms, seen.observation);
        }
    }
}

/// The nodes with a fault that is in effect.
pub(super) fn faulted(run: &ActiveRun<'_>) -> Vec<String> {
    run.faults.in_effect().iter().flat_map(|fault| fault.spec().nodes.clone()).collect()
}

/// What the nodes show about a failure, with the lines of the files that the user has written. `fact` is what the failed
/// step has seen.
pub(super) async fn diagnose(
    run: &ActiveRun<'_>,
    failed: Option<&StepResult>,
    fact: Option<&Fact>,
    uses_proxy: bool,
) -> Option<Diagnosis> {
    let (deployment, lab) = (run.world.deployment(), run.lab.get());
    // The logs of a real cluster have the errors of its users.
    if deployment.is_drill() {
        return None;
    }
    // The reason has the lines of the project, and no log can explain them.
    if failed.and_then(|step| step.outcome).is_some_and(labrun_record::StepOutcome::is_in_files) {
        return None;
    }
    let (node, follows_fault) = (fact.and_then(|fact| fact.node.clone()), !run.faults.injected().is_empty());
    let concern = Concern { node, uses_proxy, follows_fault, faulted: faulted(run) };
    let (mut found, step) = (run.world.diagnose(&concern).await, failed.and_then(|step| step.definition.as_ref()));
    if deployment.kind() != BackendKind::Attached {
        let file = SourceFile { path: lab.source.rsplit('/').next().unwrap_or_default(), text: &lab.source_text };
        found.as_mut()?.locate(&Sources { files: vec![file], ..Sources::default() });
        return found;
    }
    if !follows_fault
        && found.as_ref().is_none_or(|found| found.ending.is_none())
        && let Some(second_primary) = super::second_primary::diagnosis(run).await
    {
        return Some(second_primary);
    }
    let shows_output = failed.is_some_and(|step| step.verdict == Verdict::Fail && step.action != "wait");
    let fact = fact.filter(|_| shows_output && found.as_ref().is_none_or(|found| found.origin == Origin::Unknown));
    let no_error = text!("в журналах узлов причина не найдена", "no cause was found in the logs of the nodes");
    let mut found = found.or_else(|| fact.map(|_| Diagnosis::new(no_error, Origin::Unknown)))?;
    let lines = fact.iter().flat_map(|fact| fact.output.lines()).filter(|line| !line.trim().is_empty());
    // A request without a response has only labrun's own words, which are the reason already.
    let lines = lines.filter(|_| fact.is_some_and(|fact| fact.value.get("status") != Some(&serde_json::Value::Null)));
    found.output = excerpt(&Vec::from_iter(lines));
    let node = found.node.as_ref().or(concern.node.as_ref()).and_then(|name| deployment.planned(name));
    if let Some(node) = node.filter(|node| fact.is_some() && !node.service.named_ports().is_empty()) {
        found.listening = run.world.listening(&node.name).await;
    }
    let service = node.map(|node| node.compose_service.as_deref().unwrap_or(&node.name));
    locate(&mut found, &deployment.plan.project, &[], service, step);
    found.hide_lines(|path| deployment.plan.ignored_files.iter().any(|ignored| ignored == path));
    Some(found)
}

/// The start of an output, which says what it is, and its end, where programs give their reason.
fn excerpt(lines: &[&str]) -> Vec<String> {
    let shown = |line: &&str| plain(&steps::bounded(line, OUTPUT_WIDTH));
    if lines.len() <= OUTPUT_LINES {
        return lines.iter().map(shown).collect();
    }
    let (start, end) = (&lines[..2], &lines[lines.len() - (OUTPUT_LINES - 3)..]);
    start.iter().chain(&["…"]).chain(end).map(shown).collect()
}

fn of_node(node: &DeployedNode) -> Vec<(String, StepAction)> {
    let name = &node.name;
    let mut questions = Vec::new();
    match node.service {
        Service::Postgres { .. } => {
            let sql = SqlStep {
                on: name.clone(),
                run: Some(
                    "SELECT application_name, client_addr, state, sync_state, sent_lsn, replay_lsn \
                      FROM pg_stat_replication"
                        .to_owned(),
                ),
                ..SqlStep::default()
            };
            questions.push((format!("replication-{name}"), StepAction::Sql(sql)));
        }
        Service::Haproxy { .. } => {
            questions.push((format!("statistics-{name}"), StepAction::Haproxy(HaproxyStep { on: name.clone() })));
        }
        Service::Pgbouncer { .. } => {
            for (id, run) in [("pools", "SHOW POOLS"), ("servers", "SHOW SERVERS")] {
                let on = format!("{name}:{CONSOLE}");
                let sql = SqlStep { on, run: Some(run.to_owned()), ..SqlStep::default() };
                questions.push((format!("{id}-{name}"), StepAction::Sql(sql)));
            }
        }
        _ => {}
    }
    let logs = LogsStep { on: name.clone(), matches: None, from_start: true, last: Some(TAIL) };
    questions.push((format!("log-{name}"), StepAction::Logs(logs)));
    questions
}

fn question(action: StepAction) -> Step {
    Step {
        repeat: None,
        id: None,
        title: Text::default(),
        when: None,
        action,
        within: None,
        during: None,
        stable_for: None,
        never: Vec::new(),
        credit: None,
        capture: Default::default(),
        require: Vec::new(),
        expect: Vec::new(),
        hint: None,
        proves: None,
    }
}

#[cfg(test)]
mod tests {
    #[test]
    fn a_long_output_keeps_its_end_and_shows_the_cut() {
        let lines = Vec::from_iter("a b c d e f g h i reason".split(' '));
        assert_eq!(super::excerpt(&lines).join(" "), "a b … f g h i reason");
        assert_eq!(super::excerpt(&lines[2..]), lines[2..]);
    }
}
