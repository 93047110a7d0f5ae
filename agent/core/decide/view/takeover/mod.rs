//! The messages and records of an early takeover.

pub mod limit;
pub mod request;
pub mod succession;

pub use limit::{Limit, Waiting, majority};
pub use request::{Call, Origin, Promise, Readiness, Request, Versions};
pub use succession::{Standby, Succession};
