//! Parses YAML into a tree with locations, with limits.

mod bounds;
mod cause;
mod indent;
pub mod lookalikes;
mod tree;
mod value;

pub use bounds::{MAX_BYTES, parse};
pub use tree::{Data, Entry, Node};
pub use value::{typed, value, value_with};

/// Writes a value as block YAML. Strings that YAML 1.1 (Patroni uses PyYAML) would read as another type are quoted.
pub fn block(value: &impl serde::Serialize) -> Result<String, String> {
    let options = serde_saphyr::ser_options! { prefer_block_scalars: false, compact_list_indent: false };
    let text = serde_saphyr::to_string_with_options(value, options).map_err(|error| error.to_string())?;
    Ok(text.trim_end().to_owned())
}
