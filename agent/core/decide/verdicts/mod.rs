//! Answers to questions about the view. A verdict changes nothing, and knows no action.

pub mod answers;
pub mod archive;
pub mod ballot;
pub mod commits;
pub mod evidence;
pub mod failover;
pub mod failsafe;
pub mod fitness;
pub mod forecast;
pub mod health;
pub mod identity;
pub mod lease;
pub mod lost_keys;
pub mod members;
pub mod old_data;
pub mod permit;
pub mod postgres;
pub mod restart_filter;
pub mod rewind;
pub mod self_report;
pub mod slots;
pub mod successors;
pub mod sync;
pub mod takeover;
pub mod timeline;
pub mod upstream;
