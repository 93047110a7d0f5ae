//! The command line of `labrun-agent route`.

use std::ffi::OsString;
use std::path::PathBuf;
use std::time::Duration;

use super::pooler;

const HAPROXY: &str = "/etc/haproxy/haproxy.cfg";

#[derive(clap::Args)]
pub struct Options {
    /// A Patroni configuration with `scope` and the section of the DCS, for example that of a node. By default the
    /// configuration is read from the environment.
    #[arg(env = "PATRONI_CONFIG_FILE")]
    pub(super) config: Option<PathBuf>,
    /// HAProxy's configuration: a file, or a folder of `*.cfg` files [default: /etc/haproxy/haproxy.cfg; with
    /// --pgbouncer, HAProxy is informed only if one of its options is given].
    #[arg(long, value_name = "FILE")]
    haproxy: Option<PathBuf>,
    /// HAProxy's runtime socket [default: the first `stats socket` with `level admin` in its configuration].
    #[arg(long, value_name = "FILE")]
    pub(super) socket: Option<PathBuf>,
    /// A section of HAProxy's configuration to inform it about; can be repeated [default: all whose health checks use
    /// the REST API of the nodes].
    #[arg(long = "section", value_name = "NAME")]
    pub(super) sections: Vec<String>,
    /// PgBouncer's configuration. Its clients are held while the leader changes, and pools that name a member are
    /// pointed to the leader.
    #[arg(long, value_name = "FILE")]
    pgbouncer: Option<PathBuf>,
    /// An entry of PgBouncer's section [databases] that leads to the leader; can be repeated [default: those with the
    /// address of the leader, or of the HAProxy that is informed].
    #[arg(long = "pool", value_name = "NAME", requires = "pgbouncer")]
    pools: Vec<String>,
    /// The longest time for which PgBouncer's clients are held.
    #[arg(long, value_name = "SECONDS", default_value_t = 30, requires = "pgbouncer")]
    #[arg(value_parser = clap::value_parser!(u64).range(1..=3600))]
    max_hold: u64,
    /// The process of the program, if this one only keeps another one running.
    #[arg(long, hide = true)]
    pub(super) beside: Option<i32>,
    /// The process that keeps this one running.
    #[arg(long, hide = true)]
    pub(super) child_of: Option<i32>,
    /// The hold whose clients this process releases, and its record.
    #[arg(long, hide = true)]
    pub(super) release: Option<String>,
    #[arg(long, hide = true)]
    pub(super) record: Option<PathBuf>,
    /// Also start HAProxy or PgBouncer: its program and arguments. It takes the place of this process.
    #[arg(last = true)]
    pub(super) program: Vec<OsString>,
}

impl Options {
    /// HAProxy's configuration; `None` if no HAProxy is informed.
    pub(super) fn haproxy(&self) -> Option<PathBuf> {
        let is_wanted = self.pgbouncer.is_none() || self.socket.is_some() || !self.sections.is_empty();
        self.haproxy.clone().or_else(|| is_wanted.then(|| HAPROXY.into()))
    }

    pub(super) fn pooler(&self) -> Option<pooler::Options> {
        let (file, pools) = (self.pgbouncer.clone()?, self.pools.clone());
        Some(pooler::Options { file, pools, max_hold: Duration::from_secs(self.max_hold) })
    }
}
