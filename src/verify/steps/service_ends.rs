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

fn last_error(log: &str) -> Option<String> {
    let is_error = |line: &&str| {
        let line = line.to_lowercase();
        // An indented line belongs to a stack trace.
        !line.starts_with([' ', '\t'])
            && ["error", "exception", "fatal", "panic"].iter().any(|word| line.contains(word))
    };
    let line = log.lines().rfind(is_error)?;
    let line = labrun_lab::diagnostic::passwords::masked(line.trim());
    Some(bounded(&line, LONGEST_LINE).replace(char::is_control, " "))
}
