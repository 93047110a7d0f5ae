//! Which servers the store needs in order to keep its majority. `deploy` can add servers to a running store, but it cannot
//! remove one.

use super::Design;
use crate::places::GroupKind;
use crate::{Text, text};

impl Design {
    /// The fewest additions after which no host, or no zone, has half of the servers.
    pub(super) fn more_servers(&self, kind: GroupKind) -> Text {
        let groups = self.groups.iter().filter(|group| group.kind == kind);
        let mut counts: Vec<_> =
            groups.map(|group| (group, self.store.iter().filter(|server| group.has(server)).count())).collect();
        let most = counts.iter().map(|(_, count)| *count).max().unwrap_or(1);
        let missing = (2 * most + 1).saturating_sub(self.store.len());

        // A node without a label is no place for further nodes.
        counts.retain(|(group, _)| group.nodes != [group.name.as_str()]);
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
