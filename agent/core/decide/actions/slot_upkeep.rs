//! Creates, advances, copies and drops replication slots, until the node has those that it should.

use indexmap::IndexMap;

use crate::cluster::{Cluster, Lsn};
use crate::decide::actions::decision::{Action, Chore, Job, LogicalSlot};
use crate::decide::verdicts::slots;
use crate::decide::verdicts::slots::wanted::Wanted;
use crate::decide::view::{JobKind, Server, Slot, View, upstream};

/// The operations on this node's slots while it is running and not being promoted.
pub fn chores(view: &View, cluster: &Cluster, server: &Server) -> Vec<Action> {
    if cluster.config.is_none() {
        return Vec::new();
    }
    let wanted = slots::all_wanted(view, cluster);
    let (mut create, mut advance) = (Vec::new(), Vec::new());
    let (mut new_logical, mut move_logical, mut copy) = (Vec::new(), Vec::new(), Vec::new());
    let drop = to_drop(view, &wanted, server);
    for (name, wanted) in wanted.iter().filter(|(name, _)| !drop.contains(name)) {
        let slot = server.slots.iter().find(|slot| slot.name == *name);
        match (wanted, slot) {
            (_, Some(slot)) if slot.failover => {}
            (Wanted::Physical { .. }, None) => create.push(name.clone()),
            (Wanted::Physical { lsn, expected_active }, Some(slot)) => {
                let reach = (*lsn).min(server.position_in_data());
                let idle = !slot.active && !slot.has_xmin && *expected_active != Some(true);
                if idle && reach > slot.position {
                    advance.push((name.clone(), reach.0));
                }
            }
            (Wanted::Logical { database, plugin, lsn }, slot) => {
                let logical =
                    |lsn| LogicalSlot { name: name.clone(), database: database.clone(), plugin: plugin.clone(), lsn };
                match slot {
                    None if !server.in_recovery => new_logical.push(logical(Lsn(0))),
                    None if *lsn > Lsn(0) => copy.push(name.clone()),
                    Some(slot) if server.in_recovery && !slot.active => {
                        let reach = (*lsn).min(server.replayed);
                        if reach > slot.position {
                            move_logical.push(logical(reach));
                        }
                    }
                    _ => {}
                }
            }
        }
    }
    let mut actions: Vec<Action> = Vec::new();
    if !create.is_empty() || !drop.is_empty() || !advance.is_empty() {
        actions.push(Chore::Slots { create, drop, advance }.into());
    }
    if !new_logical.is_empty() || !move_logical.is_empty() {
        actions.push(Chore::LogicalSlots { create: new_logical, advance: move_logical }.into());
    }
    actions.extend(copy_job(view, cluster, server, copy).map(Into::into));
    actions
}

/// Slots that are not configured, or no longer usable. Slots in use are not dropped.
fn to_drop(view: &View, wanted: &IndexMap<String, Wanted>, server: &Server) -> Vec<String> {
    let useless = |slot: &&Slot| match wanted.get(&slot.name) {
        // On a former primary the original would hold back WAL forever, and PostgreSQL would not replace it by a copy.
        _ if slot.failover => server.in_recovery && !slot.synced && !view.leads() && !view.settings.pause,
        Some(wanted) if !slots::is_one(slot, wanted) => true,
        Some(_) if slot.lost => may_drop(view, slot),
        // No client can advance its xmin, so the primary could never remove old rows.
        Some(Wanted::Physical { expected_active: Some(false), .. }) if slot.has_xmin => true,
        // It was created manually without reserving WAL and cannot be advanced.
        Some(Wanted::Physical { expected_active: Some(false) | None, .. }) => slot.position == Lsn(0),
        Some(_) => false,
        None => may_drop(view, slot),
    };
    server.slots.iter().filter(|slot| !slot.active).filter(useless).map(|slot| slot.name.clone()).collect()
}

fn may_drop(view: &View, slot: &Slot) -> bool {
    let kind = if slot.logical { "logical" } else { "physical" };
    let fits = |m: &crate::config::SlotMatcher| m.fits(&slot.name, kind, &slot.database, &slot.plugin);
    !view.settings.pause && !view.settings.ignore_slots.iter().any(fits)
}

/// A standby gets a logical slot by copying that of the primary, for which PostgreSQL must be stopped. If a copy turns
/// out to be unusable, this is not repeated immediately.
fn copy_job(view: &View, cluster: &Cluster, server: &Server, names: Vec<String>) -> Option<Job> {
    let leader = cluster.leader_member().filter(|leader| leader.data.is_running() && leader.name != view.me.name)?;
    let ready = !names.is_empty() && server.in_recovery && server.is_streaming() && view.job.is_none();
    let now = view.created_at;
    let recent = view.facts.slots_copied.is_some_and(|at| now.since(at) < view.settings.loop_wait);
    if !ready || recent || view.settings.pause || view.backoff(JobKind::CopySlots, now).is_some() {
        return None;
    }
    Some(Job::CopySlots { names, from: upstream(leader)?, follow: server.upstream.clone() })
}

#[cfg(test)]
mod tests;
