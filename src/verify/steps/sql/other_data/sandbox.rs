//! A transaction of the superuser in which the lab's tables have other rows. It is never committed.
//!
//! The student's query runs in a `SECURITY DEFINER` function that the student's role owns. There, unlike after `SET ROLE`,
//! it cannot become the superuser again. Whatever it has set is rolled back before the next statement is sent.

use std::time::Duration;

use serde_json::{Value, json};
use tokio::time::Instant;

use super::super::super::limit::Limit;
use super::super::send::KEPT;
use super::super::{query_of, typed};
use super::Author;
use super::catalog::{Schema, Table};
use super::variant::Variant;
use crate::world::Session;
use labrun_lab::results::{ExampleTable, Obstacle, Query};
use labrun_observe::{SqlError, SqlOutput};

/// The time for the end of the transaction.
const CLOSE_LIMIT: Duration = Duration::from_secs(2);
const CANCELLED: &str = "57014";

/// Triggers could change what no rollback restores, such as a sequence. Without them, foreign keys are not checked either.
const BEGIN: &str = "BEGIN; SET LOCAL session_replication_role = replica; SET LOCAL jit = off; \
                     SET LOCAL lock_timeout = '1s'; SET LOCAL statement_timeout = '5s'";

/// A function cannot commit, whatever its query says.
const ROWS_FUNCTION: &str = "(query text, path text, most int) RETURNS SETOF text LANGUAGE plpgsql AS $$
DECLARE found_row record;
BEGIN
  PERFORM pg_catalog.set_config('search_path', path, true);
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

/// A query locks each table that it reads, also through a view or a function.
const LOCKED: &str = "SELECT DISTINCT coalesce(pg_partition_root(relation)::oid, relation) FROM pg_locks \
                      WHERE pid = pg_backend_pid() AND relation IS NOT NULL";

/// Whose rights a query has.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Role {
    Instructor,
    Student,
}

pub(super) struct Sandbox<'a> {
    session: Box<dyn Session>,
    limit: &'a Limit,
    end: Instant,
    /// The `search_path` in the session of the student's file.
    search_path: String,
}

/// A text as a constant, whatever `standard_conforming_strings` is.
pub(super) fn literal(text: &str) -> String {
    format!("E'{}'", text.replace('\\', "\\\\").replace('\'', "''"))
}

pub(super) fn identifier(name: &str) -> String {
    format!("\"{}\"", name.replace('"', "\"\""))
}

impl<'a> Sandbox<'a> {
    /// No statement runs after `end`.
    pub fn new(session: Box<dyn Session>, limit: &'a Limit, end: Instant) -> Self {
        Sandbox { session, limit, end, search_path: String::new() }
    }

    pub fn time_left(&self) -> Duration {
        self.end.saturating_duration_since(Instant::now())
    }

    /// The inner error is the server's message about the statement itself.
    async fn ask(&self, session: &dyn Session, statements: &str) -> Result<Result<SqlOutput, String>, Obstacle> {
        if self.time_left().is_zero() {
            return Err(Obstacle::OutOfTime);
        }
        match session.run_until(statements, KEPT, Box::pin(self.limit.reached_within(self.time_left()))).await {
            Ok(Ok(output)) => Ok(Ok(output)),
            Ok(Err(SqlError::Refused { sqlstate, .. })) if sqlstate == CANCELLED => Err(Obstacle::OutOfTime),
            Ok(Err(SqlError::Refused { message, .. })) => Ok(Err(message)),
            Ok(Err(error)) => Err(Obstacle::Refused(error.to_string())),
            Err(_) => Err(Obstacle::OutOfTime),
        }
    }

    /// Runs labrun's own statements.
    pub async fn run(&self, statements: &str) -> Result<SqlOutput, Obstacle> {
        self.ask(&*self.session, statements).await?.map_err(Obstacle::Refused)
    }

    pub async fn begin(&mut self, author: &Author<'_>) -> Result<(), Obstacle> {
        let path = self.ask(author.session, "SHOW search_path").await?.map_err(Obstacle::Refused)?;
        self.search_path = path.rows.into_iter().flatten().flatten().collect();

        let user = identifier(author.user);
        self.run(&format!(
            "{BEGIN}; {FILL_FUNCTION};
             CREATE FUNCTION pg_temp.labrun_instructor{ROWS_FUNCTION};
             CREATE FUNCTION pg_temp.labrun_student{ROWS_FUNCTION} SECURITY DEFINER;
             ALTER FUNCTION pg_temp.labrun_student OWNER TO {user};
             SAVEPOINT labrun_query"
        ))
        .await?;
        Ok(())
    }

    /// Releases the tables before the next step needs them. A lost session is rolled back too.
    pub async fn close(self) {
        let _ = self.session.run_until("ROLLBACK", KEPT, Box::pin(tokio::time::sleep(CLOSE_LIMIT))).await;
    }

    /// The first rows of a query, each as the text of a record. The caller must roll back what the query has done.
    async fn records(&self, role: Role, query: &str, most: usize) -> Result<Result<SqlOutput, String>, Obstacle> {
        let (function, path) = match role {
            Role::Instructor => ("labrun_instructor", "current_setting('search_path')".to_owned()),
            Role::Student => ("labrun_student", literal(&self.search_path)),
        };
        self.ask(&*self.session, &format!("SELECT * FROM pg_temp.{function}({}, {path}, {most})", literal(query))).await
    }

    async fn undo_query(&self) -> Result<(), Obstacle> {
        self.run("ROLLBACK TO labrun_query").await.map(|_| ())
    }

    /// The ids of the relations that a query reads on the lab's data, or its error.
    pub async fn relations_of(&self, role: Role, query: &str) -> Result<Result<Vec<u32>, String>, Obstacle> {
        if let Err(error) = self.records(role, query, 1).await? {
            return Ok(Err(error));
        }
        // This has the student's rights too, because the query can have changed the session's settings.
        let locked = self.records(Role::Student, LOCKED, KEPT.rows).await?.map_err(Obstacle::Refused)?;
        self.undo_query().await?;
        Ok(Ok(locked
            .rows
            .iter()
            .flatten()
            .flatten()
            .filter_map(|id| id.trim_matches(['(', ')']).parse().ok())
            .collect()))
    }

    /// Removes all rows of the tables. Outside a transaction, `SAVEPOINT` fails, and takes the `TRUNCATE` back.
    pub async fn empty(&self, schema: &Schema) -> Result<(), Obstacle> {
        let names: Vec<&str> = schema.tables.iter().map(|table| table.name.as_str()).collect();
        self.run(&format!("TRUNCATE {} CASCADE; SAVEPOINT labrun_empty", names.join(", "))).await.map(|_| ())
    }

    /// Gives the tables these rows. Those that the server rejects are removed from the variant, with all that refer to them.
    pub async fn fill(&self, schema: &Schema, variant: &mut Variant) -> Result<(), Obstacle> {
        loop {
            let calls: Vec<String> =
                schema.tables.iter().zip(&variant.tables).map(|(table, rows)| fill_call(table, rows)).collect();
            let output = self.run(&format!("ROLLBACK TO labrun_empty; SELECT {}", calls.join(", "))).await?;

            let mut is_complete = true;
            for (rows, rejected) in variant.tables.iter_mut().zip(output.rows.iter().flatten().flatten()) {
                for place in rejected.split_whitespace().rev().filter_map(|place| place.parse::<usize>().ok()) {
                    rows.remove(place);
                    is_complete = false;
                }
            }
            if is_complete || !variant.remove_orphans(schema) {
                return self.run("SAVEPOINT labrun_query").await.map(|_| ());
            }
        }
    }

    /// The result or the error of a query that has these columns. `None` if it has too many rows to compare.
    pub async fn rows(&self, role: Role, query: &str, columns: &[String]) -> Result<Option<Query>, Obstacle> {
        let answer = self.records(role, query, KEPT.rows + 1).await?;
        if role == Role::Student || answer.is_err() {
            self.undo_query().await?;
        }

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
    all.iter().map(|cell| rounded(cell.as_deref())).collect()
}

/// Two right ways to compute a fraction can differ in its last digits, and `real` has only six.
fn rounded(cell: Option<&str>) -> Value {
    let has_long_fraction = |text: &&str| text.split_once('.').is_some_and(|(_, fraction)| fraction.len() > 2);
    let number = cell.filter(has_long_fraction).and_then(|text| text.parse::<f64>().ok());
    match number.and_then(|number| format!("{number:.5e}").parse::<f64>().ok()) {
        Some(number) => json!(number.to_string()),
        None => typed(cell),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_record_is_read_with_its_quotes_and_nulls() {
        assert_eq!(json!(cells(r#"(1,,"","a, ""b"" \\",t)"#)), json!([1, null, "", r#"a, "b" \"#, "t"]));
        assert_eq!(cells("()"), [Value::Null]);
        assert_eq!(
            json!(cells("(0.33333333333333333333,0.33333334,1234567.25)")),
            json!(["0.333333", "0.333333", "1234567.25"])
        );
    }
}
