//! A transaction of the superuser in which the lab's tables have other rows. It is never committed.
//!
//! The student's query runs in a `SECURITY DEFINER` function that the student's role owns. There, unlike after `SET ROLE`,
//! it cannot become the superuser again. Whatever it has set is rolled back before the next statement is sent.

use std::time::Duration;

use labrun_lab::results::{ExampleTable, Obstacle, Query};
use labrun_observe::{SqlError, SqlOutput};
use serde_json::Value;
use tokio::time::Instant;

use super::catalog::{Schema, Table};
use super::variant::Variant;
use crate::Connection;
use crate::answers::Settings;
use crate::connection::{identifier, literal};
use crate::rows::{KEPT, query_of, typed};
use crate::server::rights_in_copy;

/// The time for the end of the transaction.
const CLOSE_LIMIT: Duration = Duration::from_secs(2);
const CANCELLED: &str = "57014";

/// A function cannot commit, whatever its statements say.
const ROWS_FUNCTION: &str = "(earlier text[], query text, most int) RETURNS SETOF text LANGUAGE plpgsql AS $$
DECLARE found_row record; step text;
BEGIN
  FOREACH step IN ARRAY earlier LOOP
    EXECUTE step;
  END LOOP;
  FOR found_row IN EXECUTE query LOOP
    RETURN NEXT found_row::text;
    most := most - 1;
    EXIT WHEN most = 0;
  END LOOP;
END $$";

/// Inserts rows, and returns the numbers of those that a type or a constraint rejects.
const FILL_FUNCTION: &str =
    "CREATE FUNCTION pg_temp.labrun_fill(head text, tuples text[]) RETURNS text LANGUAGE plpgsql AS $$
DECLARE rejected text := '';
BEGIN
  EXECUTE head || array_to_string(tuples, ',');
  RETURN '';
EXCEPTION WHEN OTHERS THEN
  FOR place IN 1 .. cardinality(tuples) LOOP
    BEGIN
      EXECUTE head || tuples[place];
    EXCEPTION WHEN OTHERS THEN
      rejected := rejected || (place - 1) || ' ';
    END;
  END LOOP;
  RETURN rejected;
END $$";

/// A query locks each table that it reads, also through a view or a function. [`Sandbox::begin`] takes stronger locks, and
/// reads no table of the lab.
const LOCKED: &str = "SELECT DISTINCT coalesce(pg_partition_root(relation)::oid, relation) FROM pg_locks \
                      WHERE pid = pg_backend_pid() AND relation IS NOT NULL AND mode IN ('AccessShareLock', 'RowShareLock')";

/// Whose rights a query has.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Role {
    Instructor,
    Student,
}

/// The ids of the relations that the queries read.
pub(super) struct Relations {
    pub of_model: Vec<u32>,
    pub of_query: Vec<u32>,
}

pub(super) struct Sandbox<'a> {
    session: &'a dyn Connection,
    end: Instant,
    /// What runs before the student's query: the file's settings, and those of its statements that the query needs.
    earlier: Vec<String>,
}

impl<'a> Sandbox<'a> {
    /// No statement runs after `end`.
    pub fn new(session: &'a dyn Connection, end: Instant) -> Self {
        Sandbox { session, end, earlier: Vec::new() }
    }

    pub fn time_left(&self) -> Duration {
        self.end.saturating_duration_since(Instant::now())
    }

    /// The inner error is the server's message about the statement itself.
    async fn ask(&self, statements: &str) -> Result<Result<SqlOutput, String>, Obstacle> {
        if self.time_left().is_zero() {
            return Err(Obstacle::OutOfTime);
        }
        match self.session.ask(statements, KEPT, self.time_left()).await {
            Some(Ok(output)) => Ok(Ok(output)),
            Some(Err(SqlError::Refused { sqlstate, .. })) if sqlstate == CANCELLED => Err(Obstacle::OutOfTime),
            Some(Err(SqlError::Refused { message, .. })) => Ok(Err(message)),
            Some(Err(error)) => Err(Obstacle::Refused(error.to_string())),
            None => Err(Obstacle::OutOfTime),
        }
    }

    /// Runs labrun's own statements.
    pub async fn run(&self, statements: &str) -> Result<SqlOutput, Obstacle> {
        self.ask(statements).await?.map_err(Obstacle::Refused)
    }

    /// `settings` are those of the file's session. With `needs_rights`, the `user` gets those that it has in its copy.
    pub async fn begin(&mut self, user: &str, settings: &Settings, needs_rights: bool) -> Result<(), Obstacle> {
        let rights = if needs_rights { rights_in_copy(user) } else { String::new() };
        let own_settings = self
            .run(&format!(
                "BEGIN; {isolate}; {rights}; {FILL_FUNCTION};
                 CREATE FUNCTION pg_temp.labrun_instructor{ROWS_FUNCTION};
                 CREATE FUNCTION pg_temp.labrun_student{ROWS_FUNCTION} SECURITY DEFINER;
                 ALTER FUNCTION pg_temp.labrun_student OWNER TO {user};
                 SAVEPOINT labrun_query; {read_settings}",
                isolate = include_str!("isolate.sql"),
                user = identifier(user),
                read_settings = Settings::query(),
            ))
            .await?;

        for (name, value) in settings.changed_from(&Settings::of(own_settings)) {
            self.earlier.push(format!("SELECT pg_catalog.set_config('{name}', {}, true)", literal(value)));
        }
        Ok(())
    }

    /// Releases the tables before the next step needs them. A lost session is rolled back too.
    pub async fn close(self) {
        let _ = self.session.ask("ROLLBACK", KEPT, CLOSE_LIMIT).await;
    }

    /// The first rows of a query that runs after the `earlier` statements, each row as the text of a record.
    async fn records(
        &self,
        role: Role,
        earlier: &[String],
        query: &str,
    ) -> Result<Result<SqlOutput, String>, Obstacle> {
        let function = if role == Role::Student { "labrun_student" } else { "labrun_instructor" };
        let earlier: Vec<String> = earlier.iter().map(|statement| literal(statement)).collect();
        let arguments = format!("ARRAY[{}]::text[], {}, {}", earlier.join(","), literal(query), KEPT.rows + 1);
        let answer = self.ask(&format!("SELECT * FROM pg_temp.{function}({arguments})")).await;

        // This needs a message of its own: the student's query can have changed how the server reads the next one.
        if role == Role::Student || !matches!(answer, Ok(Ok(_))) {
            self.undo_query().await?;
        }
        answer
    }

    async fn undo_query(&self) -> Result<(), Obstacle> {
        self.run("ROLLBACK TO labrun_query").await.map(|_| ())
    }

    /// Finds what both queries read on the lab's data. From now on, the student's query runs after its `preparation`.
    pub async fn relations(&mut self, model: &str, query: &str, preparation: &[&str]) -> Result<Relations, Obstacle> {
        let of_model = self.relations_of(Role::Instructor, &[], model).await?.map_err(Obstacle::Refused)?;
        self.undo_query().await?;

        let with_settings = self.earlier.len();
        self.earlier.extend(preparation.iter().map(|statement| (*statement).to_owned()));
        let mut of_query = self.relations_of(Role::Student, &self.earlier, query).await?;
        // If the file has run in this very database, its views exist already.
        if of_query.is_err() && !preparation.is_empty() {
            self.earlier.truncate(with_settings);
            of_query = self.relations_of(Role::Student, &self.earlier, query).await?;
        }
        Ok(Relations { of_model, of_query: of_query.map_err(Obstacle::NeedsItsFile)? })
    }

    async fn relations_of(
        &self,
        role: Role,
        earlier: &[String],
        query: &str,
    ) -> Result<Result<Vec<u32>, String>, Obstacle> {
        // Otherwise a view of the student could stand in for `pg_locks`, and name a table whose rows are hidden.
        let statements =
            [earlier, &[query.to_owned(), "SET LOCAL search_path = pg_catalog, pg_temp".to_owned()]].concat();
        let locked = self.records(role, &statements, LOCKED).await?;
        Ok(locked.map(|locked| {
            let ids = locked.rows.iter().flatten().flatten();
            ids.filter_map(|id| id.trim_matches(['(', ')']).parse().ok()).collect()
        }))
    }

    /// Removes all rows of the tables. Outside a transaction, `SAVEPOINT` fails, and takes the `TRUNCATE` back.
    pub async fn empty(&self, schema: &Schema, is_recursive: bool) -> Result<(), Obstacle> {
        let names: Vec<&str> = schema.tables.iter().map(|table| table.name.as_str()).collect();
        // On a few rows, a recursion that takes longer does not end.
        let limit = if is_recursive { "SET LOCAL statement_timeout = '1s'" } else { "" };
        self.run(&format!("TRUNCATE {} CASCADE; {limit}; SAVEPOINT labrun_empty", names.join(", "))).await.map(|_| ())
    }

    /// Gives the tables these rows. Those that the server rejects are removed from the variant, with all that refer to them.
    pub async fn fill(&self, schema: &Schema, variant: &mut Variant) -> Result<(), Obstacle> {
        loop {
            let calls: Vec<String> =
                schema.tables.iter().zip(&variant.tables).map(|(table, rows)| fill_call(table, rows)).collect();
            let output = self
                .run(&format!("ROLLBACK TO labrun_empty; SELECT {}; SAVEPOINT labrun_query", calls.join(", ")))
                .await?;

            let mut is_complete = true;
            for (rows, rejected) in variant.tables.iter_mut().zip(output.rows.iter().flatten().flatten()) {
                for place in rejected.split_whitespace().rev().filter_map(|place| place.parse::<usize>().ok()) {
                    rows.remove(place);
                    is_complete = false;
                }
            }
            if is_complete || !variant.remove_orphans(schema) {
                return Ok(());
            }
        }
    }

    /// The result or the error of a query that has these columns. `None` if it has too many rows to compare.
    pub async fn rows(&self, role: Role, query: &str, columns: &[String]) -> Result<Option<Query>, Obstacle> {
        let earlier = if role == Role::Student { &self.earlier[..] } else { &[] };
        let answer = self.records(role, earlier, query).await?;

        let mut result = Query { text: query.to_owned(), columns: columns.to_vec(), ..Query::default() };
        match answer {
            Ok(output) if output.left_out > 0 => return Ok(None),
            Ok(output) => result.rows = output.rows.iter().flatten().flatten().map(|record| cells(record)).collect(),
            Err(message) => result.error = Some(message),
        }
        result.count = result.rows.len() as u64;
        Ok(Some(result))
    }

    /// The rows that a table has now.
    pub async fn content(&self, table: &Table, columns: &[&str]) -> Result<ExampleTable, Obstacle> {
        let columns: Vec<String> = columns.iter().map(|name| identifier(name)).collect();
        let output = self.run(&format!("SELECT {} FROM {}", columns.join(", "), table.name)).await?;
        Ok(ExampleTable { name: table.name.clone(), content: query_of("", &output) })
    }
}

fn fill_call(table: &Table, rows: &[Vec<Option<String>>]) -> String {
    if rows.is_empty() {
        return "''".to_owned();
    }

    let head = format!("INSERT INTO {} ({}) OVERRIDING SYSTEM VALUE VALUES ", table.name, table.column_list());
    let mut tuples = Vec::new();
    for row in rows {
        let values: Vec<String> = row.iter().map(|cell| cell.as_deref().map_or("NULL".to_owned(), literal)).collect();
        tuples.push(literal(&format!("({})", values.join(","))));
    }
    format!("pg_temp.labrun_fill({}, ARRAY[{}])", literal(&head), tuples.join(","))
}

/// The values in the text of a record, such as `(1,,"a ""b""")`.
fn cells(record: &str) -> Vec<Value> {
    let inner = record.strip_prefix('(').and_then(|rest| rest.strip_suffix(')')).unwrap_or(record);
    let mut all = Vec::new();
    let mut cell: Option<String> = None;
    let mut is_quoted = false;
    let mut characters = inner.chars().peekable();
    while let Some(character) = characters.next() {
        match character {
            ',' if !is_quoted => all.push(cell.take()),
            '\\' => cell.get_or_insert_default().extend(characters.next()),
            '"' if is_quoted && characters.next_if_eq(&'"').is_some() => cell.get_or_insert_default().push('"'),
            '"' => {
                is_quoted = !is_quoted;
                cell.get_or_insert_default();
            }
            other => cell.get_or_insert_default().push(other),
        }
    }
    all.push(cell);
    all.iter().map(|cell| typed(cell.as_deref())).collect()
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn a_record_is_read_with_its_quotes_and_nulls() {
        assert_eq!(json!(cells(r#"(1,,"","a, ""b"" \\",t)"#)), json!([1, null, "", r#"a, "b" \"#, "t"]));
        assert_eq!(cells("()"), [Value::Null]);
        assert_eq!(json!(cells("(1020006.000)")), json!(["1020006.000"]));
    }
}
