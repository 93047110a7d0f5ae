//! The result of a stopped workload.

use labrun_lab::results::StoppedWorkload;
use labrun_record::history::Judgement;

/// A workload whose history was evaluated.
#[derive(Debug, Clone)]
pub struct Judged {
    /// Its name.
    pub name: String,
    /// The fact with the evaluated history.
    pub fact: Option<String>,
    /// The evaluated history.
    pub judgement: Judgement,
    /// The same as the result of a step.
    pub result: StoppedWorkload,
    /// When the first fault during the workload was injected.
    pub fault_us: Option<u64>,
    /// Whether its clients were stopped because the run was interrupted.
    pub cut_short: bool,
}

impl Judged {
    /// The longest time without an acknowledged write on a path.
    pub fn outage_ms(&self, path: &str) -> Option<u64> {
        Some(self.judgement.paths.get(path)?.gap?.len_us() / 1000)
    }

    /// The number of lost writes, if the stored rows could be read.
    pub fn lost_count(&self) -> Option<u64> {
        self.judgement.losses.as_ref().map(|losses| losses.lost.len() as u64)
    }
}
