//! The writes to the store that have failed, and when they may be repeated.

use std::time::Duration;

use crate::clock::Moment;

/// The purpose of all requests for the lease.
pub const LEASE_PURPOSE: &str = "write the leader key";

/// The writes whose last attempt has failed.
#[derive(Debug, Clone, Default)]
pub struct FailedWrites(pub(in crate::decide) Vec<FailedWrite>);

#[derive(Debug, Clone)]
pub struct FailedWrite {
    pub(in crate::decide) purpose: &'static str,
    pub(in crate::decide) count: u32,
    pub(in crate::decide) retry_at: Moment,
}

impl FailedWrites {
    pub fn holds_any_back(&self, now: Moment) -> bool {
        self.0.iter().any(|failed| now < failed.retry_at)
    }

    /// Whether this node has asked for the lease again and again in vain.
    pub fn is_lease_refused(&self, now: Moment) -> bool {
        self.pause(LEASE_PURPOSE, now).is_some()
    }

    pub(in crate::decide) fn pause(&self, purpose: &str, now: Moment) -> Option<Duration> {
        let failed = self.0.iter().find(|failed| failed.purpose == purpose && now < failed.retry_at)?;
        Some(now.until(failed.retry_at))
    }
}
