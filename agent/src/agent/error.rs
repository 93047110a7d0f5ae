//! Why the agent cannot start.

use miette::Diagnostic;
use thiserror::Error;

use crate::{config, exit};

#[derive(Debug, Error, Diagnostic)]
pub enum Error {
    #[error(transparent)]
    #[diagnostic(transparent)]
    Config(#[from] config::Error),

    #[error("labrun-agent must not run as root, because PostgreSQL does not run as root")]
    #[diagnostic(
        code(agent::root),
        help("run it as the user that owns the data directory, e.g. `runuser -u postgres -- labrun-agent …`")
    )]
    Root,

    #[error("{0}")]
    #[diagnostic(code(agent::port_busy), help("stop the program that uses the port, or change `restapi.listen`"))]
    PortBusy(String),

    #[error("{0}")]
    #[diagnostic(code(agent::foreign_data), help("nothing in the directory was changed"))]
    ForeignData(String),

    #[error("{0}")]
    #[diagnostic(
        code(agent::unknown_server),
        help("nothing was changed. If that is a primary, keep the cluster paused until an agent runs on this node")
    )]
    UnknownServer(String),

    #[error("cannot find {0}: set `postgresql.bin_dir` to the directory of PostgreSQL's programs")]
    #[diagnostic(code(agent::program), help("on Debian they are in /usr/lib/postgresql/<version>/bin"))]
    Program(String),

    #[error("PostgreSQL {version} is not supported: PostgreSQL {oldest} or later is needed")]
    #[diagnostic(code(agent::old_postgres), help("if a later version is installed, set `postgresql.bin_dir` to it"))]
    OldPostgres { version: String, oldest: u32 },

    #[error("cannot watch processes with a pidfd ({0}): Linux 5.3 or later is needed")]
    #[diagnostic(
        code(agent::no_pidfd),
        help("if the kernel is new enough, the container's seccomp profile may not allow `pidfd_open`")
    )]
    NoPidfd(std::io::Error),

    #[error(transparent)]
    #[diagnostic(code(agent::tls), help("check the certificate and key files in the sections `restapi` and `ctl`"))]
    Tls(#[from] crate::tls::Error),

    #[error("cannot read PostgreSQL's configuration: {0}")]
    #[diagnostic(
        code(agent::inquiry),
        help("set --dsn to a superuser's connection string, e.g. `--dsn 'host=/var/run/postgresql user=postgres'`")
    )]
    Inquiry(String),

    #[error("cannot start: {0}")]
    #[diagnostic(code(agent::system))]
    System(#[from] std::io::Error),
}

impl Error {
    /// The process's exit code for this error.
    pub fn exit_code(&self) -> u8 {
        match self {
            Error::Config(_) | Error::Tls(_) => exit::CONFIG,
            Error::Root => exit::WRONG_USER,
            Error::PortBusy(_) => exit::PORT_BUSY,
            Error::ForeignData(_) => exit::FOREIGN_DATA,
            Error::Program(_) | Error::OldPostgres { .. } => exit::PROGRAM,
            Error::UnknownServer(_) | Error::NoPidfd(_) | Error::Inquiry(_) | Error::System(_) => exit::FAILURE,
        }
    }
}
