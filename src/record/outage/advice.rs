//! Advice on how to shorten the longest phase of an outage.

use super::clients::Clients;
use super::limits::{can_be_early_takeover, knows_settings_of, releases_the_key};
use crate::run::Outage;
use crate::texts::both;
use crate::texts::{each, exact_seconds, with_local_times};
use labrun_lab::model::Text;
use labrun_lab::pooler;
use labrun_topology::Timing;

/// How to shorten the longest phase of an outage. `clients` is what the clients did in its last phase. `None` if there is
/// no advice, or if the observations do not show why the phase was long.
pub fn advice(outage: &Outage, clients: Option<&Clients>, timing: &Timing) -> Option<Text> {
    let (mark, fault) = (outage.dominant.as_deref()?, outage.fault.as_str());
    let has = |name: &str| outage.marks.iter().any(|(mark, _)| mark == name);
    // If most of the outage was before the fault, it has another cause.
    let before = outage.fault_at_ms.unwrap_or(0).saturating_sub(outage.gap.0);
    if before > outage.gap.1.saturating_sub(outage.gap.0) / 2 {
        return None;
    }
    match mark {
        "promoted" if !timing.has_agents() => Some(both(
            "без агента реплика ждёт, пока её повысят командой; агент сделал бы это сам",
            "without an agent, a standby waits until somebody promotes it; an agent would do this without a command",
        )),
        "first_ack" if !timing.has_agents() => clients.map(of_clients),
        // Without a free key there was no wait for it.
        "detected" if !has("lock_free") => None,
        "detected" | "lock_free" if !releases_the_key(fault) && can_be_early_takeover(outage.gap_ms, timing) => None,
        // The key was not seen free, so the phase includes the time for which the old leader still had it.
        "lock_taken" if !has("lock_free") => None,
        "first_ack" if fault == "crash" && !has("lock_taken") && has("detected") => Some(both(
            "лидер сохранил ключ, и агент перезапустил PostgreSQL; восстановление после аварии короче, если контрольные \
             точки чаще (checkpoint_timeout, max_wal_size)",
            "the leader kept its key, and the agent restarted PostgreSQL; crash recovery is shorter with more frequent \
             checkpoints (checkpoint_timeout, max_wal_size)",
        )),
        // An entry point can hold a new connection while it has no server. That is not a pause of the client.
        "first_ack" if outage.path.starts_with("entry:") && matches!(clients, Some(Clients::Paused)) => None,
        // PgBouncer holds queries on purpose, and a shorter time limit would turn the wait into an error.
        "first_ack" if pooler::is_path(&outage.path) && matches!(clients, Some(Clients::Unanswered)) => None,
        "first_ack" => Some(of_clients(clients?)),
        // labrun-agent route informs HAProxy at once, so the settings of the health checks are not the reason.
        "proxy_up" if outage.path == "proxy" && timing.other.contains_key("route") => None,
        _ => of_cluster(mark, fault, timing).filter(|_| knows_settings_of(mark, timing)),
    }
}

/// How to shorten the time that the clients needed.
fn of_clients(clients: &Clients) -> Text {
    match clients {
        Clients::Paused => both(
            "клиенты не отправляли запись; уменьшите их паузу и тайм-аут соединения",
            "the clients sent no write; reduce their pause and connect timeout",
        ),
        Clients::Unanswered => both(
            "клиент ждал ответа от сервера, который не отвечал; уменьшите время, после которого он закрывает такое \
             соединение (например, tcp_user_timeout)",
            "a client waited for a server that did not answer; reduce the time after which it closes such a connection \
             (for example tcp_user_timeout)",
        ),
        Clients::WaitedForStandby(node) => both(
            format!(
                "запись ждала синхронную реплику {node}, пока лидер не исключил её из синхронных; уменьшите loop_wait и ttl"
            ),
            format!(
                "writes waited for the synchronous standby {node} until the leader removed it from the synchronous \
                 standbys; reduce loop_wait and ttl"
            ),
        ),
    }
}

/// How to shorten the phase of the cluster that ends with `mark`.
fn of_cluster(mark: &str, fault: &str, timing: &Timing) -> Option<Text> {
    let (ttl, inter) = (exact_seconds(timing.ttl_ms), exact_seconds(timing.inter_ms));
    let least = exact_seconds(timing.loop_wait_ms + 2 * timing.retry_timeout_ms);
    let text = match mark {
        "lock_free" | "detected" if fault.is_empty() => return None,
        "lock_free" | "detected" if !releases_the_key(fault) => both(
            format!(
                "ключ лидера исчезает только в конце аренды (ttl {ttl}); уменьшите ttl, но не ниже loop_wait + 2 × \
                 retry_timeout (сейчас {least})"
            ),
            format!(
                "the leader key exists until the lease expires (ttl {ttl}); reduce ttl, but not below \
                 loop_wait + 2 × retry_timeout (now {least})"
            ),
        ),
        "lock_free" | "detected" if fault == "crash" => both(
            "агент сначала пытается перезапустить PostgreSQL; с меньшим primary_start_timeout он раньше освобождает ключ",
            "the agent first tries to restart PostgreSQL; with a lower primary_start_timeout it releases the key earlier",
        ),
        "lock_free" | "detected" if fault == "switchover" => both(
            "столько старый лидер останавливал PostgreSQL; выполните CHECKPOINT прямо перед переключением",
            "the old leader needs this time to shut PostgreSQL down; run CHECKPOINT right before the switchover",
        ),
        "lock_free" | "detected" => both(
            "столько останавливался PostgreSQL; выполните CHECKPOINT перед плановой остановкой или switchover вместо неё",
            "PostgreSQL needs this time to shut down; run CHECKPOINT before a planned stop, or use a switchover instead",
        ),
        "lock_taken" => both(
            format!(
                "ключ оставался свободным; кандидат, пропустивший событие, проверяет его раз в loop_wait ({})",
                exact_seconds(timing.loop_wait_ms)
            ),
            format!(
                "the lock stayed free; a candidate that missed the event checks it only once per loop_wait ({})",
                exact_seconds(timing.loop_wait_ms)
            ),
        ),
        "promoted" => both(
            "новый лидер применял оставшийся WAL и становился primary; чем меньше отставание реплики, тем это быстрее",
            "the new leader replayed its remaining WAL and was promoted; this is faster if the standby has less lag",
        ),
        "proxy_up" if timing.rise == 1 => both(
            format!(
                "HAProxy ждёт следующей проверки, а они идут с интервалом {inter} (inter); уменьшите inter или downinter"
            ),
            format!(
                "HAProxy waits for its next check, and checks are {inter} apart (inter); reduce inter or downinter"
            ),
        ),
        "proxy_up" => both(
            format!(
                "HAProxy ждёт {} успешных проверок подряд (rise) с интервалом {inter} (inter); уменьшите inter, fastinter или rise",
                timing.rise
            ),
            format!(
                "HAProxy waits for {} successful checks in a row (rise), {inter} apart (inter); reduce inter, fastinter or rise",
                timing.rise
            ),
        ),
        _ => return None,
    };
    Some(each(|lang| with_local_times(text.get(lang), lang)))
}

#[cfg(test)]
mod tests {
    use super::super::testing::{outage, timing};
    use super::*;
    use labrun_lab::model::Lang;

    /// The advice for an outage whose longest phase ends with the last of `marks`.
    fn words(fault: &str, marks: &[&str], clients: Option<&Clients>) -> String {
        let marks: Vec<(&str, u64)> = marks.iter().zip(200..).map(|(mark, at)| (*mark, at)).collect();
        let mut seen = outage((100, 900), Some(150), &marks);
        seen.dominant = marks.last().map(|(mark, _)| (*mark).to_owned());
        seen.fault = fault.to_owned();
        advice(&seen, clients, &timing()).map(|text| text.get(Lang::En).to_owned()).unwrap_or_default()
    }

    #[test]
    fn a_wait_at_an_entry_point_is_no_pause_of_the_client() {
        let mut seen = outage((100, 900), Some(150), &[("first_ack", 900)]);
        (seen.dominant, seen.path) = (Some("first_ack".to_owned()), "entry:db".to_owned());
        assert_eq!(advice(&seen, Some(&Clients::Paused), &timing()), None);
    }

    #[test]
    fn clients_that_a_pooler_holds_should_not_give_up_earlier() {
        let mut seen = outage((100, 900), Some(150), &[("first_ack", 900)]);
        (seen.dominant, seen.path) = (Some("first_ack".to_owned()), "pooler:routed".to_owned());
        assert_eq!(advice(&seen, Some(&Clients::Unanswered), &timing()), None);
    }

    #[test]
    fn an_early_takeover_is_no_wait_for_the_lease() {
        let timing = Timing { other: [("takeover_after".to_owned(), "1.5".to_owned())].into(), ..timing() };
        let has_advice = |end: u64| {
            let mut seen = outage((100, end), Some(150), &[("lock_free", end - 100)]);
            (seen.dominant, seen.fault) = (Some("lock_free".to_owned()), "kill".to_owned());
            advice(&seen, None, &timing).is_some()
        };
        assert_eq!([1_800, 28_000].map(has_advice), [false, true]);
    }

    #[test]
    fn the_advice_depends_on_the_fault() {
        let free = |fault| words(fault, &["detected", "lock_free"], None);
        assert!(free("kill").contains("reduce ttl") && free("kill").contains("(now 30 s)"));
        assert!(free("stop").contains("CHECKPOINT"));
        assert!(free("switchover").contains("right before the switchover"));
        assert!(free("crash").contains("primary_start_timeout"));
        assert!(words("stop", &["proxy_up"], None).contains("2 successful checks"));
        assert_eq!(words("stop", &["fault"], None), "");
    }

    #[test]
    fn the_settings_of_health_checks_do_not_matter_where_haproxy_is_informed() {
        let mut timing = timing();
        timing.other.insert("route".to_owned(), "store".to_owned());
        let mut seen = outage((100, 900), Some(150), &[("proxy_up", 800)]);
        seen.dominant = Some("proxy_up".to_owned());
        assert_eq!(advice(&seen, None, &timing), None);
        seen.path = "proxy:other".to_owned();
        assert!(advice(&seen, None, &timing).is_some());
    }

    #[test]
    fn no_advice_is_based_on_an_assumed_setting() {
        let mut seen = outage((100, 900), Some(150), &[("proxy_up", 800)]);
        seen.dominant = Some("proxy_up".to_owned());
        let has_advice =
            |assumed: &str| advice(&seen, None, &Timing { assumed: vec![assumed.to_owned()], ..timing() }).is_some();
        assert_eq!(["rise", "inter", "ttl"].map(has_advice), [false, false, true]);
    }

    #[test]
    fn without_agents_the_advice_names_none_of_their_actions() {
        let words = |fault: &str, mark: &str| {
            let mut seen = outage((100, 900), Some(150), &[("detected", 200), (mark, 800)]);
            (seen.dominant, seen.fault) = (Some(mark.to_owned()), fault.to_owned());
            advice(&seen, None, &Timing { ttl_ms: 0, ..timing() }).map(|text| text.get(Lang::En).to_owned())
        };
        assert!(words("kill", "promoted").unwrap().contains("until somebody promotes it"));
        assert_eq!(words("crash", "first_ack"), None);
    }

    #[test]
    fn a_cause_that_was_not_observed_is_not_stated() {
        assert_eq!(words("kill", &["detected"], None), "", "the key was never free");
        assert_eq!(words("kill", &["lock_taken"], None), "", "the key was not seen free");
        assert_eq!(words("", &["lock_free"], None), "", "the fault is unknown");
        assert_eq!(words("kill", &["first_ack"], None), "", "the history does not show what the clients waited for");
    }

    #[test]
    fn there_is_no_advice_if_writes_stopped_long_before_the_fault() {
        let mut seen = outage((100, 5000), Some(4500), &[("lock_taken", 4900)]);
        seen.dominant = Some("lock_taken".to_owned());
        assert_eq!(advice(&seen, None, &timing()), None);
    }

    #[test]
    fn the_last_phase_is_explained_by_the_history() {
        let last = |clients| words("kill", &["first_ack"], Some(&clients));
        assert!(last(Clients::Paused).starts_with("the clients sent no write"));
        assert!(last(Clients::Unanswered).contains("did not answer"));
        let standby = last(Clients::WaitedForStandby("pg-slave".to_owned()));
        assert!(standby.starts_with("writes waited for the synchronous standby pg-slave until"), "{standby}");
        assert!(words("crash", &["detected", "first_ack"], None).contains("crash recovery"));
    }
}
