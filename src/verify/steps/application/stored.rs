//! Reads the ids that an application has stored. Nothing here changes its tables.

use std::ops::Range;
use std::time::Duration;

use serde_json::json;

use crate::Observation;
use crate::steps::{StepEnv, Trouble, target};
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
pub(super) async fn first_free_id(options: &ApplicationOptions, env: &StepEnv<'_>) -> Result<u64, Trouble> {
    let highest = ask(&format!("SELECT max(id) FROM ({}) AS ids", numbers(&options.stored)), options, env).await?;
    Ok(highest.first().map_or(1, |highest| (highest + GAP_BETWEEN_RUNS).next_multiple_of(GAP_BETWEEN_RUNS) + 1))
}

/// The stored ids in this range, each as often as it is stored.
pub(super) async fn ids_in(
    range: Range<u64>,
    options: &ApplicationOptions,
    env: &StepEnv<'_>,
) -> Result<Vec<u64>, Trouble> {
    let Range { start, end } = range;
    let query = format!("SELECT id FROM ({}) AS ids WHERE id >= {start} AND id < {end}", numbers(&options.stored));
    ask(&query, options, env).await
}

/// The last look at the rows of one fault.
pub(super) fn observation(ids: &Range<u64>, observed: &Observed, options: &ApplicationOptions) -> Observation {
    let stored = observed.rows.stored.as_deref().unwrap_or_default();
    let found = losses(&observed.requests, stored);
    let output = format!(
        "{}\nrows with ids from {} to {}: {}\nacknowledged, but not stored: {:?}\nstored more than once: {:?}",
        options.stored.trim(),
        ids.start,
        ids.end.saturating_sub(1),
        stored.len(),
        found.lost,
        found.duplicated
    );
    let source = Source::Step { action: "stored".to_owned(), command: None };
    Observation { node: None, role: None, source, output, value: json!({"rows": stored.len()}) }
}

/// The first column of the user's query, of any type. Other values than numbers are not labrun's, and become NULL.
fn numbers(stored: &str) -> String {
    let stored = stored.trim_end().trim_end_matches(';');
    format!(
        "SELECT CASE WHEN id::text ~ '^[0-9]{{1,18}}$' THEN id::text::bigint END AS id FROM ({stored}\n) AS stored (id)"
    )
}

async fn ask(query: &str, options: &ApplicationOptions, env: &StepEnv<'_>) -> Result<Vec<u64>, Trouble> {
    let leader = target::resolve("leader", env.world).await?.node;
    let login = Login { database: options.database.clone(), ..Login::default() };
    let answer = async {
        let session = env.world.dial().open_as(&leader, &login, QUERY_LIMIT).await?;
        session.run("SET default_transaction_read_only = on").await?;
        session.run(query).await
    };

    let output = answer.await.map_err(|error| {
        Trouble::NoValue(text!(
            "запрос `stored` не выполнен на {leader}: {error}",
            "the query `stored` failed on {leader}: {error}"
        ))
    })?;
    Ok(output.rows.iter().filter_map(|row| row.first()?.as_deref()?.parse().ok()).collect())
}
