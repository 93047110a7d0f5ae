//! Which servers the store needs in order to keep its majority. `deploy` can add servers to a running store, but it cannot
//! remove one. A design whose servers do not exist yet can also have one in another place.

use super::Design;
use super::rules::store;
use crate::places::{Group, GroupKind};
use crate::{Text, text};

impl Design {
    /// The edits after which no host, or no zone, has half of the servers.
    pub(super) fn remedy_for_store(&self, kind: GroupKind) -> Text {
        let additions = self.more_servers(kind);
        match self.one_move(kind) {
            Some(moved) => text!("{moved} или {additions}", "{moved}, or {additions}"),
            None => additions,
        }
    }

    /// Each host or zone, with the number of its servers.
    fn counts(&self, kind: GroupKind) -> Vec<(&Group, usize)> {
        let groups = self.groups.iter().filter(|group| group.kind == kind);
        groups.map(|group| (group, self.store.iter().filter(|server| group.has(server)).count())).collect()
    }

    /// `None` unless one server in another place of the design is enough.
    fn one_move(&self, kind: GroupKind) -> Option<Text> {
        let counts = self.counts(kind);
        // The loss of a place must leave a majority.
        let allowed = self.store.len() - store::majority(self.store.len());

        let mut crowded = counts.iter().filter(|(_, count)| *count > allowed);
        let (from, count) = crowded.next()?;
        if *count > allowed + 1 || crowded.next().is_some() {
            return None;
        }

        let with_room = counts.iter().filter(|(group, count)| is_labelled(group) && *count < allowed);
        let (to, _) = with_room.min_by_key(|(_, count)| *count)?;
        let server = self.store.iter().rfind(|server| from.has(server))?;
        let name = &to.name;
        Some(match kind {
            GroupKind::Host => text!("перенесите {server} на хост {name}", "move {server} to host {name}"),
            GroupKind::Zone => text!("перенесите {server} в зону {name}", "move {server} to zone {name}"),
        })
    }

    /// The fewest additions.
    fn more_servers(&self, kind: GroupKind) -> Text {
        let mut counts = self.counts(kind);
        let most = counts.iter().map(|(_, count)| *count).max().unwrap_or(1);
        let missing = (2 * most + 1).saturating_sub(self.store.len());

        counts.retain(|(group, _)| is_labelled(group));
        let mut places = Vec::new();
        for _ in 0..missing {
            match counts.iter_mut().filter(|(_, count)| *count < most).min_by_key(|(_, count)| *count) {
                Some((group, count)) => {
                    *count += 1;
                    places.push(known_place(kind, &group.name));
                }
                None => places.push(new_place(kind)),
            }
        }

        let name = self.store_name;
        match &places[..] {
            [place] => text!("добавьте сервер {name} {place}", "add one {name} server {place}"),
            _ => {
                let each: Vec<_> = places.iter().map(|place| text!("один {place}", "one {place}")).collect();
                text!("добавьте серверы {name}: {}", "add {missing} {name} servers: {}", Text::join(&each, ", "))
            }
        }
    }
}

/// A node without a label is no place for further nodes.
fn is_labelled(group: &Group) -> bool {
    group.nodes != [group.name.as_str()]
}

fn known_place(kind: GroupKind, name: &str) -> Text {
    match kind {
        GroupKind::Host => text!("на хосте {name}", "on host {name}"),
        GroupKind::Zone => text!("в зоне {name}", "in zone {name}"),
    }
}

fn new_place(kind: GroupKind) -> Text {
    match kind {
        GroupKind::Host => text!("на отдельном новом хосте", "on a new host of its own"),
        GroupKind::Zone => text!("в отдельной новой зоне", "in a new zone of its own"),
    }
}
