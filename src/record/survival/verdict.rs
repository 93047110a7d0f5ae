//! Decides whether a design has passed, from what was observed in its cases.

use labrun_lab::results::StoppedWorkload;
use labrun_lab::{Text, text};

use super::{CLIENTS, Case, Outcome, Survival, longest_session_outage};
use crate::Verdict;

/// The ids that a message names.
const MOST_IDS: usize = 5;

/// What no design may show, from the result of a stopped workload.
pub fn violations(history: &StoppedWorkload, is_synchronous: bool) -> Vec<Text> {
    let Some(writes) = history.writes() else { return Vec::new() };
    let mut found = Vec::new();
    if history.has_two_writers() {
        found
            .push(text!("записи одновременно подтверждали два узла", "two nodes acknowledged writes at the same time"));
    }
    if is_synchronous && writes.lost.iter().any(|ids| !ids.is_empty()) {
        found.push(text!(
            "в синхронном режиме потеряны подтверждённые записи",
            "acknowledged writes were lost in synchronous mode"
        ));
    }
    if let Some(ids) = writes.unexpected.as_deref().and_then(first_ids) {
        found.push(text!(
            "сохранены записи, которые были отклонены или не отправлялись: {ids}",
            "writes are stored that were rejected or never sent: {ids}"
        ));
    }
    if let Some(ids) = writes.duplicated.as_deref().and_then(first_ids) {
        found.push(text!("записи сохранены дважды: {ids}", "writes are stored twice: {ids}"));
    }
    found
}

fn first_ids(ids: &[u64]) -> Option<String> {
    if ids.is_empty() {
        return None;
    }
    let shown: Vec<String> = ids.iter().take(MOST_IDS).map(u64::to_string).collect();
    Some(shown.join(", ") + if ids.len() > MOST_IDS { ", …" } else { "" })
}

/// Why the step fails. What was seen to fail counts even if other cases could not be tested.
pub fn failure(survival: &Survival) -> Option<Text> {
    let mut failures = Vec::new();
    for case in &survival.cases {
        failures.extend(case.violations.iter().map(|violation| text!("{}: {violation}", case.title())));
    }

    let fatal =
        Vec::from_iter(survival.fatal.iter().filter(|name| !survival.tolerated.contains(name)).cloned()).join(", ");
    if !fatal.is_empty() {
        failures
            .push(text!("потери, после которых запись остановилась: {fatal}", "losses that stopped writes: {fatal}"));
    }
    if let Some(names) = losses_with(survival, |case| is_too_slow(survival, case)) {
        failures
            .push(text!("превышен `max_outage` после потери {names}", "losses that exceeded `max_outage`: {names}"));
    }
    if let Some(names) = losses_with(survival, |case| survival.targets.missed_writes(case.lost_count).is_some()) {
        failures.push(text!(
            "превышен `max_lost_writes` после потери {names}",
            "losses that exceeded `max_lost_writes`: {names}"
        ));
    }
    (!failures.is_empty()).then(|| Text::join(&failures, "; "))
}

/// Why the step cannot pass, even if nothing has failed.
pub fn doubt(survival: &Survival) -> Option<Text> {
    if let Some(why) = &survival.no_isolation
        && survival.synchronous == Some(false)
    {
        return Some(text!(
            "без `synchronous_mode` после `kill` нельзя судить о `max_lost_writes`, а отрезать лидера не удалось: {why}",
            "without `synchronous_mode`, a kill proves nothing about `max_lost_writes`, and the leader could not be \
             isolated: {why}"
        ));
    }

    let names = losses_with(survival, |case| !case.is_complete())?;
    Some(text!(
        "потери, которые не удалось проверить до конца: {names}",
        "losses that could not be tested completely: {names}"
    ))
}

/// The names of the groups that have such a case.
pub(super) fn losses_with(survival: &Survival, is_meant: impl Fn(&Case) -> bool) -> Option<String> {
    let losses = survival.losses.iter().filter(|loss| survival.cases_of(&loss.group).any(&is_meant));
    let names = Vec::from_iter(losses.map(|loss| loss.group.name.as_str()));
    (!names.is_empty()).then(|| names.join(", "))
}

/// A loss that may stop writes altogether has no limit for its outage.
pub(super) fn is_too_slow(survival: &Survival, case: &Case) -> bool {
    case.outcome == Outcome::Survived
        && !survival.tolerates(&case.group)
        && survival.targets.missed_outage(case.outage_ms.max(case.session_outage_ms())).is_some()
}

/// The verdict of one case, if its workload has this result.
pub fn verdict_with(survival: &Survival, case: &Case, history: &StoppedWorkload, is_synchronous: bool) -> Verdict {
    let clients = history.paths().get(CLIENTS).copied();
    let case = Case {
        outage_ms: clients.and_then(|path| path.gap_ms),
        session: longest_session_outage(history),
        lost_count: history.lost_count(),
        ..case.clone()
    };
    let has_stopped = case.outcome == Outcome::Fatal || clients.is_some_and(|path| path.acked_after_fault == 0);

    let has_failed = !violations(history, is_synchronous).is_empty()
        || (has_stopped && !survival.tolerates(&case.group))
        || is_too_slow(survival, &case)
        || survival.targets.missed_writes(case.lost_count).is_some();
    match (has_failed, case.is_complete()) {
        (true, _) => Verdict::Fail,
        (false, true) => Verdict::Pass,
        (false, false) => Verdict::Inconclusive,
    }
}
