//! Validates the repository for backups and the sizes of disks.

use super::Meaning;
use crate::diagnostic::Code;
use crate::model::{DiskSize, Node, Topology};
use crate::text;

/// A new cluster has 40 MB of data and up to three WAL segments of 16 MB.
const SMALLEST_DISK: DiskSize = DiskSize(100);

impl Meaning<'_> {
    pub(super) fn storage(&mut self, topology: &Topology) {
        if let Some(backups) = &topology.backups {
            self.stanza(topology, &backups.stanza);
        }
        let own = topology.nodes.iter().filter_map(|(name, node)| match node {
            Node::Postgres(node) => Some((vec!["topology", "nodes", name, "disk"], node.disk?)),
            _ => None,
        });
        let usual =
            topology.defaults.postgres.disk.map(|disk| (vec!["topology", "defaults", "postgres", "disk"], disk));
        for (path, disk) in own.chain(usual).filter(|(_, disk)| disk.0 < SMALLEST_DISK.0) {
            let (place, smallest) = (self.value(&path), String::from(SMALLEST_DISK));
            let message = text!(
                "на диске размером {} не поместится даже пустой кластер",
                "even an empty cluster does not fit on a disk of {}",
                String::from(disk)
            );
            self.error(Code::UnknownValue, message, place)
                .with_help(text!("укажите не меньше {smallest}", "use at least {smallest}"));
        }
    }

    /// The name is the title of a section in `pgbackrest.conf`, the name of a folder, and a word in `archive_command`.
    fn stanza(&mut self, topology: &Topology, stanza: &str) {
        let fits = |c: char| c.is_ascii_alphanumeric() || matches!(c, '_' | '-');
        if !stanza.starts_with(|c: char| c.is_ascii_alphanumeric()) || !stanza.chars().all(fits) || stanza == "global" {
            let place = self.value(&["topology", "backups", "stanza"]);
            let message = text!("`{stanza}` — недопустимое имя", "`{stanza}` is not a valid name");
            self.error(Code::BadName, message, place).with_help(text!(
                "используйте латинские буквы, цифры, `-` и `_`",
                "use letters of the Latin alphabet, digits, `-` and `_`"
            ));
        }
        if !topology.nodes.values().any(|node| matches!(node, Node::Postgres(_))) {
            let place = self.key(&["topology", "backups"]);
            let message =
                text!("для резервных копий нужен узел `kind: postgres`", "backups need a node of kind `postgres`");
            self.error(Code::MissingKind, message, place);
        }
    }
}

#[cfg(test)]
mod tests {
    /// The errors of the lab with backups after a replacement.
    fn errors(find: &str, replace: &str) -> String {
        crate::meaning::tests::errors_after("backup-restore", find, replace)
    }

    #[test]
    fn names_and_sizes_that_cannot_work_are_reported() {
        assert_eq!(errors("stanza: shop", "stanza: web-shop_2"), "");
        for name in ["'a b'", "''", "'[x]'", "--x", "global"] {
            assert!(errors("stanza: shop", &format!("stanza: {name}")).contains("is not a valid name"), "{name}");
        }
        let node = "pg-a: {kind: postgres, ";
        assert_eq!(errors(node, "pg-a: {kind: postgres, disk: 100MB, "), "");
        for (size, expected) in [("99MB", "does not fit on a disk of 99MB"), ("lots", "`lots`")] {
            let found = errors(node, &format!("pg-a: {{kind: postgres, disk: {size}, "));
            assert!(found.contains(expected), "{size}: {found}");
        }
    }
}
