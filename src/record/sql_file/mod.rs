//! What a student's SQL file has done: its errors, and how its queries differ from a model's rows.

mod difference;
mod error;
mod nearest;

pub use self::difference::{Difference, Mismatch, RowOrder, Tolerance, compare};
pub use self::error::{ErrorCause, FileError};
pub use self::nearest::{Query, Search};
