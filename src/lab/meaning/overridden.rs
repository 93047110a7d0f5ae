//! Warns of a setting that labrun does not follow.

use super::Meaning;
use crate::diagnostic::Code;
use crate::model::{NetworkKind, Topology};
use crate::valid::resolve::Resolved;
use crate::{settings, text};

impl Meaning<'_> {
    pub(super) fn overridden_network(&mut self, topology: &Topology, resolved: &[Vec<Resolved>]) {
        if topology.network != NetworkKind::Shared {
            return;
        }
        let mut checks = resolved.iter().flatten().flatten().map(|used| &used.check);
        let reason = if let Some(check) = checks.find(|check| check.faults().any(|fault| fault.is_of_network())) {
            text!("в проверке `{}` есть сетевой сбой", "the check `{}` has a network fault", check.id)
        } else if settings::has_limited_disks(topology) {
            text!("у узла ограничен диск", "a node has a limited disk")
        } else {
            return;
        };

        let message = text!(
            "`network: shared` не действует, потому что {reason}",
            "`network: shared` has no effect, because {reason}"
        );
        let place = self.value(&["topology", "network"]);
        self.warning(Code::Overridden, message, place).with_help(text!(
            "узлы получат собственную сеть и не смогут подключаться к программам на этом компьютере; опишите такую программу \
             как узел `kind: service` и уберите эту настройку",
            "the nodes get their own network, and cannot reach programs on this computer; describe such a program as a node \
             with `kind: service`, and remove this setting"
        ));
    }
}
