//! Notices services that end by themselves. Their supervisor starts them again, so a check could pass without seeing it.

use std::collections::BTreeMap;
use std::ops::ControlFlow;

use crate::faults::Faults;
use crate::steps::bounded;
use crate::world::World;
use labrun_deploy::{LogPart, NodeStatus};
use labrun_record::application::Ending;
use labrun_topology::Service;

/// How much of the end of a log is searched for an error, in bytes.
const LOG_END: usize = 64 * 1024;
/// The longest quoted line, in characters.
const LONGEST_LINE: usize = 200;
/// How many of the last errors can be the cause of an end.
const LAST_ERRORS: usize = 8;
const ERROR_WORDS: [&str; 4] = ["error", "exception", "fatal", "panic"];
/// What PostgreSQL, its drivers and the system say when a session fails.
const DATABASE_WORDS: [&str; 12] = [
    "terminating connection",
    "read-only transaction",
    "the database system is",
    "server closed the connection",
    "could not connect",
    "connection to server",
    "connection refused",
    "connection reset",
    "connection terminated",
    "econnre",
    "broken pipe",
    "sqlstate",
];

/// The services of a deployment since some moment.
#[derive(Default)]
pub struct ServiceWatch {
    services: BTreeMap<String, Watched>,
    /// The number of faults at the last look.
    known_faults: usize,
}

struct Watched {
    /// How often it had ended at the last look, by its supervisor's count.
    count: Option<u32>,
    /// How often it has ended by itself since the watch began.
    own_ends: u32,
    log_mark: Option<u64>,
}

impl ServiceWatch {
    pub async fn begin(world: &dyn World, faults: &Faults) -> ServiceWatch {
        let mut services = BTreeMap::new();
        for node in world.deployment().nodes.iter().filter(|node| matches!(node.service, Service::Generic { .. })) {
            let count = count_of_ends(&node.name, world).await;
            let log_mark = world.logs(&node.name, LogPart::Last(0), &mut |_| ControlFlow::Continue(())).await.ok();
            services.insert(node.name.clone(), Watched { count, own_ends: 0, log_mark });
        }
        ServiceWatch { services, known_faults: faults.injected().len() }
    }

    /// A fault ends a service on purpose, and its start resets the count. So look before each fault, and after it.
    pub async fn look(&mut self, world: &dyn World, faults: &Faults) {
        let mut injected = faults.injected();
        let new_faults = injected.split_off(self.known_faults.min(injected.len()));
        self.known_faults += new_faults.len();

        for (node, watched) in &mut self.services {
            let count = count_of_ends(node, world).await;
            let was_hit =
                new_faults.iter().any(|fault| !fault.spec().kind.is_of_network() && fault.spec().nodes.contains(node));
            if let Some((before, now)) = watched.count.zip(count)
                && !was_hit
            {
                watched.own_ends += now.saturating_sub(before);
            }
            watched.count = count;
        }
    }

    /// The services that had ended by the last look.
    pub async fn endings(&self, world: &dyn World) -> Vec<Ending> {
        let mut all = Vec::new();
        for (node, watched) in self.services.iter().filter(|(_, watched)| watched.own_ends > 0) {
            let last_error = match watched.log_mark {
                Some(mark) => last_error(&log_after(node, mark, world).await),
                None => None,
            };
            let last_error = last_error.map(|line| world.deployment().plan.masked(&line));
            all.push(Ending { node: node.clone(), times: watched.own_ends, last_error });
        }
        all
    }
}

/// `None` if that is unknown.
async fn count_of_ends(node: &str, world: &dyn World) -> Option<u32> {
    match world.status(node).await.ok()? {
        NodeStatus::Running { restarts, .. } => Some(restarts),
        NodeStatus::Failing { restarts, .. } => Some(restarts + 1),
        // A container without a restart policy stays so.
        NodeStatus::Stopped => Some(1),
        NodeStatus::Frozen => None,
    }
}

async fn log_after(node: &str, mark: u64, world: &dyn World) -> String {
    let mut end = Vec::new();
    let mut keep_end = |piece: &[u8]| {
        end.extend_from_slice(piece);
        end.drain(..end.len().saturating_sub(LOG_END));
        ControlFlow::Continue(())
    };
    // What could be read is still of use.
    let _ = world.logs(node, LogPart::After(mark), &mut keep_end).await;
    String::from_utf8_lossy(&end).into_owned()
}

/// The last error in a log. A crash often ends with general lines such as “Database error.”, so one of the last few errors that
/// says what the database did is preferred.
fn last_error(log: &str) -> Option<String> {
    let errors: Vec<&str> = log.lines().rev().filter(|line| is_error(line)).take(LAST_ERRORS).collect();
    let line = errors.iter().find(|line| is_about_database(line)).or(errors.first())?;
    Some(quoted(line))
}

pub(super) fn is_error(line: &str) -> bool {
    // An indented line belongs to a stack trace.
    !line.starts_with([' ', '\t']) && (has_any(line, &ERROR_WORDS) || is_about_database(line))
}

pub(super) fn is_about_database(line: &str) -> bool {
    has_any(line, &DATABASE_WORDS)
}

fn has_any(line: &str, words: &[&str]) -> bool {
    let line = line.to_lowercase();
    words.iter().any(|word| line.contains(word))
}

/// A line of a log, short and without what looks like a password.
pub(super) fn quoted(line: &str) -> String {
    let line = labrun_lab::diagnostic::passwords::masked(line.trim());
    bounded(&line, LONGEST_LINE).replace(char::is_control, " ")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_error_of_the_database_is_preferred_to_the_general_lines_after_it() {
        let cause = "error: terminating connection due to administrator command";
        let log =
            format!("{cause}\n    at parse (error.js:1)\nEmitted 'error' event on BoundPool instance at:\nstarted\n");
        assert_eq!(last_error(&log).as_deref(), Some(cause));
        assert_eq!(last_error("Error: one\nError: two\ndone\n").as_deref(), Some("Error: two"));
    }
}
