//! The command line of `labrun-agent`: parses it, runs the command and returns its exit code.
//!
//! It belongs to the library, so that `labrun` can do the agent's work where no separate `labrun-agent` is installed.

use std::io::Write;
use std::net::{IpAddr, Ipv4Addr, SocketAddrV4};
use std::os::unix::fs::OpenOptionsExt;
use std::path::{Path, PathBuf};
use std::process::ExitCode;
use std::time::Duration;

use crate::supervise::name::MovingName;
use crate::supervise::network::Place;
use crate::{agent, allocator, config, ctl, exit, first_process, guard, logging, name_lookup, route, supervise};
use clap::{CommandFactory, FromArgMatches, Parser, Subcommand};

/// PostgreSQL high-availability agent: a drop-in replacement for Patroni on ZooKeeper and etcd.
#[derive(Parser)]
#[command(version, args_conflicts_with_subcommands = true)]
struct Arguments {
    #[command(subcommand)]
    command: Option<Command>,
    /// Patroni's YAML file of this node, or a folder with such files. By default the configuration is read from the
    /// environment.
    #[arg(env = "PATRONI_CONFIG_FILE")]
    config: Option<PathBuf>,
    /// Validate the configuration and exit.
    #[arg(long)]
    validate_config: bool,
    /// With --validate-config: accept ports that are already in use.
    #[arg(long, short = 'i', requires = "validate_config")]
    ignore_listen_port: bool,
    /// With --validate-config: print the configuration, including environment variables and all passwords.
    #[arg(long, short = 'p', requires = "validate_config")]
    print: bool,
    /// Write a sample configuration to the given file or to standard output.
    #[arg(long, conflicts_with = "validate_config")]
    generate_sample_config: bool,
    /// Write a configuration for a PostgreSQL that runs on this machine to the given file or to standard output.
    #[arg(long, conflicts_with_all = ["validate_config", "generate_sample_config"])]
    generate_config: bool,
    /// With --generate-config: connection string for a superuser. libpq's environment variables supply what it omits.
    #[arg(long, requires = "generate_config")]
    dsn: Option<String>,
}

#[derive(Subcommand)]
enum Command {
    /// List the members of a cluster, switch over, change its settings and more, like patronictl.
    Ctl(Box<ctl::Options>),
    /// Inform HAProxy about a new leader at once, and hold PgBouncer's clients while the leader changes.
    Route(route::Options),
    /// Keep a node's service running, forward its ports and rotate its log.
    Supervise {
        /// The node's description, a JSON file.
        node: PathBuf,
    },
    /// Run the network switch to which the nodes with their own network are connected.
    Switch {
        /// The switch's folder.
        #[arg(required_unless_present = "check")]
        dir: Option<PathBuf>,
        /// The addresses of the nodes.
        nodes: Vec<Ipv4Addr>,
        /// A disk with a limited size for one of them, as JSON; can be repeated.
        #[arg(long = "disk", value_name = "JSON", value_parser = disk)]
        disks: Vec<supervise::network::Disk>,
        /// Connect the nodes to the switch that this process runs.
        #[arg(long, value_name = "PID")]
        extend: Option<i32>,
        /// Only check whether this machine allows it.
        #[arg(long, conflicts_with = "dir")]
        check: bool,
    },
    /// Delay packets that one node sends to another through the switch.
    Delay {
        /// Source, destination, delay and packet loss, as JSON.
        what: String,
    },
    /// Drop all packets that this network sends to the given addresses, and only those. Prints the addresses.
    Lose {
        /// The addresses. Without any, nothing is dropped.
        addresses: Vec<IpAddr>,
        /// Only print the addresses; change nothing.
        #[arg(long, conflicts_with = "addresses")]
        look: bool,
        /// Instead, keep the containers on some bridges from this machine's services. The bridges are given as JSON.
        #[arg(long, value_name = "JSON", value_parser = shield, conflicts_with_all = ["addresses", "look"])]
        shield: Option<supervise::network::Shield>,
        /// Instead, keep other users from the containers of a lab, until this process ends. The addresses are given as JSON.
        #[arg(long, value_name = "JSON", value_parser = reservation, conflicts_with_all = ["addresses", "look", "shield"])]
        reserve: Option<supervise::network::Reservation>,
    },
    /// Keep a lab's DNS name at the address of the leader.
    Name {
        /// The name; can be repeated.
        #[arg(long = "name", value_name = "NAME", required = true)]
        names: Vec<String>,
        /// The REST API of a member; can be repeated.
        #[arg(long = "member", value_name = "HOST:PORT", required = true)]
        members: Vec<String>,
        /// The time from a promotion until the name moves.
        #[arg(long, value_name = "MS")]
        delay_ms: u64,
        /// Pass the sessions of this port on to the same port at the name's address.
        #[arg(long, value_name = "ADDRESS:PORT")]
        relay: SocketAddrV4,
        /// Keep the name in this file, instead of answering DNS queries.
        #[arg(long, value_name = "FILE")]
        hosts: Option<PathBuf>,
    },
    /// Run a program in the network namespace of a process, and with its mounts.
    Enter {
        /// The pid of the process.
        pid: i32,
        /// If the process is the switch: the address of the node to enter, which does not need to be running.
        #[arg(long, value_name = "ADDRESS")]
        node: Option<Ipv4Addr>,
        /// Run it with the capabilities to administer the network.
        #[arg(long)]
        admin: bool,
        /// The user to run it as, if started by root.
        #[arg(long)]
        user: Option<String>,
        /// The program and its arguments.
        #[arg(last = true, required = true)]
        argv: Vec<String>,
    },
}

fn disk(text: &str) -> Result<supervise::network::Disk, String> {
    serde_json::from_str(text).map_err(|error| error.to_string())
}

fn shield(text: &str) -> Result<supervise::network::Shield, String> {
    serde_json::from_str(text).map_err(|error| error.to_string())
}

fn reservation(text: &str) -> Result<supervise::network::Reservation, String> {
    serde_json::from_str(text).map_err(|error| error.to_string())
}

pub use labrun_agent_core::NAME;

/// Whether this process was started under a name of the agent: its own, the guard's or patronictl's.
pub fn is_called() -> bool {
    let name = std::env::args_os().next().unwrap_or_default();
    let file = Path::new(&name).file_name().and_then(|file| file.to_str());
    file.is_some_and(|file| file.starts_with(NAME) || file == guard::NAME || file == ctl::NAME)
}

/// The options and subcommands, for man pages and completions.
pub fn command() -> clap::Command {
    Arguments::command()
}

/// What `--version` prints after the name of a program. Everything that is stored or sent has only the number.
///
/// The commit comes from each `main.rs`: if a library read it, all crates above it would be compiled after every commit.
pub fn version(commit: Option<&str>) -> &'static str {
    let number = env!("CARGO_PKG_VERSION");
    match commit {
        None | Some("") => number,
        Some(commit) => format!("{number} ({commit})").leak(),
    }
}

/// Runs the command line of this process and returns its exit code.
pub fn main(commit: Option<&str>) -> ExitCode {
    // This comes first, so that the guard process stays as small as possible.
    let mut process_arguments = std::env::args_os();
    if process_arguments.next().is_some_and(|name| name == guard::NAME) {
        return ExitCode::from(guard::run(&PathBuf::from(process_arguments.next().unwrap_or_default())));
    }
    if std::env::args_os().next().is_some_and(|name| Path::new(&name).ends_with(ctl::NAME)) {
        name_lookup::prepare();
        return ExitCode::from(ctl::main(std::env::args_os()));
    }
    if first_process::is_first() {
        return ExitCode::from(first_process::run().unwrap_or_else(|error| {
            print_error(format_args!("cannot start the agent as a child of the first process: {error}"));
            exit::FAILURE
        }));
    }
    allocator::use_one_heap();
    first_process::listen();
    name_lookup::prepare();
    let matches = command().version(version(commit)).get_matches();
    let arguments = Arguments::from_arg_matches(&matches).unwrap_or_else(|error| error.exit());
    if !matches!(arguments.command, Some(Command::Ctl(_))) {
        logging::init(tracing::Level::INFO);
    }
    let options = (arguments.ignore_listen_port, arguments.print);
    let (validate, sample) = (arguments.validate_config, arguments.generate_sample_config);
    let (generate, dsn) = (arguments.generate_config, arguments.dsn.unwrap_or_default());
    let result = match (arguments.command, arguments.config) {
        (Some(Command::Ctl(options)), _) => Ok(ctl::run(*options)),
        (Some(Command::Route(options)), _) => {
            let done = route::run(&options);
            done.map(|()| exit::OK).map_err(|error| (error.exit_code(), miette::Report::new(error)))
        }
        (Some(Command::Supervise { node }), _) => supervise_node(&node),
        (Some(Command::Switch { check: true, .. }), _) => Ok(check_network()),
        (Some(Command::Switch { dir, nodes, disks, extend, .. }), _) => {
            supervised(supervise::network::hold(&dir.unwrap_or_default(), &nodes, &disks, extend))
        }
        (Some(Command::Delay { what }), _) => supervised(supervise::network::delay(&what)),
        (Some(Command::Lose { shield: Some(shield), .. }), _) => supervised(supervise::network::shield(&shield)),
        (Some(Command::Lose { reserve: Some(wanted), .. }), _) => supervised(supervise::network::reserve(&wanted)),
        (Some(Command::Lose { addresses, look, .. }), _) => supervised(lose(&addresses, look)),
        (Some(Command::Name { names, members, delay_ms, relay, hosts }), _) => {
            let name = MovingName { names, members, delay: Duration::from_millis(delay_ms), relay, hosts };
            supervised(supervise::name::serve(&name).map(|never| match never {}))
        }
        (Some(Command::Enter { pid, node, admin, user, argv }), _) => {
            let place = node.map_or(Place::Process(pid), |address| Place::Node(pid, address));
            supervised(supervise::network::enter(place, admin, user.as_deref(), &argv).map(|never| match never {}))
        }
        (None, config) if sample => write(config.as_deref(), &config::sample(config::environment())),
        (None, config) if generate => generate_config(config.as_deref(), &dsn),
        (None, None) if !config::is_in_environment(&config::environment()) => {
            print_error(format_args!("{}", command().render_help()));
            Ok(exit::USAGE)
        }
        (None, config) if validate => check(&config.unwrap_or_default(), options),
        (None, config) => run(&config.unwrap_or_default()),
    };
    logging::flush();
    ExitCode::from(result.unwrap_or_else(|(code, report)| {
        print_error(format_args!("{report:?}"));
        code
    }))
}

/// Reports in one line why this machine allows no separate networks, for labrun's messages.
fn check_network() -> u8 {
    match supervise::network::check() {
        Ok(()) => exit::OK,
        Err(error) => {
            print_error(format_args!("{error}"));
            exit::FAILURE
        }
    }
}

/// Prints the addresses as JSON: `{"lost": ["10.1.2.3"]}`.
fn lose(addresses: &[IpAddr], look: bool) -> Result<(), supervise::Error> {
    let lost = if look { supervise::network::lost() } else { supervise::network::lose(addresses) }?;
    let output = serde_json::json!({ "lost": lost });
    let written = writeln!(std::io::stdout(), "{output}");
    written.map_err(|source| supervise::Error::System { what: "print the addresses", source })
}

fn supervise_node(node: &Path) -> Result<u8, (u8, miette::Report)> {
    supervised(supervise::Spec::load(node).and_then(|spec| supervise::run(&spec)))
}

fn supervised(done: Result<(), supervise::Error>) -> Result<u8, (u8, miette::Report)> {
    use supervise::Error;
    done.map(|()| exit::OK).map_err(|error| {
        let code = match &error {
            Error::Unreadable { .. } | Error::Invalid { .. } | Error::Meaning { .. } => exit::CONFIG,
            Error::AlreadyRunning { .. } => exit::ALREADY_RUNNING,
            Error::PortBusy { .. } => exit::PORT_BUSY,
            Error::Program { .. } => exit::PROGRAM,
            Error::User { .. } => exit::WRONG_USER,
            Error::File { .. } | Error::Network { .. } | Error::System { .. } => exit::FAILURE,
        };
        (code, miette::Report::new(error))
    })
}

fn run(path: &Path) -> Result<u8, (u8, miette::Report)> {
    agent::run(path).map_err(|error| (error.exit_code(), miette::Report::new(error)))
}

/// As in Patroni, warnings do not make a configuration invalid.
fn check(path: &Path, (ignore_listen_port, print): (bool, bool)) -> Result<u8, (u8, miette::Report)> {
    let fail = |error| (exit::CONFIG, miette::Report::new(error));
    let (wrong, warnings) = config::validate(path, config::environment(), ignore_listen_port).map_err(fail)?;
    warnings.iter().for_each(|warning| print_error(format_args!("{warning}")));
    if print {
        let text = config::print(path, config::environment()).map_err(fail)?;
        let _ = std::io::stdout().write_all(text.as_bytes());
    }
    let code = if wrong.is_empty() { exit::OK } else { exit::FAILURE };
    wrong.into_iter().for_each(|error| print_error(format_args!("{:?}", miette::Report::new(error))));
    Ok(code)
}

fn generate_config(path: Option<&Path>, dsn: &str) -> Result<u8, (u8, miette::Report)> {
    let text = agent::inquire(dsn).map_err(|error| (error.exit_code(), miette::Report::new(error)))?;
    write(path, &text)
}

/// Writes to standard output or to the file. A new file is private, because it contains passwords.
fn write(path: Option<&Path>, text: &str) -> Result<u8, (u8, miette::Report)> {
    let written = match path {
        Some(path) => {
            let folder = path.parent().map_or(Ok(()), std::fs::create_dir_all);
            let open = |()| std::fs::File::options().write(true).create(true).truncate(true).mode(0o600).open(path);
            folder.and_then(open).and_then(|mut file| file.write_all(text.as_bytes()))
        }
        None => std::io::stdout().write_all(text.as_bytes()),
    };
    let fail = |source| (exit::FAILURE, miette::Report::new(agent::Error::System(source)));
    written.map(|()| exit::OK).map_err(fail)
}

/// Writes a line to stderr. If that fails, the exit code still reports the result.
fn print_error(message: std::fmt::Arguments<'_>) {
    let _ = writeln!(std::io::stderr(), "{message}");
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_version_names_the_commit_only_if_it_is_known() {
        assert_eq!(version(Some("a1343bf7")), concat!(env!("CARGO_PKG_VERSION"), " (a1343bf7)"));
        assert_eq!([version(None), version(Some(""))], [env!("CARGO_PKG_VERSION"); 2]);
    }
}
