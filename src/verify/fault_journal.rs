//! The journal of faults. Each fault is recorded before it is injected, so that a later labrun can undo it.
//!
//! It is the file `faults.jsonl` in the deployment's folder, with one [`Entry`] per line; each line is synced to disk.
//! The last entry of a fault shows its state. An incomplete last line (labrun was killed while writing it) is ignored,
//! because the fault was not injected yet.

use std::fs::{File, OpenOptions};
use std::io::{self, Write};
use std::path::{Path, PathBuf};

use serde::{Deserialize, Serialize};
use serde_json::{Map, Value};

use labrun_lab::model::FaultKind;

/// The journal's file in a deployment's folder.
pub const FILE: &str = "faults.jsonl";

/// The state of a fault.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum State {
    /// About to be injected; also if labrun was killed during the injection.
    Planned,
    /// Injected, and its effect was verified.
    Active,
    /// Undone, or needs no undoing.
    Undone,
}

/// A fault and its targets.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct FaultSpec {
    /// The kind.
    pub kind: FaultKind,
    /// The nodes.
    pub nodes: Vec<String>,
    /// The nodes at the other end, for a fault of a connection.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub to: Vec<String>,
    /// Affects only traffic from `nodes` to `to`.
    #[serde(default)]
    pub one_way: bool,
    /// The additional delay of packets, in ms.
    #[serde(default)]
    pub delay_ms: u64,
    /// The packet loss, in percent.
    #[serde(default)]
    pub loss: u8,
    /// For a change of the dynamic configuration: the values that undo it. It hits no node, so its kind is `heal`.
    #[serde(default, skip_serializing_if = "Map::is_empty")]
    pub former_settings: Map<String, Value>,
}

/// A line of the journal.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Entry {
    /// The id of the fault, unique in its deployment: `RUN-N`.
    pub id: String,
    /// Its state.
    pub state: State,
    /// The fault and its targets.
    #[serde(flatten)]
    pub spec: FaultSpec,
    /// The role of the node at that time.
    pub role: Option<String>,
    /// When (RFC 3339).
    pub at: String,
}

impl FaultSpec {
    /// A fault of a single node.
    pub fn to_node(kind: FaultKind, node: &str) -> FaultSpec {
        FaultSpec {
            kind,
            nodes: vec![node.to_owned()],
            to: Vec::new(),
            one_way: false,
            delay_ms: 0,
            loss: 0,
            former_settings: Map::new(),
        }
    }

    /// `pause pg-master`, `cut zoo -> pg-master`.
    pub fn words(&self) -> String {
        if !self.former_settings.is_empty() {
            let names: Vec<&str> = self.former_settings.keys().map(String::as_str).collect();
            return format!("configure {}", names.join(", "));
        }
        let nodes = self.nodes.join(", ");
        let arrow = if self.one_way { "->" } else { "<->" };
        let to = if self.to.is_empty() { String::new() } else { format!(" {arrow} {}", self.to.join(", ")) };
        format!("{} {nodes}{to}", self.kind.word())
    }
}

/// The journal of one deployment.
#[derive(Debug)]
pub struct Journal {
    path: PathBuf,
}

impl Journal {
    /// The journal in the deployment's folder.
    pub fn of(deployment_dir: &Path) -> Journal {
        Journal { path: deployment_dir.join(FILE) }
    }

    /// Appends an entry and syncs it to disk.
    pub fn write(&self, entry: &Entry) -> io::Result<()> {
        let is_new = !self.path.exists();
        let mut file = OpenOptions::new().create(true).append(true).open(&self.path)?;
        let mut line = serde_json::to_vec(entry)?;
        line.push(b'\n');
        file.write_all(&line)?;
        file.sync_data()?;
        match self.path.parent() {
            Some(folder) if is_new => File::open(folder)?.sync_all(),
            _ => Ok(()),
        }
    }

    /// The faults that are not undone, oldest first. Empty if there is no journal.
    pub fn pending(&self) -> io::Result<Vec<Entry>> {
        Ok(pending(&self.text()?))
    }

    /// The latest state of every fault, oldest first.
    pub fn all(&self) -> io::Result<Vec<Entry>> {
        let mut all: Vec<Entry> = Vec::new();
        for entry in entries(&self.text()?) {
            match all.iter_mut().find(|other| other.id == entry.id) {
                Some(known) => *known = entry,
                None => all.push(entry),
            }
        }
        Ok(all)
    }

    /// The node of `stopped` that was stopped or killed last while it had this role.
    pub fn stopped_as(&self, role: &str, stopped: &[String]) -> io::Result<Option<String>> {
        let text = self.text()?;
        let newest = entries(&text).filter(|entry| {
            let ended = matches!(entry.spec.kind, FaultKind::Stop | FaultKind::Kill);
            ended && entry.role.as_deref() == Some(role)
        });
        let nodes = newest.flat_map(|entry| entry.spec.nodes).filter(|node| stopped.contains(node));
        Ok(nodes.last())
    }

    fn text(&self) -> io::Result<String> {
        match std::fs::read_to_string(&self.path) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(String::new()),
            read => read,
        }
    }
}

fn entries(text: &str) -> impl Iterator<Item = Entry> {
    text.lines().filter_map(|line| serde_json::from_str(line).ok())
}

fn pending(text: &str) -> Vec<Entry> {
    let mut open: Vec<Entry> = Vec::new();
    for entry in entries(text) {
        open.retain(|other| other.id != entry.id);
        if entry.state != State::Undone {
            open.push(entry);
        }
    }
    open
}

#[cfg(test)]
mod tests {
    use super::*;

    fn entry(id: &str, state: State) -> Entry {
        let spec = FaultSpec::to_node(FaultKind::Stop, "pg-master");
        Entry { id: id.into(), state, spec, role: Some("leader".into()), at: "2026-11-23T06:12:40Z".to_owned() }
    }

    #[test]
    fn faults_are_pending_until_they_are_undone_even_if_only_planned() {
        let folder = tempfile::tempdir().unwrap();
        let journal = Journal::of(folder.path());
        assert_eq!(journal.pending().unwrap(), []);
        for entry in [
            entry("r-1", State::Planned),
            entry("r-1", State::Active),
            entry("r-2", State::Planned),
            entry("r-1", State::Undone),
        ] {
            journal.write(&entry).unwrap();
        }
        assert_eq!(journal.pending().unwrap(), [entry("r-2", State::Planned)]);
        assert_eq!(journal.all().unwrap(), [entry("r-1", State::Undone), entry("r-2", State::Planned)]);
    }

    #[test]
    fn the_node_that_was_stopped_last_in_a_role_is_found() {
        let folder = tempfile::tempdir().unwrap();
        let journal = Journal::of(folder.path());
        for (id, node) in [("1", "a"), ("2", "b"), ("3", "c")] {
            let spec = FaultSpec::to_node(FaultKind::Stop, node);
            journal.write(&Entry { spec, ..entry(id, State::Undone) }).unwrap();
        }
        let found = |role: &str, stopped: &[&str]| {
            let stopped: Vec<String> = stopped.iter().map(|node| (*node).to_owned()).collect();
            journal.stopped_as(role, &stopped).unwrap()
        };
        assert_eq!(found("leader", &["a", "b"]).as_deref(), Some("b"));
        assert_eq!(found("leader", &[]), None);
        assert_eq!(found("replica", &["a"]), None);
    }

    #[test]
    fn an_incomplete_line_is_ignored() {
        let whole = serde_json::to_string(&entry("r-1", State::Active)).unwrap();
        let text = format!("{whole}\n{}", &whole[..20]);
        assert_eq!(pending(&text).len(), 1);
    }
}
