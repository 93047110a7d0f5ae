//! What a project's folder has besides the configuration files: the paths of all files, and the texts of scripts.

use std::collections::{HashMap, HashSet};
use std::sync::Arc;

use crate::files::contents::has_shell_line;
use crate::lab::diagnostic::File;
use crate::project::{matches, within_project};

/// The words that mark a file as the template of another one.
pub const TEMPLATES: [&str; 8] = ["example", "sample", "template", "tmpl", "tpl", "dist", "j2", "in"];

/// The most folders above a file in which a `.gitignore` is looked for.
const MAX_ABOVE: usize = 8;

/// Whether a file is a script for a shell. Those of Gradle and Maven say nothing about a project.
pub fn is_shell_script(file: &File) -> bool {
    file.name.ends_with(".sh")
        || (has_shell_line(&file.text) && !["gradlew", "mvnw"].iter().any(|name| file.name.ends_with(name)))
}

/// Whether a file has variables, and is hidden or a template. The other files with variables are configuration files.
pub fn is_env_file(path: &str) -> bool {
    let name = path.rsplit('/').next().unwrap_or(path);
    name.starts_with(".env.")
        || made_from(name).is_some_and(|name| name == "env" || name.starts_with("env."))
        || (name.starts_with('.') && name.ends_with(".env") && name != ".env")
        || (!name.ends_with(".env") && made_from(name).is_some_and(|name| name.ends_with(".env")))
}

/// The file that a user makes from a template: `db.env` from `db.env.example` or `db.sample.env`.
pub(crate) fn made_from(template: &str) -> Option<String> {
    let (folder, name) = template.split_at(template.rfind('/').map_or(0, |end| end + 1));
    let words = TEMPLATES.into_iter().filter(|word| name.contains(word));
    let mut marks = words.flat_map(|word| [".", "_", "-"].map(|sign| format!("{sign}{word}")));
    marks.find_map(|mark| {
        let (before, after) = name.split_once(&mark).filter(|(_, after)| after.is_empty() || after.starts_with('.'))?;
        Some(format!("{folder}{before}{after}"))
    })
}

/// The folder of the first compose file that the user selects: empty, or with a slash at its end.
pub(crate) fn home(compose_files: &[String]) -> &str {
    compose_files.first().and_then(|path| path.get(..=path.rfind('/')?)).unwrap_or_default()
}

/// The folders above a path, each with a slash at its end, from the nearest one to the project's own.
fn above(path: &str) -> impl Iterator<Item = &str> {
    path.rmatch_indices('/').take(MAX_ABOVE).map(|(end, _)| &path[..=end]).chain([""])
}

/// The contents of a project's folder, as far as it was searched.
#[derive(Debug, Clone, Default)]
pub struct Folder {
    /// The paths of files and folders.
    paths: HashSet<String>,
    /// The same paths in lower case.
    lower_case: HashSet<String>,
    /// The folders whose entries are all known. The project's own folder is the empty path.
    listed: HashSet<String>,
    /// Scripts, templates, files with variables and `.gitignore`, by path.
    pub texts: HashMap<String, Arc<File>>,
    /// The folder of the compose file: empty, or with a slash at its end.
    pub(crate) home: String,
    /// The absolute path of the project's folder; empty if it is unknown.
    pub(crate) location: String,
}

impl Folder {
    /// A folder of which only these files are known.
    pub fn of<'a>(paths: impl Iterator<Item = &'a str>) -> Self {
        let mut folder = Self::default();
        for path in paths {
            path.match_indices('/').for_each(|(end, _)| folder.add(&path[..end]));
            folder.add(path);
        }
        folder
    }

    /// Notes that a file or folder exists.
    pub fn add(&mut self, path: &str) {
        self.lower_case.insert(path.to_lowercase());
        self.paths.insert(path.to_owned());
    }

    /// The paths of the known files and folders, in any order.
    pub fn paths(&self) -> impl Iterator<Item = &str> {
        self.paths.iter().map(String::as_str)
    }

    pub(crate) fn mark_listed(&mut self, folder: String) {
        self.listed.insert(folder);
    }

    pub(crate) fn entries(&self) -> usize {
        self.paths.len()
    }

    /// A path as it is written beside the compose file, if it is below that file's folder.
    pub fn seen_from_home<'a>(&self, path: &'a str) -> &'a str {
        path.strip_prefix(&self.home).unwrap_or(path)
    }

    /// The path in the project of one that is written beside the compose file.
    pub fn at_home(&self, path: &str) -> String {
        within_project(&format!("{}{path}", if path.starts_with(['/', '~', '$']) { "" } else { &self.home }))
    }

    /// Whether a file is in the folder of the compose file.
    pub fn is_at_home(&self, path: &str) -> bool {
        path.strip_prefix(&self.home).is_some_and(|name| !name.contains('/'))
    }

    /// Whether a file or folder exists. `None` if that is unknown: it is outside the project, in a folder that was not
    /// searched, or differs only in case, which matters only on Linux.
    pub fn exists(&self, path: &str) -> Option<bool> {
        if path == "." || self.paths.contains(path) {
            return Some(true);
        }
        if path.starts_with(['/', '~']) || path.starts_with("..") || path.contains(['$', '*', '?', '[', ':', '\\']) {
            return None;
        }
        if self.listed.is_empty() {
            return crate::files::is_configuration(path.rsplit('/').next().unwrap_or(path)).then_some(false);
        }
        let ends = path.match_indices('/').map(|(end, _)| end).chain([path.len()]);
        let first = ends.map(|end| &path[..end]).find(|part| !self.paths.contains(*part))?;
        let parent = first.rsplit_once('/').map_or("", |(parent, _)| parent);
        (self.listed.contains(parent) && !self.lower_case.contains(&first.to_lowercase())).then_some(false)
    }

    /// Whether a file is missing, and is not meant to be made locally: Git does not ignore it, and it has no template.
    pub fn lacks(&self, path: &str) -> bool {
        self.exists(path) == Some(false) && !self.is_ignored(path) && !self.is_created_locally(path)
    }

    /// Whether the project has a template for a file.
    pub fn has_template(&self, path: &str) -> bool {
        let (folder, name) = path.split_at(path.rfind('/').map_or(0, |end| end + 1));
        let (stem, ending) = name.split_at(name.rfind('.').unwrap_or(name.len()));
        let has = |name: String| self.paths.contains(&format!("{folder}{name}"));
        let forms = |word: &str| {
            let marked =
                [".", "_", "-"].map(|sign| [format!("{name}{sign}{word}"), format!("{stem}{sign}{word}{ending}")]);
            let others = [format!("{word}{name}"), format!("{}.{word}", name.trim_start_matches('.'))];
            marked.into_iter().flatten().chain(others)
        };
        TEMPLATES.into_iter().flat_map(forms).any(has)
    }

    fn is_ignored(&self, path: &str) -> bool {
        above(path).any(|folder| {
            let path = &path[folder.len()..];
            let list = self.texts.get(&format!("{folder}.gitignore"));
            let patterns = list.into_iter().flat_map(|file| file.text.lines());
            patterns.map(|line| line.trim().trim_start_matches("**/").trim_matches('/')).any(|pattern| {
                !pattern.is_empty() && (matches(pattern, path) || path.split('/').any(|name| matches(pattern, name)))
            })
        })
    }

    /// Whether a file has a template or is in a submodule.
    fn is_created_locally(&self, path: &str) -> bool {
        let modules = self.texts.get(".gitmodules").into_iter().flat_map(|file| file.text.lines());
        let mut modules = modules.filter_map(|line| line.trim().strip_prefix("path")?.trim_start().strip_prefix('='));
        let is_in_module =
            modules.any(|module| path == module.trim() || path.starts_with(&format!("{}/", module.trim())));
        self.has_template(path) || is_in_module
    }
}
