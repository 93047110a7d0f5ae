//! How long operations report what they are doing. The terminal shows it; programs and tests ignore it.

/// Receives the progress of a long operation.
pub trait Progress: Send + Sync {
    /// A new stage has begun (`pulling postgres:15`).
    fn stage(&self, text: &str);
    /// A stage that every such operation has (`starting pg-master`), so that brief output does not keep it.
    fn routine_stage(&self, text: &str) {
        self.stage(text);
    }
    /// The condition that is still awaited (`no leader yet`).
    fn waiting(&self, not_yet: &str);
}
