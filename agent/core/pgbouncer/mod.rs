//! The pure parts of `labrun-agent route --pgbouncer`: PgBouncer's configuration (pgbouncer(5)), which of its pools
//! belong to a cluster, and when their clients are held.

mod entry;
mod hold;
mod ini;
mod overrides;
mod select;
mod usable;

pub use entry::{Address, Mark, Pool, rewrite};
pub use hold::{Cause, Hold, Step};
pub use ini::{Configuration, Error, password, read};
pub use overrides::{Overrides, Setting};
pub use select::{Members, Selection, Selector, Way};
pub use usable::Unusable;

/// The name of the entry for all databases that have no entry of their own.
pub const FALLBACK: &str = "*";
/// The database of the admin console.
pub const CONSOLE: &str = "pgbouncer";

/// A name as an argument of a command in the admin console.
pub fn quoted(name: &str) -> String {
    format!("\"{}\"", name.replace('"', "\"\""))
}
