//! What a user who waits for one cluster gets to see.

use labrun_diagnosis::Diagnosis;
use labrun_lab::Text;
use labrun_verify::Consumer;

/// The stages of an attempt in containers.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Stage {
    /// An image is built.
    Build,
    /// The other images are downloaded, and the containers start.
    Start,
    /// The checks run.
    Checks,
    /// The logs are saved, and the containers removed.
    Removal,
}

/// Shows the progress of an attempt.
pub trait RunProgress: std::fmt::Debug + Send + Sync {
    /// A stage begins.
    fn stage(&self, stage: Stage);
    /// Docker or Compose has printed a line.
    fn output(&self, line: &str);
    /// A service has logged an error while the project starts.
    fn error(&self, found: &Diagnosis);
    /// The last attempt has failed for this reason, and is repeated.
    fn repeats(&self, reason: &Text);
    /// The receivers of the events of the checks.
    fn consumers(&self) -> Vec<Box<dyn Consumer>>;
}

/// The clusters of a course can run at the same time, so their progress is not shown.
#[derive(Debug)]
pub struct Silent;

impl RunProgress for Silent {
    fn stage(&self, _: Stage) {}
    fn output(&self, _: &str) {}
    fn error(&self, _: &Diagnosis) {}
    fn repeats(&self, _: &Text) {}
    fn consumers(&self) -> Vec<Box<dyn Consumer>> {
        Vec::new()
    }
}

impl labrun_deploy::Progress for Silent {
    fn stage(&self, _: &str) {}
    fn waiting(&self, _: &str) {}
}
