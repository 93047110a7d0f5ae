//! YAML with locations, and the findings that point into files.

mod bounds;
mod cause;
pub mod diagnostic;
mod indent;
pub mod indentation;
pub mod lookalikes;
mod parser;
pub mod secrets;
mod value;

pub use bounds::MAX_BYTES;
pub use labrun_formats::config::value as of_patroni;
pub use labrun_formats::yaml::{Data, Entry, Node, PlainScalars};
pub use parser::parse;
pub use value::{block, kind, sections, typed, value};
