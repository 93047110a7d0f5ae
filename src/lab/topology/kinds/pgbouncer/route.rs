//! `labrun-agent route` beside PgBouncer, for nodes with `route: store`.

use super::{CONFIG, FOLDER};
use crate::kinds::{Argument, router};

/// The copy of the configuration that PgBouncer uses in a container. labrun-agent writes the leader's address to it, and
/// the original is read-only.
const COPY: &str = "/tmp/pgbouncer.ini";
/// The only pool. Unless it is named, labrun-agent leaves it alone if it leads to HAProxy or to a standby.
const POOL: &str = "*";

/// The words with which labrun-agent runs beside a local PgBouncer and starts it. PgBouncer's own command follows them.
pub fn local() -> impl Iterator<Item = Argument> {
    let arguments = ["route", router::CONFIG, "--pgbouncer", CONFIG, "--pool", POOL, "--"];
    [Argument::Agent].into_iter().chain(arguments.map(Argument::from))
}

/// The command of a container with both programs. After a restart, the copy still has the last leader, unless somebody has
/// edited the original.
pub fn command() -> Vec<String> {
    let copy = format!("[ {COPY} -nt {FOLDER}/{CONFIG} ] || cat {FOLDER}/{CONFIG} >{COPY}");
    let start = format!("labrun-agent route --pgbouncer {COPY} --pool '{POOL}' -- pgbouncer {COPY}");
    vec!["sh".to_owned(), "-c".to_owned(), format!("{copy}; exec {start}")]
}
