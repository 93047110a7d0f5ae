//! Cancellation: by Ctrl-C, SIGTERM, or the caller.

use tokio::sync::watch;

/// Cancels every [`Cancel`] that belongs to it.
#[derive(Debug, Clone)]
pub struct Canceller(watch::Sender<bool>);

/// Shows whether to stop. All clones show the same.
#[derive(Debug, Clone)]
pub struct Cancel(watch::Receiver<bool>);

/// Creates a canceller and its [`Cancel`].
pub fn cancellation() -> (Canceller, Cancel) {
    let (sender, receiver) = watch::channel(false);
    (Canceller(sender), Cancel(receiver))
}

impl Canceller {
    /// Requests cancellation. Calling it again has no effect.
    pub fn cancel(&self) {
        self.0.send_replace(true);
    }
}

impl Cancel {
    /// A [`Cancel`] that is never cancelled.
    pub fn never() -> Cancel {
        cancellation().1
    }

    /// Whether cancellation was requested.
    pub fn is_cancelled(&self) -> bool {
        *self.0.borrow()
    }

    /// Waits for cancellation; forever if the canceller no longer exists.
    pub async fn cancelled(&self) {
        let mut receiver = self.0.clone();
        if receiver.wait_for(|cancelled| *cancelled).await.is_err() {
            std::future::pending::<()>().await;
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn every_clone_is_cancelled() {
        let (canceller, cancel) = cancellation();
        let other = cancel.clone();
        assert!(!other.is_cancelled());
        canceller.cancel();
        canceller.cancel();
        cancel.cancelled().await;
        assert!(other.is_cancelled());
    }

    #[tokio::test(start_paused = true)]
    async fn never_is_not_cancelled() {
        let waited = tokio::time::timeout(std::time::Duration::from_secs(3600), Cancel::never().cancelled()).await;
        assert!(waited.is_err());
    }
}
