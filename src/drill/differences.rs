//! Compares a cluster with what it was before the drill. No I/O.

use std::collections::BTreeSet;

use labrun_lab::{Text, localized};
use labrun_record::drill::{Difference, ReplicationMode};

use super::Member;
use super::inventory::Inventory;

/// A difference that the operator should know.
pub(crate) fn change(kind: &str, text: impl Fn() -> String) -> Difference {
    let text = Text::each(|_| text().replace(char::is_control, " "));
    Difference { kind: kind.to_owned(), needs_action: false, text }
}

/// One that the operator has to look into.
pub(crate) fn damage(kind: &str, text: impl Fn() -> String) -> Difference {
    Difference { needs_action: true, ..change(kind, text) }
}

/// All differences, except in unlogged tables. `delayed` has the members that are delayed on purpose, with their delays in seconds.
pub(crate) fn between(before: &Inventory, after: &Inventory, delayed: &[(String, u64)]) -> Vec<Difference> {
    let others = [slots, consumers, settings].map(|compare| compare(before, after));
    [leader(before, after), members(before, after, delayed), others.concat()].concat()
}

fn timeline(of: &Inventory) -> Option<u64> {
    of.cluster.members.iter().find(|member| member.is_leader())?.status["timeline"].as_u64()
}

fn leader(before: &Inventory, after: &Inventory) -> Vec<Difference> {
    let (was, mut all) = (before.leader().unwrap_or_default(), Vec::new());
    if after.leader() != Some(was) {
        all.push(damage("leader", || match after.leader() {
            Some(now) => localized!("Лидер теперь {now}, а был {was}.", "The leader is now {now}; it was {was}."),
            None => localized!("Лидера нет, а был {was}.", "There is no leader; it was {was}."),
        }));
    }
    if let Some((was, now)) = timeline(before).zip(timeline(after)).filter(|(was, now)| was != now) {
        all.push(change("timeline", || {
            localized!("Линия времени теперь {now}, а была {was}.", "The timeline is now {now}; it was {was}.")
        }));
    }
    all
}

fn members(before: &Inventory, after: &Inventory, delayed: &[(String, u64)]) -> Vec<Difference> {
    let mut all = Vec::new();
    for was @ Member { name, .. } in &before.cluster.members {
        let Some(now) = after.cluster.members.iter().find(|member| member.name == *name) else {
            all.push(damage("member", || {
                localized!("{name} больше не входит в кластер.", "{name} is no longer a member.")
            }));
            continue;
        };
        if let Some(why) = after.unread.get(name) {
            all.push(damage("member", || {
                localized!(
                    "Слоты и настройки {name} не удалось прочитать: {why}.",
                    "The slots and settings of {name} could not be read: {why}."
                )
            }));
        }
        if was.role != now.role && !was.is_leader() && !now.is_leader() {
            let (was, now) = (&was.role, &now.role);
            all.push(change("role", || {
                localized!("Роль {name} теперь {now}, а была {was}.", "The role of {name} is now {now}; it was {was}.")
            }));
        }
        if was.tags != now.tags {
            let (was, now) = (&was.tags, &now.tags);
            all.push(change("tags", || {
                localized!(
                    "Теги {name} теперь {now}, а были {was}.",
                    "The tags of {name} are now {now}; they were {was}."
                )
            }));
        }
    }
    for Member { name, .. } in after.cluster.members.iter().filter(|it| !before.servers.contains_key(&it.name)) {
        all.push(change("member", || localized!("В кластере появился {name}.", "{name} has joined the cluster.")));
    }
    let streams = |at: &Inventory, name: &str| {
        let mut senders = at.cluster.members.iter().flat_map(Member::senders);
        senders.any(|sender| sender["application_name"] == name && sender["state"] == "streaming")
    };
    for (name, seconds) in delayed.iter().filter(|(name, _)| streams(before, name) && !streams(after, name)) {
        all.push(change("delayed", || localized!(
            "Отложенная реплика {name} не получает WAL. Сначала она применит уже полученный; проверьте её через {seconds} с. \
             До тех пор лидер или архив должен хранить для неё WAL.",
            "The delayed standby {name} is not streaming. It first replays the WAL that it has; check it in {seconds} s. \
             Until then, the leader or the archive must keep WAL for it.")));
    }
    all
}

fn slots(before: &Inventory, after: &Inventory) -> Vec<Difference> {
    let mut all = Vec::new();
    for (member, slot) in before.slots().filter(|(member, _)| after.servers.contains_key(*member)) {
        let name = &slot.slot_name;
        if !after.has_slot(member, name) {
            all.push(damage("slot", || {
                localized!(
                    "Слот {name} на {member} исчез или стал недействительным. Создайте его заново в разделе `slots` \
                     конфигурации кластера; потребителю может понадобиться новая копия данных.",
                    "The slot {name} on {member} is gone or was invalidated. Create it again under `slots` in the \
                     cluster's configuration; its consumer may need a new copy of the data."
                )
            }));
        } else if slot.active && !after.slots().any(|(_, now)| now.slot_name == *name && now.active) {
            all.push(damage("slot", || {
                localized!(
                    "Слот {name} на {member} больше никто не читает, и он удерживает WAL.",
                    "The slot {name} on {member} is no longer read, so it keeps WAL."
                )
            }));
        }
    }
    for (member, slot) in after.slots().filter(|(member, slot)| !before.has_slot(member, &slot.slot_name)) {
        let name = &slot.slot_name;
        all.push(change("slot", || {
            localized!("На {member} появился слот {name}.", "The slot {name} on {member} is new.")
        }));
    }
    all
}

fn consumers(before: &Inventory, after: &Inventory) -> Vec<Difference> {
    let (were, are, mut all) = (before.consumers(), after.consumers(), Vec::new());
    for name in BTreeSet::from_iter(were.iter().chain(&are)) {
        let [was, now] = [&were, &are].map(|names| names.iter().filter(|other| *other == name).count());
        if now < was {
            all.push(damage("consumer", || {
                localized!(
                    "Клиент репликации «{name}» больше не получает WAL.",
                    "The replication client \"{name}\" is no longer streaming."
                )
            }));
        } else if now > was {
            all.push(change("consumer", || {
                localized!("Появился клиент репликации «{name}».", "The replication client \"{name}\" is new.")
            }));
        }
    }
    let Some((was, now)) = before.primary().zip(after.primary()) else { return all };
    for name in was.subscriptions.iter().filter(|name| !now.subscriptions.contains(name)) {
        all.push(damage("subscription", || {
            localized!(
                "Подписка {name} больше не получает изменений.",
                "The subscription {name} no longer receives changes."
            )
        }));
    }
    if now.is_archiver_failing && !was.is_archiver_failing {
        all.push(damage("archive", || {
            localized!(
                "Последняя попытка лидера архивировать WAL не удалась.",
                "The leader's last attempt to archive WAL has failed."
            )
        }));
    }
    all
}

fn settings(before: &Inventory, after: &Inventory) -> Vec<Difference> {
    let (was, now, mut all) = (&before.cluster.config, &after.cluster.config, Vec::new());
    let keys: BTreeSet<_> = [was, now].into_iter().filter_map(|it| it.as_object()).flat_map(|it| it.keys()).collect();
    // Without the values, which can contain passwords.
    for key in keys.into_iter().filter(|key| was[key] != now[key]) {
        all.push(change("configuration", || {
            localized!(
                "В настройках кластера изменился ключ {key}.",
                "The key {key} of the cluster's configuration has changed."
            )
        }));
    }
    for (member, was) in &before.servers {
        let Some(now) = after.servers.get(member) else { continue };
        let changed = was.settings.iter().filter_map(|(name, was)| {
            let (was, now) = (was.as_ref()?, now.settings.get(name)?.as_ref()?);
            // Where the agents set it, the roles say the same.
            let is_managed = name == "synchronous_standby_names" && before.cluster.mode != ReplicationMode::Manual;
            (was != now && !is_managed)
                .then(|| if was.starts_with('#') { name.clone() } else { format!("{name} ({was} → {now})") })
        });
        let changed = changed.collect::<Vec<_>>().join(", ");
        if !changed.is_empty() {
            all.push(change("settings", || {
                localized!(
                    "На {member} изменились параметры: {changed}.",
                    "Settings have changed on {member}: {changed}."
                )
            }));
        }
    }
    all
}

/// The unlogged tables that have lost rows. `is_accepted` is whether the user has agreed to that.
pub(crate) fn unlogged_tables(before: &Inventory, after: &Inventory, is_accepted: bool) -> Vec<Difference> {
    let mut all = Vec::new();
    for (name, former_bytes) in &before.unlogged {
        let Some(bytes) = after.unlogged.get(name).filter(|bytes| *bytes < former_bytes) else { continue };
        let difference = if *bytes > 0 {
            change("unlogged", || {
                localized!(
                    "Нежурналируемая таблица {name} стала меньше.",
                    "The unlogged table {name} has become smaller."
                )
            })
        } else {
            change("unlogged", || {
                localized!("Нежурналируемая таблица {name} теперь пуста.", "The unlogged table {name} is now empty.")
            })
        };
        all.push(Difference { needs_action: *bytes == 0 && !is_accepted, ..difference });
    }
    all
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::inventory::{ServerState, example};

    fn primary(of: &mut Inventory) -> &mut ServerState {
        of.servers.get_mut("a").unwrap()
    }

    /// The kinds of the differences; those that need action end with `!`.
    fn after(edit: impl Fn(&mut Inventory)) -> String {
        let mut before = example();
        primary(&mut before).subscriptions.push("prices".into());
        let mut now = before.clone();
        edit(&mut now);
        let all = between(&before, &now, &[]);
        assert!(!format!("{all:?}").contains("hunter2"));
        Vec::from_iter(all.into_iter().map(|it| it.kind + if it.needs_action { "!" } else { "" })).join(" ")
    }

    #[test]
    fn each_change_is_one_difference() {
        assert_eq!(after(|_| ()), "");
        assert_eq!(after(|now| now.cluster.members[0].role = "replica".into()), "leader!");
        assert_eq!(after(|now| now.cluster.members[1].role = "sync_standby".into()), "role");
        assert_eq!(after(|now| now.cluster.members[1].tags = json!({"nosync": true})), "tags");
        assert_eq!(after(|now| now.cluster.members[2].name = "d".into()), "member! member");
        assert_eq!(
            after(|now| now.cluster.members[0].status["replication"][1]["state"] = json!("startup")),
            "consumer!"
        );
        assert_eq!(after(|now| now.cluster.config["postgresql"] = json!("hunter2")), "configuration");
        assert_eq!(after(|now| primary(now).slots.clear()), "slot!");
        assert_eq!(after(|now| primary(now).slots[1].active = false), "slot!");
        assert_eq!(after(|now| primary(now).slots[1].wal_status = Some("lost".into())), "slot!");
        assert_eq!(after(|now| primary(now).subscriptions.clear()), "subscription!");
        assert_eq!(after(|now| primary(now).is_archiver_failing = true), "archive!");
    }

    #[test]
    fn a_table_that_was_emptied_without_agreement_needs_action() {
        let mut before = example();
        before.unlogged.insert("carts (shop)".to_owned(), 8192);
        let mut now = before.clone();
        now.unlogged.insert("carts (shop)".to_owned(), 0);

        assert!(unlogged_tables(&before, &now, false)[0].needs_action);
        assert!(!unlogged_tables(&before, &now, true)[0].needs_action);
        assert!(unlogged_tables(&before, &before, false).is_empty());
    }

    #[test]
    fn the_slots_of_a_silent_server_are_not_called_gone() {
        let silence = |now: &mut Inventory| {
            now.servers.remove("a");
            now.unread.insert("a".into(), "no answer".into());
        };
        assert_eq!(after(silence), "member!");
    }
}
