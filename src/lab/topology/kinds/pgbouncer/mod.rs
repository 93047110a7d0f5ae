//! `kind: pgbouncer`: a pool of connections to PostgreSQL.
//!
//! The superuser is in its file with passwords. For other users, PgBouncer reads the stored hash of the password from
//! PostgreSQL (`auth_user`), so users that are created later can connect, too.

pub mod pooler;
mod route;
mod settings;

use serde_json::{Value, json};

pub use settings::{PgbouncerDefaults, PgbouncerNode, PgbouncerPublish, PgbouncerRoute, PgbouncerSettings, PoolMode};

use super::{
    ConfigFile, Container, Kind, Layer, LocalFolders, LocalNode, NodeKind, Port, Probe, Process, Program, Purpose,
    Service, Site, TemplateError, postgres, router,
};
use crate::expr::types::{Type, field};
use crate::topology::Topology;

/// What all PgBouncer nodes have in common.
pub const KIND: Kind = Kind {
    name: "pgbouncer",
    title: "PgBouncer",
    layer: Layer::Pooler,
    ready: || Probe::Sql,
    // PgBouncer waits for transactions. On SIGTERM, it would also wait for idle clients since version 1.23.
    stop_signal: "INT",
    memory_mib: 10,
    templates: &[(CONFIG, template_values)],
    ..Kind::SMALL
};

const IMAGE: &str = "edoburu/pgbouncer:v1.23.1-p3";
const CONFIG: &str = "pgbouncer.ini";
/// The file with the passwords.
const USERS: &str = "userlist.txt";
/// The folder of both files in a container.
const FOLDER: &str = "/etc/pgbouncer";
/// How clients log in. For users whose password is stored for SCRAM, PgBouncer uses SCRAM nevertheless. With SCRAM for the
/// superuser, whose password is in its file, each login needs 4,096 hashes, and hundreds of clients block its only process.
const AUTH_TYPE: &str = "md5";

impl NodeKind for PgbouncerNode {
    fn kind(&self) -> &'static Kind {
        &KIND
    }

    fn needs(&self) -> &[String] {
        &self.needs
    }

    fn images<'a>(&'a self, topology: &'a Topology) -> [Option<&'a str>; 2] {
        [self.image.as_deref(), topology.defaults.pgbouncer.image.as_deref()]
    }

    fn ports(&self, _: &Topology) -> Vec<Port> {
        vec![Port::new("sql", pooler::PORT, self.publish.sql)]
    }

    fn service(&self, _: &Topology, _: &str) -> Service {
        Service::Pgbouncer { sql_port: pooler::PORT }
    }

    fn local(&self, site: &Site<'_>, name: &str, _: LocalFolders<'_>) -> Result<LocalNode, TemplateError> {
        let context = self.context(site, (&site.address(name), USERS), |host| site.host(host));
        let mut files = vec![
            ConfigFile::plain(CONFIG, site.render(CONFIG, &context)?),
            ConfigFile { path: USERS.to_owned(), content: user_line(&superuser(site)), secret: true },
        ];
        let program = Program::packaged("pgbouncer", KIND.title, "pgbouncer", "--version");
        let mut process = Process::of(program, [format!("./{CONFIG}")]);
        if self.is_routed() {
            files.push(router::config(site, |server| site.address(server))?);
            // PgBouncer takes the place of labrun-agent, so it remains the service's main process.
            process.command = route::local().chain(process.command).collect();
        }
        Ok((process, files))
    }

    /// The entry point of the image writes the password to a file from its environment, as that of PostgreSQL's image does.
    fn container(&self, site: &Site<'_>, name: &str, purpose: Purpose) -> Result<Container, TemplateError> {
        let context = self.context(site, ("*", &format!("{FOLDER}/{USERS}")), str::to_owned);
        let config = ConfigFile::plain(super::project_file(site, &KIND, name, CONFIG), site.render(CONFIG, &context)?);
        let (user, password) = superuser(site);
        // With this type, the entry point writes the password in plain text. PgBouncer needs it to log in to PostgreSQL.
        let environment = [("DB_USER", user), ("DB_PASSWORD", password), ("AUTH_TYPE", "scram-sha-256".to_owned())];
        let mut container = Container {
            image: super::image(self, site.topology(), IMAGE).to_owned(),
            environment: environment.into_iter().map(|(name, value)| (name.to_owned(), json!(value))).collect(),
            mounts: vec![(config, format!("{FOLDER}/{CONFIG}"))],
            ..Container::default()
        };
        if purpose != Purpose::Report && self.is_routed() {
            container.agent = Some(router::AGENT_PATH.to_owned());
            container.command = route::command();
            container.environment.extend(router::environment(site));
        }
        Ok(container)
    }

    fn project_files(&self, site: &Site<'_>, name: &str) -> Vec<String> {
        vec![super::project_file(site, &KIND, name, CONFIG)]
    }
}

impl PgbouncerNode {
    /// The variables of `pgbouncer.ini.j2`. `host` returns the address of a host in the lab.
    fn context(&self, site: &Site<'_>, (bind, users): (&str, &str), host: impl Fn(&str) -> String) -> Value {
        // Validation guarantees that the target exists.
        let (to, port) = pooler::target(site.topology(), self).unwrap_or_default();
        json!({
            "settings": self.effective(site.defaults()),
            "bind": bind,
            "port": pooler::PORT,
            "to": {"address": host(&to), "port": port},
            "auth_type": AUTH_TYPE,
            "auth_file": users,
            "superuser": superuser(site).0,
        })
    }
}

/// The superuser and its password.
fn superuser(site: &Site<'_>) -> (String, String) {
    let users = postgres::credentials(site.topology());
    (users.superuser, users.superuser_password)
}

/// A line of the file with the passwords. Quotes are doubled.
fn user_line((user, password): &(String, String)) -> String {
    let quoted = |text: &str| format!("\"{}\"", text.replace('"', "\"\""));
    format!("{} {}\n", quoted(user), quoted(password))
}

fn template_values() -> Type {
    let to = Type::record([
        field("address", Type::Text, "the address of that node"),
        field("port", Type::Number, "its port"),
    ]);
    Type::record([
        field("settings", Type::map(Type::Any), "the node's settings, with their names in the file"),
        field("bind", Type::Text, "the address to listen on"),
        field("port", Type::Number, "its port"),
        field("to", to, "where it connects: HAProxy or a PostgreSQL node"),
        field("auth_type", Type::Text, "how clients log in"),
        field("auth_file", Type::Text, "the file with the superuser's password"),
        field("superuser", Type::Text, "the superuser"),
    ])
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn quotes_in_a_password_are_doubled() {
        assert_eq!(user_line(&("postgres".into(), "a\"b c".into())), "\"postgres\" \"a\"\"b c\"\n");
    }

    #[test]
    fn the_settings_of_a_pooler_override_the_defaults_of_the_lab() {
        let defaults = json!({"pgbouncer": {"settings": {"pool_mode": "transaction", "server_login_retry": 1}}});
        let node = json!({"settings": {"server_login_retry": 2, "default_pool_size": 5}});
        let (defaults, node): (_, PgbouncerNode) =
            (serde_json::from_value(defaults).unwrap(), serde_json::from_value(node).unwrap());
        let expected = json!({
            "ignore_startup_parameters": "extra_float_digits", "pool_mode": "transaction", "server_login_retry": 2,
            "default_pool_size": 5,
        });
        assert_eq!(Value::Object(node.effective(&defaults)), expected);
    }
}
