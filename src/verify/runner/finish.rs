//! Calculates the result of the whole run: verdict, points, facts, timeline, outages, and the versions of the programs.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use super::ActiveRun;
use super::params::known_values;
use crate::outages::{self, Sources};
use crate::world::World;
use labrun_lab::pooler::CONSOLE;
use labrun_lab::{Lab, expr};
use labrun_observe::dcs::server;
use labrun_record::Run;
use labrun_topology::Service;

/// The time limit for querying a version.
const LIMIT: Duration = Duration::from_secs(2);

/// Fills in everything that follows from the parts and the observations so far.
pub(super) fn complete(active_run: &ActiveRun<'_>, run: &mut Run) {
    run.took_ms = active_run.recorder.now_ms();
    run.conclude();
    let of_checks = run.parts.iter().flat_map(|part| &part.checks).map(|check| check.points);
    let graded = run.answers.iter().filter(|answer| answer.is_automatic());
    let points = of_checks.chain(graded.map(|answer| answer.points));
    run.points = points.fold((0, 0), |sum, points| (sum.0 + points.0, sum.1 + points.1));
    run.facts = active_run.recorder.facts();
    run.timeline = active_run.recorder.roles();
    let sources = Sources {
        world: active_run.world,
        recorder: &active_run.recorder,
        faults: &active_run.faults,
        samples: active_run.watch.as_ref().map(|(_, samples)| samples),
    };
    let with_evidence = active_run.workloads.judged().into_iter().filter(|judged| judged.fact.is_some());
    run.outages = with_evidence.flat_map(|judged| outages::measured(&sources, &judged)).collect();
    active_run.recorder.secrets().mask_run(run);
}

/// The secrets that are known before the first step, so that a run that ends early does not store them either.
pub(super) fn written_secrets(lab: &Lab) -> Vec<String> {
    let mut secrets = Vec::new();
    for check in lab.parts.iter().flat_map(|part| &part.checks) {
        let context = known_values(lab, check);
        let fill = |text: &str| expr::render(text, &context).unwrap_or_else(|_| text.to_owned());
        let steps = check.check.steps.iter().chain(&check.check.finally);
        secrets.extend(steps.flat_map(|step| step.action.secrets(&fill)));
    }
    secrets
}

/// The versions that the programs report. Programs that do not answer are left out.
pub async fn versions(world: &dyn World) -> BTreeMap<String, String> {
    let mut reported = BTreeSet::new();
    for node in &world.deployment().nodes {
        let found = match node.service {
            Service::Postgres { .. } => {
                let agent = agent_version(world, &node.name).await;
                reported.extend(agent);
                postgres_version(world, &node.name).await.map(|version| ("postgres", version))
            }
            Service::Haproxy { .. } => haproxy_version(world, &node.name).await.map(|version| ("haproxy", version)),
            Service::Pgbouncer { .. } => {
                pgbouncer_version(world, &node.name).await.map(|version| ("pgbouncer", version))
            }
            Service::Zookeeper { .. } | Service::Etcd { .. } => {
                let state = server::state(world.deployment().dcs(), node.main, LIMIT).await.ok();
                state.and_then(|state| state.version).map(|version| (node.service.kind(), version))
            }
            Service::Dns { .. } | Service::Generic { .. } => None,
        };
        reported.extend(found.map(|(name, version)| (name.to_owned(), version)));
    }
    let mut versions = BTreeMap::<String, String>::new();
    for (name, version) in reported {
        // Nodes can run different versions of a program.
        versions.entry(name).and_modify(|known| *known = format!("{known}, {version}")).or_insert(version);
    }
    versions
}

async fn postgres_version(world: &dyn World, node: &str) -> Option<String> {
    let session = world.dial().open(node, LIMIT).await.ok()?;
    let output = session.run("SHOW server_version").await.ok()?;
    let version = output.rows.first()?.first()?.clone()?;
    Some(version.split_whitespace().next()?.to_owned())
}

/// From the console: `PgBouncer 1.18.0`.
async fn pgbouncer_version(world: &dyn World, node: &str) -> Option<String> {
    let session = world.dial().open(&format!("{node}:{CONSOLE}"), LIMIT).await.ok()?;
    let output = session.run("SHOW VERSION").await.ok()?;
    let version = output.rows.first()?.first()?.clone()?;
    Some(version.split_whitespace().last()?.to_owned())
}

/// The version of Patroni's protocol that the agent reports.
async fn agent_version(world: &dyn World, node: &str) -> Option<(String, String)> {
    let status = world.http(node, "/patroni").await.ok()?.json()?;
    let about = status.get("patroni")?;
    let version = about.get("version")?.as_str()?.to_owned();
    Some(("patroni protocol".to_owned(), version))
}

/// From the statistics page: `HAProxy version 2.6.12-1+deb12u2, released 2025/04/22`.
async fn haproxy_version(world: &dyn World, node: &str) -> Option<String> {
    let page = world.http(node, "/").await.ok()?.body;
    let (_, after) = page.split_once("HAProxy version ")?;
    let version = after.split([',', ' ', '<']).next()?;
    Some(version.to_owned()).filter(|version| !version.is_empty())
}
