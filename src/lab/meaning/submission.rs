//! Validates the files that students hand in, and the lab's part of the project.

use std::collections::HashSet;
use std::path::Path;

use super::Meaning;
use super::check::CheckSource;
use super::uses::Checks;
use crate::diagnostic::Code;
use crate::library::Library;
use crate::model::{LabFile, StepAction};
use crate::valid::resolve::Resolved;
use crate::{Text, text};

impl Meaning<'_> {
    pub(super) fn submission(&mut self, lab: &LabFile, library: &Library, checks: &Checks, resolved: &[Vec<Resolved>]) {
        self.sql_files(lab, checks, resolved);
        let Some(submission) = &lab.submission else { return };
        let (project, place) = (&submission.project, self.value(&["submission", "project"]));
        let folder = match library.folder(project) {
            Ok(Some(folder)) => folder,
            Ok(None) => {
                let message = text!("в лабораторной нет папки `{project}`", "the lab has no folder `{project}`");
                self.error(Code::Unreadable, message, place).with_help(text!(
                    "создайте её и положите туда файл compose",
                    "create it, and put the compose file there"
                ));
                return;
            }
            Err(finding) => {
                self.add(finding, place);
                return;
            }
        };
        if submission.files.is_empty() {
            let message = text!("не указано, какие файлы сдают студенты", "no file is named that students hand in");
            self.error(Code::MissingKey, message, self.value(&["submission", "files"]));
        }
        for (index, path) in submission.files.iter().enumerate() {
            let place = self.value(&["submission", "files", &index.to_string()]);
            if path.contains('\\') || path.split('/').any(|name| ["", ".", ".."].contains(&name)) {
                let message = text!("`{path}` — не путь внутри проекта", "`{path}` is not a path inside the project");
                self.error(Code::OutsideFolder, message, place).with_help(text!(
                    "напишите, например, `solution.sql` или `app/src`",
                    "write it like `solution.sql` or `app/src`"
                ));
            } else if folder.join(path).is_file() {
                let message = text!(
                    "файл `{path}` уже есть в `{project}`, а студенты не могут заменять файлы лабораторной",
                    "`{project}` already has the file `{path}`, and students cannot replace the lab's files"
                );
                self.error(Code::Twice, message, place).with_help(text!(
                    "храните решение вне папки лабораторной",
                    "keep your solution outside the lab's folder"
                ));
            }
        }
    }

    fn sql_files(&mut self, lab: &LabFile, checks: &Checks, resolved: &[Vec<Resolved>]) {
        let mut seen = HashSet::new();
        for (used, resolved) in lab.parts.iter().flat_map(|part| &part.checks).zip(resolved.iter().flatten()) {
            let (Some(Some(source)), Ok(resolved)) = (checks.get(&used.uses), resolved) else { continue };
            let check = &resolved.check;
            for step in check.check.steps.iter().chain(&check.check.finally) {
                let StepAction::Sql(sql) = &step.action else { continue };
                let Some(written) = &sql.file else { continue };
                let known = serde_json::json!({"params": check.known_params(), "vars": *check.vars});
                if let Some(Err(why)) = sql.model.as_ref().and_then(|model| model.options(&known)) {
                    let help = text!("исправьте это в проверке `{}`", "correct that in the check `{}`", check.id);
                    self.error_at_file(source, written, why, help);
                }

                let path = sql.file_in(check);
                if let Some((message, help)) = unknown_file(lab, written, path.as_deref())
                    && seen.insert(path.unwrap_or_else(|| written.clone()))
                {
                    self.error_at_file(source, written, message, help);
                }
            }
        }
    }

    /// Reports an error at the first step of a check that has this `file`.
    fn error_at_file(&mut self, source: &CheckSource, written: &str, message: Text, help: Text) {
        let mut inner = Meaning { file: &source.file, tree: &source.tree, findings: self.findings };
        for (list, steps) in [("steps", &source.check.steps), ("finally", &source.check.finally)] {
            let has_it =
                |action: &StepAction| matches!(action, StepAction::Sql(sql) if sql.file.as_deref() == Some(written));
            if let Some(index) = steps.iter().position(|step| has_it(&step.action)) {
                let place = inner.value(&[list, &index.to_string(), "sql", "file"]);
                inner.error(Code::UnknownName, message, place).with_help(help);
                return;
            }
        }
    }
}

/// The message and the help, unless students hand in the file. `path` is the value of the template `written`.
fn unknown_file(lab: &LabFile, written: &str, path: Option<&str>) -> Option<(Text, Text)> {
    let Some(path) = path else {
        return Some((
            text!("файл `{written}` неизвестен до запуска", "the file `{written}` is not known before the run"),
            text!("в `file` можно использовать только `params` и `vars`", "`file` can only use `params` and `vars`"),
        ));
    };
    let help = match &lab.submission {
        Some(submission) if submission.files.iter().any(|wanted| Path::new(path).starts_with(wanted)) => return None,
        Some(_) => text!("добавьте его в `submission.files`", "add it to `submission.files`"),
        None => text!(
            "для `file` нужен ключ `submission`; пример создаёт `labrun init --from sql`",
            "`file` needs the key `submission`; `labrun init --from sql` creates an example"
        ),
    };
    let message = text!(
        "шаг `sql` выполняет файл `{path}`, которого студенты не сдают",
        "an `sql` step runs the file `{path}`, which students do not hand in"
    );
    Some((message, help))
}
