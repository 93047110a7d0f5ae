//! Which standbys can be synchronous, and how PostgreSQL is told.

pub mod cross_site;
pub mod in_force;
pub mod logical;
pub mod names;
pub mod pick;
pub mod senders;
pub mod setting;
pub mod strict;
