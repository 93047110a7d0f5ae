//! What follows from the result of the step `survival`: its verdict, its tables, and what it needs from clients.

mod clients;
mod summary;
mod table;
#[cfg(test)]
mod tests;
mod verdict;

use labrun_lab::results::survival::{Case, Clients, Outcome, SessionOutage, Survival};

use self::clients::client_needs;
pub use self::clients::{longest_session_outage, session_path, session_time};
pub use self::summary::{single_points_of_failure, table_of_targets};
pub use self::table::{Row, Table, brief, table_of_cases, table_of_losses};
pub use self::verdict::{assess, has_gaps, lost_in_synchronous_mode, verdict_with, violations};

/// The source of the facts about its reading clients.
pub const READS: &str = "reads";
/// The path of its workloads that leads through the clients' entry points.
pub const CLIENTS: &str = "clients";
