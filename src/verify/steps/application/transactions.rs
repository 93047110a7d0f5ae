//! Ends sessions between two statements of a transaction.
//!
//! Such a pause can last less than a millisecond, so the server itself looks for it in a loop. It ends only a few sessions after
//! each statement. Otherwise every transaction would end after its first statement, and the later pauses would not be tested.

use std::time::Duration;

use serde_json::json;

use super::trial::Trial;
use super::tried::Tried;
use crate::steps::Trouble;
use crate::steps::harness::Aim;
use crate::{Observation, TypedResult};
use labrun_lab::text;
use labrun_observe::observer::QUESTION_LIMIT;
use labrun_record::Source;

/// The signal can come too late for a short pause, so each one gets several.
const ENDS_PER_STATEMENT: u32 = 4;
const MOST_ENDS: u32 = 100;
/// The search ends when it has found nothing new for this time and for that of some requests.
const LEAST_QUIET_TIME: Duration = Duration::from_secs(2);
const LONGEST_SEARCH: Duration = Duration::from_secs(10);

/// What the search has seen.
struct Search {
    ended: u64,
    /// After how many different statements.
    statements: u64,
    /// Whether some session has sent a COMMIT meanwhile.
    has_commits: bool,
}

impl Trial<'_> {
    pub(super) async fn end_open_transactions(&self, leader: &str, tried: &mut Tried) -> Result<Aim, Trouble> {
        let began_ms = self.harness.env.recorder.now_ms();
        let Search { ended, statements, has_commits } = self.search(leader).await?;
        let observation = Observation {
            node: Some(leader.to_owned()),
            role: None,
            source: Source::Step { action: "transactions".to_owned(), command: None },
            output: format!(
                "sessions ended while idle in a transaction: {ended}\ndifferent statements before these ends: {statements}"
            ),
            value: json!({"ended": ended, "statements": statements}),
            typed: TypedResult::Other,
        };
        tried.case.facts.push(self.harness.observed(began_ms, observation));

        if ended > 0 {
            return Ok(Aim::Hit);
        }
        if has_commits {
            return Ok(Aim::Missed(text!(
                "приложение выполняет транзакции, но ни один сеанс не удалось застать между двумя операторами",
                "the application uses transactions, but no session was found between two statements"
            )));
        }
        tried.outside_claim.push(text!(
            "приложение не отправляло ни COMMIT, ни транзакций из нескольких операторов, так что прерывать было нечего",
            "the application sent no COMMIT and no transaction of several statements, so there was none to interrupt"
        ));
        Ok(Aim::Hit)
    }

    async fn search(&self, leader: &str) -> Result<Search, Trouble> {
        let statements = script(LEAST_QUIET_TIME + 2 * self.load.usual_duration());
        let dial = self.harness.env.world.dial();
        let answer = async { dial.open(leader, LONGEST_SEARCH + 2 * QUESTION_LIMIT).await?.run(&statements).await };
        let output = answer.await.map_err(|error| {
            Trouble::NotThere(text!(
                "не удалось прервать транзакции на {leader}: {error}",
                "the transactions on {leader} could not be interrupted: {error}"
            ))
        })?;

        let numbers: Vec<u64> = output.rows.iter().flatten().filter_map(|cell| cell.as_deref()?.parse().ok()).collect();
        let [ended, statements, commits] = numbers[..] else {
            return Err(Trouble::NoValue(text!("{leader} не сообщил результат", "{leader} reported no result")));
        };
        Ok(Search { ended, statements, has_commits: commits > 0 })
    }
}

/// Statements count as the same if they differ only in numbers and strings. No query text leaves the server.
fn script(quiet_time: Duration) -> String {
    let quiet_ms = quiet_time.as_millis();
    let longest_ms = LONGEST_SEARCH.as_millis();
    format!(
        r"DO $labrun$
DECLARE
    began timestamptz := clock_timestamp();
    last_end timestamptz := began;
    pids int[] := '{{}}';
    shapes text[] := '{{}}';
    commits int := 0;
    looks int := 0;
    other record;
    shape text;
BEGIN
    WHILE clock_timestamp() < least(last_end + interval '{quiet_ms} ms', began + interval '{longest_ms} ms')
        AND cardinality(pids) < {MOST_ENDS}
    LOOP
        PERFORM pg_stat_clear_snapshot();
        FOR other IN SELECT pid, state, query FROM pg_stat_get_activity(NULL)
            WHERE backend_type = 'client backend' AND application_name !~ '^(labrun|Patroni)' AND pid <> ALL (pids)
            AND (state = 'idle in transaction' OR (commits = 0 AND query_start > began AND query ~* '^\s*(commit|end)\M'))
        LOOP
            IF other.state <> 'idle in transaction' THEN
                commits := 1;
                CONTINUE;
            END IF;
            shape := regexp_replace(other.query, $pattern$'[^']*'?|\d+$pattern$, '', 'g');
            IF cardinality(array_positions(shapes, shape)) < {ENDS_PER_STATEMENT} THEN
                PERFORM pg_terminate_backend(other.pid);
                pids := pids || other.pid;
                shapes := shapes || shape;
                last_end := clock_timestamp();
            END IF;
        END LOOP;
        -- On a busy machine, a process that has slept gets the processor in the middle of the others' work.
        looks := looks + 1;
        IF looks % 20 = 0 THEN
            PERFORM pg_sleep(0.001);
        END IF;
    END LOOP;
    PERFORM set_config('labrun.search', concat_ws(',', cardinality(pids), (SELECT count(DISTINCT s) FROM unnest(shapes) s), commits), false);
END $labrun$;
SELECT unnest(string_to_array(current_setting('labrun.search'), ','))"
    )
}
