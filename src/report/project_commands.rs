//! The commands of Docker for a student's compose project.
//!
//! The run may have used a copy with other names, so these come from the project's files.

use super::commands::quoted;
use super::shown::Terminal;
use labrun_compose::haproxy::ADDED_STATISTICS_PORT;
use labrun_compose::project::{Project, Service};
use labrun_record::{NodeFacts, Run, Transcript};

/// A run on a compose project that labrun did not write.
pub struct OwnProject<'r> {
    run: &'r Run,
    project: &'r Project,
}

impl<'r> OwnProject<'r> {
    /// `None` for any other run.
    pub fn of(run: &'r Run, project: &'r Project) -> Option<Self> {
        (run.backend == "attached" && project.compose.is_some()).then_some(OwnProject { run, project })
    }

    /// A transcript with the project's name for the container.
    pub fn terminal(&self, ran: &Transcript) -> Option<Terminal> {
        let output = match self.container_name(&ran.node) {
            Some(name) => ran.output.replace(&ran.container, name),
            // Compose prints its own messages when it stops or starts a container.
            None if ran.argv.is_empty() => return None,
            None => ran.output.clone(),
        };
        Some(Terminal { command: self.command(&ran.verb, &ran.node, &ran.argv)?, output })
    }

    /// `docker exec NAME ARGV`, or the same with Compose if it chooses the container's name. `None` for a node that is not in
    /// the files, such as the lab's client.
    pub fn command(&self, verb: &str, node: &str, argv: &[String]) -> Option<String> {
        let start = match self.container_name(node) {
            Some(name) => format!("docker {verb} {}", quoted(name)),
            None => format!("{} {verb} {}", compose(self.project), quoted(&self.service(node)?.name)),
        };
        Some(argv.iter().fold(start, |all, word| format!("{all} {}", quoted(word))))
    }

    /// Whether the node is a proxy whose statistics page exists only in the copy that labrun has checked.
    pub fn has_added_statistics(&self, node: &str) -> bool {
        let is_added = self.node(node).is_some_and(|node| node.service.port("stats") == Some(ADDED_STATISTICS_PORT));
        is_added && !self.run.project.iter().any(|file| file.content.contains(&ADDED_STATISTICS_PORT.to_string()))
    }

    /// The ports that the files publish for a node: (host port, node port).
    pub fn published(&self, node: &str) -> Vec<(u16, u16)> {
        let ports = self.service(node).into_iter().flat_map(|service| &service.ports);
        ports.filter_map(|port| Some((port.host.as_ref()?.parse().ok()?, port.container.parse().ok()?))).collect()
    }

    fn service(&self, node: &str) -> Option<&'r Service> {
        self.project.services.iter().chain(&self.project.inactive).find(|service| service.name == self.name(node))
    }

    /// The project's name for a node.
    fn name<'a>(&'a self, node: &'a str) -> &'a str {
        self.node(node).and_then(|node| node.compose_service.as_deref()).unwrap_or(node)
    }

    fn node(&self, name: &str) -> Option<&'r NodeFacts> {
        self.run.nodes.iter().find(|node| node.name == name)
    }

    fn container_name(&self, node: &str) -> Option<&'r str> {
        self.service(node)?.container_name.as_deref().filter(|name| !name.contains('$'))
    }
}

/// `docker compose` with the profiles that the project needs.
pub fn compose(project: &Project) -> String {
    project.profiles.iter().fold("docker compose".to_owned(), |all, name| format!("{all} --profile {}", quoted(name)))
}
