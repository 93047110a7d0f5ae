//! Recognises a lab that only runs students' queries. Its class can share a server.

use std::path::Path;

use labrun_lab::model::{Step, StepAction};
use labrun_lab::steps::SqlStep;
use labrun_lab::students_copy::HAS_QUERY;
use labrun_lab::{Check, Loaded, expr};

/// Where the queries of such a lab run.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct QueryLab {
    /// The database; `None` for that of the superuser.
    pub database: Option<String>,
    /// The role that runs the files.
    pub user: String,
}

impl QueryLab {
    /// `None` if a step can depend on the student's own server. `project` is the folder with the lab's compose file, and
    /// `wanted` are the paths that students hand in.
    pub fn of(lab: &Loaded, project: &Path, wanted: &[String]) -> Option<QueryLab> {
        if lab.lab.file.topology.nodes.len() != 1 || starts_with_students_files(project, wanted) {
            return None;
        }

        let mut found = None;
        for check in lab.lab.parts.iter().flat_map(|part| &part.checks) {
            for step in check.check.steps.iter().chain(&check.check.finally) {
                let own = QueryLab::of_step(looking_for_queries(step)?, check)?;
                if *found.get_or_insert_with(|| own.clone()) != own {
                    return None;
                }
            }
        }
        found
    }

    fn of_step(sql: &SqlStep, check: &Check) -> Option<QueryLab> {
        let known = check.known_values();
        let database = sql.database.as_ref().map(|template| expr::render(template, &known)).transpose().ok()?;
        Some(QueryLab { database, user: expr::render(sql.user.as_ref()?, &known).ok()? })
    }
}

/// The action of a step that only looks for queries in a file: for a model's rows, or as the students' copy of such a lab.
pub fn looking_for_queries(step: &Step) -> Option<&SqlStep> {
    let StepAction::Sql(sql) = &step.action else { return None };
    let is_of_students = step.expect.iter().map(|condition| condition.as_str()).eq([HAS_QUERY]);
    if sql.file.is_none() || sql.session.is_some() || (sql.model.is_none() && !is_of_students) {
        return None;
    }
    Some(sql)
}

/// Whether a student's file can have a part in the start of the project. In doubt, it can.
fn starts_with_students_files(project: &Path, wanted: &[String]) -> bool {
    let Ok(read) = labrun_compose::read(project) else { return true };
    for service in &read.project.services {
        let mut sources = service.volumes.iter().filter_map(|volume| volume.source.as_deref());
        let mounts_a_part = sources.any(|source| wanted.iter().any(|path| Path::new(source).starts_with(path)));
        if service.build.is_some() || mounts_a_part || wanted.iter().any(|path| service.mount_of(path).is_some()) {
            return true;
        }
    }
    read.project.services.is_empty()
}

#[cfg(test)]
mod tests {
    use std::fs;

    use super::*;
    use crate::course::Course;

    /// What is found in the lab of `labrun init --from sql`, with one text of a file replaced.
    fn after_edit(file: &str, old: &str, new: &str) -> Option<QueryLab> {
        let dir = tempfile::tempdir().unwrap();
        let lab = dir.path().join("lab");
        labrun_lab::init(&lab, "sql").unwrap();
        let path = lab.join(file);
        let text = fs::read_to_string(&path).unwrap();
        assert!(text.contains(old), "{old}");
        fs::write(&path, text.replacen(old, new, 1)).unwrap();

        let edited = if file.starts_with("students") { lab.join("students") } else { lab };
        Course::load(&edited.display().to_string(), None).unwrap().query_lab().cloned()
    }

    #[test]
    fn a_class_shares_a_server_only_if_nothing_but_queries_can_see_it() {
        let usual = Some(QueryLab { database: Some("postgres".into()), user: "student".into() });
        assert_eq!(after_edit("lab.yaml", "", ""), usual);
        assert_eq!(after_edit("students/lab.yaml", "", ""), usual);

        let own_step =
            "parts:\n  - {id: more, title: More, steps: [{sql: {on: db, run: SELECT 1}, expect: [first == 1]}]}";
        assert_eq!(after_edit("lab.yaml", "parts:", own_step), None);
        assert_eq!(after_edit("lab.yaml", "task: Each city once", "task: Each city once, user: other"), None);
        assert_eq!(after_edit("project/compose.yaml", "./schema.sql:", "./solution.sql:"), None);
    }
}
