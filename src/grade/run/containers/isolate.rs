//! Turns a completed compose file into one that is safe to start: built images, no mounted files, no published ports, networks
//! without a way out, and limits. Only known settings are kept.

use std::path::{Path, PathBuf};
use std::sync::Arc;

use labrun_compose::Kind;
use labrun_compose::project::Project;
use labrun_lab::diagnostic::File;
use labrun_lab::model::Text;
use labrun_lab::{text, yaml};
use serde_json::{Map, Value, json};

use super::build::Build;
use super::{image, limits};
use crate::digest::digest;

/// The settings of a service that are kept.
const KEPT: &[&str] = &[
    "cap_drop",
    "command",
    "depends_on",
    "domainname",
    "entrypoint",
    "environment",
    "expose",
    "extra_hosts",
    "healthcheck",
    "hostname",
    "init",
    "ipc",
    "links",
    "pid",
    "platform",
    "read_only",
    "restart",
    "security_opt",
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

/// A compose file that is safe to start, and what must be done before.
#[derive(Debug)]
pub struct Isolated {
    /// The compose file.
    pub compose: Value,
    /// The images to build.
    pub builds: Vec<Build>,
    /// The files to copy into the containers.
    pub files: Vec<Copied>,
    /// The services as the project has them.
    pub original: Map<String, Value>,
}

/// A file or folder of the project in a container.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Copied {
    /// The service.
    pub service: String,
    /// The path on this machine.
    pub source: PathBuf,
    /// The path in the container.
    pub target: String,
}

/// Converts the output of `docker compose config`. `name` is the name for the project. The `inactive` services are left
/// out, because Compose 1 also prints those of other profiles.
pub fn isolate(resolved: &str, name: &str, inactive: &[&str]) -> Result<Isolated, Text> {
    let file = Arc::new(File::new("docker-compose.yml", resolved));
    let tree = yaml::parse(&file).map_err(|finding| finding.message)?.to_value();
    let Some(services) = tree["services"].as_object().filter(|services| !services.is_empty()) else {
        return Err(text!("в файле compose нет сервисов", "the compose file has no services"));
    };
    let builds: Vec<(Option<&str>, Build)> =
        services.values().filter_map(|service| Some((service["image"].as_str(), Build::of(service)?))).collect();
    let mut isolated =
        Isolated { compose: Value::Null, builds: Vec::new(), files: Vec::new(), original: services.clone() };
    let mut volumes: Map<String, Value> = Map::new();
    let mut safe = Map::new();
    let inactive = without_dependencies(inactive.to_vec(), services);
    let starts = |name: &str| {
        let has_containers = |service: &Value| service["scale"] != 0 && service["deploy"]["replicas"] != 0;
        !inactive.contains(&name) && services.get(name).is_some_and(has_containers)
    };
    for (service, settings) in services.iter().filter(|(name, _)| starts(name)) {
        let mut kept: Map<String, Value> =
            KEPT.iter().filter_map(|key| Some(((*key).to_owned(), settings.get(*key)?.clone()))).collect();
        if let Some(Value::Object(needs)) = kept.get_mut("depends_on") {
            needs.retain(|name, _| starts(name));
        }
        kept.extend(restart_policy(settings).map(|policy| ("restart".to_owned(), json!(policy))));
        // A service can use the image that another one builds.
        let own = Build::of(settings);
        let of_other = || builds.iter().find(|(image, _)| image.is_some() && *image == settings["image"].as_str());
        let built = own.or_else(|| of_other().map(|(_, build)| build.clone()));
        let image = built.as_ref().map_or_else(|| settings["image"].clone(), |build| json!(image(name, build)));
        kept.insert("image".to_owned(), image);
        isolated.builds.extend(built.filter(|build| !isolated.builds.contains(build)));
        match settings["network_mode"].as_str() {
            Some(mode) => kept.extend([("network_mode".to_owned(), json!(mode))]),
            None => kept.extend(quick_lookups().into_iter().chain([("networks".to_owned(), networks(settings))])),
        }
        let mounts = mounts(service, settings, &tree, &mut isolated.files, &mut volumes);
        kept.insert("volumes".to_owned(), mounts);
        allow_copies(&mut kept, isolated.files.iter().filter(|file| file.service == *service));
        for kind in ["configs", "secrets"] {
            let given = settings[kind].as_array().into_iter().flatten();
            let inline: Vec<_> =
                given.filter(|given| inline_source(&tree[kind][source_name(given)]).is_some()).collect();
            kept.extend((!inline.is_empty()).then(|| (kind.to_owned(), json!(inline))));
        }
        kept.extend(limits::of(settings));
        safe.insert(service.clone(), Value::Object(kept));
    }
    let names = tree["networks"].as_object().into_iter().flatten();
    let mut networks: Map<String, Value> = names.map(|(name, network)| (name.clone(), internal(network))).collect();
    networks.entry("default").or_insert_with(|| internal(&Value::Null));
    isolated.compose = json!({"services": safe, "networks": networks, "volumes": volumes});
    for kind in ["configs", "secrets"] {
        for (name, source) in tree[kind].as_object().into_iter().flatten() {
            if let Some(source) = inline_source(source) {
                isolated.compose[kind][name] = source;
            }
        }
    }
    Ok(isolated)
}

/// The service and the path of each single file that is copied into a container. A folder is in a volume.
pub fn copied_files(compose: &Value, files: &[Copied]) -> Vec<(String, String)> {
    let single = files.iter().filter(|file| file.source.is_file());
    let mut all = Vec::from_iter(single.map(|file| (file.service.clone(), file.target.clone())));
    for (service, settings) in compose["services"].as_object().into_iter().flatten() {
        for (kind, folder) in [("configs", "/"), ("secrets", "/run/secrets")] {
            for given in settings[kind].as_array().into_iter().flatten() {
                let target = Path::new(folder).join(given["target"].as_str().unwrap_or(source_name(given)));
                all.push((service.clone(), target.display().to_string()));
            }
        }
    }
    all
}

/// Why the isolated project, which has one container for each service, would be another cluster.
pub fn scaling_problem(project: &Project) -> Option<Text> {
    let mut nodes = project.services.iter().filter(|service| service.kind == Kind::Patroni && service.replicas > 0);
    let name = &nodes.clone().next()?.name;
    nodes.all(|service| service.replicas > 1).then(|| text!("у сервиса {name} несколько контейнеров, а labrun запускает только один; опишите каждый узел отдельным сервисом", "the service {name} has several containers, but labrun starts only one; describe each node as a separate service"))
}

/// Keeps the inactive services that no started one depends on.
fn without_dependencies<'a>(mut inactive: Vec<&'a str>, services: &'a Map<String, Value>) -> Vec<&'a str> {
    let mut pending: Vec<&str> = services.keys().map(String::as_str).filter(|name| !inactive.contains(name)).collect();
    while let Some(name) = pending.pop() {
        let Some(needs) = services.get(name).and_then(|service| service["depends_on"].as_object()) else { continue };
        pending.extend(inactive.extract_if(.., |other| needs.contains_key(*other)));
    }
    inactive
}

/// `deploy.restart_policy` as a value of `restart`.
fn restart_policy(service: &Value) -> Option<&'static str> {
    match service["deploy"]["restart_policy"]["condition"].as_str()? {
        "any" | "always" | "unless-stopped" => Some("always"),
        "on-failure" => Some("on-failure"),
        _ => Some("no"),
    }
}

/// Unlike a mount, a copy cannot be made in a read-only container, and a `tmpfs` would hide it. The folders that
/// take the place of such a `tmpfs` are usually `/tmp` and `/run`, which images have.
fn allow_copies<'a>(service: &mut Map<String, Value>, files: impl Iterator<Item = &'a Copied>) {
    for file in files {
        service.remove("read_only");
        let hides = |mount: &Value| {
            let folder = mount.as_str().and_then(|text| text.split(':').next());
            folder.is_some_and(|folder| Path::new(&file.target).starts_with(folder))
        };
        match service.get_mut("tmpfs") {
            Some(Value::Array(mounts)) => mounts.retain(|mount| !hides(mount)),
            Some(mount) if hides(mount) => *mount = json!([]),
            _ => {}
        }
    }
}

/// The name in an entry of a service's `configs` or `secrets`.
fn source_name(given: &Value) -> &str {
    given.as_str().or(given["source"].as_str()).unwrap_or_default()
}

/// A config or secret without a file, which Compose itself copies into the containers.
fn inline_source(source: &Value) -> Option<Value> {
    ["environment", "content"].into_iter().find_map(|key| Some(json!({key: source[key].as_str()?})))
}

/// In an isolated network, the engine may never answer a lookup of a stopped container. The usual ten seconds for each
/// search domain would delay a standby's promotion beyond the limit of the check.
fn quick_lookups() -> [(String, Value); 2] {
    [("dns_opt".to_owned(), json!(["timeout:1", "attempts:2"])), ("dns_search".to_owned(), json!(["."]))]
}

/// A network without a way out. Fixed addresses need its subnet.
fn internal(network: &Value) -> Value {
    let mut internal = json!({"internal": true});
    if let Some(ipam) = network.get("ipam").filter(|ipam| ipam.is_object()) {
        internal["ipam"] = ipam.clone();
    }
    internal
}

/// The networks of a service. The container's name becomes an alias, because several projects can use the same one.
fn networks(service: &Value) -> Value {
    let name = service["container_name"].as_str();
    let named = |settings: &Value| {
        let mut settings = if settings.is_object() { settings.clone() } else { json!({}) };
        let mut aliases: Vec<Value> = settings["aliases"].as_array().cloned().unwrap_or_default();
        aliases.extend(name.into_iter().chain(service["hostname"].as_str()).map(|name| json!(name)));
        aliases.dedup();
        settings["aliases"] = json!(aliases);
        settings
    };
    match &service["networks"] {
        Value::Object(networks) => networks.iter().map(|(name, settings)| (name.clone(), named(settings))).collect(),
        Value::Array(networks) => {
            networks.iter().filter_map(|name| Some((name.as_str()?.to_owned(), named(&Value::Null)))).collect()
        }
        _ => json!({"default": named(&Value::Null)}),
    }
}

/// The volumes of a service. Files of the project are copied into the container; a folder becomes a volume, because services
/// can share it.
fn mounts(
    service: &str,
    settings: &Value,
    tree: &Value,
    files: &mut Vec<Copied>,
    volumes: &mut Map<String, Value>,
) -> Value {
    let mut mounts = Vec::new();
    for mount in settings["volumes"].as_array().into_iter().flatten() {
        let Some((source, mut target)) = parts(mount) else { continue };
        let Some(source) = source else {
            mounts.push(json!(target));
            continue;
        };
        let is_read_only = is_read_only(mount);
        if !source.starts_with('/') {
            volumes.insert(source.clone(), json!({}));
            mounts.push(json!(format!("{source}:{target}{}", if is_read_only { ":ro" } else { "" })));
            continue;
        }
        let path = PathBuf::from(&source);
        if !path.is_file() {
            // Docker creates a missing folder.
            let volume = format!("folder-{}", &digest(source.as_bytes())[..12]);
            volumes.insert(volume.clone(), json!({}));
            if is_read_only {
                // Like the folder, it hides what the image has there. The files get in through a second mount.
                mounts.push(json!(format!("{volume}:{target}:ro,nocopy")));
                target = format!("/.labrun/{}", mounts.len());
            }
            mounts.push(json!(format!("{volume}:{target}")));
        }
        if path.exists() {
            files.push(Copied { service: service.to_owned(), source: path, target });
        }
    }
    for (kind, folder) in [("configs", ""), ("secrets", "/run/secrets")] {
        for given in settings[kind].as_array().into_iter().flatten() {
            let name = source_name(given);
            let Some(source) = tree[kind][name]["file"].as_str() else { continue };
            let target = given["target"].as_str().unwrap_or(name);
            let target = if target.starts_with('/') { target.to_owned() } else { format!("{folder}/{target}") };
            files.push(Copied { service: service.to_owned(), source: Path::new(source).to_owned(), target });
        }
    }
    json!(mounts)
}

/// The files and folders of the project that are mounted without `ro`. A folder need not exist.
pub fn writable_mounts(services: &Map<String, Value>) -> Vec<Copied> {
    let of_service = |(name, service): (&String, &Value)| {
        let mounts = service["volumes"].as_array().into_iter().flatten().filter(|mount| !is_read_only(mount));
        let paths = mounts
            .filter_map(parts)
            .filter_map(|(source, target)| Some((source.filter(|it| it.starts_with('/'))?, target)));
        Vec::from_iter(paths.map(|(source, target)| Copied { service: name.clone(), source: source.into(), target }))
    };
    services.iter().flat_map(of_service).collect()
}

pub fn is_read_only(mount: &Value) -> bool {
    let options = mount.as_str().and_then(|text| text.splitn(3, ':').nth(2)).unwrap_or_default();
    mount["read_only"] == true || options.split(',').any(|option| option == "ro")
}

/// The source and target of a volume in the short or the long syntax.
pub fn parts(mount: &Value) -> Option<(Option<String>, String)> {
    if let Some(text) = mount.as_str() {
        let mut parts = text.splitn(3, ':');
        let first = parts.next()?;
        return Some(match parts.next() {
            Some(target) => (Some(first.to_owned()), target.to_owned()),
            None => (None, first.to_owned()),
        });
    }
    let source = mount["source"].as_str().filter(|_| mount["type"] != "tmpfs").map(str::to_owned);
    Some((source, mount["target"].as_str()?.to_owned()))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_project_keeps_its_services_but_not_its_ways_out() {
        let dir = tempfile::tempdir().unwrap();
        let root = dir.path().display();
        std::fs::write(dir.path().join("haproxy.cfg"), "x").unwrap();
        let resolved = format!(
            "services:\n  pg:\n    build: {{context: {root}, args: {{V: 1}}}}\n    image: mine\n    container_name: pg-master\n    \
             hostname: pg\n    command: patroni /p.yml\n    ports: ['5433:5432']\n    volumes: ['{root}/data:/data:rw', 'own:/own']\n  \
             other:\n    image: mine\n    networks: {{back: null}}\n  proxy:\n    image: haproxy:2.4\n    volumes:\n    - {{type: bind, \
             source: {root}/haproxy.cfg, target: /etc/h.cfg}}\nnetworks: {{back: {{driver: bridge}}}}\n"
        );
        let Isolated { compose, builds, files, .. } = isolate(&resolved, "anna", &[]).unwrap();
        let pg = &compose["services"]["pg"];
        assert_eq!((pg.get("ports"), pg.get("build"), pg.get("container_name")), (None, None, None));
        assert_eq!(pg["networks"]["default"]["aliases"], json!(["pg-master", "pg"]));
        assert_eq!((pg["mem_limit"].as_u64(), pg["command"].as_str()), (Some(1 << 30), Some("patroni /p.yml")));
        assert!(pg["image"].as_str().unwrap().starts_with("labrun-grade/anna:"));
        assert_eq!(pg["image"], compose["services"]["other"]["image"]);
        assert_eq!((builds.len(), builds[0].args[0].1.as_str()), (1, "1"));
        assert_eq!(compose["networks"], json!({"back": {"internal": true}, "default": {"internal": true}}));
        assert_eq!(compose["volumes"].as_object().unwrap().len(), 2);
        let expected = Copied {
            service: "proxy".to_owned(),
            source: dir.path().join("haproxy.cfg"),
            target: "/etc/h.cfg".to_owned(),
        };
        assert_eq!(files, [expected]);
        assert_eq!(compose["services"]["proxy"]["volumes"], json!([]));
        assert!(isolate("services: {}\n", "anna", &[]).is_err());
    }

    #[test]
    fn only_the_services_that_compose_would_start_are_started_and_they_get_their_files() {
        let resolved = "
services:
  template: {image: mine, build: {context: /p}, deploy: {replicas: 0}}
  restore: {image: x, profiles: [tools]}
  pg:
    image: mine
    depends_on: {template: {condition: service_started}}
    deploy: {restart_policy: {condition: on-failure}}
    read_only: true
    tmpfs: ['/run:size=1m', /tmp]
    configs: [{source: text, target: /p.yml}]
    secrets: [file, variable]
configs: {text: {name: project_text, content: a}}
secrets: {file: {file: /p/s}, variable: {environment: PASSWORD}}
";
        let Isolated { compose, builds, files, .. } = isolate(resolved, "anna", &["restore"]).unwrap();
        assert_eq!((compose["services"].as_object().unwrap().len(), builds.len(), files.len()), (1, 1, 1));
        let pg = ["depends_on", "restart", "read_only", "tmpfs", "configs", "secrets"]
            .map(|key| &compose["services"]["pg"][key]);
        assert_eq!(
            json!(pg),
            json!([{}, "on-failure", null, ["/tmp"], [{"source": "text", "target": "/p.yml"}], ["variable"]])
        );
        assert_eq!(compose["configs"], json!({"text": {"content": "a"}}));
        assert_eq!(compose["secrets"], json!({"variable": {"environment": "PASSWORD"}}));
        let needed = isolate(&resolved.replace("{template:", "{restore:"), "anna", &["restore"]).unwrap();
        assert_eq!(needed.compose["services"]["restore"]["image"], "x");
    }

    #[test]
    fn a_cluster_that_consists_of_copies_of_a_service_is_not_started() {
        let has_problem = |replicas: u8| {
            let text = format!("services: {{pg: {{image: patroni, deploy: {{replicas: {replicas}}}}}}}");
            scaling_problem(&labrun_compose::Submission::of(&[Arc::new(File::new("compose.yaml", text))]).project)
                .is_some()
        };
        assert_eq!([1, 3].map(has_problem), [false, true]);
    }

    #[test]
    fn read_only_volumes_and_folders_stay_read_only() {
        let dir = tempfile::tempdir().unwrap();
        let resolved =
            format!("services: {{a: {{image: x, volumes: ['own:/a:ro', '{}:/b:ro']}}}}", dir.path().display());
        let Isolated { compose, files, .. } = isolate(&resolved, "p", &[]).unwrap();
        let mounts = compose["services"]["a"]["volumes"].as_array().unwrap().iter();
        let targets = Vec::from_iter(mounts.map(|mount| mount.as_str().unwrap().split_once(':').unwrap().1));
        assert_eq!(targets, ["/a:ro", "/b:ro,nocopy", &files[0].target]);
    }

    #[test]
    fn lookups_are_short_in_containers_with_their_own_network() {
        let resolved = "services:\n  a: {image: x}\n  b: {image: x, network_mode: 'service:a'}\n";
        let services = &isolate(resolved, "p", &[]).unwrap().compose["services"];
        assert_eq!((&services["a"]["dns_opt"][0], services["b"].get("dns_opt")), (&json!("timeout:1"), None));
    }
}
