//! What a standby needs in order to replicate and to take over. [`Tags`](crate::design::Tags) says what a node's tags allow.

use crate::{Text, text};

/// The remedy for tags that leave fewer than two possible leaders. The tag overrides `failover_priority`.
pub fn let_nodes_lead() -> Text {
    text!("укажите `nofailover: false` хотя бы у двух узлов", "set `nofailover: false` on at least two nodes")
}

/// The remedy for tags that leave no synchronous standby. The tag overrides `sync_priority`.
pub fn let_nodes_confirm() -> Text {
    text!("укажите `nosync: false` хотя бы у двух узлов", "set `nosync: false` on at least two nodes")
}

/// Whether a line of `pg_hba` is about replication over the network. The database `all` does not include replication.
pub fn is_rule_for_standbys(line: &str) -> bool {
    let mut fields = line.split_whitespace();
    let is_for_network = fields.next().is_some_and(|kind| kind.starts_with("host"));
    let mut databases = fields.next().unwrap_or_default().split(',');
    is_for_network && databases.any(|name| name.trim_matches('"') == "replication")
}

/// The remedy for a `pg_hba` that refuses the replication connections of this user.
pub fn admit_standbys(user: &str) -> Text {
    text!(
        "добавьте в `pg_hba` строку `host replication {user} 0.0.0.0/0 md5`",
        "add the line `host replication {user} 0.0.0.0/0 md5` to `pg_hba`"
    )
}
