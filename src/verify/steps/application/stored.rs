//! Reads what an application has stored. Nothing here changes its tables.

use std::ops::Range;
use std::time::{Duration, SystemTime};

use serde_json::json;

use crate::steps::{CheckEnv, Trouble, target};
use crate::{Observation, TypedResult};
use labrun_lab::model::ApplicationOptions;
use labrun_lab::text;
use labrun_observe::sql::Login;
use labrun_record::Source;
use labrun_record::application::Observed;
use labrun_record::history::losses::losses;

const QUERY_LIMIT: Duration = Duration::from_secs(30);
/// The distance to the highest stored id. An earlier run has sent higher ids than it could store, and these may still arrive.
const GAP_BETWEEN_RUNS: u64 = 10_000;

/// An id above all that are stored, so that the check can be repeated without deleting rows.
pub(super) async fn first_free_id(options: &ApplicationOptions, env: &CheckEnv<'_>) -> Result<u64, Trouble> {
    let Some(stored) = &options.stored else { return Ok(first_id_by_clock()) };
    let highest = ask(&format!("SELECT max(id) FROM ({}) AS ids", numbers(stored)), options, env).await?;
    Ok(highest.first().map_or(1, |highest| (highest + GAP_BETWEEN_RUNS).next_multiple_of(GAP_BETWEEN_RUNS) + 1))
}

/// Without `stored`, the ids of an earlier run are unknown. This number grows faster than ids are used, and fits an `integer`.
fn first_id_by_clock() -> u64 {
    let seconds = SystemTime::UNIX_EPOCH.elapsed().unwrap_or_default().as_secs();
    seconds % 20_000_000 * 100 + 1
}

/// The stored ids in this range, each as often as it is stored; `None` if the lab has no query for them.
pub(super) async fn ids_in(
    range: Range<u64>,
    options: &ApplicationOptions,
    env: &CheckEnv<'_>,
) -> Result<Option<Vec<u64>>, Trouble> {
    let Some(stored) = &options.stored else { return Ok(None) };
    let Range { start, end } = range;
    let query = format!("SELECT id FROM ({}) AS ids WHERE id >= {start} AND id < {end}", numbers(stored));
    ask(&query, options, env).await.map(Some)
}

/// The last look at the rows of one fault.
pub(super) fn observation(ids: &Range<u64>, observed: &Observed, options: &ApplicationOptions) -> Observation {
    let stored = observed.rows.stored.as_deref().unwrap_or_default();
    let found = losses(&observed.requests, stored);
    let output = format!(
        "{}\nrows with ids from {} to {}: {}\nacknowledged, but not stored: {:?}\nstored more than once: {:?}",
        options.stored.as_deref().unwrap_or_default().trim(),
        ids.start,
        ids.end.saturating_sub(1),
        stored.len(),
        found.lost,
        found.duplicated
    );
    let source = Source::Step { action: "stored".to_owned(), command: None };
    Observation {
        node: None,
        role: None,
        source,
        output,
        value: json!({"rows": stored.len()}),
        typed: TypedResult::Other,
    }
}

/// The first column of the user's query, of any type. Other values than numbers are not labrun's, and become NULL.
fn numbers(stored: &str) -> String {
    let stored = inner(stored);
    format!(
        "SELECT CASE WHEN id::text ~ '^[0-9]{{1,18}}$' THEN id::text::bigint END AS id FROM ({stored}) AS stored (id)"
    )
}

/// A query of the user for use in parentheses. It can end with a semicolon or with a comment.
pub(super) fn inner(query: &str) -> String {
    format!("{}\n", query.trim_end().trim_end_matches(';'))
}

async fn ask(query: &str, options: &ApplicationOptions, env: &CheckEnv<'_>) -> Result<Vec<u64>, Trouble> {
    let ids = first_column("stored", query, options, env).await?;
    Ok(ids.iter().filter_map(|id| id.parse().ok()).collect())
}

/// Runs a query read-only on the leader. `name` is its name in the lab.
pub(super) async fn first_column(
    name: &str,
    query: &str,
    options: &ApplicationOptions,
    env: &CheckEnv<'_>,
) -> Result<Vec<String>, Trouble> {
    let leader = target::resolve("leader", env.world).await?.node;
    let login = Login { database: options.database.clone(), ..Login::default() };
    let answer = async {
        let session = env.world.dial().open_as(&leader, &login, QUERY_LIMIT).await?;
        session.run("SET default_transaction_read_only = on").await?;
        session.run(query).await
    };

    let output = answer.await.map_err(|error| {
        Trouble::NoValue(text!(
            "запрос `{name}` не выполнен на {leader}: {error}",
            "the query `{name}` failed on {leader}: {error}"
        ))
    })?;
    Ok(output.rows.into_iter().filter_map(|row| row.into_iter().next()?).collect())
}
