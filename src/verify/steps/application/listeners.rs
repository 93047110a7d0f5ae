//! Finds the sessions that listen for notifications.
//!
//! PostgreSQL shows that only while LISTEN is a session's last statement. So labrun sends notifications on a channel of its own,
//! and sees which processes they wake. That needs Linux, and PostgreSQL before version 19.

use std::collections::BTreeMap;

use crate::world::Session;
use labrun_observe::SqlError;
use labrun_record::application::{Pulse, is_woken};

/// Notes `ROUND,PID,SLEEPS,IDLE SINCE` for each idle session before each notification. The server runs the whole loop: with the
/// delays of a busy client, a listener would run a statement of its own in every round.
const NOTIFY_AND_WATCH: &str = r"DO $labrun$
DECLARE
    pulses text[] := '{}';
BEGIN
    FOR round IN 0..20 LOOP
        BEGIN
            pulses := pulses || ARRAY(
                SELECT concat_ws(',', round, pid, substring(pg_read_file('/proc/' || pid || '/status', 0, 8192, true)
                    FROM '\svoluntary_ctxt_switches:\s*(\d+)'), state_change)
                FROM pg_stat_activity
                WHERE state = 'idle' AND datname = current_database() AND application_name !~ '^(labrun|Patroni)');
        EXCEPTION WHEN OTHERS THEN
            NULL; -- A process has ended just now.
        END;
        NOTIFY labrun_listeners;
        COMMIT;
        PERFORM pg_sleep(0.01);
    END LOOP;
    PERFORM set_config('labrun.pulses', array_to_string(pulses, ';'), false);
END $labrun$";
const PULSES: &str = "SELECT unnest(string_to_array(current_setting('labrun.pulses'), ';'))";

/// The sessions of this one's database that notifications wake.
pub(super) async fn woken_pids(session: &dyn Session) -> Result<Vec<u64>, SqlError> {
    session.run("SET synchronous_commit = off").await?;
    session.run(NOTIFY_AND_WATCH).await?;
    let output = session.run(PULSES).await?;

    // The rounds come in their order. A session is missing in those in which it was busy.
    let mut of_sessions: BTreeMap<u64, Vec<Option<Pulse>>> = BTreeMap::new();
    for line in output.rows.iter().flatten().flatten() {
        let Some((round, pid, pulse)) = read_pulse(line) else { continue };
        let pulses = of_sessions.entry(pid).or_default();
        pulses.resize(round, None);
        pulses.push(Some(pulse));
    }

    of_sessions.retain(|_, pulses| is_woken(pulses));
    Ok(of_sessions.into_keys().collect())
}

/// The round, the pid and the pulse.
fn read_pulse(line: &str) -> Option<(usize, u64, Pulse)> {
    let mut fields = line.splitn(4, ',');
    let round: u8 = fields.next()?.parse().ok()?;
    let pid = fields.next()?.parse().ok()?;
    let sleeps = fields.next()?.parse().ok()?;
    let idle_since = fields.next()?.to_owned();
    Some((usize::from(round), pid, Pulse { idle_since, sleeps }))
}
