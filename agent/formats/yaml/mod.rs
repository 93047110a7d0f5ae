//! YAML with the location of each key and value, and the values that Patroni reads from it.

mod plain;
mod python;
mod read;
mod tree;

pub use plain::plain;
pub use python::PlainScalars;
pub use tree::{Data, Entry, Mapping, Node};
