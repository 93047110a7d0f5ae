//! Whether a deployment and its clusters are ready, and why not.

pub mod cluster;
pub mod completeness;
pub mod diagnosis;
pub mod unready;
