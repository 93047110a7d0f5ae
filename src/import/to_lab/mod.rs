//! Converts a project to a lab with the same topology, settings and mistakes, and with the parts and questions of the
//! reference lab.

mod corrected;
mod member;
mod merge;
mod names;
mod ports;
mod private;
mod proxy;
mod service;
mod services;
mod store;
mod topology;

use std::collections::{HashMap, HashSet};

use serde_json::{Map, Value, json};

use crate::lab::diagnostic::{Code, Diagnostic};
use crate::lab::library::builtin;
use crate::lab::{LabError, MAX_NODES, load_text};
use labrun_compose::project::COMPOSE_NAMES;
use labrun_compose::submission::Submission;
use labrun_lab::{Text, text};

pub use corrected::Linter;
pub use services::import;
pub use store::port as dcs_port;
pub use topology::topology;

/// The lab that provides the texts, parts and questions.
const REFERENCE: &str = "labs/ha-postgres/lab.yaml";

/// The result of an import.
#[derive(Debug)]
pub struct Imported {
    /// The text of `lab.yaml`.
    pub text: String,
    /// Parts of the project that a lab cannot express, as text.
    pub left_out: Vec<Text>,
    /// Parts of the project that are different in the lab, as text.
    pub changed: Vec<Text>,
    /// The services that were to become nodes, but could not. Without them, the lab is not the project.
    pub lost_services: Vec<String>,
}

/// How a lab differs from its project, as text.
#[derive(Debug, Default)]
pub struct Differences {
    left_out: Vec<Text>,
    changed: Vec<Text>,
    /// The entry of `left_out` for each service that is no node of the cluster.
    other_services: HashMap<String, Text>,
    lost_services: Vec<String>,
}

/// Converts the project's cluster to a lab with this name. All files must be valid.
pub fn to_lab(submission: &Submission, name: &str, linter: Linter) -> Result<Imported, Diagnostic> {
    if let Some(finding) = broken(submission) {
        return Err(finding);
    }
    if submission.members.is_empty() || submission.compose.is_none() {
        let message = text!(
            "нет файла compose с узлом, на котором работает Patroni",
            "there is no compose file with a node that runs Patroni"
        );
        let unread: Vec<String> = submission.unread.iter().map(ToString::to_string).collect();
        return Err(Diagnostic::error(Code::PartMissing, message).advice(match unread.is_empty() {
            true => text!("чего не хватает, показывает `labrun lint`", "`labrun lint` reports what is missing"),
            false => text!(
                "возможно, он описан в одном из этих файлов:\n{}",
                "it may be in one of these files:\n{}",
                unread.join("\n")
            ),
        }));
    }
    let (mut topology, mut differences) = topology(submission);
    topology::complete(&mut topology, submission, name, &mut differences);
    names::without_roles(&mut topology, &mut differences);
    within_limit(&topology)?;
    differences.left_out.extend(unread(submission));
    let text = text(&topology, name)?;
    let loaded = load_text(name, &text).map_err(|error| refused(&error, &differences))?;
    differences.changed.extend(corrected::corrected(submission, &loaded, linter));
    Ok(Imported { text, left_out: differences.left_out, changed: differences.changed, lost_services: Vec::new() })
}

fn within_limit(topology: &Value) -> Result<(), Diagnostic> {
    let count = topology["nodes"].as_object().map_or(0, Map::len);
    if count > MAX_NODES {
        let message = text!(
            "узлов в проекте: {count}, а в лабораторной может быть не больше {MAX_NODES}",
            "the project has {count} nodes, the maximum for a lab is {MAX_NODES}"
        );
        return Err(Diagnostic::error(Code::TooLarge, message));
    }
    Ok(())
}

fn yaml(value: &Value) -> Result<String, Diagnostic> {
    let options = serde_saphyr::ser_options! { prefer_block_scalars: false, compact_list_indent: false };
    serde_saphyr::to_string_with_options(value, options).map_err(|error| {
        Diagnostic::error(
            Code::NotYaml,
            text!("не удалось записать топологию: {error}", "the topology cannot be written: {error}"),
        )
    })
}

/// The text of the lab: the reference lab with another name and topology.
fn text(topology: &Value, name: &str) -> Result<String, Diagnostic> {
    let yaml = yaml(&json!({ "topology": topology }))?;
    let reference = builtin(REFERENCE).unwrap_or_default();
    let (head, rest) = reference.split_once("\ntopology:\n").unwrap_or_default();
    let parts = rest.find("\nparts:\n").map_or("", |at| &rest[at..]);
    let head = head.replacen("\nname: ha-postgres\n", &format!("\nname: {name}\n"), 1);
    // Remove the first lines, which describe the reference lab and its schema.
    let head = head.find("\nlab: ").map_or(head.as_str(), |at| &head[at + 1..]);
    // The assignment asks for this, whatever the project has.
    let expects = "expects: {mode: synchronous, sync_standbys: 1, slots: true}";
    Ok(format!("{head}\n{expects}\n\n{}{parts}", yaml.trim_end().to_owned() + "\n"))
}

/// Why the lab would not be valid. The reference lab's checks need certain nodes.
fn refused(error: &LabError, differences: &Differences) -> Diagnostic {
    let mistakes = || error.diagnostics.iter().filter(|finding| !finding.warning);
    let left_out = differences.left_out.iter().map(|what| text!("не перенесено: {what}", "not imported: {what}"));
    let mut advice: Vec<Text> = left_out.collect();
    // Other mistakes can follow from a missing node.
    let first = mistakes().find(|finding| finding.code == Code::MissingKind).or_else(|| {
        advice.extend(mistakes().skip(1).map(|finding| finding.message.clone()));
        mistakes().next()
    });
    advice.push(text!(
        "чего не хватает в проекте, показывает `labrun lint`",
        "`labrun lint` reports what is missing in the project"
    ));
    let reason = first.map(|finding| finding.message.clone()).unwrap_or_default();
    let message = text!(
        "проект нельзя превратить в лабораторную: {reason}",
        "the project cannot be converted to a lab: {reason}"
    );
    Diagnostic::error(Code::PartMissing, message).advice(Text::join(&advice, "\n"))
}

/// The first file that cannot be used, if any. The help text lists the others.
fn broken(submission: &Submission) -> Option<Diagnostic> {
    // If the main compose file cannot be read, there may be another one, but that would be a different project.
    let names = COMPOSE_NAMES.into_iter().take_while(|name| submission.project.compose.as_deref() != Some(name));
    let compose = names.filter_map(|name| submission.unread.iter().find(|one| one.path == name)?.finding());
    let mut findings = compose.chain(submission.broken.iter().cloned());
    let first = findings.next()?;
    let others = findings.map(|other| text!("{}: {}", other.place().unwrap_or_default(), other.message));
    let advice: Vec<Text> = first.help.clone().into_iter().chain(others).collect();
    Some(if advice.is_empty() { first } else { first.advice(Text::join(&advice, "\n")) })
}

/// Unread files whose services are part of the lab, and unread files that no service needs.
fn unread(submission: &Submission) -> Vec<Text> {
    let mut needed = HashSet::new();
    let mut left_out = Vec::new();
    for service in &submission.project.services {
        let Some(unread) = submission.unread_by(service) else { continue };
        needed.insert(&unread.path);
        // Services that are not in the lab were already listed with their files.
        if submission.runs_node(&service.name) {
            left_out.push(text!(
                "настройки сервиса `{}`: {unread}",
                "settings of the service `{}`: {unread}",
                service.name
            ));
        }
    }
    let others = submission.unread.iter().filter(|unread| !needed.contains(&unread.path));
    left_out.extend(others.map(Text::of));
    left_out
}

#[cfg(test)]
mod tests;
