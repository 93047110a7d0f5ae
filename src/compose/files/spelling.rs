//! Resolves the paths of a project as Windows and macOS do: with `\` between folders, and in any case.
//!
//! Each such path is replaced in the text of its compose file, and all lines keep their numbers. So the linter, the checks
//! for safety and Compose itself get the same paths.

use std::collections::HashMap;
use std::ops::Range;
use std::path::Path;
use std::sync::Arc;
use std::{fs, io};

use super::{Read, is_yaml};
use crate::lab::diagnostic::File;
use crate::lab::yaml::{self, Node};
use crate::project::{COMPOSE_NAMES, OVERRIDE_NAMES, environment, expand};

/// The most paths of a file that are resolved.
const MOST_PATHS: usize = 1_000;

/// A path that Linux would not find as it is written.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Respelled {
    /// The compose file, by its resolved name.
    pub file: String,
    /// The place of the resolved path in it; `None` if the path is that file's own name.
    pub span: Option<Range<usize>>,
    /// The path as it is written.
    pub written: String,
    /// The path that is used.
    pub resolved: String,
}

impl Read {
    /// Writes the resolved names and paths into `dir`, which must be labrun's own copy of the project.
    pub fn write_resolved(&self, dir: &Path) -> io::Result<()> {
        for one in &self.respelled {
            match (&one.span, self.files.iter().find(|file| file.name == one.file)) {
                (None, _) => fs::rename(dir.join(&one.written), dir.join(&one.resolved))?,
                (Some(_), Some(file)) => fs::write(dir.join(&file.name), &file.text)?,
                (Some(_), None) => {}
            }
        }
        Ok(())
    }
}

/// Resolves the names of the compose files in `root`, and the paths in them.
pub(super) fn resolve(root: &Path, read: &mut Read) {
    for names in
        [&COMPOSE_NAMES, &OVERRIDE_NAMES].into_iter().filter(|_| read.compose_files.is_empty()).collect::<Vec<_>>()
    {
        rename(read, names);
    }
    let variables = read.files.iter().find(|file| file.name == ".env").map(|file| environment(&file.text));
    let variables = variables.unwrap_or_default();
    for file in read.files.iter_mut().filter(|file| is_yaml(&file.name)) {
        let is_compose = file.text.contains("services") || file.text.contains("include");
        let Some(tree) = is_compose.then(|| yaml::parse(file).ok()).flatten() else { continue };
        let folder = root.join(&file.name).parent().unwrap_or(root).to_owned();
        let mut paths = Paths { root, folder: &folder, variables: &variables, text: &file.text, changes: Vec::new() };
        paths.of_file(&tree);
        if let Some((text, respelled)) = paths.applied(&file.name) {
            *file = Arc::new(File::new(file.name.clone(), text));
            read.respelled.extend(respelled);
        }
    }
}

/// Gives a file the name by which Compose finds it, if no file has such a name and exactly one has it in another case.
fn rename(read: &mut Read, names: &[&str; 4]) {
    if read.files.iter().any(|file| names.contains(&file.name.as_str())) {
        return;
    }
    let mut fitting = read.files.iter_mut().filter(|file| names.contains(&file.name.to_lowercase().as_str()));
    if let (Some(file), None) = (fitting.next(), fitting.next()) {
        let (written, resolved) = (file.name.clone(), file.name.to_lowercase());
        *file = Arc::new(File::new(resolved.clone(), file.text.clone()));
        read.folder.add(&resolved);
        read.respelled.push(Respelled { file: resolved.clone(), span: None, written, resolved });
    }
}

/// The paths in one compose file.
struct Paths<'a> {
    root: &'a Path,
    folder: &'a Path,
    variables: &'a HashMap<String, String>,
    text: &'a str,
    /// The place of each path that differs, and the resolved one.
    changes: Vec<(Range<usize>, String)>,
}

impl Paths<'_> {
    fn of_file(&mut self, tree: &Node) {
        for service in tree.get("services").into_iter().flat_map(Node::entries).map(|entry| &entry.value) {
            for mount in listed(service.get("volumes")) {
                let source = mount.get("source").unwrap_or(mount);
                let written = source.text().map(|text| if mount.text().is_some() { source_of(text) } else { text });
                // Anything else is the name of a volume.
                let is_path = |written: &&str| {
                    mount.get("type").and_then(Node::text) == Some("bind") || self.expanded(written).starts_with('.')
                };
                if let Some(written) = written.filter(is_path) {
                    self.resolve(source, written, "");
                }
            }
            let build = service.get("build");
            let context = self.whole(build.map(|build| build.get("context").unwrap_or(build)), "");
            self.whole(build.and_then(|build| build.get("dockerfile")), &context.unwrap_or_default());
            self.whole(service.find(&["extends", "file"]), "");
            self.each(service.get("env_file"));
        }
        for given in ["configs", "secrets"].into_iter().filter_map(|kind| tree.get(kind)).flat_map(Node::entries) {
            self.whole(given.value.get("file"), "");
        }
        for included in listed(tree.get("include")) {
            self.each(Some(included.get("path").unwrap_or(included)));
            self.each(included.get("env_file"));
            self.whole(included.get("project_directory"), "");
        }
    }

    fn each(&mut self, paths: Option<&Node>) {
        listed(paths).for_each(|path| drop(self.whole(Some(path.get("path").unwrap_or(path)), "")));
    }

    fn whole(&mut self, node: Option<&Node>, base: &str) -> Option<String> {
        self.resolve(node?, node?.text()?, base)
    }

    fn expanded(&self, written: &str) -> String {
        expand(written, &|name| self.variables.get(name).cloned().or_else(|| (name == "PWD").then(|| ".".to_owned())))
    }

    /// Notes the change that a path in this node needs, and returns the resolved path. It begins in `base`.
    fn resolve(&mut self, node: &Node, written: &str, base: &str) -> Option<String> {
        let (path, start) = (self.expanded(written), self.folder.join(base));
        if path.starts_with(['/', '\\', '~']) || path.contains([':', '$']) || self.changes.len() >= MOST_PATHS {
            return None;
        }
        if start.join(&path).symlink_metadata().is_ok() {
            return Some(path);
        }
        let with_slashes = path.replace('\\', "/");
        let resolved = in_any_case(self.root, &start, &with_slashes).unwrap_or(with_slashes);
        // It replaces a part of a YAML text, in any kind of quotes.
        let is_plain = !resolved.contains(|c: char| c.is_control() || "'\"#,[]{}\\".contains(c));
        let source = self.text.get(node.span.clone())?;
        let forms = [written.to_owned(), written.replace('\\', "\\\\")];
        let (at, length) = forms.iter().find_map(|form| Some((node.span.start + source.find(form)?, form.len())))?;
        if resolved != path && is_plain {
            self.changes.push((at..at + length, resolved.clone()));
        }
        Some(resolved)
    }

    /// The text with the changes, unless there are none.
    fn applied(mut self, name: &str) -> Option<(String, Vec<Respelled>)> {
        // An alias has the place of its anchor.
        self.changes.sort_by_key(|(place, _)| place.start);
        self.changes.dedup_by(|(next, _), (last, _)| next.start < last.end);
        let (mut text, mut respelled, mut copied) = (String::new(), Vec::new(), 0);
        for (place, resolved) in self.changes {
            text += &self.text[copied..place.start];
            let (span, written) = (Some(text.len()..text.len() + resolved.len()), self.text[place.clone()].to_owned());
            (text, copied) = (text + &resolved, place.end);
            respelled.push(Respelled { file: name.to_owned(), span, written, resolved });
        }
        (!respelled.is_empty()).then(|| (text + &self.text[copied..], respelled))
    }
}

/// A list, or a single value in its place.
fn listed(node: Option<&Node>) -> impl Iterator<Item = &Node> {
    node.into_iter().flat_map(|node| node.items().iter().chain(node.items().is_empty().then_some(node)))
}

/// The source in `SOURCE:TARGET`. A variable can have a colon, too.
fn source_of(mount: &str) -> &str {
    let is_outside_braces = |at: &usize| mount[..*at].matches('{').count() == mount[..*at].matches('}').count();
    mount.match_indices(':').map(|(at, _)| at).find(is_outside_braces).map_or("", |end| &mount[..end])
}

/// The path with the names of the existing files, if exactly one fits in each folder. Only folders in `root` are listed.
fn in_any_case(root: &Path, start: &Path, path: &str) -> Option<String> {
    let (mut folder, mut names) = (start.to_owned(), Vec::new());
    for written in path.split('/') {
        let name = if folder.join(written).symlink_metadata().is_ok() {
            written.to_owned()
        } else {
            let entries = fs::read_dir(folder.canonicalize().ok().filter(|real| real.starts_with(root))?).ok()?;
            let entries = entries.flatten().filter_map(|entry| entry.file_name().into_string().ok());
            let mut fitting = entries.filter(|name| name.to_lowercase() == written.to_lowercase());
            fitting.next().filter(|_| fitting.next().is_none())?
        };
        folder.push(&name);
        names.push(name);
    }
    Some(names.join("/"))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn project(compose: (&str, &str)) -> tempfile::TempDir {
        let dir = tempfile::tempdir().unwrap();
        let others =
            ["www/index.html", "Image/Dockerfile", "conf/a.cfg", "db.env", "two", "TWO"].map(|name| (name, ""));
        for (name, text) in others.into_iter().chain([compose, (".env", "CONF='.\\Conf'\n")]) {
            fs::create_dir_all(dir.path().join(name).parent().unwrap()).unwrap();
            fs::write(dir.path().join(name), text).unwrap();
        }
        dir
    }

    #[test]
    fn a_path_is_replaced_if_windows_finds_exactly_one_file() {
        for (written, resolved) in [
            (r"volumes: [.\www:/a:ro]", "volumes: [./www:/a:ro]"),
            (r#"volumes: [".\\WWW:/WWW"]"#, r#"volumes: ["./www:/WWW"]"#),
            ("volumes: ['${CONF:-x}/A.cfg:/a']", "volumes: ['./conf/a.cfg:/a']"),
            ("volumes: [{type: bind, source: Www, target: /a}]", "volumes: [{type: bind, source: www, target: /a}]"),
            ("build: {context: image, dockerfile: dockerfile}", "build: {context: Image, dockerfile: Dockerfile}"),
            ("env_file: DB.env", "env_file: db.env"),
            (r"volumes: [..\..\etc:/a]", "volumes: [../../etc:/a]"),
            ("volumes: [./Two:/a, WWW:/b, ./absent:/c]", "volumes: [./Two:/a, WWW:/b, ./absent:/c]"),
        ] {
            let compose = |line: &str| format!("services:\n  a:\n    {line}\n");
            let dir = project(("compose.yaml", &compose(written)));
            let read = crate::read_files(dir.path()).unwrap();
            let file = read.files.iter().find(|file| file.name == "compose.yaml").unwrap();
            assert_eq!((&file.text, read.respelled.is_empty()), (&compose(resolved), written == resolved));
            assert!(read.respelled.iter().all(|it| file.text[it.span.clone().unwrap()] == it.resolved));
        }
    }

    #[test]
    fn the_copy_gets_the_name_and_the_paths_that_linux_needs() {
        let dir = project(("Docker-compose.yml", "services: {a: {volumes: [./Www:/a]}}"));
        crate::read_files(dir.path()).unwrap().write_resolved(dir.path()).unwrap();
        let text = fs::read_to_string(dir.path().join("docker-compose.yml")).unwrap();
        assert_eq!(text, "services: {a: {volumes: [./www:/a]}}");
        assert_eq!(crate::read_files(dir.path()).unwrap().respelled, []);
    }
}
