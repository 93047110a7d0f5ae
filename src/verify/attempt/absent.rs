//! Tells a student why the project has no container for a node of the lab.

use labrun_compose::project::Project;
use labrun_lab::{Text, text};
use labrun_topology::ConfigFile;

pub(super) fn reason(node: &str, files: &[ConfigFile]) -> Text {
    let project = Project::read(files);
    let missing =
        text!("в проекте не найден контейнер для узла `{node}`", "the project has no container for the node `{node}`");
    let named = project.inactive.iter().find(|service| service.name == node);
    let Some(service) = named.or(project.inactive.first()) else { return missing };
    let (name, file, line) = (&service.name, &service.at.file, service.at.line);
    text!(
        "{missing}; `docker compose up` не запускает сервис `{name}` из-за его `profiles` ({file}:{line})",
        "{missing}; `docker compose up` does not start the service `{name}`, because of its `profiles` ({file}:{line})"
    )
}

#[cfg(test)]
#[test]
fn a_service_in_a_profile_is_named_with_its_line() {
    let text = "services:\n  db: {image: a}\n  init: {image: a, profiles: [setup]}\n";
    let found = reason("init", &[ConfigFile::plain("compose.yaml".to_owned(), text.to_owned())]);
    assert!(found.en().ends_with("`init`, because of its `profiles` (compose.yaml:3)"), "{found}");
}
