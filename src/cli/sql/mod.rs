//! `labrun sql`: a simple SQL client, so that psql is not needed.

mod input;
mod json;
mod session;
mod text;
mod unavailable;
mod waiting;

use labrun_lab::pooler::CONSOLE;
use labrun_lab::{entry_points, localized};
use labrun_observe::sql::{CONSOLE_DATABASE, DATABASE, Login};
use std::io::{BufWriter, Stdout, Write};
use std::net::SocketAddr;
use std::path::PathBuf;
use std::time::Duration;

use self::session::{Request, Work};
use self::unavailable::Sent;
use super::node::resolve;
use super::{CliError, Globals, exit, output};
use labrun_deploy::Deployment;
use labrun_observe::Piece;

/// Size of the output buffer in bytes. If a statement fails before the buffer is full, only the error is printed.
const HELD_BACK: usize = 1 << 20;

/// Run SQL.
#[derive(Debug, clap::Args)]
pub struct Args {
    /// One or more statements, run as one transaction; `-` reads them from stdin.
    #[arg(required_unless_present_any = ["close", "serve", "awaits", "file"], group = "sql")]
    pub statements: Option<String>,
    /// Read the statements from this file, in UTF-8 or UTF-16.
    #[arg(long, value_name = "FILE", group = "sql")]
    file: Option<PathBuf>,
    /// Where to run them: proxy, proxy:NAME (another entry point), pooler, pooler:admin (the console of PgBouncer), leader,
    /// sync_standby, replica, a role in another cluster (leader@CLUSTER), or a node [default: the proxy, or the leader if there is no proxy]
    #[arg(long, value_name = "WHERE")]
    on: Option<String>,
    /// The database [default: postgres]
    #[arg(long, value_name = "NAME")]
    database: Option<String>,
    /// The user, whose password is in the variable PGPASSWORD [default: the superuser]
    #[arg(long, value_name = "NAME")]
    user: Option<String>,
    /// Timeout in seconds, for connecting and then for the statements.
    #[arg(long, value_name = "S", default_value_t = 30, value_parser = clap::value_parser!(u64).range(1..=86_400))]
    timeout: u64,
    /// Use a session that stays open, with its settings and its transaction, for further commands with this name and target. It ends
    /// after 10 minutes without a command.
    #[arg(long, value_name = "NAME")]
    pub session: Option<String>,
    /// Return as soon as the server says that the statements wait for another session. They keep waiting.
    #[arg(long, requires = "session", requires = "sql")]
    blocks: bool,
    /// Get the result of the statements that --blocks has left in the session.
    #[arg(long = "await", requires = "session", conflicts_with_all = ["sql", "close", "blocks"])]
    awaits: bool,
    /// Close that session, and cancel the statements that wait in it.
    #[arg(long, requires = "session", conflicts_with = "sql")]
    close: bool,
    /// Be the process that keeps a session open.
    #[arg(long, hide = true, value_name = "SOCKET")]
    serve: Option<String>,
}

impl Args {
    pub async fn run(self, globals: &Globals) -> Result<u8, CliError> {
        let deployment = globals.deployment()?;
        // A service can speak PostgreSQL's protocol, but there is no user to log in with.
        if !deployment.has_postgres() {
            return Err(CliError::NoPostgres { what: "labrun sql".to_owned(), deployment: deployment.name });
        }
        if let Some(socket) = &self.serve {
            return session::serve(globals, &deployment, socket).await.map(|()| exit::OK);
        }
        let statements = match (&self.file, self.statements.as_deref()) {
            (Some(file), _) => Some(input::from_file(file)?),
            (None, Some("-")) => Some(input::from_stdin()?),
            _ => self.statements,
        };
        let usual = if deployment.proxy().is_some() { "proxy" } else { "leader" };
        let on = self.on.as_deref().unwrap_or(usual);
        let (node, address) = target(&deployment, on).await?;
        let database = if is_console(&deployment, on) { CONSOLE_DATABASE } else { DATABASE };
        let limit = Duration::from_secs(self.timeout);
        let password = self.user.as_ref().and_then(|_| std::env::var("PGPASSWORD").ok());
        let login = Login { database: self.database, user: self.user, password };
        let work = match statements.clone() {
            Some(statements) if self.blocks => Work::Block(statements),
            Some(statements) => Work::Run(statements),
            None if self.awaits => Work::Await,
            None => Work::Close,
        };
        let request = Request { node: node.clone(), address, database: database.to_owned(), login, work, limit };
        let run = async |take: Take<'_>| {
            if let Some(name) = &self.session {
                return session::ask((globals, &deployment), name, &request, take);
            }
            match request.connect(&deployment).await {
                Ok(session) => {
                    let ended = session.each(statements.as_deref().unwrap_or_default(), take).await;
                    session.remarks().lines().iter().for_each(|line| output::message!("{line}"));
                    ended
                }
                Err(error) => Err(unavailable::explain(&deployment, &node, error, Sent::No).await),
            }
        };
        let out = BufWriter::with_capacity(HELD_BACK, std::io::stdout());
        let printed = match globals.json {
            true => print(run, json::Results::new(out, &node, address).map_err(unwritten)?).await,
            false => print(run, text::Results::new(out)).await,
        };
        match printed {
            Ok(()) => Ok(exit::OK),
            Err(CliError::Sql(error)) => Err(unavailable::explain(&deployment, &node, error, Sent::Yes).await),
            Err(error) => Err(error),
        }
    }
}

/// Prints results as they arrive.
trait Results {
    /// Prints the next piece.
    fn piece(&mut self, piece: Piece) -> std::io::Result<()>;
    /// Prints the end of the output, after the last piece.
    fn end(&mut self) -> std::io::Result<()>;
    /// Returns the output buffer.
    fn into_out(self) -> BufWriter<Stdout>;
}

/// Takes the pieces of a result.
type Take<'a> = &'a mut dyn FnMut(Piece) -> Result<(), CliError>;

async fn print(
    run: impl AsyncFnOnce(Take<'_>) -> Result<(), CliError>,
    mut results: impl Results,
) -> Result<(), CliError> {
    let printed = run(&mut |piece| results.piece(piece).map_err(unwritten)).await;
    let printed = printed.and_then(|()| results.end().map_err(unwritten));
    let mut out = results.into_out();
    match printed {
        Ok(()) => out.flush().map_err(unwritten),
        Err(error) => {
            // Discard the buffered output.
            let _ = out.into_parts();
            Err(error)
        }
    }
}

fn unwritten(source: std::io::Error) -> CliError {
    CliError::Io { what: localized!("записать в stdout", "write to stdout"), source }
}

/// Whether `on` selects the console of PgBouncer.
fn is_console(deployment: &Deployment, on: &str) -> bool {
    let is_named = entry_points::split(on).is_some_and(|(_, name)| name == CONSOLE);
    is_named && deployment.entry_point(on).is_ok_and(|(node, _)| node.console().is_some())
}

/// The selected node and its SQL address.
async fn target(deployment: &Deployment, on: &str) -> Result<(String, SocketAddr), CliError> {
    if entry_points::split(on).is_some() {
        let (node, address) = deployment.entry_point(on)?;
        return Ok((node.name.clone(), address));
    }
    let name = resolve(deployment, on).await?;
    let node = deployment.known(&name)?;
    match node.port("sql") {
        Some(address) => Ok((name, address)),
        None => Err(CliError::NoDatabase { node: name, program: node.service.title().to_owned() }),
    }
}
