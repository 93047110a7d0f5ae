//! The rules for a service.

use super::{Rules, listed};
use labrun_lab::yaml::{Data, Entry, Node};
use labrun_lab::{Text, text};

/// The keys that give no access, whatever their values are.
const HARMLESS: &[&str] = &[
    "annotations",
    "attach",
    "blkio_config",
    "cap_drop",
    "command",
    "configs",
    "container_name",
    "cpu_count",
    "cpu_percent",
    "cpu_period",
    "cpu_quota",
    "cpu_shares",
    "cpus",
    "cpuset",
    "depends_on",
    "develop",
    "dns",
    "dns_opt",
    "dns_search",
    "domainname",
    "entrypoint",
    "environment",
    "expose",
    "healthcheck",
    "hostname",
    "image",
    "init",
    "labels",
    "links",
    "logging",
    "mem_limit",
    "mem_reservation",
    "mem_swappiness",
    "memswap_limit",
    "networks",
    "pids_limit",
    "platform",
    "ports",
    "profiles",
    "pull_policy",
    "read_only",
    "restart",
    "scale",
    "secrets",
    "shm_size",
    "stdin_open",
    "stop_grace_period",
    "stop_signal",
    "sysctls",
    "tmpfs",
    "tty",
    "ulimits",
    "user",
    "working_dir",
];
/// The keys of `build` that give no access.
const BUILD: &[&str] = &[
    "args",
    "cache_from",
    "cache_to",
    "dockerfile_inline",
    "isolation",
    "labels",
    "no_cache",
    "platforms",
    "provenance",
    "pull",
    "sbom",
    "shm_size",
    "tags",
    "target",
];

impl Rules<'_> {
    /// Checks a service.
    pub(super) fn service(&mut self, service: &Node) {
        for entry in service.entries() {
            let key = entry.key.as_str();
            if HARMLESS.contains(&key) || key.starts_with("x-") {
                continue;
            }
            let value = &entry.value;
            match key {
                "volumes" => listed(value).for_each(|volume| self.volume(volume)),
                "build" => self.build(value),
                "env_file" => listed(value).for_each(|file| self.path(Some(file.get("path").unwrap_or(file)))),
                "extends" => self.path(value.get("file")),
                "deploy" => self.deploy(value),
                "extra_hosts" => self.hosts(value),
                "privileged" if is_off(value) => {}
                "privileged" => {
                    let what = text!(
                        "`privileged` открывает контейнеру весь компьютер",
                        "`privileged` gives the container access to the whole computer"
                    );
                    self.remove(entry, what);
                }
                "cap_add" | "devices" | "device_cgroup_rules" | "gpus" if value.items().is_empty() && is_off(value) => {
                }
                "cap_add" | "devices" | "device_cgroup_rules" | "gpus" => {
                    let what = text!(
                        "`{key}` открывает контейнеру ядро или устройства компьютера",
                        "`{key}` gives the container access to the kernel or devices of the computer"
                    );
                    self.remove(entry, what);
                }
                "network_mode" | "pid" | "ipc" | "uts" | "userns_mode" | "cgroup" => self.namespace(entry),
                "security_opt" => {
                    let is_safe =
                        |option: &Node| option.text().is_some_and(|text| text.starts_with("no-new-privileges"));
                    if !value.items().iter().all(is_safe) {
                        let what = text!(
                            "`security_opt` снимает защиту компьютера от контейнера",
                            "`security_opt` removes the protection of the computer from the container"
                        );
                        self.remove(entry, what);
                    }
                }
                _ => self.unknown(entry),
            }
        }
    }

    /// A namespace can be the container's own one or that of another service.
    fn namespace(&mut self, entry: &Entry) {
        let value = entry.value.text().unwrap_or_default();
        if matches!(value, "" | "none" | "private" | "shareable") || value.starts_with("service:") {
            return;
        }
        let key = &entry.key;
        let what = text!(
            "`{key}: {value}` убирает границу между контейнером и компьютером",
            "`{key}: {value}` removes the separation of the container from the computer"
        );
        self.remove(entry, what);
    }

    /// Only paths are checked. Other sources are volumes of the project.
    fn volume(&mut self, volume: &Node) {
        if let Data::Map(_) = volume.data {
            match volume.get("type").and_then(Node::text) {
                Some("bind") => self.path(volume.get("source")),
                Some("volume" | "tmpfs") | None => {}
                Some(other) => {
                    let what = text!("том типа `{other}` не разрешён", "a volume of the type `{other}` is not allowed");
                    self.add(volume, what, text!("используйте обычный том", "use an ordinary volume"));
                }
            }
            return;
        }
        let Some((source, _)) = volume.text().and_then(|text| text.split_once(':')) else { return };
        if source.contains(['/', '~', '$', '.']) && !self.paths.contains(source) {
            let is_socket = source.ends_with("docker.sock") || source.ends_with("podman.sock");
            let (what, advice) = match is_socket {
                true => (
                    text!(
                        "через сокет Docker контейнер управляет всем компьютером",
                        "with Docker's socket, the container controls the whole computer"
                    ),
                    text!("уберите этот том: кластеру он не нужен", "remove this volume; the cluster does not need it"),
                ),
                false => (
                    text!("`{source}` находится вне папки проекта", "`{source}` is outside the project's folder"),
                    text!(
                        "положите нужные файлы в папку проекта и укажите путь от неё: `./…`",
                        "put the files into the project's folder, and use a path relative to it: `./…`"
                    ),
                ),
            };
            self.add(volume, what, advice);
        }
    }

    fn build(&mut self, build: &Node) {
        if build.text().is_some() {
            return self.path(Some(build));
        }
        for entry in build.entries() {
            let value = &entry.value;
            match entry.key.as_str() {
                key if BUILD.contains(&key) => {}
                "context" => self.path(Some(value)),
                "dockerfile" => self.dockerfile(value, build.get("context").and_then(Node::text).unwrap_or(".")),
                "additional_contexts" => {
                    let contexts = value.entries().iter().map(|entry| &entry.value).chain(value.items());
                    contexts.for_each(|context| {
                        let named = context.text().and_then(|text| text.split_once('=')).map(|(_, path)| path);
                        let path = named.or(context.text()).unwrap_or_default();
                        if !self.paths.contains(path) {
                            self.path(Some(context));
                        }
                    });
                }
                "extra_hosts" => self.hosts(value),
                "network" if matches!(value.text(), Some("none" | "default")) => {}
                "privileged" if is_off(value) => {}
                _ => self.unknown(entry),
            }
        }
    }

    /// Its path starts at the context, and the builder's errors quote its lines.
    fn dockerfile(&mut self, dockerfile: &Node, context: &str) {
        let Some(path) = dockerfile.text().filter(|_| self.paths.contains(context)) else { return };
        let joined = if path.starts_with(['/', '~']) { path.to_owned() } else { format!("{context}/{path}") };
        if !self.paths.contains(&joined) {
            self.outside(dockerfile, path);
        }
    }

    /// Devices can also be reserved here.
    fn deploy(&mut self, deploy: &Node) {
        if let Some(devices) = deploy.find(&["resources", "reservations", "devices"]) {
            let what = text!(
                "`devices` открывает контейнеру устройства компьютера",
                "`devices` gives the container access to devices of the computer"
            );
            self.add(devices, what, text!("уберите `devices`", "remove `devices`"));
        }
    }

    fn hosts(&mut self, hosts: &Node) {
        let texts = hosts.items().iter().chain(hosts.entries().iter().map(|entry| &entry.value));
        if texts.filter_map(Node::text).any(|text| text.ends_with("host-gateway")) {
            let what = text!(
                "`host-gateway` — это адрес самого компьютера",
                "`host-gateway` is the address of the computer itself"
            );
            self.add(hosts, what, text!("уберите его из `extra_hosts`", "remove it from `extra_hosts`"));
        }
    }

    fn remove(&mut self, entry: &Entry, what: Text) {
        let key = &entry.key;
        let advice = text!(
            "уберите `{key}`: PostgreSQL, Patroni, ZooKeeper, etcd и HAProxy работают без него",
            "remove `{key}`; PostgreSQL, Patroni, ZooKeeper, etcd and HAProxy work without it"
        );
        let finding = labrun_lab::Diagnostic::error(labrun_lab::Code::HostAccess, what);
        self.findings.push(finding.at(self.file, entry.key_span.clone(), "").advice(advice));
    }
}

fn is_off(value: &Node) -> bool {
    matches!(value.scalar().as_deref(), None | Some("false" | "no" | "off" | "0"))
}
