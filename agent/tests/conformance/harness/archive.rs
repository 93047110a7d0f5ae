//! A WAL archive that all nodes share, with the commands from PostgreSQL's manual. They never replace a file, so a node
//! whose file is already there archives nothing from then on.

use std::path::PathBuf;

use serde_json::{Value, json};

use super::wait::ensure;
use super::{Node, Stage, until};

/// The arguments are the path and the name of the file. A slow copy is half done for a while.
const COMMAND: &str = r#"#!/bin/sh
archive=$(dirname "$0")
read -r state <"$archive/state"
test "$state" != Away && test ! -f "$archive/wal/$2" || exit 1
echo "$2 $(basename "$(dirname "$PWD")")" >>"$archive/senders"
if [ "$state" = Slow ]; then
    head -c $(($(wc -c <"$1") / 2)) "$1" >"$archive/wal/$2"
    sleep 2
fi
cp "$1" "$archive/wal/$2"
"#;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum State {
    Works,
    Slow,
    Away,
}

pub struct Archive(PathBuf);

impl Archive {
    pub fn new(stage: &Stage) -> Archive {
        stage.folder("shared-archive/wal");
        let archive = Archive(stage.path().join("shared-archive"));
        stage.script(&archive.0.join("store"), COMMAND);
        archive.set(State::Works);
        archive
    }

    /// The part of the nodes' YAML. Small WAL files fill quickly.
    pub fn settings(&self) -> Value {
        let dir = self.0.display();
        json!({"bootstrap": {
            "initdb": [{"encoding": "UTF8"}, {"locale": "C"}, {"wal-segsize": "1"}, "no-sync"],
            "dcs": {"postgresql": {
                "parameters": {"archive_mode": "on", "archive_command": format!("{dir}/store %p %f")},
                "recovery_conf": {"restore_command": format!("cp {dir}/wal/%f %p 2>/dev/null")},
            }},
        }})
    }

    pub fn set(&self, state: State) {
        std::fs::write(self.0.join("new-state"), format!("{state:?}\n")).unwrap();
        std::fs::rename(self.0.join("new-state"), self.0.join("state")).unwrap();
    }

    pub fn path(&self, file: &str) -> PathBuf {
        self.0.join("wal").join(file)
    }

    /// Each file that a node has begun to store, with the name of that node.
    pub fn senders(&self) -> Vec<(String, String)> {
        let text = std::fs::read_to_string(self.0.join("senders")).unwrap_or_default();
        text.lines().filter_map(|line| line.split_once(' ')).map(|(file, node)| (file.into(), node.into())).collect()
    }

    /// Waits until the archive has everything that `leader` has written so far. A crash can end the command after it has
    /// created the file; then that file is removed, as an operator would. Returns how often this was necessary.
    pub async fn catches_up(&self, leader: &Node) -> usize {
        let last = end_wal_file(leader).await;
        let mut removed = 0;
        until("the archive has the leader's WAL", async || {
            let row = leader.rows("select last_archived_wal, last_failed_wal from pg_stat_archiver").await?.remove(0);
            let status = leader.data().join("pg_wal/archive_status");
            let is_waiting = |file: &str| status.join(format!("{file}.ready")).exists();
            let (failed, senders) = (&row[1], self.senders());
            let sender = senders.iter().rfind(|(file, _)| file == failed).map(|(_, node)| node);
            let is_running = leader.value(ARCHIVING).await? != "0";
            if is_waiting(failed) && sender == Some(&leader.name) && !is_running && is_waiting(failed) {
                removed += usize::from(std::fs::remove_file(self.path(failed)).is_ok());
            }
            // After three failures, the archiver would sleep for a minute.
            leader.rows(WAKE).await?;
            ensure(!is_waiting(&last) && self.path(&last).exists(), || {
                format!("it ends with {}; {failed} has failed, and was stored by {sender:?}", row[0])
            })
        })
        .await;
        removed
    }
}

const ARCHIVING: &str = "select count(*) from pg_stat_activity where wait_event = 'ArchiveCommand'";
const WAKE: &str = "select pg_reload_conf()";

/// Completes the current WAL file, and returns its name.
pub async fn end_wal_file(leader: &Node) -> String {
    let switch = "select pg_walfile_name(pg_switch_wal() - 1) from pg_logical_emit_message(false, 'test', '')";
    leader.value(switch).await.unwrap()
}
