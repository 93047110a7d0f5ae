//! A compose file can be only a part of a project: an override, an included file, or one of several that are started one
//! after the other. This finds the files that belong to it.

use std::collections::HashSet;
use std::sync::Arc;

use super::{prepared, starts};
use crate::Lint;
use crate::arranged;
use crate::lab::diagnostic::{Code, Diagnostic, File, listed};
use crate::lab::{localized, yaml};
use labrun_compose::files::Read;
use labrun_compose::kind::{Kind, last_part};
use labrun_compose::project::{COMPOSE_NAMES, within_project};
use labrun_compose::submission::Submission;

/// The most other compose files that are tried, because each takes an analysis of the project.
const MAX_TRIED: usize = 6;
/// The parts of a cluster, by the kinds of their services.
const PARTS: [&[Kind]; 3] = [&[Kind::Patroni], &[Kind::Etcd, Kind::Zookeeper, Kind::Consul], &[Kind::Haproxy]];

/// Checks the project with these compose files.
type Check<'a> = &'a dyn Fn(&Read) -> Option<Lint>;

/// The result for the project to which a single compose file belongs. `alone` is that for the file itself.
pub(crate) fn complete(read: &Read, submission: &Submission, alone: Lint, check: Check<'_>) -> Lint {
    let Some(own) = submission.compose.as_ref().filter(|_| read.compose_files.len() < 2) else { return alone };
    let commands = starts::commands(&read.folder, read.files.iter());
    let is_started_alone = commands.iter().any(|command| command.starts && command.files == [own.name.as_str()]);
    let is_selected = !read.compose_files.is_empty();
    let is_rejected = alone.findings.iter().any(is_rejection);
    let checked_as = |project: &Read, files: &[String]| {
        let mut found = check(project)?;
        let names = listed(files.iter().map(String::as_str));
        found.skipped.push(localized!(
            "{} проверен как часть проекта из файлов {names}",
            "{} was checked as a part of the project of {names}",
            own.name
        ));
        Some(found)
    };
    let checked = |files: &[String]| checked_as(&Read { compose_files: files.to_vec(), ..read.clone() }, files);
    if !is_started_alone {
        let own_commands = starts::own_commands(submission);
        let is_never_alone = !own_commands.is_empty() && own_commands.iter().all(|command| command.files.len() > 1);
        let is_whole = |files: &&Vec<String>| {
            let is_override = files.first() != Some(&own.name) && is_selected;
            files.len() > 1
                && files.contains(&own.name)
                && (is_override || is_rejected || is_never_alone)
                && files.iter().all(|path| submission.source(path).is_some())
        };
        let documented = commands.iter().map(|command| &command.files).find(is_whole).cloned();
        let parent = || read.files.iter().find(|file| is_selected && includes(file, &own.name));
        let files = documented.or_else(|| parent().map(|parent| vec![parent.name.clone()]));
        if let Some(found) = files.and_then(|files| checked(&files)) {
            return found;
        }
        let usual = COMPOSE_NAMES.iter().map(|name| beside(&own.name, name));
        let usual = usual.into_iter().find(|path| submission.source(path).is_some());
        if let Some(usual) = usual.filter(|usual| is_rejected && *usual != own.name)
            && let Some(merged) = checked(&[usual.clone(), own.name.clone()])
            && !merged.findings.iter().any(is_rejection)
        {
            return perhaps_override(alone, merged, &usual);
        }
    }
    // The instructions can disagree: one starts it alone, another one as an override.
    let is_override =
        |files: &&Vec<String>| files.len() == 2 && files[1] == own.name && submission.source(&files[0]).is_some();
    if let Some(files) = commands.iter().map(|command| &command.files).find(is_override).filter(|_| is_rejected)
        && let Some(merged) = checked(files).filter(|merged| !merged.findings.iter().any(is_rejection))
    {
        return perhaps_override(alone, merged, &files[0]);
    }
    let others = if is_rejected { Vec::new() } else { with_missing_parts(read, submission, own, &commands) };
    let files: Vec<_> = [own.name.clone()].into_iter().chain(others).collect();
    let merged = match files.iter().all(|path| is_beside(path, &own.name)) {
        true => (files.len() > 1).then(|| checked(&files)).flatten(),
        false => including(read, own, &files[1..]).and_then(|project| checked_as(&project, &files)).map(|mut found| {
            // The instructions determine the order.
            found.findings.retain(|finding| finding.code != Code::ProxyStartsFirst);
            found
        }),
    };
    match merged {
        Some(merged) => with_likely(alone, merged),
        None => alone,
    }
}

fn is_rejection(finding: &Diagnostic) -> bool {
    finding.code == Code::InvalidCompose && !finding.warning
}

fn beside(file: &str, path: &str) -> String {
    within_project(&format!("{}/{path}", file.rsplit_once('/').map_or(".", |(folder, _)| folder)))
}

pub(super) fn is_beside(one: &str, other: &str) -> bool {
    beside(one, ".") == beside(other, ".")
}

/// The project in which a compose file includes others. Unlike with `-f`, their paths stay relative to their own folders.
fn including(read: &Read, own: &File, others: &[String]) -> Option<Read> {
    let root = "../".repeat(own.name.matches('/').count());
    let paths: serde_json::Value = others.iter().map(|path| format!("{root}{path}")).collect();
    // The empty line keeps the addition out of the lines that findings quote.
    let text = format!("{}\n\ninclude: {paths}\n", own.text);
    let tree = yaml::parse(&Arc::new(File::new(own.name.clone(), text.clone()))).ok()?;
    let lists = tree.entries().iter().filter(|entry| entry.key == "include").count();
    (lists == 1).then(|| prepared::with_file(read.clone(), &own.name, text))
}

/// Whether the same README or script starts both compose files. It can change the folder first, so only names are compared.
fn are_started_together(commands: &[starts::Command], one: &str, other: &str) -> bool {
    let guides = |path: &str| -> HashSet<_> {
        let name = last_part(path);
        let is_it = |named: &String| named == path || *named == name && !COMPOSE_NAMES.contains(&name.as_str());
        let starting = commands.iter().filter(|command| command.starts && command.files.iter().any(is_it));
        starting.map(|command| &command.guide.name).collect()
    };
    !guides(one).is_disjoint(&guides(other))
}

/// Whether a file has another one under `include`.
fn includes(file: &Arc<File>, path: &str) -> bool {
    let has_section = file.name != path && file.text.lines().any(|line| line.starts_with("include:"));
    let Some(tree) = has_section.then(|| yaml::parse(file).ok()).flatten() else { return false };
    let items = tree.get("include").map(yaml::Node::items).unwrap_or_default();
    let mut paths = items.iter().filter_map(|item| item.get("path").unwrap_or(item).text());
    paths.any(|included| beside(&file.name, included) == path)
}

/// Nothing says how the file is started: Compose rejects it alone, but accepts it after the usual one.
fn perhaps_override(mut alone: Lint, merged: Lint, usual: &str) -> Lint {
    for finding in alone.findings.iter_mut().filter(|finding| is_rejection(finding)) {
        finding.warning = true;
        finding.message = localized!(
            "{} (если не запускать его вместе с {usual})",
            "{} (unless it is started together with {usual})",
            finding.message
        );
    }
    with_likely(alone, merged)
}

/// The compose files that have the parts of a cluster that this one lacks, and none of its services. They are in the same
/// folder, or are started by the same instructions.
fn with_missing_parts(read: &Read, submission: &Submission, own: &File, commands: &[starts::Command]) -> Vec<String> {
    let has = |submission: &Submission, part: &[Kind]| {
        submission.project.services.iter().any(|service| part.contains(&service.kind))
    };
    let mut missing: Vec<_> = PARTS.into_iter().filter(|part| !has(submission, part)).collect();
    let mut names: HashSet<_> = submission.project.services.iter().map(|service| service.name.clone()).collect();
    // Projects in different folders reach each other through an external network.
    let is_near = |file: &&Arc<File>| {
        is_beside(&file.name, &own.name)
            || [own, file].iter().any(|one| one.text.contains("external"))
                && are_started_together(commands, &file.name, &own.name)
    };
    let mut files = Vec::new();
    for file in submission.other_compose_files.iter().filter(is_near).take(MAX_TRIED) {
        if missing.is_empty() {
            break;
        }
        let other = Submission::read(&Read { compose_files: vec![file.name.clone()], ..read.clone() });
        // A file with a part that is already there is another variant of the project.
        let mut parts = PARTS.into_iter().filter(|part| has(&other, part)).peekable();
        let fits = parts.peek().is_some() && parts.all(|part| missing.contains(&part));
        if fits && other.project.services.iter().all(|service| !names.contains(&service.name)) {
            missing.retain(|part| !has(&other, part));
            names.extend(other.project.services.iter().map(|service| service.name.clone()));
            files.push(file.name.clone());
        }
    }
    files
}

/// Adds the findings about files that probably belong together, as warnings. What the other files supply is not missing.
fn with_likely(alone: Lint, merged: Lint) -> Lint {
    let key = |finding: &Diagnostic| (finding.code, finding.place(), finding.message.clone());
    let (before, after): (HashSet<_>, HashSet<_>) =
        (alone.findings.iter().map(key).collect(), merged.findings.iter().map(key).collect());
    let may_be_supplied = |finding: &Diagnostic| {
        [Code::PartMissing, Code::NotReached, Code::WrongServer, Code::WrongDcs, Code::WrongAddress, Code::OldEtcdApi]
            .contains(&finding.code)
    };
    let own = alone.findings.into_iter().filter(|one| !may_be_supplied(one) || after.contains(&key(one)));
    // Files that are started separately can be for different hosts, and define the same names.
    let is_new = |finding: &Diagnostic| {
        !before.contains(&key(finding)) && ![Code::PartMissing, Code::HostPort].contains(&finding.code)
    };
    let new = merged.findings.into_iter().filter(is_new).map(|finding| Diagnostic { warning: true, ..finding });
    Lint { findings: arranged(own.chain(new).collect()), ..merged }
}
