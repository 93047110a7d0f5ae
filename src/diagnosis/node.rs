//! What is known about one node.

use labrun_lab::model::Text;
use labrun_lab::text;

use crate::{Ending, Log};

/// What a node is for the lab. Each layer needs those before it.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord)]
pub enum Layer {
    /// A server of ZooKeeper or etcd.
    Store,
    /// A member of the cluster.
    Member,
    /// A service of the lab.
    Service,
    /// HAProxy or PgBouncer.
    Proxy,
    /// A service of a project that the lab does not know.
    #[default]
    Other,
}

/// What has become of a node's main process.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub enum Process {
    /// It was not started yet, or was stopped on request.
    #[default]
    Stopped,
    /// It has not ended.
    Running,
    /// It runs, but fails its health check with this output.
    Unhealthy(String),
    /// It has ended this many times, and is started again.
    Restarted(u32),
    /// It has ended with this exit code.
    Exited(i64),
    /// The kernel has killed it for lack of memory.
    OutOfMemory,
}

/// What is known about a node.
#[derive(Debug, Clone, Default)]
pub struct Node {
    /// Its name.
    pub name: String,
    /// The service that it is in a project.
    pub service: Option<String>,
    /// What it is for the lab.
    pub layer: Layer,
    /// Its main process.
    pub process: Process,
    /// How it fails at its job; `None` if it works, or has nothing to do with the failure.
    pub symptom: Option<Text>,
    /// Its log.
    pub log: Log,
    /// The number of messages before the failed check. It counts for a node that works except for that check.
    pub earlier_messages: u64,
    /// The number of messages before the faults that are in effect.
    pub messages_before_fault: u64,
}

impl Process {
    /// Whether it has ended by itself at least once.
    pub fn has_ended(&self) -> bool {
        self.ending().is_some()
    }

    pub(crate) fn ending(&self) -> Option<Ending> {
        match self {
            Process::Stopped | Process::Running | Process::Unhealthy(_) => None,
            Process::Restarted(_) => Some(Ending::Restarted),
            Process::Exited(_) => Some(Ending::Exited),
            Process::OutOfMemory => Some(Ending::OutOfMemory),
        }
    }
}

impl Node {
    /// Its name for the author of the project, and for the reader of the lab.
    pub fn title(&self) -> String {
        match self.service.as_ref().filter(|service| **service != self.name) {
            Some(service) => format!("{service} ({})", self.name),
            None => self.name.clone(),
        }
    }

    pub(crate) fn completed_log(&self) -> Log {
        if self.process.has_ended() { self.log.ended() } else { self.log.completed() }
    }

    /// Sets the state of the process. An engine forgets a lack of memory when it starts the container again.
    pub fn update(&mut self, process: Process) {
        if !matches!((&self.process, &process), (Process::OutOfMemory, Process::Restarted(_))) {
            self.process = process;
        }
    }

    /// What has happened to its process, if that is a failure.
    pub fn process_failure(&self) -> Option<Text> {
        let name = self.title();
        Some(match &self.process {
            Process::Stopped | Process::Running => return None,
            Process::Unhealthy(_) => {
                text!("{name} не проходит `healthcheck`", "{name} fails its `healthcheck`")
            }
            Process::Restarted(_) => {
                text!("{name} завершился и был перезапущен", "{name} has ended and was restarted")
            }
            // As the first process of a container, some programs end so after a fatal error, too.
            Process::Exited(0) => text!("{name} завершился", "{name} has ended"),
            Process::Exited(code) => {
                text!("{name} завершился с кодом {code}", "{name} has ended with exit code {code}")
            }
            Process::OutOfMemory => text!(
                "{name} остановлен из-за нехватки памяти; её ограничивает `mem_limit` или `memory`",
                "{name} was killed for lack of memory, which `mem_limit` or `memory` limits"
            ),
        })
    }
}
