//! A transaction of the superuser in which the lab's tables have other rows. It is never committed.
//!
//! The student's query runs in a `SECURITY DEFINER` function that the student's role owns. There, unlike after `SET ROLE`,
//! it cannot become the superuser again. Whatever it has set is rolled back before the superuser does anything else.

use std::time::Duration;

use labrun_lab::results::{ExampleTable, Obstacle};
use labrun_observe::{Room, SqlError, SqlOutput};
use postgres_protocol::escape::{escape_identifier, escape_literal};
use tokio::time::Instant;

use super::catalog::{Row, Schema, Table};
use super::records;
use super::variant::Variant;
use crate::Connection;
use crate::answers::Settings;
use crate::rows::{KEPT, LARGEST, query_of};
use crate::server::rights_in_copy;

const CANCELLED: &str = "57014";
/// The objects that PostgreSQL brings along have smaller ids.
const FIRST_USER_ID: u32 = 16_384;

/// Returns the records of a query as one text, or NULL if they are too many. A function cannot commit, whatever its
/// statements say.
const ROWS_FUNCTION: &str = "(earlier text[], query text) RETURNS text LANGUAGE plpgsql AS $$
DECLARE found_row record; step text; records text := ''; most int := 1000;
BEGIN
  FOREACH step IN ARRAY earlier LOOP
    EXECUTE step;
  END LOOP;
  FOR found_row IN EXECUTE query LOOP
    records := records || found_row::text;
    most := most - 1;
    IF most < 0 OR octet_length(records) > 2000000 THEN
      RETURN NULL;
    END IF;
  END LOOP;
  RETURN records;
END $$";

/// A query locks each table that it reads, also through a view or a function. [`Sandbox::begin`] takes stronger locks, and
/// reads no table of the lab.
const LOCKED: &str = "SELECT DISTINCT coalesce(pg_partition_root(relation)::oid, relation) FROM pg_locks \
                      WHERE pid = pg_backend_pid() AND relation IS NOT NULL AND mode IN ('AccessShareLock', 'RowShareLock')";

/// Whose rights a query has.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Role {
    Instructor,
    Student,
}

/// The ids of the relations that the queries read.
#[derive(Debug)]
pub(super) struct Relations {
    pub of_model: Vec<u32>,
    pub of_query: Vec<u32>,
}

/// The records of a query, or its error. `None` if it has too many rows to compare.
pub(super) type Returned = Option<Result<String, String>>;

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
    async fn ask(&self, statements: &str, room: Room) -> Result<Result<SqlOutput, String>, Obstacle> {
        if self.time_left().is_zero() {
            return Err(Obstacle::OutOfTime);
        }
        match self.session.ask(statements, room, self.time_left()).await {
            Some(Ok(output)) => Ok(Ok(output)),
            Some(Err(SqlError::Refused { sqlstate, .. })) if sqlstate == CANCELLED => Err(Obstacle::OutOfTime),
            Some(Err(SqlError::Refused { message, .. })) => Ok(Err(message)),
            Some(Err(error)) => Err(Obstacle::Refused(error.to_string())),
            None => Err(Obstacle::OutOfTime),
        }
    }

    /// Runs labrun's own statements.
    pub async fn run(&self, statements: &str) -> Result<SqlOutput, Obstacle> {
        self.ask(statements, KEPT).await?.map_err(Obstacle::Refused)
    }

    /// `settings` are those of the file's session. With `needs_rights`, the `user` gets those that it has in its copy.
    pub async fn begin(&mut self, user: &str, settings: &Settings, needs_rights: bool) -> Result<(), Obstacle> {
        let rights = if needs_rights { rights_in_copy(user) } else { String::new() };
        let own_settings = self
            .run(&format!(
                "BEGIN; {isolate}; {rights}; {functions};
                 CREATE FUNCTION pg_temp.labrun_instructor{ROWS_FUNCTION};
                 CREATE FUNCTION pg_temp.labrun_student{ROWS_FUNCTION} SECURITY DEFINER;
                 ALTER FUNCTION pg_temp.labrun_student OWNER TO {user};
                 SAVEPOINT labrun_query; {read_settings}",
                isolate = include_str!("isolate.sql"),
                functions = include_str!("functions.sql"),
                user = escape_identifier(user),
                read_settings = Settings::query(),
            ))
            .await?;

        for (name, value) in settings.changed_from(&Settings::of(own_settings)) {
            self.earlier.push(format!("SELECT pg_catalog.set_config('{name}', {}, true)", escape_literal(value)));
        }
        Ok(())
    }

    /// Finds what both queries read on the lab's data. From now on, the student's query runs after its `preparation`.
    pub async fn relations(&mut self, model: &str, query: &str, preparation: &[&str]) -> Result<Relations, Obstacle> {
        let of_model = self.relations_of(Role::Instructor, &[], model).await?.map_err(Obstacle::Refused)?;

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
        let function = if role == Role::Student { "labrun_student" } else { "labrun_instructor" };
        let call = format!("SELECT pg_temp.{function}({}, {})", array(&statements), escape_literal(LOCKED));
        let locked = self.ask(&call, KEPT).await?;
        // This needs a message of its own: the student's query can have changed how the server reads the next one.
        self.run("ROLLBACK TO labrun_query").await?;

        Ok(locked.map(|locked| {
            let ids = locked.rows.iter().flatten().flatten().flat_map(|text| records::rows(text)).flatten();
            let mut ids: Vec<u32> = ids.filter_map(|id| id.as_u64()?.try_into().ok()).collect();
            // The server's own tables are locked only until a session has read them once.
            ids.retain(|id| *id >= FIRST_USER_ID);
            ids.sort_unstable();
            ids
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
            let output = self.run(&format!("ROLLBACK TO labrun_empty; SELECT {}", calls.join(", "))).await?;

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

    /// Runs the instructor's `queries`, and then the student's `own` one, on each variant. These are given as their
    /// [`inserts`]. A variant has no results if the server rejects one of its rows.
    pub async fn results(
        &self,
        variants: &[&str],
        queries: &[String],
        own: Option<&str>,
    ) -> Result<Vec<Option<Vec<Returned>>>, Obstacle> {
        let width = queries.len() + usize::from(own.is_some());
        let arguments =
            format!("{}, {}, {}", array(queries), array(&self.earlier), own.map_or("NULL".into(), escape_literal));
        let mut all = Vec::new();
        while all.len() < variants.len() {
            let rest = variants[all.len()..].join(",");
            let call =
                format!("ROLLBACK TO labrun_empty; SELECT * FROM pg_temp.labrun_try(ARRAY[{rest}], {arguments})");
            let output = self.ask(&call, LARGEST).await?.map_err(Obstacle::Refused)?;
            if output.rows.is_empty() || output.left_out > 0 {
                return Err(Obstacle::Refused("the results are too large".to_owned()));
            }

            let mut cells = output.rows.into_iter().flatten().peekable();
            while let Some(first) = cells.peek() {
                if first.as_deref() == Some("-") {
                    cells.next();
                    all.push(None);
                } else {
                    all.push(Some(cells.by_ref().take(width).map(returned).collect()));
                }
            }
        }
        Ok(all)
    }

    /// The rows that a table has now.
    pub async fn content(&self, table: &Table, columns: &[&str]) -> Result<ExampleTable, Obstacle> {
        let columns: Vec<String> = columns.iter().map(|name| escape_identifier(name)).collect();
        let output = self.run(&format!("SELECT {} FROM {}", columns.join(", "), table.name)).await?;
        Ok(ExampleTable { name: table.name.clone(), content: query_of("", &output) })
    }
}

fn returned(cell: Option<String>) -> Returned {
    let cell = cell?;
    let (sign, text) = cell.split_at_checked(1)?;
    Some(if sign == "=" { Ok(text.to_owned()) } else { Err(text.to_owned()) })
}

fn array(texts: &[String]) -> String {
    let texts: Vec<String> = texts.iter().map(|text| escape_literal(text)).collect();
    format!("ARRAY[{}]::text[]", texts.join(","))
}

fn insert_head(table: &Table) -> String {
    format!("INSERT INTO {} ({}) OVERRIDING SYSTEM VALUE VALUES ", table.name, table.column_list())
}

fn tuples(rows: &[Row]) -> Vec<String> {
    let mut tuples = Vec::new();
    for row in rows {
        let values: Vec<String> =
            row.iter().map(|cell| cell.as_deref().map_or("NULL".to_owned(), escape_literal)).collect();
        tuples.push(format!("({})", values.join(",")));
    }
    tuples
}

fn fill_call(table: &Table, rows: &[Row]) -> String {
    format!("pg_temp.labrun_fill({}, {})", escape_literal(&insert_head(table)), array(&tuples(rows)))
}

/// The statements that store a variant, as one constant.
pub(super) fn inserts(schema: &Schema, variant: &Variant) -> String {
    let mut statements = String::new();
    for (table, rows) in schema.tables.iter().zip(&variant.tables).filter(|(_, rows)| !rows.is_empty()) {
        statements += &format!("{}{};", insert_head(table), tuples(rows).join(","));
    }
    escape_literal(&statements)
}
