//! The labels with which a compose file names the lab's nodes and ports itself.

use std::num::NonZeroU16;

use indexmap::IndexMap;

use super::MappingProblem;
use labrun_compose::project::{Label, Project, Service};
use labrun_lab::diagnostic::listed;
use labrun_lab::model::Topology;
use labrun_lab::{Text, text};

/// The start of their names.
pub const PREFIX: &str = "labrun.";
pub const NODE: &str = "labrun.node";
pub const PORT: &str = "labrun.port.";

/// Those of one service.
#[derive(Debug, Clone, Default)]
pub struct Labels {
    pub node: Option<Label>,
    /// By the port's name.
    pub ports: IndexMap<String, Label>,
}

impl Labels {
    pub fn of(service: &Service) -> Labels {
        let port = |(key, label): (&String, &Label)| Some((key.strip_prefix(PORT)?.to_owned(), label.clone()));
        Labels { node: service.labels.get(NODE).cloned(), ports: service.labels.iter().filter_map(port).collect() }
    }
}

pub fn wrong(service: &str, label: &Label, why: Text) -> MappingProblem {
    let place = format!("{}:{}", label.at.file, label.at.line);
    MappingProblem::Label { service: service.to_owned(), place, why }
}

/// Finds the mistakes in the labels that show without a start.
pub fn check_labels(project: &Project, lab: &Topology) -> Result<(), MappingProblem> {
    let nodes = Vec::from_iter(lab.nodes_to_find().map(|(name, _)| name));
    let mut taken = IndexMap::new();
    for service in project.services.iter().filter(|_| !nodes.is_empty()) {
        for (key, label) in service.labels.iter().filter(|(key, _)| key.starts_with(PREFIX)) {
            let value = label.value.as_str();
            let other = if key == NODE { taken.insert(value, &service.name) } else { None };
            let why = match (key.strip_prefix(PORT), other) {
                (Some(port), _) if !nodes.iter().flat_map(|node| lab.ports_of(node)).any(|it| it.name == port) => {
                    Some(text!("в лабораторной нет порта `{port}`", "the lab has no port `{port}`"))
                }
                (Some(_), _) => (value.parse::<NonZeroU16>().is_err())
                    .then(|| text!("`{value}` — не номер порта", "`{value}` is not the number of a port")),
                _ if key != NODE => Some(text!("метки `{key}` не существует", "there is no label `{key}`")),
                _ if !nodes.contains(&value) => Some(text!(
                    "метка `{NODE}` называет `{value}`, а назвать можно только {}",
                    "the label `{NODE}` names `{value}`, but it can only name {}",
                    listed(nodes.iter().copied())
                )),
                (_, other) => other.map(|other| {
                    text!(
                        "метка `{NODE}: {value}` уже есть у сервиса `{other}`",
                        "the service `{other}` already has the label `{NODE}: {value}`"
                    )
                }),
            };
            if let Some(why) = why {
                return Err(wrong(&service.name, label, why));
            }
        }
    }
    Ok(())
}
