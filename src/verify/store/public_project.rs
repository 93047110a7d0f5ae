//! The files of a deployment's project as a run has them.

use labrun_compose::files::GitRules;
use labrun_deploy::{BackendKind, Deployment};
use labrun_lab::Loaded;
use labrun_topology::ConfigFile;

/// The files without their secrets, and without the text of those that Git ignores.
pub(crate) fn files(loaded: &Loaded, deployment: &Deployment) -> Vec<ConfigFile> {
    let plan = &deployment.plan;
    if deployment.kind() == BackendKind::Attached {
        return plan.public_project(true, &plan.ignored_files);
    }
    plan.public_project(false, &[made_from_ignored_files(loaded, &plan.project), plan.ignored_files.clone()].concat())
}

/// The paths in the project whose sources in the lab's folder Git ignores.
fn made_from_ignored_files(loaded: &Loaded, project: &[ConfigFile]) -> Vec<String> {
    let Ok(Some(folder)) = loaded.library.folder("") else { return Vec::new() };
    let rules = GitRules::of(&folder);
    let mut ignored = Vec::new();
    for (target, source) in sources(loaded) {
        for file in project {
            let Some(below) = file.path.strip_prefix(&target) else { continue };
            if (below.is_empty() || below.starts_with('/')) && rules.ignores(&format!("{source}{below}")) {
                ignored.push(file.path.clone());
            }
        }
    }
    ignored
}

/// Each file or folder that a node gets: its path in the project, and that in the lab's folder.
fn sources(loaded: &Loaded) -> Vec<(String, String)> {
    let topology = &loaded.lab.file.topology;
    let of_services = topology.service_nodes().map(|(name, node)| (name, &node.files));
    let of_servers = topology.postgres_nodes().map(|(name, node)| (name, &node.files));
    let mut sources = Vec::new();
    for (name, files) in of_services.chain(of_servers) {
        for (path, file) in files {
            let source = file.source();
            if let Some(from) = source.template.or(source.copy) {
                sources.push((format!("{name}/{}", path.trim_matches('/')), from));
            }
        }
    }
    for (name, node) in topology.service_nodes() {
        sources.extend(node.build.clone().map(|folder| (format!("{name}.image"), folder)));
    }
    sources
}
