//! Why the lab's nodes are not known in a project.

use miette::Diagnostic;

use super::labels::{NODE, PORT};
use labrun_lab::diagnostic::listed;
use labrun_lab::locale::lang;
use labrun_lab::model::Text;
use labrun_lab::{localized, text};

/// Why the lab's nodes are not known in a project.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error, Diagnostic)]
pub enum MappingProblem {
    /// No container is left for a node.
    #[error("{}", localized!("сервис `{node}` из лабораторной не найден в проекте ({})",
        "the lab's service `{node}` was not found in the project ({})", seen.get(lang())))]
    #[diagnostic(code(LR0864), help("{}", node_advice(node)))]
    Missing {
        /// The lab's node.
        node: String,
        /// The state of each container.
        seen: Text,
    },
    /// The project has nodes of the lab, but no container at all is left for this one.
    #[error("{}", localized!("для узла `{node}` из лабораторной в проекте нет контейнера ({})",
        "the project has no container for the lab's node `{node}` ({})", seen.get(lang())))]
    #[diagnostic(code(LR0864), help("{}", localized!("добавьте сервис для него", "add a service for it")))]
    TooFew {
        /// The lab's node.
        node: String,
        /// The state of each container.
        seen: Text,
    },
    /// Several containers fit a node equally well.
    #[error("{}", localized!("узлом `{node}` из лабораторной может быть любой из сервисов {}",
        "the lab's node `{node}` can be any of the services {}", listed(services.iter().map(String::as_str))))]
    #[diagnostic(code(LR0895), help("{}", node_advice(node)))]
    Ambiguous {
        /// The lab's node.
        node: String,
        /// The project's services.
        services: Vec<String>,
    },
    /// Nothing shows which port of a container is meant.
    #[error("{}", localized!("{}, и неясно, где у него порт `{port}` из лабораторной",
        "{}, and it is not clear where it has the lab's port `{port}`", seen.get(lang())))]
    #[diagnostic(code(LR0895), help("{}", port_advice(service, port)))]
    AmbiguousPort {
        /// The project's service.
        service: String,
        /// The port's name in the lab.
        port: String,
        /// The state of the container.
        seen: Text,
    },
    /// A label is wrong.
    #[error("{place}: {}", why.get(lang()))]
    #[diagnostic(code(LR0896), help("{}", localized!(
        "исправьте или уберите метку; пишут `{NODE}: УЗЕЛ` и `{PORT}ИМЯ: ПОРТ_КОНТЕЙНЕРА`",
        "correct or remove the label; the forms are `{NODE}: NODE` and `{PORT}NAME: CONTAINER_PORT`")))]
    Label {
        /// The project's service.
        service: String,
        /// `FILE:LINE`.
        place: String,
        /// What is wrong.
        why: Text,
    },
}

/// An error with its remedy and its code, for results.
pub fn with_remedy(error: &dyn Diagnostic) -> Text {
    Text::each(|_| {
        let help = error.help().map(|help| format!("; {help}")).unwrap_or_default();
        format!("{error}{help}{}", error.code().map(|code| format!(" ({code})")).unwrap_or_default())
    })
}

pub fn node_advice(node: &str) -> Text {
    text!(
        "чтобы указать нужный сервис, добавьте ему в файле compose `labels: {{{NODE}: {node}}}`",
        "to name the right service, give it `labels: {{{NODE}: {node}}}` in the compose file"
    )
}

pub fn port_advice(service: &str, port: &str) -> Text {
    text!(
        "чтобы указать порт, добавьте сервису `{service}` в файле compose `labels: {{{PORT}{port}: НОМЕР}}`",
        "to name the port, give `{service}` `labels: {{{PORT}{port}: NUMBER}}` in the compose file"
    )
}
