//! The evidence that a lab's run can have, by the names that the report's templates use.

use std::collections::HashMap;
use std::sync::Arc;

use indexmap::IndexMap;

use crate::diagnostic::typo;
use crate::expr::infer::Evidence;
use crate::kinds::project_files;
use crate::model::{CheckFile, Node, Topology, named_steps};
use crate::types::report::{TRIED_STEPS, tried_step};
use crate::types::{Type, evidence, workload};
use crate::valid::Loaded;

/// The names of the evidence that is not a step.
const OTHERS: [&str; 3] = ["roles", "run", "settings"];

/// What a template describes. Its steps can be named without a path.
pub enum Origin<'a> {
    /// No check.
    Nothing,
    /// Any check.
    AnyCheck,
    /// The check with this name in the library.
    Check(&'a str),
    /// An experiment for a control question.
    Experiment,
}

/// The steps of a check with the types of their results.
type Steps = IndexMap<String, Type>;

/// The evidence of a lab's runs.
pub struct LabEvidence {
    /// The steps of each check in the library that the lab uses.
    library: HashMap<String, Arc<Steps>>,
    /// The steps by part and check.
    parts: IndexMap<String, IndexMap<String, Arc<Steps>>>,
    /// The paths of workloads.
    paths: Vec<String>,
    files: Vec<String>,
}

impl LabEvidence {
    pub fn of(loaded: &Loaded) -> LabEvidence {
        let library: HashMap<_, _> =
            loaded.checks.iter().map(|(name, check)| (name.clone(), Arc::new(steps(check)))).collect();
        let mut parts = IndexMap::new();
        for part in &loaded.lab.parts {
            let checks = part
                .checks
                .iter()
                .filter_map(|check| Some((check.id.clone(), Arc::clone(library.get(&check.check.name)?))));
            parts.insert(part.id.clone(), checks.collect());
        }
        let Topology { nodes, .. } = &loaded.lab.file.topology;
        let ports = nodes.iter().filter_map(|(name, node)| match node {
            Node::Haproxy(node) => Some(node.ports.keys().chain([name]).map(|port| format!("proxy:{port}"))),
            _ => None,
        });
        let usual = ["proxy", "proxies", "clients", "pooler", "direct", "http", "commands"]
            .into_iter()
            .chain(nodes.keys().map(String::as_str))
            .map(str::to_owned);
        let poolers = nodes.iter().filter(|(_, node)| matches!(node, Node::Pgbouncer(_)));
        let paths = usual.chain(ports.flatten()).chain(poolers.map(|(name, _)| format!("pooler:{name}"))).collect();
        let site = crate::kinds::Site::new(&loaded.lab.file, &loaded.library, std::net::Ipv4Addr::LOCALHOST);
        LabEvidence { library, parts, paths, files: project_files(&site) }
    }

    /// The evidence with this name in a template.
    pub fn find(&self, name: &str, origin: &Origin<'_>) -> Evidence {
        match name.split_once(':') {
            Some(("outage", path)) => among(path, &self.paths, "outage:", evidence::outage),
            // A deployment can have more files than labrun's own project.
            Some(("file", path)) => match among(path, &self.files, "file:", evidence::file) {
                Evidence::Missing => Evidence::Unchecked,
                found => found,
            },
            Some((kind, path)) => typo(kind, ["outage", "file"])
                .map_or(Evidence::Missing, |near| Evidence::Misspelled(format!("{near}:{path}"))),
            None => match name {
                "roles" => Evidence::Is(evidence::roles()),
                "run" => Evidence::Is(evidence::run()),
                "settings" => Evidence::Is(evidence::settings()),
                _ => self.step(name, origin),
            },
        }
    }

    fn step(&self, name: &str, origin: &Origin<'_>) -> Evidence {
        let segments: Vec<&str> = name.split('/').collect();
        match segments.as_slice() {
            [step] => match origin {
                Origin::Experiment => {
                    let steps = TRIED_STEPS.iter().map(|name| ((*name).to_owned(), tried_step(name))).collect();
                    in_check(step, &steps, "")
                }
                Origin::Check(check) => match self.library.get(*check) {
                    Some(steps) => in_check(step, steps, ""),
                    // The lab does not use the check, so the template is not used either.
                    None => Evidence::Unchecked,
                },
                Origin::AnyCheck => Evidence::Unchecked,
                Origin::Nothing => Evidence::Missing,
            },
            [check, step] => {
                let checks = self.parts.values().flatten();
                let found = checks.clone().find(|(id, _)| *id == check);
                in_checks(check, found.map(|(_, steps)| steps), checks.map(|(id, _)| id), step, "")
            }
            [part, check, step] => match self.parts.get(*part) {
                Some(checks) => in_checks(check, checks.get(*check), checks.keys(), step, &format!("{part}/")),
                None => misspelled(part, self.parts.keys(), "", &format!("/{check}/{step}")),
            },
            _ => Evidence::Missing,
        }
    }
}

/// The steps of a check with the types of their results.
fn steps(check: &CheckFile) -> Steps {
    let workloads = workload::started(check.steps.iter().chain(&check.finally).map(|step| &step.action));
    let all = named_steps(&check.steps, "").chain(named_steps(&check.finally, "finally-"));
    all.map(|(step, id)| (id, step.result(&workloads))).collect()
}

fn in_checks<'a>(
    check: &str,
    found: Option<&Arc<Steps>>,
    checks: impl Iterator<Item = &'a String>,
    step: &str,
    before: &str,
) -> Evidence {
    match found {
        Some(steps) => in_check(step, steps, &format!("{before}{check}/")),
        None => misspelled(check, checks, before, &format!("/{step}")),
    }
}

fn in_check(step: &str, steps: &Steps, before: &str) -> Evidence {
    match steps.get(step) {
        Some(value) => Evidence::Is(evidence::step(value.clone())),
        None => {
            let others = OTHERS.iter().filter(|_| before.is_empty()).copied();
            let near = typo(step, steps.keys().map(String::as_str).chain(others));
            near.map_or(Evidence::Missing, |near| Evidence::Misspelled(format!("{before}{near}")))
        }
    }
}

fn among(name: &str, known: &[String], before: &str, is: fn() -> Type) -> Evidence {
    match known.iter().any(|known| known == name) {
        true => Evidence::Is(is()),
        false => misspelled(name, known, before, ""),
    }
}

/// The known name that `name` is a typing error of, with the rest of the evidence's name.
fn misspelled<'a>(name: &str, known: impl IntoIterator<Item = &'a String>, before: &str, after: &str) -> Evidence {
    let near = typo(name, known.into_iter().map(String::as_str));
    near.map_or(Evidence::Missing, |near| Evidence::Misspelled(format!("{before}{near}{after}")))
}
