//! What is measured, and what follows from the figures. Nothing here does I/O, so `tests.rs` needs no servers.

pub mod busy;
pub mod figures;
pub mod page;
pub mod picture;
pub mod plan;
pub mod spread;
pub mod table;
