//! Whether a commit waits for a standby, and whether one is there.

use labrun_formats::config::{SyncMode, flag};
use serde_json::Value;

use crate::{Text, text};

/// Whether commits wait for a synchronous standby with this value of `synchronous_commit`. By default, they do.
pub fn waits_for_standby(synchronous_commit: &Value) -> bool {
    let is_local = synchronous_commit.as_str().is_some_and(|word| word.eq_ignore_ascii_case("local"));
    !is_local && flag(Some(synchronous_commit)) != Some(false)
}

/// The remedy for a `synchronous_commit` that does not wait.
pub fn make_commits_wait() -> Text {
    text!("напишите `synchronous_commit: \"on\"`", "write `synchronous_commit: \"on\"`")
}

/// The remedy for the files of a cluster that should be synchronous.
pub fn turn_synchronous_mode_on() -> Text {
    text!(
        "напишите `synchronous_mode: true` в `bootstrap.dcs` у каждого узла",
        "write `synchronous_mode: true` under `bootstrap.dcs` for each node"
    )
}

/// Whether all commits hang when only so many standbys can confirm them.
pub fn stops_writes(mode: SyncMode, confirming_standbys: usize) -> bool {
    mode.is_strict() && confirming_standbys == 0
}
