//! Disk space: how much a lab needs, whether it is available, and whether a full disk is the reason why a node fails.

mod check;
mod full;
mod need;
mod space;

pub use crate::error::disk::{DiskError, Shortage, free_space, writable};
pub use check::{check, root_of, shared_memory};
pub use full::{Full, Watch};
pub use need::{Need, RUN};
pub use space::Space;
