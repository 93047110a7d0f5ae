//! labrun's own writers during one case. All cases of a step share a table, so that a later one cannot lose rows unnoticed.

use std::sync::{Arc, PoisonError};
use std::time::Duration;

use serde_json::json;

use super::Harness;
use super::outside::Outside;
use crate::steps::{Trouble, target};
use crate::workload::{Judged, KeptSession, Outsiders, PathCounts, stored_ids};
use crate::world::Dial;
use crate::{Observation, TypedResult};
use labrun_lab::model::WorkloadStart;
use labrun_lab::{Text, text};
use labrun_record::Source;
use labrun_record::history::losses::losses;
use labrun_record::history::{Losses, Op};

const WRITE_EVERY: Duration = Duration::from_millis(50);

/// Writers that were started. The case must end them with [`OwnClients::finish`].
pub(in crate::steps) struct OwnClients<'h> {
    harness: &'h Harness<'h>,
    /// The name of their workload.
    name: String,
    outside: Arc<Outside>,
}

/// Their history beside the stored rows.
pub(in crate::steps) struct Comparison {
    pub fact: String,
    pub judged: Judged,
    /// Why the rows could not be read.
    pub unread: Option<Text>,
}

/// What the writers of one case have sent.
#[derive(Default)]
pub(in crate::steps) struct OwnWrites(Vec<Op>);

/// The rows of all cases at the end of the step.
pub(in crate::steps) struct FinalRows {
    pub fact: String,
    ids: Vec<u64>,
}

impl Harness<'_> {
    /// Starts one writer on each of these paths of a workload, and one for each session.
    pub async fn start_clients(
        &self,
        name: &str,
        attempt: u32,
        paths: &[&str],
        sessions: Vec<KeptSession>,
    ) -> Result<OwnClients<'_>, Trouble> {
        let name = if attempt == 1 { name.to_owned() } else { format!("{name}-{attempt}") };
        let start = WorkloadStart::of_writers(&name, self.table, paths, WRITE_EVERY);
        let outside = Outside::new(self.env.world.dial());
        let outsiders = Outsiders { dial: outside.clone(), sessions };
        let table_use = self.table_use.lock().unwrap_or_else(PoisonError::into_inner).clone();

        self.env.workloads.start_sql(&start, outsiders, table_use, &self.env.for_action()).await?;
        Ok(OwnClients { harness: self, name, outside })
    }

    /// Reads the rows of all cases once more.
    pub async fn final_rows(&self) -> Result<FinalRows, Text> {
        let world = self.env.world;
        let began_ms = self.env.recorder.now_ms();
        let leader = target::resolve("leader", world).await.map_err(Trouble::into_text)?;
        let ids = stored_ids(self.table, &leader.node, world).await?;

        let observation = Observation {
            node: Some(leader.node),
            role: leader.role,
            source: Source::Step { action: "stored".to_owned(), command: None },
            output: format!("rows in {} after the last case: {}", self.table, ids.len()),
            value: json!({"rows": ids.len()}),
            typed: TypedResult::Other,
        };
        Ok(FinalRows { fact: self.observed(began_ms, observation), ids })
    }
}

impl OwnClients<'_> {
    pub fn counts(&self, path: &str) -> PathCounts {
        self.harness.env.workloads.path_counts(&self.name, path)
    }

    /// Opens sessions as the writers at the clients' addresses do.
    pub fn dial(&self) -> &dyn Dial {
        &*self.outside
    }

    /// From now on, the writers at the clients' addresses get no answer from these nodes.
    pub fn cut_off(&self, nodes: &[String]) {
        self.outside.cut_off(nodes);
    }

    /// Stops the writers, and returns their history without the rows.
    pub async fn stop(&self) -> Result<Judged, Trouble> {
        self.harness.env.workloads.stop_unread(&self.name).await?;
        self.judged()
    }

    /// Reads their rows, and stores the evaluated history as a fact.
    pub async fn compare(&self) -> Result<Comparison, Trouble> {
        let env = self.harness.env;
        let (fact, seen) = self.harness.record(env.workloads.stop(&self.name, env.world)).await?;
        Ok(Comparison { fact, judged: self.judged()?, unread: seen.unmet.map(|unmet| unmet.text()) })
    }

    fn judged(&self) -> Result<Judged, Trouble> {
        let judged = self.harness.env.workloads.result(&self.name);
        judged.ok_or_else(|| {
            Trouble::Infra(text!("у нагрузки `{}` нет результата", "the workload `{}` has no result", self.name))
        })
    }

    /// Ends their workload, and returns what they have sent.
    pub async fn finish(self) -> OwnWrites {
        let workloads = self.harness.env.workloads;
        // An error of the history file ends the run anyway.
        let _ = workloads.stop_unread(&self.name).await;
        let writes = workloads.operations(&self.name);
        workloads.forget(&self.name).await;

        let mut table_use = self.harness.table_use.lock().unwrap_or_else(PoisonError::into_inner);
        table_use.last_id = writes.iter().map(|write| write.id).fold(table_use.last_id, u64::max);
        OwnWrites(writes)
    }
}

impl OwnWrites {
    /// What has become of them by the end of the step.
    pub fn compared_with(&self, rows: &FinalRows) -> Losses {
        let first = self.0.iter().map(|write| write.id).min();
        let last = self.0.iter().map(|write| write.id).max();
        let (Some(first), Some(last)) = (first, last) else { return Losses::default() };

        let own: Vec<u64> = rows.ids.iter().copied().filter(|id| (first..=last).contains(id)).collect();
        losses(&self.0, &own)
    }
}
