//! The types of everything that expressions and templates can read. There is no other list of these names: validation
//! finds misspelled ones with it, and the reference is generated from it.
//!
//! | module | values |
//! | --- | --- |
//! | [`crate::results`] | the results of steps, whose types come from their structs |
//! | [`nodes`], [`workload`] | the addresses and folders of nodes, and the counts of workloads |
//! | [`report`], [`evidence`], [`project`] | the values of the report's templates |
//! | [`config`] | the values of the templates for configuration files |
//! | [`language`] | filters, tests and functions |

pub mod evidence;
pub mod project;
pub mod reference;
pub mod report;

pub use labrun_expr::types::{Field, Fields, Presence, Type, described, language};
pub(crate) use labrun_expr::types::{field, optional, or_none};

pub use crate::results::workload;
pub use crate::topology::kinds::template_values as config;
pub use crate::topology::node_values as nodes;

/// What a check can read from its lab.
#[derive(Debug, Clone)]
pub struct Surroundings {
    /// The lab's values.
    pub vars: Type,
    /// The values that earlier checks captured, by check.
    pub checks: Type,
}

impl Surroundings {
    /// Nothing is known about the lab: the check is validated on its own.
    pub const UNKNOWN: Surroundings = Surroundings { vars: Type::Any, checks: Type::Any };
}
