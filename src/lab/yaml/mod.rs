//! Parses YAML into a tree with locations, with limits.

mod bounds;
mod cause;
mod indent;
pub mod lookalikes;
mod value;

pub use bounds::{MAX_BYTES, parse};
pub use labrun_formats::config::value as of_patroni;
pub use labrun_formats::yaml::{Data, Entry, Node, PlainScalars};
pub use value::{typed, value};

use crate::{Text, text};

/// Describes the type of a value.
pub fn kind(node: &Node) -> Text {
    match &node.data {
        Data::Null => text!("пустое значение", "no value"),
        Data::Bool(_) => text!("логическое значение", "a boolean"),
        Data::Number(number) if number.is_f64() => text!("дробное число", "a decimal number"),
        Data::Number(_) => text!("число", "a number"),
        Data::Text(_) => text!("строка", "a string"),
        Data::List(_) => text!("список", "a list"),
        Data::Map(_) => text!("набор ключей", "a mapping"),
    }
}

/// Gives the settings under each `patroni` of a lab's topology the values that they would have in Patroni's own file.
pub(crate) fn type_patroni_settings(lab: &mut Node, text: &str) {
    let Some(topology) = lab.get_mut("topology") else { return };
    let scalars = std::cell::LazyCell::new(|| PlainScalars::of(text));
    for section in ["defaults", "nodes"] {
        let Some(all) = topology.get_mut(section) else { continue };
        for name in Vec::from_iter(all.entries().iter().map(|entry| entry.key.clone())) {
            if let Some(settings) = all.get_mut(&name).and_then(|node| node.get_mut("patroni")) {
                scalars.set_types(settings);
            }
        }
    }
}

/// Writes a value as block YAML. Strings that YAML 1.1 (Patroni uses PyYAML) would read as another type are quoted.
pub fn block(value: &impl serde::Serialize) -> Result<String, String> {
    let options = serde_saphyr::ser_options! { prefer_block_scalars: false, compact_list_indent: false };
    let text = serde_saphyr::to_string_with_options(value, options).map_err(|error| error.to_string())?;
    Ok(text.trim_end().to_owned())
}
