//! How the queries of a student's SQL file differ from a model's rows.

mod difference;
mod nearest;
mod ties;

pub use self::difference::{Mismatch, RowOrder, Tolerance, comparable_rows, compare};
pub use self::nearest::Search;
pub use self::ties::Ties;
