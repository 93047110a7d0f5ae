//! `kind: etcd`: a server of the store.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::{Map, Value, json};

use super::launch::{without_nulls, words};
use super::{
    ConfigFile, Container, DcsKind, Kind, Layer, LocalFolders, LocalNode, NodeDefaults, NodeKind, Port, Probe, Process,
    Program, Purpose, Service, Site, TemplateError,
};
use crate::expr::types::{Type, field};
use crate::topology::Topology;

pub const KIND: Kind = Kind {
    name: "etcd",
    title: "etcd",
    layer: Layer::Store,
    store: Some(DcsKind::Etcd),
    ready: || Probe::Store,
    memory_mib: 60,
    // It allocates two segments of its log in advance, 61 MiB each.
    disk: (140, 50),
    templates: &[(CONFIG, template_values)],
    ..Kind::SMALL
};

const IMAGE: &str = "quay.io/coreos/etcd:v3.5.21";
const CONFIG: &str = "etcd.yml";
const CLIENT_PORT: u16 = DcsKind::Etcd.client_port();
const PEER_PORT: u16 = 2380;
/// The folder that the official images create for data.
const DATA: &str = "/var/lib/etcd";

/// An etcd node.
#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct EtcdNode {
    /// Nodes that must be running before this one starts.
    #[serde(default)]
    pub needs: Vec<String>,
    /// A label for the nodes that fail together [default: the node is its own host].
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub host: Option<String>,
    /// A label for the hosts that fail together [default: the zone of its host].
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub zone: Option<String>,
    /// The container image [default: the image from `defaults`].
    #[serde(default)]
    pub image: Option<String>,
    /// Ports to publish on the host.
    #[serde(default)]
    pub publish: EtcdPublish,
    /// Settings that override the defaults.
    #[serde(default)]
    pub settings: EtcdSettings,
}

/// Published ports of an etcd node.
#[derive(Debug, Clone, Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct EtcdPublish {
    /// The host port of the client port 2379.
    #[serde(default)]
    #[schemars(range(min = 1, max = 65535))]
    pub client: Option<u16>,
}

/// Defaults of etcd nodes.
#[derive(Debug, Clone, Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct EtcdDefaults {
    /// The container image [default: `quay.io/coreos/etcd:v3.5.21`].
    #[serde(default)]
    pub image: Option<String>,
    /// Settings.
    #[serde(default)]
    pub settings: EtcdSettings,
}

/// Settings of an etcd server, with the names from its configuration file.
#[derive(Debug, Clone, Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, rename_all = "kebab-case")]
pub struct EtcdSettings {
    /// The time between two heartbeats of the leader in ms [default: 100].
    #[serde(default)]
    #[schemars(range(min = 1))]
    pub heartbeat_interval: Option<u32>,
    /// The time without a heartbeat after which a follower starts an election, in ms [default: 1000].
    #[serde(default)]
    #[schemars(range(min = 1, max = 50000))]
    pub election_timeout: Option<u32>,
    /// The number of transactions after which a server writes a snapshot.
    #[serde(default)]
    #[schemars(range(min = 1))]
    pub snapshot_count: Option<u32>,
    /// The maximum size of the database in bytes. A server whose database is larger rejects writes.
    #[serde(default)]
    #[schemars(range(min = 1))]
    pub quota_backend_bytes: Option<u64>,
}

impl EtcdNode {
    /// etcd's settings, with its own defaults for the times.
    pub fn effective(&self, defaults: &NodeDefaults) -> EtcdSettings {
        let (own, kind) = (&self.settings, &defaults.etcd.settings);
        EtcdSettings {
            heartbeat_interval: own.heartbeat_interval.or(kind.heartbeat_interval).or(Some(100)),
            election_timeout: own.election_timeout.or(kind.election_timeout).or(Some(1000)),
            snapshot_count: own.snapshot_count.or(kind.snapshot_count),
            quota_backend_bytes: own.quota_backend_bytes.or(kind.quota_backend_bytes),
        }
    }

    fn config(&self, site: &Site<'_>, name: &str, data_dir: &str) -> Result<ConfigFile, TemplateError> {
        let members = site.dcs_names(name).map(|server| json!({"name": server, "address": site.address(server)}));
        let context = json!({
            "settings": without_nulls(json!(self.effective(site.defaults()))),
            "name": name,
            "data_dir": data_dir,
            "client_port": CLIENT_PORT,
            "peer_port": PEER_PORT,
            "address": site.address(name),
            "members": members.collect::<Vec<_>>(),
        });
        Ok(ConfigFile::plain(CONFIG, site.render(CONFIG, &context)?))
    }

    /// etcd reads each setting `some-name` from the variable `ETCD_SOME_NAME`.
    fn environment(&self, site: &Site<'_>, name: &str) -> Map<String, Value> {
        let url = |host: &str, port: u16| format!("http://{host}:{port}");
        let client = CLIENT_PORT;
        let members: Vec<_> =
            site.dcs_names(name).map(|server| format!("{server}={}", url(server, PEER_PORT))).collect();
        let mut environment = Map::new();
        let mut set = |name: &str, value: Value| {
            environment.insert(format!("ETCD_{}", name.replace('-', "_").to_uppercase()), value);
        };
        set("name", json!(name));
        set("data-dir", json!(DATA));
        set("listen-client-urls", json!(url("0.0.0.0", client)));
        set("advertise-client-urls", json!(url(name, client)));
        set("listen-peer-urls", json!(url("0.0.0.0", PEER_PORT)));
        set("initial-advertise-peer-urls", json!(url(name, PEER_PORT)));
        set("initial-cluster", json!(members.join(",")));
        let settings = without_nulls(json!(self.effective(site.defaults())));
        for (name, value) in settings.as_object().into_iter().flatten() {
            set(name, value.clone());
        }
        environment
    }
}

impl NodeKind for EtcdNode {
    fn kind(&self) -> &'static Kind {
        &KIND
    }

    fn needs(&self) -> &[String] {
        &self.needs
    }

    fn images<'a>(&'a self, topology: &'a Topology) -> [Option<&'a str>; 2] {
        [self.image.as_deref(), topology.defaults.etcd.image.as_deref()]
    }

    fn ports(&self, _: &Topology) -> Vec<Port> {
        vec![Port::new("client", CLIENT_PORT, self.publish.client)]
    }

    fn peer_ports(&self, _: &Topology, _: &str) -> Vec<u16> {
        vec![PEER_PORT]
    }

    fn service(&self, _: &Topology, _: &str) -> Service {
        Service::Etcd { client_port: CLIENT_PORT }
    }

    fn local(&self, site: &Site<'_>, name: &str, _: LocalFolders<'_>) -> Result<LocalNode, TemplateError> {
        let etcd = Program::packaged("etcd", KIND.title, "etcd-server", "--version");
        Ok((Process::of(etcd, ["--config-file", &format!("./{CONFIG}")]), vec![self.config(site, name, "./data")?]))
    }

    fn container(&self, site: &Site<'_>, name: &str, purpose: Purpose) -> Result<Container, TemplateError> {
        let mut container = Container {
            image: super::image(self, site.topology(), IMAGE).to_owned(),
            volumes: vec![(format!("{name}-data"), DATA.to_owned())],
            ..Container::default()
        };
        // To enable TLS, a step must change the settings. This is not possible with those in a container's environment.
        // There is no health check then, because it would not know whether TLS is enabled.
        if purpose == Purpose::Backend && !site.topology().certificates.is_empty() {
            container.environment.insert("ETCD_CONFIG_FILE".to_owned(), json!(format!("/{CONFIG}")));
            container.mounts.push((self.config(site, name, DATA)?, format!("/{CONFIG}")));
        } else {
            container.environment = self.environment(site, name);
            container.health = words("CMD etcdctl endpoint health");
        }
        Ok(container)
    }
}

fn template_values() -> Type {
    let server = Type::record([field("name", Type::Text, "its name"), field("address", Type::Text, "its address")]);
    Type::record([
        field("settings", Type::map(Type::Number), "the node's settings, with their names in the file"),
        field("name", Type::Text, "the node's name"),
        field("data_dir", Type::Text, "the folder for its data"),
        field("client_port", Type::Number, "its port for clients"),
        field("peer_port", Type::Number, "its port for the other servers"),
        field("address", Type::Text, "its address"),
        field("members", Type::list(server), "all servers of its store"),
    ])
}
