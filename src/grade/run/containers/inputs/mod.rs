//! Checks the files that Compose would read to resolve a project. The resolved file has their contents instead of their
//! paths, so a later check cannot see that an `env_file` was the instructor's.
//!
//! The linter leaves out what it does not know. Here, a path that is not certain is refused.

mod dotenv;
#[cfg(test)]
mod tests;

use std::collections::HashSet;
use std::path::Path;
use std::sync::Arc;

use labrun_compose::project::{COMPOSE_NAMES, OVERRIDE_NAMES, within_project};
use labrun_lab::diagnostic::File;
use labrun_lab::model::Text;
use labrun_lab::text;
use labrun_lab::yaml::{self, MAX_BYTES, Node};

use dotenv::Dotenv;

/// The most compose files of a project. One that is included with several project directories counts for each.
const MAX_FILES: usize = 100;
/// The keys that name files.
const KEYS: [&str; 4] = ["env_file", "label_file", "extends", "include"];
/// What Compose's parser can read differently from ours: UTF-16, the line breaks of YAML 1.1, and the forms of `!!binary`.
const AMBIGUOUS_SYNTAX: [&str; 10] =
    ["\0", "\u{85}", "\u{2028}", "\u{2029}", "!!bi", "!!b%", "!!%", "!<t", "!<%", "%TAG"];

/// Why Compose must not read a project.
#[derive(Debug, PartialEq, Eq)]
pub enum Refusal {
    /// Compose would look for one in the folders above.
    NoComposeFile,
    Outside {
        place: String,
        path: String,
    },
    UncertainPath {
        place: String,
        path: String,
    },
    Unreadable {
        file: String,
    },
    TooManyFiles,
}

impl Refusal {
    pub fn text(&self) -> Text {
        let (ru, en) = match self {
            Refusal::NoComposeFile => (
                "в его папке нет compose.yaml или docker-compose.yml".to_owned(),
                "its folder has no compose.yaml or docker-compose.yml".to_owned(),
            ),
            Refusal::Outside { place, path } => (
                format!("`{path}` в {place} находится вне его папки; положите этот файл в неё"),
                format!("`{path}` in {place} is outside its folder; put this file into the folder"),
            ),
            Refusal::UncertainPath { place, path } => (
                format!("`{path}` в {place} может находиться вне его папки; укажите путь без переменных и `..`"),
                format!("`{path}` in {place} may be outside its folder; write the path without variables and `..`"),
            ),
            Refusal::Unreadable { file } => (
                format!("labrun не может проверить, нет ли в {file} путей вне папки проекта"),
                format!("labrun cannot check {file} for paths outside the project's folder"),
            ),
            Refusal::TooManyFiles => (
                format!("в нём больше {MAX_FILES} файлов compose"),
                format!("it has more than {MAX_FILES} compose files"),
            ),
        };
        text!("проект не запущен: {ru}", "the project was not started: {en}")
    }
}

/// A compose file, and the folder in which its relative paths begin.
#[derive(Clone, PartialEq, Eq, Hash)]
struct Input {
    path: String,
    base: String,
    /// Whether other files than the project's `.env` can set its variables.
    has_own_variables: bool,
}

/// Checks an unpacked project, which has no links.
pub fn check(project: &Path) -> Result<(), Refusal> {
    let dotenv = read(project, ".env")?.unwrap_or_default();
    let dotenv = Dotenv::parse(&dotenv);
    let (mut pending, mut seen) = (first_inputs(project, &dotenv)?, HashSet::new());
    while let Some(input) = pending.pop() {
        if !seen.insert(input.clone()) {
            continue;
        }
        if seen.len() > MAX_FILES {
            return Err(Refusal::TooManyFiles);
        }
        let Some(text) = read(project, &input.path)? else { continue };
        let is_ambiguous = AMBIGUOUS_SYNTAX.iter().any(|syntax| text.contains(syntax));
        // Without such keys, Compose can judge a file that we cannot parse.
        if !is_ambiguous && !may_name_files(&text) {
            continue;
        }
        let file = Arc::new(File::new(&input.path, &text));
        let tree = yaml::parse(&file).ok().filter(|_| !is_ambiguous);
        let tree = tree.ok_or_else(|| Refusal::Unreadable { file: input.path.clone() })?;
        let mut references = References { project, dotenv: &dotenv, file: &file, input: &input, pending: &mut pending };
        references.includes(&tree)?;
        references.below(&tree)?;
    }
    Ok(())
}

/// `None` if there is no such file, which Compose reports itself.
fn read(project: &Path, path: &str) -> Result<Option<String>, Refusal> {
    let full = project.join(path);
    let Some(metadata) = full.metadata().ok().filter(|found| found.is_file()) else { return Ok(None) };
    let bytes = (metadata.len() <= MAX_BYTES).then(|| std::fs::read(full).ok()).flatten();
    let bytes = bytes.ok_or_else(|| Refusal::Unreadable { file: path.to_owned() })?;
    Ok(Some(String::from_utf8_lossy(&bytes).into_owned()))
}

fn may_name_files(text: &str) -> bool {
    // In double quotes, a key can have escapes and continue in the next line.
    let joined = text.replace(|sign: char| sign == '\\' || sign.is_whitespace(), "");
    KEYS.iter().any(|key| joined.contains(key)) || ["\\x", "\\u", "\\U"].iter().any(|escape| text.contains(escape))
}

/// The files with which Compose can start.
fn first_inputs(project: &Path, dotenv: &Dotenv<'_>) -> Result<Vec<Input>, Refusal> {
    let value = |text| dotenv.expanded(text, true).ok_or_else(|| Refusal::Unreadable { file: ".env".to_owned() });
    let (list, separator) = (value("${COMPOSE_FILE:-}")?, value("${COMPOSE_PATH_SEPARATOR:-:}")?);
    let mut inputs = Vec::from_iter(COMPOSE_NAMES.iter().chain(&OVERRIDE_NAMES).map(|name| Input {
        path: (*name).to_owned(),
        base: ".".to_owned(),
        has_own_variables: false,
    }));
    if list.is_empty() {
        let has_file = COMPOSE_NAMES.iter().any(|name| project.join(name).is_file());
        return if has_file { Ok(inputs) } else { Err(Refusal::NoComposeFile) };
    }
    let mut first_folder = None;
    for written in list.split(&separator) {
        let outside = || Refusal::Outside { place: ".env".to_owned(), path: written.to_owned() };
        let path = inside(".", written).ok_or_else(outside)?;
        let base = first_folder.get_or_insert_with(|| folder(&path)).clone();
        let has_own_variables = base != ".";
        // Compose 1 looks for the file of `extends` beside the one that names it.
        inputs.extend([folder(&path), base].map(|base| Input { path: path.clone(), base, has_own_variables }));
    }
    Ok(inputs)
}

/// Follows the paths in one compose file.
struct References<'a> {
    project: &'a Path,
    dotenv: &'a Dotenv<'a>,
    file: &'a File,
    input: &'a Input,
    pending: &'a mut Vec<Input>,
}

impl References<'_> {
    fn includes(&mut self, tree: &Node) -> Result<(), Refusal> {
        for included in values(tree, "include") {
            // In an included file, versions of Compose differ in where these two paths begin.
            let goes_up = values(included, "env_file").filter_map(Node::text).any(|path| path.contains(".."));
            if self.input.base != "." && (goes_up || included.get("project_directory").is_some()) {
                return Err(Refusal::Unreadable { file: self.input.path.clone() });
            }
            let paths = self.paths(std::iter::once(included).chain(values(included, "path")))?;
            let directory =
                self.paths(values(included, "project_directory").filter(|one| one.text() != Some("")))?.pop();
            let Some(base) = directory.or_else(|| paths.first().map(|first| folder(first))) else { continue };
            let has_own_variables = self.input.has_own_variables
                || included.get("env_file").is_some()
                || (base != "." && self.project.join(&base).join(".env").exists());
            self.pending.extend(paths.into_iter().map(|path| Input { path, base: base.clone(), has_own_variables }));
        }
        Ok(())
    }

    fn below(&mut self, node: &Node) -> Result<(), Refusal> {
        for file in values(node, "env_file").chain(values(node, "label_file")) {
            self.paths(std::iter::once(file).chain(values(file, "path")))?;
        }
        for path in self.paths(values(node, "extends").flat_map(|extended| values(extended, "file")))? {
            self.pending.push(Input { base: folder(&path), path, ..*self.input });
        }
        node.entries().iter().map(|entry| &entry.value).chain(node.items()).try_for_each(|inner| self.below(inner))
    }

    /// The scalars among the nodes, as paths from the project's folder.
    fn paths<'n>(&self, nodes: impl Iterator<Item = &'n Node>) -> Result<Vec<String>, Refusal> {
        let resolve = |(node, written): (&Node, String)| {
            let place = || format!("{}:{}", self.file.name, self.file.position(node.span.start).0);
            let from_root = written.strip_prefix("${PWD}/").or(written.strip_prefix("$PWD/"));
            let (base, relative) = from_root.map_or((&*self.input.base, &*written), |relative| (".", relative));
            let uncertain = || Refusal::UncertainPath { place: place(), path: written.clone() };
            let path = self.dotenv.expanded(relative, !self.input.has_own_variables).ok_or_else(uncertain)?;
            let found = inside(base, &path).ok_or_else(|| Refusal::Outside { place: place(), path: path.clone() })?;
            // A variable that Compose inherits without our knowledge must not select another folder.
            let can_leave = relative.contains('$') && (path.contains("..") || relative.contains('+'));
            if can_leave { Err(uncertain()) } else { Ok(found) }
        };
        nodes.filter_map(|node| Some((node, node.scalar()?))).map(resolve).collect()
    }
}

/// The values of a key, which can be repeated, with lists replaced by their items.
fn values<'n>(node: &'n Node, key: &'n str) -> impl Iterator<Item = &'n Node> {
    let values = node.entries().iter().filter(move |entry| entry.key == key).map(|entry| &entry.value);
    values.flat_map(|value| value.items().iter().chain(value.items().is_empty().then_some(value)))
}

/// The path from the project's folder, unless it leaves the folder or is the address of a repository.
fn inside(base: &str, path: &str) -> Option<String> {
    let is_elsewhere = path.starts_with('/') || path.contains([':', '~']) || path.starts_with("github.com/");
    Some(within_project(&format!("{base}/{path}")))
        .filter(|joined| !is_elsewhere && joined.split('/').all(|part| !["", ".."].contains(&part)))
}

fn folder(path: &str) -> String {
    path.rsplit_once('/').map_or(".", |(folder, _)| folder).to_owned()
}
