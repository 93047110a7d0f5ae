//! Which replication slots a drill would take from their consumers. No I/O.

use labrun_formats::config::drops_idle_slot;
use serde_json::json;

use super::Refusal;
use super::inventory::{Inventory, Slot};

/// Whether every member that can be promoted has the slot.
pub(crate) fn is_on_all_candidates(found: &Inventory, name: &str) -> bool {
    found.cluster.members.iter().all(|member| member.priority() == 0 || found.has_slot(&member.name, name))
}

/// Refuses faults that would destroy a slot in use. A subscriber then needs a new copy of its tables.
pub(crate) fn check_consumers(found: &Inventory, changes_leader: bool) -> Result<(), Refusal> {
    let config = found.cluster.config.as_object().cloned().unwrap_or_default();
    let is_lost = |slot: &Slot| {
        let (database, plugin) = (slot.database.as_deref(), slot.plugin.as_deref());
        let kind = if plugin.is_some() { "logical" } else { "physical" };
        // Every fault disconnects the consumer, and the agent then drops a slot that it does not know.
        let is_dropped =
            drops_idle_slot(&config, &slot.slot_name, kind, database.unwrap_or_default(), plugin.unwrap_or_default());
        (is_dropped && found.cluster.has_agents())
            || (plugin.is_some() && changes_leader && !is_on_all_candidates(found, &slot.slot_name))
    };
    let mut in_use = found.slots().filter(|(member, slot)| Some(*member) == found.leader() && slot.active);
    let Some((_, slot)) = in_use.find(|(_, slot)| is_lost(slot)) else { return Ok(()) };
    let entry = match (&slot.database, &slot.plugin) {
        (Some(database), Some(plugin)) => json!({"type": "logical", "database": database, "plugin": plugin}),
        _ => json!({"type": "physical"}),
    };
    // It is shown as a word of the shell.
    let setting = format!("slots.{}={entry}", slot.slot_name).replace('\'', "'\\''");
    Err(Refusal::LosesSlot { slot: slot.slot_name.clone(), setting: format!("'{setting}'") })
}

#[cfg(test)]
#[test]
fn a_slot_in_use_must_survive_the_faults() {
    let mut found = crate::inventory::example();
    let feed = &mut found.servers.get_mut("a").unwrap().slots[1];
    (feed.database, feed.plugin) = (Some("shop".into()), Some("pgoutput".into()));
    let refused =
        |found: &Inventory| [true, false].map(|changes_leader| check_consumers(found, changes_leader).is_err());
    assert_eq!(refused(&found), [true, true]);
    let message = check_consumers(&found, true).unwrap_err().to_string();
    assert!(
        message.contains(r#"-s 'slots.feed={"type":"logical","database":"shop","plugin":"pgoutput"}'"#),
        "{message}"
    );
    let mut plain = found.clone();
    plain.cluster.config = serde_json::Value::Null;
    assert_eq!(refused(&plain), [true, false], "only an agent drops slots");
    found.cluster.config["ignore_slots"] = json!([{"name": "feed"}]);
    assert_eq!(refused(&found), [true, false]);
    let mut idle = found.clone();
    idle.servers.get_mut("a").unwrap().slots[1].active = false;
    assert_eq!(refused(&idle), [false, false]);
    let leader = found.servers["a"].clone();
    found.servers.values_mut().for_each(|server| *server = leader.clone());
    assert_eq!(refused(&found), [false, false]);
}
