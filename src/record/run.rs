//! A run: one complete verification. This is the content of `run.json`, and the only input of a report.

use std::collections::BTreeMap;

use indexmap::IndexMap;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::Value;
use sha2::{Digest, Sha256};

use super::assessment::Note;
use super::drill::ClusterFacts;
use super::outage::{NoElection, Phase};
use super::{Fact, Verdict};
use crate::start::Start;
use labrun_diagnosis::Diagnosis;
use labrun_lab::answers::GradedAnswer;
use labrun_lab::model::{DcsKind, Experiment, LabFile, Step, Text, WorkloadStart};
use labrun_lab::results;
use labrun_topology::{ConfigFile, Service, Timing};

/// The format of run.json.
pub const RUN_FORMAT: &str = "labrun-run/v1";
/// The name that replaces a part in the scopes of experiments.
pub const QUESTIONS: &str = "questions";

/// Whether a step with this action tries several faults, and its table has the results and the evidence of each.
pub fn has_own_table(action: &str) -> bool {
    [results::survival::ACTION, results::application::ACTION].contains(&action)
}

/// One verification.
#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
pub struct Run {
    /// `labrun-run/v1`.
    pub format: String,
    /// The run's id: its start in UTC, `20261123T061240Z`.
    pub id: String,
    /// labrun's version.
    pub labrun_version: String,
    /// The deployment's name.
    pub deployment: String,
    /// The backend (`local`).
    pub backend: String,
    /// When it started (RFC 3339).
    pub started: String,
    /// How long it took, in ms.
    pub took_ms: u64,
    /// From the start of `deploy` until the cluster was ready, in ms, if known.
    pub ready_after_ms: Option<u64>,
    /// The lab file.
    pub lab: LabFile,
    /// SHA-256 of the lab file, in hex.
    pub lab_sha256: String,
    /// The nodes as deployed.
    pub nodes: Vec<NodeFacts>,
    /// Versions of the programs by name (`postgres`, `zookeeper`, `etcd`, `haproxy`, `labrun-agent`), as observed.
    pub versions: BTreeMap<String, String>,
    /// The settings from which deadlines are derived.
    pub timing: Timing,
    /// The files of the rendered compose project. Their passwords are those of the lab file, which are examples.
    pub project: Vec<ConfigFile>,
    /// The verdict of the whole run.
    pub verdict: Verdict,
    /// Points reached, and the maximum (`infra_error` counts in neither).
    pub points: (u32, u32),
    /// The parts, in order.
    pub parts: Vec<PartResult>,
    /// All observations.
    pub facts: Vec<Fact>,
    /// The role changes of the nodes.
    pub timeline: Vec<RoleChange>,
    /// The outages that workloads measured.
    pub outages: Vec<Outage>,
    /// The experiments for control questions, and their results.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub tried: Vec<Tried>,
    /// The student's answers to control questions.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub answers: Vec<GradedAnswer>,
    /// The instructor's lab, if the checks and questions are from there.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub checks_from: Option<String>,
    /// Notes about the run as a whole: for example that only one part was run, that the run was interrupted, or that
    /// nodes were started that an earlier run had left stopped.
    #[serde(default)]
    pub notes: Vec<Note>,
    /// What labrun changed in the copy of a project that the checks ran on, in whole sentences.
    #[serde(default, skip_serializing_if = "Vec::is_empty", serialize_with = "labrun_lab::bilingual")]
    pub changes_in_copy: Vec<Text>,
    /// What the report shows of the project's start.
    #[serde(default, skip_serializing_if = "Start::is_empty")]
    pub start: Start,
    /// The cluster, if the run is a drill.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub drill: Option<ClusterFacts>,
    /// The lab's own templates. Earlier versions did not store them.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub templates: Option<OwnTemplates>,
    /// The errors that `labrun check` has found in the project's files.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub mistakes: Vec<FileMistake>,
    /// The warnings about the lab that it does not accept.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub warnings: Vec<LabWarning>,
}

/// A warning about a lab.
#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
pub struct LabWarning {
    /// Its code.
    pub code: String,
    /// What is wrong.
    #[serde(serialize_with = "labrun_lab::bilingual")]
    pub message: Text,
}

/// What the report needs of the lab's folder.
#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
pub struct OwnTemplates {
    /// The lab that has them: its absolute path, or `builtin:NAME`.
    pub lab: String,
    /// The texts by their path below `templates/`, except model answers and those of hidden checks.
    pub files: BTreeMap<String, String>,
}

/// An error in a file of a project.
#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
pub struct FileMistake {
    /// The file and the line.
    pub place: Option<String>,
    /// What is wrong.
    #[serde(serialize_with = "labrun_lab::bilingual")]
    pub message: Text,
    /// What to do.
    #[serde(serialize_with = "labrun_lab::bilingual")]
    pub help: Option<Text>,
}

/// The value of `run` in expressions. `random` follows from the nanosecond of the start, which no server sees. It begins with
/// a letter, so that it is never compared as a number.
pub fn run_values(id: &str, started: &str) -> serde_json::Value {
    let digits = String::from_iter(Sha256::digest(started).iter().take(6).map(|byte| format!("{byte:02x}")));
    serde_json::json!({"id": id, "random": format!("r{digits}")})
}

impl Run {
    /// The diagnosis of the first check that ran and did not pass.
    pub fn diagnosis(&self) -> Option<&Diagnosis> {
        let mut checks = self.parts.iter().flat_map(|part| &part.checks);
        checks.find(|check| !matches!(check.verdict, Verdict::Pass | Verdict::Skipped))?.diagnosis.as_ref()
    }

    /// The value of `checks` in questions: what each passed check has captured.
    pub fn captured(&self) -> Value {
        let passed = self.parts.iter().flat_map(|part| &part.checks).filter(|check| check.verdict == Verdict::Pass);
        passed.map(|check| (check.id.clone(), serde_json::json!(check.captures))).collect()
    }

    /// The values for questions, with these facts about the project.
    pub fn question_values(&self, project_facts: &Value) -> Value {
        labrun_lab::answers::values(project_facts, &self.lab, Some(self.captured()))
    }

    /// Whether the lab has PostgreSQL nodes. Without them there is no cluster.
    pub fn has_postgres(&self) -> bool {
        self.nodes.iter().any(|node| node.service.member().is_some())
    }

    /// Whether PostgreSQL had no agents.
    pub fn is_plain(&self) -> bool {
        self.nodes.iter().any(|node| node.service.is_plain())
    }

    /// The name of the DCS. That of an attached cluster can be unknown.
    pub fn dcs_name(&self) -> &'static str {
        self.nodes.iter().find_map(|node| node.service.dcs()).map_or("DCS", DcsKind::name)
    }

    /// The kind of the DCS. It is ZooKeeper if there is no such node.
    pub fn dcs(&self) -> DcsKind {
        self.nodes.iter().find_map(|node| node.service.dcs()).unwrap_or(DcsKind::Zookeeper)
    }

    /// The servers of the store that a node belongs to or uses; without a node, those of all stores.
    pub fn store_of(&self, node: Option<&str>) -> Vec<&NodeFacts> {
        let own = node.and_then(|node| labrun_lab::stores::separate(&self.lab.topology, node));
        let servers = self.nodes.iter().filter(|node| node.service.dcs().is_some());
        servers.filter(|server| own.as_ref().is_none_or(|own| own.contains(&server.name.as_str()))).collect()
    }
}

/// A node, for the report.
#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
pub struct NodeFacts {
    /// Its name.
    pub name: String,
    /// What runs on it.
    pub service: Service,
    /// Its service in a compose project, if labrun has found it there by what the containers do.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub compose_service: Option<String>,
    /// Its address.
    pub address: String,
    /// Published ports: (host port, node port).
    pub published: Vec<(u16, u16)>,
}

/// The result of a part.
#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
pub struct PartResult {
    /// The part's id.
    pub id: String,
    /// Its heading.
    #[serde(serialize_with = "labrun_lab::bilingual")]
    pub title: Text,
    /// Its verdict.
    pub verdict: Verdict,
    /// The reason, unless it passed.
    #[serde(serialize_with = "labrun_lab::bilingual")]
    pub reason: Option<Text>,
    /// Its checks.
    pub checks: Vec<CheckResult>,
}

/// The result of a check.
#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
pub struct CheckResult {
    /// Its id in the lab.
    pub id: String,
    /// The name of the check's file.
    pub uses: String,
    /// Its title.
    #[serde(serialize_with = "labrun_lab::bilingual")]
    pub title: Text,
    /// What a pass proves.
    #[serde(serialize_with = "labrun_lab::bilingual")]
    pub proves: Text,
    /// Its verdict.
    pub verdict: Verdict,
    /// The reason, unless it passed.
    #[serde(serialize_with = "labrun_lab::bilingual")]
    pub reason: Option<Text>,
    /// Points reached, and the maximum.
    pub points: (u32, u32),
    /// Its parameters, with their values.
    pub params: IndexMap<String, Value>,
    /// The values that its steps captured, by name.
    pub captures: IndexMap<String, Value>,
    /// Its steps, up to the last one that ran.
    pub steps: Vec<StepResult>,
    /// Its start and end, in ms since the start of the run.
    pub span_ms: (u64, u64),
    /// Whether students do not have this check. Reports for them do not contain its steps.
    #[serde(default, skip_serializing_if = "is_false")]
    pub hidden: bool,
    /// What the nodes showed when it did not pass.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub diagnosis: Option<Diagnosis>,
    /// What the lab has accepted or left out, and what lies outside the claim. Earlier versions did not store it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub notes: Option<Vec<Note>>,
}

/// The result of a step.
#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
pub struct StepResult {
    /// Its id within the check.
    pub id: String,
    /// Its title.
    #[serde(serialize_with = "labrun_lab::bilingual")]
    pub title: Text,
    /// The kind of action (`sql`).
    pub action: String,
    /// The step as its check defines it, without its texts. Earlier versions did not store it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub definition: Option<Value>,
    /// In place of a missing definition: the step of today's included check. It can differ from the step that ran, so it is
    /// never stored, and is no evidence.
    #[serde(skip)]
    pub borrowed_definition: Option<Box<Step>>,
    /// Its verdict.
    pub verdict: Verdict,
    /// The reason, unless it passed, with the expected and the observed values.
    #[serde(serialize_with = "labrun_lab::bilingual")]
    pub reason: Option<Text>,
    /// The step's hint, if it did not pass. It is also a part of the reason.
    #[serde(default, skip_serializing_if = "Option::is_none", serialize_with = "labrun_lab::bilingual")]
    pub hint: Option<Text>,
    /// The expression that decided against it, with its values, unless the reason already has them.
    #[serde(default, skip_serializing_if = "Option::is_none", serialize_with = "labrun_lab::bilingual")]
    pub condition: Option<Text>,
    /// Its deadline, in ms, and how it was derived.
    pub deadline: Option<(u64, String)>,
    /// The ids of its facts.
    pub facts: Vec<String>,
    /// Its start and end, in ms since the start of the run.
    pub span_ms: (u64, u64),
    /// The earlier attempts of a stepping session, which do not count, in order.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub earlier: Vec<Earlier>,
    /// Which of its conditions an answer has violated, counted from 0 through `expect`, `never` and those of the action.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub violated: Vec<usize>,
    /// Why it did not pass. Earlier versions did not store it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub outcome: Option<crate::StepOutcome>,
}

/// An earlier attempt of a repeated step.
#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
pub struct Earlier {
    /// Its verdict.
    pub verdict: Verdict,
    /// The reason.
    #[serde(serialize_with = "labrun_lab::bilingual")]
    pub reason: Option<Text>,
    /// The ids of its facts.
    pub facts: Vec<String>,
    /// Its start and end, in ms since the start of the run.
    pub span_ms: (u64, u64),
}

impl StepResult {
    /// All attempts so far, including this one, as earlier attempts.
    pub fn as_earlier(self) -> Vec<Earlier> {
        let StepResult { verdict, reason, facts, span_ms, mut earlier, .. } = self;
        earlier.push(Earlier { verdict, reason, facts, span_ms });
        earlier
    }
}

/// The experiment for a control question. Its verdict shows whether the experiment could be completed; it affects no
/// other verdict.
#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
pub struct Tried {
    /// The question's id.
    pub question: String,
    /// The experiment.
    pub experiment: Experiment,
    /// `pass` if it was completed, `skipped` if it is not possible here.
    pub verdict: Verdict,
    /// The reason, unless it passed.
    #[serde(serialize_with = "labrun_lab::bilingual")]
    pub reason: Option<Text>,
    /// Its steps, up to the last one that ran.
    pub steps: Vec<StepResult>,
    /// Its start and end, in ms since the start of the run.
    pub span_ms: (u64, u64),
}

impl Tried {
    /// An experiment that has not run yet.
    pub fn of(question: &str, experiment: Experiment) -> Tried {
        let (question, verdict) = (question.to_owned(), Verdict::Skipped);
        Tried { question, experiment, verdict, reason: None, steps: Vec::new(), span_ms: (0, 0) }
    }
}

/// A change of a node's role, as reported by the DCS and the nodes.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct RoleChange {
    /// When, in ms since the run's start.
    pub at_ms: u64,
    /// The node.
    pub node: String,
    /// Its new role: `leader`, `sync_standby`, `replica`, `down`; `primary` for a node that accepts writes without the
    /// leader key. A service has a role that its lab defines, `down` or `unknown`.
    pub role: String,
    /// Its timeline, if known.
    pub timeline: Option<u64>,
}

impl RoleChange {
    /// The timeline of a node that was on `before` and now reports `reported`. A standby that receives no WAL reports the
    /// timeline of its last restartpoint, which can be an earlier one. A running server never goes back.
    pub fn next_timeline(before: Option<u64>, reported: Option<u64>) -> Option<u64> {
        reported.map(|reported| reported.max(before.unwrap_or(0)))
    }
}

/// The effect of a fault on one path of a workload.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct Outage {
    /// The workload.
    pub workload: String,
    /// The path: `proxy`, `proxy:NAME` for another entry point, `pooler`, `pooler:NODE`, `entry:NAME`, `direct`, `http` for
    /// HTTP requests, or `commands`.
    pub path: String,
    /// The fact with the evaluated history.
    pub fact: String,
    /// The longest gap between two acknowledged writes, in ms.
    pub gap_ms: u64,
    /// The acknowledged writes before and after it, in ms since the start of the run.
    pub gap: (u64, u64),
    /// Whether there was an acknowledged write on both sides. Otherwise the gap is a lower bound: no further write was
    /// acknowledged while the clients were running.
    #[serde(default = "closed")]
    pub closed: bool,
    /// Whether the run was interrupted while the clients were running, so that the end of the gap was not observed.
    #[serde(default, skip_serializing_if = "is_false")]
    pub cut_short: bool,
    /// When the fault was injected, in ms since the start of the run, if there was one.
    pub fault_at_ms: Option<u64>,
    /// The fault (`stop`), if there was one.
    #[serde(default)]
    pub fault: String,
    /// Whether the gap is not an outage: the fault hit a node that was not the leader, the leader kept its key, and writes
    /// continued within a second.
    #[serde(default)]
    pub unhurt: bool,
    /// The events within the gap, in order of time: a name (`fault`, `detected`, `lock_free`, `lock_taken`, `promoted`,
    /// `proxy_up`, `first_ack`) and ms since the start of the run. Events that were not observed are missing.
    pub marks: Vec<(String, u64)>,
    /// The source of each event (`REST · pg-master`), by its name.
    #[serde(default)]
    pub seen_by: BTreeMap<String, String>,
    /// The phases between the events; they add up to the gap.
    #[serde(default)]
    pub phases: Vec<Phase>,
    /// The longest phase.
    #[serde(default)]
    pub dominant: Option<String>,
    /// The observed cause of that phase, with what would shorten it if that is known.
    #[serde(default, serialize_with = "labrun_lab::bilingual")]
    pub advice: Option<Text>,
    /// The same for the other phases of a second or more, by their names.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty", serialize_with = "labrun_lab::bilingual")]
    pub causes: BTreeMap<String, Text>,
    /// Why no other node acquired the leader key, if none did.
    #[serde(default)]
    pub no_election: Option<NoElection>,
    /// The number of writes that were acknowledged, that were rejected, and whose outcome is unknown.
    pub counts: (u64, u64, u64),
    /// How many writes that were acknowledged on this path are known to be lost.
    #[serde(default, skip_serializing_if = "is_zero")]
    pub lost: u64,
}

impl Outage {
    /// The time of an event, if it was observed.
    pub fn mark(&self, name: &str) -> Option<u64> {
        self.marks.iter().find(|(mark, _)| mark == name).map(|(_, at)| *at)
    }

    /// The observed cause of a phase.
    pub fn cause(&self, phase: &str) -> Option<&Text> {
        if self.dominant.as_deref() == Some(phase) { self.advice.as_ref() } else { self.causes.get(phase) }
    }

    /// Whether its workload wrote to PostgreSQL, so that the cluster's settings and events can explain it.
    pub fn is_of_cluster(&self) -> bool {
        !self.is_http() && self.path != WorkloadStart::COMMANDS_PATH
    }

    /// Whether its workload sent HTTP requests instead of writes.
    pub fn is_http(&self) -> bool {
        self.path == WorkloadStart::HTTP_PATH
    }
}

fn is_zero(value: &u64) -> bool {
    *value == 0
}

fn closed() -> bool {
    true
}

fn is_false(value: &bool) -> bool {
    !value
}
