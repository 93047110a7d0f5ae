//! Finds the writes that standbys have refused to clients other than labrun's, in the logs of the PostgreSQL nodes.

use std::ops::ControlFlow;
use std::sync::LazyLock;

use futures_util::future::join_all;
use regex::Regex;

use crate::steps::bounded;
use crate::world::World;
use labrun_deploy::LogPart;
use labrun_lab::diagnostic::passwords;

/// How much of a line, and of a statement, is searched, in bytes.
const SEARCHED: usize = 16 * 1024;
/// The longest quoted line, in characters.
const LONGEST_LINE: usize = 200;

/// The errors of a write on a standby. Some drivers meet the last two already with their `BEGIN READ WRITE`.
static REFUSAL: LazyLock<Regex> = LazyLock::new(|| {
    pattern(concat!(
        r"cannot execute .{1,60}? in a read-only transaction|",
        r#"в транзакции в режиме \W{1,2}только чтение\W{1,2} нельзя выполнить [^"]+|"#,
        r"cannot set transaction read-write mode during recovery|",
        r"нельзя установить режим транзакции \W{1,2}чтение-запись\W{1,2} в процессе восстановления",
    ))
});
/// The start of a message that can have a statement of its own.
static OTHER_MESSAGE: LazyLock<Regex> = LazyLock::new(|| pattern(r"(?:ERROR|FATAL|LOG|ОШИБКА|ВАЖНО|СООБЩЕНИЕ):  "));
static STATEMENT: LazyLock<Regex> = LazyLock::new(|| pattern(r"(?:STATEMENT|ОПЕРАТОР):  "));
/// A statement of labrun has a workload's tag, or names one of labrun's tables. A mere value `labrun_1` is the client's.
static OWN_STATEMENT: LazyLock<Regex> = LazyLock::new(|| {
    pattern(r"/\* labrun-workload:|(?i-u:\b(?:INTO|UPDATE|FROM|TABLE|EXISTS|TRUNCATE)\s+(?:\w+\.)?)labrun_")
});
/// After this line, PostgreSQL writes to files of its own.
static COLLECTOR: LazyLock<Regex> = LazyLock::new(|| {
    pattern("redirecting log output to logging collector|передача вывода в протокол процессу сбора протоколов")
});

fn pattern(text: &str) -> Regex {
    Regex::new(text).expect("the pattern is a valid constant")
}

/// The logs of the PostgreSQL nodes since some moment.
pub(crate) struct RefusedWrites {
    logs: Vec<MarkedLog>,
}

struct MarkedLog {
    node: String,
    /// Its end at that moment. `None` if it could not be read.
    mark: Option<u64>,
    is_redirected: bool,
}

#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(crate) struct Refusals {
    pub on: Vec<Refusal>,
    /// The nodes whose log is not available, or does not say whose writes were refused.
    pub unread: Vec<String>,
}

/// The writes that one node has refused.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Refusal {
    pub node: String,
    pub count: u64,
    /// The last such error, masked. Its statement is left out, because that has the client's data.
    pub line: String,
}

impl RefusedWrites {
    /// Marks the end of each PostgreSQL node's log.
    pub async fn watch(world: &dyn World) -> RefusedWrites {
        let nodes = world.deployment().postgres_nodes();
        RefusedWrites { logs: join_all(nodes.map(|node| marked_log(&node.name, world))).await }
    }

    /// What the nodes have refused since then.
    pub async fn since(&self, world: &dyn World) -> Refusals {
        let searches = join_all(self.logs.iter().map(|log| log.search(world))).await;

        let mut refusals = Refusals::default();
        for (log, search) in self.logs.iter().zip(searches) {
            let node = log.node.clone();
            let Some(search) = search else {
                refusals.unread.push(node);
                continue;
            };

            let is_elsewhere = (log.is_redirected || search.is_redirected) && search.of_labrun == 0;
            if search.of_clients > 0 {
                let line = world.deployment().plan.masked(&passwords::masked(&search.example));
                let line = bounded(&line, LONGEST_LINE).replace(char::is_control, " ");
                refusals.on.push(Refusal { node, count: search.of_clients, line });
            } else if search.without_statement > 0 || is_elsewhere {
                refusals.unread.push(node);
            }
        }
        refusals
    }
}

async fn marked_log(node: &str, world: &dyn World) -> MarkedLog {
    let mut search = Search::default();
    let end = world.logs(node, LogPart::All, &mut |piece| search.push(piece)).await;

    // A backend without access to the log returns an empty one, and PostgreSQL's never is.
    let mark = end.ok().filter(|end| *end > 0);
    MarkedLog { node: node.to_owned(), mark, is_redirected: search.is_redirected }
}

impl MarkedLog {
    async fn search(&self, world: &dyn World) -> Option<Search> {
        let mut search = Search::default();
        let end = world.logs(&self.node, LogPart::After(self.mark?), &mut |piece| search.push(piece)).await.ok()?;
        if end == 0 {
            return None;
        }
        search.finish();
        Some(search)
    }
}

/// Counts the refusals in a log that is read in pieces.
#[derive(Default)]
struct Search {
    /// The current line, which is still incomplete.
    line: Vec<u8>,
    /// The last refusal, until its statement is complete.
    open: Option<OpenRefusal>,
    of_clients: u64,
    of_labrun: u64,
    /// `log_min_error_statement` can hide the statement, and with it whose write that was.
    without_statement: u64,
    example: String,
    is_redirected: bool,
}

struct OpenRefusal {
    error: String,
    statement: Option<String>,
}

impl Search {
    fn push(&mut self, piece: &[u8]) -> ControlFlow<()> {
        for part in piece.split_inclusive(|byte| *byte == b'\n') {
            let room = SEARCHED.saturating_sub(self.line.len()).min(part.len());
            self.line.extend_from_slice(&part[..room]);
            if part.ends_with(b"\n") {
                self.end_line();
            }
        }
        ControlFlow::Continue(())
    }

    fn finish(&mut self) {
        self.end_line();

        // The log can end between an error and its statement, which a later search will have.
        if self.open.as_ref().is_some_and(|open| open.statement.is_some()) {
            self.close_refusal();
        }
    }

    fn end_line(&mut self) {
        let bytes = std::mem::take(&mut self.line);
        let line = String::from_utf8_lossy(&bytes);
        let line = line.trim_end();

        // PostgreSQL indents the further lines of a statement.
        if line.starts_with('\t') {
            if let Some(OpenRefusal { statement: Some(statement), .. }) = &mut self.open
                && statement.len() < SEARCHED
            {
                statement.push_str(line);
            }
            return;
        }

        if let Some(label) = STATEMENT.find(line) {
            if let Some(open) = &mut self.open {
                open.statement.get_or_insert_with(|| line[label.end()..].to_owned());
            }
        } else if let Some(error) = REFUSAL.find(line) {
            self.close_refusal();
            // The formats `csvlog` and `jsonlog` have the statement in a later field of the same line.
            let statement = line[error.end()..].strip_prefix("\",").map(str::to_owned);
            self.open = Some(OpenRefusal { error: error.as_str().to_owned(), statement });
        } else if OTHER_MESSAGE.is_match(line) {
            self.close_refusal();
            self.is_redirected |= COLLECTOR.is_match(line);
        }
    }

    fn close_refusal(&mut self) {
        let Some(OpenRefusal { error, statement }) = self.open.take() else { return };
        match statement {
            None => self.without_statement += 1,
            Some(statement) if OWN_STATEMENT.is_match(&statement) => self.of_labrun += 1,
            Some(_) => {
                self.of_clients += 1;
                self.example = error;
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const REFUSED: &str = "12:00:01 [71] ERROR:  cannot execute INSERT in a read-only transaction\n";

    fn searched(log: &str, piece: usize) -> Search {
        let mut search = Search::default();
        for piece in log.as_bytes().chunks(piece) {
            let _ = search.push(piece);
        }
        search.finish();
        search
    }

    /// The refusals of clients, those of labrun, and those without a statement.
    fn counts(log: &str) -> [u64; 3] {
        let search = searched(log, 1 << 16);
        [search.of_clients, search.of_labrun, search.without_statement]
    }

    #[test]
    fn only_the_writes_of_other_clients_count_for_any_size_of_pieces() {
        let log = format!(
            "{REFUSED}12:00:01 [71] STATEMENT:  INSERT\n\tINTO public.labrun_drill VALUES (1)\n\
             {REFUSED}12:00:01 [71] STATEMENT:  INSERT INTO own (id) VALUES (2) /* labrun-workload:1f */\n\
             {REFUSED}INFO: no action. I am a secondary\n\
             12:00:01 [71] CONTEXT:  PL/pgSQL function pay() line 3\n\
             12:00:01 [71] STATEMENT:  SELECT pay('labrun_7')\n\
             12:00:02 [72] ERROR:  recovery is in progress\n\
             12:00:02 [72] STATEMENT:  SELECT pg_current_wal_lsn()\n"
        );
        for piece in 1..log.len() {
            let search = searched(&log, piece);
            assert_eq!([search.of_clients, search.of_labrun, search.without_statement], [1, 2, 0]);
            assert_eq!(search.example, "cannot execute INSERT in a read-only transaction");
        }
    }

    #[test]
    fn a_russian_log_is_understood() {
        let refused = "[9] ОШИБКА:  в транзакции в режиме \"только чтение\" нельзя выполнить UPDATE\n";
        let log = format!(
            "{refused}[9] ОПЕРАТОР:  UPDATE счета SET сумма = 1\n{refused}[9] ОПЕРАТОР:  UPDATE labrun_w SET id = 1\n\
             [9] ОШИБКА:  нельзя установить режим транзакции \"чтение-запись\" в процессе восстановления\n\
             [9] ОПЕРАТОР:  BEGIN READ WRITE\n"
        );
        assert_eq!(counts(&log), [2, 1, 0]);
    }

    #[test]
    fn a_structured_log_has_the_statement_in_the_same_line() {
        let log = "{\"message\":\"cannot execute DELETE in a read-only transaction\",\"statement\":\"DELETE FROM jobs\"}\n\
                   ERROR,25006,\"cannot execute INSERT in a read-only transaction\",,,\"INSERT INTO labrun_drill\"\n";
        assert_eq!(counts(log), [1, 1, 0]);
    }

    #[test]
    fn a_refusal_without_its_statement_belongs_to_nobody() {
        let log = format!("{REFUSED}[72] ERROR:  division by zero\n[72] STATEMENT:  SELECT 1 / 0\n{REFUSED}");
        assert_eq!(counts(&log), [0, 0, 1]);
    }

    #[test]
    fn a_log_that_continues_in_other_files_is_noticed() {
        assert!(searched("[1] LOG:  redirecting log output to logging collector process\n", 9).is_redirected);
        assert!(!searched("[1] LOG:  database system is ready to accept connections\n", 9).is_redirected);
    }
}
