//! After a fault: waits for the rows of the requests.

use std::convert::Infallible;
use std::time::Duration;

use super::holdings::HoldingsWatch;
use super::recovery::OVERTIME;
use super::stored;
use super::trial::Trial;
use crate::steps::Trouble;
use labrun_lab::text;
use labrun_record::application::USUAL_DELAY;

const READ_ROWS_EVERY: Duration = Duration::from_secs(1);

impl Trial<'_> {
    /// The stored ids of this attempt; `None` without `stored`.
    pub(super) async fn stored_ids(&self) -> Result<Option<Vec<u64>>, Trouble> {
        stored::ids_in(self.load.first_id..self.load.next_id(), self.options, self.harness.env).await
    }

    async fn look_at_rows(&self) -> Result<(), Trouble> {
        let began_us = self.now_us();
        if let Some(stored) = self.stored_ids().await? {
            self.load.add_look(stored, began_us);
        }
        Ok(())
    }

    /// Looks at the rows again and again, which shows how late they arrive, and at the new listeners.
    pub(super) async fn keep_looking(&self, holdings: &HoldingsWatch<'_>) -> Infallible {
        loop {
            // A look can fail while the cluster changes. The last one must not.
            let _ = self.look_at_rows().await;
            holdings.note_listeners().await;
            tokio::time::sleep(READ_ROWS_EVERY).await;
        }
    }

    /// Waits until each acknowledged write is stored, or is known to be too late. Returns whether the application stores
    /// nothing any more.
    pub(super) async fn until_rows_have_arrived(&self, cluster_back_us: u64) -> Result<bool, Trouble> {
        if self.options.stored.is_none() {
            return Ok(false);
        }
        let allowed = self.allowed_outage().max(USUAL_DELAY) + 2 * READ_ROWS_EVERY;
        let status = text!("ожидание строк", "waiting for the rows");
        let mut wait = self.harness.wait(allowed + OVERTIME).every(READ_ROWS_EVERY);
        loop {
            self.look_at_rows().await?;
            let Some(acked_us) = self.load.latest_missing_us() else { return Ok(false) };

            // If later rows are there, the missing ones are hardly on their way.
            let has_stalled = self.load.has_stalled();
            let is_too_late = self.since(acked_us.max(cluster_back_us)) > allowed;
            if (is_too_late && !has_stalled) || !wait.again(&status).await {
                return Ok(has_stalled);
            }
        }
    }
}
