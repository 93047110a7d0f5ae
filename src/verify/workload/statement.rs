//! The SQL statements of a workload's clients, and the meaning of the answers.

use std::collections::BTreeMap;
use std::time::{SystemTime, UNIX_EPOCH};

use labrun_deploy::Deployment;
use labrun_lab::locale::english;
use labrun_observe::{SqlError, SqlOutput};
use labrun_record::history::{ErrorKind, Outcome, Server};
use labrun_topology::Service;

/// The maximum length of a table name: the name of the table for registers is longer, and PostgreSQL truncates names at
/// 63 bytes.
const LONGEST_NAME: usize = 53;

/// Tells the writes of one workload from those of all others, also in other runs.
///
/// A write that a partition has held up can arrive minutes later, when another workload has created a table of the same name.
/// There it would look like a duplicate, or take the place of a lost write. So each write has its workload's tag in a
/// comment, and the table rejects other tags. A column would do the same, but labs copy and replicate this table.
#[derive(Debug, Clone)]
pub struct Tag(String);

/// What stands before the tag in the comment.
const TAG_PREFIX: &str = "labrun-workload:";

impl Tag {
    pub fn unique() -> Tag {
        let nanoseconds = SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default().as_nanos();
        Tag(format!("{nanoseconds:x}"))
    }

    fn comment(&self) -> String {
        format!("/* {TAG_PREFIX}{} */", self.0)
    }

    /// A statement without any tag passes, because the condition is then NULL.
    fn constraint(&self) -> String {
        format!(
            "CONSTRAINT of_this_workload CHECK (substring(current_query(), '{TAG_PREFIX}([0-9a-f]+) ') = '{}')",
            self.0
        )
    }
}

/// The statements that recreate the workload's table and, if needed, its registers. The ids have no unique key, so that
/// a write stored twice can be detected.
pub fn prepare(table: &str, tag: &Tag, registers: u32) -> String {
    let rows = format!("DROP TABLE IF EXISTS {table}; CREATE TABLE {table} {}", columns(tag));
    if registers == 0 {
        return rows;
    }
    format!(
        "{rows}; DROP TABLE IF EXISTS {table}_registers; \
         CREATE TABLE {table}_registers (key int PRIMARY KEY, value bigint NOT NULL); \
         INSERT INTO {table}_registers SELECT key, 0 FROM generate_series(1, {registers}) AS key"
    )
}

/// The statement for a workload that adds to the rows of an earlier one. A failover can have lost their table.
pub fn create_if_missing(table: &str, tag: &Tag) -> String {
    format!("CREATE TABLE IF NOT EXISTS {table} {}", columns(tag))
}

fn columns(tag: &Tag) -> String {
    format!(
        "(id bigint NOT NULL, path text NOT NULL, at timestamptz NOT NULL DEFAULT clock_timestamp(), {})",
        tag.constraint()
    )
}

/// The statements of one write, as one transaction: they set the register to the id and store the id. The answer
/// has the same columns as that to a read.
pub fn write(table: &str, tag: &Tag, id: u64, path: &str, key: Option<u32>) -> String {
    let set = key.map(|key| format!("UPDATE {table}_registers SET value = {id} WHERE key = {key}; "));
    format!(
        "{}INSERT INTO {table} (id, path) VALUES ({id}, '{path}') RETURNING host(inet_server_addr()), \
         inet_server_port(), pg_walfile_name(pg_current_wal_insert_lsn()), NULL, false, {STARTED} {}",
        set.unwrap_or_default(),
        tag.comment()
    )
}

/// The start time of the postmaster in µs, whatever the time zone of the session is.
const STARTED: &str = "(extract(epoch FROM pg_postmaster_start_time()) * 1000000)::bigint";

/// The statement of one write whose answer contains the start time of the server and its timeline.
pub fn identified_write(table: &str, tag: &Tag, id: u64, path: &str) -> String {
    // Users choose the names of entry points.
    let path = path.replace(['\'', '\\'], "_");
    format!(
        "INSERT INTO {table} (id, path) VALUES ({id}, '{path}') \
         RETURNING {STARTED}, pg_walfile_name(pg_current_wal_insert_lsn()) {}",
        tag.comment()
    )
}

/// The start time and the timeline in the answer to such a write.
pub fn identified(output: &SqlOutput) -> Option<(&str, Option<u64>)> {
    let row = output.rows.first()?;
    Some((row.first()?.as_deref()?, row.last()?.as_deref().and_then(timeline_of_walfile)))
}

/// The statement that asks a server who it is.
pub fn probe() -> String {
    format!("SELECT pg_is_in_recovery(), {STARTED}")
}

/// The answer to [`probe`].
pub struct Probed<'a> {
    /// Whether the server is not in recovery.
    pub is_primary: bool,
    /// The start time of its postmaster.
    pub started: &'a str,
}

/// Reads the answer to [`probe`].
pub fn probed(output: &SqlOutput) -> Option<Probed<'_>> {
    let row = output.rows.first()?;
    Some(Probed { is_primary: row.first()?.as_deref()? == "f", started: row.get(1)?.as_deref()? })
}

/// The statement of one read. A standby returns no timeline.
pub fn read(table: &str, key: u32) -> String {
    format!(
        "SELECT host(inet_server_addr()), inet_server_port(), CASE WHEN pg_is_in_recovery() THEN NULL \
         ELSE pg_walfile_name(pg_current_wal_insert_lsn()) END, value, pg_is_in_recovery(), {STARTED} \
         FROM {table}_registers WHERE key = {key}"
    )
}

/// The statement that reads back the stored ids.
pub fn read_back(table: &str) -> String {
    format!("SELECT id FROM {table} ORDER BY id")
}

/// Whether `name` can be used in a statement without quotes: a lower-case table name, optionally with a schema.
pub fn is_table_name(name: &str) -> bool {
    let parts: Vec<&str> = name.split('.').collect();
    parts.len() <= 2
        && parts.iter().all(|part| {
            part.len() <= LONGEST_NAME
                && part.starts_with(|c: char| c.is_ascii_lowercase() || c == '_')
                && part.chars().all(|c| c.is_ascii_lowercase() || c.is_ascii_digit() || c == '_')
        })
}

/// The node at each address, as the nodes themselves know it.
#[derive(Debug, Clone, Default)]
pub struct Addresses(BTreeMap<(String, u16), String>);

impl Addresses {
    /// The PostgreSQL nodes of `deployment`, by their own addresses and by those that this machine uses.
    pub fn of(deployment: &Deployment) -> Addresses {
        let mut known = BTreeMap::new();
        for node in &deployment.plan.nodes {
            if let Service::Postgres { sql_port, .. } = node.service {
                known.insert((node.address.to_string(), sql_port), node.name.clone());
            }
        }
        for node in deployment.postgres_nodes() {
            known.insert((node.main.ip().to_string(), node.main.port()), node.name.clone());
        }
        Addresses(known)
    }

    /// The start time in the answer to a write or read, if the address does not show the node, as behind a local PgBouncer.
    pub fn unclear_server(&self, output: &SqlOutput) -> Option<String> {
        let [address, port, _, _, _, started] = output.rows.first()?.as_slice() else { return None };
        let seen = address.clone().zip(port.as_ref().and_then(|port| port.parse().ok()));
        started.clone().filter(|_| seen.is_none_or(|seen| seen.0 == "127.0.0.1" || !self.0.contains_key(&seen)))
    }

    fn node(&self, address: &str, port: &str) -> String {
        let known = port.parse().ok().and_then(|port| self.0.get(&(address.to_owned(), port)));
        known.cloned().unwrap_or_else(|| format!("{address}:{port}"))
    }
}

/// The outcome of an operation that was sent. Unless the server certainly rejected it, the outcome is unknown; a more
/// lenient interpretation would hide errors.
pub fn outcome(answer: Result<SqlOutput, SqlError>, addresses: &Addresses) -> Outcome {
    answer.map_or_else(failed, |output| acked(&output, addresses))
}

/// The outcome of an operation that was sent and ended with an error.
pub fn failed(error: SqlError) -> Outcome {
    match error {
        SqlError::Refused { sqlstate, message } if is_certain(&sqlstate) => Outcome::rejected(sqlstate, message),
        error => Outcome::Indeterminate { kind: error_kind(&error), why: english(error) },
    }
}

/// The outcome if no session could be opened: the operation was never sent. 08001 is the standard SQLSTATE for this.
pub fn never_sent(error: &SqlError) -> Outcome {
    let sqlstate = match error {
        SqlError::Refused { sqlstate, .. } => sqlstate.clone(),
        _ => "08001".to_owned(),
    };
    Outcome::Rejected { sqlstate, error: english(error), kind: error_kind(error) }
}

fn error_kind(error: &SqlError) -> ErrorKind {
    match error {
        SqlError::TimedOut { .. } => ErrorKind::NoAnswer,
        _ => ErrorKind::Other,
    }
}

/// Whether an error proves that the operation had no effect. This is not so for a terminated session (57P01 and
/// similar, 57014), a broken connection (08), an internal error (XX) and 40003 "statement completion unknown".
fn is_certain(sqlstate: &str) -> bool {
    let doubtful = ["57P", "57014", "08", "XX", "40003", "58"];
    !doubtful.iter().any(|class| sqlstate.starts_with(class))
}

fn acked(output: &SqlOutput, addresses: &Addresses) -> Outcome {
    let cell = |column: usize| output.rows.first().and_then(|row| row.get(column)).and_then(Option::as_deref);
    // A session through a Unix socket has no address.
    let Some((address, port)) = cell(0).zip(cell(1)).or(cell(5).map(|started| ("local", started))) else {
        return Outcome::unknown("the server answered without a row");
    };
    let timeline = cell(2).and_then(timeline_of_walfile);
    let by = Server { node: addresses.node(address, port), timeline, standby: cell(4) == Some("t") };
    Outcome::Acked { by, value: cell(3).and_then(|value| value.parse().ok()) }
}

/// The timeline in a WAL file's name: its first eight hexadecimal digits.
fn timeline_of_walfile(name: &str) -> Option<u64> {
    u64::from_str_radix(name.get(..8)?, 16).ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn addresses() -> Addresses {
        Addresses(BTreeMap::from([(("127.60.1.11".to_owned(), 5432), "pg-master".to_owned())]))
    }

    fn row(cells: &[&str]) -> SqlOutput {
        let row = cells.iter().map(|cell| Some((*cell).to_owned())).collect();
        SqlOutput { rows: vec![row], count: 1, ..SqlOutput::default() }
    }

    #[test]
    fn an_acknowledgement_contains_the_server_and_its_timeline() {
        let answer = Ok(row(&["127.60.1.11", "5432", "0000000A0000000000000003"]));
        let by = Server { node: "pg-master".into(), timeline: Some(10), standby: false };
        assert_eq!(outcome(answer, &addresses()), Outcome::Acked { by, value: None });
        let stranger = Ok(row(&["10.0.0.1", "5432", "000000010000000000000003"]));
        let Outcome::Acked { by, .. } = outcome(stranger, &addresses()) else { panic!("not acknowledged") };
        assert_eq!(by.node, "10.0.0.1:5432");
    }

    #[test]
    fn a_read_returns_its_value_and_whether_a_standby_answered() {
        let mut answer = row(&["127.60.1.11", "5432", "", "17", "t"]);
        answer.rows[0][2] = None;
        let by = Server { node: "pg-master".into(), timeline: None, standby: true };
        assert_eq!(outcome(Ok(answer), &addresses()), Outcome::Acked { by, value: Some(17) });
    }

    #[test]
    fn only_a_certain_error_is_a_rejection() {
        let refused = |sqlstate: &str| {
            let error = SqlError::Refused { sqlstate: sqlstate.into(), message: "no".into() };
            outcome(Err(error), &addresses())
        };
        for certain in ["25006", "42P01", "53300", "23505"] {
            assert!(matches!(refused(certain), Outcome::Rejected { .. }), "{certain}");
        }
        for doubtful in ["57P01", "57P02", "57014", "08006", "XX000"] {
            assert!(matches!(refused(doubtful), Outcome::Indeterminate { .. }), "{doubtful}");
        }
        let late = SqlError::TimedOut { address: ([127, 0, 0, 1], 1).into(), ms: 2000 };
        assert!(never_sent(&late).is_unanswered());
        assert!(matches!(outcome(Err(late), &addresses()), Outcome::Indeterminate { kind: ErrorKind::NoAnswer, .. }));
    }

    #[test]
    fn a_write_without_a_session_certainly_had_no_effect() {
        let error = SqlError::Broken { address: ([127, 0, 0, 1], 1).into(), why: "refused".into() };
        assert!(matches!(never_sent(&error), Outcome::Rejected { sqlstate, .. } if sqlstate == "08001"));
        let starting = SqlError::Refused { sqlstate: "57P03".into(), message: "starting up".into() };
        assert!(matches!(never_sent(&starting), Outcome::Rejected { sqlstate, .. } if sqlstate == "57P03"));
    }

    #[test]
    fn the_name_of_an_entry_point_cannot_contain_a_statement() {
        assert!(identified_write("t", &Tag::unique(), 1, r"entry:a\'); DROP").contains("(1, 'entry:a__); DROP')"));
    }

    #[test]
    fn a_table_name_cannot_contain_a_statement() {
        assert!(is_table_name("labrun_workload") && is_table_name("public.w1"));
        let long = "t".repeat(54);
        for bad in ["", "a b", "t; drop table x", "\"t\"", "a.b.c", "1t", "T", &long] {
            assert!(!is_table_name(bad), "{bad}");
        }
    }
}
