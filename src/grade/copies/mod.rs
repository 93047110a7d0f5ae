//! Finds submissions that may be copied from each other. labrun only points them out, and deducts no points.

pub mod same_answers;
pub mod same_run;
