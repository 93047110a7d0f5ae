//! The ids that workloads of commands have used in the deployment's recent runs.

use std::fs::{self, File};
use std::io::BufReader;
use std::path::Path;
use std::time::Duration;

use labrun_record::history::{Kind, stored};

/// Linux repeats an unanswered TCP segment for about 15 minutes, so a write of an older run can no longer arrive.
const LATEST_ARRIVAL: Duration = Duration::from_secs(20 * 60);

/// The highest id of the newest run in `runs` that had such a workload, or 0. Each run goes on from the one before it.
pub(super) fn last_id(runs: &Path) -> u64 {
    let entries = fs::read_dir(runs).into_iter().flatten().flatten();
    let mut recent = Vec::new();
    for history in entries.map(|entry| entry.path().join("history.jsonl")) {
        let Ok(changed) = history.metadata().and_then(|metadata| metadata.modified()) else { continue };
        if changed.elapsed().unwrap_or_default() < LATEST_ARRIVAL {
            recent.push((changed, history));
        }
    }
    recent.sort();
    recent.iter().rev().find_map(|(_, history)| last_id_in(history)).unwrap_or(0)
}

fn last_id_in(history: &Path) -> Option<u64> {
    let workloads = stored::read(BufReader::new(File::open(history).ok()?)).ok()?;
    let of_commands = workloads.iter().filter(|workload| Kind::of(&workload.table, &workload.paths) == Kind::Commands);
    of_commands.flat_map(|workload| &workload.ops).map(|op| op.id).max()
}

#[cfg(test)]
mod tests {
    use std::time::SystemTime;

    use labrun_lab::model::WorkloadStart;
    use labrun_record::history::{Action, Line};

    use super::*;

    /// Stores a run that was killed after it had sent the write `id`.
    fn store_run(runs: &Path, minutes_ago: u64, path: &str, id: u64) {
        let (workload, path) = ("writers".to_owned(), path.to_owned());
        let lines = [
            Line::Begin { workload: workload.clone(), table: String::new(), at_us: 0, paths: vec![path.clone()] },
            Line::Invoke { workload, id, path, client: 1, action: Action::Write, key: None, sent_us: 1 },
        ];
        let history = runs.join(format!("run-{id}/history.jsonl"));
        fs::create_dir(history.parent().unwrap()).unwrap();
        fs::write(&history, lines.map(|line| serde_json::to_string(&line).unwrap() + "\n").concat()).unwrap();
        let changed = SystemTime::now() - Duration::from_secs(60 * minutes_ago);
        File::options().append(true).open(history).unwrap().set_modified(changed).unwrap();
    }

    #[test]
    fn the_ids_go_on_from_the_newest_recent_workload_of_commands() {
        let runs = tempfile::tempdir().unwrap();
        store_run(runs.path(), 60, WorkloadStart::COMMANDS_PATH, 900);
        assert_eq!(last_id(runs.path()), 0);

        store_run(runs.path(), 5, WorkloadStart::COMMANDS_PATH, 40);
        store_run(runs.path(), 3, WorkloadStart::COMMANDS_PATH, 70);
        store_run(runs.path(), 1, WorkloadStart::HTTP_PATH, 500);
        assert_eq!(last_id(runs.path()), 70);
    }
}
