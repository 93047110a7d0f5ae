//! Finds the lines in which ZooKeeper or etcd logs its start, for the report.

use std::ops::ControlFlow;
use std::time::Duration;

use crate::world::World;
use labrun_deploy::LogPart;
use labrun_record::start::StoreLog;

/// The start is at the beginning, and the log of a cluster that has run for months is long.
const MAX_BYTES: usize = 256 << 10;
const LIMIT: Duration = Duration::from_secs(2);
/// A longer line is something else, and a cut could hide a secret in it from the masking.
const MAX_LINE: usize = 400;
/// What the servers log when they start, open their port and have a leader.
const MILESTONES: [&str; 8] = [
    "Server environment:zookeeper.version=",
    "Starting server",
    "binding to port",
    "LEADER ELECTION TOOK",
    "etcd Version:",
    "elected leader",
    "ready to serve client requests",
    "serving client traffic",
];

/// The excerpt for the first server of the store. `None` if its log has no such lines, or cannot be read.
pub(crate) async fn excerpt(world: &dyn World) -> Option<StoreLog> {
    let server = world.deployment().nodes.iter().find(|node| node.service.dcs().is_some())?;
    let mut log = Vec::new();
    let mut take = |piece: &[u8]| {
        log.extend_from_slice(piece);
        if log.len() < MAX_BYTES { ControlFlow::Continue(()) } else { ControlFlow::Break(()) }
    };
    tokio::time::timeout(LIMIT, world.logs(&server.name, LogPart::All, &mut take)).await.ok()?.ok()?;

    let lines = milestones(&String::from_utf8_lossy(&log));
    if lines.is_empty() {
        return None;
    }
    Some(StoreLog { node: server.name.clone(), lines })
}

/// The first line about each milestone, in the order of the log.
fn milestones(log: &str) -> Vec<String> {
    let mut missing = MILESTONES.to_vec();
    let mut lines = Vec::new();
    for line in log.lines().filter(|line| line.len() <= MAX_LINE) {
        if let Some(place) = missing.iter().position(|words| line.contains(words)) {
            missing.remove(place);
            lines.push(line.to_owned());
        }
    }
    lines
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_first_start_is_shown() {
        let log = "1 INFO Starting server\n2 INFO maxSessionTimeout set to 40000\n3 INFO binding to port /0.0.0.0:2181\n\
                   4 INFO Starting server\n";
        assert_eq!(milestones(log), ["1 INFO Starting server", "3 INFO binding to port /0.0.0.0:2181"]);
    }
}
