//! `kind: zookeeper`: a server of the store.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::{Map, Value, json};

use super::launch::{without_nulls, words};
use super::{
    Argument, ConfigFile, Container, DcsKind, Kind, Layer, LocalFolders, LocalNode, NodeDefaults, NodeKind, Port,
    Probe, Process, Program, Purpose, Requirement, Service, Site, TemplateError, TruncatedFiles,
};
use crate::expr::types::{Type, field, optional};
use crate::topology::Topology;

pub const KIND: Kind = Kind {
    name: "zookeeper",
    title: "ZooKeeper",
    layer: Layer::Store,
    store: Some(DcsKind::Zookeeper),
    ready: || Probe::Store,
    memory_mib: 150,
    templates: &[("zoo.cfg", template_values), ("logback.xml", template_values), ("log4j.properties", template_values)],
    ..Kind::SMALL
};

const IMAGE: &str = "confluentinc/cp-zookeeper:7.7.1";
const CLIENT_PORT: u16 = DcsKind::Zookeeper.client_port();
/// The port on which followers connect to their leader.
const PEER_PORT: u16 = 2888;
const ELECTION_PORT: u16 = 3888;
/// Java options for a small ZooKeeper: a small heap, fast start, and no files in /tmp.
const JAVA: [&str; 7] = [
    "-Xms16m",
    "-Xmx96m",
    "-XX:+UseSerialGC",
    "-XX:TieredStopAtLevel=1",
    "-Xshare:auto",
    "-XX:-UsePerfData",
    "-Djava.net.preferIPv4Stack=true",
];
/// ZooKeeper's settings: no admin server, the four-letter commands that users and labrun need, and a log with
/// timestamps on stderr. Transactions are not synced to disk: they survive the end of any process without it, and all
/// nodes of a lab share the disk.
const ZOOKEEPER: [&str; 8] = [
    "-Dzookeeper.forceSync=no",
    "-Dzookeeper.admin.enableServer=false",
    "-Dzookeeper.jmx.log4j.disable=true",
    "-Dzookeeper.4lw.commands.whitelist=srvr,ruok,stat,mntr,conf,cons,wchs",
    "-Dorg.slf4j.simpleLogger.defaultLogLevel=info",
    "-Dorg.slf4j.simpleLogger.showDateTime=true",
    "-Dorg.slf4j.simpleLogger.dateTimeFormat=yyyy-MM-dd'T'HH:mm:ss.SSSXXX",
    "-Dorg.slf4j.simpleLogger.showShortLogName=true",
];

/// A ZooKeeper node.
#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct ZookeeperNode {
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
    pub publish: ZookeeperPublish,
    /// Settings that override the defaults.
    #[serde(default)]
    pub settings: ZookeeperSettings,
}

/// Published ports of a ZooKeeper node.
#[derive(Debug, Clone, Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct ZookeeperPublish {
    /// The host port of the client port 2181.
    #[serde(default)]
    #[schemars(range(min = 1, max = 65535))]
    pub client: Option<u16>,
}

/// Defaults of ZooKeeper nodes.
#[derive(Debug, Clone, Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct ZookeeperDefaults {
    /// The container image [default: `confluentinc/cp-zookeeper:7.7.1`].
    #[serde(default)]
    pub image: Option<String>,
    /// Settings.
    #[serde(default)]
    pub settings: ZookeeperSettings,
}

/// Settings of a ZooKeeper server, with the names from `zoo.cfg`.
#[derive(Debug, Clone, Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, rename_all = "camelCase")]
pub struct ZookeeperSettings {
    /// The basic time unit in ms [default: 2000]. Session timeouts are 2 to 20 ticks.
    #[serde(default)]
    #[schemars(range(min = 1))]
    pub tick_time: Option<u32>,
    /// The minimum session timeout in ms.
    #[serde(default)]
    #[schemars(range(min = 1))]
    pub min_session_timeout: Option<u32>,
    /// The maximum session timeout in ms.
    #[serde(default)]
    #[schemars(range(min = 1))]
    pub max_session_timeout: Option<u32>,
    /// The time limit for a follower to connect to its leader, in ticks.
    #[serde(default)]
    #[schemars(range(min = 1))]
    pub init_limit: Option<u32>,
    /// The maximum lag of a follower behind its leader, in ticks.
    #[serde(default)]
    #[schemars(range(min = 1))]
    pub sync_limit: Option<u32>,
}

impl ZookeeperNode {
    /// ZooKeeper's settings. The default limits are those of `zoo_sample.cfg`.
    pub fn effective(&self, defaults: &NodeDefaults) -> ZookeeperSettings {
        let (own, kind) = (&self.settings, &defaults.zookeeper.settings);
        ZookeeperSettings {
            tick_time: own.tick_time.or(kind.tick_time).or(Some(2000)),
            min_session_timeout: own.min_session_timeout.or(kind.min_session_timeout),
            max_session_timeout: own.max_session_timeout.or(kind.max_session_timeout),
            init_limit: own.init_limit.or(kind.init_limit).or(Some(10)),
            sync_limit: own.sync_limit.or(kind.sync_limit).or(Some(5)),
        }
    }
}

impl NodeKind for ZookeeperNode {
    fn kind(&self) -> &'static Kind {
        &KIND
    }

    fn needs(&self) -> &[String] {
        &self.needs
    }

    fn images<'a>(&'a self, topology: &'a Topology) -> [Option<&'a str>; 2] {
        [self.image.as_deref(), topology.defaults.zookeeper.image.as_deref()]
    }

    fn ports(&self, _: &Topology) -> Vec<Port> {
        vec![Port::new("client", CLIENT_PORT, self.publish.client)]
    }

    fn peer_ports(&self, topology: &Topology, name: &str) -> Vec<u16> {
        let is_ensemble = crate::stores::of_node(topology, name).len() > 1;
        if is_ensemble { vec![PEER_PORT, ELECTION_PORT] } else { Vec::new() }
    }

    fn service(&self, _: &Topology, _: &str) -> Service {
        Service::Zookeeper { client_port: CLIENT_PORT }
    }

    fn local(&self, site: &Site<'_>, name: &str, folders: LocalFolders<'_>) -> Result<LocalNode, TemplateError> {
        let servers: Vec<_> = site.dcs_names(name).collect();
        let ensemble: Vec<Value> = servers
            .iter()
            .enumerate()
            .filter(|_| servers.len() > 1)
            .map(|(index, server)| {
                json!({
                    "id": index + 1,
                    "address": site.address(server),
                    "peer_port": PEER_PORT,
                    "election_port": ELECTION_PORT,
                })
            })
            .collect();
        let context = json!({
            "settings": without_nulls(json!(self.effective(site.defaults()))),
            // Relative to ZooKeeper's working folder: ZooKeeper reads this file as ISO 8859-1, which cannot represent every
            // path.
            "data_dir": "./data",
            "client_port": CLIENT_PORT,
            "address": site.address(name),
            "ensemble": ensemble,
        });
        let id = servers.iter().position(|server| *server == name).map_or(1, |index| index + 1);
        let files = vec![
            ConfigFile::plain("zoo.cfg", site.render("zoo.cfg", &context)?),
            ConfigFile::plain("data/myid", format!("{id}\n")),
            ConfigFile::plain("logback.xml", site.render("logback.xml", &context)?),
            ConfigFile::plain("log4j.properties", site.render("log4j.properties", &context)?),
        ];
        let java = Program::packaged("java", "Java", "default-jre-headless", "-version");
        let mut process = Process::of(java, JAVA.iter().chain(&ZOOKEEPER));
        process.command.extend([
            format!("-Djava.io.tmpdir={}", folders.nodes.join(name).display()).into(),
            "-cp".into(),
            Argument::ZookeeperJars,
            "org.apache.zookeeper.server.quorum.QuorumPeerMain".into(),
            "./zoo.cfg".into(),
        ]);
        process.requires.push(Requirement::ZookeeperJars);
        // A transaction log starts with a header of 16 bytes: magic number, version and database id.
        process.truncated.push(TruncatedFiles { dir: "data/version-2".into(), prefix: "log.".into(), header: 16 });
        Ok((process, files))
    }

    /// Confluent's image and the official one use different names for the same settings.
    fn container(&self, site: &Site<'_>, name: &str, _: Purpose) -> Result<Container, TemplateError> {
        let image = super::image(self, site.topology(), IMAGE);
        let confluent = image.contains("cp-zookeeper");
        let prefix = if confluent { "ZOOKEEPER_" } else { "ZOO_" };
        let mut environment = Map::new();
        if confluent {
            environment.insert("ZOOKEEPER_CLIENT_PORT".to_owned(), json!(CLIENT_PORT));
        }
        // The limits apply to ensembles. For a single server, write only the settings from the lab.
        let servers: Vec<_> = site.dcs_names(name).collect();
        let mut shown = self.effective(site.defaults());
        if servers.len() == 1 {
            let kind = &site.defaults().zookeeper.settings;
            shown.init_limit = self.settings.init_limit.or(kind.init_limit);
            shown.sync_limit = self.settings.sync_limit.or(kind.sync_limit);
        }
        if let Value::Object(shown) = without_nulls(json!(shown)) {
            environment.extend(shown.into_iter().map(|(key, value)| (format!("{prefix}{}", screaming(&key)), value)));
        }
        if servers.len() > 1 {
            environment.extend(ensemble(&servers, name, confluent));
        }
        let folders: &[&str] =
            if confluent { &["/var/lib/zookeeper/data", "/var/lib/zookeeper/log"] } else { &["/data", "/datalog"] };
        let volumes =
            folders.iter().zip(["data", "log"]).map(|(at, what)| (format!("{name}-{what}"), (*at).to_owned()));
        let mut health = words("CMD bash -c");
        health.push(format!("exec 3<>/dev/tcp/127.0.0.1/{CLIENT_PORT} && echo srvr >&3 && grep -q Mode <&3"));
        Ok(Container {
            image: image.to_owned(),
            environment,
            volumes: volumes.collect(),
            health,
            ..Container::default()
        })
    }
}

fn ensemble(servers: &[&str], name: &str, confluent: bool) -> Vec<(String, Value)> {
    let id = servers.iter().position(|server| *server == name).map_or(1, |index| index + 1);
    if confluent {
        let list: Vec<_> = servers.iter().map(|server| format!("{server}:{PEER_PORT}:{ELECTION_PORT}")).collect();
        return vec![
            ("ZOOKEEPER_SERVER_ID".to_owned(), json!(id)),
            ("ZOOKEEPER_SERVERS".to_owned(), json!(list.join(";"))),
        ];
    }
    let server = |(index, server): (usize, &&str)| {
        format!("server.{}={server}:{PEER_PORT}:{ELECTION_PORT};{CLIENT_PORT}", index + 1)
    };
    let list: Vec<_> = servers.iter().enumerate().map(server).collect();
    vec![("ZOO_MY_ID".to_owned(), json!(id)), ("ZOO_SERVERS".to_owned(), json!(list.join(" ")))]
}

/// Converts `tickTime` to `TICK_TIME`.
fn screaming(name: &str) -> String {
    let mut out = String::new();
    for c in name.chars() {
        if c.is_ascii_uppercase() {
            out.push('_');
        }
        out.push(c.to_ascii_uppercase());
    }
    out
}

fn template_values() -> Type {
    let settings = Type::record([
        optional("tickTime", Type::Number, "`tickTime`"),
        optional("initLimit", Type::Number, "`initLimit`"),
        optional("syncLimit", Type::Number, "`syncLimit`"),
        optional("minSessionTimeout", Type::Number, "`minSessionTimeout`"),
        optional("maxSessionTimeout", Type::Number, "`maxSessionTimeout`"),
    ]);
    let server = Type::record([
        field("id", Type::Number, "its id"),
        field("address", Type::Text, "its address"),
        field("peer_port", Type::Number, "its port for followers"),
        field("election_port", Type::Number, "its port for elections"),
    ]);
    Type::record([
        field("settings", settings, "the node's settings"),
        field("data_dir", Type::Text, "the folder for its data"),
        field("client_port", Type::Number, "its port for clients"),
        field("address", Type::Text, "its address"),
        field("ensemble", Type::list(server), "all servers of its store"),
    ])
}
