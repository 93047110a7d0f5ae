//! What a student's SQL file has done: its errors, and how its queries differ from a model's rows.

mod difference;
mod error;
mod nearest;
mod other_data;
mod ties;

pub use self::difference::{Difference, Mismatch, RowOrder, Tolerance, compare};
pub use self::error::{ErrorCause, FileError};
pub use self::nearest::{Query, Search};
pub use self::other_data::{Example, ExampleTable, Obstacle, OtherData};
pub use self::ties::Ties;
