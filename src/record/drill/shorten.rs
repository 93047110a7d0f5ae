//! Which setting would shorten the longest phase of an outage, and by about how much.

use crate::outage::limits::{can_be_early_takeover, releases_the_key};
use crate::outage::{dominant, phases};
use crate::run::Outage;
use crate::texts::{both, each, exact_seconds, explained, time, with_local_times};
use labrun_lab::model::{Lang, Text};
use labrun_topology::Timing;

/// The lowest `ttl` that Patroni accepts.
const LEAST_TTL_MS: u64 = 20_000;
/// A shorter time is not worth a change of settings.
const NOTICED_MS: u64 = 1_000;

/// A way to shorten an outage.
#[derive(Debug, Clone, PartialEq)]
pub struct Remedy {
    /// The cause, and what to change.
    pub text: Text,
    /// About how much it would save, in ms, if the observations show that.
    pub saves_ms: Option<u64>,
}

/// How to shorten the longest phase of an outage. `direct` is the outage of the same workload without an entry point. `None`
/// if the observations do not show why the phase was long.
pub fn remedy(outage: &Outage, direct: Option<&Outage>, timing: &Timing) -> Option<Remedy> {
    let fault_at = outage.fault_at_ms.filter(|_| outage.closed && !outage.cut_short)?;
    let phases = phases(outage);
    let longest = dominant(&phases).filter(|phase| phase.took() >= NOTICED_MS)?;
    // If most of the outage was before the fault, it has another cause.
    if fault_at.saturating_sub(outage.gap.0) > outage.gap_ms / 2 {
        return None;
    }
    let (free, taken) = (mark(outage, "lock_free"), mark(outage, "lock_taken"));
    let stored = || outage.advice.clone().map(|text| Remedy { text: capital(&text), saves_ms: None });
    match longest.name.as_str() {
        "lock_taken" if free.is_some() => stored(),
        // Through the REST API, the short time without a leader key is easily missed.
        "detected" | "lock_free" | "lock_taken" if !releases_the_key(&outage.fault) => {
            of_lease(free.or(taken)?.saturating_sub(fault_at), timing)
        }
        "lock_taken" => None,
        "proxy_up" | "first_ack" => match of_entry(outage, direct, longest.took()) {
            Some(remedy) => Some(remedy),
            None if outage.fault == "crash" && taken.is_none() => Some(of_restart()),
            None => stored(),
        },
        _ => stored(),
    }
}

fn mark(outage: &Outage, name: &str) -> Option<u64> {
    outage.marks.iter().find(|(mark, _)| mark == name).map(|(_, at)| *at)
}

fn capital(text: &Text) -> Text {
    let sentence = explained(Text::Same(String::new()), text);
    each(|lang| format!("{}.", sentence.get(lang).trim_start_matches(['.', ' '])))
}

/// The old leader's key stayed for `waited_ms` after the fault.
fn of_lease(waited_ms: u64, timing: &Timing) -> Option<Remedy> {
    let Timing { ttl_ms, loop_wait_ms, retry_timeout_ms, .. } = *timing;
    // The lease was renewed at most one cycle before the fault; a session of ZooKeeper, at most a third of ttl before it.
    let earliest = ttl_ms.saturating_sub(loop_wait_ms.max(ttl_ms / 3) + 2 * NOTICED_MS);
    let has_expired =
        (earliest..=ttl_ms + 3 * NOTICED_MS).contains(&waited_ms) && !can_be_early_takeover(waited_ms, timing);
    if !has_expired || !timing.knows(&["ttl", "loop_wait", "retry_timeout"]) {
        return None;
    }
    let ttl = exact_seconds(ttl_ms);
    let local = |text: Text| each(|lang| with_local_times(text.get(lang), lang));
    if ttl_ms <= LEAST_TTL_MS {
        let text = both(
            format!("Кластер ждал конца аренды лидера (ttl {ttl}). Patroni не принимает ttl меньше 20 s."),
            format!(
                "The cluster waited for the leader's lease to expire (ttl {ttl}). Patroni accepts no ttl below 20 s."
            ),
        );
        return Some(Remedy { text: local(text), saves_ms: None });
    }
    // Patroni requires loop_wait + 2 × retry_timeout ≤ ttl.
    let cycle_ms = loop_wait_ms.min(LEAST_TTL_MS / 2);
    let retry_s = retry_timeout_ms.min((LEAST_TTL_MS - cycle_ms) / 2) / 1000;
    // On average, half a cycle of the lease has passed at the time of a fault.
    let saves_ms = (ttl_ms - LEAST_TTL_MS).saturating_sub((loop_wait_ms - cycle_ms) / 2).min(waited_ms);
    let settings = format!("ttl: 20, loop_wait: {}, retry_timeout: {retry_s}", cycle_ms / 1000);
    let about = exact_seconds((saves_ms + 500) / 1000 * 1000);
    let text = both(
        format!(
            "Кластер ждал конца аренды лидера (ttl {ttl}). Настройки {settings} сократили бы простой примерно на {about}, \
             но лидер терял бы роль уже при более коротких сбоях сети или хранилища."
        ),
        format!(
            "The cluster waited for the leader's lease to expire (ttl {ttl}). The settings {settings} would save about \
             {about}, but shorter failures of the network or the store would then cost the leader its role."
        ),
    );
    Some(Remedy { text: local(text), saves_ms: Some(saves_ms) })
}

/// The entry point is the cause only if clients without it could write earlier, for most of the phase.
fn of_entry(outage: &Outage, direct: Option<&Outage>, phase_ms: u64) -> Option<Remedy> {
    let direct = direct.filter(|direct| direct.closed && !direct.cut_short && direct.gap.1 > outage.gap.0)?;
    let saves_ms = outage.gap.1.saturating_sub(direct.gap.1).min(phase_ms);
    if saves_ms < NOTICED_MS.max(phase_ms / 2) {
        return None;
    }
    let (ru, en) = (time(saves_ms, Lang::Ru), time(saves_ms, Lang::En));
    let text = both(
        format!(
            "Напрямую запись возобновилась раньше, поэтому более быстрая точка входа сократила бы простой на время до {ru}. \
             В HAProxy это настройки inter, fastinter, rise, fall и on-marked-down shutdown-sessions, у имени в DNS — TTL."
        ),
        format!(
            "Direct connections could write earlier, so a faster entry point would save up to {en}. In HAProxy, the \
             settings are inter, fastinter, rise, fall and on-marked-down shutdown-sessions; for a DNS name, its TTL."
        ),
    );
    Some(Remedy { text, saves_ms: Some(saves_ms) })
}

fn of_restart() -> Remedy {
    let text = both(
        "Лидер не сменился: PostgreSQL перезапущен на том же узле. С меньшим loop_wait сбой замечается раньше, а с \
         primary_start_timeout: 0 вместо перезапуска выбирается новый лидер. Выигрыш по этим данным оценить нельзя.",
        "The leader did not change: PostgreSQL was restarted on the same node. With a lower loop_wait the crash is noticed \
         earlier, and primary_start_timeout: 0 fails over instead. These observations do not show how much that would save.",
    );
    Remedy { text, saves_ms: None }
}
