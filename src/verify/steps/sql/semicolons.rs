//! Finds the places where a statement lacks its semicolon. The server is the parser, so a valid statement is never cut.

use super::super::limit::Limit;
use super::script::{PossibleStart, Statement};
use super::send::KEPT;
use crate::world::Session;
use labrun_observe::SqlError;

pub(super) const SYNTAX_ERROR: &str = "42601";
/// The server parses a whole message before it runs any of it, and runs nothing after an error.
const NEVER_RUN: &str = "SELECT 1/0;";
/// Each cut sends the rest again, so the work grows with the square of this number.
const MAX_CUTS: usize = 1_000;

/// A session that only parses. In the file's own, an error would abort its transaction.
pub(super) struct Parser<'a> {
    pub session: &'a dyn Session,
    pub limit: &'a Limit,
    /// Whether a line such as `Show all books` can be a heading.
    pub allows_text: bool,
}

enum Syntax {
    Valid,
    /// With the byte at which the server has stopped.
    Invalid(usize),
}

/// A place where the next statement begins.
pub(super) struct Cut {
    pub at: usize,
    /// Whether the text before it is a valid statement, so that only the semicolon is missing.
    pub follows_valid_statement: bool,
}

impl Parser<'_> {
    /// `None` without an answer.
    async fn parse(&self, text: &str) -> Option<Syntax> {
        let answer = self.session.run_until(&format!("{NEVER_RUN}{text}"), KEPT, Box::pin(self.limit.reached())).await;
        let Ok(Err(SqlError::Refused { sqlstate, .. })) = answer else { return None };
        if sqlstate != SYNTAX_ERROR {
            return Some(Syntax::Valid);
        }

        let character = (self.session.remarks().position? as usize).checked_sub(NEVER_RUN.len() + 1)?;
        Some(Syntax::Invalid(text.char_indices().nth(character).map_or(text.len(), |(at, _)| at)))
    }

    /// The end of the statement that begins at the byte `from`, unless it takes all the rest.
    pub(super) async fn next_cut(&self, statement: &Statement, from: usize) -> Option<Cut> {
        let starts = statement.possible_starts();
        let starts = &starts[starts.partition_point(|start| start.at <= from)..];
        starts.first()?;
        let text = statement.written();
        let Syntax::Invalid(error) = self.parse(&text[from..]).await? else { return None };
        let error = from + error;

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
    pub(super) async fn split(&self, statement: &Statement) -> Vec<Statement> {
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
