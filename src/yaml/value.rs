//! Reads, describes and writes values, for callers that need no locations.

use serde::de::DeserializeOwned;
use serde_json::Value;
use serde_saphyr::Error;

use super::{Data, Node};
use labrun_locale::{Text, text};

/// Reads any YAML as a JSON value. An integer above 64 bits, such as a password of digits, becomes text.
pub fn value(text: &str) -> Result<Value, Error> {
    // `Value` itself would reject the whole file because of such an integer.
    serde_saphyr::from_str(text).map(|root: Node| root.to_value())
}

/// Reads a user's file into a struct. Numbers and booleans may have quotes, as in `port: "22"`.
pub fn typed<T: DeserializeOwned>(text: &str) -> Result<T, Error> {
    serde_saphyr::from_str_with_options(text, serde_saphyr::options! { coerce_quoted_scalars: true })
}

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

/// Writes a value as block YAML. Strings that YAML 1.1 (Patroni uses PyYAML) would read as another type are quoted.
pub fn block(value: &impl serde::Serialize) -> Result<String, String> {
    let options = serde_saphyr::ser_options! { prefer_block_scalars: false, compact_list_indent: false };
    let text = serde_saphyr::to_string_with_options(value, options).map_err(|error| error.to_string())?;
    Ok(text.trim_end().to_owned())
}

/// The lines of these top-level keys, so that the rest of a long file need not be parsed.
///
/// It is only for files of labrun's own: each key must begin its line, without quotes, and no alias may refer to another section.
pub fn sections(text: &str, keys: &[&str]) -> String {
    let mut kept = String::new();
    let mut is_wanted = false;
    for line in text.split_inclusive('\n') {
        if line.starts_with(|first: char| first.is_ascii_alphabetic()) {
            is_wanted = line.split_once(':').is_some_and(|(key, _)| keys.contains(&key));
        }
        if is_wanted {
            kept.push_str(line);
        }
    }
    kept
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn a_section_has_the_lines_up_to_the_next_key() {
        let text = "# head\na: 1\nb:\n  a: 2\n\n  c: 3\nbb: 4\nd:\n- 5\n";
        assert_eq!(sections(text, &["b", "d"]), "b:\n  a: 2\n\n  c: 3\nd:\n- 5\n");
    }

    #[test]
    fn an_integer_above_64_bits_keeps_its_digits() {
        let read = value("long: 12345678901234567890123\nshort: 5\nquoted: '5'\n").unwrap();
        assert_eq!(read, json!({"long": "12345678901234567890123", "short": 5, "quoted": "5"}));
    }

    #[test]
    fn numbers_and_booleans_may_have_quotes() {
        assert_eq!(typed::<(u16, bool)>("['22', \"true\"]").unwrap(), (22, true));
    }
}
