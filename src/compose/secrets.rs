//! The secrets of a project that its files do not show by a key: those that reach a service through variables or as files.

use crate::Submission;
use crate::lab::secrets;
use crate::project::{Project, TextFiles};

/// Parts of the names of files that consist of a secret.
const NAMES_OF_FILES: [&str; 3] = ["passw", "secret", "token"];

/// The secrets in the variables of a service or a container.
pub fn in_variables<'a>(variables: impl IntoIterator<Item = (&'a String, &'a String)>) -> Vec<String> {
    let mut found = Vec::new();
    for (name, value) in variables {
        if secrets::is_secret(name, value) {
            found.push(value.clone());
        }
        found.extend(secrets::values("", value));
    }
    found
}

/// Whether a file has nothing but a secret: it is one word, and either one of Compose's `secrets` or named like one.
pub fn is_whole_file(project: &Project, path: &str, text: &str) -> bool {
    let name = path.rsplit('/').next().unwrap_or(path).to_lowercase();
    let is_marked = project.services.iter().any(|service| service.has_secret(path))
        || NAMES_OF_FILES.iter().any(|part| name.contains(part));
    is_marked && text.split_whitespace().count() == 1
}

/// The secrets that the services get in variables, and in the mounted files of `folder`.
pub fn of_services(project: &Project, folder: Option<TextFiles<'_>>) -> Vec<String> {
    let mut found = Vec::new();
    for service in &project.services {
        found.extend(in_variables(&service.environment));
        for path in service.volumes.iter().filter(|volume| volume.is_path).flat_map(|volume| &volume.source) {
            let Some(text) = folder.and_then(|folder| folder.read(path)) else { continue };
            if is_whole_file(project, path, &text) {
                found.push(text.trim().to_owned());
            }
            found.extend(secrets::values(path, &text));
        }
    }
    found
}

/// The names of services, users and databases. A password that is such a name cannot be masked everywhere.
pub fn names(submission: &Submission) -> Vec<String> {
    let mut names = Vec::new();
    for service in &submission.project.services {
        names.extend(service.names().chain(&service.image).cloned());
        for (name, value) in &service.environment {
            if ["USER", "USERNAME", "_DB", "DATABASE", "_NAME", "SCOPE"].iter().any(|end| name.ends_with(end)) {
                names.push(value.clone());
            }
        }
    }
    for member in &submission.members {
        names.extend(member.name());
        names.extend(member.text(&["scope"]));
        for user in ["superuser", "replication", "rewind"] {
            names.extend(member.text(&["postgresql", "authentication", user, "username"]));
        }
    }
    names
}
