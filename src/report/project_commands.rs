//! The commands of Docker, psql and curl that do in a student's compose project what labrun did in its run.
//!
//! The run may have used a copy with other names and addresses, so these come from the project's files. Unlike the script in
//! `by_hand`, each command works by itself.

use std::net::SocketAddr;

use super::commands::{self, one_block, quoted};
use labrun_compose::project::{Project, Service};
use labrun_lab::kinds::postgres::credentials;
use labrun_lab::model::DcsKind;
use labrun_record::{Fact, NodeFacts, Run, Source, SqlClient, SqlStage};

/// The port that psql uses by default.
const SQL_PORT: u16 = 5432;

/// A run on a compose project that labrun did not write.
pub struct OwnProject<'r> {
    run: &'r Run,
    project: &'r Project,
}

impl<'r> OwnProject<'r> {
    /// `None` for any other run.
    pub fn of(run: &'r Run, project: &'r Project) -> Option<Self> {
        (run.backend == "attached" && project.compose.is_some()).then_some(OwnProject { run, project })
    }

    /// `None` if no single command is equivalent, as for a fault of the network.
    pub fn command(&self, fact: &Fact) -> Option<String> {
        let node = fact.node.as_deref();
        match &fact.source {
            // The lab's client and the further containers of a service are not in the files.
            Source::Exec { argv } if self.service(node?).is_none() => {
                Some(format!("{}  # {}", Vec::from_iter(argv.iter().map(|word| quoted(word))).join(" "), node?))
            }
            Source::Logs { .. } | Source::Fault { .. } if self.service(node?).is_none() => None,
            // The result appears in the psql into which the statement was typed.
            Source::Sql { client: SqlClient { stage: SqlStage::Awaited | SqlStage::Abandoned, .. }, .. } => None,
            Source::Sql { statement, via, client } => self.psql(statement, via, client, fact),
            Source::Cluster => self.status(fact),
            Source::Http { url, .. } | Source::Haproxy { url } | Source::Operation { url, .. } => {
                self.request(commands::of(fact, self.run)?, url, node)
            }
            Source::Dcs { path, tls } => self.key(node?, "get", path, *tls),
            Source::Deletion { path, tls } => self.key(node?, commands::delete_verb(self.run.dcs()), path, *tls),
            Source::Exec { argv } => {
                Some(argv.iter().fold(self.docker("exec", node?), |all, word| format!("{all} {}", quoted(word))))
            }
            Source::Logs { .. } => {
                // The prefix is the service's name, which the pattern could match.
                let verb = if self.container_name(node?).is_some() { "logs" } else { "logs --no-log-prefix" };
                Some(commands::search_log(format!("{} 2>&1", self.docker(verb, node?)), fact, self.run))
            }
            Source::Fault { fault, .. } if ["stop", "kill", "start", "restart", "pause"].contains(&fault.as_str()) => {
                let all = fact.value["nodes"].as_array().into_iter().flatten().filter_map(|node| node.as_str());
                let nodes = [node?].into_iter().chain(all.filter(|other| Some(*other) != node));
                Some(nodes.map(|node| self.docker(fault, node)).collect::<Vec<_>>().join("; "))
            }
            Source::Edit { .. } | Source::Tried { .. } => commands::of(fact, self.run),
            Source::Fault { .. } | Source::Step { .. } | Source::Workload { .. } => None,
        }
    }

    /// The ports that the files publish for a node: (host port, node port).
    pub fn published(&self, node: &str) -> Vec<(u16, u16)> {
        let ports = self.service(node).into_iter().flat_map(|service| &service.ports);
        ports.filter_map(|port| Some((port.host.as_ref()?.parse().ok()?, port.container.parse().ok()?))).collect()
    }

    fn service(&self, node: &str) -> Option<&'r Service> {
        self.project.services.iter().chain(&self.project.inactive).find(|service| service.name == self.name(node))
    }

    /// The project's name for a node.
    fn name<'a>(&'a self, node: &'a str) -> &'a str {
        self.node(node).and_then(|node| node.compose_service.as_deref()).unwrap_or(node)
    }

    fn node(&self, name: &str) -> Option<&'r NodeFacts> {
        self.run.nodes.iter().find(|node| node.name == name)
    }

    fn container_name(&self, node: &str) -> Option<&'r str> {
        self.service(node)?.container_name.as_deref().filter(|name| !name.contains('$'))
    }

    /// `docker stop NAME`, or the same with Compose if it chooses the container's name.
    fn docker(&self, verb: &str, node: &str) -> String {
        match self.container_name(node) {
            Some(name) => format!("docker {verb} {}", quoted(name)),
            None => format!("{} {verb} {}", compose(self.project), quoted(self.name(node))),
        }
    }

    /// A PostgreSQL node that was running when the fact was recorded, if possible the leader.
    fn running_member(&self, fact: &Fact) -> Option<&'r NodeFacts> {
        let members = self.run.nodes.iter().filter(|node| node.service.member().is_some());
        members.min_by_key(|node| {
            let mut earlier = self.run.timeline.iter().filter(|change| change.at_ms <= fact.at_ms + fact.took_ms);
            let role = super::roles::in_fact(fact, &node.name)
                .or_else(|| Some(earlier.rfind(|change| change.node == node.name)?.role.as_str()));
            (role != Some("leader"), role == Some("down"))
        })
    }

    /// It connects over the network, as labrun does: a project need not allow connections over the Unix socket.
    fn psql(&self, statement: &str, via: &str, login: &SqlClient, fact: &Fact) -> Option<String> {
        let server = self.node(fact.node.as_deref()?)?;
        let client = server.service.member().map(|_| server).or_else(|| self.running_member(fact))?;
        let entry = labrun_lab::entry_points::find(&self.run.lab.topology, via).filter(|entry| !entry.is_main());
        let port = entry.map(|entry| entry.port).or(server.service.port("sql"))?;
        let user = self.service(&client.name).and_then(|it| it.environment.get("PATRONI_SUPERUSER_USERNAME").cloned());
        let user = login.user.clone().or(user).unwrap_or_else(|| credentials(&self.run.lab.topology).superuser);
        // psql needs a terminal to ask for the password. Compose provides one by default.
        let exec = if self.container_name(&client.name).is_some() { "exec -it" } else { "exec" };
        let mut psql = format!("{} psql -h {}", self.docker(exec, &client.name), quoted(self.name(&server.name)));
        if port != SQL_PORT {
            psql += &format!(" -p {port}");
        }
        psql += &format!(" -U {}", quoted(&user));
        let database = login.database.as_deref().unwrap_or("postgres");
        if database != user {
            psql += &format!(" -d {}", quoted(database));
        }
        let statement = one_block(statement);
        Some(match commands::session(fact, self.run) {
            // The statement is typed into a psql that stays open.
            Some(name) => format!("{psql}  # session {}\n{};", quoted(name), statement.trim_end_matches(';')),
            None => commands::in_each_session(format!("{psql} \\\n  -c {}", quoted(&statement)), fact, self.run),
        })
    }

    /// patronictl needs the node's configuration. If a script writes that, the REST API has the same list.
    fn status(&self, fact: &Fact) -> Option<String> {
        let Some(node) = self.running_member(fact) else { return Some(format!("{} ps", compose(self.project))) };
        match self.service(&node.name)?.command.as_slice() {
            [program, file] if program.rsplit('/').next() == Some("patroni") => {
                let patronictl = quoted(&format!("{program}ctl"));
                Some(format!("{} {patronictl} -c {} list", self.docker("exec", &node.name), quoted(file)))
            }
            _ => {
                let (curl, address) = self.way_to(&node.name, node.service.ports().1?);
                Some(format!("{curl} -s {}", quoted(&format!("http://{address}/cluster"))))
            }
        }
    }

    /// Replaces the address of a container in a command of curl.
    fn request(&self, command: String, url: &str, node: Option<&str>) -> Option<String> {
        // With TLS, the URL has the server's name, and an option has its address.
        let server = url.split('/').nth(2)?;
        let resolve = format!("--resolve {server}:");
        let ip = command.rsplit_once(&resolve).and_then(|(_, rest)| rest.split(' ').next());
        let used = ip.zip(server.rsplit(':').next()).map_or(server.to_owned(), |(ip, port)| format!("{ip}:{port}"));
        let used = used.parse::<SocketAddr>().ok().filter(|used| !used.ip().is_loopback());
        let Some(used) = used else { return Some(command) };
        let at_address = self.run.nodes.iter().find(|node| node.address == used.ip().to_string());
        let node = node.and_then(|node| self.node(node)).or(at_address)?;
        // An engine on another machine is reached through its published ports.
        if at_address.is_none() && node.published.iter().any(|(host, _)| *host == used.port()) {
            return Some(command);
        }
        let (curl, address) = self.way_to(&node.name, used.port());
        let (from, to) = match ip {
            Some(ip) => (resolve + ip, format!("--connect-to ::{address}")),
            None => (used.to_string(), address),
        };
        Some(curl + &command.strip_prefix("curl")?.replacen(&from, &to, 1))
    }

    /// How to start curl, and the address under which it finds a node's port. The project's images may have no curl.
    fn way_to(&self, node: &str, port: u16) -> (String, String) {
        let ports = self.service(node).into_iter().flat_map(|service| &service.ports);
        let published = ports.filter(|it| it.container.parse() == Ok(port)).find_map(|it| {
            let host = it.host_ip.as_deref().and_then(|ip| ip.parse::<std::net::Ipv4Addr>().ok());
            let host = host.filter(|ip| !ip.is_unspecified()).map_or("localhost".to_owned(), |ip| ip.to_string());
            Some(format!("{host}:{}", it.host.as_ref()?.parse::<u16>().ok()?))
        });
        if let Some(address) = published {
            return ("curl".to_owned(), address);
        }
        let container = self.container_name(node).map_or_else(|| format!("$({})", self.docker("ps -q", node)), quoted);
        (
            format!("docker run --rm --network container:{container} \\\n  curlimages/curl"),
            format!("{}:{port}", self.name(node)),
        )
    }

    fn key(&self, node: &str, verb: &str, path: &str, tls: bool) -> Option<String> {
        let server = &self.node(node)?.service;
        let shell = match server.dcs()? {
            DcsKind::Etcd => commands::etcdctl(&quoted(node), server.ports().0, tls),
            DcsKind::Zookeeper => commands::zookeeper_shell(self.service(node)?, server.ports().0),
        };
        Some(format!("{} {shell} {verb} {}", self.docker("exec", node), quoted(path)))
    }
}

/// `docker compose` with the profiles that the project needs.
pub fn compose(project: &Project) -> String {
    project.profiles.iter().fold("docker compose".to_owned(), |all, name| format!("{all} --profile {}", quoted(name)))
}
