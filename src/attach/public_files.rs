//! Chooses the files of a project that runs and reports get, and finds the secrets to mask in them and in all output.
//!
//! A folder also has files that have nothing to do with the lab, such as the settings of a production system. So a file is
//! taken because a service uses it, and not because nothing speaks against it.

use std::path::Path;

use super::containers::Containers;
use super::service_files::{is_given, is_private};
use labrun_compose::files::GitRules;
use labrun_compose::project::TextFiles;
use labrun_compose::{Submission, secrets};
use labrun_topology::ConfigFile;

/// What must not leave a project.
#[derive(Debug, Clone, Default)]
pub struct Private {
    /// Its secrets, as far as they can be masked everywhere.
    pub secrets: Vec<String>,
    /// The files that Git ignores. The checks need them, but their text is in no run.
    pub ignored: Vec<String>,
}

/// Whether Compose, a build or a service that has a container reads this file.
pub fn is_used(path: &str, submission: &Submission, containers: &Containers) -> bool {
    let project = &submission.project;
    if project.compose.as_deref() == Some(path) || project.parts.iter().any(|part| part == path) {
        return true;
    }
    // A server's own configuration can be anywhere in a mount of the whole project.
    let of_members = submission.members.iter().filter(|member| member.has_file).map(|member| &member.file.name);
    let of_proxies = submission.proxies.iter().filter(|(_, runs)| runs.is_some()).map(|(proxy, _)| &proxy.file.name);
    if of_members.chain(of_proxies).any(|name| name == path) {
        return true;
    }

    let started = project.inactive.iter().filter(|it| containers.all.iter().any(|found| found.service == it.name));
    for service in project.services.iter().chain(started) {
        let is_dockerfile = service.dockerfile.as_deref() == Some(path);
        if is_dockerfile || (is_given(project, service, path) && !is_private(project, path)) {
            return true;
        }
    }
    false
}

/// What is private in the chosen `files`, and in what the services get besides them. `root` is the project's folder.
pub fn private(files: &[ConfigFile], submission: &Submission, containers: &Containers, root: Option<&Path>) -> Private {
    let folder = root.map(|root| TextFiles { root, output: root });
    let mut found = secrets::of_services(&submission.project, folder);
    for file in files {
        found.extend(labrun_lab::secrets::values(&file.path, &file.content));
    }
    // A container can have its variables from the shell that started it.
    for container in &containers.all {
        found.extend(secrets::in_variables(&container.environment));
    }

    let mut ignored = Vec::new();
    if let Some(rules) = root.map(GitRules::of) {
        ignored.extend(files.iter().filter(|file| rules.ignores(&file.path)).map(|file| file.path.clone()));
    }
    Private { secrets: labrun_lab::secrets::distinctive(found, &secrets::names(submission)), ignored }
}
