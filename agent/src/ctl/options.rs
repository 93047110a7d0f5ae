//! The command line, with the options of patronictl 5.0.

use std::path::PathBuf;
use std::time::Duration;

use clap::{Args, Parser, Subcommand};

use super::format::Format;
use super::members::Role;

/// List the members of a cluster, switch over, change its settings and more, like patronictl.
#[derive(Parser)]
#[command(args_override_self = true)]
pub struct Options {
    /// The configuration, such as that of a node [default: $PATRONICTL_CONFIG_FILE, ~/.config/patroni/patronictl.yaml,
    /// or /etc/labrun-agent/config.yml]
    #[arg(short, long)]
    pub(super) config_file: Option<PathBuf>,
    /// The store, instead of the configured one: zookeeper://HOST:PORT/NAMESPACE or etcd3://HOST:PORT/NAMESPACE
    /// [default: $DCS_URL]
    #[arg(short, long, visible_alias = "dcs")]
    pub(super) dcs_url: Option<String>,
    /// Do not verify the certificates of the REST API.
    #[arg(short = 'k', long)]
    pub(super) insecure: bool,
    #[arg(long, global = true, hide = true)]
    pub(super) group: Option<String>,
    #[command(subcommand)]
    pub(super) command: Command,
}

#[derive(Subcommand)]
pub enum Command {
    /// List the members.
    List(List),
    /// List each member below the one that it replicates from.
    Topology {
        clusters: Vec<String>,
        #[command(flatten)]
        watch: Watch,
    },
    /// List the changes of the leader.
    History {
        cluster: Option<String>,
        #[arg(short, long, default_value = "pretty")]
        format: Format,
    },
    /// Print the dynamic configuration.
    ShowConfig { cluster: Option<String> },
    /// Change the dynamic configuration; without other options, in an editor.
    EditConfig(EditConfig),
    /// Hand the leader's role over to a replica.
    Switchover(Switchover),
    /// Make a replica the leader, even if it lacks commits.
    Failover(Failover),
    /// Restart PostgreSQL.
    Restart(Restart),
    /// Let members read their configuration files again.
    Reload(Members),
    /// Replace the data of replicas with a new copy.
    Reinit(Reinit),
    /// Stop automatic failover and other changes by the agents.
    Pause(Pause),
    /// End a pause.
    Resume(Pause),
    /// Cancel a scheduled restart or switchover.
    Flush(Flush),
    /// Delete all keys of a cluster.
    Remove {
        cluster: String,
        #[arg(short, long, default_value = "pretty")]
        format: Format,
    },
    /// Print the host and port of a member; by default, of the leader.
    Dsn(Server),
    /// Run SQL on a member; by default, on the leader.
    Query(Query),
    /// Print the version of Patroni that this program replaces, and the versions of members.
    Version { cluster: Option<String>, members: Vec<String> },
    /// Turn a standby cluster into one that accepts writes.
    PromoteCluster {
        cluster: Option<String>,
        /// Ask no questions.
        #[arg(long)]
        force: bool,
    },
    /// Turn a cluster into a standby cluster.
    DemoteCluster(Demote),
}

impl Command {
    pub fn uses_rest_api(&self) -> bool {
        use Command::{Dsn, EditConfig, History, List, Query, Remove, ShowConfig, Topology};
        let only_reads_keys = matches!(self, List(_) | Topology { .. } | History { .. } | ShowConfig { .. } | Dsn(_));
        !only_reads_keys && !matches!(self, EditConfig(_) | Remove { .. } | Query(_))
    }
}

#[derive(Args)]
pub struct Watch {
    /// Repeat it every 2 seconds.
    #[arg(short = 'W')]
    often: bool,
    /// Repeat it at this interval.
    #[arg(short, long, value_name = "SECONDS", value_parser = seconds)]
    watch: Option<Duration>,
}

impl Watch {
    pub fn interval(&self) -> Option<Duration> {
        self.watch.filter(|interval| !interval.is_zero()).or(self.often.then_some(Duration::from_secs(2)))
    }
}

fn seconds(text: &str) -> Result<Duration, &'static str> {
    text.parse().ok().and_then(|seconds| Duration::try_from_secs_f64(seconds).ok()).ok_or("not a number of seconds")
}

#[derive(Args)]
pub struct List {
    pub clusters: Vec<String>,
    /// Also show the columns that are empty.
    #[arg(short, long)]
    pub extended: bool,
    /// Print the time first.
    #[arg(short, long)]
    pub timestamp: bool,
    /// Only the members at this site.
    #[arg(long)]
    pub site: Option<String>,
    #[arg(short, long, default_value = "pretty")]
    pub format: Format,
    #[command(flatten)]
    pub watch: Watch,
}

#[derive(Args)]
pub struct EditConfig {
    pub cluster: Option<String>,
    /// Do not show the changes.
    #[arg(short, long)]
    pub quiet: bool,
    /// Change a setting; the value `null` removes it. Can be repeated.
    #[arg(short, long, value_name = "KEY=VALUE")]
    pub set: Vec<String>,
    /// The same for a parameter of PostgreSQL.
    #[arg(short, long, value_name = "NAME=VALUE")]
    pub pg: Vec<String>,
    /// Merge this YAML file into the configuration; `-` is standard input.
    #[arg(long, value_name = "FILE")]
    pub apply: Option<PathBuf>,
    /// Replace the configuration with this YAML file; `-` is standard input.
    #[arg(long, value_name = "FILE")]
    pub replace: Option<PathBuf>,
    /// Ask no questions.
    #[arg(long)]
    pub force: bool,
}

#[derive(Args)]
pub struct Failover {
    pub cluster: Option<String>,
    /// The new leader.
    #[arg(long)]
    pub candidate: Option<String>,
    /// Choose the new leader among the members at this site.
    #[arg(long, conflicts_with = "candidate")]
    pub site: Option<String>,
    /// Ask no questions.
    #[arg(long)]
    pub force: bool,
}

#[derive(Args)]
pub struct Switchover {
    #[command(flatten)]
    pub failover: Failover,
    /// The current leader.
    #[arg(long, visible_alias = "primary")]
    pub leader: Option<String>,
    /// When to do it, in ISO 8601.
    #[arg(long, value_name = "TIME")]
    pub scheduled: Option<String>,
}

#[derive(Args)]
pub struct Members {
    pub cluster: String,
    /// By default, all.
    pub members: Vec<String>,
    /// Only members with this role.
    #[arg(short, long, default_value = "any")]
    pub role: Role,
    /// Ask no questions.
    #[arg(long)]
    pub force: bool,
}

#[derive(Args)]
pub struct Restart {
    #[command(flatten)]
    pub members: Members,
    /// Only one of the members.
    #[arg(long)]
    pub any: bool,
    /// When to do it, in ISO 8601.
    #[arg(long, value_name = "TIME")]
    pub scheduled: Option<String>,
    /// Only if PostgreSQL is older than this version.
    #[arg(long, value_name = "VERSION")]
    pub pg_version: Option<String>,
    /// Only members whose settings need a restart.
    #[arg(long)]
    pub pending: bool,
    /// Allow a failover if the leader has not started after this time.
    #[arg(long)]
    pub timeout: Option<String>,
}

#[derive(Args)]
pub struct Reinit {
    pub cluster: String,
    pub members: Vec<String>,
    /// Copy from the leader with pg_basebackup, whatever the configured methods are.
    #[arg(long)]
    pub from_leader: bool,
    /// Wait until the members run again.
    #[arg(long)]
    pub wait: bool,
    /// Ask no questions, and cancel what the members are doing.
    #[arg(long)]
    pub force: bool,
}

#[derive(Args)]
pub struct Pause {
    pub cluster: Option<String>,
    /// Wait until all members have noticed it.
    #[arg(long)]
    pub wait: bool,
}

#[derive(Args)]
pub struct Flush {
    pub cluster: String,
    /// Any members, and then `restart` or `switchover`.
    #[arg(required = true, value_name = "MEMBERS_AND_ACTION")]
    pub words: Vec<String>,
    /// Only members with this role.
    #[arg(short, long, default_value = "any")]
    pub role: Role,
    /// Ask no questions.
    #[arg(long)]
    pub force: bool,
}

#[derive(Args)]
pub struct Server {
    pub cluster: Option<String>,
    /// Any member with this role.
    #[arg(short, long)]
    pub role: Option<Role>,
    /// This member.
    #[arg(short, long)]
    pub member: Option<String>,
}

#[derive(Args)]
pub struct Query {
    #[command(flatten)]
    pub server: Server,
    /// The SQL.
    #[arg(short, long, allow_hyphen_values = true)]
    pub command: Option<String>,
    /// A file with the SQL; `-` is standard input.
    #[arg(short, long)]
    pub file: Option<PathBuf>,
    /// The user [default: as for psql]
    #[arg(short = 'U', long)]
    pub username: Option<String>,
    /// The database [default: as for psql]
    #[arg(short, long)]
    pub dbname: Option<String>,
    /// Ask for the password.
    #[arg(long)]
    pub password: bool,
    #[arg(long, default_value = "tsv")]
    pub format: Format,
    /// What separates the columns of `tsv`.
    #[arg(long, default_value = "\t", hide_default_value = true)]
    pub delimiter: String,
    #[command(flatten)]
    pub watch: Watch,
}

#[derive(Args)]
pub struct Demote {
    pub cluster: Option<String>,
    /// The host of the primary to follow.
    #[arg(long)]
    pub host: Option<String>,
    /// Its port.
    #[arg(long)]
    pub port: Option<u16>,
    /// The command that fetches its WAL from an archive.
    #[arg(long)]
    pub restore_command: Option<String>,
    /// The replication slot to use there.
    #[arg(long)]
    pub primary_slot_name: Option<String>,
    /// The name under which to stream from there.
    #[arg(long)]
    pub application_name: Option<String>,
    /// Ask no questions.
    #[arg(long)]
    pub force: bool,
}
