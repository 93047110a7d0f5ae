//! The results of the step `workload` with `stop`.

use super::prelude::*;
use crate::results::workload::VERDICTS;

/// The evaluated history of a workload. Each kind is known by a field that only it has.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[serde(untagged)]
pub enum StoppedWorkload {
    Requests(StoppedRequests),
    Sql(Box<StoppedSql>),
    Commands(StoppedCommands),
}

impl StoppedWorkload {
    /// What became of its writes. Nothing is known about what requests store.
    pub fn writes(&self) -> Option<&Writes> {
        match self {
            Self::Requests(_) => None,
            Self::Sql(sql) => Some(&sql.writes),
            Self::Commands(commands) => Some(&commands.writes),
        }
    }

    pub fn sql(&self) -> Option<&StoppedSql> {
        if let Self::Sql(sql) = self { Some(sql) } else { None }
    }

    pub fn requests(&self) -> Option<&StoppedRequests> {
        if let Self::Requests(requests) = self { Some(requests) } else { None }
    }

    pub fn verdict(&self) -> &str {
        match self {
            Self::Requests(requests) => &requests.verdict,
            Self::Sql(sql) => &sql.writes.verdict,
            Self::Commands(commands) => &commands.writes.verdict,
        }
    }

    pub fn paths(&self) -> BTreeMap<&str, &PathCounts> {
        let of_writes = self.writes().into_iter().flat_map(|it| &it.paths).map(|(name, path)| (name, &path.counts));
        let of_requests = self.requests().into_iter().flat_map(|it| &it.paths);
        of_writes.chain(of_requests).map(|(name, counts)| (name.as_str(), counts)).collect()
    }

    /// The number of acknowledged writes that are not stored, if that is known.
    pub fn lost_count(&self) -> Option<u64> {
        self.writes()?.lost_count
    }

    /// The same with the number of all acknowledged writes.
    pub fn lost_of_acked(&self) -> Option<(u64, u64)> {
        Some((self.lost_count()?, self.writes()?.acked))
    }

    /// Whether two nodes acknowledged writes at the same time.
    pub fn has_two_writers(&self) -> bool {
        self.sql().is_some_and(|sql| !sql.overlap.is_empty())
    }
}

/// What became of the writes of a workload.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct Writes {
    /// The results of each path.
    pub paths: BTreeMap<String, WritePath>,
    /// Acknowledged writes.
    pub acked: u64,
    /// Acknowledged writes that were sent after the first fault.
    pub acked_during_fault: u64,
    /// The number of stored rows; `none` if they could not be read.
    pub stored: Option<u64>,
    /// Writes that were acknowledged but are not stored.
    pub lost: Option<Vec<u64>>,
    /// Their number.
    pub lost_count: Option<u64>,
    /// Writes that are stored although they were rejected or never sent.
    pub unexpected: Option<Vec<u64>>,
    /// The number of writes with an unknown outcome that are stored.
    pub recovered: Option<u64>,
    /// Writes that are stored twice.
    pub duplicated: Option<Vec<u64>>,
    /// `fail` if there was an error, `inconclusive` if it could be missed.
    #[schemars(extend("enum" = VERDICTS))]
    pub verdict: String,
    /// Operations per second.
    pub per_second: u64,
    /// The longest delay that labrun itself caused a client.
    pub stalled_ms: Option<u64>,
}

/// A workload that sent SQL.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct StoppedSql {
    /// The table that it wrote to.
    pub table: String,
    #[serde(flatten)]
    pub writes: Writes,
    /// The first write that is missing on the faulty node.
    pub missed_from: Option<u64>,
    /// Periods in which two nodes acknowledged writes at the same time.
    #[serde(default)]
    pub overlap: Vec<TwoWriters>,
    /// Answered reads; this and the following fields need readers.
    pub reads: Option<u64>,
    /// Reads on a primary that returned an old value.
    pub stale_reads: Option<Vec<u64>>,
    /// Reads that returned an older value than before.
    pub reads_that_went_back: Option<Vec<u64>>,
    /// Reads of a value that nobody wrote, or whose write was rejected.
    pub phantom_reads: Option<Vec<u64>>,
    /// Reads on standbys.
    pub standby_reads: Option<u64>,
    /// How many of them returned an old value.
    pub standby_stale: Option<u64>,
    /// The greatest age of such a value.
    pub standby_stale_ms: Option<u64>,
    /// Whether every register is linearizable; `none` if unknown.
    pub linearizable: Option<bool>,
    /// Why it is unknown, or which operations are the proof.
    pub linearizable_why: Option<String>,
}

/// A workload that ran commands.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct StoppedCommands {
    #[serde(flatten)]
    pub writes: Writes,
    /// The median time between the starts of two writes.
    #[serde(deserialize_with = "Option::deserialize")]
    pub resolution_ms: Option<u64>,
    /// The longest such time.
    pub worst_resolution_ms: Option<u64>,
}

/// A workload that sent HTTP requests.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct StoppedRequests {
    /// All requests.
    pub requests: u64,
    /// Successful requests.
    pub acked: u64,
    /// The other requests.
    pub failed: u64,
    /// Successful requests that were sent after the first fault.
    pub acked_during_fault: u64,
    /// The successful requests, by the text that `expect_body` matched.
    pub answers: IndexMap<String, u64>,
    /// The results of its only path, `http`.
    pub paths: BTreeMap<String, PathCounts>,
    /// `fail` if a body did not match, `inconclusive` if no request succeeded.
    #[schemars(extend("enum" = VERDICTS))]
    pub verdict: String,
    /// Requests per second.
    pub per_second: u64,
    /// The longest delay that labrun itself caused a client.
    pub stalled_ms: Option<u64>,
}

/// The operations on one path: writes, or HTTP requests.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct PathCounts {
    /// Acknowledged writes, or successful requests.
    pub acked: u64,
    /// Rejected writes, or requests without a connection or with a wrong response.
    pub rejected: u64,
    /// Their number by SQLSTATE or by the text that `rejected` matched; for requests by status, `body` or `connect`.
    pub rejected_by: BTreeMap<String, u64>,
    /// Writes with an unknown outcome, or requests that got no complete response.
    pub indeterminate: u64,
    /// Those of `acked` that were sent before the first fault.
    pub acked_before_fault: u64,
    /// Those that were sent after it.
    pub acked_after_fault: u64,
    /// The longest time between two successes.
    pub gap_ms: Option<u64>,
    /// Its start, in ms since the start of the run.
    pub gap_from: Option<u64>,
    /// Its end.
    pub gap_to: Option<u64>,
    /// Whether there was a success before and after it.
    pub gap_closed: bool,
    /// Whether successes had not resumed when the clients stopped.
    pub gap_ongoing: bool,
    /// The number of clients that wrote or sent requests.
    pub clients: u64,
    /// How many of them had a success after the first fault.
    pub clients_back: Option<u64>,
    /// The time from the first fault until all clients had one.
    pub clients_back_ms: Option<u64>,
}

/// A path of writes.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct WritePath {
    #[serde(flatten)]
    pub counts: PathCounts,
    /// The acknowledged writes by node.
    pub acked_by: BTreeMap<String, u64>,
    /// Answered reads.
    pub reads: u64,
    /// The longest time in which the path reached only read-only nodes.
    pub read_only_ms: u64,
}

/// A period in which two nodes acknowledged writes.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct TwoWriters {
    /// The server with the older timeline.
    pub older: Server,
    /// The server with the newer timeline.
    pub newer: Server,
    /// The writes that the older one acknowledged in this period.
    pub ids: Vec<u64>,
    /// The start of the period, in ms since the start of the run.
    pub from_ms: u64,
    /// Its end.
    pub to_ms: u64,
}

/// The server that answered, as identified in its answer.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, JsonSchema)]
pub struct Server {
    /// The name of the node, or its address if no node of the deployment has it.
    pub node: String,
    /// Its timeline; none for a standby.
    pub timeline: Option<u64>,
    /// Whether it was in recovery, so that its data may be old.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub standby: bool,
}
