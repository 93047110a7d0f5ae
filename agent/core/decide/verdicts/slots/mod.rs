//! Replication slots: they retain the WAL that members, users of permanent slots and logical decoding still need, on
//! the primary and on nodes that may become the primary.

mod cascade;
pub mod wanted;

use std::time::Duration;

use indexmap::IndexMap;

use crate::clock::Moment;
use crate::cluster::{Cluster, Lsn, slot_name};
use crate::decide::verdicts::lease;
use crate::decide::verdicts::slots::wanted::{Wanted, Whose};
use crate::decide::view::{Me, Server, Slot, View};

/// Whether this node needs hot_standby_feedback, so that the primary does not remove rows that a logical slot here, or
/// on a node below, still needs.
pub fn needs_feedback(me: &Me, settings: &crate::config::Settings, cluster: &Cluster) -> bool {
    let whose = Whose { name: &me.name, tags: &me.tags, leads: false };
    settings.standby_cluster.is_none() && wanted::needs_feedback(settings, cluster, whose)
}

/// The slots of members that exist or left less than `member_slots_ttl` ago, including the leader's own: `retain_slots`
/// in the status key. Permanent slots are always retained.
pub fn retained(view: &View, cluster: &Cluster, now: Moment) -> Vec<String> {
    let ttl = view.settings.member_slots_ttl;
    if ttl == Duration::ZERO {
        return Vec::new();
    }
    let streaming = cluster.members.values().filter(|member| !member.data.tag("nostream"));
    let is_recent = |seen: Moment| now.since(seen) < ttl && Some(seen) > view.facts.retention_off;
    let recent = view.facts.members_seen.iter().filter(|(_, seen)| is_recent(**seen));
    let permanent = |name: &String| view.settings.slots.iter().any(|slot| slot.name == *name);
    let names = streaming.map(|member| slot_name(&member.name)).chain(recent.map(|(name, _)| name.clone()));
    let mut names: Vec<_> = names.filter(|name| !permanent(name)).collect();
    names.sort();
    names.dedup();
    names
}

pub fn all_wanted(view: &View, cluster: &Cluster) -> IndexMap<String, Wanted> {
    let leads = view.leads() || lease::holds_lease(view, view.created_at);
    // A replica takes the list of recently absent members from the leader.
    let retained = match leads {
        true => retained(view, cluster, view.pg.observed),
        false => cluster.status.as_ref().and_then(|status| status.value.retain_slots.clone()).unwrap_or_default(),
    };
    let whose = Whose { name: &view.me.name, tags: &view.me.tags, leads };
    wanted::wanted(&view.settings, cluster, whose, &retained)
}

/// The positions of the leader's slots, including an entry for itself: `slots` in the status key. Without retention
/// only the permanent ones, because no other node has the others.
pub fn published(view: &View, cluster: &Cluster, server: &Server) -> IndexMap<String, Lsn> {
    let wanted = all_wanted(view, cluster);
    let permanent = |name: &String| view.settings.slots.iter().any(|slot| slot.name == *name);
    let all = !view.settings.member_slots_ttl.is_zero();
    let slots = server.slots.iter().filter(|slot| wanted.get(&slot.name).is_some_and(|wanted| is_one(slot, wanted)));
    let slots = slots.filter(|slot| slot.position > Lsn(0) && !slot.failover && (all || permanent(&slot.name)));
    let mut positions: IndexMap<_, _> = slots.map(|slot| (slot.name.clone(), slot.position)).collect();
    let mine = slot_name(&view.me.name);
    if all || permanent(&mine) {
        positions.insert(mine, server.position());
    }
    positions
}

/// Slots that have lost their WAL in `server`, but had not when PostgreSQL was last queried, with the name of the
/// member that each one belongs to, if any.
pub fn newly_lost<'a>(view: &'a View, server: &'a Server) -> impl Iterator<Item = (&'a Slot, Option<&'a str>)> {
    let known = |slot: &Slot| {
        let before = view.pg.server.iter().flat_map(|server| &server.slots);
        before.into_iter().any(|other| other.name == slot.name && other.lost)
    };
    let members = || view.dcs.cluster.iter().flat_map(|cluster| cluster.members.keys()).map(String::as_str);
    let lost = server.slots.iter().filter(move |slot| slot.lost && !known(slot));
    lost.map(move |slot| (slot, members().find(|member| slot_name(member) == slot.name)))
}

pub fn is_one(slot: &Slot, wanted: &Wanted) -> bool {
    match wanted {
        Wanted::Physical { .. } => !slot.logical,
        Wanted::Logical { database, plugin, .. } => {
            slot.logical && slot.database == *database && slot.plugin == *plugin
        }
    }
}
