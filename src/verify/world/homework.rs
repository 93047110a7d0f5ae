//! What the tasks of an SQL homework share in one run: the student's copy of the database, and the tasks of each file.

use std::sync::Arc;

use labrun_homework::headings::TaskName;
use labrun_homework::server::StudentCopy;
use labrun_lab::Lab;
use labrun_lab::model::{Step, StepAction};
use serde_json::Value;

/// A check that looks for a model's rows in a file.
struct KnownTask {
    /// What the scopes of its steps begin with.
    scope: String,
    file: String,
    name: TaskName,
}

/// The state of one run. It is empty for a lab without SQL files.
pub struct Homework {
    copy: Option<Arc<StudentCopy>>,
    tasks: Vec<KnownTask>,
}

/// Whether a step compares a file with a model.
pub(crate) fn is_task(step: &Step) -> bool {
    matches!(&step.action, StepAction::Sql(sql) if sql.model.is_some())
}

impl Homework {
    /// For a run of this lab, whose files run in `copy` if there is one.
    pub(crate) fn new(lab: &Lab, copy: Option<Arc<StudentCopy>>) -> Homework {
        let mut tasks = Vec::new();
        for part in &lab.parts {
            for check in &part.checks {
                let Some(step) = check.check.steps.iter().find(|step| is_task(step)) else { continue };
                let StepAction::Sql(sql) = &step.action else { continue };
                let title = check.params.get("task").and_then(Value::as_str).unwrap_or_default();
                let model = check.params.get("model").and_then(Value::as_str).unwrap_or_default();
                tasks.push(KnownTask {
                    scope: format!("{}/{}/", part.id, check.id),
                    file: sql.file_in(check).unwrap_or_default(),
                    name: TaskName::new(&check.id, title).with_model(model),
                });
            }
        }
        Homework { copy, tasks }
    }

    /// The database in which the files run instead of the lab's.
    pub(crate) fn copy(&self) -> Option<&StudentCopy> {
        self.copy.as_deref()
    }

    /// The tasks that are solved in a file.
    pub(crate) fn tasks_in(&self, file: &str) -> Vec<TaskName> {
        self.tasks.iter().filter(|task| task.file == file).map(|task| task.name.clone()).collect()
    }

    /// The place among these of the task whose step has this scope.
    pub(crate) fn place_of(&self, file: &str, scope: &str) -> Option<usize> {
        self.tasks.iter().filter(|task| task.file == file).position(|task| scope.starts_with(&task.scope))
    }
}
