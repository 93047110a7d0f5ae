//! PgBouncer and `labrun-agent route` as two services.

use std::net::Ipv4Addr;
use std::os::unix::fs::{MetadataExt, PermissionsExt};
use std::path::PathBuf;
use std::process::Command;
use std::time::Duration;

use nix::sys::signal::{Signal, kill};
use nix::unistd::Pid;
use tokio_postgres::{Client, Config, NoTls, SimpleQueryMessage};

use crate::harness::process::Running;
use crate::harness::wait::ensure;
use crate::harness::{Node, Stage, machine, sql, until};

pub const PORT: u16 = 6432;

pub struct Bouncer {
    pub address: Ipv4Addr,
    pub dir: PathBuf,
    pub process: Running,
}

impl Bouncer {
    /// The `entries` of the section `[databases]` are in an included file. `settings` replace the usual ones.
    pub async fn start(stage: &Stage, name: &str, entries: &str, settings: &str) -> Bouncer {
        let (address, dir) = (stage.next_address(), stage.folder(name));
        let (user, password) = (sql::SUPERUSER, sql::SUPERUSER_PASSWORD);
        let main = format!(
            "[databases]\n%include pools.ini\n[pgbouncer]\nlisten_addr = {address}\nunix_socket_dir =\nauth_type = md5\n\
             auth_file = users.txt\nadmin_users = {user}\npool_mode = transaction\nlog_connections = 0\n{settings}\n"
        );
        let owner = dir.metadata().unwrap();
        let users = format!("\"{user}\" \"{password}\"\n");
        for (name, text) in [("pgbouncer.ini", main.as_str()), ("pools.ini", entries), ("users.txt", &users)] {
            std::fs::write(dir.join(name), text).unwrap();
            std::os::unix::fs::chown(dir.join(name), Some(owner.uid()), Some(owner.gid())).unwrap();
            std::fs::set_permissions(dir.join(name), std::fs::Permissions::from_mode(0o640)).unwrap();
        }
        let bouncer = Bouncer { process: Bouncer::launch(&dir), address, dir };
        until("PgBouncer runs", async || bouncer.connect("pgbouncer").await).await;
        bouncer
    }

    fn launch(dir: &std::path::Path) -> Running {
        let program = std::env::var_os("LABRUN_PGBOUNCER").map(PathBuf::from).or_else(|| machine::program("pgbouncer"));
        let mut command = Command::new(program.expect("pgbouncer is not installed"));
        command.arg("pgbouncer.ini");
        Running::start(command, dir, &dir.join("pgbouncer.log"))
    }

    pub async fn restart(&mut self) {
        signal(&self.process, Signal::SIGKILL);
        until("PgBouncer has ended", async || self.process.ended().ok_or("it runs".to_owned())).await;
        self.process = Bouncer::launch(&self.dir);
        until("PgBouncer runs", async || self.connect("pgbouncer").await).await;
    }

    /// Starts `labrun-agent route` with the configuration of `node`, and waits until it is ready.
    pub async fn route(&self, stage: &Stage, node: &Node, options: &[&str]) -> Running {
        let before = self.log().matches("ready to hold").count();
        let route = self.start_route(stage, node, options, &[]);
        self.logs("ready to hold", before + 1).await;
        route
    }

    pub fn start_route(&self, stage: &Stage, node: &Node, options: &[&str], variables: &[(&str, &str)]) -> Running {
        let mut route = Command::new(&stage.labrun);
        route.arg("route").arg(node.yaml()).args(["--pgbouncer", "pgbouncer.ini"]).args(options);
        route.env("RUNTIME_DIRECTORY", &self.dir).envs(variables.iter().copied());
        Running::start(route, &self.dir, &self.dir.join("route.log"))
    }

    /// The log of `route`.
    pub fn log(&self) -> String {
        std::fs::read_to_string(self.dir.join("route.log")).unwrap_or_default()
    }

    pub async fn logs(&self, words: &str, times: usize) {
        let has = async || ensure(self.log().matches(words).count() >= times, || self.log());
        until(&format!("route logs {words:?} {times} times"), has).await;
    }

    pub fn entries(&self) -> String {
        std::fs::read_to_string(self.dir.join("pools.ini")).unwrap()
    }

    pub async fn connect(&self, database: &str) -> Result<Client, String> {
        let mut config = Config::new();
        config.host(self.address.to_string()).port(PORT).dbname(database);
        let connecting = config.user(sql::SUPERUSER).password(sql::SUPERUSER_PASSWORD).connect(NoTls);
        let connected = tokio::time::timeout(Duration::from_secs(20), connecting).await;
        let (client, connection) = connected.map_err(|_| "no session")?.map_err(|error| sql::message(&error))?;
        tokio::spawn(connection);
        Ok(client)
    }

    /// A session with a transaction that stays open.
    pub async fn in_transaction(&self, database: &str) -> Client {
        let client = self.connect(database).await.unwrap();
        client.batch_execute("begin; select 1").await.unwrap();
        client
    }

    pub async fn command(&self, command: &str) {
        self.connect("pgbouncer").await.unwrap().batch_execute(command).await.unwrap();
    }

    /// A value in the row `name` of a `SHOW` command.
    pub async fn shown(&self, what: &str, name: &str, column: &str) -> String {
        let rows = self.connect("pgbouncer").await.unwrap().simple_query(&format!("SHOW {what}")).await.unwrap();
        let value = |message: &SimpleQueryMessage| match message {
            SimpleQueryMessage::Row(row) if row.get(0) == Some(name) => row.get(column).map(str::to_owned),
            _ => None,
        };
        rows.iter().find_map(value).unwrap_or_else(|| panic!("SHOW {what} has no {name}"))
    }

    /// Waits until a new client of this database reaches `node`.
    pub async fn leads_to(&self, database: &str, node: &Node) {
        until(&format!("{database} leads to {}", node.name), async || {
            let reached = reached(&self.connect(database).await?).await?;
            ensure(reached == node.address, || format!("it leads to {reached}"))
        })
        .await;
    }

    /// Waits until `route` has undone all that it changes for a hold.
    pub async fn is_restored(&self) {
        until("server_login_retry has its default", async || {
            let value = self.shown("CONFIG", "server_login_retry", "value").await;
            ensure(value == "15", || value)
        })
        .await;
    }
}

/// The server that executes the client's next query.
pub async fn reached(client: &Client) -> Result<Ipv4Addr, String> {
    let query = tokio::time::timeout(Duration::from_secs(60), client.simple_query("select host(inet_server_addr())"));
    let rows = query.await.map_err(|_| "no answer")?.map_err(|error| sql::message(&error))?;
    let address = |message: &SimpleQueryMessage| match message {
        SimpleQueryMessage::Row(row) => row.get(0)?.parse().ok(),
        _ => None,
    };
    Ok(rows.iter().find_map(address).unwrap())
}

pub fn signal(process: &Running, signal: Signal) {
    kill(Pid::from_raw(process.pid()), signal).unwrap();
}

/// An entry that names a node.
pub fn entry(name: &str, node: &Node) -> String {
    format!("{name} = host={} dbname=postgres\n", node.address)
}
