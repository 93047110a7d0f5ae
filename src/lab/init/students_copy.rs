//! The lab that students get for an SQL homework, so that they can run `labrun check` without seeing a model query.
//!
//! It is made of what students need, and not by removing things from the instructor's lab: a solution can be in a check of the
//! lab, in `vars`, in a comment or in any other file. So the copy has the project, and one check that each file runs.

use std::fs;
use std::path::{Path, PathBuf};

use serde_json::{Value, json};

use super::schemas::write_lab;
use crate::diagnostic::{Code, Diagnostic};
use crate::files::new_folder::{NewFile, add_to_folder, unwritable};
use crate::library::builtin;
use crate::model::StepAction;
use crate::steps::SqlStep;
use crate::{Check, Loaded, expr, yaml};
use crate::{Text, text};

/// The only condition of the copy's steps.
pub const HAS_QUERY: &str = "queries != []";
/// The most files of a project.
const MOST_FILES: usize = 10_000;

/// Writes the copy of a lab to `dir`, which must be empty or not exist yet. Returns the written files.
pub fn write(lab: &Loaded, dir: &Path) -> Result<Vec<PathBuf>, Diagnostic> {
    let steps = steps(lab)?;
    let Some(submission) = lab.lab.file.submission.as_ref().filter(|_| !steps.is_empty()) else {
        let message = text!("в лабораторной нет запросов-образцов", "the lab has no model queries");
        return Err(Diagnostic::error(Code::MissingKey, message).advice(text!(
            "такую лабораторную можно выдать как есть; пример с образцами создаёт `labrun init --from sql`",
            "you can hand out such a lab as it is; `labrun init --from sql` creates one with models"
        )));
    };
    let project = lab.library.folder(&submission.project)?.unwrap_or_default();
    let names = lab.library.files_below(&submission.project, MOST_FILES)?;

    let written = yaml::value(&lab.source_text).unwrap_or_default();
    let mut copy = json!({"lab": "labrun/v1", "name": lab.lab.file.name});
    for key in ["title", "lang", "topology"] {
        if let Some(value) = written.get(key) {
            copy[key] = value.clone();
        }
    }
    copy["submission"] = json!({"files": submission.files, "project": "project"});
    let title = json!({
        "ru": "Запросы выполняются без ошибок; их строки сравнит преподаватель",
        "en": "The queries run without errors; your instructor compares their rows",
    });
    copy["parts"] = json!([{"id": "runs", "title": title, "steps": steps}]);
    let text = yaml::block(&copy).map_err(|error| Diagnostic::error(Code::NotYaml, Text::Same(error)))?;

    let mut files = vec![write_lab(dir, &(text + "\n"))?];
    let readme = NewFile { path: "README.md".to_owned(), text: readme(lab), secret: false };
    files.push(add_to_folder(dir, &readme)?);
    for name in names {
        let target = dir.join("project").join(&name);
        copy_file(&project.join(&name), &target).map_err(|error| unwritable(&target, &error))?;
        files.push(target);
    }
    Ok(files)
}

fn copy_file(from: &Path, to: &Path) -> std::io::Result<()> {
    if let Some(folder) = to.parent() {
        fs::create_dir_all(folder)?;
    }
    fs::copy(from, to).map(drop)
}

/// The steps of a check that compare a file with a model.
fn with_model(check: &Check) -> impl Iterator<Item = &SqlStep> {
    check.check.steps.iter().filter_map(|step| match &step.action {
        StepAction::Sql(sql) if sql.model.is_some() => Some(sql),
        _ => None,
    })
}

/// One step for each file, which runs it as the instructor's checks do.
fn steps(lab: &Loaded) -> Result<Vec<Value>, Diagnostic> {
    let mut steps = Vec::new();
    for check in lab.lab.parts.iter().flat_map(|part| &part.checks) {
        for sql in with_model(check) {
            let mut action = json!({"on": filled(&sql.on, check)?});
            for (key, template) in [("file", &sql.file), ("database", &sql.database), ("user", &sql.user)] {
                if let Some(template) = template {
                    action[key] = filled(template, check)?.into();
                }
            }
            if let Some(template) = &sql.password {
                action["password"] = filled(template, check)?.into();
            }
            action["once"] = true.into();
            action["allow_missing_semicolons"] = sql.allow_missing_semicolons.into();
            action["allow_text"] = sql.allow_text.into();

            let has_query = json!({"holds": HAS_QUERY, "ru": "в файле есть запрос", "en": "the file has a query"});
            let step = json!({"sql": action, "within": "60s", "expect": [has_query]});
            if !steps.contains(&step) {
                steps.push(step);
            }
        }
    }
    Ok(steps)
}

fn filled(template: &str, check: &Check) -> Result<String, Diagnostic> {
    expr::render(template, &check.known_values()).map_err(|_| {
        let id = &check.id;
        let message = text!(
            "значение `{template}` в проверке `{id}` известно только во время прогона",
            "the value of `{template}` in the check `{id}` is known only during a run"
        );
        Diagnostic::error(Code::MissingKey, message)
            .advice(text!("задайте его текстом или параметром", "write it as a text or a parameter"))
    })
}

/// The page with the tasks.
fn readme(lab: &Loaded) -> String {
    let mut tasks = String::new();
    for check in lab.lab.parts.iter().flat_map(|part| &part.checks) {
        let Some(sql) = with_model(check).next() else { continue };
        let task = check.params.get("task").and_then(Value::as_str).filter(|task| !task.is_empty());
        tasks += &format!("- {} (`{}`)\n", task.unwrap_or(&check.id), sql.file_in(check).unwrap_or_default());
    }
    let page = builtin("templates/init/sql-students.md").unwrap_or_default();
    page.replace("LAB_NAME", &lab.lab.file.name).replace("TASKS\n", &tasks)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{init, load};

    fn load_from(dir: &Path) -> Loaded {
        load(&dir.display().to_string()).unwrap_or_else(|error| panic!("{:?}", error.diagnostics))
    }

    #[test]
    fn the_copy_of_an_edited_lab_is_valid_and_has_no_model() {
        let dir = tempfile::tempdir().unwrap();
        let own = dir.path().join("mine");
        init(&own, "sql").unwrap();
        assert!(!load_from(&own.join("students")).source_text.contains("SELECT"));

        let text = fs::read_to_string(own.join("lab.yaml")).unwrap();
        let task =
            "      - {use: query, id: more, with: {task: All rows, file: solution.sql, model: '{{ vars.all }}'}}\n";
        fs::write(own.join("lab.yaml"), format!("{text}{task}vars: {{all: SELECT plum FROM orders}}\n")).unwrap();
        let copy = dir.path().join("copy");
        for file in write(&load_from(&own), &copy).unwrap() {
            assert!(!fs::read_to_string(&file).unwrap().contains("plum"), "{}", file.display());
        }
        assert!(load_from(&copy).warnings.is_empty());
        assert!(copy.join("project/schema.sql").is_file());
        assert!(fs::read_to_string(copy.join("README.md")).unwrap().contains("- All rows (`solution.sql`)"));

        let error = write(&load_from(&copy), &dir.path().join("other")).unwrap_err();
        assert_eq!(error.code, Code::MissingKey);
    }
}
