//! The result of the step `application`: what each fault did to the cluster and to the application.

mod finding;

pub use self::finding::Finding;
use super::prelude::*;
use crate::steps::ApplicationFault;
pub use crate::steps::FindingKind;

/// The key of the step.
pub const ACTION: &str = "application";

/// The result of the step.
#[derive(Debug, Clone, Default, Serialize, Deserialize, JsonSchema)]
pub struct Application {
    /// The faults in their order.
    pub cases: Vec<Case>,
    /// `max_outage` in ms.
    pub max_outage_ms: Option<u64>,
    /// `max_lost_writes`.
    #[serde(default)]
    pub max_lost_writes: Option<u64>,
    /// The faults that `faults` leaves out.
    #[serde(default)]
    pub left_out: Vec<ApplicationFault>,
    /// Which of `write` and `stored` the lab does not give.
    #[serde(default)]
    pub missing: Vec<String>,
    /// What lies outside the claim, such as the mistakes that the route to the database hides.
    #[serde(serialize_with = "crate::bilingual")]
    pub limits: Vec<Text>,
    /// The time from the last fault until labrun compared all rows once more.
    #[serde(default)]
    pub watched_ms: Option<u64>,
}

/// One fault.
#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
pub struct Case {
    /// The fault.
    pub fault: ApplicationFault,
    /// With `repeat`: the round, from 1.
    #[serde(default)]
    pub round: Option<u32>,
    /// How long it took to test it.
    #[serde(default)]
    pub took_ms: Option<u64>,
    /// The time from the fault until labrun's own client wrote again.
    pub cluster_back_ms: Option<u64>,
    /// The time until no request failed any more, or until labrun gave up.
    pub application_back_ms: Option<u64>,
    /// Whether the application came back.
    pub is_back: bool,
    /// The number of successful requests.
    pub acked: u64,
    /// The acknowledged ids that are not stored.
    pub lost: Option<Vec<u64>>,
    /// The ids that are stored more than once.
    pub twice: Option<Vec<u64>>,
    /// The highest rate of the application's new connections, per second.
    #[serde(default)]
    pub connections_per_s: Option<u64>,
    /// What fails the step.
    pub findings: Vec<Finding>,
    /// The findings that the lab accepts.
    #[serde(default)]
    pub accepted: Vec<Finding>,
    /// What labrun did after a finding.
    #[serde(serialize_with = "crate::bilingual")]
    pub remarks: Vec<Text>,
    /// Why the fault proves nothing.
    #[serde(serialize_with = "crate::bilingual")]
    pub doubt: Option<Text>,
    /// What the services have logged since the fault, if something was found.
    #[serde(default)]
    pub logs: Vec<ServiceLog>,
    /// The ids of its evidence.
    pub facts: Vec<String>,
}

impl Case {
    /// Nothing is known about it yet.
    pub fn new(fault: ApplicationFault) -> Case {
        Case {
            fault,
            round: None,
            took_ms: None,
            connections_per_s: None,
            logs: Vec::new(),
            cluster_back_ms: None,
            application_back_ms: None,
            is_back: false,
            acked: 0,
            lost: None,
            twice: None,
            findings: Vec::new(),
            accepted: Vec::new(),
            remarks: Vec::new(),
            doubt: None,
            facts: Vec::new(),
        }
    }

    /// The title of its fault, with the round if it is a repetition.
    pub fn title(&self) -> Text {
        match self.round {
            Some(round @ 2..) => text!("{}, круг {round}", "{}, round {round}", self.fault.title()),
            _ => self.fault.title(),
        }
    }

    /// Its findings, or why it proves nothing, in one line.
    pub fn brief(&self) -> Text {
        let mut all: Vec<Text> = self.findings.iter().map(|finding| finding.seen.clone()).collect();
        all.extend(self.accepted.iter().map(|finding| text!("риск принят: {}", "accepted: {}", finding.seen)));
        all.extend(self.doubt.iter().map(|why| text!("не проверено: {why}", "not tested: {why}")));
        if all.is_empty() { text!("ошибок не найдено", "nothing wrong") } else { Text::join(&all, "; ") }
    }
}

/// Lines from the log of a service.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct ServiceLog {
    /// The service.
    pub node: String,
    /// Its errors, or else its last lines.
    pub lines: Vec<LogLine>,
}

/// A line of a log.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct LogLine {
    /// The line, without secrets.
    pub text: String,
    /// How often it was logged, perhaps with other numbers in it.
    pub count: u64,
}
