//! Pairs of a mistake and the closest form that works. Only the first of each pair may be reported.

mod builds;
mod env_files;
mod instructions;
mod plain_servers;
mod postgres_conf;
mod second_mistakes;
mod servers;
mod settings;
mod starts;

use super::cases::{COMPOSE, DOCKERFILE, Edit, HAPROXY, PATRONI, SCRIPT, SYSTEM_PIP, reports, warnings, written};

/// The wrong text, the right one, and a part of the message.
type Pair = (&'static str, &'static str, &'static str);

const NO_COMMAND: Edit = (COMPOSE, "    command: patroni /etc/patroni.yml\n", "");
const START: Edit = ("start.sh", "", "#!/bin/sh\nexec patroni /etc/patroni.yml\n");
const ETCD: &str = "image: quay.io/coreos/etcd:v3.5.21";

/// Puts each text in the place of `§` in the edits.
#[track_caller]
fn assert_pairs(edits: &[Edit], pairs: &[Pair]) {
    let mut failures = Vec::new();
    for (wrong, right, message) in pairs {
        for (text, is_wrong) in [(wrong, true), (right, false)] {
            let edits: Vec<Edit> =
                edits.iter().map(|(file, old, new)| (*file, *old, &*new.replace('§', text).leak())).collect();
            if reports(&edits, message) != is_wrong {
                failures.push(format!("{text:?}: expected {is_wrong} for {message:?}"));
            }
        }
    }
    assert!(failures.is_empty(), "{}", failures.join("\n"));
}
