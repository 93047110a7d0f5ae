//! Validates parts and their files.

use indexmap::IndexSet;

use super::Meaning;
use crate::diagnostic::{Code, did_you_mean, listed, nearest};
use crate::kinds::{Site, project_files};
use crate::model::{LabFile, Part};
use crate::{in_place, text};

impl Meaning<'_> {
    /// Validates a part with `checks`. `own` has the names of the checks that other parts have in place.
    fn with_checks(&mut self, part: &Part, at: &str, own: &IndexSet<String>) {
        let tree = self.tree;
        for key in in_place::KEYS.into_iter().filter(|key| tree.find(&["parts", at, key]).is_some()) {
            let message = text!("у части с `checks` не может быть `{key}`", "a part with `checks` cannot have `{key}`");
            let help = match key {
                "points" | "figures" => text!("напишите его рядом с `use`", "write it beside `use`"),
                _ => text!(
                    "перенесите его в файл проверки или в отдельную часть со `steps`",
                    "move it to the check's file, or to a separate part with `steps`"
                ),
            };
            self.error(Code::UnknownKey, message, self.key(&["parts", at, key])).with_help(help);
        }
        for (index, used) in part.checks.iter().enumerate().filter(|(_, used)| own.contains(&used.uses)) {
            let name = &used.uses;
            let message = text!("имя `{name}` занято шагами части", "`{name}` is the name of a part's steps");
            self.error(Code::Twice, message, self.value(&["parts", at, "checks", &index.to_string(), "use"]))
                .with_help(text!("дайте файлу проверки другое имя", "give the check's file another name"));
        }
    }

    /// `site` is `None` for the topology of somebody else, whose files can have any names.
    pub(super) fn parts(&mut self, lab: &LabFile, site: Option<&Site<'_>>) {
        if lab.parts.is_empty() {
            let place = self.key(&["parts"]);
            self.error(
                Code::Vacuous,
                text!("лабораторная без частей ничего не доказывает", "a lab without parts proves nothing"),
                place,
            )
            .with_help(text!("добавьте часть хотя бы с одной проверкой", "add a part with at least one check"));
        }
        let has_steps = |index: &usize| self.tree.find(&["parts", &index.to_string(), "steps"]).is_some();
        let own = (0..lab.parts.len()).filter(has_steps).map(|index| in_place::check_name(&lab.parts[index].id));
        let own: IndexSet<String> = own.collect();
        // An invalid `checks` or `steps` was reported and dropped, so the part only seems to be empty.
        let has_dropped_keys = self.findings.iter().any(|it| matches!(it.code, Code::UnknownKey | Code::WrongType));
        let files = site.map(project_files);
        for (index, part) in lab.parts.iter().enumerate() {
            let at = index.to_string();
            if self.tree.find(&["parts", &at, "checks", "0"]).is_some() {
                self.with_checks(part, &at, &own);
            } else if part.checks.is_empty() && !has_dropped_keys {
                let place = self.value(&["parts", &at, "id"]);
                self.error(
                    Code::Vacuous,
                    text!(
                        "в части `{}` нет проверок, поэтому она ничего не доказывает",
                        "the part `{}` has no checks, so it proves nothing",
                        part.id
                    ),
                    place,
                )
                .with_help(text!(
                    "добавьте шаги (`steps`) или проверку: `checks: [{{use: …}}]`",
                    "add `steps`, or a check: `checks: [{{use: …}}]`"
                ));
            }
            let lacks = |key| self.tree.find(&["parts", &at, key]).is_none();
            if lacks("title") && !lacks("steps") && !has_dropped_keys {
                let message =
                    text!("у части со `steps` нет ключа `title`", "a part with `steps` needs the key `title`");
                self.error(Code::MissingKey, message, self.key(&["parts", &at]));
            }
            let Some(files) = &files else { continue };
            for (number, name) in part.files.iter().enumerate().filter(|(_, name)| !files.contains(name)) {
                let place = self.value(&["parts", &at, "files", &number.to_string()]);
                let help = match nearest(name, files.iter().map(String::as_str)) {
                    Some(near) => did_you_mean(near),
                    None => {
                        text!("есть такие файлы: {}", "available: {}", listed(files.iter().map(String::as_str)))
                    }
                };
                self.error(
                    Code::MissingFile,
                    text!("в проекте нет файла `{name}`", "the project has no file `{name}`"),
                    place,
                )
                .with_help(help);
            }
        }
    }
}
