//! Finds a node of a project that the lab wants as a standby, but that has a database system of its own.

use super::ActiveRun;
use labrun_diagnosis::{Diagnosis, Origin};
use labrun_lab::text;
use labrun_observe::observer::QUESTION_LIMIT;

/// A promoted standby keeps the identifier of its former primary, so another one proves that the data was never copied.
const IDENTITY: &str = "SELECT pg_is_in_recovery(), system_identifier FROM pg_control_system()";

/// No load and no chance can cause this, so it is certain after one run.
pub(super) async fn diagnosis(run: &ActiveRun<'_>) -> Option<Diagnosis> {
    for (name, upstream) in run.wanted_standbys {
        let Some(own) = identifier_of_primary(run, name).await else { continue };
        if identifier_of_primary(run, upstream).await.is_some_and(|other| other != own) {
            let summary = text!(
                "{name} — отдельный основной сервер, а не реплика {upstream}: его данные созданы initdb, а не скопированы \
                 через `pg_basebackup -R`",
                "{name} is a separate primary, and no standby of {upstream}: its data comes from initdb instead of \
                 `pg_basebackup -R`"
            );
            return Some(Diagnosis::new(summary, Origin::Node));
        }
    }
    None
}

async fn identifier_of_primary(run: &ActiveRun<'_>, node: &str) -> Option<String> {
    let session = run.world.dial().open(node, QUESTION_LIMIT).await.ok()?;
    match session.run(IDENTITY).await.ok()?.rows.first()?.as_slice() {
        [Some(in_recovery), identifier] if in_recovery == "f" => identifier.clone(),
        _ => None,
    }
}
