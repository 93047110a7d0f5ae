//! Deadlines: fixed ones, and budgets derived from the topology's settings, each with its derivation.
//!
//! A budget is the longest time that the settings allow in the worst case, whatever the fault is. It limits how long a step
//! waits; it is not the time that one expects.

use std::time::Duration;

use labrun_lab::locale;
use labrun_lab::model::{Budget, Deadline, Lang, Text};
use labrun_record::texts::{self, exact_time};
use labrun_topology::Timing;

/// HAProxy's `timeout check` if the topology does not set it.
const CHECK_TIMEOUT_MS: u64 = 5_000;
/// PostgreSQL's default `wal_retrieve_retry_interval`: how long a standby waits before it asks for WAL again.
const WAL_RETRY_MS: u64 = 5_000;
/// How long copying or rewinding a lab's data directory may take; labs are small.
const COPY_MS: u64 = 30_000;
/// How long starting a node's programs may take.
const START_MS: u64 = 30_000;
/// The name of that term. The other terms have the names of settings and programs, which are not translated.
const START: &str = "start";

/// A time limit with its derivation.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Allowed {
    /// The time.
    pub time: Duration,
    /// How it was derived: `ttl 30 s + loop_wait 10 s + 2 × retry_timeout 10 s = 60 s`.
    pub derivation: Text,
}

/// The time limit of `deadline` on a topology with these settings.
pub fn allowed(deadline: Deadline, timing: &Timing) -> Allowed {
    match deadline {
        Deadline::Fixed(span) => {
            Allowed { time: span.0, derivation: Text::each(|lang| exact_time(millis(span.0), lang)) }
        }
        Deadline::Budget(budget) => sum(terms(budget, timing), timing),
    }
}

/// A term of the sum: a factor, a name and a duration in ms.
struct Term(u64, &'static str, u64);

fn terms(budget: Budget, timing: &Timing) -> Vec<Term> {
    let ttl = Term(1, "ttl", timing.ttl_ms);
    let loops = |count| Term(count, "loop_wait", timing.loop_wait_ms);
    let retries = Term(2, "retry_timeout", timing.retry_timeout_ms);
    let slower = timing.rise.max(timing.fall);
    let (between, each) = match timing.rise > timing.fall {
        true => ("rise × inter", "rise × timeout check"),
        false => ("fall × inter", "fall × timeout check"),
    };
    let proxy = Term(u64::from(slower), between, timing.inter_ms);
    let checks = Term(u64::from(slower), each, check_timeout(timing));
    match budget {
        // Without agents, nothing happens by itself: a step promotes a standby, or starts the old leader again.
        Budget::Failover if !timing.has_agents() => vec![Term(1, START, START_MS)],
        // The lease expires, a candidate notices this after at most one loop_wait, and the election and the promotion
        // may each need a retry.
        Budget::Failover => vec![ttl, loops(1), retries],
        // Without HAProxy, a step still needs time to ask the nodes, and they to learn of a change.
        Budget::Proxy if timing.inter_ms == 0 => terms(Budget::Replication, timing),
        // The change happens right after a check, and if the host is down, every check takes its full timeout.
        Budget::Proxy => vec![proxy, checks],
        // The member's old session expires, its agent finds the leader and follows it, and the leader confirms the standby.
        Budget::Rejoin => vec![ttl, loops(2), retries, Term(1, "pg_rewind | pg_basebackup", COPY_MS)],
        // The standby reconnects, or first has to learn about its new leader.
        Budget::Replication if !timing.has_agents() => vec![Term(2, "wal_retrieve_retry_interval", WAL_RETRY_MS)],
        Budget::Replication => vec![loops(1), Term(1, "wal_retrieve_retry_interval", WAL_RETRY_MS)],
        // Programs start, one node bootstraps and the others copy it, the standby is confirmed, and HAProxy detects the
        // leader.
        Budget::Ready => vec![Term(1, START, START_MS), Term(1, "pg_basebackup", COPY_MS), loops(2), proxy, checks],
    }
}

fn check_timeout(timing: &Timing) -> u64 {
    let written = timing.other.get("timeout_check_ms").and_then(|text| text.parse().ok());
    written.unwrap_or(CHECK_TIMEOUT_MS)
}

fn sum(mut terms: Vec<Term>, timing: &Timing) -> Allowed {
    // A lab without HAProxy has no health checks to wait for, and one without agents has no lease.
    terms.retain(|Term(count, _, ms)| count * ms > 0);
    let names = || terms.iter().flat_map(|Term(_, name, _)| name.split(" × "));
    let assumed = timing.assumed.iter().map(String::as_str).filter(|assumed| names().any(|name| name == *assumed));
    let assumed: Vec<&str> = assumed.collect();
    let total: u64 = terms.iter().map(|Term(count, _, ms)| count * ms).sum();

    let derivation = Text::each(|lang| {
        let words: Vec<String> = terms.iter().map(|term| term.words(lang)).collect();
        let sum = format!("{} = {}", words.join(" + "), exact_time(total, lang));
        match lang {
            _ if assumed.is_empty() => sum,
            Lang::Ru => format!("{sum}; значения предположены: {}", assumed.join(", ")),
            Lang::En => format!("{sum}; assumed: {}", assumed.join(", ")),
        }
    });
    Allowed { time: Duration::from_millis(total), derivation }
}

impl Term {
    fn words(&self, lang: Lang) -> String {
        let Term(count, name, ms) = *self;
        let name = if name == START && lang == Lang::Ru { "запуск" } else { name };
        let time = exact_time(ms, lang);
        match (name.split_once(" × "), count) {
            (Some((times, what)), _) => format!("{times} {count} × {what} {time}"),
            (None, 1) => format!("{name} {time}"),
            (None, _) => format!("{count} × {name} {time}"),
        }
    }
}

/// A time in the current language.
pub(crate) fn shown(time: Duration) -> String {
    texts::time(millis(time), locale::lang())
}

pub(crate) fn millis(time: Duration) -> u64 {
    u64::try_from(time.as_millis()).unwrap_or(u64::MAX)
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use super::*;
    use labrun_lab::model::Span;

    fn reference() -> Timing {
        Timing {
            ttl_ms: 30_000,
            loop_wait_ms: 10_000,
            retry_timeout_ms: 10_000,
            inter_ms: 3_000,
            fall: 3,
            rise: 2,
            assumed: Vec::new(),
            other: BTreeMap::new(),
        }
    }

    fn derived(budget: Budget) -> (u64, String) {
        let allowed = allowed(Deadline::Budget(budget), &reference());
        (millis(allowed.time), allowed.derivation.en().to_owned())
    }

    #[test]
    fn no_budget_is_empty_in_a_lab_without_haproxy_or_agents() {
        let without_proxy = Timing { inter_ms: 0, fall: 0, rise: 0, ..reference() };
        let plain = Timing { ttl_ms: 0, loop_wait_ms: 0, retry_timeout_ms: 0, ..without_proxy.clone() };
        for budget in [Budget::Failover, Budget::Proxy, Budget::Rejoin, Budget::Replication, Budget::Ready] {
            for timing in [&without_proxy, &plain] {
                assert!(allowed(Deadline::Budget(budget), timing).time >= Duration::from_secs(5), "{budget:?}");
            }
        }
    }

    #[test]
    fn a_russian_limit_has_only_the_names_of_settings_in_english() {
        let timing = Timing {
            inter_ms: 0,
            loop_wait_ms: 500,
            assumed: vec!["loop_wait".to_owned()],
            fall: 0,
            rise: 0,
            ..reference()
        };
        let text = texts::waited(1_500, &allowed(Deadline::Budget(Budget::Ready), &timing).derivation);
        let sum = "запуск 30 с + pg_basebackup 30 с + 2 × loop_wait 0,5 с = 61 с";
        assert_eq!(text.get(Lang::Ru), format!("(за 1,5 с; предел: {sum}; значения предположены: loop_wait)"));
    }

    #[test]
    fn each_budget_has_a_derivation() {
        assert_eq!(
            derived(Budget::Failover),
            (60_000, "ttl 30 s + loop_wait 10 s + 2 × retry_timeout 10 s = 60 s".to_owned())
        );
        assert_eq!(
            derived(Budget::Proxy),
            (24_000, "fall 3 × inter 3 s + fall 3 × timeout check 5 s = 24 s".to_owned())
        );
        assert_eq!(
            derived(Budget::Rejoin),
            (
                100_000,
                "ttl 30 s + 2 × loop_wait 10 s + 2 × retry_timeout 10 s + pg_rewind | pg_basebackup 30 s = 100 s"
                    .to_owned()
            )
        );
        assert_eq!(
            derived(Budget::Replication),
            (15_000, "loop_wait 10 s + wal_retrieve_retry_interval 5 s = 15 s".to_owned())
        );
        assert_eq!(
            derived(Budget::Ready),
            (
                104_000,
                "start 30 s + pg_basebackup 30 s + 2 × loop_wait 10 s + fall 3 × inter 3 s + fall 3 × timeout check 5 s = 104 s"
                    .to_owned()
            )
        );
    }

    #[test]
    fn the_proxy_budget_uses_the_larger_of_rise_and_fall_and_the_configured_check_timeout() {
        let mut timing = reference();
        timing.rise = 5;
        timing.other.insert("timeout_check_ms".to_owned(), "500".to_owned());
        let allowed = allowed(Deadline::Budget(Budget::Proxy), &timing);
        assert_eq!(allowed.derivation.en(), "rise 5 × inter 3 s + rise 5 × timeout check 0.5 s = 17.5 s");
    }

    #[test]
    fn without_agents_no_budget_names_their_settings() {
        let timing = Timing { ttl_ms: 0, loop_wait_ms: 0, retry_timeout_ms: 0, ..reference() };
        let derivation = |budget| allowed(Deadline::Budget(budget), &timing).derivation.en().to_owned();
        assert_eq!(derivation(Budget::Failover), "start 30 s = 30 s");
        assert_eq!(derivation(Budget::Rejoin), "pg_rewind | pg_basebackup 30 s = 30 s");
    }

    #[test]
    fn a_fixed_deadline_is_used_unchanged() {
        let allowed = allowed(Deadline::Fixed(Span(Duration::from_millis(2500))), &reference());
        assert_eq!((millis(allowed.time), allowed.derivation.en()), (2500, "2.5 s"));
    }

    #[test]
    fn a_derivation_names_the_settings_that_are_only_assumed() {
        let timing = Timing { assumed: ["ttl", "inter", "rise"].map(str::to_owned).to_vec(), ..reference() };
        let derivation = |budget| allowed(Deadline::Budget(budget), &timing).derivation.en().to_owned();
        assert!(derivation(Budget::Proxy).ends_with("= 24 s; assumed: inter"), "{}", derivation(Budget::Proxy));
        assert!(!derivation(Budget::Replication).contains("assumed"));
    }

    #[test]
    fn a_derivation_has_no_health_checks_without_haproxy() {
        let timing = Timing { inter_ms: 0, fall: 0, rise: 0, ..reference() };
        let derivation = allowed(Deadline::Budget(Budget::Ready), &timing).derivation.en().to_owned();
        assert_eq!(derivation, "start 30 s + pg_basebackup 30 s + 2 × loop_wait 10 s = 80 s");
    }
}
