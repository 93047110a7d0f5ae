//! The findings and gaps of a design, from what was observed in its cases.

use labrun_lab::model::LossFault;
use labrun_lab::results::StoppedWorkload;
use labrun_lab::{Text, text};

use super::{CLIENTS, Case, Outcome, Survival, client_needs, longest_session_outage};
use crate::Verdict;
use crate::assessment::{Assessment, Finding, Gap, Waiver};
use crate::outage::targets::{line_for_lost_writes, line_for_outage};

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
        found.push(lost_in_synchronous_mode());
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

pub fn lost_in_synchronous_mode() -> Text {
    text!("в синхронном режиме потеряны подтверждённые записи", "acknowledged writes were lost in synchronous mode")
}

fn first_ids(ids: &[u64]) -> Option<String> {
    if ids.is_empty() {
        return None;
    }
    let shown: Vec<String> = ids.iter().take(MOST_IDS).map(u64::to_string).collect();
    Some(shown.join(", ") + if ids.len() > MOST_IDS { ", …" } else { "" })
}

/// The claim is that writes, open sessions and reads go on after each loss, and that no acknowledged write is lost.
pub fn assess(survival: &Survival) -> Assessment {
    let mut assessment = Assessment::default();
    for case in &survival.cases {
        for violation in &case.violations {
            let seen = text!("{}: {violation}", case.title());
            assessment.add_finding(Finding { seen, repair: None, waiver: Waiver::Impossible });
        }
    }

    let findings = [
        stopped_writes(survival, false),
        stopped_writes(survival, true),
        slow_recovery(survival),
        hanging_sessions(survival),
        lost_writes(survival),
        stopped_reads(survival, false),
        stopped_reads(survival, true),
        left_without_writes(survival),
    ];
    for finding in findings.into_iter().flatten() {
        assessment.add_finding(finding);
    }

    let gaps = [
        without_isolation(survival),
        without_kills(survival),
        incomplete_losses(survival),
        untested_reads(survival),
        unread_at_end(survival),
        left_out(survival),
    ];
    for gap in gaps.into_iter().flatten() {
        assessment.add_gap(gap);
    }

    for need in client_needs(survival) {
        assessment.add_outside_claim(need);
    }
    assessment
}

/// Whether something that the lab asks for was not tested, whatever else was found.
pub fn has_gaps(survival: &Survival) -> bool {
    let lacks_isolation = survival.no_isolation.is_some() && survival.synchronous == Some(false);
    lacks_isolation || incomplete_losses(survival).is_some()
}

/// The fatal losses that the lab tolerates, or the others.
fn stopped_writes(survival: &Survival, are_tolerated: bool) -> Option<Finding> {
    let mut losses: Vec<&Case> = survival.losses.iter().filter(|loss| loss.outcome == Outcome::Fatal).collect();
    losses.retain(|loss| survival.tolerated.contains(&loss.group.name) == are_tolerated);
    let names = names_of(&losses)?;

    Some(Finding {
        seen: text!("потери, после которых запись остановилась: {names}", "losses that stopped writes: {names}"),
        repair: joined(losses.iter().flat_map(|loss| &loss.reasons)),
        waiver: list_waiver("tolerate", &survival.tolerated, &names, are_tolerated),
    })
}

fn slow_recovery(survival: &Survival) -> Option<Finding> {
    // A session that hangs is a finding of its own, which no limit accepts.
    let is_meant = |case: &Case| {
        is_too_slow(survival, case)
            && (!hangs(survival, case) || survival.targets.missed_outage(case.outage_ms).is_some())
    };
    let names = losses_with(survival, is_meant)?;
    let slowest = survival.cases.iter().filter(|case| is_meant(case)).max_by_key(|case| longest_outage_ms(case))?;

    Some(Finding {
        seen: text!("превышен `max_outage` после потери {names}", "losses that exceeded `max_outage`: {names}"),
        repair: joined(&slowest.missed),
        waiver: Waiver::Possible(line_for_outage(longest_outage_ms(slowest)?)),
    })
}

fn hanging_sessions(survival: &Survival) -> Option<Finding> {
    let names = losses_with(survival, |case| hangs(survival, case))?;
    let first = survival.cases.iter().find(|case| hangs(survival, case))?;

    let waiver = match survival.client_timeout_ms {
        None => Waiver::Possible("client_timeout: 5s".to_owned()),
        Some(_) => Waiver::Impossible,
    };
    Some(Finding {
        seen: text!(
            "потери, после которых открытый сеанс больше не писал: {names}",
            "losses after which an open session never wrote again: {names}"
        ),
        repair: first.missed.last().cloned(),
        waiver,
    })
}

fn lost_writes(survival: &Survival) -> Option<Finding> {
    let worst = survival.cases.iter().max_by_key(|case| case.lost_count)?;
    let lost = worst.lost_count.filter(|lost| *lost > 0)?;
    let seen = text!(
        "потеряно подтверждённых записей: {lost} из {}, в случае «{}»",
        "acknowledged writes were lost: {lost} of {}, in the case of {}",
        worst.acked,
        worst.title()
    );
    if survival.synchronous == Some(true) {
        return Some(Finding { seen, repair: None, waiver: Waiver::Impossible });
    }

    let waiver = match survival.targets.max_lost_writes {
        Some(limit) if lost <= limit => Waiver::Given(format!("max_lost_writes: {limit}")),
        _ => Waiver::Possible(line_for_lost_writes(lost)),
    };
    let repair = text!("задайте `synchronous_mode: true`", "set `synchronous_mode: true`");
    Some(Finding { seen, repair: Some(repair), waiver })
}

/// The losses that stopped only reads, and that the lab tolerates, or the others.
fn stopped_reads(survival: &Survival, are_tolerated: bool) -> Option<Finding> {
    let is_meant = |case: &Case| {
        case.outcome != Outcome::Fatal
            && has_reads(case, Outcome::Fatal)
            && survival.tolerates_for_reads(&case.group) == are_tolerated
    };
    let names = losses_with(survival, is_meant)?;
    let first = survival.cases.iter().find(|case| is_meant(case))?;

    let waiver = if survival.tolerates(&first.group) {
        list_waiver("tolerate", &survival.tolerated, &names, true)
    } else {
        list_waiver("tolerate_reads", &survival.tolerated_for_reads, &names, are_tolerated)
    };
    Some(Finding {
        seen: text!("потери, после которых чтение остановилось: {names}", "losses that stopped reads: {names}"),
        repair: joined(&first.reasons),
        waiver,
    })
}

fn left_without_writes(survival: &Survival) -> Option<Finding> {
    let why = survival.left_without_writes.as_ref()?;
    let seen = text!(
        "после проверки кластер не принимал записи, и вернуть их labrun не удалось: {why}",
        "the cluster accepted no writes when the check ended, and labrun could not restore them: {why}"
    );
    Some(Finding { seen, repair: None, waiver: Waiver::Impossible })
}

/// A killed leader has usually sent all its WAL, and its connections are closed at once. So kills reveal neither lost writes, nor
/// a second writer, nor sessions that hang.
fn without_isolation(survival: &Survival) -> Option<Gap> {
    if let Some(why) = &survival.no_isolation
        && survival.targets.max_lost_writes.is_some()
        && survival.synchronous == Some(false)
    {
        let untested = text!(
            "без `synchronous_mode` после `kill` нельзя судить о `max_lost_writes`, а отрезать лидера не удалось: {why}",
            "without `synchronous_mode`, a kill proves nothing about `max_lost_writes`, and the leader could not be \
             isolated: {why}"
        );
        return Some(Gap { untested, waiver: Waiver::Impossible });
    }

    let line = "faults: [kill]".to_owned();
    let has_isolation = survival.cases.iter().any(|case| case.fault == LossFault::Isolate);
    let waiver = match &survival.chosen_faults {
        Some(chosen) if chosen.contains(&LossFault::Isolate) => return None,
        Some(_) => Waiver::Given(line),
        None if has_isolation => return None,
        None => Waiver::Possible(line),
    };
    if has_isolation {
        let untested = text!("от сети отрезали только лидеров", "only leaders were isolated");
        return Some(Gap { untested, waiver });
    }

    let untested = text!(
        "узлы не отрезали от сети, а только так видны потерянные записи, два пишущих узла и зависшие сеансы",
        "no node was isolated, and only that reveals lost writes, two writers and sessions that hang"
    );
    let untested = match &survival.no_isolation {
        Some(why) => text!("{untested}: {why}"),
        None => untested,
    };
    Some(Gap { untested, waiver })
}

fn without_kills(survival: &Survival) -> Option<Gap> {
    if survival.chosen_faults.as_ref()?.contains(&LossFault::Kill) {
        return None;
    }
    let untested = text!("процессы узлов не завершали", "no node was killed");
    Some(Gap { untested, waiver: Waiver::Given("faults: [isolate]".to_owned()) })
}

fn incomplete_losses(survival: &Survival) -> Option<Gap> {
    let names = losses_with(survival, |case| !case.is_complete())?;
    let untested = text!(
        "потери, которые не удалось проверить до конца: {names}",
        "losses that could not be tested completely: {names}"
    );
    Some(Gap { untested, waiver: Waiver::Impossible })
}

fn untested_reads(survival: &Survival) -> Option<Gap> {
    let names =
        losses_with(survival, |case| has_reads(case, Outcome::Untested) && !survival.tolerates_for_reads(&case.group))?;
    Some(Gap {
        untested: text!(
            "чтение не работало ещё до потери {names}",
            "reads did not work even before the loss of {names}"
        ),
        waiver: list_waiver("tolerate_reads", &survival.tolerated_for_reads, &names, false),
    })
}

fn unread_at_end(survival: &Survival) -> Option<Gap> {
    let why = survival.unread_at_end.as_ref()?;
    let untested = text!(
        "после последнего случая строки не удалось сравнить ещё раз: {why}",
        "the rows could not be compared again after the last case: {why}"
    );
    Some(Gap { untested, waiver: Waiver::Impossible })
}

fn left_out(survival: &Survival) -> Option<Gap> {
    if survival.left_out.is_empty() {
        return None;
    }
    let tested = names_of(&survival.losses.iter().collect::<Vec<_>>())?;
    Some(Gap {
        untested: text!("потеря {}", "the loss of {}", survival.left_out.join(", ")),
        waiver: Waiver::Given(format!("only: [{tested}]")),
    })
}

/// The line of an option that lists hosts and zones: as the lab has it, or with `names` added.
fn list_waiver(option: &str, listed: &[String], names: &str, is_given: bool) -> Waiver {
    if is_given {
        return Waiver::Given(format!("{option}: [{}]", listed.join(", ")));
    }
    let mut all: Vec<&str> = listed.iter().map(String::as_str).collect();
    all.push(names);
    Waiver::Possible(format!("{option}: [{}]", all.join(", ")))
}

fn names_of(losses: &[&Case]) -> Option<String> {
    if losses.is_empty() {
        return None;
    }
    let names: Vec<&str> = losses.iter().map(|loss| loss.group.name.as_str()).collect();
    Some(names.join(", "))
}

/// Each of the texts once.
fn joined<'t>(texts: impl IntoIterator<Item = &'t Text>) -> Option<Text> {
    let different: indexmap::IndexSet<&Text> = texts.into_iter().collect();
    if different.is_empty() {
        return None;
    }
    let different: Vec<Text> = different.into_iter().cloned().collect();
    Some(Text::join(&different, "; "))
}

fn has_reads(case: &Case, outcome: Outcome) -> bool {
    case.reads.is_some_and(|reads| reads.outcome == outcome)
}

fn longest_outage_ms(case: &Case) -> Option<u64> {
    case.outage_ms.max(case.session_outage_ms())
}

/// Whether new clients wrote again, but an open session did not.
fn hangs(survival: &Survival, case: &Case) -> bool {
    case.outcome == Outcome::Survived
        && !survival.tolerates(&case.group)
        && case.session.as_ref().is_some_and(|session| !session.resumed)
}

/// The names of the groups that have such a case.
pub(super) fn losses_with(survival: &Survival, is_meant: impl Fn(&Case) -> bool) -> Option<String> {
    let losses: Vec<&Case> =
        survival.losses.iter().filter(|loss| survival.cases_of(&loss.group).any(&is_meant)).collect();
    names_of(&losses)
}

/// A loss that may stop writes altogether has no limit for its outage.
pub(super) fn is_too_slow(survival: &Survival, case: &Case) -> bool {
    case.outcome == Outcome::Survived
        && !survival.tolerates(&case.group)
        && survival.targets.missed_outage(longest_outage_ms(case)).is_some()
}

/// The verdict of one case, if its workload has this result.
pub fn verdict_with(survival: &Survival, case: &Case, history: &StoppedWorkload, is_synchronous: bool) -> Verdict {
    let clients = history.paths().get(CLIENTS).copied();
    let has_stopped = clients.is_some_and(|path| path.acked_after_fault == 0);
    let case = Case {
        outcome: if has_stopped { Outcome::Fatal } else { case.outcome },
        outage_ms: clients.and_then(|path| path.gap_ms),
        session: longest_session_outage(history),
        lost_count: history.lost_count(),
        violations: violations(history, is_synchronous),
        ..case.clone()
    };

    // What the step as a whole has left out, or left behind, does not depend on this history.
    let groups: Vec<_> = survival.losses.iter().map(|loss| loss.group.clone()).collect();
    let mut alone = Survival {
        chosen_faults: Some(vec![case.fault]),
        cases: vec![case],
        synchronous: Some(is_synchronous),
        no_isolation: None,
        left_without_writes: None,
        unread_at_end: None,
        ..survival.clone()
    };
    alone.summarize(&groups);
    assess(&alone).verdict()
}
