//! The causes of an outage's phases in words, with what would shorten them.

use std::cmp::Reverse;
use std::collections::BTreeMap;

use super::cause::{Cause, Evidence};
use super::clients::Clients;
use super::limits::NOTICED_MS;
use super::phases::phases;
use crate::texts::{exact_time, time};
use labrun_lab::localized;
use labrun_lab::model::{Lang, Text};
use labrun_topology::Timing;

/// Both agents raise a lower `ttl` to this.
pub(super) const LEAST_TTL_MS: u64 = 20_000;

/// The texts for the longest phase and for all others of a second or more, by their names. A phase without an observed
/// cause is missing, and so is one with the same cause as a longer one.
pub fn causes(evidence: &Evidence<'_>) -> BTreeMap<String, Text> {
    let mut phases = phases(evidence.outage);
    phases.retain(|phase| phase.took() >= NOTICED_MS || evidence.outage.dominant.as_ref() == Some(&phase.name));
    phases.sort_by_key(|phase| Reverse(phase.took()));
    let mut texts = BTreeMap::new();
    for phase in phases {
        let Some(cause) = evidence.cause(&phase) else { continue };
        let text = Text::each(|lang| words(&cause, evidence, lang));
        if texts.values().all(|other| *other != text) {
            texts.insert(phase.name, text);
        }
    }
    texts
}

pub(super) fn words(cause: &Cause, evidence: &Evidence<'_>, lang: Lang) -> String {
    let (timing, is_crash) = (evidence.timing, evidence.outage.fault == "crash");
    let setting = |ms| exact_time(ms, lang);
    let (inter, rise, fall) = (setting(timing.inter_ms), timing.rise, timing.fall);
    match cause {
        Cause::Lease => localized!(
            "ключ лидера исчез только в конце аренды (ttl {}); {}",
            "the leader key stayed until the lease expired (ttl {}); {}",
            setting(timing.ttl_ms),
            shorter_lease(timing, setting)
        ),
        Cause::Shutdown { node, ms } if *ms < NOTICED_MS => {
            localized!(
                "PostgreSQL на {node} останавливался {}",
                "PostgreSQL on {node} took {} to shut down",
                time(*ms, lang)
            )
        }
        Cause::Shutdown { node, ms } => localized!(
            "PostgreSQL на {node} останавливался {}; если в его журнале видна долгая контрольная точка, можно выполнять \
             CHECKPOINT заранее",
            "PostgreSQL on {node} took {} to shut down; if its log shows a long checkpoint, run CHECKPOINT beforehand",
            time(*ms, lang)
        ),
        Cause::KeyKept { node, ms } => localized!(
            "PostgreSQL на {node} уже не работал, но ключ лидера оставался за этим узлом ещё {}",
            "PostgreSQL on {node} had already stopped, but its agent held the leader key for another {}",
            time(*ms, lang)
        ),
        Cause::NotRunning { node, ms } if is_crash => localized!(
            "лидер не сменился, и PostgreSQL на {node} запустили снова только через {}; с primary_start_timeout: 0 вместо \
             перезапуска выбирается новый лидер",
            "the leader did not change, and PostgreSQL on {node} was started again only after {}; primary_start_timeout: 0 fails \
             over instead",
            time(*ms, lang)
        ),
        Cause::NotRunning { node, ms } => localized!(
            "лидер не сменился, а PostgreSQL на {node} не работал {}",
            "the leader did not change, and PostgreSQL on {node} was not running for {}",
            time(*ms, lang)
        ),
        Cause::Restart { node, ms } if is_crash => localized!(
            "PostgreSQL на {node} восстанавливался после аварии {}; если в его журнале видно долгое применение WAL, можно делать \
             контрольные точки чаще (checkpoint_timeout, max_wal_size)",
            "PostgreSQL on {node} took {} for crash recovery; if its log shows a long redo, make checkpoints more frequent \
             (checkpoint_timeout, max_wal_size)",
            time(*ms, lang)
        ),
        Cause::Restart { node, ms } => localized!(
            "PostgreSQL на {node} останавливался и запускался {}",
            "PostgreSQL on {node} took {} to shut down and start",
            time(*ms, lang)
        ),
        Cause::NoAgent => localized!(
            "без агента реплика ждёт, пока её повысят командой; агент сделал бы это сам",
            "without an agent, a standby waits until somebody promotes it; an agent would do this without a command"
        ),
        Cause::HealthChecks if rise == 1 => localized!(
            "HAProxy ждёт следующей проверки, а они идут с интервалом {inter} (inter); \
             перерыв можно сократить, уменьшив inter",
            "HAProxy waits for its next check, and checks are {inter} apart (inter); reduce inter"
        ),
        Cause::HealthChecks => localized!(
            "HAProxy ждёт {rise} успешных проверок подряд (rise) с интервалом {inter} (inter); \
             перерыв можно сократить, уменьшив inter или rise",
            "HAProxy waits for {rise} successful checks in a row (rise), {inter} apart (inter); reduce inter or rise"
        ),
        Cause::OldLeaderUp { node } => {
            let seen = localized!(
                "HAProxy ещё считал старого лидера {node} доступным и направлял соединения и к нему",
                "HAProxy still had the old leader {node} as up, and sent connections there too"
            );
            match timing.knows(&["fall", "inter"]) && !evidence.is_routed() {
                true => localized!(
                    "{seen}; перерыв можно сократить, уменьшив fall (сейчас {fall}) или inter ({inter})",
                    "{seen}; reduce fall (now {fall}) or inter ({inter})"
                ),
                false => seen,
            }
        }
        // labrun does not see which PgBouncer behind an entry point has answered.
        Cause::Clients(Clients::LoginRetry)
            if evidence.outage.mark("promoted").is_some() && evidence.outage.path.starts_with("entry:") =>
        {
            localized!(
                "PgBouncer отклонял клиентов (server_login_retry); если он свой на каждом узле, стоит проверить, как долго точка входа \
             ведёт к старому лидеру, а иначе можно уменьшить эту настройку",
                "PgBouncer rejected clients (server_login_retry); if each node has its own, check for how long the entry point \
             leads to the old leader, otherwise reduce this setting"
            )
        }
        Cause::Clients(clients) => of_clients(clients, timing),
    }
}

fn shorter_lease(timing: &Timing, setting: impl Fn(u64) -> String) -> String {
    let cycle_ms = timing.loop_wait_ms + 2 * timing.retry_timeout_ms;
    let (least, cycle) = (setting(LEAST_TTL_MS), setting(cycle_ms));
    if timing.ttl_ms <= LEAST_TTL_MS {
        localized!("меньше ttl быть не может", "ttl cannot be lower")
    } else if cycle_ms <= LEAST_TTL_MS {
        localized!("перерыв можно сократить, уменьшив ttl, но не ниже {least}", "reduce ttl, but not below {least}")
    } else {
        localized!(
            "перерыв можно сократить, уменьшив ttl вместе с loop_wait и retry_timeout: он должен быть не меньше {least} и не \
             меньше loop_wait + 2 × retry_timeout (сейчас {cycle})",
            "reduce ttl together with loop_wait and retry_timeout: it must be at least {least}, and at least loop_wait + 2 × \
             retry_timeout (now {cycle})"
        )
    }
}

fn of_clients(clients: &Clients, timing: &Timing) -> String {
    match clients {
        Clients::Unanswered => localized!(
            "клиент ждал ответа от сервера, который не отвечал; перерыв можно сократить, уменьшив время, \
             после которого он закрывает такое соединение (например, tcp_user_timeout)",
            "a client waited for a server that did not answer; reduce the time after which it closes such a connection \
             (for example tcp_user_timeout)"
        ),
        Clients::WaitedForStandby(node) => localized!(
            "запись ждала синхронную реплику {node}, пока лидер не исключил её из синхронных; \
             перерыв можно сократить, уменьшив loop_wait{}",
            "writes waited for the synchronous standby {node} until the leader removed it from the synchronous \
             standbys; reduce loop_wait{}",
            if timing.ttl_ms > LEAST_TTL_MS { localized!(" и ttl", " and ttl") } else { String::new() }
        ),
        Clients::LoginRetry => localized!(
            "после неудачного подключения к PostgreSQL PgBouncer отклонял клиентов до следующей попытки; \
             перерыв можно сократить, уменьшив в нём server_login_retry",
            "after a failed connection to PostgreSQL, PgBouncer rejected clients until its next attempt; reduce its \
             server_login_retry"
        ),
        Clients::Rejected { error, count, all } => localized!(
            "неудачных попыток: {all}, из них {count} с ошибкой «{error}»",
            "failed attempts: {all}, {count} of them with “{error}”"
        ),
    }
}

#[cfg(test)]
mod tests;
