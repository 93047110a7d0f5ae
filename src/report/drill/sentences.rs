//! The sentences of a drill's report. Each states only what was observed.

use super::faults::{Rehearsal, severity};
use crate::format::{millis, number};
use crate::words::Words;
use labrun_lab::model::Lang;
use labrun_lab::{locale, localized, text};
use labrun_record::Verdict;
use labrun_record::drill::{ClusterFacts, ReplicationMode, explanations};
use labrun_record::run::Outage;
use labrun_topology::Timing;

/// The cluster in one line.
pub fn about(cluster: &ClusterFacts, lang: Lang) -> String {
    locale::within(lang, || {
        let mode = match cluster.mode {
            ReplicationMode::Asynchronous => localized!("асинхронная", "asynchronous"),
            ReplicationMode::Synchronous => localized!("синхронная", "synchronous"),
            ReplicationMode::Quorum => localized!("синхронная с кворумом", "synchronous with a quorum"),
            ReplicationMode::Manual => {
                localized!("синхронная, без synchronous_mode", "synchronous, without synchronous_mode")
            }
        };
        let store =
            cluster.store.as_ref().map_or_else(|| localized!("неизвестно", "unknown"), |store| store.kind.clone());
        let members = cluster.members.len();
        localized!(
            "Узлов: {members}. Репликация: {mode}. Хранилище: {store}.",
            "Members: {members}. Replication: {mode}. Store: {store}."
        )
    })
}

/// The limits that the user has set.
pub fn limits(cluster: &ClusterFacts, lang: Lang) -> String {
    locale::within(lang, || {
        let outage = match cluster.max_outage_ms.map(|ms| millis(ms, lang)) {
            Some(time) => localized!("Допустимый простой: {time}.", "Limit for an outage: {time}."),
            None => localized!("Предел простоя не задан.", "No limit was set for outages."),
        };
        match cluster.max_lost.map(|count| number(count, lang)) {
            Some(count) => {
                localized!("{outage} Допустимо потерять записей: {count}.", "{outage} Limit for lost writes: {count}.")
            }
            None => outage,
        }
    })
}

/// The length of an outage, or its lower bound.
pub fn duration(outage: &Outage, words: &Words, lang: Lang) -> String {
    let time = millis(outage.gap_ms, lang);
    if outage.closed && !outage.cut_short { time } else { format!("{} {time}", words.label("more_than")) }
}

/// An outage in the table, with the writes that were lost on its path.
pub fn cell(outage: &Outage, cluster: &ClusterFacts, words: &Words, lang: Lang) -> String {
    locale::within(lang, || {
        let mut text = duration(outage, words, lang);
        if cluster.max_outage_ms.is_some_and(|most| outage.gap_ms > most) {
            text += &over_limit(lang);
        }
        if outage.lost > 0 {
            let lost = number(outage.lost, lang);
            text += &localized!("; потеряно: {lost}", "; {lost} lost");
        }
        text
    })
}

/// The longest outage, the losses, and two writers.
pub fn summary(parts: &[Rehearsal<'_>], words: &Words, lang: Lang) -> Vec<String> {
    locale::within(lang, || {
        let outages = parts.iter().filter_map(|part| Some((part, part.longest()?)));
        let longest = match outages.max_by_key(|(_, outage)| severity(outage)) {
            Some((part, outage)) => {
                let (time, path) = (duration(outage, words, lang), words.path(&outage.path));
                let fault = part.title.get(lang).trim();
                localized!(
                    "Самый долгий простой записи: {time}, {path} ({fault}).",
                    "The longest time without writes was {time}, {path} ({fault})."
                )
            }
            None => localized!("Простой не измерен.", "No outage was measured."),
        };
        let split = parts.iter().filter(|part| part.has_two_writers()).map(|part| {
            let fault = part.title.get(lang).trim();
            localized!(
                "Два узла подтверждали записи одновременно ({fault}).",
                "Two nodes acknowledged writes at the same time ({fault})."
            )
        });
        split.chain([longest]).chain(losses(parts, lang)).collect()
    })
}

fn losses(parts: &[Rehearsal<'_>], lang: Lang) -> Option<String> {
    let counted = parts.iter().filter_map(Rehearsal::lost);
    let (lost, acked) = counted.reduce(|sum, one| (sum.0 + one.0, sum.1 + one.1))?;
    let (lost, acked) = (number(lost, lang), number(acked, lang));
    let text =
        localized!("Потеряно подтверждённых записей: {lost} из {acked}", "Acknowledged writes lost: {lost} of {acked}");
    let is_uncounted =
        |part: &Rehearsal<'_>| part.is_fault() && part.verdict() != Verdict::Skipped && part.lost().is_none();
    Some(match parts.iter().any(is_uncounted) {
        true => {
            localized!("{text}, но потери подсчитаны не для всех сбоев.", "{text}, but not every fault has a count.")
        }
        false => format!("{text}."),
    })
}

/// How an outage ended, and what would shorten it.
pub fn causes(part: &Rehearsal<'_>, outage: &Outage, timing: &Timing, lang: Lang) -> Vec<String> {
    locale::within(lang, || {
        let mut notes = Vec::new();
        let undone = part.undone_after_ms(outage).map(|ms| millis(ms, lang));
        if let Some(time) = &undone {
            notes.push(localized!(
                "Через {time} labrun устранил сбой, а клиенты всё ещё ждали. Настоящий простой может быть дольше.",
                "The clients were still waiting when labrun undid the fault after {time}. A real outage can be longer."
            ));
        }
        if outage.cut_short {
            notes.push(localized!("Учения были прерваны.", "The drill was interrupted."));
        } else if !outage.closed {
            notes.push(localized!(
                "Запись не возобновилась, пока работали клиенты.",
                "Writes did not resume while the clients were running."
            ));
        }
        // The length of an outage that labrun has ended says nothing about the settings.
        if undone.is_none() {
            let direct = part.outages.iter().copied().find(|other| other.path == "direct");
            notes.extend(explanations(outage, direct, timing).iter().map(|text| text.get(lang).to_owned()));
        }
        notes
    })
}

/// The note after a value that exceeds its limit.
pub(super) fn over_limit(lang: Lang) -> String {
    text!(" (выше предела)", " (over the limit)").get(lang).to_owned()
}
