pub(crate) mod lease_timing;
pub(crate) mod no_spare_standby;
pub(crate) mod no_synchronous_standby;
pub(crate) mod nobody_may_lead;
pub(crate) mod not_synchronous;
pub(crate) mod rewind_cannot_work;
pub(crate) mod rewind_disabled;
pub(crate) mod watchdog_required;
