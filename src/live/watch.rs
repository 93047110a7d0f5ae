//! Watches a deployment and keeps its [`Story`] up to date. It observes the cluster itself and reads the files that a
//! verification writes.

use std::collections::BTreeMap;
use std::ops::ControlFlow;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use jiff::Timestamp;
use serde::Deserialize;

use crate::story::{Fault, Recorded, Stepping, Story};
use crate::writer::Writer;
use labrun_deploy::lock::running_command;
use labrun_deploy::{Backend, Deployment, LogPart, NodeStatus};
use labrun_lab::model::Text;
use labrun_record::Run;
use labrun_record::run::RoleChange;
use labrun_verify::Recorder;
use labrun_verify::faults::journal::{Entry, Journal, State};
use labrun_verify::stepping::listing;
use labrun_verify::stepping::protocol::{self, Message, Request};
use labrun_verify::watch::Watcher;
use labrun_verify::watch::tail::Tail;

/// The lines of each log that are read at the start.
const FIRST_LINES: usize = 1_000;
/// How long the logs are read after a role change, in ms. The line that explains it can be written later.
const EXPLAINING: u64 = 5_000;

/// Watches one deployment.
pub struct Watch {
    backend: Box<dyn Backend>,
    watcher: Watcher,
    recorder: Arc<Recorder>,
    /// The start of the recorder's clock, in ms since 1970.
    epoch: u64,
    story: Story,
    newest: Newest,
    log_ends: BTreeMap<String, u64>,
    writer: Option<Writer>,
    /// The changes in the states of the services.
    states: Vec<RoleChange>,
}

/// The files of the newest run.
#[derive(Debug, Default)]
struct Newest {
    folder: Option<PathBuf>,
    events: Tail,
    history: Tail,
}

/// The part of `run.json` that exists from the start of a run.
#[derive(Deserialize)]
struct Head {
    id: String,
    started: String,
    versions: BTreeMap<String, String>,
}

fn now() -> u64 {
    since_1970(Timestamp::now())
}

fn since_1970(time: Timestamp) -> u64 {
    u64::try_from(time.as_millisecond()).unwrap_or(0)
}

impl Watch {
    /// Starts to watch. `lab` is the deployed lab, as a run without results.
    pub fn start(deployment: Deployment, lab: Run) -> Watch {
        let recorder = Arc::new(Recorder::new(Vec::new()));
        let epoch = now();
        let watcher = Watcher::start(&deployment, &recorder);
        let story = Story::new(lab, watcher.samples.members().to_vec(), epoch);
        let backend = deployment.backend();
        let (newest, log_ends) = Default::default();
        Watch { backend, watcher, recorder, epoch, story, newest, log_ends, writer: None, states: Vec::new() }
    }

    /// Starts or stops the page's own workload.
    pub async fn write(&mut self, on: bool) -> Result<(), Text> {
        match (on, self.writer.take()) {
            (true, None) => {
                let pace = &self.watcher.pace;
                let writer = Writer::start(&*self.backend, &self.recorder, pace).await?;
                self.writer = Some(writer);
            }
            (false, Some(writer)) => {
                writer.stop(&*self.backend, &mut self.story.own_writes).await;
            }
            (_, unchanged) => self.writer = unchanged,
        }
        Ok(())
    }

    /// Reads everything that is new.
    pub async fn look(&mut self) -> &Story {
        self.story.now = now();
        let epoch = self.epoch;
        let own = self.watcher.samples.take().into_iter().map(|mut sample| {
            sample.at_us += epoch * 1000;
            sample
        });
        self.story.observed(own.collect());
        let roles = self.recorder.roles().into_iter();
        self.story.roles = roles.map(|change| RoleChange { at_ms: change.at_ms + epoch, ..change }).collect();
        self.read_states().await;
        self.story.roles.extend(self.states.iter().cloned());
        self.story.roles.sort_by_key(|change| change.at_ms);
        if let Ok(entries) = Journal::of(&self.backend.deployment().dir).all() {
            self.story.faults = entries.into_iter().filter_map(fault).collect();
            self.story.faults.sort_by_key(|fault| fault.at);
        }
        self.story.busy = running_command(&self.backend.deployment().dir).map(|holder| holder.command);
        self.newest.read(&self.backend.deployment().dir, &mut self.story);
        self.story.stepping = match &self.story.busy {
            Some(command) if command.ends_with("step") => stepping(&self.backend.deployment().dir).await,
            _ => None,
        };
        if let Some(writer) = &self.writer {
            writer.read(&mut self.story.own_writes);
        }
        if self.story.run.as_ref().is_some_and(|run| run.ended.is_none()) {
            // A verification has its own workloads, which must not be disturbed.
            let _ = self.write(false).await;
        }
        // More often while something happens, so that its phases are exact.
        let is_quiet = self.story.has_leader() && !self.story.is_writing() && !self.has_changed(EXPLAINING);
        self.watcher.pace.set_busy(!is_quiet);
        if self.log_ends.is_empty() || self.has_changed(EXPLAINING) {
            self.read_logs().await;
        }
        &self.story
    }

    /// Whether a role changed or a fault was injected in the last `ms`.
    fn has_changed(&self, ms: u64) -> bool {
        let Story { roles, faults, now, .. } = &self.story;
        let changes = roles.iter().map(|change| change.at_ms).chain(faults.iter().map(|fault| fault.at));
        changes.max().is_some_and(|last| last + ms > *now)
    }

    /// For services without roles, their states take that place in the story.
    async fn read_states(&mut self) {
        let deployment = self.backend.deployment();
        for node in deployment.services().filter(|node| !deployment.role_groups().any(|group| group.has(&node.name))) {
            let state = match self.backend.status(&node.name).await {
                Ok(NodeStatus::Stopped) => "down",
                Ok(status) => status.word(),
                Err(_) => "unknown",
            };
            if self.states.iter().rfind(|change| change.node == node.name).is_none_or(|last| last.role != state) {
                let (node, role) = (node.name.clone(), state.to_owned());
                self.states.push(RoleChange { at_ms: self.story.now, node, role, timeline: None });
            }
        }
    }

    async fn read_logs(&mut self) {
        for node in self.backend.deployment().postgres_nodes() {
            let part = self.log_ends.get(&node.name).map_or(LogPart::Last(FIRST_LINES), |end| LogPart::After(*end));
            let mut text = Vec::new();
            let mut take = |piece: &[u8]| {
                text.extend_from_slice(piece);
                ControlFlow::Continue(())
            };
            // A log that cannot be read explains nothing, but the rest of the page still works.
            if let Ok(end) = self.backend.logs(&node.name, part, &mut take).await {
                self.log_ends.insert(node.name.clone(), end);
                let log = self.story.logs.entry(node.name.clone()).or_default();
                log.extend(&self.backend.deployment().plan.masked(&String::from_utf8_lossy(&text)), self.story.now);
            }
        }
    }
}

/// A fault in the journal. A planned fault counts, because it is being injected.
fn fault(entry: Entry) -> Option<Fault> {
    let at = since_1970(entry.at.parse().ok()?);
    let words = entry.spec.words();
    Some(Fault { at, kind: entry.spec.kind, nodes: entry.spec.nodes, words, is_active: entry.state != State::Undone })
}

impl Newest {
    /// Reads the new lines of the newest run, and starts again if there is a newer one.
    fn read(&mut self, dir: &Path, story: &mut Story) {
        let folder = labrun_operation::folder_link::follow(&dir.join("runs/latest")).canonicalize().ok();
        if folder != self.folder {
            *self = Newest { folder, ..Newest::default() };
            story.run = None;
        }
        let Some(folder) = &self.folder else { return };
        if story.run.is_none() {
            // It is written shortly after the start of the run.
            let head = std::fs::read(folder.join("run.json")).ok();
            let Some(head) = head.and_then(|text| serde_json::from_slice::<Head>(&text).ok()) else { return };
            let Ok(started) = head.started.parse() else { return };
            story.run = Some(Recorded::new(head.id, since_1970(started)));
            story.lab.versions.extend(head.versions);
        }
        let Some(run) = &mut story.run else { return };
        self.events.lines(&folder.join("events.jsonl"), |line| {
            if let Ok(event) = serde_json::from_slice(line) {
                run.take(event);
            }
        });
        self.history.lines(&folder.join("history.jsonl"), |line| {
            if let Ok(line) = serde_json::from_slice(line) {
                run.writes.take(&line);
            }
        });
        // A labrun that was killed writes no last event. The lock is taken before the run starts.
        if run.ended.is_none() && running_command(dir).is_none() {
            run.end(run.latest);
        }
    }
}

/// The state of the session of step-by-step mode, if it answers.
async fn stepping(dir: &Path) -> Option<Stepping> {
    let mut connection = protocol::connect(dir).await.ok()??;
    connection.send(&Request::List).await.ok()?;
    while let Some(message) = connection.receive::<Message>().await.ok()? {
        if let Message::Listing { parts, failed, .. } = message {
            let mut steps = parts.into_iter().flat_map(|part| part.checks).flat_map(|check| check.steps);
            let next = steps.find(|step| step.state == listing::State::Next).map(|step| step.title);
            return Some(Stepping { next, has_failed: failed.is_some() });
        }
    }
    None
}
