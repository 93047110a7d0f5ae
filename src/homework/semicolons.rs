//! Finds the places where a statement lacks its semicolon. The server is the parser, so a valid statement is never cut.

use std::time::Duration;

use labrun_observe::SqlError;

use crate::Connection;
use crate::rows::KEPT;
use crate::script::{PossibleStart, Statement};

/// The SQLSTATE of a text that the server cannot parse.
pub const SYNTAX_ERROR: &str = "42601";
const PARSE_LIMIT: Duration = Duration::from_secs(10);
/// The server parses a whole message before it runs any of it, and runs nothing after an error.
const NEVER_RUN: &str = "SELECT 1/0;";
/// The most statements that one text is cut into.
const MAX_CUTS: usize = 1_000;

/// A session that only parses. In the file's own, an error would abort its transaction.
pub struct Parser<'a> {
    /// The session.
    pub session: &'a dyn Connection,
    /// Whether a line such as `Show all books` can be a heading.
    pub allows_text: bool,
}

enum Syntax {
    Valid,
    /// With the byte at which the server has stopped.
    Invalid(usize),
}

/// A place where the next statement begins.
pub struct Cut {
    /// Its byte in the written text.
    pub at: usize,
    /// Whether the text before it is a valid statement, so that only the semicolon is missing.
    pub follows_valid_statement: bool,
}

impl Parser<'_> {
    /// `None` without an answer.
    async fn parse(&self, text: &str) -> Option<Syntax> {
        let answer = self.session.ask(&format!("{NEVER_RUN}{text}"), KEPT, PARSE_LIMIT).await;
        let Some(Err(SqlError::Refused { sqlstate, .. })) = answer else { return None };
        if sqlstate != SYNTAX_ERROR {
            return Some(Syntax::Valid);
        }

        let character = (self.session.error_position()? as usize).checked_sub(NEVER_RUN.len() + 1)?;
        Some(Syntax::Invalid(text.char_indices().nth(character).map_or(text.len(), |(at, _)| at)))
    }

    /// The byte of the first syntax error after `from`. The server gets only as much text as it needs for that, because
    /// with the whole rest, the time would grow with the square of a file's length.
    async fn first_error(&self, text: &str, from: usize, starts: &[PossibleStart]) -> Option<usize> {
        let mut included = 1;
        loop {
            let end = starts.get(included).map_or(text.len(), |start| start.at);
            let is_whole = end == text.len();
            match self.parse(&text[from..end]).await? {
                // An error at the end can be due to the text that was left out.
                Syntax::Invalid(error) if is_whole || from + error < end => return Some(from + error),
                Syntax::Valid if is_whole => return None,
                _ => included *= 2,
            }
        }
    }

    /// The end of the statement that begins at the byte `from`, unless it takes all the rest.
    pub async fn next_cut(&self, statement: &Statement, from: usize) -> Option<Cut> {
        let starts = statement.possible_starts();
        let starts = &starts[starts.partition_point(|start| start.at <= from)..];
        starts.first()?;
        let text = statement.written();
        let error = self.first_error(text, from, starts).await?;

        // The server can take the next keyword for an alias, and stop only after it.
        for start in starts.iter().rev().filter(|start| start.at <= error).take(2) {
            if let Syntax::Valid = self.parse(&text[from..start.at]).await? {
                return Some(Cut { at: start.at, follows_valid_statement: true });
            }
        }

        // A mistake in one statement must not cost those below it.
        let first_line = statement.line_at(from).max(statement.first_line());
        let follows_heading = |start: &PossibleStart| self.allows_text && statement.line_at(start.at) == first_line + 1;
        let is_next = |start: &&PossibleStart| start.at >= error && (start.follows_gap || follows_heading(start));
        starts.iter().find(is_next).map(|start| Cut { at: start.at, follows_valid_statement: false })
    }

    /// The statements that this text consists of.
    pub async fn split(&self, statement: &Statement) -> Vec<Statement> {
        let mut parts = Vec::new();
        let mut from = 0;
        while parts.len() < MAX_CUTS
            && let Some(cut) = self.next_cut(statement, from).await
        {
            parts.push(statement.part(from..cut.at));
            from = cut.at;
        }
        parts.push(if from == 0 { statement.clone() } else { statement.part(from..statement.written().len()) });
        parts
    }
}

#[cfg(test)]
mod tests {
    use std::sync::atomic::{AtomicUsize, Ordering};

    use async_trait::async_trait;
    use labrun_observe::{Room, SqlOutput};

    use super::*;
    use crate::script::{Item, Script};

    /// Stops at the second `SELECT` of a text, and counts what it gets.
    #[derive(Default)]
    struct Server {
        bytes: AtomicUsize,
        error: AtomicUsize,
    }

    #[async_trait]
    impl Connection for Server {
        async fn ask(&self, statements: &str, _: Room, _: Duration) -> Option<Result<SqlOutput, SqlError>> {
            self.bytes.fetch_add(statements.len(), Ordering::Relaxed);
            // The first one is that of `NEVER_RUN`.
            let error = statements.match_indices("SELECT").nth(2).map(|(at, _)| at + 1);
            self.error.store(error.unwrap_or(0), Ordering::Relaxed);
            let sqlstate = if error.is_some() { SYNTAX_ERROR } else { "22012" };
            Some(Err(SqlError::Refused { sqlstate: sqlstate.into(), message: String::new() }))
        }

        fn error_position(&self) -> Option<u32> {
            Some(self.error.load(Ordering::Relaxed) as u32)
        }
    }

    #[test]
    fn the_work_grows_only_with_the_length_of_the_file() {
        let file = "SELECT title FROM books\n".repeat(200);
        let Some(Item::Statement(whole, _)) = Script::new(&file).next() else { panic!() };
        let server = Server::default();
        let parser = Parser { session: &server, allows_text: false };

        let runtime = tokio::runtime::Builder::new_current_thread().build().unwrap();
        assert_eq!(runtime.block_on(parser.split(&whole)).len(), 200);
        assert!(server.bytes.into_inner() < 5 * file.len());
    }
}
