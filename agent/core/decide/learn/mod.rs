//! How events change the view. These are pure functions, so that the simulator can use them too.

mod archive;
mod chores;
mod config;
mod data;
mod events;
mod failed_writes;
mod failsafe;
mod identity;
mod loss;
mod senders;
mod shutdown;
pub mod takeover;
