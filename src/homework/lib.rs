//! The SQL homework: reads a student's SQL, and decides whether one of its queries has the rows of the instructor's model.
//!
//! ```text
//! files ─ parts ─▶ text ─ script ─▶ statements ─ (the step `sql`) ─▶ answers ─ task ─▶ right, wrong, or for the instructor
//! ```
//! A [`task`] uses [`compare`] for the lab's data and [`other_data`] for variants of it. [`server`] gives each student a
//! copy of the lab's database. Only these three and [`semicolons`] talk to a server.

pub mod answers;
mod changes;
pub mod compare;
mod connection;
pub mod error_causes;
pub mod headings;
mod lexemes;
pub mod nearest;
mod ordering;
pub mod other_data;
pub mod outputs;
pub mod parts;
pub mod random;
pub mod rows;
pub mod script;
pub mod semicolons;
pub mod server;
pub mod task;
pub mod unread;

pub use self::connection::{Connect, Connection};
pub use self::lexemes::{is_ascii_outside_comments, is_query};
