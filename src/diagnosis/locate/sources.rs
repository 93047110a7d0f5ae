//! The files of a project, and what the failed node has to do with them.

use std::ops::Range;

use labrun_lab::secrets;

use super::words::{has_word, is_misspelling};
use crate::{Place, plain};

/// A text file of the project.
#[derive(Debug, Clone, Copy)]
pub struct SourceFile<'a> {
    /// Its path in the project.
    pub path: &'a str,
    /// Its content.
    pub text: &'a str,
}

/// A file or folder of the project in a container, through a mount or a `COPY`.
#[derive(Debug, Clone)]
pub struct Mount {
    /// Its path in the project.
    pub source: String,
    /// Its path in the container.
    pub target: String,
    /// The file and the line that say so.
    pub at: (String, usize),
}

/// Where the lines of a failure are looked for.
#[derive(Debug, Default)]
pub struct Sources<'a> {
    /// The files with settings.
    pub files: Vec<SourceFile<'a>>,
    /// The paths of all files.
    pub paths: &'a [String],
    /// Those of the node, or else of all services. One that hides another comes first.
    pub mounts: Vec<Mount>,
    /// The compose file, and the lines of the node's service in it.
    pub service: Option<(String, Range<usize>)>,
    /// The failed step as its lab defines it.
    pub step: Option<&'a serde_json::Value>,
}

/// A line that is no comment.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct Line<'a> {
    pub file: &'a str,
    pub number: usize,
    pub text: &'a str,
    pub relevance: Relevance,
}

/// What a line has to do with the failed node.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Relevance {
    Unknown,
    /// Its file is in the node's container, or names the node.
    InContainer,
    /// It belongs to the node's service, or to a file that the service names.
    OfService,
}

impl SourceFile<'_> {
    /// The line with this number.
    pub fn place(&self, line: usize) -> Option<Place> {
        let text = secrets::starred(self.path, plain(self.text.lines().nth(line.checked_sub(1)?)?).trim());
        Some(Place { file: plain(self.path), line, text })
    }
}

impl<'a> Sources<'a> {
    pub(super) fn place(&self, file: &str, line: usize) -> Option<Place> {
        self.file(file)?.place(line)
    }

    fn file(&self, path: &str) -> Option<&SourceFile<'a>> {
        self.files.iter().find(|file| file.path == path)
    }

    pub(super) fn lines(&self, node: Option<&str>) -> Vec<Line<'a>> {
        let is_of_service =
            |path: &str, number| self.service.as_ref().is_some_and(|it| it.0 == path && it.1.contains(&number));
        let numbered = |file: &SourceFile<'a>| file.text.lines().zip(1..);
        let service = self.files.iter().flat_map(|file| numbered(file).filter(|it| is_of_service(file.path, it.1)));
        let service = Vec::from_iter(service.map(|(text, _)| text)).join("\n");
        let mut lines = Vec::new();
        for file in self.files.iter().filter(|file| !self.is_hidden(file.path)) {
            let is_mounted = || self.mounts.iter().any(|mount| below(file.path, &mount.source).is_some());
            let of_file = match self.service {
                Some(_) if has_word(&service, name(file.path)) => Relevance::OfService,
                Some(_) if is_mounted() => Relevance::InContainer,
                None if node.is_some_and(|node| has_word(file.text, node)) => Relevance::InContainer,
                _ => Relevance::Unknown,
            };
            for (text, number) in numbered(file).filter(|(text, _)| !text.trim_start().starts_with('#')) {
                let relevance = if is_of_service(file.path, number) { Relevance::OfService } else { of_file };
                lines.push(Line { file: file.path, number, text, relevance });
            }
        }
        lines
    }

    /// Whether the line is in a file that the compose file gives only to other services.
    pub(super) fn is_of_other_service(&self, line: &Line<'_>) -> bool {
        let Some(compose) = self.service.as_ref().and_then(|(path, _)| self.file(path)) else { return false };
        line.relevance == Relevance::Unknown && compose.text.contains(&format!("{}:/", line.file))
    }

    /// Whether the node has another file in each place of this one.
    fn is_hidden(&self, path: &str) -> bool {
        let is_covered = |(at, mount): (usize, &Mount)| {
            self.mounts[..at].iter().any(|other| other.target == mount.target && other.source != path)
        };
        let mut own = self.mounts.iter().enumerate().filter(|(_, mount)| mount.source == path).peekable();
        self.service.is_some() && own.peek().is_some() && own.all(is_covered)
    }

    /// The file that is at this path in the container, or else the only one with its name.
    pub(super) fn source_of(&self, path: &str) -> Option<&SourceFile<'a>> {
        let mut mounted = self.mounts.iter().filter_map(|mount| {
            let source = format!("{}/{}", mount.source, below(path, mount.target.trim_end_matches('/'))?);
            self.file(source.trim_start_matches("./").trim_end_matches('/'))
        });
        let first = mounted.next();
        // Several services can have different files at one path.
        if first.is_some() && (self.service.is_some() || mounted.next().is_none()) {
            return first;
        }
        let mut named = self.files.iter().filter(|file| name(file.path) == name(path));
        named.next().filter(|_| named.next().is_none())
    }

    /// The mounts of a path that does not exist, beside one that is spelled almost alike. Docker mounts an empty folder then.
    pub(super) fn misspelled_mounts(&self) -> Vec<Place> {
        let misspelled = self.mounts.iter().filter(|mount| {
            let depth = mount.source.split('/').count();
            let mut known = self.paths.iter().map(|path| Vec::from_iter(path.split('/').take(depth)).join("/"));
            known.clone().all(|path| path != mount.source) && known.any(|path| is_misspelling(&path, &mount.source))
        });
        misspelled.filter_map(|mount| self.place(&mount.at.0, mount.at.1)).collect()
    }
}

/// The rest of a path in this folder; empty for the folder itself.
fn below<'p>(path: &'p str, folder: &str) -> Option<&'p str> {
    match path.strip_prefix(folder) {
        _ if folder == "." => Some(path),
        Some("") => Some(""),
        rest => rest?.strip_prefix('/'),
    }
}

fn name(path: &str) -> &str {
    path.rsplit('/').next().unwrap_or(path)
}
