//! The results of steps in the runs of released versions can be read as today's structs.

use std::path::{Path, PathBuf};

use labrun::lab::results::{self, survival::Survival};
use labrun::record::{Fact, Source};
use serde::Serialize;
use serde::de::DeserializeOwned;
use serde_json::Value;

use super::stored::{VERSIONS, lost, unpack};
use crate::support::Sandbox;

/// Why the fact is not a `T`, or the values that a `T` does not keep.
fn problems_as<T: DeserializeOwned + Serialize>(fact: &Fact) -> Vec<String> {
    let mut stored = fact.value.clone();
    // The runner adds them to every result.
    for (name, _) in results::TIMES {
        stored[name] = Value::Null;
    }
    match T::deserialize(&fact.value) {
        Ok(result) => lost(&fact.scope, &stored, &serde_json::to_value(result).unwrap()),
        Err(error) => vec![format!("{}: {error}", fact.scope)],
    }
}

/// The problems with each struct that a fact of this source can have.
fn attempts(fact: &Fact) -> Vec<Vec<String>> {
    let only = |problems| vec![problems];
    match &fact.source {
        Source::Sql { .. } => vec![
            problems_as::<results::SqlResult>(fact),
            problems_as::<results::SqlFileResult>(fact),
            problems_as::<results::BlockedResult>(fact),
        ],
        Source::Workload { .. } => vec![
            problems_as::<results::StartedSql>(fact),
            problems_as::<results::StartedRequests>(fact),
            problems_as::<results::StartedCommands>(fact),
            problems_as::<results::StoppedWorkload>(fact),
        ],
        Source::Http { .. } => only(problems_as::<results::HttpResult>(fact)),
        Source::Dcs { .. } | Source::Deletion { .. } => only(problems_as::<results::DcsResult>(fact)),
        Source::Edit { .. } => only(problems_as::<results::EditResult>(fact)),
        Source::Haproxy { .. } => only(problems_as::<results::HaproxyResult>(fact)),
        Source::Cluster => only(problems_as::<results::ClusterResult>(fact)),
        Source::Exec { .. } => only(problems_as::<results::ExecResult>(fact)),
        Source::Logs { .. } => only(problems_as::<results::LogsResult>(fact)),
        Source::Fault { .. } => only(problems_as::<results::FaultResult>(fact)),
        Source::Operation { .. } => only(problems_as::<results::OperateResult>(fact)),
        Source::Step { action, .. } => match action.as_str() {
            "container" => only(problems_as::<results::ContainerResult>(fact)),
            "entry_points" => only(problems_as::<results::EntryPointsResult>(fact)),
            "setting" => only(problems_as::<results::SettingResult>(fact)),
            "survival" => only(problems_as::<Survival>(fact)),
            other => only(vec![format!("this test does not know the step `{other}`")]),
        },
        // An experiment is not a step of a check.
        Source::Tried { .. } => only(Vec::new()),
    }
}

fn runs_in(folder: &Path) -> Vec<PathBuf> {
    if folder.join("run.json").is_file() {
        return vec![folder.to_owned()];
    }
    let entries = folder.read_dir().unwrap().map(Result::unwrap);
    entries.filter(|entry| entry.file_type().unwrap().is_dir()).flat_map(|entry| runs_in(&entry.path())).collect()
}

#[test]
fn each_stored_result_is_read_with_all_its_fields() {
    let mut problems = Vec::new();
    for version in VERSIONS {
        let sandbox = Sandbox::new();
        let runs = runs_in(&unpack(version, sandbox.dir()));
        let facts = Vec::from_iter(runs.iter().flat_map(|folder| labrun::report::read_run(folder).unwrap().facts));
        assert!(facts.len() > 10, "{version}");
        for fact in facts {
            let fewest = attempts(&fact).into_iter().min_by_key(Vec::len).unwrap();
            problems.extend(fewest.into_iter().map(|problem| format!("{version}: {problem}")));
        }
    }
    assert_eq!(problems.join("\n"), "");
}
