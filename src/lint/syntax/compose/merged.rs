//! Compose validates a project after it has merged its files, so a mistake in one file does not always remain.

use std::ops::Range;

use labrun_compose::Submission;
use labrun_compose::kind::last_part;
use labrun_yaml::diagnostic::File;
use labrun_yaml::{Data, Entry, Node};

/// The most services of a file that are looked at.
const MAX_SERVICES: usize = 200;

fn services(tree: &Node) -> impl Iterator<Item = &Entry> {
    tree.get("services").map(Node::entries).unwrap_or_default().iter().take(MAX_SERVICES)
}

/// Whether a service is in a file for `extends`, and nothing extends it.
pub(crate) fn is_unused(submission: &Submission, file: &File, service: &Entry) -> bool {
    let project = &submission.project;
    let all = submission.compose_trees.iter().flat_map(|(_, tree)| services(tree));
    let mut bases = all.filter_map(|one| one.value.get("extends")).map(|base| base.get("service").unwrap_or(base));
    project.compose.as_ref() != Some(&file.name)
        && project.service(&service.key).is_none()
        && project.inactive.iter().take(MAX_SERVICES).all(|one| one.name != service.key)
        && bases.all(|base| base.text().is_some_and(|name| name != service.key && !name.contains('$')))
}

/// Whether the merged project lacks the key at which a file with this tree has a problem.
pub(crate) fn is_ignored(submission: &Submission, file: &File, tree: &Node, span: &Range<usize>) -> bool {
    if submission.project.compose.as_ref() == Some(&file.name) {
        return false;
    }
    let trees = || submission.compose_trees.iter().map(|(_, tree)| tree);
    // An empty key in an override keeps the value of the other file.
    let is_kept = |entry: &Entry, path: &[&str]| {
        entry.key_span == *span
            && entry.value.data == Data::Null
            && trees().any(|other| other.find(path).is_some_and(|value| value.data != Data::Null))
    };
    let has_kept = |service: &Entry| {
        is_kept(service, &["services", &service.key])
            || service.value.entries().iter().any(|entry| is_kept(entry, &["services", &service.key, &entry.key]))
    };
    // `extends` takes only services from a file. Its other keys can hold anchors.
    let mut bases = trees().flat_map(services).filter_map(|service| service.value.find(&["extends", "file"])?.text());
    let section = tree.entries().iter().rfind(|entry| entry.key_span.start <= span.start);
    let service = services(tree).filter(|service| service.key_span.start <= span.start).last();
    let service = service.filter(|_| section.is_some_and(|section| section.key == "services"));
    service.is_some_and(|service| is_unused(submission, file, service))
        || services(tree).any(has_kept)
        || tree.entries().iter().any(|entry| entry.key_span == *span)
            && bases.any(|path| last_part(path) == last_part(&file.name))
}
