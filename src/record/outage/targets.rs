//! Says why a fault has missed a target, and which settings would meet it.

use std::cmp::Reverse;

use super::advice::{self, LEAST_TTL_MS};
use super::cause::{Cause, Evidence};
use super::limits::NOTICED_MS;
use super::words::phase_word;
use super::{Clients, Phase};
use crate::texts;
use labrun_lab::design::Design;
use labrun_lab::{Text, text};

/// About what is left of a phase after its remedy, together with the differences between two runs.
const REST_MS: u64 = 5_000;

fn time(ms: u64) -> Text {
    Text::each(|lang| texts::time(ms, lang))
}

/// The sentence for too many lost writes.
pub fn lost_too_much(lost: u64, limit: u64, design: Option<&Design>) -> Text {
    let finding = text!(
        "потеряно подтверждённых записей: {lost}, а `max_lost_writes` допускает {limit}",
        "acknowledged writes lost: {lost}, and `max_lost_writes` allows {limit}"
    );
    match design {
        Some(design) if !design.settings.sync_mode.is_on() => {
            text!("{finding}; задайте `synchronous_mode: true`", "{finding}; set `synchronous_mode: true`")
        }
        _ => finding,
    }
}

/// The line of a lab that allows this loss. It leaves room, because each run loses a different number of writes.
pub fn line_for_lost_writes(lost: u64) -> String {
    let step = if lost < 50 { 10 } else { 100 };
    format!("max_lost_writes: {}", (lost + lost / 2).next_multiple_of(step))
}

/// The line of a lab that allows this outage, with room for the differences between two runs.
pub fn line_for_outage(outage_ms: u64) -> String {
    format!("max_outage: {}s", (outage_ms + REST_MS).next_multiple_of(REST_MS) / 1000)
}

/// The sentence for too long an outage.
pub fn took_too_long(outage_ms: u64, limit_ms: u64) -> Text {
    text!(
        "перерыв длился {}, а `max_outage` допускает {}",
        "the outage took {}, and `max_outage` allows {}",
        time_beside_limit(outage_ms, limit_ms),
        time(limit_ms)
    )
}

/// The longest phase with its remedy, and as many further ones as must become shorter to meet the limit.
pub fn longest_phases(evidence: &Evidence<'_>, limit_ms: u64, design: &Design) -> Vec<Text> {
    let mut phases = phases_with_causes(evidence);
    // PgBouncer's wait begins at its first failed connection, so shorter phases before it would gain nothing.
    phases.sort_by_key(|(phase, cause)| (!is_login_retry(cause.as_ref()), Reverse(phase.took())));

    let mut lines = Vec::new();
    let mut ranked = 0;
    let mut left_ms = evidence.outage.gap_ms;
    for (phase, cause) in phases {
        let is_needed = phase.took() >= NOTICED_MS && left_ms + REST_MS > limit_ms;
        if !lines.is_empty() && !is_needed {
            break;
        }
        left_ms = left_ms.saturating_sub(phase.took());

        let rank = if is_login_retry(cause.as_ref()) {
            text!("последняя фаза", "the last phase")
        } else if ranked == 0 {
            ranked += 1;
            text!("самая долгая фаза", "the longest phase")
        } else {
            text!("следующая по длине", "the next longest")
        };
        let name = Text::each(|lang| phase_word(&phase.name, lang).to_owned());
        let remedy = remedy(&phase, cause, evidence, limit_ms, design);
        lines.push(text!("{rank} — {name}, {}: {remedy}", "{rank} was {name}, {}: {remedy}", time(phase.took())));
    }
    lines
}

fn is_login_retry(cause: Option<&Cause>) -> bool {
    cause == Some(&Cause::Clients(Clients::LoginRetry))
}

/// The wait for the end of a lease is one phase here, even if an event such as the old leader's stop divides it.
fn phases_with_causes(evidence: &Evidence<'_>) -> Vec<(Phase, Option<Cause>)> {
    let mut all: Vec<(Phase, Option<Cause>)> = Vec::new();
    for phase in evidence.outage.phases.iter().filter(|phase| phase.name != "fault") {
        match (all.last_mut(), evidence.cause(phase)) {
            (Some((last, Some(Cause::Lease))), Some(Cause::Lease)) => {
                *last = Phase { from: last.from, ..phase.clone() }
            }
            (_, cause) => all.push((phase.clone(), cause)),
        }
    }
    all
}

fn remedy(phase: &Phase, cause: Option<Cause>, evidence: &Evidence<'_>, limit_ms: u64, design: &Design) -> Text {
    let Evidence { outage, timing, .. } = evidence;
    let with_least_ttl_ms = outage.gap_ms.saturating_sub(timing.ttl_ms.saturating_sub(LEAST_TTL_MS));
    let is_after_promotion = outage.mark("promoted").is_some_and(|at| at <= phase.from);
    // Only the first HAProxy is sampled. Its checks explain a wait that was not seen to end only if they can take that long.
    let can_be_checks = matches!(cause, Some(Cause::HealthChecks | Cause::OldLeaderUp { .. }))
        || phase.took() <= u64::from(timing.rise + timing.fall) * timing.inter_ms + NOTICED_MS;
    let waits_for_checks = outage.path != "direct" && design.routes.has_unrouted_haproxy() && can_be_checks;

    match cause {
        Some(Cause::Lease) if with_least_ttl_ms + REST_MS > limit_ms => early_takeover(design),
        Some(Cause::Clients(Clients::WaitedForStandby(node))) => replace_standby(&node, design),
        None
        | Some(
            Cause::HealthChecks
            | Cause::OldLeaderUp { .. }
            | Cause::Clients(Clients::Rejected { .. } | Clients::Unanswered),
        ) if is_after_promotion && waits_for_checks => text!(
            "новый лидер уже работал, но HAProxy узнаёт о нём только из своих проверок; добавьте `route: store` в его `settings`",
            "the new leader was already running, but HAProxy learns of it only from its health checks; add `route: store` to its `settings`"
        ),
        Some(cause) => Text::each(|lang| advice::words(&cause, evidence, lang)),
        None => text!("её причина не наблюдалась", "its cause was not observed"),
    }
}

fn early_takeover(design: &Design) -> Text {
    let settings = match design.settings.sync_mode.is_on() {
        true => Text::from("`takeover_after: 2`"),
        false => text!(
            "`takeover_after: 2` и `takeover_asynchronous: true`",
            "`takeover_after: 2` and `takeover_asynchronous: true`"
        ),
    };
    text!(
        "ключ исчез только в конце аренды, а `ttl` не бывает меньше 20 с; задайте {settings} (нужен labrun-agent)",
        "the key stayed until the lease expired, and `ttl` cannot be below 20 s; set {settings} (this needs labrun-agent)"
    )
}

fn replace_standby(node: &str, design: &Design) -> Text {
    let standbys = design.members.iter().filter(|member| member.tags.may_confirm()).count().saturating_sub(1);
    let has_spare = standbys > design.settings.sync_node_count;
    let remedy = match (has_spare, design.settings.sync_mode.is_quorum()) {
        (true, false) => text!("задайте `synchronous_mode: quorum`", "set `synchronous_mode: quorum`"),
        (false, false) => text!(
            "добавьте реплику в другом месте и задайте `synchronous_mode: quorum`",
            "add a standby elsewhere, and set `synchronous_mode: quorum`"
        ),
        (_, true) => text!("добавьте реплику в другом месте", "add a standby elsewhere"),
    };
    text!(
        "записи ждали синхронную реплику {node}; {remedy}",
        "commits waited for the synchronous standby {node}; {remedy}"
    )
}

/// A time beside its limit. Rounding must not make one that exceeds the limit look the same.
pub fn time_beside_limit(ms: u64, limit_ms: u64) -> Text {
    if ms > limit_ms && time(ms) == time(limit_ms) { text!("{ms} мс", "{ms} ms") } else { time(ms) }
}
