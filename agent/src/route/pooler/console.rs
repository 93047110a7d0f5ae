//! PgBouncer's admin console (pgbouncer(1)). Columns are found by their names, because each version adds some.

use std::io::ErrorKind;
use std::os::unix::fs::MetadataExt;
use std::path::Path;
use std::time::Duration;

use tokio_postgres::config::SslMode;
use tokio_postgres::{Config, SimpleQueryRow};

use super::files;
use super::session::{Session, message};
use crate::pgbouncer::{Address, CONSOLE, Configuration, Setting};

/// PgBouncer answers within milliseconds.
const LIMIT: Duration = Duration::from_secs(2);
const PASSWORD: &str = "LABRUN_PGBOUNCER_PASSWORD";
const DEFAULT_PORT: u16 = 6432;
/// The default of `pkt_buf`. A larger value in the file may not be in force, since it needs a restart.
const BUFFER: usize = 4096;
/// What the protocol adds to a command.
const FRAME: usize = 6;
/// Follows the last `PAUSE`.
const CONFIRMATION: &str = "SHOW VERSION";

/// Why PgBouncer has not executed a command, or is not known to have done so.
#[derive(Debug, thiserror::Error)]
pub enum Error {
    #[error("PgBouncer does not listen on {0}")]
    NotRunning(String),
    #[error("PgBouncer does not answer")]
    Silent,
    #[error(
        "cannot log in to PgBouncer's admin console: {0}; run this program as PgBouncer's user, or give it the password \
         of the first of `admin_users` in {PASSWORD}"
    )]
    Login(String),
    #[error("PgBouncer's admin console: {0}")]
    Command(String),
}

impl From<tokio_postgres::Error> for Error {
    fn from(error: tokio_postgres::Error) -> Error {
        Error::Command(message(&error))
    }
}

/// A database as the running PgBouncer has it.
pub struct Database {
    pub name: String,
    pub address: Option<Address>,
    pub is_paused: bool,
}

/// The server connections of one database and user.
pub struct Servers {
    pub database: String,
    /// They belong to clients until these disconnect.
    pub is_session_mode: bool,
    pub in_use: u64,
    pub logging_in: u64,
}

pub struct Console(Session);

impl Console {
    /// Tries the Unix socket first. With `so_reuseport` it tries nothing else: the port may lead to another process.
    pub async fn open(file: &Path, configuration: &Configuration) -> Result<Console, Error> {
        let port = configuration.setting("listen_port").and_then(|port| port.parse().ok()).unwrap_or(DEFAULT_PORT);
        let mut failure = Error::NotRunning(match configuration.socket_folder() {
            Some(folder) if configuration.shares_port() => format!("a Unix socket in {folder}"),
            _ => format!("port {port}"),
        });
        for mut login in logins(file, configuration, port) {
            login.port(port).dbname(CONSOLE);
            match limited(async { Ok(Session::open(login).await) }).await? {
                Ok(session) => return Ok(Console(session)),
                Err(error) if is_absent(&error) => {}
                Err(error) => failure = Error::Login(message(&error)),
            }
        }
        Err(failure)
    }

    pub fn is_closed(&self) -> bool {
        self.0.is_closed()
    }

    /// All but the console's own.
    pub async fn databases(&self) -> Result<Vec<Database>, Error> {
        let rows = limited(async { Ok(self.0.rows("SHOW DATABASES").await?) }).await?;
        let database = |row: &SimpleQueryRow| Database {
            name: text(row, "name").to_owned(),
            address: text(row, "port").parse().ok().map(|port| Address::new(text(row, "host"), port)),
            is_paused: number(row, "paused") != 0,
        };
        Ok(rows.iter().map(database).filter(|database| database.name != CONSOLE).collect())
    }

    pub async fn servers(&self) -> Result<Vec<Servers>, Error> {
        let rows = limited(async { Ok(self.0.rows("SHOW POOLS").await?) }).await?;
        let servers = |row: &SimpleQueryRow| Servers {
            database: text(row, "database").to_owned(),
            is_session_mode: text(row, "pool_mode") == "session",
            in_use: number(row, "sv_active"),
            logging_in: number(row, "sv_login"),
        };
        Ok(rows.iter().map(servers).collect())
    }

    /// Those that `SET` can change.
    pub async fn settings(&self) -> Result<Vec<Setting>, Error> {
        let rows = limited(async { Ok(self.0.rows("SHOW CONFIG").await?) }).await?;
        let setting = |row: &SimpleQueryRow| Setting {
            name: text(row, "key").to_owned(),
            value: text(row, "value").to_owned(),
            // Old versions do not show defaults, so every value may be one from `SET`.
            default: row.try_get("default").unwrap_or(Some("")).map(str::to_owned),
        };
        Ok(rows.iter().filter(|row| text(row, "changeable") == "yes").map(setting).collect())
    }

    /// Executes one of the [`batches`]. Returns the message of each that PgBouncer rejects.
    pub async fn execute(&self, commands: &[String]) -> Result<Vec<Option<String>>, Error> {
        limited(async {
            let mut rejections = Vec::new();
            for answer in self.0.send(commands).await {
                rejections.push(match answer.await {
                    Err(error) if error.as_db_error().is_none() => return Err(error.into()),
                    answer => answer.err().as_ref().map(message),
                });
            }
            Ok(rejections)
        })
        .await
    }

    /// Executes `PAUSE` commands, and returns the messages of those that PgBouncer rejects. It answers the others only
    /// when all paused pools are idle, also those of other clusters, which may never happen. But it goes on reading
    /// commands, so the first answer with a row shows that they are in force. The session is useless after that.
    pub async fn pause(self, mut commands: Vec<String>) -> Result<Vec<String>, Error> {
        commands.push(CONFIRMATION.into());
        limited(async {
            let mut rejections = Vec::new();
            for answer in self.0.send(&commands).await {
                match answer.await {
                    Ok(rows) if rows.is_empty() => {}
                    Ok(_) => break,
                    Err(error) if error.as_db_error().is_some() => rejections.push(message(&error)),
                    Err(error) => return Err(error.into()),
                }
            }
            Ok(rejections)
        })
        .await
    }
}

/// Splits commands into groups that can be sent together. PgBouncer closes the console if a command lies across the end of
/// its buffer.
pub fn batches(commands: &[String], configuration: &Configuration) -> Vec<Vec<String>> {
    let buffer = configuration.setting("pkt_buf").and_then(|size| size.parse().ok()).unwrap_or(BUFFER).min(BUFFER);
    let (mut batches, mut used) = (Vec::<Vec<String>>::new(), 0);
    for command in commands {
        used += command.len() + FRAME;
        match batches.last_mut().filter(|_| used + CONFIRMATION.len() + FRAME < buffer) {
            Some(batch) => batch.push(command.clone()),
            None => {
                batches.push(vec![command.clone()]);
                used = command.len() + FRAME;
            }
        }
    }
    batches
}

/// The ways to log in that may work, in order.
fn logins(file: &Path, configuration: &Configuration, port: u16) -> Vec<Config> {
    let folder = configuration.socket_folder().map(|folder| files::located(file, Path::new(folder)));
    let socket = folder.and_then(|folder| Some((folder.join(format!(".s.PGSQL.{port}")).metadata().ok()?, folder)));
    let mut administrator = Config::new();
    let user = configuration.list("admin_users").next().unwrap_or(CONSOLE);
    let password = std::env::var(PASSWORD).ok().or_else(|| files::password(file, configuration, user));
    administrator.user(user).password(password.unwrap_or_default());
    let mut logins = Vec::new();
    if let Some((socket, folder)) = socket {
        // PgBouncer's own user needs no password.
        if socket.uid() == nix::unistd::getuid().as_raw() {
            logins.push(Config::new().user(CONSOLE).host_path(&folder).ssl_mode(SslMode::Disable).clone());
        }
        logins.push(administrator.clone().host_path(&folder).ssl_mode(SslMode::Disable).clone());
    }
    for host in configuration.list("listen_addr").filter(|_| !configuration.shares_port()) {
        let host = match host {
            "*" | "0.0.0.0" => "127.0.0.1",
            "::" => "::1",
            host => host,
        };
        logins.push(administrator.clone().host(host).clone());
    }
    logins
}

fn is_absent(error: &tokio_postgres::Error) -> bool {
    let cause = std::error::Error::source(error).and_then(|cause| cause.downcast_ref::<std::io::Error>());
    cause.is_some_and(|cause| matches!(cause.kind(), ErrorKind::ConnectionRefused | ErrorKind::NotFound))
}

async fn limited<T>(work: impl Future<Output = Result<T, Error>>) -> Result<T, Error> {
    tokio::time::timeout(LIMIT, work).await.unwrap_or(Err(Error::Silent))
}

fn text<'a>(row: &'a SimpleQueryRow, column: &str) -> &'a str {
    row.try_get(column).ok().flatten().unwrap_or_default()
}

fn number(row: &SimpleQueryRow, column: &str) -> u64 {
    text(row, column).parse().unwrap_or(0)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_port_that_other_processes_share_is_never_used() {
        let folder = tempfile::tempdir().unwrap();
        let file = folder.path().join("pgbouncer.ini");
        for (shares, expected) in [(0, 1), (1, 0)] {
            let text = format!("[pgbouncer]\nlisten_addr = *\nunix_socket_dir = gone\nso_reuseport = {shares}");
            std::fs::write(&file, text).unwrap();
            assert_eq!(logins(&file, &files::read(&file).unwrap(), DEFAULT_PORT).len(), expected);
        }
    }
}
