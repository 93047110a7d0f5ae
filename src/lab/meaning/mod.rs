//! Validates the meaning of a file that has the right shape: names, dependencies, checks, parameters, expressions,
//! ports, and settings of Patroni and HAProxy. All findings are reported at once.

mod about;
mod application;
mod assumptions;
mod braces;
mod certificates;
mod check;
mod compose;
mod connections;
mod constants;
mod figures;
mod names;
mod needs;
mod nodes;
mod overridden;
mod parts;
mod places;
mod questions;
mod roles;
mod scope;
mod senders;
mod sessions;
mod slips;
mod storage;
mod submission;
mod survival;
mod targets;
#[cfg(test)]
mod tests;
mod text;
mod topology;
mod upgrade;
mod uses;
mod warnings;

use std::ops::Range;
use std::sync::Arc;

use super::diagnostic::{Code, Diagnostic, File};
use super::kinds::Site;
use super::library::Library;
use super::model::{CheckFile, LabFile, Topology};
use super::steps::Mistake;
use super::types::{Surroundings, Type};
use super::valid::resolve::Resolved;
use super::yaml::Node;
use crate::Text;

pub use check::CheckSource;
pub use names::{ROLES, reserved_roles};
pub use scope::{Captured, RESERVED};
pub use topology::MAX_NODES;
pub use uses::Checks;

/// A typed file with its tree, which provides the locations for findings.
pub struct Meaning<'a> {
    file: &'a Arc<File>,
    pub(crate) tree: &'a Node,
    pub(crate) findings: &'a mut Vec<Diagnostic>,
}

/// Such a topology is rejected before anything else is done with it.
pub fn has_too_many_nodes(
    topology: &Topology,
    (file, tree): (&Arc<File>, &Node),
    findings: &mut Vec<Diagnostic>,
) -> bool {
    Meaning { file, tree, findings }.has_too_many_nodes(topology)
}

/// Validates the key figures that a check names itself.
pub fn own_figures(source: &CheckSource, findings: &mut Vec<Diagnostic>) {
    Meaning { file: &source.file, tree: &source.tree, findings }.figures(&source.check.figures, source, &[]);
}

/// Validates a lab, except for the contents of its checks, and without its topology if it is another lab's.
pub fn lab(
    lab: &LabFile,
    (file, tree): (&Arc<File>, &Node),
    library: &Library,
    (checks, resolved, around): (&Checks, &[Vec<Resolved>], &Surroundings),
    has_own_topology: bool,
    findings: &mut Vec<Diagnostic>,
) {
    let mut meaning = Meaning { file, tree, findings };
    let used = Vec::from_iter(resolved.iter().flatten().flatten().map(|used| &*used.check.check));
    let site = Site::new(lab, library, std::net::Ipv4Addr::LOCALHOST);
    meaning.names(lab);
    meaning.needs(lab);
    meaning.about(lab, library);
    if has_own_topology {
        meaning.topology(&site);
        meaning.submission(lab, library, checks, resolved);
        meaning.storage(&lab.topology);
        meaning.roles(lab);
        meaning.places(&lab.topology);
        meaning.certificates(&lab.topology);
        meaning.upgrade(&lab.topology);
        meaning.compose(&lab.topology);
        meaning.plain_postgres(&lab.topology);
        if !lab.topology.is_plain() {
            meaning.patroni(&lab.topology);
        }
        meaning.senders(&lab.topology);
        meaning.access_rules(&lab.topology, &used);
        meaning.braces(&lab.topology);
        meaning.overridden_network(&lab.topology, resolved);
    }
    meaning.parts(lab, has_own_topology.then_some(&site));
    meaning.questions(lab, library, around);
    meaning.uses(lab, library, (checks, resolved), has_own_topology);
    meaning.plain_steps(&lab.topology, checks);
    if has_own_topology && !lab.topology.is_plain() {
        meaning.connections(lab, &used);
    }
    if has_own_topology {
        meaning.accept_ends(lab);
    }
    meaning.accept_warnings(lab, has_own_topology);
}

/// Validates a check, and returns the types of its captured values.
pub fn check(
    check: &CheckFile,
    (file, tree): (&Arc<File>, &Node),
    name: Option<&str>,
    around: &Surroundings,
    findings: &mut Vec<Diagnostic>,
) -> Type {
    let mut meaning = Meaning { file, tree, findings };
    if let Some(name) = name {
        meaning.check_file(check, name);
    }
    meaning.check(check, around)
}

impl Meaning<'_> {
    /// The location of the value at a path, or of its closest existing parent. Numbers are list indexes.
    pub(crate) fn value(&self, path: &[&str]) -> Range<usize> {
        match self.tree.find(path) {
            Some(node) if !node.span.is_empty() && node.entries().is_empty() && node.items().is_empty() => {
                node.span.clone()
            }
            _ => self.key(path),
        }
    }

    /// The location of the last key of a path, or of its closest existing parent.
    pub(crate) fn key(&self, path: &[&str]) -> Range<usize> {
        let Some((last, above)) = path.split_last() else { return 0..0 };
        let Some(holder) = self.tree.find(above) else { return self.key(above) };
        match (holder.entry(last), last.parse::<usize>()) {
            (Some(entry), _) => entry.key_span.clone(),
            (None, Ok(index)) if index < holder.items().len() => first(&holder.items()[index]),
            _ => self.key(above),
        }
    }

    pub(crate) fn error(&mut self, code: Code, message: impl Into<Text>, place: Range<usize>) -> &mut Diagnostic {
        self.add(Diagnostic::error(code, message), place)
    }

    pub(crate) fn warning(&mut self, code: Code, message: impl Into<Text>, place: Range<usize>) -> &mut Diagnostic {
        self.add(Diagnostic::warning(code, message), place)
    }

    /// Reports a mistake in the options at `path`.
    pub(crate) fn mistake(&mut self, path: &[&str], mistake: Mistake) {
        let path: Vec<&str> = path.iter().copied().chain(mistake.keys.iter().map(String::as_str)).collect();
        let place = if mistake.is_at_key { self.key(&path) } else { self.value(&path) };
        // `paths` is optional only in a workload with `http`.
        let is_missing = path.ends_with(&["start", "paths"]) && self.tree.find(&path).is_none();
        let code = if is_missing { Code::MissingKey } else { mistake.code };
        // A key that is misspelled or has the wrong type was reported and dropped, so it only seems to be missing.
        let entries = self.tree.find(&path).map_or(&[][..], Node::entries);
        let is_here =
            |at: &Range<usize>| entries.iter().any(|entry| [&entry.key_span, &entry.value.span].contains(&at));
        let was_dropped = |known: &Diagnostic| {
            matches!(known.code, Code::UnknownKey | Code::WrongType)
                && known.labels.iter().any(|(at, _)| is_here(at))
                && known.file.as_ref() == Some(self.file)
        };
        if code == Code::MissingKey && self.findings.iter().any(was_dropped) {
            return;
        }
        self.error(code, mistake.message, place).with_help(mistake.help).warning = mistake.is_warning;
    }

    pub(crate) fn add(&mut self, finding: Diagnostic, place: Range<usize>) -> &mut Diagnostic {
        let at = self.findings.len();
        self.findings.push(finding.at(self.file, place, ""));
        &mut self.findings[at]
    }
}

/// The start of a value.
fn first(node: &Node) -> Range<usize> {
    match node.entries().first() {
        Some(entry) => entry.key_span.clone(),
        None => node.span.clone(),
    }
}
