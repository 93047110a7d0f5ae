//! What a drill or a lab will do to other things in this particular cluster, for the plan. No I/O.

use std::collections::BTreeSet;

use labrun_lab::localized;

use super::inventory::Inventory;
use super::slots::is_on_all_candidates;

/// The most names in one sentence.
const LISTED: usize = 8;

/// A sentence about these names, unless there are none.
fn about<T: AsRef<str>>(names: impl IntoIterator<Item = T>, sentence: impl Fn(String) -> String) -> Option<String> {
    let names: BTreeSet<_> = names.into_iter().map(|name| name.as_ref().replace(char::is_control, " ")).collect();
    let listed = names.iter().take(LISTED).cloned().collect::<Vec<_>>().join(", ");
    match names.len() {
        0 => None,
        1..=LISTED => Some(sentence(listed)),
        all => Some(sentence(localized!("{listed} и ещё {}", "{listed} and {} more", all - LISTED))),
    }
}

/// Who else sees labrun's tables in `database`.
pub(crate) fn of_table(found: &Inventory, database: &str) -> Vec<String> {
    // pgoutput sends only what is published, and such a publication is refused.
    let slots = found.slots().map(|(_, slot)| slot);
    let decoders =
        slots.filter(|slot| slot.database.as_deref() == Some(database) && slot.plugin.as_deref() != Some("pgoutput"));
    let decoders = about(decoders.map(|slot| &slot.slot_name), |names| {
        localized!(
            "Потребители этих логических слотов могут получить строки, которые пишет labrun (с другой базой не получат): {names}.",
            "The consumers of these logical slots can get the rows that labrun writes (another database avoids that): {names}."
        )
    });
    let triggers = about(found.primary().into_iter().flat_map(|server| &server.event_triggers), |names| {
        localized!(
            "При создании и удалении таблицы могут сработать событийные триггеры: {names}.",
            "Creating and dropping the table can fire these event triggers: {names}."
        )
    });
    decoders.into_iter().chain(triggers).collect()
}

/// What the faults interrupt, apply or discard. `delayed` has members with their delays in seconds.
pub(crate) fn of_faults(found: &Inventory, changes_leader: bool, delayed: &[(String, u64)]) -> Vec<String> {
    let mut all = Vec::new();
    all.extend(about(found.consumers(), |names| {
        localized!(
            "Эти клиенты репликации могут потерять соединение и должны подключиться сами: {names}.",
            "These replication clients can lose their connections, and must reconnect by themselves: {names}."
        )
    }));
    all.extend(about(found.primary().into_iter().flat_map(|server| &server.subscriptions), |names| {
        localized!(
            "Подписки этого кластера прервутся, а при смене лидера могут пропустить изменения: {names}.",
            "This cluster's subscriptions are interrupted, and can miss changes in a failover: {names}."
        )
    }));
    let is_pending = |member: &&super::Member| {
        member.status["pending_restart"] == true
            || found.servers.get(&member.name).is_some_and(|it| !it.pending.is_empty())
    };
    all.extend(about(found.cluster.members.iter().filter(is_pending).map(|member| &member.name), |names| {
        localized!(
            "Параметры, которые ждут перезапуска, могут вступить в силу на {names}.",
            "Settings that wait for a restart can take effect on {names}."
        )
    }));
    all.extend(about(delayed.iter().map(|(name, seconds)| localized!("{name} ({seconds} с)", "{name} ({seconds} s)")), |names| localized!(
        "Отложенные реплики могут не получать WAL, пока не пройдёт их задержка, и labrun их не ждёт: {names}.",
        "Delayed standbys can stop streaming for as long as their delay, and labrun does not wait for them: {names}.")));
    if !changes_leader {
        return all;
    }
    all.extend(about(found.slots().map(|(_, slot)| &slot.slot_name).filter(|name| !is_on_all_candidates(found, name)), |names| localized!(
        "Эти слоты есть не на всех кандидатах, поэтому при смене лидера могут пропасть вместе с позицией: {names}.",
        "These slots are not on every candidate, so a change of the leader can lose them and their positions: {names}.")));
    all.extend(about(found.filled_unlogged(), |names| {
        localized!(
            "При смене лидера или падении эти нежурналируемые таблицы потеряют все строки: {names}.",
            "A change of the leader or a crash deletes all rows of these unlogged tables: {names}."
        )
    }));
    all.extend(about(&found.unsearched, |names| {
        localized!(
            "В этих базах labrun не смог поискать нежурналируемые таблицы: {names}.",
            "labrun could not look for unlogged tables in these databases: {names}."
        )
    }));
    all
}

#[cfg(test)]
#[test]
fn a_slot_is_named_if_a_new_leader_could_lack_it() {
    let mut found = crate::inventory::example();
    let names =
        |found: &Inventory, changes_leader| of_faults(found, changes_leader, &[]).concat().contains("positions: feed.");
    assert!(names(&found, true) && !names(&found, false));
    let leader = found.servers["a"].clone();
    found.servers.values_mut().for_each(|server| *server = leader.clone());
    assert!(!names(&found, true));
}
