//! Validates hosts and zones.

use super::Meaning;
use super::names::ROLES;
use crate::diagnostic::{Code, listed};
use crate::model::{Mistake, Topology};
use crate::places::{self, GroupKind};
use crate::{clusters, text};

impl Meaning<'_> {
    pub(super) fn places(&mut self, topology: &Topology) {
        let groups = topology.groups();
        for (name, node) in &topology.nodes {
            let written = node.place();
            for (kind, label) in [(GroupKind::Host, written.host), (GroupKind::Zone, written.zone)] {
                let Some(label) = label else { continue };
                let place = self.value(&["topology", "nodes", name, kind.key()]);
                self.id(&label, place.clone());
                let is_host = groups.iter().any(|it| it.kind == GroupKind::Host && it.name == label);
                if ROLES.contains(&label.as_str()) || (kind == GroupKind::Zone && is_host) {
                    let message = text!(
                        "`{label}` — уже имя роли, узла или хоста",
                        "`{label}` is already the name of a role, a node or a host"
                    );
                    self.error(Code::BadName, message, place)
                        .with_help(text!("выберите другое имя", "choose another name"));
                } else if let Some(zone) =
                    topology.place_of(name).zone.filter(|zone| kind == GroupKind::Zone && *zone != label)
                {
                    let message = text!(
                        "хост узла {name} уже находится в зоне {zone}",
                        "the host of {name} is already in the zone {zone}"
                    );
                    let help = text!("у всех узлов хоста одна зона", "all nodes of a host have the same zone");
                    self.error(Code::Twice, message, place).with_help(help);
                }
            }
        }
    }
}

/// The error if `host:NAME` or `zone:NAME` selects no node.
pub(super) fn unknown_group(keys: &[&str], (kind, name): (GroupKind, &str), topology: &Topology) -> Option<Mistake> {
    let (groups, key) = (topology.groups(), kind.key());
    let known = Vec::from_iter(groups.iter().filter(|group| group.kind == kind).map(|group| group.name.as_str()));
    let is_role = ROLES.contains(&clusters::split(name).0) || topology.group_with(name).is_some();
    if places::find(&groups, kind, name).is_some() || (is_role && !known.is_empty()) {
        return None;
    }
    let help = match known.is_empty() {
        true => text!("укажите у узлов `{key}`", "give the nodes a `{key}`"),
        false => text!("есть: {}", "there are {}", listed(known.clone())),
    };
    Some(Mistake::new(
        Code::UnknownTarget,
        keys,
        text!("`{key}:{name}` не выбирает ни одного узла", "`{key}:{name}` selects no node"),
        help,
    ))
}
