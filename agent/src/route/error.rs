//! Why `labrun-agent route` cannot start.

use std::path::PathBuf;

use miette::Diagnostic;
use thiserror::Error;

use crate::{config, exit};

#[derive(Debug, Error, Diagnostic)]
pub enum Error {
    #[error(transparent)]
    #[diagnostic(transparent)]
    Config(#[from] config::Error),

    #[error("cannot read HAProxy's configuration {}: {source}", path.display())]
    #[diagnostic(code(route::haproxy), help("set --haproxy to the file or folder with which HAProxy was started"))]
    Unreadable { path: PathBuf, source: std::io::Error },

    #[error("no health check in {} uses the REST API of the nodes", path.display())]
    #[diagnostic(
        code(route::no_checks),
        help("add `option httpchk GET /primary` to the section for writes, and `check port 8008` to its servers")
    )]
    NoChecks { path: PathBuf },

    #[error("{} has no section `{section}` whose health check uses the REST API of the nodes", path.display())]
    #[diagnostic(
        code(route::no_section),
        help("set --section to the name of a `listen` or `backend` section with `option httpchk`")
    )]
    NoSection { path: PathBuf, section: String },

    #[error("{} has no runtime socket that can change the state of servers", path.display())]
    #[diagnostic(
        code(route::no_socket),
        help(
            "add `stats socket /run/haproxy/admin.sock mode 660 level admin` to the section `global`, or set --socket"
        )
    )]
    NoSocket { path: PathBuf },

    #[error(transparent)]
    #[diagnostic(
        code(route::pgbouncer),
        help("set --pgbouncer to the file with which PgBouncer was started, and run this as a user who can read it")
    )]
    PgBouncer(#[from] crate::pgbouncer::Error),

    #[error("cannot use {}: {problem}", path.display())]
    #[diagnostic(code(route::pgbouncer_unusable), help("{}", problem.remedy()))]
    Unusable { path: PathBuf, problem: crate::pgbouncer::Unusable },

    #[error("{variable} is not a connection string")]
    #[diagnostic(code(route::test_login), help("write it as `user=NAME password=SECRET`"))]
    TestLogin { variable: &'static str },

    #[error("cannot use the folder {}: {source}", path.display())]
    #[diagnostic(code(route::runtime_folder), help("set RUNTIME_DIRECTORY to a folder in which this user can write"))]
    RuntimeFolder { path: PathBuf, source: std::io::Error },

    #[error(transparent)]
    #[diagnostic(code(route::tls), help("check the certificate files in the section `ctl`"))]
    Tls(#[from] crate::tls::Error),

    #[error("cannot start `{name}`: {source}")]
    #[diagnostic(code(route::program), help("install the program, or write its path after `--`"))]
    Program { name: String, source: std::io::Error },

    #[error("cannot start: {0}")]
    #[diagnostic(code(route::system))]
    System(#[from] std::io::Error),
}

impl Error {
    /// The process's exit code for this error.
    pub fn exit_code(&self) -> u8 {
        match self {
            Error::System(_) => exit::FAILURE,
            Error::Program { .. } => exit::PROGRAM,
            _ => exit::CONFIG,
        }
    }
}
