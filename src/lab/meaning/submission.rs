//! Validates the files that students hand in, and the lab's part of the project.

use super::Meaning;
use super::uses::Checks;
use crate::diagnostic::Code;
use crate::library::Library;
use crate::model::{LabFile, StepAction};
use crate::text;

impl Meaning<'_> {
    pub(super) fn submission(&mut self, lab: &LabFile, library: &Library, checks: &Checks) {
        self.sql_files(lab, checks);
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

    fn sql_files(&mut self, lab: &LabFile, checks: &Checks) {
        let steps = checks.values().flatten().flat_map(|source| source.check.steps.iter().chain(&source.check.finally));
        let files =
            steps.filter_map(|step| if let StepAction::Sql(sql) = &step.action { sql.file.as_ref() } else { None });
        let mut named = Vec::from_iter(lab.submission.iter().flat_map(|submission| &submission.files));
        for file in files {
            if named.iter().any(|path| std::path::Path::new(file).starts_with(path)) {
                continue;
            }
            named.push(file);
            let message = text!(
                "шаг `sql` выполняет файл `{file}`, которого студенты не сдают",
                "an `sql` step runs the file `{file}`, which students do not hand in"
            );
            let (key, help) = match lab.submission {
                Some(_) => ("submission", text!("добавьте его в `submission.files`", "add it to `submission.files`")),
                None => (
                    "parts",
                    text!(
                        "для `file` нужен ключ `submission`; пример создаёт `labrun init --from sql`",
                        "`file` needs the key `submission`; `labrun init --from sql` creates an example"
                    ),
                ),
            };
            self.error(Code::UnknownName, message, self.key(&[key])).with_help(help);
        }
    }
}
