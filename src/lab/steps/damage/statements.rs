//! Tells SQL that only reads, or writes only labrun's tables, from all other SQL. Whatever is not recognised counts as a
//! change of the user's data: a needless question costs less than a deleted table.

use std::sync::LazyLock;

use regex::Regex;

use super::Damage;

/// A comment, a string with or without escapes, a name with or without quotes, or a sign.
static TOKEN: LazyLock<Regex> = LazyLock::new(|| {
    Regex::new(r#"(?s)--[^\n]*|[eE]'(?:[^'\\]|\\.|'')*'|'[^']*'|"[^"]*"|\w+|/\*|\S"#).expect("a valid pattern")
});

/// The first words of statements that change nothing that outlasts their session.
const READING: &str = "( begin checkpoint commit end explain listen release reset rollback savepoint select set show \
    start table unlisten values with";

/// Words with which a statement can write although it begins harmlessly, as in `WITH gone AS (DELETE …) SELECT …`. Dollar
/// quotes and block comments are among them because they could hide anything from [`TOKEN`].
const WRITING: &str = "$ /* create delete execute inherits insert into merge partition prepare prepared references \
    refresh update";

/// What may stand before a parenthesis: keywords, types, and functions that change nothing. A user's own function is
/// missing on purpose.
const HARMLESS_CALLS: &str = "all and any array as between by case cast check conflict distinct else except exists \
    explain filter from having in intersect join key lateral like limit not on or over row select then union unique \
    using values when where with \
    char decimal numeric timestamp varchar \
    abs array_agg avg bool_and bool_or clock_timestamp coalesce concat count current_database current_schema \
    current_setting date_trunc extract format generate_series greatest has_database_privilege has_schema_privilege \
    has_table_privilege hashtext host inet_client_addr inet_server_addr inet_server_port json_agg jsonb_agg least left \
    length lower max md5 min now nullif quote_literal random rank repeat replace right round row_number rtrim \
    split_part string_agg substring sum to_char to_regclass trim unnest upper version \
    pg_backend_pid pg_blocking_pids pg_current_wal_flush_lsn pg_current_wal_insert_lsn pg_current_wal_lsn \
    pg_database_size pg_is_in_recovery pg_last_wal_receive_lsn pg_last_wal_replay_lsn pg_last_xact_replay_timestamp \
    pg_listening_channels pg_ls_archive_statusdir pg_ls_dir pg_ls_waldir pg_postmaster_start_time pg_read_file \
    pg_relation_size pg_size_pretty pg_sleep pg_switch_wal pg_wal_lsn_diff pg_walfile_name";

fn is_among(words: &str, word: &str) -> bool {
    words.split(' ').any(|listed| listed == word)
}

/// What writing to the table with this name damages.
pub(crate) fn of_table(name: &str) -> Damage {
    let is_plain = name.chars().all(|sign| sign.is_alphanumeric() || sign == '_');
    if is_plain && name.starts_with("labrun_") { Damage::OwnTables } else { Damage::Statements }
}

/// What these statements can damage.
pub(crate) fn of_statements(sql: &str) -> Vec<Damage> {
    let sql = sql.to_lowercase();
    let tokens = TOKEN.find_iter(&sql).map(|token| token.as_str());
    let tokens: Vec<&str> = tokens.filter(|token| !token.starts_with("--")).collect();
    tokens.split(|token| *token == ";").flat_map(of_statement).collect()
}

fn of_statement(tokens: &[&str]) -> Vec<Damage> {
    if tokens.contains(&"pg_promote") {
        return vec![Damage::Promotion, Damage::Failover];
    }
    match tokens {
        [] => Vec::new(),
        ["alter", "system", ..] => vec![Damage::Configuration],
        ["drop", "table", "if", "exists", table]
        | ["drop", "table", table]
        | ["truncate", "table", table]
        | ["truncate", table] => vec![of_table(table)],
        ["create", "table", "if", "not", "exists", table, rest @ ..]
        | ["create", "table", table, rest @ ..]
        | ["insert", "into", table, rest @ ..]
        | ["delete", "from", table, rest @ ..]
        | ["update", table, rest @ ..] => {
            // Before a dot, the name is that of a schema.
            if rest.first() == Some(&".") || !changes_nothing_else(rest) {
                return vec![Damage::Statements];
            }
            vec![of_table(table)]
        }
        [first, ..] if is_among(READING, first) && changes_nothing_else(tokens) => Vec::new(),
        _ => vec![Damage::Statements],
    }
}

/// Whether this part of a statement neither writes nor calls an unknown function.
fn changes_nothing_else(tokens: &[&str]) -> bool {
    for (at, token) in tokens.iter().enumerate() {
        let before = at.checked_sub(1).map_or("", |before| tokens[before]);

        // `FOR UPDATE` only locks, and `ON CONFLICT DO UPDATE` writes the statement's own table.
        if is_among(WRITING, token) && !matches!((before, *token), ("for" | "do", "update")) {
            return false;
        }

        // After `AS`, the parentheses have the names of columns. After a dot, even `count` can be the user's function.
        let is_name = token.starts_with(|sign: char| sign.is_alphabetic() || matches!(sign, '_' | '"'));
        let is_call = is_name && tokens.get(at + 1) == Some(&"(") && before != "as";
        if is_call && (before == "." || !is_among(HARMLESS_CALLS, token)) {
            return false;
        }
    }
    true
}
