//! The causes of an outage in a drill's report, and how much a change would save.

use crate::outage::limits::{NOTICED_MS, has_lease_expired};
use crate::outage::phases;
use crate::run::Outage;
use crate::texts::{exact_seconds, explained, time, with_local_times};
use labrun_lab::model::{Lang, Text};
use labrun_lab::text;
use labrun_topology::Timing;

/// The lowest `ttl` that Patroni accepts.
const LEAST_TTL_MS: u64 = 20_000;

/// Sentences about the long phases of an outage, in their order. `direct` is the outage of the same workload without an entry
/// point.
pub fn explanations(outage: &Outage, direct: Option<&Outage>, timing: &Timing) -> Vec<Text> {
    let Some(fault_at) = outage.fault_at_ms.filter(|_| outage.closed && !outage.cut_short) else { return Vec::new() };
    // If most of the outage was before the fault, it has another cause.
    if fault_at.saturating_sub(outage.gap.0) > outage.gap_ms / 2 {
        return Vec::new();
    }
    let key_changed = outage.mark("lock_free").or(outage.mark("lock_taken"));
    let expired = key_changed.filter(|at| *at >= outage.gap.0 + NOTICED_MS && has_lease_expired(outage, timing));
    let waited_ms = |at: u64| (at - outage.gap.0).min(outage.gap_ms);
    let lease = expired.map(|at| of_lease(outage.gap.0.saturating_sub(fault_at), waited_ms(at), timing));
    let long = phases(outage).into_iter().filter(|phase| phase.took() >= NOTICED_MS && Some(phase.to) > expired);
    let causes = long.filter_map(|phase| outage.cause(&phase.name).map(capital));
    lease.into_iter().chain(causes).chain(of_entry(outage, direct)).collect()
}

fn capital(text: &Text) -> Text {
    let sentence = explained(Text::Same(String::new()), text);
    Text::each(|lang| format!("{}.", sentence.get(lang).trim_start_matches(['.', ' '])))
}

/// Writes continued for `served_ms` after the fault, and then waited `waited_ms` for the end of the lease.
fn of_lease(served_ms: u64, waited_ms: u64, timing: &Timing) -> Text {
    let Timing { ttl_ms, loop_wait_ms, retry_timeout_ms, .. } = *timing;
    let ttl = exact_seconds(ttl_ms);
    let local = |text: Text| Text::each(|lang| with_local_times(text.get(lang), lang));
    if ttl_ms <= LEAST_TTL_MS {
        let text = text!(
            "Кластер ждал конца аренды лидера (ttl {ttl}). Patroni не принимает ttl меньше 20 s.",
            "The cluster waited for the leader's lease to expire (ttl {ttl}). Patroni accepts no ttl below 20 s."
        );
        return local(text);
    }
    // A leader that is cut off serves until it demotes itself, and other settings would move that moment, too.
    if served_ms > 2 * NOTICED_MS {
        let (ru, en) = (time(served_ms, Lang::Ru), time(served_ms, Lang::En));
        return local(text!(
            "После сбоя запись шла ещё {ru}, а затем кластер ждал конца аренды лидера (ttl {ttl}). Выигрыш от \
                 меньшего ttl по этим данным оценить нельзя.",
            "Writes continued for {en} after the fault, and then the cluster waited for the leader's lease to expire \
                 (ttl {ttl}). These observations do not show the effect of a lower ttl."
        ));
    }
    // Patroni requires loop_wait + 2 × retry_timeout ≤ ttl.
    let cycle_ms = loop_wait_ms.min(LEAST_TTL_MS / 2);
    let retry_s = retry_timeout_ms.min((LEAST_TTL_MS - cycle_ms) / 2) / 1000;
    // On average, half a cycle of the lease has passed at the time of a fault.
    let saves_ms = (ttl_ms - LEAST_TTL_MS).saturating_sub((loop_wait_ms - cycle_ms) / 2).min(waited_ms);
    let settings = format!("ttl: 20, loop_wait: {}, retry_timeout: {retry_s}", cycle_ms / 1000);
    let about = exact_seconds(saves_ms / 1000 * 1000);
    let text = text!(
        "Кластер ждал конца аренды лидера (ttl {ttl}). Настройки {settings} сократили бы простой примерно на {about}, \
             но лидер терял бы роль уже при более коротких сбоях сети или хранилища.",
        "The cluster waited for the leader's lease to expire (ttl {ttl}). The settings {settings} would save about \
             {about}, but shorter failures of the network or the store would then cost the leader its role."
    );
    local(text)
}

/// How much later than direct connections the clients of an entry point could write. This does not show which of the
/// programs behind that address delayed them.
fn of_entry(outage: &Outage, direct: Option<&Outage>) -> Option<Text> {
    let direct = direct.filter(|direct| direct.closed && !direct.cut_short && direct.gap.1 > outage.gap.0)?;
    let later_ms = outage.gap.1.checked_sub(direct.gap.1).filter(|ms| *ms >= NOTICED_MS)?;
    let (ru, en) = (time(later_ms, Lang::Ru), time(later_ms, Lang::En));
    Some(text!(
        "Напрямую запись возобновилась на {ru} раньше: это время добавила точка входа.",
        "Direct connections could write {en} earlier, so the entry point added this time."
    ))
}
