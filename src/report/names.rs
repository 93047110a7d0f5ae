//! The names by which a report calls the programs of a run and the sources of its facts.

use std::collections::BTreeSet;

use super::words::Words;
use labrun_lab::kinds::KINDS;
use labrun_lab::model::AgentKind;
use labrun_record::{Run, Source};
use labrun_topology::Service;

/// The agents that labrun has started. It does not know those of an attached cluster: both answer in the same way.
pub(super) fn agents(run: &Run) -> BTreeSet<&'static str> {
    let started = run.nodes.iter().filter(|_| run.backend != "attached");
    let agents = started.filter_map(|node| match node.service {
        Service::Postgres { agent: AgentKind::Labrun, .. } => Some("labrun-agent"),
        Service::Postgres { agent: AgentKind::Patroni, .. } => Some("Patroni"),
        _ => None,
    });
    agents.collect()
}

/// The programs with their versions, by the names that people know.
pub(super) fn programs(run: &Run) -> Vec<String> {
    let name = |key: &str| match key {
        "patroni protocol" if agents(run) == BTreeSet::from(["Patroni"]) => Some("Patroni"),
        "patroni protocol" => Some("Patroni API"),
        kind => KINDS.iter().find(|known| known.name == kind).map(|kind| kind.title),
    };
    run.versions.iter().map(|(key, version)| format!("{} {version}", name(key).unwrap_or(key))).collect()
}

pub(super) fn source_word<'s>(source: &'s Source, run: &Run, words: &'s Words) -> &'s str {
    match source {
        Source::Sql { .. } => "SQL",
        Source::Http { .. } => "HTTP",
        // Without access to the store, its keys are derived from the REST API.
        Source::Dcs { .. } if run.nodes.iter().all(|node| node.service.dcs().is_none()) => "REST",
        Source::Dcs { .. } | Source::Deletion { .. } => run.dcs_name(),
        Source::Edit { .. } => words.label("source_edit"),
        Source::Haproxy { .. } => "HAProxy",
        Source::Cluster if run.has_postgres() => words.label("source_cluster"),
        Source::Cluster => words.label("source_status"),
        Source::Exec { .. } => words.label("source_exec"),
        Source::Logs { .. } => words.label("source_log"),
        Source::Fault { .. } => words.label("source_fault"),
        Source::Operation { .. } => "REST",
        Source::Tried { .. } => words.label("source_experiment"),
        Source::Step { action, .. } => action,
        Source::Workload { .. } => words.label("source_workload"),
    }
}

/// The language of a file, for the highlighting of its code block.
pub(super) fn language(path: &str) -> &'static str {
    match path.rsplit('/').next().unwrap_or(path) {
        name if name.contains("Dockerfile") => "dockerfile",
        name if name.ends_with(".yml") || name.ends_with(".yaml") => "yaml",
        name if name.ends_with(".cfg") && path.contains("proxy") => "haproxy",
        name if name.ends_with(".sh") => "bash",
        name if name.ends_with(".sql") => "sql",
        name if name.ends_with(".json") => "json",
        _ => "text",
    }
}
