//! Rules for the networks, volumes, configs and secrets that must exist before the start. They are no mistake if the
//! instructions or another compose file create them.

use std::sync::Arc;

use crate::Located;
use crate::lab::diagnostic::{Code, Diagnostic, File};
use crate::lab::localized;
use crate::lab::yaml::{self, Entry, Node};
use labrun_compose::project::expand;
use labrun_compose::submission::Submission;
use labrun_compose::surroundings::is_external_resource;

/// The most resources of a kind, and other compose files, that are looked at.
const MAX_JUDGED: usize = 20;

fn entries<'a>(tree: &'a Node, section: &str) -> &'a [Entry] {
    tree.get(section).map(Node::entries).unwrap_or_default()
}

fn name(entry: &Entry) -> String {
    let name = entry.value.get("name").or(entry.value.find(&["external", "name"])).and_then(Node::text);
    expand(name.unwrap_or(&entry.key), &|_| None)
}

/// Compose leaves out what no service uses.
fn is_used(submission: &Submission, section: &str, key: &str) -> bool {
    let mut services = submission.project.services.iter();
    match section {
        "networks" => services.any(|service| service.is_in_network(key)),
        "volumes" => services.flat_map(|service| &service.volumes).any(|volume| volume.source.as_deref() == Some(key)),
        _ => {
            let all = submission.compose_trees.iter().flat_map(|(_, tree)| entries(tree, "services"));
            let mut items = all.filter_map(|service| service.value.get(section)).flat_map(Node::items);
            items.any(|item| item.get("source").unwrap_or(item).text() == Some(key))
        }
    }
}

/// Whether another project of the folder creates it. Without `name`, Compose puts the project's name in front.
fn is_of_other_project(others: &[Node], section: &str, wanted: &str) -> bool {
    let mut own = others.iter().flat_map(|tree| entries(tree, section)).filter(|one| !is_external_resource(&one.value));
    own.any(|one| one.value.get("name").is_some() && name(one) == wanted || wanted.ends_with(&format!("_{}", one.key)))
        || wanted.ends_with("_default")
            && others.iter().any(|tree| entries(tree, section).iter().all(|one| !is_external_resource(&one.value)))
}

/// Whether a deployment of a stack creates a network.
fn is_of_stack(submission: &Submission, name: &str) -> bool {
    let mut own = submission.compose_trees.iter().flat_map(|(_, tree)| entries(tree, "networks"));
    name.strip_suffix("_default")
        .is_some_and(|stack| submission.folder.explains(&["stack deploy", &format!(" {stack}")]))
        || own.any(|own| !is_external_resource(&own.value) && name.ends_with(&format!("_{}", own.key)))
            && submission.folder.explains(&["stack deploy"])
}

/// Whether the instructions, a playbook or a comment have a step that can create it.
fn has_step(submission: &Submission, kind: &str, name: &str) -> bool {
    let skips_scripts = std::cell::LazyCell::new(|| super::scope::skips_scripts(submission));
    let has = |texts: &[&str]| {
        let is_in = |line: &str| texts.iter().all(|text| line.contains(text));
        let has_it = |file: &&Arc<File>| file.text.contains(texts[0]) && file.text.lines().any(is_in);
        let mut files = submission.files().chain(submission.folder.texts.values()).filter(has_it);
        files.any(|file| !(file.name.ends_with(".sh") && *skips_scripts))
    };
    let command = format!("{kind} create");
    // The name can be in a variable, or in the next line.
    [name, "$", "{{", "\\", "%"].iter().any(|text| has(&[&command, text]))
        || has(&[&format!("docker_{kind}:")])
        || name.contains('$') && has(&[&command])
}

/// Reports a network of a stack that the instructions create only for one host.
fn local_network(submission: &Submission, name: &str) -> Option<Diagnostic> {
    let folder = &submission.folder;
    let is_local = folder.explains(&[&format!("network create {name}")])
        && folder.explains(&["stack deploy", submission.compose.as_ref()?.name.rsplit('/').next()?])
        && !["overlay", "scope", "\\"].iter().any(|word| folder.explains(&["network create", word, name]));
    let message = localized!(
        "стеку нужна сеть overlay, а инструкции создают `{name}` как локальную",
        "a stack needs an overlay network, but the instructions create `{name}` as a local one"
    );
    let help =
        localized!("создайте её с `--driver overlay --attachable`", "create it with `--driver overlay --attachable`");
    is_local.then(|| Diagnostic::warning(Code::NotProvided, message).advice(help))
}

pub(crate) fn judge(submission: &Submission) -> Vec<Diagnostic> {
    let is_swarm = submission.surroundings.is_deployed;
    let others = submission.other_compose_files.iter().take(MAX_JUDGED).filter_map(|file| yaml::parse(file).ok());
    let others: Vec<_> = others.collect();
    let mut findings = Vec::new();
    for (file, tree) in &submission.compose_trees {
        // Such files are checked together, but can be started one after the other.
        let in_other_folders = || {
            let trees = submission.compose_trees.iter().take(MAX_JUDGED);
            trees.filter(|(other, _)| !super::companions::is_beside(&other.name, &file.name))
        };
        for (section, kind) in
            [("networks", "network"), ("volumes", "volume"), ("configs", "config"), ("secrets", "secret")]
        {
            for entry in
                entries(tree, section).iter().filter(|entry| is_external_resource(&entry.value)).take(MAX_JUDGED)
            {
                let name = name(entry);
                if kind == "network" && is_used(submission, section, &entry.key) {
                    findings.extend(local_network(submission, &name).map(|one| one.on(file, entry.key_span.clone())));
                }
                let is_provided = match kind {
                    "network" => ["host", "bridge"].contains(&name.as_str()) || is_of_stack(submission, &name),
                    // A swarm creates a volume when a task needs it.
                    "volume" => is_swarm,
                    // The instructions, or a script that sets the variable, can be above the folder.
                    _ => name.contains('$') || submission.folder.readme().is_none(),
                };
                if is_provided
                    || !is_used(submission, section, &entry.key)
                    || is_of_other_project(&others, section, &name)
                    || in_other_folders()
                        .any(|(_, tree)| is_of_other_project(std::slice::from_ref(tree), section, &name))
                    || has_step(submission, kind, &name)
                {
                    continue;
                }
                let message = localized!(
                    "Compose не создаёт внешний ресурс `{name}` и без него ничего не запускает",
                    "Compose does not create the external {kind} `{name}`, and starts nothing without it"
                );
                let arguments = match kind {
                    "network" if is_swarm => format!("--driver overlay {name}"),
                    "network" if file.text.contains("ipv4_address") => format!("--subnet … {name}"),
                    "config" | "secret" => format!("{name} …"),
                    _ => name,
                };
                let help = localized!(
                    "выполните сначала `docker {kind} create {arguments}` и напишите об этом в README",
                    "run `docker {kind} create {arguments}` first, and say so in the README"
                );
                findings.push(
                    Diagnostic::warning(Code::NotProvided, message).on(file, entry.key_span.clone()).advice(help),
                );
            }
        }
    }
    findings
}

#[cfg(test)]
mod tests {
    use crate::tests::cases::{COMPOSE, reports};

    #[test]
    fn a_resource_that_is_used_needs_a_step_with_its_name() {
        let declared = (COMPOSE, "", "networks: {edge: {external: true}}\nconfigs: {page: {external: true}}\n");
        let used = (COMPOSE, "  proxy:\n", "  web: {image: nginx, networks: [edge], configs: [page]}\n  proxy:\n");
        let network = "external network `edge`";
        assert!(reports(&[declared, used], network));
        assert!(reports(&[declared, used, ("README.md", "", "A shop.\n")], "external config `page`"));
        assert!(!reports(&[declared], "external"));
        assert!(reports(&[declared, used, ("README.md", "", "docker network create other\n")], network));
        assert!(!reports(&[declared, used, ("README.md", "", "docker network create edge\n")], network));
        let other = "services: {a: {image: nginx}}\nnetworks: {own: {name: edge}, far: {external: true}}\n";
        assert!(!reports(&[declared, used, ("other.yml", "", other)], network));
    }
}
