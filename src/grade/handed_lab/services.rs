//! The services in a student's lab. Their commands, variables and files can all start programs, so on the local backend
//! only those of the course run.

use std::path::Path;

use labrun_deploy::sketch;
use labrun_lab::kinds::service::ServiceNode;
use labrun_lab::library::in_folder;
use labrun_lab::model::{Node, Topology};
use labrun_lab::{Library, Loaded};
use serde_json::{Value, json};

use crate::course::Course;

/// What a service runs, with the texts of its files instead of their names. `None` if a file cannot be read.
pub fn program(node: &ServiceNode, library: &Library) -> Option<Value> {
    let texts = node.sources(library).ok()?.into_iter().map(|(path, text)| (path, text.replace("\r\n", "\n")));
    let ways = node.files.values().map(|file| file.source()).map(|source| (source.copy.is_some(), source.secret));
    // Everything else counts, also settings that are added later.
    let rest = with_choices_of(ServiceNode { files: Default::default(), ..node.clone() }, &ServiceNode::default());
    Some(json!([rest, texts.collect::<Vec<_>>(), ways.collect::<Vec<_>>()]))
}

/// `node` with the settings of `student` that cannot start a program.
fn with_choices_of(node: ServiceNode, student: &ServiceNode) -> ServiceNode {
    let ServiceNode { needs, host, zone, ports, publish, stop_signal, .. } = student.clone();
    ServiceNode { needs, host, zone, ports, publish, stop_signal, ..node }
}

/// Replaces each service of the student's lab in `dir` by the same one of the course, as it was given out or as it is
/// correct. The error is the name of a service that is neither.
pub fn replace(student: &mut Topology, dir: &Path, course: &Course) -> Result<(), String> {
    let (given, own_files) = (course.visible(), in_folder(dir));
    // Roles are recognized by commands, too.
    student.roles.clone_from(&given.lab.file.topology.roles);
    for (name, node) in &mut student.nodes {
        let Node::Service(own) = node else { continue };
        let runs = program(own, &own_files).ok_or_else(|| name.clone())?;
        let mut known =
            std::iter::once(&given.lab.file.topology).chain(course.correct()).flat_map(Topology::service_nodes);
        let same = known.find(|(other, node)| other == name && program(node, &given.library).as_ref() == Some(&runs));
        **own = with_choices_of(same.ok_or_else(|| name.clone())?.1.clone(), own);
    }
    Ok(())
}

/// Whether the templates of services would get a superuser from the student that a script could take for a command.
pub fn has_foreign_login(student: &Loaded, course: &Course) -> bool {
    let topology = &student.lab.file.topology;
    if topology.service_nodes().next().is_none() && topology.postgres_nodes().all(|(_, node)| node.files.is_empty()) {
        return false;
    }
    let login = |lab| sketch(lab, 0).ok().map(|plan| [plan.credentials.superuser, plan.credentials.superuser_password]);
    let is_word = |text: &String| text.chars().all(|c| c.is_ascii_alphanumeric() || c == '_');
    // A lab without a plan does not start.
    login(student).is_some_and(|own| !own.iter().all(is_word) && Some(own) != login(course.visible()))
}

/// The other nodes of a topology.
pub fn without(topology: &Topology) -> Topology {
    let mut rest = topology.clone();
    rest.roles.clear();
    rest.nodes.retain(|_, node| !matches!(node, Node::Service(_)));
    rest
}
