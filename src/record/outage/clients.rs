//! What the clients did in the last phase of an outage: after the last observed event, until a write was acknowledged.

use super::marks::Observed;
use super::phases::Phase;
use crate::history::{Op, Outcome, most_frequent_error};

/// What prevented an acknowledged write in the last phase, as far as the history and the samples show it.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Clients {
    /// Writes were sent, and the server did not answer.
    Unanswered,
    /// The same, until the leader removed this node from the synchronous standbys. Then it acknowledged a write.
    WaitedForStandby(String),
    /// PgBouncer rejected them, and named `server_login_retry`.
    LoginRetry,
    /// `all` attempts failed, and `count` of them had the most frequent error.
    Rejected { error: String, count: usize, all: usize },
}

/// What happened to the clients for more than half of `phase`, the last one of an outage. `writes` are those of its path.
pub fn in_last_phase(writes: &[Op], phase: &Phase, observed: &Observed<'_>) -> Option<Clients> {
    // The end of the phase is rounded down to ms.
    let (from_us, to_us) = (phase.from * 1000, phase.to * 1000 + 999);
    let is_long = |time_us: u64| time_us * 2 > to_us - from_us;
    let mut writes: Vec<&Op> = writes.iter().filter(|op| op.sent_us <= to_us && op.done_us > from_us).collect();
    writes.sort_by_key(|op| op.sent_us);
    // The time in which at least one such write had no answer yet.
    let waited_us = |counts: fn(&Outcome) -> bool| {
        let (mut total_us, mut done_us) = (0, from_us);
        for op in writes.iter().filter(|op| counts(&op.outcome)) {
            total_us += op.done_us.min(to_us).saturating_sub(op.sent_us.max(done_us));
            done_us = done_us.max(op.done_us);
        }
        total_us
    };
    if is_long(login_retry_us(&writes)) {
        return Some(Clients::LoginRetry);
    }
    if is_long(waited_us(|outcome| !matches!(outcome, Outcome::Rejected { .. }))) {
        let standby = observed.removed_standby(from_us, to_us).filter(|_| observed.dcs.is_some());
        let is_unanswered = is_long(waited_us(|outcome| matches!(outcome, Outcome::Indeterminate { .. })));
        let standby = standby.map(|node| Clients::WaitedForStandby(node.to_owned()));
        return standby.or(is_unanswered.then_some(Clients::Unanswered));
    }
    let errors = writes.iter().filter_map(|op| Some((op.done_us, op.outcome.error()?)));
    let (error, count) = most_frequent_error(writes.iter().copied())?;
    // The history has only the end of a failed connection, so failures count as lasting until the last of them.
    let is_lasting = errors.clone().any(|(at_us, _)| is_long(at_us - from_us));
    is_lasting.then(|| Clients::Rejected { error: error.replace(char::is_control, " "), count, all: errors.count() })
}

/// For how long PgBouncer named `server_login_retry`. Until its next attempt, it rejects some clients and holds others, so
/// only another answer ends this state. In transaction mode, it rejects a statement, whose outcome then counts as unknown.
fn login_retry_us(writes: &[&Op]) -> u64 {
    let mut total_us = 0;
    let mut since_us = None;
    for op in writes {
        let Some(error) = op.outcome.error() else { continue };
        let lasts = error.contains("server_login_retry") || (since_us.is_some() && op.outcome.is_unanswered());
        if let Some(since_us) = since_us
            && lasts
        {
            total_us += op.done_us.saturating_sub(since_us);
        }
        since_us = lasts.then_some(op.done_us);
    }
    total_us
}

#[cfg(test)]
mod tests {
    use labrun_lab::model::DcsKind;

    use super::*;
    use crate::history::ErrorKind;
    use crate::history::hand::{acked, rejected, unknown};
    use crate::outage::{Sample, SampleData};

    /// What the clients did from 1 s to 3 s. The sync key contains `before` at the start, and `after` at the end.
    fn found(writes: &[Op], before: &[&str], after: &[&str]) -> Option<Clients> {
        let keys = |at_ms: u64, sync: &[&str]| Sample {
            at_us: at_ms * 1000,
            seen: SampleData::Keys {
                leader: Some("m0".to_owned()),
                sync: sync.iter().map(|name| (*name).to_owned()).collect(),
            },
        };
        let samples = [keys(900, before), keys(2_990, after), keys(9_000, &["m1"])];
        let members = [("pg-master".to_owned(), "m0".to_owned()), ("pg-slave".to_owned(), "m1".to_owned())];
        let phase = Phase { name: "first_ack".to_owned(), from: 1_000, to: 3_000 };
        in_last_phase(writes, &phase, &Observed { samples: &samples, members: &members, dcs: Some(DcsKind::Zookeeper) })
    }

    #[test]
    fn a_write_that_waited_for_a_killed_standby_is_recognized() {
        let waited = [acked(1, "proxy", 990, 1_000, "pg-master", 1), acked(2, "proxy", 1_018, 3_000, "pg-master", 1)];
        assert_eq!(found(&waited, &["m1"], &[]), Some(Clients::WaitedForStandby("pg-slave".to_owned())));
        // Without a removed standby, nothing shows what the write waited for.
        assert_eq!(found(&waited, &["m1"], &["m1"]), None);
        assert_eq!(found(&waited, &[], &[]), None);
        // The client gives up after a time limit, and sends the next write.
        let mut repeated: Vec<Op> = (0..4).map(|n| unknown(n, "proxy", 1_010 + n * 450, 1_450 + n * 450)).collect();
        repeated.push(acked(9, "proxy", 2_811, 3_000, "pg-master", 1));
        assert_eq!(found(&repeated, &["m1"], &[]), Some(Clients::WaitedForStandby("pg-slave".to_owned())));
        // The old standby is the new leader.
        assert_eq!(found(&waited, &["m0"], &[]), None);
    }

    #[test]
    fn a_time_without_writes_can_be_a_pause_or_a_slow_connection() {
        let last = acked(9, "proxy", 2_990, 3_000, "pg-master", 1);
        assert_eq!(found(std::slice::from_ref(&last), &[], &[]), None);
        assert_eq!(found(&[rejected(1, "proxy", 1_200, 1_201, "08001"), last], &[], &[]), None);
    }

    #[test]
    fn a_server_that_did_not_answer_is_recognized() {
        let writes = [unknown(1, "proxy", 900, 2_900), acked(2, "proxy", 2_990, 3_000, "pg-slave", 2)];
        assert_eq!(found(&writes, &[], &[]), Some(Clients::Unanswered));
    }

    #[test]
    fn an_error_names_its_cause_even_if_the_outcome_of_the_write_is_unknown() {
        let write = |n: u64| {
            let why = "try again later (server_login_retry) (SQLSTATE 08P01)".to_owned();
            Op { outcome: Outcome::unknown(why), ..unknown(n, "clients", 1_000 + n * 100, 1_001 + n * 100) }
        };
        assert_eq!(found(&Vec::from_iter((0..19).map(write)), &[], &[]), Some(Clients::LoginRetry));
    }

    #[test]
    fn pgbouncer_is_the_cause_if_it_rejects_and_holds_clients_for_most_of_the_phase() {
        let after = |others: u64| {
            let write = |n: u64| {
                let (error, kind) = match n.checked_sub(others) {
                    None => ("starting\nup", ErrorKind::Other),
                    Some(0 | 1) => ("try again later (server_login_retry)", ErrorKind::Other),
                    Some(_) => ("db: too late", ErrorKind::NoAnswer),
                };
                let outcome = Outcome::Rejected { sqlstate: "08P01".to_owned(), error: error.to_owned(), kind };
                Op { outcome, ..unknown(n, "proxy", 1_000 + n * 100, 1_001 + n * 100) }
            };
            found(&(0..19).map(write).collect::<Vec<_>>(), &[], &[])
        };
        assert_eq!(after(4), Some(Clients::LoginRetry));
        assert_eq!(after(15), Some(Clients::Rejected { error: "starting up".to_owned(), count: 15, all: 19 }));
    }
}
