//! Notices WAL senders that may not belong to the member whose name they have.

use indexmap::IndexMap;

use crate::clock::Moment;
use crate::cluster::{Lsn, slot_name};
use crate::decide::verdicts::sync::{senders, setting};
use crate::decide::view::{Clash, Server, View, WalSender};

/// Updates the clashes. One lasts while a sender without the member's slot is left, because that may be the wrong one.
pub fn learn_senders(view: &mut View, server: &Server, now: Moment) {
    let mut by_name: IndexMap<String, Vec<WalSender>> = IndexMap::new();
    for sender in server.wal_senders.iter().filter(|sender| !server.in_recovery && can_confirm(sender)) {
        by_name.entry(sender.application_name.to_ascii_lowercase()).or_default().push(sender.clone());
    }
    let (mut clashes, mut unclaimed) = (IndexMap::new(), IndexMap::new());
    for (name, senders) in by_name {
        if senders::members_called(view, &name)
            .any(|member| member.data.is_running() && !senders::reports_streaming(member))
        {
            unclaimed.insert(name.clone(), view.facts.unclaimed_senders.get(&name).copied().unwrap_or(now));
        }
        let is_clear = match senders.as_slice() {
            [WalSender { slot: Some(slot), .. }] => *slot == slot_name(&name),
            [_] => {
                !view.settings.use_slots
                    && senders::clash(view, &name).is_none()
                    && !senders::has_other_upstream(view, &name)
            }
            _ => false,
        };
        if !is_clear {
            let is_same = |old: &&Clash| old.senders.iter().map(|it| it.pid).eq(senders.iter().map(|it| it.pid));
            let since = view.facts.name_clashes.get(&name).filter(is_same).map_or(server.written, |old| old.since);
            clashes.insert(name, Clash { senders, since });
        }
    }
    (view.facts.name_clashes, view.facts.unclaimed_senders) = (clashes, unclaimed);
    // The end of the clash does not give the standbys what they have missed.
    let has_standbys = view.dcs.cluster.as_ref().is_some_and(|cluster| !cluster.sync().standbys.is_empty());
    view.facts.has_foreign_confirmations =
        (view.facts.has_foreign_confirmations && !server.in_recovery && has_standbys)
            || setting::promise(&server.sync_names).of.iter().any(|name| senders::objection(view, name).is_some());
    if view.facts.has_foreign_confirmations {
        view.facts.sync_setting = None;
    }
}

/// One that is still catching up counts, because it may begin to confirm before the next observation.
fn can_confirm(sender: &WalSender) -> bool {
    sender.flushed > Lsn(0) && sender.state != "startup"
}
