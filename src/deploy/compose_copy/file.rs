//! The compose file of the copy. Each service keeps what says how it runs, and loses what would reach the user's own containers,
//! data or machine.

use std::path::Path;

use bollard::models::ImageConfig;
use labrun_lab::{Text, text};
use labrun_topology::Plan;
use serde_json::{Map, Value, json};

use super::database;
use super::members::{Member, Role};
use super::mounts::{Copied, Mounts};
use super::resolved::{Project, Service};
use crate::DockerPlacement;
use crate::backends::containers::{Resolver, names};

/// The settings of every service that stay as they are. `labels` do not, because a proxy on this machine could follow them.
const KEPT: &str = "cap_add cap_drop command cpus domainname entrypoint extra_hosts group_add init mem_limit mem_reservation \
                    memswap_limit pids_limit platform post_start pre_stop security_opt shm_size stdin_open sysctls tty ulimits \
                    working_dir";
/// Those that stay unless labrun-agent runs in the container.
const KEPT_WITHOUT_AGENT: &str = "healthcheck read_only restart stop_grace_period stop_signal tmpfs user";
/// Settings of a build that would write to the user's images or caches.
const NOT_BUILT: [&str; 2] = ["tags", "cache_to"];

/// What the file is made from.
pub struct Sources<'a> {
    pub project: &'a Project,
    pub members: &'a [Member],
    pub plan: &'a Plan,
    pub placement: &'a DockerPlacement,
    /// Files outside of this folder are not copied.
    pub root: &'a Path,
    /// What the services get as `/etc/resolv.conf`.
    pub resolver_file: &'a Path,
}

pub struct CopyFile {
    pub document: Value,
    /// What must be copied into the containers before they start.
    pub copied: Vec<Copied>,
    /// How the copy differs from the project.
    pub notes: Vec<Text>,
}

impl CopyFile {
    pub fn new(sources: &Sources<'_>) -> CopyFile {
        let mut mounts = Mounts::new(sources.project, sources.root);
        let mut notes = Vec::new();
        let mut services = Map::new();
        for member in sources.members {
            let mut settings = sources.settings(member);
            mounts.add(member, &mut settings);
            sources.mount_resolver(member, &mut settings);
            services.insert(member.name.clone(), Value::Object(settings));
            notes.extend(lost_access(&member.service, sources.project.service_of(member)));
        }

        let volume = json!({"labels": sources.labels()});
        let volumes: Map<_, _> = mounts.volumes.iter().map(|name| (name.clone(), volume.clone())).collect();
        let network = json!({"external": true, "name": names::network(sources.placement)});
        let mut document = json!({"services": services, "volumes": volumes, "networks": {"default": network}});
        for (kind, name, source) in mounts.inline {
            document[kind][name] = source;
        }

        notes.extend(mounts.notes);
        notes.dedup();
        CopyFile { document, copied: mounts.copied, notes }
    }

    pub fn image_of(&self, name: &str) -> &str {
        self.document["services"][name]["image"].as_str().unwrap_or_default()
    }

    /// Lets a script decide between the service's own server and the agent. `image` has what the service leaves out.
    pub fn wrap_entry_point(&mut self, name: &str, service: &Service, image: &ImageConfig) {
        let escaped =
            |words: &Option<Vec<String>>| words.iter().flatten().map(|word| word.replace('$', "$$")).collect();
        let (entry_point, usual_command): (Vec<String>, Vec<String>) = match service.words("entrypoint") {
            // As in the engine, another entry point also discards the image's command.
            Some(own) => (own, Vec::new()),
            None => (escaped(&image.entrypoint), escaped(&image.cmd)),
        };

        let settings = &mut self.document["services"][name];
        settings["entrypoint"] = json!(["/bin/sh", database::NODE_SCRIPT]);
        settings["command"] = json!([entry_point, service.words("command").unwrap_or(usual_command)].concat());
    }
}

impl Sources<'_> {
    fn labels(&self) -> Value {
        json!({names::OWNER: self.placement.owner.replace('$', "$$")})
    }

    /// All settings of a member, except its mounts.
    fn settings(&self, member: &Member) -> Map<String, Value> {
        let service = self.project.service_of(member);
        let mut settings = kept(service, KEPT);
        settings.insert("container_name".to_owned(), json!(names::prefixed(self.placement, &member.node)));
        settings.insert("labels".to_owned(), self.labels());
        settings.insert("depends_on".to_owned(), self.needs(service));
        settings.extend(self.image(member));
        settings.extend(self.network(member));

        let mut environment = service.environment.clone();
        if member.role == Role::Server {
            let config = self.plan.node(&member.node).and_then(|node| node.config());
            environment
                .extend(config.map(|file| (database::CONFIG_VARIABLE.to_owned(), json!(format!("/{}", file.path)))));
            settings.extend(object(json!({
                "hostname": member.node,
                "restart": "always",
                "stop_signal": "SIGTERM",
                "healthcheck": {"disable": true},
            })));
        } else {
            settings.extend(kept(service, KEPT_WITHOUT_AGENT));
            settings.extend(object(json!({"hostname": service.hostname, "deploy": deployment_settings(service)})));
            settings.extend(self.shared_with_others(service));
        }
        settings.insert("environment".to_owned(), Value::Object(environment));
        settings
    }

    /// In a closed network, the engine's resolver may pass no query on, so the services must know the moving name's server.
    fn mount_resolver(&self, member: &Member, settings: &mut Map<String, Value>) {
        if member.role == Role::Server || self.plan.moving_name().is_none() {
            return;
        }
        let source = self.resolver_file.to_string_lossy().replace('$', "$$");
        if let Some(Value::Array(volumes)) = settings.get_mut("volumes") {
            volumes.push(json!({"type": "bind", "source": source, "target": "/etc/resolv.conf", "read_only": true}));
        }
    }

    /// Whether the copy has this service as it is.
    fn runs(&self, name: &str) -> bool {
        self.members.iter().any(|member| member.role != Role::Server && member.name == name)
    }

    /// The cluster is ready before any other service starts, so none has to wait for it.
    fn needs(&self, service: &Service) -> Value {
        service.depends_on.clone().into_iter().filter(|(name, _)| self.runs(name)).collect()
    }

    /// An image that the project builds gets a name of the deployment, so that the user's own one stays as it is.
    fn image(&self, member: &Member) -> Map<String, Value> {
        let service = self.project.service_of(member);
        let builds_it = |other: &&Member| {
            let theirs = self.project.service_of(other);
            let is_shared = service.build.is_none() && service.image == theirs.image;
            theirs.build.is_some() && (other.service == member.service || is_shared)
        };
        let Some(builder) = self.members.iter().find(builds_it) else { return object(json!({"image": service.image})) };

        let mut build = service.build.clone().filter(|_| builder.name == member.name);
        if let Some(build) = &mut build {
            build.retain(|key, _| !NOT_BUILT.contains(&key.as_str()));
            build.insert("labels".to_owned(), self.labels());
        }
        object(json!({"image": names::image(self.placement, &builder.node), "build": build}))
    }

    /// All members are in the deployment's one network.
    fn network(&self, member: &Member) -> Map<String, Value> {
        let is_server = member.role == Role::Server;
        let mode = self.project.service_of(member).network_mode.as_deref();
        if !is_server && mode.is_some_and(|mode| mode == "none" || self.is_of_member(mode)) {
            return object(json!({"network_mode": mode}));
        }

        let mut aliases = if is_server { Vec::new() } else { self.project.names_of(&member.service) };
        if !aliases.contains(&member.node) {
            aliases.push(member.node.clone());
        }
        let resolver = Resolver::of(self.plan);
        object(json!({
            "networks": {"default": {"ipv4_address": member.address, "aliases": aliases}},
            "dns": resolver.servers,
            "dns_search": resolver.search,
            "dns_opt": resolver.options,
        }))
    }

    /// Whether a value such as `service:web` names a member.
    fn is_of_member(&self, mode: &str) -> bool {
        mode.strip_prefix("service:").is_some_and(|name| self.runs(name))
    }

    /// The processes, memory and volumes that it shares with other members, but not with this machine.
    fn shared_with_others(&self, service: &Service) -> Map<String, Value> {
        let mut shared = kept(service, "pid ipc");
        shared.retain(|_, mode| mode.as_str().is_some_and(|mode| mode == "shareable" || self.is_of_member(mode)));

        let sources = service.other.get("volumes_from").and_then(Value::as_array).into_iter().flatten();
        let sources = sources.filter_map(Value::as_str).map(|source| source.trim_start_matches("service:"));
        let sources: Vec<&str> =
            sources.filter(|source| source.split(':').next().is_some_and(|name| self.runs(name))).collect();
        if !sources.is_empty() {
            shared.insert("volumes_from".to_owned(), json!(sources));
        }
        shared
    }
}

/// The settings with these names.
fn kept(service: &Service, names: &str) -> Map<String, Value> {
    let mut settings = service.other.clone();
    settings.retain(|key, value| !value.is_null() && names.split_whitespace().any(|name| name == key));
    settings
}

/// The entries of an object that are not null.
fn object(value: Value) -> Map<String, Value> {
    let Value::Object(mut entries) = value else { return Map::new() };
    entries.retain(|_, value| !value.is_null());
    entries
}

/// `deploy` with only the restart policy and the limits.
fn deployment_settings(service: &Service) -> Option<Map<String, Value>> {
    let limits = service.deploy["resources"].get("limits").map(|limits| json!({"limits": limits}));
    let settings = object(json!({"restart_policy": service.deploy["restart_policy"], "resources": limits}));
    Some(settings).filter(|settings| !settings.is_empty())
}

fn lost_access(name: &str, service: &Service) -> Option<Text> {
    let key = if service.network_mode.as_deref() == Some("host") {
        "network_mode: host"
    } else if service.other.get("privileged") == Some(&json!(true)) {
        "privileged"
    } else if service.other.contains_key("devices") {
        "devices"
    } else {
        return None;
    };
    Some(text!("в копии {name} работает без `{key}`", "in the copy, {name} runs without `{key}`"))
}
