//! Finds where the isolated copy may have behaved differently from the project. A person then decides about the mark.

use std::path::Path;

use bollard::models::ChangeType;
use labrun_attach::Counterparts;
use labrun_compose::project::Project;
use labrun_diagnosis::{Diagnosis, Ending, Origin};
use labrun_engine::Engine;
use labrun_lab::model::{Text, Topology};
use labrun_lab::text;
use serde_json::{Map, Value};

use super::isolate::Copied;
use super::limits;

/// Settings that are dropped, and with which a service can fail on its author's computer.
const UNTESTED: [&str; 4] = ["blkio_config", "cpu_quota", "cpuset", "cpu_count"];

/// How the copy was made.
#[derive(Debug, Default)]
pub struct Differences {
    /// The service and the path of each file that is copied instead of mounted.
    pub copied: Vec<(String, String)>,
    /// The services as the project has them.
    pub services: Map<String, Value>,
    /// The files that were copied instead of mounted. One that labrun has changed has no source.
    pub files: Vec<Copied>,
    /// Why a failure can be due to the legacy builder.
    pub doubt_about_builder: Option<Text>,
    /// Whether the files of `RUN --mount` are in the layers of an image.
    pub has_mounts_in_image: bool,
    /// Whether the legacy builder has rejected a Dockerfile, and the machine has no other.
    pub has_rejected_dockerfile: bool,
    pub has_external_network: bool,
    /// The services whose servers change their mounted files, and also work if they cannot replace them.
    pub rewriting: Vec<String>,
}

impl Differences {
    /// Takes the lab's word for which servers rewrite their files. A script that replaces a mounted file would still fail.
    pub fn allow_rewriting(&mut self, found: &Counterparts, project: &Project, lab: &Topology) {
        let rewrites = lab.service_nodes().filter(|(_, node)| node.in_project.iter().any(|it| it.rewrites_config));
        let found = rewrites.filter_map(|(name, _)| found.nodes.iter().find(|it| it.node == name));
        for service in found.filter_map(|it| project.service(&it.service)) {
            let replaces =
                service.startup.commands.iter().any(|it| ["sed", "mv", "rm", "perl"].contains(&it.program()));
            if !replaces {
                self.rewriting.push(service.name.clone());
            }
        }
    }

    /// Why this failure can be the copy's.
    pub fn of_failure(&self, diagnosis: Option<&Diagnosis>) -> Option<Text> {
        let of_node = diagnosis.and_then(|found| {
            let (name, service) = self.services.get_key_value(found.node.as_ref()?)?;
            if found.ending == Some(Ending::OutOfMemory) && limits::lowers_memory(service) {
                return Some(text!(
                    "в копии у {name} только 1 ГиБ памяти, а проект разрешает больше",
                    "in the copy, {name} has only 1 GiB of memory, although the project allows more"
                ));
            }
            self.lacks_permission(found).then(|| {
                text!(
                    "в копии у подключённых к {name} файлов могут быть другие владелец и права, чем у автора",
                    "in the copy, the mounted files of {name} can have another owner and mode than the author's"
                )
            })
        });
        let of_network = text!(
            "в копии внешняя сеть пуста, и у неё другие адреса",
            "in the copy, the external network is empty and has other addresses"
        );
        // Compose itself fails if a fixed address is outside the network.
        let is_about_address = |found: &Diagnosis| {
            let text = found.error().map(|error| error.lines.join(" ").to_lowercase()).unwrap_or_default();
            found.node.is_none() && ["address", "subnet"].iter().any(|word| text.contains(word))
        };
        let is_about_network =
            diagnosis.is_some_and(|it| (it.origin == Origin::Network && !it.is_refusal()) || is_about_address(it));
        let of_network = (self.has_external_network && is_about_network).then_some(of_network);
        of_node.or(of_network).or_else(|| self.doubt_about_builder.clone())
    }

    /// Whether the node's error is about the permissions of a mounted file or folder.
    pub fn lacks_permission(&self, found: &Diagnosis) -> bool {
        let text = found.error().map(|error| error.lines.join(" ").to_lowercase()).unwrap_or_default();
        let mut paths = found.node.iter().filter_map(|name| self.services.get(name)).flat_map(bound_paths);
        paths.any(|path| text.contains(&path.to_lowercase()))
            && (text.contains("permission") || text.contains("not permitted"))
    }

    /// Why the project itself can fail where the copy has worked. The containers must still exist.
    pub async fn of_success(&self, engine: &Engine, project: &str) -> Vec<Text> {
        let mut found = Vec::new();
        for (id, name) in engine.project(project).containers().await.unwrap_or_default() {
            let Some(service) = self.services.get(&name) else { continue };
            found.extend(
                untested(service)
                    .map(|key| text!("копия {name} работала без `{key}`", "the copy of {name} ran without `{key}`")),
            );
            found.extend(self.forbidden_write(engine, &id, &name).await.map(|path| labrun_diagnosis::plain(&path)).map(|path| text!("{name} изменил {path}; в копии это возможно, а подключённый файл или `read_only` может этого не позволить", "{name} has changed {path}; the copy allows that, but a mounted file or `read_only` may not")));
        }
        found
    }

    /// A path that the container has written, although it is a mounted file or the container should be read-only.
    async fn forbidden_write(&self, engine: &Engine, id: &str, name: &str) -> Option<String> {
        let (container, service) = (engine.container(id), &self.services[name]);
        let files = Vec::from_iter(self.files.iter().filter(|file| file.service == name));
        let may_rewrite = |file: &Copied| self.rewriting.contains(&file.service) && is_writable(service, &file.target);
        for file in files.iter().filter(|file| !may_rewrite(file)) {
            if let Ok(before) = std::fs::read_to_string(&file.source)
                && container.file(&file.target).await.is_some_and(|now| now != before)
            {
                return Some(file.target.clone());
            }
        }
        if service["read_only"] != true {
            return None;
        }
        let mounts = container.inspect().await.ok()?.mounts.unwrap_or_default();
        let tmpfs = service["tmpfs"].as_array().map_or(std::slice::from_ref(&service["tmpfs"]), Vec::as_slice);
        let mut allowed = Vec::from_iter(tmpfs.iter().filter_map(|mount| mount.as_str()?.split(':').next()));
        allowed.extend(mounts.iter().filter_map(|mount| mount.destination.as_deref()));
        allowed.extend(
            files.iter().map(|file| file.target.as_str()).chain(["/usr/sbin/docker-init", "/sbin/docker-init"]),
        );
        let changes = engine.docker().container_changes(id).await.ok()??.into_iter();
        let mut added = changes.filter(|change| change.kind == ChangeType::_1).map(|change| change.path);
        added.find(|path| !allowed.iter().any(|it| Path::new(path).starts_with(it) || Path::new(it).starts_with(path)))
    }
}

fn is_writable(service: &Value, target: &str) -> bool {
    let mut mounts = service["volumes"].as_array().into_iter().flatten();
    mounts.any(|mount| {
        super::isolate::parts(mount).is_some_and(|it| it.1 == target) && !super::isolate::is_read_only(mount)
    })
}

fn untested(service: &Value) -> Option<&'static str> {
    let needs_collector = !matches!(service["logging"]["driver"].as_str(), None | Some("json-file" | "local" | "none"));
    UNTESTED.into_iter().find(|key| service.get(key).is_some()).or(needs_collector.then_some("logging"))
}

/// The paths in the container at which files or folders of the project are mounted.
fn bound_paths(service: &Value) -> impl Iterator<Item = String> {
    let mounts = service["volumes"].as_array().into_iter().flatten().filter_map(super::isolate::parts);
    mounts.filter(|(source, _)| source.as_ref().is_some_and(|source| source.starts_with('/'))).map(|(_, target)| target)
}

#[cfg(test)]
mod tests {
    use labrun_diagnosis::{Log, Node, Observations, Process};
    use serde_json::json;

    use super::*;

    #[test]
    fn only_a_server_may_rewrite_its_file_and_only_a_writable_one() {
        let text =
            "services:\n  a: {image: x, command: serve}\n  b: {image: x, command: sh -c 'sed -i s/a/b/ f; serve'}\n";
        let file = std::sync::Arc::new(labrun_lab::diagnostic::File::new("compose.yaml", text));
        let node = json!({"kind": "service", "in_project": {"rewrites_config": true}});
        let lab = serde_json::from_value(json!({"nodes": {"a": node, "b": node}})).unwrap();
        let found = |name: &str| labrun_attach::Counterpart {
            node: name.into(),
            service: name.into(),
            ports: [].into(),
            is_listening: true,
        };
        let (found, mut differences) =
            (Counterparts { nodes: vec![found("a"), found("b")], ..Default::default() }, Differences::default());
        differences.allow_rewriting(&found, &labrun_compose::Submission::of(&[file]).project, &lab);
        assert_eq!(differences.rewriting, ["a"]);
        assert_eq!(
            ["/a", "/b"].map(|path| is_writable(&json!({"volumes": ["/p:/a", "/p:/b:ro"]}), path)),
            [true, false]
        );
    }

    #[test]
    fn only_a_failure_that_the_isolation_can_cause_is_in_doubt() {
        let denied = "mkdir: cannot create directory '/data/pg': Permission denied";
        for (service, process, is_in_doubt) in [
            (json!({}), Process::OutOfMemory, true),
            (json!({"mem_limit": "24m"}), Process::OutOfMemory, false),
            (json!({"volumes": ["/project/data:/data:rw"]}), Process::Exited(1), true),
            (json!({"volumes": ["named:/data:rw"]}), Process::Exited(1), false),
        ] {
            let node = Node {
                name: "a".into(),
                process,
                symptom: Some(Text::default()),
                log: Log::of(denied),
                ..Node::default()
            };
            let copy = Differences { services: Map::from_iter([("a".into(), service.clone())]), ..Default::default() };
            assert_eq!(
                copy.of_failure(Observations::default().of_node(&node).as_ref()).is_some(),
                is_in_doubt,
                "{service}"
            );
        }
    }

    #[test]
    fn an_external_network_explains_a_wrong_address_but_no_invalid_file() {
        let copy = Differences { has_external_network: true, ..Default::default() };
        let is_in_doubt = |error: &str| {
            let quotes = vec![labrun_diagnosis::Quote { lines: vec![error.to_owned()], times: 1 }];
            copy.of_failure(Some(&Diagnosis { quotes, ..Diagnosis::new(Text::default(), Origin::Build) })).is_some()
        };
        assert_eq!(
            ["no configured subnet contains IP address 10.1.0.2", "undefined volume a"].map(is_in_doubt),
            [true, false]
        );
    }

    #[test]
    fn a_dropped_setting_that_can_stop_a_service_is_named() {
        let services = [json!({"cpuset": "9"}), json!({"logging": {"driver": "loki"}}), json!({"labels": {}})];
        assert_eq!(services.each_ref().map(untested), [Some("cpuset"), Some("logging"), None]);
    }
}
